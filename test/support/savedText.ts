const wide = (text: string): Buffer => Buffer.from(text, "utf16le");
const crlf = (text: string): string => text.replaceAll("\n", "\r\n");

/** The ways in which editors and shells save the same text. */
export const SAVED_AS: Readonly<Record<string, (text: string) => Buffer>> = {
  "UTF-8": (text) => Buffer.from(text),
  "UTF-8 with a BOM": (text) => Buffer.from(`\uFEFF${text}`),
  "UTF-8 with CRLF": (text) => Buffer.from(crlf(text)),
  "UTF-8 with a lone CR": (text) => Buffer.from(text.replaceAll("\n", "\r")),
  "UTF-16LE with a BOM and CRLF": (text) => wide(`\uFEFF${crlf(text)}`),
  "UTF-16BE with a BOM": (text) => wide(`\uFEFF${text}`).swap16(),
  "UTF-16LE": wide,
  "UTF-16BE": (text) => wide(text).swap16(),
};
