import { toJson } from "../../base/codec/json.ts";
import { print } from "../../base/program/terminal.ts";

/** Narrower columns are harder to read than long lines. */
const SENTENCE_MIN = 40;

/** Options of every command with a result. */
export interface ReportOptions {
  readonly json?: boolean;
}

/** A command's result, as human-readable text and as machine-readable values. */
export interface Report {
  readonly text: string;
  readonly value: Readonly<Record<string, unknown>>;
}

export function report(options: ReportOptions, { text, value }: Report): void {
  print(options.json === true ? toJson(value) : text);
}

/** Formats names and values in two columns. */
export function table(rows: readonly (readonly [string, unknown])[]): string {
  return columns(
    [],
    rows.map(([name, value]) => [name, String(value)]),
  );
}

/** Formats rows in columns, with headings if there are any. */
export function columns(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = headings.length === 0 ? rows : [headings, ...rows];
  const widths = lines.reduce<number[]>((all, line) => line.map((cell, at) => Math.max(all[at] ?? 0, cell.length)), []);
  return lines
    .map((line) =>
      line
        .map((cell, at) => cell.padEnd((widths[at] ?? 0) + 2))
        .join("")
        .trimEnd(),
    )
    .join("\n");
}

/** Like `table`, but breaks long sentences into several lines. */
export function paragraphs(rows: readonly (readonly [string, string])[], width: number): string {
  const room = Math.max(SENTENCE_MIN, width - Math.max(0, ...rows.map(([name]) => name.length)) - 2);
  const lines = new RegExp(`\\S.{0,${String(room - 1)}}(?=\\s|$)|\\S+`, "g");
  return table(
    rows.flatMap(([name, text]) => (text.match(lines) ?? []).map((line, at) => [at === 0 ? name : "", line])),
  );
}
