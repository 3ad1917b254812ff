import type { Provider } from "ethers";

import type { Hash } from "../../src/base/crypto/hash.ts";
import { leasesAt, lightClientAt, outagesAt, stakeTableAt, type L1LightClient } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { readKeyFiles, type KeyFile } from "../../src/l1/lightClient/installation.ts";
import { unlessReleased } from "../../src/l1/rpc/newerGetter.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import type { Standing } from "../../src/protocol/lightclient/adoption.ts";
import { LATEST_POSITION } from "../../src/protocol/lightclient/checkpoint.ts";
import type { Resume } from "../../src/protocol/Resume.ts";
import { CommitteeId, Epoch, FIRST_COMMITTEE, Height } from "../../src/protocol/scalars.ts";
import type { StakeState } from "./stakeState.ts";

export const DAY_SECONDS = 86_400n;
/** The number of completed days that `pay` pays for. */
const PAID_DAYS = 3;
const NEVER = (1n << 64n) - 1n;

/** Returns the number of whole UTC days since 1970. */
export function secondsToDay(seconds: bigint): bigint {
  return seconds / DAY_SECONDS;
}

/** State of a light client. Times are in seconds. */
export interface ClientState {
  readonly height: Height;
  /** Epoch of the block after the latest checkpoint. */
  readonly epoch: Epoch;
  /** The committee whose blocks are accepted; committee 1 before the first `advance`. */
  readonly committee: CommitteeId;
  readonly trustedUntil: bigint;
  readonly freshAt: bigint;
  readonly frozen: boolean;
  /** The height at which the deployment ends, if L1 has set one. */
  readonly lastHeight?: Height | undefined;
  readonly isRetired?: boolean | undefined;
}

/** Whether a client accepts no blocks until it is resumed. */
export function isHalted({ frozen, trustedUntil }: ClientState, seconds: bigint): boolean {
  return frozen || seconds >= trustedUntil;
}

/** A resume that is waiting to be applied; all zero if there is none. */
export interface PendingResume extends Pick<Resume, "epoch" | "committee"> {
  /** Unix time in seconds. */
  readonly applicableAt: bigint;
}

export interface Head {
  readonly number: bigint;
  /** Unix time in seconds. */
  readonly time: bigint;
  readonly gasLimit: bigint;
}

/** Reads a light client, and the stake table that it follows. */
export interface ClientReader {
  /** The newest block of the client's chain. */
  head(): Promise<Head>;
  client(): Promise<ClientState>;
  newestCommittee(): Promise<CommitteeId>;
  /** Address of the file with a committee's keys; undefined if the client cannot use it yet. */
  fileOf(committee: Committee.Committee): Promise<string | undefined>;
  keyFiles(committees: readonly Committee.Committee[]): Promise<readonly KeyFile[]>;
}

/** Reads the contracts on L1. */
export interface L1Reader extends ClientReader {
  standing(): Promise<Standing>;
  /** The earliest time at which `settle` succeeds, in seconds; undefined if there is nothing to settle. */
  settleableAt(validator: bigint): Promise<bigint | undefined>;
  pendingResume(): Promise<PendingResume>;
  /** The L1 block up to which an outage after this block was recorded; 0 if there was none. */
  outageAfter(block: Hash): Promise<bigint>;
  /** The last day that a `Leases` contract has settled. */
  paidUpTo(leases: string): Promise<bigint>;
  /** Whether the committee has unclaimed earnings in a `Leases` contract at `time` (in seconds). */
  hasUnclaimedPay(leases: string, time: bigint): Promise<boolean>;
}

type AnyLightClient = Pick<L1LightClient, "state" | "isFrozen" | "checkpointAt" | "EPOCH_LENGTH">;

/** Reads the state that `shouldAdopt` compares. The committee is 0 before the first `advance`. */
export async function readStanding(lightClient: AnyLightClient): Promise<Standing> {
  const [{ epochShift, committee, height }, isFrozen] = await Promise.all([
    lightClient.state(),
    lightClient.isFrozen(),
  ]);
  // FINAL-7: only a stall leaves the latest checkpoint in place.
  const keepsCheckpoints = isFrozen && BigInt(await lightClient.checkpointAt(LATEST_POSITION)) !== 0n;
  return { epochShift, isFrozen, keepsCheckpoints, committee: CommitteeId(committee), height: Height(height) };
}

