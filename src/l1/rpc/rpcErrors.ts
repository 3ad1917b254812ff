/**
 * Classifies the errors of L1 nodes (geth, reth, Nethermind, Besu, Erigon, anvil, Hardhat) and providers by their
 * messages, because they use the same codes for different things. `test/l1/rpc/rpcErrors.test.ts` lists the messages with
 * their sources.
 */

/** Why a node rejected a signed transaction. */
export type TransactionFault =
  | "known"
  | "nonce-used"
  | "fee-too-low"
  | "pool-full"
  /** Above the node's own cap on what a transaction may cost. */
  | "fee-too-high"
  | "unfunded"
  /** These bytes can never be mined. */
  | "invalid";

export type RpcFault =
  | TransactionFault
  /** The request itself is at fault: it reverted or has invalid parameters. */
  | "request"
  /** Too many blocks or results in one request. */
  | "range"
  | "slow"
  /** The endpoint is rate limiting us. */
  | "rate"
  /** The endpoint lacks the block, state or method. Another endpoint or a later retry may succeed. */
  | "lacks"
  /** The endpoint refuses to serve us. */
  | "endpoint"
  /** The message is not recognized. */
  | "unknown";

export interface RpcErrorText {
  readonly code: number;
  readonly message: string;
  readonly data?: unknown;
}

type Row = readonly [RpcFault, RegExp];

const TRANSACTIONS: readonly Row[] = [
  // This is about an earlier transaction.
  ["lacks", /lower nonce exists/],
  ["known", /already ?known|\bknown transaction|already (imported|exists)|already in .*pool|txn with same hash/],
  ["nonce-used", /nonce (is )?too low|oldnonce|nonce has already been used/],
  ["fee-too-high", /exceeds the configured cap|fee cap exceeded/],
  ["pool-full", /pool is full|pool size constraints|toolowtocompete/],
  ["fee-too-low", /underpriced|fee ?too ?low|less than (block )?base fee|(price|fee\w*) (\d+ )?below|replac/],
  ["fee-too-low", /(fee|price|tip)\w*( \w+){0,3} too low/],
  ["unfunded", /insufficient ?(funds|balance)|overdraws|upfront cost exceeds/],
  [
    "invalid",
    /intrinsic ?gas|gas ?limit|floor data gas|oversized data|too large|transaction too short|rlp|failed to decode/,
  ],
  ["invalid", /(invalid|wrong|unsupported) (sender|signature|chain ?id|transaction)|transaction (invalid|type)/],
  ["invalid", /higher than max fee|exceeds max fee|init ?code|not an eoa/],
];

const LOGS: readonly Row[] = [
  ["lacks", /beyond current head|invalid block range|archive|pruned|expired|earliest available|old data/],
  ["range", /range|results|\blogs\b|blocks|response|too (big|large|wide)/],
];

const REVERTS: readonly Row[] = [
  ["request", /revert|vm (exception|execution error)|evm error|out of gas|gas required exceeds|insufficient funds/],
];

const ALL: readonly Row[] = [
  [
    "lacks",
    /(block|header|state|resource|data|transaction) .*(not found|unavailable|not available|not exist)|unknown block/,
  ],
  [
    "lacks",
    /missing ?trie ?node|no state available|historical state|archive|pruned|out ?of ?range|history has expired/,
  ],
  ["lacks", /could not be found|incorrect head block|not canonical/],
  ["lacks", /in progress|syncing|not yet in sync|nonce (is )?too (high|far|distant)|nonce ?gap|gapped/],
  ["lacks", /\bmethod\b/],
  ["rate", /\brate\b|too many requests|request (count|limit)|\brps\b|capacity|credits|quota|usage limit|overloaded/],
  ["slow", /time(d )?-?out|deadline exceeded/],
  ["endpoint", /authenticat|(un|not )authorized|forbidden|inactive|api.?key|access key|project id|token/],
];

/** The fallback for messages that match no row. Other codes are too ambiguous to use. */
const CODES: ReadonlyMap<number, RpcFault> = new Map([
  [3, "request"],
  [-32602, "request"],
  [-32601, "lacks"],
  [4444, "lacks"],
  [429, "rate"],
  [-32005, "rate"],
  [-32007, "rate"],
]);

export function faultOf({ code, message, data }: RpcErrorText, method: string): RpcFault {
  const text = `${message} ${typeof data === "string" ? data : ""}`.toLowerCase();
  const own = method === "eth_sendRawTransaction" ? TRANSACTIONS : method === "eth_getLogs" ? LOGS : REVERTS;
  const found = [...own, ...ALL].find(([, says]) => says.test(text))?.[0];
  // Providers use all of these codes for a rejected range, so they are ignored for `eth_getLogs`.
  return found ?? (method === "eth_getLogs" ? undefined : CODES.get(code)) ?? "unknown";
}

const ENDPOINT_FAULTS: ReadonlySet<RpcFault> = new Set(["range", "slow", "rate", "lacks", "endpoint", "unknown"]);

/** Whether another endpoint may answer the same request. */
export function isEndpointFault(fault: RpcFault): boolean {
  return ENDPOINT_FAULTS.has(fault);
}

/** Whether a request for fewer blocks may succeed. */
export function mayBeRange(fault: RpcFault): boolean {
  return fault === "range" || fault === "slow" || fault === "unknown";
}
