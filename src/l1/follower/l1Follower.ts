import type { Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { Serial } from "../../base/runtime/serial.ts";
import type * as Committee from "../../protocol/Committee.ts";
import type { Lease } from "../../protocol/Lease.ts";
import type { AddedLeases } from "../../protocol/Rules.ts";
import { FIRST_COMMITTEE, NO_COMMITTEE, type CommitteeId, type Height } from "../../protocol/scalars.ts";
import type { EndpointHealth } from "../rpc/endpoint.ts";
import { unlessDropped } from "../rpc/history.ts";
import { isL1Unavailable } from "../rpc/l1Errors.ts";
import { AddedLeasesFollower } from "./addedLeases.ts";
import { FinalizedState, type FinalizedStateOptions } from "./finalizedState.ts";
import type { Anchor, AppliedResume, L1View, LightClientState, Position } from "./l1View.ts";
import {
  committeeOf,
  newestCommitteeAt,
  validatorOfKey,
  type NetworkDecoder,
  type ValidatorEntry,
} from "./stakeTableFold.ts";

/** The maximum number of older block hashes that can be cached, or waiting to be fetched. */
const WANTED_MAX = 256;
/** How often a failure that lasts is logged again. */
const REMINDER_MS = 300_000;

export interface L1FollowerOptions extends FinalizedStateOptions {
  readonly decodeNetwork: NetworkDecoder;
  readonly pollMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Follows the final blocks of L1. All methods reflect the same block. If L1 replaces a block that was considered final,
 * which can happen on development chains, everything is read again.
 */
export class L1Follower implements L1View {
  readonly #options: L1FollowerOptions;
  readonly #state: FinalizedState;
  readonly #added: AddedLeasesFollower;
  readonly #listeners = new Set<() => void>();
  /** Hashes of older blocks. Nothing links them to the newest final block, so they are read again when that changes. */
  readonly #older = new Map<bigint, Hash>();
  readonly #wanted = new Set<bigint>();
  /** Ends the pause between two reads when a block is wanted. */
  readonly #wakeup = new Notifier();
  readonly #reads = new Serial();
  readonly #stopping = new AbortController();
  #reachable = false;
  #lastError: string | undefined;
  #loggedAt = Number.NEGATIVE_INFINITY;
  #loop: Promise<void> | undefined;

  constructor(options: L1FollowerOptions) {
    this.#options = options;
    this.#state = new FinalizedState(options);
    this.#added = new AddedLeasesFollower(options.client, options.logger);
  }

  finalized(): Anchor | undefined {
    return this.#state.block;
  }

  reachable(): boolean {
    return this.#reachable;
  }

  /** Why the last attempt to read L1 failed. Undefined if it succeeded, or if there was none yet. */
  get lastError(): string | undefined {
    return this.#lastError;
  }

  hashAt(number: bigint): Hash | undefined {
    const known = this.#state.hashAt(number) ?? this.#older.get(number);
    if (known !== undefined || number < 0n || number > (this.#state.block?.number ?? -1n)) return known;
    if (this.#wanted.size < WANTED_MAX && !this.#wanted.has(number)) {
      this.#wanted.add(number);
      this.#wakeup.notify();
    }
    return undefined;
  }

  newestCommitteeAt(number: bigint): CommitteeId | undefined {
    return number > (this.#state.block?.number ?? -1n) ? undefined : newestCommitteeAt(this.#state.stake, number);
  }

  createdAt(id: CommitteeId): bigint | undefined {
    return this.#state.stake.committees[Number(id) - 1]?.createdNumber;
  }

  committee(id: CommitteeId): Committee.Committee | undefined {
    return committeeOf(this.#state.stake, id, this.#options.decodeNetwork);
  }

  lightClient(): LightClientState {
    const { lightClient } = this.#state;
    // ETH-14: the node then votes on the state that it has stored, if any.
    if (lightClient === undefined) return "unknown";
    if (lightClient.isFrozen) return "frozen";
    const { committee } = lightClient;
    // Committee 1 is installed with its first block.
    return this.isTrusted(committee === NO_COMMITTEE ? FIRST_COMMITTEE : committee) ? "live" : "expired";
  }

  checkpoint(): Position | undefined {
    const { lightClient } = this.#state;
    return lightClient && { height: lightClient.height, committee: lightClient.committee };
  }

  lastHeight(): Height | undefined {
    return this.#state.lastHeight;
  }

  isTrusted(id: CommitteeId): boolean {
    const { lightClient, block, stake } = this.#state;
    if (lightClient === undefined || block === undefined) return true;
    const created = stake.committees[Number(id) - 1]?.createdAt;
    const isOver = created !== undefined && block.timestamp >= created + lightClient.trustPeriod;
    return id >= lightClient.trustedFrom && !isOver;
  }

  leases(): readonly Lease[] {
    return this.#state.leases;
  }

  followLeases(contracts: readonly AddedLeases[]): void {
    this.#added.follow(contracts);
  }

  leasesOf(contract: AddedLeases): readonly Lease[] {
    return this.#added.leasesOf(contract);
  }

  resumes(): readonly AppliedResume[] {
    return this.#state.resumes;
  }

  endpoints(): readonly EndpointHealth[] {
    return this.#options.client.endpoints.health();
  }

  /** The validator that registered a key. */
  validatorOfKey(keyHash: Hash): ValidatorEntry | undefined {
    return validatorOfKey(this.#state.stake, keyHash);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Reads L1 once, after any read in progress. Resolves to whether the read succeeded. */
  refresh(): Promise<boolean> {
    return this.#reads.run(() => this.#ask());
  }

  /** Follows L1 until `stop`. */
  start(): void {
    this.#loop = this.#follow();
  }

  /** Resolves once the last request has finished. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#loop;
    await this.#reads.idle();
  }

  async #follow(): Promise<void> {
    const { clock, pollMs } = this.#options;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await this.refresh();
      // While L1 is down, requested blocks stay pending, and skipping the pause would turn this into a busy loop.
      if (this.#reachable && this.#wanted.size > 0) continue;
      await this.#wakeup.wait({ signal, timeout: { clock, ms: pollMs } });
    }
  }

  async #ask(): Promise<boolean> {
    const { logger } = this.#options;
    let changed = false;
    try {
      changed = await this.#state.advance();
      if (changed) this.#older.clear();
      const fetched = await this.#fetchWanted();
      if (!this.#reachable) logger.info("L1 is responding", { finalized: this.#state.block?.number });
      const hasChanged = changed || fetched || !this.#reachable;
      [this.#reachable, this.#lastError] = [true, undefined];
      if (hasChanged) this.#announce();
      const { block } = this.#state;
      if (block !== undefined && (await this.#added.advance(block))) this.#announce();
      return true;
    } catch (error) {
      this.#report(error);
      // ETH-14: a halt has to take effect even if a later request failed.
      const hasChanged = changed || this.#reachable;
      this.#reachable = false;
      if (hasChanged) this.#announce();
      return false;
    }
  }

  /** ETH-5: logs the first failure, even at startup, and then a reminder now and then. */
  #report(error: unknown): void {
    const { clock, logger } = this.#options;
    const isFirst = this.#lastError === undefined;
    this.#lastError = messageOf(error);
    if (!isFirst && clock.monotonicMs() - this.#loggedAt < REMINDER_MS) return;
    this.#loggedAt = clock.monotonicMs();
    if (!isL1Unavailable(error)) logger.error("L1 could not be read", { error });
    else logger.warn("L1 is not responding; repeating the last anchor", { reason: error.message });
  }

  async #fetchWanted(): Promise<boolean> {
    let fetched = false;
    for (const number of [...this.#wanted]) {
      this.#wanted.delete(number);
      // A proposal can name any old block, so one that the endpoint has dropped says nothing about L1's health.
      const block = await unlessDropped(this.#options.client.blockByNumber(number));
      if (block === undefined) continue;
      if (this.#older.size >= WANTED_MAX) this.#older.clear();
      this.#older.set(number, block.hash);
      fetched = true;
    }
    return fetched;
  }

  #announce(): void {
    for (const listener of this.#listeners) listener();
  }
}
