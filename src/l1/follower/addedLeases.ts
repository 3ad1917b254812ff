import { isError } from "ethers";

import { fromHex } from "../../base/codec/hex.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { contractOf, firstIdOf, type Lease } from "../../protocol/Lease.ts";
import type { AddedLeases } from "../../protocol/Rules.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { DAY_MS, dayOf, LEASE_BLOCKS, LEASES_ABI, type SoldLease } from "../leases.ts";
import { isHistoryGone } from "../rpc/history.ts";
import type { L1Client } from "../rpc/l1Client.ts";
import type { L1Block, L1Log } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { readStoredLeases } from "../storedLeases.ts";
import { applyLeaseEvent, LEASE_EVENTS, leasesFrom, type LeaseFold } from "./leaseFold.ts";
import { LINKED_BLOCKS, linkedBlocks } from "./linkedBlocks.ts";

/** How many responses one poll reads for each contract, so that a long history does not hold up the view of L1. */
export const PAGES_PER_POLL_MAX = 8;

const TOPICS = LEASE_EVENTS.flatMap((name) => LEASES_ABI.getEvent(name)?.topicHash ?? []);

interface Followed {
  readonly contract: AddedLeases;
  /** Undefined before the first read. */
  reading: Reading | undefined;
  /** As of the last read that reached the final block. */
  leases: readonly Lease[];
  /** Why the last read failed. */
  failure: string | undefined;
}

interface Reading {
  readonly fold: LeaseFold;
  next: bigint;
  /** Whether the read began after the deployment and has found no sale yet, so that the next id is unknown. */
  isLate: boolean;
}

/**
 * UPGRADE-14: follows the `Leases` contracts that upgrades have added. Each has its own progress and its own failures, so a
 * wrong address in the rules affects nothing else. No lease outlasts `LEASE_BLOCKS`, so a restart needs no cache.
 */
export class AddedLeasesFollower {
  readonly #client: L1Client;
  readonly #logger: Pick<Logger, "warn">;
  #followed = new Map<string, Followed>();

  constructor(client: L1Client, logger: Pick<Logger, "warn">) {
    this.#client = client;
    this.#logger = logger;
  }

  /** Replaces the list of contracts, and keeps what is known about those that stay. */
  follow(contracts: readonly AddedLeases[]): void {
    const entries = contracts.map((contract): [string, Followed] => {
      const key = keyOf(contract);
      return [key, this.#followed.get(key) ?? { contract, reading: undefined, leases: [], failure: undefined }];
    });
    this.#followed = new Map(entries);
  }

  /** The current and future leases of a contract that is followed. */
  leasesOf(contract: AddedLeases): readonly Lease[] {
    return this.#followed.get(keyOf(contract))?.leases ?? [];
  }

  /** Reads towards a final block, and never rejects. Returns whether any leases may have changed. */
  async advance(final: Pick<L1Block, "number" | "hash">): Promise<boolean> {
    let isChanged = false;
    for (const followed of this.#followed.values()) {
      if ((followed.reading?.next ?? 0n) > final.number) continue;
      try {
        if (await this.#read(followed, final)) isChanged = true;
        followed.failure = undefined;
      } catch (error) {
        const reason = messageOf(error);
        if (followed.failure === undefined) {
          this.#logger.warn("cannot read a Leases contract that the rules name", { ...followed.contract, reason });
        }
        followed.failure = reason;
      }
    }
    return isChanged;
  }

  /** ETH-21: the endpoint may have dropped the events. Undefined if it has no state for the block either. */
  async #fromState({ number, address, deployedAtBlock }: AddedLeases, block: L1Block): Promise<Reading | undefined> {
    if (block.number < deployedAtBlock) return undefined;
    const today = dayOf(Number(block.timestamp) * 1_000);
    // The contract may be a few blocks younger than the rules say, and then its events are still there.
    const stored = await readStoredLeases(this.#client.provider, address, today, block.number).catch(
      (error: unknown) => {
        if (isHistoryGone(error) || isError(error, "BAD_DATA")) return undefined;
        throw error;
      },
    );
    if (stored === undefined) return undefined;
    if (contractOf(stored.newest + 1n) !== number)
      throw new L1DataError(`${address} is not contract ${String(number)}`);
    const leases = new Map(stored.leases.map((lease) => [lease.id, leaseOf(lease)]));
    return { fold: { newest: stored.newest, leases }, next: block.number + 1n, isLate: false };
  }

  /** Returns whether the read has reached the block. */
  async #read(followed: Followed, { hash }: Pick<L1Block, "hash">): Promise<boolean> {
    const { contract } = followed;
    const block = await this.#client.blockByHash(hash);
    if (block === undefined) throw new L1DataError(`an L1 endpoint lags: it has no block ${hash}`);
    if (followed.reading === undefined) {
      followed.reading = await this.#fromState(contract, block);
      if (followed.reading !== undefined) {
        followed.leases = leasesFrom(followed.reading.fold, block.timestamp);
        return true;
      }
    }
    const reading = (followed.reading ??= begin(contract, block.number));
    if (reading.next > block.number) return false;
    // ETH-18: a lagging endpoint omits the newest events, which the headers reveal.
    const isNear = reading.next + LINKED_BLOCKS > block.number;
    const linked = isNear ? { blocks: await linkedBlocks(this.#client, block, reading.next) } : {};
    const last = isNear ? block.number : block.number - LINKED_BLOCKS + 1n;
    const events = [{ address: contract.address, topics: TOPICS }];
    let pages = 0;
    for await (const { found, to } of this.#client.logs({ events, from: reading.next, to: last, ...linked })) {
      // An event that does not fit means that earlier ones are missing, so the next poll starts over.
      followed.reading = undefined;
      for (const log of found) apply(reading, contract, log);
      [followed.reading, reading.next] = [reading, to + 1n];
      if (++pages === PAGES_PER_POLL_MAX) break;
    }
    if (reading.next <= block.number) return false;
    followed.leases = leasesFrom(reading.fold, block.timestamp);
    return true;
  }
}

function leaseOf({ id, namespace, submitter, bytesPerSecond, firstDay, lastDay }: SoldLease): Lease {
  const period = { fromMs: BigInt(firstDay * DAY_MS), untilMs: BigInt((lastDay + 1) * DAY_MS) };
  return { id, namespace: NamespaceId(namespace), submitter: fromHex(submitter), bytesPerSecond, ...period };
}

function keyOf({ number, address, deployedAtBlock }: AddedLeases): string {
  return `${String(number)} ${address} ${String(deployedAtBlock)}`;
}

function begin({ number, deployedAtBlock }: AddedLeases, final: bigint): Reading {
  const oldest = final - BigInt(LEASE_BLOCKS);
  const isLate = oldest > deployedAtBlock;
  const fold = { newest: firstIdOf(number) - 1n, leases: new Map<bigint, Lease>() };
  return { fold, next: isLate ? oldest : BigInt(deployedAtBlock), isLate };
}

function apply(reading: Reading, { number }: AddedLeases, log: L1Log): void {
  const [topic, idWord = "0x0"] = log.topics;
  const id = BigInt(idWord);
  if (contractOf(id) !== number) throw new L1DataError(`lease ${String(id)} is not of contract ${String(number)}`);
  if (reading.isLate && topic === TOPICS[0]) [reading.fold.newest, reading.isLate] = [id - 1n, false];
  applyLeaseEvent(reading.fold, LEASES_ABI, log);
}
