import assert from "node:assert/strict";

interface Entry {
  readonly kind: string;
  /** What a caller has to supply, such as arguments or settings. */
  readonly requires: readonly string[];
}

/** Everything of one sort that a program can rely on, by name. */
export class Surface {
  readonly entries = new Map<string, Entry>();

  add(name: string, kind: string, requires: readonly string[] = []): void {
    this.entries.set(name, { kind, requires });
  }
}

/** Lists what would stop a program that was written against `released`. Additions are fine, unless they are required. */
export function breaksOf(released: Surface, current: Surface): readonly string[] {
  return [...released.entries].flatMap(([name, before]) => {
    const now = current.entries.get(name);
    if (now === undefined) return [`${name} is gone (${before.kind})`];
    if (now.kind !== before.kind) return [`${name} has changed from ${before.kind} to ${now.kind}`];
    return now.requires.filter((each) => !before.requires.includes(each)).map((each) => `${name} now requires ${each}`);
  });
}

/** `sizeMin` catches a reader that has gone blind: it would find nothing in either version, and so report no break. */
export function assertKept(released: Surface, current: Surface, sizeMin: number): void {
  const { size } = released.entries;
  assert(size >= sizeMin, `only ${size} entries were found in the release, but it has at least ${sizeMin}`);
  const breaks = breaksOf(released, current);
  assert(breaks.length === 0, breaks.join("\n"));
}
