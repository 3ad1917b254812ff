import { setExitCode } from "../../base/program/exit.ts";
import { requestHealth, requestWarnings } from "../../node/admin/adminClient.ts";
import type { HealthAtHeight } from "../../node/admin/adminMessages.ts";
import { report, type ReportOptions } from "../output/report.ts";
import { EXIT_NEEDS_OPERATOR, EXIT_NOT_READY } from "./healthCodes.ts";

/** `crema health`. */
export async function showHealth(
  options: ReportOptions & { readonly dataDir: string; readonly live?: boolean },
): Promise<void> {
  const health = await requestHealth(options.dataDir);
  const warnings = await requestWarnings(options.dataDir);
  const isReady = health.problems.length === 0;
  const needsOperator = health.problems.some(({ isLasting }) => isLasting);
  report(options, {
    text: describeHealth(health, warnings),
    value: { isReady, ...health, ...(warnings.length > 0 && { warnings }) },
  });
  if (needsOperator) setExitCode(EXIT_NEEDS_OPERATOR);
  else if (!isReady && options.live !== true) setExitCode(EXIT_NOT_READY);
}

export function describeHealth(
  { height, duty, validator, isVoting, problems }: HealthAtHeight,
  warnings: readonly string[] = [],
): string {
  const name = validator === undefined ? "The validator" : `Validator ${String(validator)}`;
  const duties = {
    observer: "It is following the chain.",
    unregistered: "It is following the chain. L1 has no active validator with its key.",
    "without-seat": `${name} has no seat in the committee.`,
    standby: `Another node is active for this validator. This node will take over if it fails.`,
    elected: `${name} is in the next committee and will vote once that committee takes over.`,
    member: isVoting ? `${name} is voting in the committee.` : `${name} is in the committee but is not voting.`,
  };
  const state = problems.length === 0 ? "The node is ready." : "The node is not ready.";
  const lines = problems.map(({ message, remedy }) => `- ${message}\n  ${remedy}`);
  return [
    `${state} ${duties[duty]} Its newest block is ${String(height)}.`,
    ...lines,
    ...warnings.map((warning) => `Warning: ${warning}`),
  ].join("\n");
}
