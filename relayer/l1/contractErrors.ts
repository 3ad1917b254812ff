import type { ErrorDescription, Interface } from "ethers";

import type { RevertClass } from "../tx/txManager.ts";

/** Errors that mean another sender has already done the work. */
const ALREADY_DONE: ReadonlySet<string> = new Set([
  "LightClientAlreadyInstalled",
  "LightClientCommitteeKnown",
  "LightClientHeightNotIncreasing",
  "LightClientNothingToAdopt",
  "LightClientStillTrusted",
  "LightClientResumeSuperseded",
  "LightClientNoPendingResume",
  "StakeTableAlreadySettled",
  "StakeTableTooEarly",
  "SlasherNobodySlashed",
  "OutagesNone",
  "LeasesNothingToPay",
  "AttendanceAlreadyBegun",
  "AttendanceCommitteeNotNewer",
  "AttendanceNotSilent",
  // Nothing can be done about these calls any more, and the next round drafts whatever is still needed.
  "LightClientEnded",
  "LightClientAboveLastHeight",
  "LightClientL1BlockTooOld",
]);

/** Errors that clear up with time or after another transaction. All other errors are permanent. */
const RETRY: ReadonlySet<string> = new Set([
  "LightClientL1BlockUnknown",
  "LightClientNotInstalled",
  "LightClientFromFuture",
  "LightClientAnchorFromFuture",
  "LightClientWrongCommittee",
  "LightClientResumeNotDue",
  "StakeTableBlockHasCommittee",
  "StakeTableMembersTooFew",
  "StakeTableStakeTooLow",
  "LeasesAwaitingTotals",
]);

/** Decodes revert data with the given ABIs and classifies the error. Unknown errors are permanent. */
export function classifyRevert(interfaces: readonly Interface[], revertData: string): RevertClass {
  const name = errorName(interfaces, revertData);
  if (name === "LightClientWrongCommittee" && isOfFormerCommittee(interfaces, revertData)) {
    return { verdict: "already-done", name };
  }
  if (ALREADY_DONE.has(name)) return { verdict: "already-done", name };
  // Some providers leave out the revert data.
  if (RETRY.has(name) || revertData.length < 10) return { verdict: "retry", name };
  return { verdict: "unrecoverable", name };
}

export function errorName(interfaces: readonly Interface[], revertData: string): string {
  const error = errorOf(interfaces, revertData);
  if (error !== undefined) return error.name;
  return revertData.length >= 10 ? `unknown error ${revertData.slice(0, 10)}` : "no reason given";
}

/** L1 will accept a later committee's blocks after the handover, but never again those of an earlier one. */
function isOfFormerCommittee(interfaces: readonly Interface[], revertData: string): boolean {
  const [given, installed] = errorOf(interfaces, revertData)?.args ?? [];
  return BigInt(String(given)) < BigInt(String(installed));
}

function errorOf(interfaces: readonly Interface[], revertData: string): ErrorDescription | undefined {
  if (revertData.length < 10) return undefined;
  for (const contract of interfaces) {
    const parsed = contract.parseError(revertData);
    if (parsed !== null) return parsed;
  }
  return undefined;
}

/** A test compares these names with the contracts' ABIs. */
export const CLASSIFIED_ERRORS: readonly string[] = [...ALREADY_DONE, ...RETRY];
