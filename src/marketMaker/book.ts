import type { Hash } from "../base/crypto/hash.ts";
import { ConfigError } from "../base/runtime/configError.ts";
import type { Logger } from "../base/runtime/logger.ts";
import type { Confirmation } from "../protocol/lightclient/confirmation.ts";
import type { LegState } from "../sdk/swaps/contract.ts";
import type { SwapOutcome } from "../sdk/swaps/outcome.ts";
import type { Epochs } from "./epochs.ts";
import type { EscrowChain } from "./escrowChain.ts";
import type { SwapRecord, SwapRecords } from "./records.ts";

/** The chains of the taker's leg and of the market maker's leg. */
export type LegChains = readonly [EscrowChain, EscrowChain];

/** A swap that has a record on disk. */
export interface Entry {
  readonly record: SwapRecord;
  readonly chains: LegChains;
  /** The states in the latest confirmed blocks, or undefined until they are read. */
  readonly legs: [LegState | undefined, LegState | undefined];
  /** The cached confirmation of the secret. */
  confirmed: Confirmation | undefined;
  /** When the swap was settled. It is checked once more before its record is deleted. */
  overAtMs: number | undefined;
  isLastLook: boolean;
  readonly proofs: Map<string, Promise<SwapOutcome>>;
  /** The steps in flight. */
  readonly busy: Set<string>;
  readonly failures: Map<string, { readonly count: number; readonly retryAtMs: number }>;
}

/** Whether the market maker has neither been paid nor refunded yet. */
export function isAtRisk({ legs: [taker, own] }: Entry): boolean {
  return taker !== "released" && own !== "refunded";
}

export interface BookPorts {
  readonly records: SwapRecords;
  readonly chains: ReadonlyMap<string, EscrowChain>;
  readonly epochs: Epochs;
  readonly logger: Logger;
}

/** The stored swaps, and what is known about each. `Quotes` adds them, up to its `RECORDS_MAX`, and `Settlement` removes them. */
export class Book {
  readonly #ports: BookPorts;
  readonly #entries = new Map<Hash, Entry>();

  constructor(ports: BookPorts) {
    this.#ports = ports;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Includes the swaps that were settled recently. */
  get all(): readonly Entry[] {
    return [...this.#entries.values()];
  }

  /** The swaps that are not settled yet. */
  get open(): readonly Entry[] {
    return this.all.filter(({ overAtMs }) => overAtMs === undefined);
  }

  /** Loads the swaps from disk. Throws `ConfigError` if one of them is on a chain that is not configured. */
  async load(): Promise<void> {
    for (const record of await this.#ports.records.all()) this.#enter(record).chains[1].sender.recover(record.nonce);
  }

  /** Stores a new swap, of which neither leg is locked yet. Resolves once it is on disk. */
  async add(record: SwapRecord): Promise<void> {
    await this.#ports.records.put(record);
    this.#enter(record).legs.fill("none");
  }

  remove({ record: { id } }: Entry): void {
    const { records, logger } = this.#ports;
    this.#entries.delete(id);
    records.delete(id).catch((error: unknown) => {
      logger.warn("failed to delete a swap record", { swap: id, error });
    });
  }

  #enter(record: SwapRecord): Entry {
    const entry: Entry = {
      record,
      legs: [undefined, undefined],
      isLastLook: false,
      chains: [this.#chainOf(record, 0), this.#chainOf(record, 1)],
      confirmed: undefined,
      overAtMs: undefined,
      proofs: new Map(),
      busy: new Set(),
      failures: new Map(),
    };
    this.#entries.set(record.id, entry);
    // The download of the swap's epoch can begin before its legs have been read.
    this.#ports.epochs.readerFor(record.swap);
    return entry;
  }

  #chainOf({ id, swap }: SwapRecord, leg: 0 | 1): EscrowChain {
    const { chainId, escrow } = swap.legs[leg];
    const chain = [...this.#ports.chains.values()].find((each) => each.chainId === chainId && each.escrow === escrow);
    if (chain !== undefined) return chain;
    const missing = `chain ${String(chainId)} with the escrow ${escrow}`;
    throw new ConfigError([
      `chains: the stored swap ${id} needs ${missing}; keep it listed until its swaps are deleted`,
    ]);
  }
}
