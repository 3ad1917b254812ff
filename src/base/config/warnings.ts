import { setNewest } from "../runtime/keepNewest.ts";

export type Warn = (message: string) => void;

const WARNINGS_REMEMBERED_MAX = 256;

const said = new Map<string, true>();

/**
 * Warns about a setting or a file that is accepted, but unwise. Settings are read before there is a log, and standard
 * output belongs to scripts, so this writes to standard error. A file may be read twice, but a warning appears once.
 */
export const warnOfInput: Warn = (message) => {
  if (said.has(message)) return;
  setNewest(said, message, true, WARNINGS_REMEMBERED_MAX);
  process.stderr.write(`warning: ${visible(message)}\n`);
};

/** Writes control characters and invisible ones as escapes, so that people see them and terminals do not obey them. */
export function visible(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}]/gu, (found) => `\\u{${(found.codePointAt(0) ?? 0).toString(16)}}`);
}
