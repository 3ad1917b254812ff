import type { Call } from "../../base/http/rpcEndpoint.ts";

export const BLOCK_TAGS = ["latest", "safe", "finalized", "pending"] as const;
export type BlockTag = (typeof BLOCK_TAGS)[number];

/** The index of the parameter that names a block, by method. */
const PLACES: ReadonlyMap<string, number> = new Map([
  ["eth_getBlockByNumber", 0],
  ["eth_getHeaderByNumber", 0],
  ["eth_getBlockReceipts", 0],
  ["eth_getBlockTransactionCountByNumber", 0],
  ["eth_getUncleCountByBlockNumber", 0],
  ["eth_getUncleByBlockNumberAndIndex", 0],
  ["eth_getTransactionByBlockNumberAndIndex", 0],
  ["eth_getRawTransactionByBlockNumberAndIndex", 0],
  ["eth_getBlockAccessList", 0],
  ["eth_getBlockAccessListByBlockNumber", 0],
  ["eth_getBlockAccessListRaw", 0],
  ["eth_getAccount", 1],
  ["eth_getAccountInfo", 1],
  ["eth_getMultiProof", 1],
  ["eth_getStorageValues", 1],
  ["eth_getBalance", 1],
  ["eth_getCode", 1],
  ["eth_getTransactionCount", 1],
  ["eth_call", 1],
  ["eth_estimateGas", 1],
  ["eth_createAccessList", 1],
  ["eth_simulateV1", 1],
  ["eth_feeHistory", 1],
  ["eth_getStorageAt", 2],
  ["eth_getProof", 2],
]);

/** Methods whose first parameter contains a block range. */
const RANGES: ReadonlySet<string> = new Set(["eth_getLogs", "eth_newFilter"]);

/** Replaces the given tags with a block number. Returns the same object if the call uses none of them. */
export function withoutTags(call: Call, tags: ReadonlySet<string>, number: bigint): Call {
  const { method, params } = call;
  const hex = `0x${number.toString(16)}`;
  const changed = paramsWithout(call, tags, hex);
  return changed.every((value, index) => value === params[index]) ? call : { method, params: changed };
}

/** Whether the response to a call depends on one of the tags. */
export function usesTags(call: Call, tags: ReadonlySet<string>): boolean {
  return (call.method === "eth_blockNumber" && tags.has("latest")) || withoutTags(call, tags, 0n) !== call;
}

function paramsWithout({ method, params }: Call, tags: ReadonlySet<string>, hex: string): readonly unknown[] {
  const place = PLACES.get(method);
  if (place !== undefined) return withPlace(params, place, tags, hex);
  const [first, second] = params;
  if (RANGES.has(method)) return [rangeWithout(first, tags, hex), ...params.slice(1)];
  if (method !== "eth_callMany" || params.length === 0) return params;
  // op-reth's method names its block in an object, in which it may be missing.
  const context = { blockNumber: undefined, ...(typeof second === "object" && second) };
  const changed = blockWithout(context, tags, hex);
  return changed === context ? params : [first, changed, ...params.slice(2)];
}

function withPlace(
  params: readonly unknown[],
  place: number,
  tags: ReadonlySet<string>,
  hex: string,
): readonly unknown[] {
  // Only trailing parameters can be omitted.
  if (place > params.length || (place === 0 && params.length === 0)) return params;
  return [...params.slice(0, place), blockWithout(params[place], tags, hex), ...params.slice(place + 1)];
}

/** The value is a tag, a number, or an object with one of them (EIP-1898). If it is missing, it means the latest block. */
function blockWithout(value: unknown, tags: ReadonlySet<string>, hex: string): unknown {
  if (typeof value === "object" && value !== null && "blockNumber" in value) {
    const blockNumber = blockWithout(value.blockNumber, tags, hex);
    return blockNumber === value.blockNumber ? value : { ...value, blockNumber };
  }
  const tag = value === undefined || value === null ? "latest" : value;
  // Clients do not all insist on lower case.
  return typeof tag === "string" && tags.has(tag.toLowerCase()) ? hex : value;
}

function rangeWithout(value: unknown, tags: ReadonlySet<string>, hex: string): unknown {
  if (typeof value !== "object" || value === null || "blockHash" in value) return value;
  const range: { readonly fromBlock?: unknown; readonly toBlock?: unknown } = value;
  const [fromBlock, toBlock] = [range.fromBlock, range.toBlock].map((block) => blockWithout(block, tags, hex));
  return fromBlock === range.fromBlock && toBlock === range.toBlock ? value : { ...value, fromBlock, toBlock };
}
