import type { Hex } from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Payload } from "../payload.ts";
import type { ChainView } from "./chainView.ts";
import type { FlashblocksMetrics } from "./metrics.ts";
import type { Subblock } from "./subblock.ts";

/** FLASH-4: a stream has ended if it has paused for this long. Builders send a subblock every 200 or 250 ms. */
export const PAUSE_MS_MAX = 750;
/** The rest of a block that exceeds one of these limits is not relayed. */
export const BLOCK_SUBBLOCKS_MAX = 256;
export const BLOCK_BYTES_MAX = 32 * 1024 * 1024;

export interface RelayPorts {
  readonly publish: (message: Buffer) => void;
  readonly metrics: Pick<FlashblocksMetrics, "relayed" | "blocks">;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
}

/** The block that the sequencer is building. */
interface Building {
  readonly payloadId: string;
  readonly parent: Hash;
  readonly number: bigint;
  /** Subblocks that have not been relayed. */
  readonly held: Subblock[];
  count: number;
  bytes: number;
  /** Whether further subblocks are ignored. */
  isClosed: boolean;
}

/** What subscribers have been told about a block that is not settled yet. */
interface Announced {
  readonly building: Building;
  readonly transactions: (readonly Hex[])[];
  lastMs: number;
}

/** Decides which of the sequencer's subblocks subscribers see. */
export class Relay {
  readonly #ports: RelayPorts;
  #view: ChainView | undefined;
  #building: Building | undefined;
  #announced: Announced | undefined;
  /** The newest block that op-node has offered. */
  #sealed: Payload | undefined;

  constructor(ports: RelayPorts) {
    this.#ports = ports;
  }

  /** Relays nothing while there is no view. */
  setView(view: ChainView | undefined): void {
    this.#view = view;
    this.update();
  }

  take(subblock: Subblock): void {
    const { payloadId, index, base, message } = subblock;
    if (base !== undefined) {
      // FLASH-2: a block that is on offer may still be confirmed, so another one must not be announced in its place.
      if (this.#isOnOffer(base.parent)) return;
      this.#building = { ...base, payloadId, held: [], count: 0, bytes: 0, isClosed: false };
    }
    const building = this.#building;
    if (building?.payloadId !== payloadId || building.isClosed || index !== building.count) return;
    if (building.count === BLOCK_SUBBLOCKS_MAX || building.bytes + message.length > BLOCK_BYTES_MAX) {
      building.isClosed = true;
      this.#ports.logger.warn("a block has too many or too large subblocks; the rest of them are not relayed", {
        block: building.number,
      });
      return;
    }
    building.count += 1;
    building.bytes += message.length;
    building.held.push(subblock);
    this.update();
  }

  /** FLASH-2: op-node has finished this block, so later subblocks cannot be part of it. */
  seal(payload: Payload): void {
    this.#sealed = payload;
    const building = this.#building;
    if (building?.parent !== payload.parent) return;
    building.isClosed = true;
    const held = building.held.map(({ transactions }) => transactions);
    const earlier = this.#announced?.building === building ? this.#announced.transactions : [];
    if (!beginsWith(payload, [...earlier, ...held])) building.held.length = 0;
  }

  /** Call this when the chain has changed. */
  update(): void {
    const view = this.#view;
    if (view === undefined) return;
    this.#settle(view);
    const building = this.#building;
    if (building === undefined || building.held.length === 0 || !isNext(building, view)) return;
    // FLASH-1
    if (view.turn().kind === "own") this.#release(building);
  }

  /** FLASH-4: whether subscribers have seen part of a block on this parent, and the block is still on its way. */
  isLive(parent: Hash): boolean {
    const announced = this.#announced;
    if (announced?.building.parent !== parent || this.#view?.turn().kind !== "own") return false;
    if (this.#isOnOffer(parent)) return true;
    return !announced.building.isClosed && this.#ports.clock.monotonicMs() - announced.lastMs <= PAUSE_MS_MAX;
  }

  #isOnOffer(parent: Hash): boolean {
    return this.#sealed?.parent === parent && this.#view?.isOffering() === true;
  }

  #release(building: Building): void {
    const { publish, metrics, clock } = this.#ports;
    if (this.#announced?.building !== building) {
      if (this.#announced !== undefined) this.#void(this.#announced, "the sequencer began the block again");
      this.#announced = { building, transactions: [], lastMs: 0 };
    }
    for (const { message, transactions } of building.held.splice(0)) {
      publish(message);
      this.#announced.transactions.push(transactions);
      metrics.relayed.inc();
    }
    this.#announced.lastMs = clock.monotonicMs();
  }

  /** FLASH-5: compares what subscribers have seen with the block that was confirmed. */
  #settle(view: ChainView): void {
    const announced = this.#announced;
    if (announced === undefined || isNext(announced.building, view)) return;
    // A new session reads the namespace again, so its head is behind at first.
    if (view.head().number < announced.building.number && view.turn().kind === "none") return;
    this.#announced = undefined;
    announced.building.isClosed = true;
    announced.building.held.length = 0;
    const sealed = this.#sealed;
    if (sealed === undefined || view.hashAt(announced.building.number) !== sealed.hash) {
      this.#void(announced, "the chain continued with another block");
    } else if (beginsWith(sealed, announced.transactions)) {
      this.#ports.metrics.blocks.inc({ result: "kept" });
    } else {
      this.#void(announced, "op-node's block does not begin with them");
    }
  }

  #void({ building }: Announced, reason: string): void {
    const { metrics, logger } = this.#ports;
    metrics.blocks.inc({ result: "voided" });
    logger.warn("subblocks that were relayed are void", { block: building.number, reason });
  }
}

function isNext({ parent, number }: Building, view: ChainView): boolean {
  const head = view.head();
  return parent === head.hash && number === head.number + 1n;
}

function beginsWith({ fields }: Payload, subblocks: readonly (readonly Hex[])[]): boolean {
  const { transactions } = fields.executionPayload;
  return subblocks.flat().every((transaction, index) => transactions[index] === transaction);
}
