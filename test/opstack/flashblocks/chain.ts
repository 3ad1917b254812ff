import type { Hex } from "../../../src/base/codec/hex.ts";
import { Notifier } from "../../../src/base/runtime/notifier.ts";
import type { ChainView, Turn } from "../../../src/opstack/flashblocks/chainView.ts";
import type { Payload } from "../../../src/opstack/payload.ts";
import { genesisOf, payloadOf } from "../simulation/opNode.ts";
import { messageOf } from "./messages.ts";

export const OWN: Turn = { kind: "own" };
export const OTHER: Turn = { kind: "other", checker: "helsinki" };
export const NONE: Turn = { kind: "none" };

/** A confirmed chain that the test moves. */
export class TestChain {
  readonly #changed = new Notifier();
  readonly #blocks: Payload[] = [];
  head = genesisOf(0n);
  turn = OWN;
  isOffering = false;

  readonly view: ChainView = {
    head: () => this.head,
    hashAt: (number) => this.#blocks.findLast((block) => block.number === number)?.hash,
    turn: () => this.turn,
    isOffering: () => this.isOffering,
    changed: async (signal) => {
      await this.#changed.wait({ signal });
    },
  };

  confirm(block: Payload, turn: Turn): void {
    this.#blocks.push(block);
    this.head = block;
    this.turn = turn;
    this.isOffering = false;
    this.#changed.notify();
  }
}

/** A block with a deposit, and then these transactions. */
export function childOf(parent: Payload, ...transactions: readonly Hex[]): Payload {
  return payloadOf(parent.number + 1n, parent.hash, { transactions, timestamp: parent.timestamp + 1n });
}

/** The subblock with one of a block's transactions. Beyond the last one, it is empty. */
export function subblockOf({ parent, number, hash, fields }: Payload, index: number): Buffer {
  const transactions = fields.executionPayload.transactions.slice(index, index + 1);
  return messageOf({ payloadId: hash.slice(0, 18), index, parent, number, transactions });
}
