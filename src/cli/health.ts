import type { Command } from "commander";

import { requestHealth, requestWarnings, askForMembers, type HealthAtHeight } from "../node/admin/adminSocket.ts";
import { setExitCode } from "../program/exit.ts";
import { addJsonOption, report, table, type ReportOptions } from "./report.ts";

/** The problem should go away by itself. */
const EXIT_NOT_READY = 3;
/** The operator has to act. */
const EXIT_NEEDS_OPERATOR = 4;

/** `crema health` queries the node directly, because users can overload its gateway. */
export function addHealth(program: Command): void {
  addJsonOption(program.command("health"))
    .description("check whether the running node is ready, and show what to do if it is not")
    .requiredOption("--data-dir <directory>", "data directory of the running node")
    .option("--live", "also succeed while the node is starting, catching up or waiting for others")
    .addHelpText("after", EXIT_CODES)
    .action(async (options: ReportOptions & { readonly dataDir: string; readonly live?: boolean }) => {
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
    });
}

const EXIT_CODES = `
Exit codes:
  0  the node is ready
  1  it is not responding: restart it
  ${String(EXIT_NOT_READY)}  it is not ready yet, or is waiting for other nodes
  ${String(EXIT_NEEDS_OPERATOR)}  it needs your attention: waiting or restarting will not help`;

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

/** `crema members` lists the addresses that a firewall must allow to reach the validator port. */
export function addMembers(program: Command): void {
  addJsonOption(program.command("members"))
    .description("list the addresses of the other validators, and whether the running node is connected to them")
    .requiredOption("--data-dir <directory>", "data directory of the running node")
    .action(async (options: ReportOptions & { readonly dataDir: string }) => {
      const members = await askForMembers(options.dataDir);
      const rows = members.map(
        ({ address, connected }) => [address ?? "unknown", connected ? "connected" : "not connected"] as const,
      );
      report(options, { text: table(rows), value: { members } });
    });
}
