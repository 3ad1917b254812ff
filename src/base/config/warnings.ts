import { keepNewest } from "../runtime/keepNewest.ts";

export type Warn = (message: string) => void;

export const WARNINGS_REMEMBERED_MAX = 256;

const said = new Map<string, true>();

/**
 * Warns about a setting or a file that is accepted, but unwise. Settings are read before there is a log, and standard
 * output belongs to scripts, so this writes to standard error. A file may be read twice, but a warning appears once.
 */
export const warnOfInput: Warn = (message) => {
  if (said.has(message)) return;
  said.set(message, true);
  keepNewest(said, WARNINGS_REMEMBERED_MAX);
  process.stderr.write(`warning: ${message}\n`);
};
