import { Interface, keccak256 } from "ethers";

import { toHex, fromHex, type Hex } from "../../base/codec/hex.ts";
import { hexPattern } from "../../base/codec/schemas.ts";
import { toHash, type Hash } from "../../base/crypto/hash.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Header } from "../../protocol/Header.ts";
import type { CommitteeId, Height } from "../../protocol/scalars.ts";
import { SdkError } from "../errors.ts";
import type { Eip1193Provider } from "../l1/l1Provider.ts";

/** The struct `Leg` of `contracts/interfaces/ISwaps.sol`. Addresses are in lower case. */
export interface SwapLeg {
  readonly chainId: bigint;
  readonly escrow: Hex;
  readonly payer: Hex;
  readonly payee: Hex;
  readonly token: Hex;
  readonly amount: bigint;
}

/** The terms that decide a swap's outcome. */
export interface SwapEnd {
  /** keccak256 of the secret. */
  readonly key: Hash;
  /** The last Crema height at which the secret is valid. */
  readonly until: Height;
}

/** The terms of a swap, as in the struct `Swap`. The taker pays the first leg, and the market maker pays the second. */
export interface Swap extends SwapEnd {
  readonly legs: readonly [SwapLeg, SwapLeg];
}

/** One of the two chains of a swap. */
export interface SwapChain {
  /** Reads the chain and signs for `account`. You trust it to serve only confirmed blocks under the tag `confirmed`. */
  readonly provider: Eip1193Provider;
  readonly chainId: bigint;
  /** The `Swaps` contract that you trust. */
  readonly escrow: string;
  /** Your account on this chain, which also sends the transactions. */
  readonly account: string;
  /** The block tag under which the provider serves the latest confirmed block. Defaults to `latest`. */
  readonly confirmed?: "latest" | "safe" | "finalized";
}

/** The values of `ISwaps.State`, in order. */
export const LEG_STATES = ["none", "locked", "released", "refunded"] as const;
export type LegState = (typeof LEG_STATES)[number];

/** The reason for a `SwapError`. */
export type SwapFault =
  /** The market maker's terms do not match the request. */
  | "wrong-terms"
  /** The market maker did not lock its leg in time. */
  | "not-locked"
  /** The swap expires too soon to complete. */
  | "too-late"
  /** Crema has no recent block, or a light client is stale, frozen or lacks the current committee. */
  | "stale"
  /** The provider is connected to a different chain. */
  | "wrong-chain"
  /** A contract call reverted. The message names the error. */
  | "refused";

/** A step of a swap failed. Use `swapOutcome` and `endSwap` to settle any tokens that are already locked. */
export class SwapError extends SdkError {
  override readonly name = "SwapError";
  readonly code: SwapFault;

  constructor(code: SwapFault, message: string) {
    super(message);
    this.code = code;
  }
}

const HEADER =
  "(uint64 height, uint64 epoch, uint64 viewNumber, uint64 committee, uint64 timestamp, bytes32 parent, bytes32 history, " +
  "bytes32 payload, bytes32 namespaces, uint64 l1Number, bytes32 l1Hash, uint64 nextCommittee, uint16 proposer)";
const CHECKPOINT = "(bytes32 blockHash, bytes32 history, uint64 height)";
const BLOCK = `(${HEADER} header, ${CHECKPOINT} checkpoint, uint256 position, bytes32[] history)`;
const CERTIFICATE = "(uint64 viewNumber, bytes absent, bytes32[8] signature)";
const FINAL = `(${BLOCK} proof, ${HEADER} head, ${CERTIFICATE} certificate)`;
const NAMESPACE =
  "((uint64 namespace, uint64 txCount, bytes32 txRoot) entry, uint64 index, uint64 size, bytes32[] proof)";
const TRANSACTION = "(bytes envelope, uint64 index, bytes32[] proof)";
const LEAF = "(bytes32 hash, bytes32 next, uint64 height)";
const INDEX = `(${LEAF} leaf, uint64 index, uint64 size, bytes32[] proof, uint64 entries, bytes32[] entryProof)`;
const LEG = "(uint64 chainId, address escrow, address payer, address payee, address token, uint256 amount)";
const SWAP = `(${LEG}[2] legs, bytes32 key, uint64 until)`;

