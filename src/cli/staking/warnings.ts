import { printNotice } from "../../base/program/terminal.ts";
import { report, type Report, type ReportOptions } from "../output/report.ts";

/** Prints a result, and then what it lacks. With `--json`, the result lists the warnings too, if there are any. */
export function reportWithWarnings(options: ReportOptions, { text, value }: Report, warnings: readonly string[]): void {
  report(options, { text, value: warnings.length === 0 ? value : { ...value, warnings } });
  for (const warning of warnings) printNotice(`warning: ${warning}`);
}
