import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { contractInterface } from "../src/l1/contracts.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import type { L1Client } from "../src/l1/rpc/l1Client.ts";
import type { L1Log } from "../src/l1/rpc/l1Data.ts";
import { isL1Unavailable } from "../src/l1/rpc/l1Errors.ts";
import { GENESIS_HEIGHT, Height } from "../src/protocol/scalars.ts";
import { StartError } from "./options.ts";

/** A finalized block that the relayer posted to the light client. */
export interface Checkpoint {
  readonly height: Height;
  readonly l1Number: bigint;
  /** The gas used by the whole transaction. */
  readonly gas: number;
}

export interface CheckpointWatch {
  readonly checkpoints: readonly Checkpoint[];
  readonly height: () => Height;
  run(signal: AbortSignal): Promise<void>;
}

const POLL_MS = 250;

/** Watches the light client for checkpoints, starting at L1 block `from`. */
export function watchCheckpoints(
  l1: L1Client,
  { lightClient }: Pick<AddressBook, "lightClient">,
  from: bigint,
  onCheckpoint: (checkpoint: Checkpoint) => void,
): CheckpointWatch {
  const abi = contractInterface("L1LightClient");
  const topic = abi.getEvent("CheckpointAdvanced")?.topicHash;
  if (topic === undefined) throw new StartError("the light client's build output has no event CheckpointAdvanced");
  const checkpoints: Checkpoint[] = [];
  let next = from;

  async function poll(): Promise<void> {
    const { number: to } = await l1.latestBlock();
    for await (const page of l1.logs({
      events: [{ address: lightClient, topics: [topic ?? ""] }],
      from: next,
      to,
    })) {
      const found = await Promise.all(page.found.map(read));
      // L1 can serve a log before its receipt, or lose both in a restart. The next poll reads this page again.
      if (!found.every((checkpoint) => checkpoint !== undefined)) return;
      // Skip the genesis checkpoint, which is set at deployment rather than posted by a relayer.
      for (const checkpoint of found.filter(({ height }) => height !== GENESIS_HEIGHT)) {
        checkpoints.push(checkpoint);
        onCheckpoint(checkpoint);
      }
      next = page.to + 1n;
    }
  }

  async function read(log: L1Log): Promise<Checkpoint | undefined> {
    const height: unknown = abi.parseLog({ topics: [...log.topics], data: log.data })?.args.getValue("height");
    const receipt = await l1.provider.getTransactionReceipt(log.transactionHash);
    if (typeof height !== "bigint") throw new StartError("L1 returned a checkpoint without a height");
    if (receipt === null) return undefined;
    return { height: Height(height), l1Number: log.blockNumber, gas: Number(receipt.gasUsed) };
  }

  return {
    checkpoints,
    height: () => checkpoints.at(-1)?.height ?? Height(0n),
    run: async (signal) => {
      while (!signal.aborted) {
        try {
          await poll();
        } catch (error) {
          if (!isL1Unavailable(error)) throw error;
        }
        await sleep(systemClock, POLL_MS);
      }
    },
  };
}
