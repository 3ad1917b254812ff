/** Like `JSON.stringify`, but writes a bigint as a string of decimal digits. */
export function toJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, (_name, part: unknown) => (typeof part === "bigint" ? part.toString() : part), indent);
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
