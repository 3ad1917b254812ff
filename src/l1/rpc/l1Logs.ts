import type { Hash } from "../../base/crypto/hash.ts";
import { mayHold } from "./bloom.ts";
import type { Endpoints } from "./endpoints.ts";
import { parseLog, type L1Block, type L1Log } from "./l1Data.ts";
import { isL1Unavailable, L1DataError, L1UnavailableError } from "./l1Errors.ts";
import { inRanges, mapInBatches, type Page, type RangeSize } from "./ranges.ts";
import { faultOf, mayBeRange } from "./rpcErrors.ts";

/** Selects events of one contract. */
export interface EventsOf {
  /** In lower case, like the topics. */
  readonly address: string;
  /** Hashes of the events' signatures. */
  readonly topics: readonly string[];
}

export interface LogQuery {
  readonly events: readonly EventsOf[];
  readonly from: bigint;
  readonly to: bigint;
  readonly isBackward?: boolean;
  /** ETH-18: known blocks in the range. A response with events of another block at their height is rejected. */
  readonly blocks?: ReadonlyMap<bigint, L1Block>;
}

/** Some providers silently truncate long responses at a multiple of this number of events. */
const CUT_OFF_AT = 1_000;

/**
 * Reads events in chain order, page by page. ETH-18: a lagging node silently omits events. The bloom filters in the
 * headers of known blocks show which blocks may contain events, but never that they do: anyone can make a filter match.
 */
export async function* readLogs(
  endpoints: Endpoints,
  size: RangeSize,
  { events, from, to, isBackward = false, blocks = new Map() }: LogQuery,
): AsyncGenerator<Page<readonly L1Log[]>, void, undefined> {
  const filter = { address: events.map(({ address }) => address), topics: [events.flatMap(({ topics }) => topics)] };
  const isAskedFor = ({ address, topics: [topic = ""] }: L1Log): boolean =>
    events.some((wanted) => wanted.address === address && wanted.topics.includes(topic));

  let mayBeTruncated = false;
  function ask(place: object): Promise<readonly L1Log[]> {
    return endpoints.read("eth_getLogs", [{ ...filter, ...place }], (result) => {
      if (!Array.isArray(result)) throw new L1DataError("eth_getLogs did not return a list");
      mayBeTruncated = result.length > 0 && result.length % CUT_OFF_AT === 0;
      const logs = result.map(parseLog).filter(isAskedFor).sort(inChainOrder);
      checkBlocks(logs, blocks);
      return logs;
    });
  }

  async function read(first: bigint, last: bigint): Promise<readonly L1Log[]> {
    const known = [...blocks.values()].filter(({ number }) => number >= first && number <= last);
    const place = { fromBlock: `0x${first.toString(16)}`, toBlock: `0x${last.toString(16)}` };
    const logs = await ask(place);
    if (mayBeTruncated && first < last) {
      const reason = "the number of events suggests a truncated response";
      throw new L1UnavailableError("eth_getLogs", [{ endpoint: "any", reason, fault: "range" }]);
    }
    const doubtful = lackingIn(known, events, logs);
    // Request these blocks by hash, so that a node that lacks one returns an error.
    const more = await mapInBatches(doubtful, ({ hash }) => ask({ blockHash: hash }));
    return more.every(({ length }) => length === 0) ? logs : [...logs, ...more.flat()].sort(inChainOrder);
  }

  yield* inRanges({ from, to, isBackward, size, read, isRangeTooLarge });
}

/** Whether a request for fewer blocks may succeed after this error, which can come from any ethers provider. */
export function isRangeTooLarge(error: unknown): boolean {
  if (isL1Unavailable(error)) return error.failures.some(({ fault }) => mayBeRange(fault));
  // ethers puts the node's error in `error`, or in `info` if the response had an HTTP error status.
  const fields = new Map<string, unknown>(Object.entries(error ?? {}));
  const said = fields.get("error") ?? fields.get("info");
  const message = JSON.stringify(said ?? "");
  return said !== undefined && mayBeRange(faultOf({ code: 0, message }, "eth_getLogs"));
}

/** Returns the blocks whose bloom filters match the events, but for which the response contains none. */
function lackingIn(known: readonly L1Block[], events: readonly EventsOf[], logs: readonly L1Log[]): readonly L1Block[] {
  const found = new Set<Hash>(logs.map(({ blockHash }) => blockHash));
  return known.filter(({ hash, bloom }) => {
    const canHave = ({ address, topics }: EventsOf): boolean =>
      mayHold(bloom, address) && topics.some((topic) => mayHold(bloom, topic));
    return !found.has(hash) && events.some(canHave);
  });
}

function checkBlocks(logs: readonly L1Log[], blocks: ReadonlyMap<bigint, L1Block>): void {
  const stray = logs.find(({ blockNumber, blockHash }) => (blocks.get(blockNumber)?.hash ?? blockHash) !== blockHash);
  if (stray !== undefined)
    throw new L1DataError(`L1 block ${String(stray.blockNumber)} was replaced during the request`);
}

function inChainOrder(a: L1Log, b: L1Log): number {
  if (a.blockNumber !== b.blockNumber) return a.blockNumber < b.blockNumber ? -1 : 1;
  return a.logIndex - b.logIndex;
}
