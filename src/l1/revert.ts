import { ZeroAddress, type ErrorDescription } from "ethers";

import { when } from "../base/runtime/when.ts";
import { contractInterface, type ContractName } from "./contracts.ts";

/** The contracts whose errors a call can return. Names of errors are unique. */
const CONTRACTS: readonly ContractName[] = [
  "StakeTable",
  "Slasher",
  "L1LightClient",
  "ConfirmationVerifier",
  "Outages",
  "Leases",
  "Attendance",
  "DevelopmentToken",
];

/** Formats an amount of tokens. */
type Amount = (amount: bigint) => string;

/** The values of an error, by name. */
interface Given {
  readonly text: (name: string) => string;
  readonly tokens: (name: string) => string;
  readonly time: (name: string) => string;
}

const DAMAGED = "the registration is invalid: create it again with `register sign`";

/** Explains errors to users. The commands in backquotes are `crema …`. */
const SENTENCES: Readonly<Record<string, (given: Given) => string>> = {
  AttendanceNotOperator: ({ text }) =>
    text("operator") === ZeroAddress
      ? `there is no validator ${text("id")}`
      : `validator ${text("id")} belongs to ${text("operator")}, but you are using ${text("caller")}`,
  BlsPrecompileFailed: () => DAMAGED,
  ERC20InsufficientBalance: ({ tokens }) =>
    `this requires ${tokens("needed")}, but the account has ${tokens("balance")}`,
  LeasesCostTooHigh: ({ tokens }) =>
    `the price has risen from ${tokens("maxCost")} to ${tokens("cost")}: run this again`,
  LeasesDaysInvalid: () => "these days are no longer on sale, because a new day has begun: run this again",
  LeasesNotLive: () => "no leases are sold while the light client is down, or once the deployment has retired",
  LeasesNothingToRefund: ({ text }) => `lease ${text("id")} has no days to refund`,
  LeasesSoldOut: ({ text }) => `on one of the days, less than ${text("free")} bytes per second are left`,
  LightClientAboveLastHeight: ({ text }) => `the deployment already ends at block ${text("lastHeight")}`,
  LightClientEnded: ({ text }) => `the deployment has retired at block ${text("height")}`,
  LightClientLastHeightInvalid: ({ text }) =>
    `the deployment cannot end at block ${text("given")}. The latest checkpoint is block ${text("checkpoint")}: a running chain ends at a handover from there on, and a halted one exactly there`,
  LightClientRetirementNotDue: ({ time }) => `a halted deployment cannot retire until ${time("dueAt")}`,
  LightClientWrongCommittee: ({ text }) =>
    `committee ${text("given")} has signed this, but the light client now needs committee ${text("installed")}`,
  StakeTableAlreadySettled: ({ text }) => `the penalty of validator ${text("id")} has already been settled`,
  StakeTableBlockHasCommittee: () => "a new committee has already been created",
  StakeTableKeyKnown: ({ text }) =>
    `validator ${text("id")} registered this key, and a key can be registered only once: create new keys with \`keygen\``,
  StakeTableMembersTooFew: ({ text }) =>
    `a committee needs ${text("required")} validators with a seat, but there are only ${text("given")}`,
  StakeTableNotExited: ({ text }) => `validator ${text("id")} has not exited: run \`validator exit\` first`,
  StakeTableNotOperator: ({ text }) =>
    text("operator") === ZeroAddress
      ? `there is no validator ${text("id")}`
      : `validator ${text("id")} belongs to ${text("operator")}, but you are using ${text("caller")}`,
  StakeTableNotSettled: ({ text }) =>
    `validator ${text("id")} was slashed, and its penalty is not settled: run \`settle\` first`,
  StakeTableNotSlashed: ({ text }) => `validator ${text("id")} was not slashed`,
  StakeTableNotTicketOwner: ({ text }) =>
    text("owner") === ZeroAddress
      ? `there is no ticket ${text("ticket")}, or it has already been paid`
      : `ticket ${text("ticket")} belongs to ${text("owner")}, but you are using ${text("caller")}`,
  StakeTablePossessionUnproven: () => DAMAGED,
  StakeTableRecipientZero: () => "the recipient cannot be the zero address",
  StakeTableSeatHeld: ({ text }) => `validator ${text("id")} already has a seat`,
  StakeTableSeatNotHeld: ({ text }) => `validator ${text("id")} has no seat`,
  StakeTableSharesExceeded: () => "the account has less than this staked with the validator",
  StakeTableSharesTooFew: () => "the amount is too small, or the price of a share has just changed",
  StakeTableStakeTooLow: ({ tokens }) =>
    `this requires a stake of ${tokens("required")}, but there is only ${tokens("given")}`,
  StakeTableTicketUnknown: ({ text }) => `there is no ticket ${text("ticket")}, or it has already been paid`,
  StakeTableTooEarly: ({ time }) => `this is not possible until ${time("required")}`,
  StakeTableValidatorExited: ({ text, time }) =>
    `validator ${text("id")} exited on ${time("exitedAt")}: its stake can only be undelegated`,
  StakeTableValidatorSlashed: ({ text, time }) =>
    `validator ${text("id")} was slashed on ${time("slashedAt")}: after \`settle\`, its stake can be undelegated`,
  StakeTableValidatorUnknown: ({ text }) => `there is no validator ${text("id")}, or its bond has been withdrawn`,
};
export const EXPLAINED_ERRORS: readonly string[] = Object.keys(SENTENCES);

/** Undefined if the error is not from one of our contracts. */
export function parseRevert(data: string | null): ErrorDescription | undefined {
  if (data === null || data === "0x") return undefined;
  for (const name of CONTRACTS) {
    const known = contractInterface(name).parseError(data);
    if (known !== null) return known;
  }
  return undefined;
}

/**
 * Explains an error, such as `validator 3 was not slashed (StakeTableNotSlashed)`. Errors without an explanation are shown with
 * their values.
 */
export function describeRevert({ name, fragment, args }: ErrorDescription, amount: Amount = String): string {
  const value = (each: string): bigint => BigInt(String(args.getValue(each)));
  const sentence = SENTENCES[name]?.({
    text: (each) => String(args.getValue(each)),
    tokens: (each) => amount(value(each)),
    time: (each) => when(Number(value(each)) * 1_000),
  });
  if (sentence !== undefined) return `${sentence} (${name})`;
  const values = fragment.inputs.map((input, index) => `${input.name}: ${String(args[index])}`);
  return `${name}(${values.join(", ")})`;
}
