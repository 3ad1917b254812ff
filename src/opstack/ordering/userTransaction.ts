import { concatBytes, toHex, type Hex } from "../../base/codec/hex.ts";
import { DecodeError } from "../../base/codec/reader.ts";
import { encodeRlp, rlpInteger, rlpItems, rlpListHeader, rlpNumber, type RlpItem } from "../../base/codec/rlp.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";

/** The fields of a user transaction that determine its position in a block. */
export interface UserTransaction {
  readonly hash: Hash;
  readonly bytes: Hex;
  readonly nonce: bigint;
  readonly gasLimit: bigint;
  /** Since Isthmus, the gas limit must cover this (EIP-7623). */
  readonly floorGas: bigint;
  /** Maximum fee per unit of gas. */
  readonly maxFee: bigint;
  readonly value: bigint;
  /** The hash that the sender signed. */
  readonly digest: Hash;
  readonly signature: { readonly r: bigint; readonly s: bigint; readonly parity: bigint };
}

/** The largest transaction that geth's pool accepts. */
export const USER_TRANSACTION_BYTES_MAX = 128 * 1024;

/** First byte of a repeated transaction. No other transaction begins with it. */
const REPEATED = 0;
const REPEATED_PREFIX_BYTES = 1 + 4;

const [U64_BYTES, U256_BYTES, ADDRESS_BYTES] = [8, 32, 20];
const NONCE_MAX = (1n << 64n) - 2n;
const INIT_CODE_BYTES_MAX = 49_152;
/** Half the order of secp256k1. Every signature has a counterpart with a higher `s`, which Ethereum rejects (EIP-2). */
const S_MAX = 0x7fffffff_ffffffff_ffffffff_ffffffff_5d576e73_57a4501d_dfe92f46_681b20a0n;

/** Wraps a transaction for resubmission. Crema accepts the same bytes only once, so a counter makes each copy distinct. */
export function repeated(transaction: Uint8Array, counter: number): Uint8Array {
  const entry = new Uint8Array(REPEATED_PREFIX_BYTES + transaction.length);
  new DataView(entry.buffer).setUint32(1, counter);
  entry.set(transaction, REPEATED_PREFIX_BYTES);
  return entry;
}

