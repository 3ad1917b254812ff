export const ADDED = { addedLater: { version: 2, list: [null] } };

/** JSON as a later release might write it: every object has one more field, except those under the keys in `kept`. */
export function extended(json: unknown, kept: readonly string[] = []): unknown {
  if (Array.isArray(json)) return json.map((item) => extended(item, kept));
  if (typeof json !== "object" || json === null) return json;
  const fields = Object.entries(json).map(([key, value]): [string, unknown] => [
    key,
    kept.includes(key) ? value : extended(value, kept),
  ]);
  return { ...Object.fromEntries(fields), ...ADDED };
}

export function extendedText(text: string, kept: readonly string[] = []): string {
  return JSON.stringify(extended(JSON.parse(text), kept));
}
