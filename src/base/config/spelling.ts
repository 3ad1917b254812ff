/** Longer names are not compared, because the work grows with their length. */
const NAME_LENGTH_MAX = 100;

/** Finds the choice that `word` is, apart from letter case. */
export function matchCase<T extends string>(word: string, choices: readonly T[]): T | undefined {
  return choices.find((each) => each === word) ?? choices.find((each) => each.toLowerCase() === word.toLowerCase());
}

/** Finds the name that `typed` is probably a mistake for. */
export function closestName(typed: string, names: readonly string[]): string | undefined {
  if (typed.length > NAME_LENGTH_MAX) return undefined;
  const letters = (name: string): string => name.toLowerCase().replaceAll(/[-_\s]/g, "");
  const word = letters(typed);
  const ranked = names.map((name) => ({ name, known: letters(name), edits: distance(word, letters(name)) }));
  ranked.sort((a, b) => a.edits - b.edits);
  const isNear = ({ edits }: { edits: number }): boolean => edits <= Math.min(3, Math.max(1, word.length / 3));
  const overlaps = ({ known }: { known: string }): boolean =>
    Math.min(word.length, known.length) >= 4 && (known.includes(word) || word.startsWith(known));
  return (ranked.find(isNear) ?? ranked.find(overlaps))?.name;
}

/** The end of a message about an unknown name. It is empty if no name is close. */
export function suggestion(typed: string, names: readonly string[]): string {
  const name = closestName(typed, names);
  return name === undefined ? "" : `; did you mean ${name}?`;
}

/** The number of letters to add, remove, replace or swap with a neighbour. */
function distance(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  const at = (i: number, j: number): number => rows[i]?.[j] ?? Infinity;
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    rows.push(row);
    for (let j = 1; j <= b.length; j++) {
      const swap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? at(i - 2, j - 2) + 1 : Infinity;
      const replace = at(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, replace, swap));
    }
  }
  return at(a.length, b.length);
}

/** Writes `0X1A` as `0x1a`, and leaves anything else as it is. */
export function lowerHex(text: string): string {
  return /^0x[0-9a-f]*$/i.test(text) ? text.toLowerCase() : text;
}

/** Writes the scheme of a URL in lower case. The rest may be a password or a key, so it stays as it is. */
export function lowerScheme(url: string): string {
  return url.replace(/^[a-z][a-z0-9+]*(?=:\/\/)/i, (scheme) => scheme.toLowerCase());
}
