import { Contract, id, type Log, type Provider } from "ethers";

import { RING_SIZE, type RingTime, type StoredCheckpoint } from "../../protocol/lightclient/checkpoint.ts";
import { Height } from "../../protocol/scalars.ts";
import { isHistoryGone } from "../rpc/history.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { isRangeTooLarge } from "../rpc/l1Logs.ts";
import { inRanges, RangeSize } from "../rpc/ranges.ts";

/** Reads the ring, in which a light client keeps checkpoints for long enough that a proof against them can be mined. */

/** How far back to look for checkpoints in the ring. On L1, this covers all 64 entries at one an hour. */
export const RING_BLOCKS = 50_000;
const FIRST_RANGE_BLOCKS = 500n;

export const LIGHT_CLIENT_VIEWS = [
  "function state() view returns (uint48 height, uint32 epochShift, uint32 committee, uint48 trustedUntil, uint48 freshAt, uint48 keptAt)",
  "function checkpointAt(uint256 position) view returns (bytes32)",
  "function RING_INTERVAL() view returns (uint48)",
];
const KEPT = id("CheckpointKept(uint64,uint256)");
const FROZE = id("LightClientFroze(uint64)");

export async function readRingTime(provider: Provider, lightClient: string): Promise<RingTime> {
  const client = new Contract(lightClient, LIGHT_CLIENT_VIEWS, provider);
  const [state, interval, block] = await Promise.all([
    client.getFunction("state").staticCallResult(),
    client.getFunction("RING_INTERVAL").staticCall().then(String),
    provider.getBlock("latest"),
  ]);
  if (block === null) throw new L1DataError("the Ethereum endpoint has no latest block");
  return { interval: BigInt(interval), keptAt: BigInt(String(state.getValue("keptAt"))), now: BigInt(block.timestamp) };
}

export interface Ring {
  readonly time: RingTime;
  /** Newest first. */
  readonly kept: readonly StoredCheckpoint[];
}

/** Returns a function that reads the whole ring. It searches the events again only if the newest entry has changed. */
export function ringReader(provider: Provider, lightClient: string, deployedAtBlock: number): () => Promise<Ring> {
  const client = new Contract(lightClient, LIGHT_CLIENT_VIEWS, provider);
  let known: { readonly newest: string; readonly kept: Ring["kept"] } | undefined;
  const checkpointAt = (position: bigint): Promise<string> =>
    client.getFunction("checkpointAt").staticCall(position).then(String);

  async function search(): Promise<Ring["kept"]> {
    const to = await provider.getBlockNumber();
    const pages = inRanges({
      from: BigInt(Math.max(deployedAtBlock, to - RING_BLOCKS)),
      to: BigInt(to),
      isBackward: true,
      size: new RangeSize(FIRST_RANGE_BLOCKS),
      read: (fromBlock, toBlock): Promise<Log[]> =>
        provider.getLogs({ address: lightClient, topics: [[KEPT, FROZE]], fromBlock, toBlock }),
      isRangeTooLarge: (error) => isHistoryGone(error) || isRangeTooLarge(error),
    });
    const kept: StoredCheckpoint[] = [];
    let [seen, hasFrozen] = [0, false];
    try {
      for await (const { found } of pages) {
        for (const { topics, data } of found.toReversed()) {
          if (topics[0] === FROZE) {
            hasFrozen = true;
            continue;
          }
          const entry = { height: Height(BigInt(topics[1] ?? 0)), position: BigInt(data) };
          // An older entry at this position was replaced.
          if (kept.every(({ position }) => position !== entry.position)) {
            // A freeze deletes all checkpoints, unless it is for a stall.
            if (hasFrozen && BigInt(await checkpointAt(entry.position)) === 0n) return kept;
            kept.push(entry);
          }
          if (++seen === RING_SIZE) return kept;
        }
      }
    } catch (error) {
      // The newest entries are the useful ones.
      if (!isHistoryGone(error)) throw error;
    }
    return kept;
  }

  return async () => {
    const time = await readRingTime(provider, lightClient);
    const position = (time.keptAt / time.interval) % BigInt(RING_SIZE);
    const newest = await checkpointAt(position);
    if (BigInt(newest) === 0n) return { time, kept: [] };
    if (known?.newest === newest) return { time, kept: known.kept };
    const kept = await search();
    // An endpoint's events can lag behind its state, so keep only a result that is complete.
    if (kept[0]?.position === position) known = { newest, kept };
    return { time, kept };
  };
}
