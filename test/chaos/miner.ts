import { setTimeout as delay } from "node:timers/promises";

import { Serial } from "../../src/base/runtime/serial.ts";
import type { Anvil } from "../support/anvil.ts";

/** Makes L1's blocks and reorgs, one after the other. */
export interface Miner {
  /** Replaces the newest blocks with empty ones. */
  reorg(depth: number): Promise<void>;
  stop(): Promise<void>;
}

/**
 * The node must not mine by itself. If anvil mines a block during `anvil_reorg`, it keeps that block but drops those
 * below it. Its chain then has a hole, and events and receipts that its state contradicts, which no relayer can follow.
 */
export function startMiner(anvil: Anvil, blockMs: number, onError: (error: unknown) => void): Miner {
  let isRunning = true;
  const turns = new Serial();
  async function mine(): Promise<void> {
    while (isRunning) await Promise.all([turns.run(() => anvil.mine()).catch(onError), delay(blockMs)]);
  }
  const headTime = async (): Promise<number> => (await anvil.provider.getBlock("latest"))?.timestamp ?? 0;
  const mining = mine();
  return {
    reorg: (depth) =>
      turns.run(async () => {
        const before = await headTime();
        await anvil.rpc("anvil_reorg", [depth, []]);
        // A reorg sets anvil's clock back. Once it is two minutes behind, the light client refuses new blocks.
        await anvil.rpc("evm_increaseTime", [Math.max(0, before - (await headTime()))]);
      }),
    stop: () => {
      isRunning = false;
      return mining;
    },
  };
}
