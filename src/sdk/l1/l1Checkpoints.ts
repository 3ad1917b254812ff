import { Contract, Interface, type Log } from "ethers";

import { toHash } from "../../base/crypto/hash.ts";
import { LIGHT_CLIENT_VIEWS, readRingTime, RING_BLOCKS } from "../../l1/lightClient/ring.ts";
import { atOneBlock } from "../../l1/rpc/atOneBlock.ts";
import { isHistoryGone } from "../../l1/rpc/history.ts";
import { isRangeTooLarge } from "../../l1/rpc/l1Logs.ts";
import { inRanges, RangeSize } from "../../l1/rpc/ranges.ts";
import { LATEST_POSITION } from "../../protocol/lightclient/checkpoint.ts";
import { Height } from "../../protocol/scalars.ts";
import {
  CheckpointsUnknownError,
  type CheckpointOnL1,
  type CheckpointSource,
  type LatestCheckpoint,
} from "./checkpointSource.ts";
import { ethersProvider, type L1Reader } from "./l1Provider.ts";

/** The light client stores only checkpoint hashes, so the heights have to be read from its events. */
const abi = new Interface([
  "event CheckpointAdvanced(uint64 indexed height, bytes32 indexed blockHash)",
  "event CheckpointKept(uint64 indexed height, uint256 position)",
  "event LightClientFroze(uint64 indexed committee)",
]);
const TOPICS = abi.fragments.map((fragment) => abi.getEvent(fragment.format())?.topicHash ?? "");

export interface LightClientCheckpointsOptions {
  readonly provider: L1Reader;
  readonly lightClient: string;
  /** L1 block of the deployment. Older blocks are not read. */
  readonly deployedAtBlock: number;
  /** Initial block range for log queries. The range adapts to the L1 node's limits. */
  readonly logRangeBlocks?: number;
}

/** How far back to look for the latest checkpoint: 60 days of one-second blocks, after which an escrow refunds its payers. */
const LATEST_BLOCKS = 60 * 86_400;

/**
 * Scans backwards from the chain's head until it finds a kept checkpoint below the height, reaches the search limit, or reaches
 * blocks whose events the L1 node has dropped.
 */
export function lightClientCheckpoints(options: LightClientCheckpointsOptions): CheckpointSource {
  const { lightClient, deployedAtBlock } = options;
  const provider = ethersProvider(options.provider);
  const size = new RangeSize(options.logRangeBlocks === undefined ? undefined : BigInt(options.logRangeBlocks));

  /** The light client's events, newest first. */
  async function* events(newest: number): AsyncGenerator<Event, void, undefined> {
    // A node that lacks the oldest blocks of a range may still have the newer ones.
    const mayShrink = (error: unknown): boolean => isHistoryGone(error) || isRangeTooLarge(error);
    const read = (fromBlock: bigint, toBlock: bigint): Promise<Log[]> =>
      provider.getLogs({ address: lightClient, topics: [TOPICS], fromBlock, toBlock });
    const search = (oldest: number, to: number) => {
      const from = BigInt(Math.max(deployedAtBlock, oldest));
      return inRanges({ from, to: BigInt(to), isBackward: true, size, read, isRangeTooLarge: mayShrink });
    };
    let isSilent = true;
    for await (const { found } of search(newest - RING_BLOCKS, newest)) {
      isSilent &&= found.length === 0;
      yield* parse(found);
    }
    if (!isSilent) return;
    // On a fast chain, the latest checkpoint can be older than that.
    for await (const { found } of search(newest - LATEST_BLOCKS, newest - RING_BLOCKS - 1)) {
      yield* parse(found);
      if (found.length > 0) return;
    }
  }

  function latest(): Promise<LatestCheckpoint | undefined> {
    const client = new Contract(lightClient, LIGHT_CLIENT_VIEWS, provider);
    return atOneBlock(provider, async (blockTag) => {
      const [state, checkpoint] = await Promise.all([
        client.getFunction("state").staticCallResult({ blockTag }),
        client.getFunction("checkpointAt").staticCall(LATEST_POSITION, { blockTag }).then(String),
      ]);
      return BigInt(checkpoint) === 0n ? undefined : { height: Height(integer(state[0])), hash: toHash(checkpoint) };
    });
  }

  /** Adds the checkpoints that the events describe, by position. */
  async function collect(stored: Map<bigint, CheckpointOnL1>, newest: number, height: Height): Promise<void> {
    let block: Omit<CheckpointOnL1, "position"> | undefined;
    for await (const { name, values } of events(newest)) {
      // A freeze deletes all checkpoints.
      if (name === "LightClientFroze") return;
      if (name === "CheckpointAdvanced") {
        block = { height: Height(integer(values["height"])), blockHash: toHash(String(values["blockHash"])) };
        if (stored.size === 0) stored.set(LATEST_POSITION, { ...block, position: LATEST_POSITION });
        continue;
      }
      // `CheckpointAdvanced` of the same block comes right after `CheckpointKept`, so it was read just before.
      if (block === undefined || block.height < height) return;
      const position = integer(values["position"]);
      // An older entry at this position was replaced.
      if (!stored.has(position)) stored.set(position, { ...block, position });
    }
  }

  return {
    latest,
    ringTime: () => readRingTime(provider, lightClient),
    checkpoints: async (height) => {
      const stored = new Map<bigint, CheckpointOnL1>();
      const newest = await provider.getBlockNumber();
      // The constructor emits a checkpoint, so a search that reaches the deployment has to find one.
      let mayBeDropped = newest - LATEST_BLOCKS <= deployedAtBlock;
      const { blocks } = size;
      try {
        await collect(stored, newest, height);
      } catch (error) {
        if (!isHistoryGone(error)) throw error;
        // The range shrank to one block at the oldest events, which says nothing about the node's limit.
        [mayBeDropped, size.blocks] = [true, blocks];
      }
      const unseen = stored.size === 0 && mayBeDropped ? await latest() : undefined;
      if (unseen !== undefined) throw new CheckpointsUnknownError(unseen.height);
      return [...stored.values()];
    },
  };
}

interface Event {
  readonly name: string;
  readonly values: Readonly<Record<string, unknown>>;
}

/** Yields the events, newest first. */
function* parse(logs: readonly Log[]): Generator<Event, void, undefined> {
  for (const log of logs.toReversed()) {
    const parsed = abi.parseLog(log);
    if (parsed !== null) yield { name: parsed.name, values: parsed.args.toObject() };
  }
}

function integer(value: unknown): bigint {
  return BigInt(String(value));
}
