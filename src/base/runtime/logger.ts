import { pino, stdTimeFunctions, type Logger as PinoLogger } from "pino";

import { LineOutput } from "./lineOutput.ts";

export type LogFields = Readonly<Record<string, unknown>>;

/** Structured logging. Fields must not contain secrets. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** A logger whose lines all carry `fields`. */
  child(fields: LogFields): Logger;
}

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";

export const silentLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  child: () => silentLogger,
};

function fromPino(target: PinoLogger): Logger {
  const writeTo =
    (level: "debug" | "info" | "warn" | "error") =>
    (message: string, fields: LogFields = {}): void => {
      target[level](jsonSafe(fields), message);
    };
  return {
    debug: writeTo("debug"),
    info: writeTo("info"),
    warn: writeTo("warn"),
    error: writeTo("error"),
    child: (fields) => fromPino(target.child(jsonSafe(fields))),
  };
}

/** Writes JSON lines to standard output, or to the file descriptor `destination`. */
export function jsonLogger(level: LogLevel, fields: LogFields = {}, destination = 1): Logger {
  const options = { level, base: jsonSafe(fields), timestamp: stdTimeFunctions.isoTime };
  const output = new LineOutput(destination, (count) => {
    logger.warn("log lines were dropped because the reader was too slow", { count });
  });
  const logger = fromPino(pino(options, output));
  return logger;
}

/** Longer strings are truncated, so that an L1 endpoint or a peer cannot fill the disk. */
export const TEXT_LENGTH_MAX = 4096;

function jsonSafe(fields: LogFields): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, printable(value)]));
}

function printable(value: unknown): unknown {
  if (typeof value === "string") return cut(value);
  if (typeof value === "bigint") return value.toString();
  return value instanceof Error ? describeError(value) : value;
}

function cut(text: string): string {
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}

function describeError(error: Error): object {
  return { name: error.name, message: cut(error.message), stack: cut(error.stack ?? "") };
}
