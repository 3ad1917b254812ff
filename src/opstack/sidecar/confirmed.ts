import type { Hash } from "../../base/crypto/hash.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { SETTINGS_AGE_MS_MAX, settingsAgeMs, type ConfirmedChain, type InForce } from "../chain/confirmedChain.ts";
import type { BlockId } from "../chain/entry.ts";
import type { ReadStep } from "../chain/readChain.ts";

/** Maximum number of confirmed block hashes to keep. op-node may offer the same block again for a while. */
export const HASHES_MAX = 4_096;

/**
 * CHAIN-5: whether this step has applied a `continueFrom`. `before` is the head before the step. Comparing the objects is not
 * enough, because a reader that reconnects makes a new one for the same block.
 */
export function isContinuation({ state, outcome }: Pick<ReadStep, "state" | "outcome">, before: BlockId): boolean {
  return outcome?.kind === "settings" && outcome.inForce.settings.continueFrom !== undefined && state.head !== before;
}

/** The confirmed chain, as far as this sidecar has read it. */
export class Confirmed {
  readonly #changed = new Notifier();
  readonly #hashes = new Map<bigint, Hash>();
  #state: ConfirmedChain;
  #isCaughtUp = false;
  /** Timestamp of the newest Crema block that was read. */
  #cremaMs = 0n;
  readonly #abandoned = new Set<Hash>();
  /** When the last two blocks were confirmed, by Crema's timestamps. */
  #confirmedMs: readonly [older: number, newer: number] = [0, 0];
  #continuedMs = 0;
  #hasNewSettings = false;

  constructor(state: ConfirmedChain) {
    this.#state = state;
    this.#remember(state.head);
  }

  take({ state, outcome, isNewest, header }: ReadStep): void {
    this.#cremaMs = header.timestamp;
    if (outcome?.kind === "block") {
      this.#confirmedMs = [this.#confirmedMs[1], this.cremaMs];
      this.#hasNewSettings = false;
    } else if (outcome?.kind === "settings") {
      this.#hasNewSettings = state.hasBegun;
      if (isContinuation({ state, outcome }, this.head)) this.#continue(state.head);
    }
    const isNews = state !== this.#state || (isNewest && !this.#isCaughtUp);
    this.#state = state;
    this.#remember(state.head);
    if (isNewest) this.#isCaughtUp = true;
    if (isNews) this.#changed.notify();
  }

  /** CHAIN-5: the blocks before the new head may also have changed. */
  #continue(head: BlockId): void {
    // A reader that has not begun starts from a block that may never have been confirmed.
    for (const [number, hash] of this.#hashes) if (this.hasBegun && number >= head.number) this.#abandoned.add(hash);
    keepNewest(this.#abandoned, HASHES_MAX);
    this.#hashes.clear();
    this.#continuedMs = this.cremaMs;
  }

  /** Whether the owner has given up this block after it was confirmed. */
  wasAbandoned(hash: Hash): boolean {
    return this.#abandoned.has(hash);
  }

  /** When the block before the newest was confirmed, or 0. The checkers have signed another block since then. */
  get movedMs(): number {
    return this.#confirmedMs[0];
  }

  /** When the owner last named a block to continue from, or 0 if this reader has not seen that. */
  get continuedMs(): number {
    return this.#continuedMs;
  }

  /** Whether the owner has published settings since the last confirmed block. */
  get hasNewSettings(): boolean {
    return this.#hasNewSettings;
  }

  #remember({ number, hash }: BlockId): void {
    this.#hashes.set(number, hash);
    keepNewest(this.#hashes, HASHES_MAX);
  }

  /** The time of the newest Crema block that was read, in milliseconds. */
  get cremaMs(): number {
    return Number(this.#cremaMs);
  }

  get state(): ConfirmedChain {
    return this.#state;
  }

  get head(): BlockId {
    return this.#state.head;
  }

  get settings(): InForce | undefined {
    return this.#state.settings;
  }

  /** The serial number of the settings in force, or 0 if there are none. */
  get serial(): number {
    return this.settings?.settings.serial ?? 0;
  }

  /** CHAIN-6: age of the newest settings entry. */
  get settingsAgeMs(): number {
    return settingsAgeMs(this.#state, this.#cremaMs);
  }

  /** CHAIN-6: whether this sidecar may sign. */
  get areSettingsFresh(): boolean {
    return this.#isCaughtUp && this.settingsAgeMs <= SETTINGS_AGE_MS_MAX;
  }

  /** Whether the reader has reached the end of the namespace at least once. Until then, the confirmed head is unknown. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** CHAIN-7: whether the head is confirmed. If not, the owner has to name a block to continue from. */
  get hasBegun(): boolean {
    return this.#state.hasBegun;
  }

  /** The hash of a confirmed block. Undefined if there is none, or if it is too old. */
  hashAt(number: bigint): Hash | undefined {
    return this.#hashes.get(number);
  }

  /** Resolves when `isMet` returns true, or when the signal aborts. */
  async until(isMet: () => boolean, signal: AbortSignal): Promise<void> {
    while (!isMet() && !signal.aborted) await this.#changed.wait({ signal });
  }
}