/** The parts of the ABI that the SDK uses. They are inlined because browsers cannot read the compiled contracts from disk. */
export const SWAPS_ABI = new Interface([
  `function lock(${SWAP} swap, uint8 leg)`,
  `function release(${SWAP} swap, uint8 leg, (${FINAL} finalBlock, ${NAMESPACE} namespace, ${TRANSACTION} transaction) secret)`,
  `function close(${SWAP} swap, uint8 leg, (${FINAL} handover, ${INDEX} index) proof)`,
  `function giveBack(${SWAP} swap, uint8 leg)`,
  "function stateOf(bytes32 id, uint8 leg) view returns (uint8)",
  "function LIGHT_CLIENT() view returns (address)",
  "event SwapLocked(bytes32 indexed swap, uint8 indexed leg, address indexed payer)",
  "error SwapsWrongChain(uint64 chainId, address escrow)",
  "error SwapsNotPayer(address caller, address payer)",
  "error SwapsWrongState(bytes32 swap, uint8 leg, uint8 state)",
  "error SwapsKeyInvalid(bytes32 key)",
  "error SwapsEndInvalid(uint64 until, uint64 last)",
  "error SwapsClientStale(uint256 freshAt)",
  "error SwapsAmountWrong(uint256 received, uint256 amount)",
  "error SwapsWrongHeight(uint64 height, uint64 first, uint64 last)",
  "error SwapsWrongSecret(bytes32 given, bytes32 key)",
  "error ConfirmationNotFinal(uint64 height)",
  "error SwapsWrongLeaf(bytes32 hash, bytes32 next, bytes32 key)",
  "error SwapsNotReturnable(address caller, uint256 freshAt)",
]);

export const TOKEN_ABI = new Interface([
  "function approve(address spender, uint256 amount) returns (bool)",
  "function allowance(address owner, address spender) view returns (uint256)",
  "function balanceOf(address owner) view returns (uint256)",
  "function decimals() view returns (uint8)",
  "error ERC20InsufficientBalance(address sender, uint256 balance, uint256 needed)",
  "error ERC20InsufficientAllowance(address spender, uint256 allowance, uint256 needed)",
]);

/** `Swaps.lock` rejects a light client whose latest block is older than this, in seconds. */
export const CLIENT_AGE_MAX = 14n * 86_400n;

/** Adds a margin to a gas estimate. A `lock` costs considerably more if another swap empties the escrow before it is mined. */
export function withGasMargin(estimate: bigint): bigint {
  return (estimate * 3n) / 2n;
}

export const LIGHT_CLIENT_ABI = new Interface([
  "function isLive(uint256 maxAge) view returns (bool)",
  "function state() view returns (uint48 height, uint32 epochShift, uint32 committee, uint48 trustedUntil, uint48 freshAt, uint48 keptAt)",
]);

/** How long the relayer may take to post a new committee's handover before a light client counts as stale. */
export const HANDOVER_MS_MAX = 30_000;

/** Returns the committee that signs the block after this one. A light client with an older one rejects its certificates. */
export function committeeAfter({ committee, nextCommittee }: Header): CommitteeId {
  return nextCommittee > committee ? nextCommittee : committee;
}

/** Returns the id under which the escrows store a swap: keccak256(abi.encode(swap)). */
export function swapId(swap: Swap): Hash {
  const { inputs } = SWAPS_ABI.getFunction("giveBack") ?? { inputs: [] };
  return toHash(keccak256(SWAPS_ABI.getAbiCoder().encode(inputs.slice(0, 1), [swap])));
}

/** Normalizes an address to lower case for comparison. */
export function addressOf(text: string): Hex {
  return toHex(fromHex(text));
}

/** Revert data begins with 0x and four bytes that name the error. */
const SELECTOR_LENGTH = 10;

/** Returns the decoded revert error if there is one, and the node's message otherwise. */
export function describeRefusal(error: unknown): string {
  const { data, message } = refusalOf(error);
  const parsed = data === undefined ? null : (SWAPS_ABI.parseError(data) ?? TOKEN_ABI.parseError(data));
  if (parsed === null) return data === undefined ? message : `${message} (${data.slice(0, SELECTOR_LENGTH)})`;
  return `${parsed.name}(${parsed.args.map(String).join(", ")})`;
}

/** Wallets and nodes nest the revert data at different depths. */
function refusalOf(error: unknown): { readonly data?: string; readonly message: string } {
  const message = messageOf(error);
  let inner: unknown = error;
  for (let depth = 0; depth < 4 && typeof inner === "object" && inner !== null; depth++) {
    const fields = new Map<string, unknown>(Object.entries(inner));
    const data = fields.get("data");
    if (typeof data === "string" && data.length >= SELECTOR_LENGTH && hexPattern().test(data)) return { data, message };
    inner = data ?? fields.get("error") ?? fields.get("info") ?? fields.get("cause");
  }
  return { message };
}
