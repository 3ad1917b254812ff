import { toBeHex, type Log, type LogDescription } from "ethers";

import { blockIfKept, DROPPED, readPastEvents, type Gap } from "../rpc/pastEvents.ts";
import { mapInBatches } from "../rpc/ranges.ts";
import { readProfile } from "./profile.ts";
import { partOf } from "./stakeRules.ts";
import type { StakeSource } from "./stakeSource.ts";

export interface ValidatorRecord {
  /** The newest first. */
  readonly events: readonly ValidatorEvent[];
  /** Set if some are missing. */
  readonly gap: Gap | undefined;
}

/** An event in the history of a validator. */
export type ValidatorEvent = { readonly atMs: number } & (
  | { readonly kind: "registered" | "operator" | "exited" | "slashed" | "key" }
  | { readonly kind: "commission"; readonly commission: number; readonly fromMs: number }
  | { readonly kind: "name"; readonly name: string }
  | { readonly kind: "settled"; readonly penalty: bigint }
);

const DEEDS_MAX = 20;
const RECORDED = [
  "ValidatorRegistered",
  "OperatorChanged",
  "ValidatorExited",
  "ValidatorSlashed",
  "ValidatorSettled",
  "KeyChanged",
  "CommissionChanged",
  "ProfileChanged",
];

/** The newest events in a validator's history, up to a block. */
export async function readRecord(source: StakeSource, id: number, blockTag: number): Promise<ValidatorRecord> {
  const { network, provider } = source;
  const { stakeTable } = source.contracts;
  const abi = stakeTable.interface;
  const topics = [RECORDED.map((name) => abi.getEvent(name)?.topicHash ?? ""), toBeHex(id, 32)];
  const [{ logs, gap }, { keyHash, exitedAt, slashedAt, settled }] = await Promise.all([
    readPastEvents(provider, { address: network.stakeTable, topics, from: network.deployedAtBlock, to: blockTag }),
    stakeTable.validator(id, { blockTag }),
  ]);
  const last = (name: string): Log | undefined =>
    logs.findLast(({ topics: [topic] }) => topic === abi.getEvent(name)?.topicHash);
  const registration = last("ValidatorRegistered");
  const fitsState =
    registration !== undefined &&
    last("KeyChanged")?.topics[2] === keyHash &&
    (exitedAt === 0n || last("ValidatorExited") !== undefined) &&
    (slashedAt === 0n || last("ValidatorSlashed") !== undefined) &&
    (!settled || last("ValidatorSettled") !== undefined);
  // The first key is part of the registration.
  const shown = logs
    .filter((log) => log === registration || log.transactionHash !== registration?.transactionHash)
    .slice(-DEEDS_MAX);
  const blocks = await mapInBatches([...new Set(shown.map(({ blockNumber }) => blockNumber))], (number) =>
    blockIfKept(provider, number),
  );
  const events = shown.toReversed().flatMap((log) => {
    const event = abi.parseLog(log);
    const seconds = blocks.find((block) => block?.number === log.blockNumber)?.timestamp;
    return event === null || seconds === undefined ? [] : deedOf(event, seconds * 1_000);
  });
  return { events, gap: gap ?? (fitsState && !blocks.includes(undefined) ? undefined : DROPPED) };
}

function deedOf({ name, args }: LogDescription, atMs: number): ValidatorEvent | [] {
  const valueOf = (argument: string): bigint => BigInt(String(args.getValue(argument)));
  switch (name) {
    case "ValidatorRegistered":
      return { atMs, kind: "registered" };
    case "OperatorChanged":
      return { atMs, kind: "operator" };
    case "ValidatorExited":
      return { atMs, kind: "exited" };
    case "ValidatorSlashed":
      return { atMs, kind: "slashed" };
    case "ValidatorSettled":
      return { atMs, kind: "settled", penalty: valueOf("penalty") };
    case "KeyChanged":
      return { atMs, kind: "key" };
    case "CommissionChanged":
      return {
        atMs,
        kind: "commission",
        commission: partOf(valueOf("commission")),
        fromMs: Number(valueOf("effectiveAt")) * 1_000,
      };
    case "ProfileChanged": {
      const [called, website] = ["name", "website"].map((argument) => String(args.getValue(argument)));
      return { atMs, kind: "name", name: readProfile({ name: called ?? "", website: website ?? "" }).name };
    }
    default:
      return [];
  }
}