/** `first` supplies the trusted committee and its expiry if the client has not advanced yet. */
export async function readClientState(
  lightClient: AnyLightClient,
  first: () => Promise<Pick<ClientState, "committee" | "trustedUntil">>,
): Promise<ClientState> {
  const [{ height, epochShift, committee, trustedUntil, freshAt }, frozen, epochLength] = await Promise.all([
    lightClient.state(),
    lightClient.isFrozen(),
    lightClient.EPOCH_LENGTH(),
  ]);
  const state = { height: Height(height), epoch: Epoch(height / epochLength + epochShift), freshAt, frozen };
  return { ...state, ...(committee === 0n ? await first() : { committee: CommitteeId(committee), trustedUntil }) };
}

export async function readHead(provider: Provider, block: bigint | "latest" = "latest"): Promise<Head> {
  const found = await provider.getBlock(block);
  if (found === null) throw new Error(`the chain has no block ${String(block)}`);
  return { number: BigInt(found.number), time: BigInt(found.timestamp), gasLimit: found.gasLimit };
}

export function createL1Reader(
  book: AddressBook,
  provider: Provider,
  stake?: Pick<StakeState, "committee" | "lastHeight">,
): L1Reader {
  const lightClient = lightClientAt(book.lightClient, provider);
  const stakeTable = stakeTableAt(book.stakeTable, provider);
  const outages = outagesAt(book.outages, provider);

  /** END-1: the client retires when it reaches the last height. */
  function withEnd<T extends { readonly height: Height }>(state: T): T & Pick<ClientState, "lastHeight" | "isRetired"> {
    const lastHeight = stake?.lastHeight();
    return lastHeight === undefined ? state : { ...state, lastHeight, isRetired: state.height >= lastHeight };
  }

  /** The first committee takes over with the first `advance`, but its trust period starts at its creation. */
  async function first(): Promise<Pick<ClientState, "committee" | "trustedUntil">> {
    const [{ createdBlock }, period] = await Promise.all([stakeTable.committee(1n), lightClient.TRUST_PERIOD()]);
    if (createdBlock === 0n) return { committee: FIRST_COMMITTEE, trustedUntil: NEVER };
    // Prefer the events, because the endpoint may have dropped the block.
    const createdAt = stake?.committee(FIRST_COMMITTEE)?.createdAt ?? (await readHead(provider, createdBlock)).time;
    return { committee: FIRST_COMMITTEE, trustedUntil: createdAt + period };
  }

  return {
    head: () => readHead(provider),
    client: async () => withEnd(await readClientState(lightClient, first)),
    standing: async () => withEnd(await readStanding(lightClient)),
    newestCommittee: async () => CommitteeId(await stakeTable.committeeCount()),
    fileOf: async (committee) => {
      const account = await lightClient.fileOf(Committee.commitment(committee));
      return BigInt(account) === 0n ? undefined : account;
    },
    keyFiles: (committees) => readKeyFiles(lightClient, provider, committees),
    settleableAt: async (validator) => {
      const [{ slashedAt, settled }, unbonding] = await Promise.all([
        stakeTable.validator(validator),
        stakeTable.UNBONDING(),
      ]);
      return slashedAt === 0n || settled ? undefined : slashedAt + unbonding;
    },
    pendingResume: async () => {
      const { epoch, committee, applicableAt } = await lightClient.pendingResume();
      return { epoch: Epoch(epoch), committee: CommitteeId(committee), applicableAt };
    },
    outageAfter: (block) => outages.l1NumberAfter(block),
    paidUpTo: (address) => leasesAt(address, provider).paidUpTo(),
    hasUnclaimedPay: async (address, time) => {
      const leases = leasesAt(address, provider);
      const lastDay = secondsToDay(time) - 1n;
      const paidUpTo = await leases.paidUpTo();
      const days = Array.from({ length: PAID_DAYS }, (_, back) => lastDay - BigInt(back));
      // LEASE-12: a day of downtime earns nothing, and its lessees need no `pay` to get their refund.
      const hasEarnings = async (day: bigint): Promise<boolean> =>
        (await leases.leased(day)) > 0n && (await unlessReleased(lightClient.wasDown(day))) !== true;
      return (await Promise.all(days.filter((day) => day > paidUpTo).map(hasEarnings))).includes(true);
    },
  };
}
