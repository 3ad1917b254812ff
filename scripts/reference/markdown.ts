/** Returns the anchor that GitHub gives a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

export const code = (text: string): string => `\`${text}\``;

export const fenced = (language: string, text: string): string => `\`\`\`${language}\n${text}\n\`\`\``;

/** Outside of code spans, a renderer would take `<name>` for HTML and hide it. */
export function prose(text: string): string {
  return text.replace(/`[^`]*`|</g, (found) => (found === "<" ? "&lt;" : found));
}

/** Returns nothing if there are no rows. */
export function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return "";
  const cell = (text: string): string => prose(text).replace(/\s+/g, " ").replaceAll("|", "\\|");
  return [headings, headings.map(() => "---"), ...rows].map((row) => `| ${row.map(cell).join(" | ")} |`).join("\n");
}

export function page(title: string, blocks: readonly string[]): string {
  const notice = "<!-- Generated from the code by `npm run reference`. Do not edit. -->";
  return `${[`# ${title}`, notice, ...blocks].filter((block) => block !== "").join("\n\n")}\n`;
}

/** Sorts by code unit, because `localeCompare` depends on the machine. */
export function sortedBy<T>(items: readonly T[], key: (item: T) => string): T[] {
  return items.toSorted((a, b) => Number(key(a) > key(b)) - Number(key(a) < key(b)));
}