/** ORDER-1: reads the user's transaction in an entry of the namespace. Undefined for everything else. */
export function readUserTransaction(entry: Uint8Array, chainId: bigint): UserTransaction | undefined {
  const bytes = entry[0] === REPEATED ? entry.subarray(REPEATED_PREFIX_BYTES) : entry;
  if (bytes.length > USER_TRANSACTION_BYTES_MAX) return undefined;
  try {
    return read(bytes, chainId);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/**
 * The fields of all supported types. The OP Stack has no blobs, and delegations are excluded because others could then spend an
 * account's ether.
 */
interface Body {
  readonly nonce: RlpItem;
  readonly maxFee: RlpItem;
  readonly tip?: RlpItem;
  readonly gasLimit: RlpItem;
  readonly to: RlpItem;
  readonly value: RlpItem;
  readonly data: RlpItem;
  readonly accessList?: RlpItem;
}

function read(bytes: Uint8Array, chainId: bigint): UserTransaction | undefined {
  const [first = 0] = bytes;
  const type = first > 0x7f ? 0 : first;
  const [list, ...rest] = rlpItems(type === 0 ? bytes : bytes.subarray(1));
  if (list?.isList !== true || rest.length > 0) return undefined;
  const items = rlpItems(list.content);
  const body = bodyOf(type, items);
  const [v, r, s] = items.slice(-3);
  if (body === undefined || v === undefined || r === undefined || s === undefined) return undefined;
  const signature = { r: rlpNumber(r, U256_BYTES), s: rlpNumber(s, U256_BYTES), parity: rlpNumber(v, U256_BYTES) };
  // The signed fields end where `v` begins.
  const signed = list.content.subarray(0, items.at(-4)?.end);
  if (type !== 0) {
    const [chain] = items;
    if (chain === undefined || rlpNumber(chain, U256_BYTES) !== chainId) return undefined;
    const digest = keccakHash(Uint8Array.of(type), rlpListHeader(signed.length), signed);
    return transactionOf(bytes, body, digest, signature);
  }
  // EIP-155: the chain id is part of `v`, and replaces the signature in the signed data.
  const suffix = concatBytes(encodeRlp(rlpInteger(chainId)), Uint8Array.of(0x80, 0x80));
  const digest = keccakHash(rlpListHeader(signed.length + suffix.length), signed, suffix);
  return transactionOf(bytes, body, digest, { ...signature, parity: signature.parity - 35n - 2n * chainId });
}

function bodyOf(type: number, items: readonly RlpItem[]): Body | undefined {
  const [a, b, c, d, e, f, g, h, i] = items;
  if (a === undefined || b === undefined || c === undefined || d === undefined || e === undefined || f === undefined) {
    return undefined;
  }
  if (type === 0)
    return items.length === 9 ? { nonce: a, maxFee: b, gasLimit: c, to: d, value: e, data: f } : undefined;
  if (g === undefined || h === undefined || i === undefined) return undefined;
  if (type === 1 && items.length === 11) {
    return { nonce: b, maxFee: c, gasLimit: d, to: e, value: f, data: g, accessList: h };
  }
  if (type !== 2 || items.length !== 12) return undefined;
  return { nonce: b, tip: c, maxFee: d, gasLimit: e, to: f, value: g, data: h, accessList: i };
}

/** Undefined if execution clients would reject the transaction regardless of the sender's state. */
function transactionOf(
  bytes: Uint8Array,
  { to, data, accessList, tip, ...body }: Body,
  digest: Hash,
  signature: UserTransaction["signature"],
): UserTransaction | undefined {
  const [nonce, gasLimit] = [rlpNumber(body.nonce, U64_BYTES), rlpNumber(body.gasLimit, U64_BYTES)];
  const [maxFee, value] = [rlpNumber(body.maxFee, U256_BYTES), rlpNumber(body.value, U256_BYTES)];
  const creates = to.content.length === 0;
  if (to.isList || data.isList || !(creates || to.content.length === ADDRESS_BYTES)) return undefined;
  if (creates && data.content.length > INIT_CODE_BYTES_MAX) return undefined;
  if (nonce > NONCE_MAX || (tip !== undefined && rlpNumber(tip, U256_BYTES) > maxFee)) return undefined;
  const { r, s, parity } = signature;
  if (r === 0n || s === 0n || s > S_MAX || (parity !== 0n && parity !== 1n)) return undefined;
  const { leastGas, floorGas } = gasOf(data.content, creates, accessList);
  if (gasLimit < leastGas) return undefined;
  const hash = keccakHash(bytes);
  return { hash, bytes: toHex(bytes), nonce, gasLimit, floorGas, maxFee, value, digest, signature };
}

/** The intrinsic gas of a transaction (EIP-2028, EIP-2930, EIP-3860), and its floor (EIP-7623). */
function gasOf(
  data: Uint8Array,
  creates: boolean,
  accessList: RlpItem | undefined,
): { readonly leastGas: bigint; readonly floorGas: bigint } {
  let zeros = 0;
  for (const byte of data) if (byte === 0) zeros++;
  const tokens = zeros + 4 * (data.length - zeros);
  const creation = creates ? 32_000 + 2 * Math.ceil(data.length / 32) : 0;
  const access = accessList === undefined ? 0 : accessGas(accessList);
  return { leastGas: BigInt(21_000 + creation + access + 4 * tokens), floorGas: BigInt(21_000 + 10 * tokens) };
}

function accessGas(list: RlpItem): number {
  let gas = 0;
  for (const { isList, content } of itemsOf(list)) {
    const [address, keys, ...rest] = isList ? rlpItems(content) : [];
    if (address === undefined || keys === undefined || rest.length > 0) throw malformed("an address with its keys");
    if (address.isList || address.content.length !== ADDRESS_BYTES) throw malformed("an address");
    const words = itemsOf(keys);
    if (words.some((word) => word.isList || word.content.length !== U256_BYTES)) throw malformed("keys of 32 bytes");
    gas += 2_400 + 1_900 * words.length;
  }
  return gas;
}

function itemsOf({ isList, content }: RlpItem): readonly RlpItem[] {
  if (!isList) throw malformed("a list");
  return rlpItems(content);
}

function malformed(expected: string): DecodeError {
  return new DecodeError({ code: "not-canonical", reason: `expected ${expected}`, at: 0 });
}
