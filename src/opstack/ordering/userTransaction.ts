import { concatBytes, fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { DecodeError } from "../../base/codec/reader.ts";
import { encodeRlp, rlpInteger, rlpItems, rlpListHeader, rlpNumber, type RlpItem } from "../../base/codec/rlp.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";

/** What is needed to recover a signer. */
export interface Signed {
  /** The hash that was signed. */
  readonly digest: Hash;
  readonly signature: { readonly r: bigint; readonly s: bigint; readonly parity: bigint };
}

/** The fields of a user transaction that determine its position in a block. Whether it is valid is for the execution client to say. */
export interface UserTransaction extends Signed {
  readonly hash: Hash;
  readonly bytes: Hex;
  readonly nonce: bigint;
  readonly gasLimit: bigint;
  /** Maximum fee per unit of gas. */
  readonly maxFee: bigint;
  readonly value: bigint;
  /** The length of its data if it is a bare call: of type 0, 1 or 2, with a recipient, and without an access list. */
  readonly callBytes: number | undefined;
}

/** The largest transaction that geth's pool accepts. */
export const USER_TRANSACTION_BYTES_MAX = 128 * 1024;

/** First byte of a repeated transaction. No other transaction begins with it. */
const REPEATED = 0;
const REPEATED_PREFIX_BYTES = 1 + 4;

/**
 * These types are never passed to an execution client. op-geth's builder panics on a blob transaction (0x03). The other two are
 * unsigned, so a client would execute anybody's refunds (0x7d) or deposit (0x7e).
 */
const BARRED_TYPES: ReadonlySet<number> = new Set([0x03, 0x7d, 0x7e]);
const DELEGATING_TYPE = 0x04;
/** The first byte of the data that an authorization signs (EIP-7702). */
const AUTHORIZATION_MAGIC = 0x05;

const [U64_BYTES, U256_BYTES, ADDRESS_BYTES] = [8, 32, 20];
const NONCE_MAX = (1n << 64n) - 2n;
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

/** The fields that all types share. */
interface Body {
  readonly nonce: RlpItem;
  readonly maxFee: RlpItem;
  readonly tip?: RlpItem;
  readonly gasLimit: RlpItem;
  readonly to: RlpItem;
  readonly value: RlpItem;
  readonly data: RlpItem;
  /** Whether there is nothing else in the transaction. */
  readonly isBare: boolean;
}

function read(bytes: Uint8Array, chainId: bigint): UserTransaction | undefined {
  const [first = 0] = bytes;
  const type = first > 0x7f ? 0 : first;
  const [list, ...rest] = rlpItems(type === 0 ? bytes : bytes.subarray(1));
  if (BARRED_TYPES.has(type) || list?.isList !== true || rest.length > 0) return undefined;
  const items = rlpItems(list.content);
  const body = bodyOf(type, items);
  const signature = signatureIn(items);
  if (body === undefined || signature === undefined) return undefined;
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

function signatureIn(items: readonly RlpItem[]): Signed["signature"] | undefined {
  const [v, r, s] = items.slice(-3);
  if (v === undefined || r === undefined || s === undefined) return undefined;
  return { r: rlpNumber(r, U256_BYTES), s: rlpNumber(s, U256_BYTES), parity: rlpNumber(v, U256_BYTES) };
}

/** Every type since EIP-1559 begins with that type's fields and ends with the signature, so later types are read in the same way. */
function bodyOf(type: number, items: readonly RlpItem[]): Body | undefined {
  const [a, b, c, d, e, f, g, h, i] = items;
  if (a === undefined || b === undefined || c === undefined || d === undefined || e === undefined || f === undefined) {
    return undefined;
  }
  if (type === 0) {
    return items.length === 9
      ? { nonce: a, maxFee: b, gasLimit: c, to: d, value: e, data: f, isBare: true }
      : undefined;
  }
  if (g === undefined || h === undefined || i === undefined) return undefined;
  if (type === 1) {
    const isBare = isEmptyList(h);
    return items.length === 11 ? { nonce: b, maxFee: c, gasLimit: d, to: e, value: f, data: g, isBare } : undefined;
  }
  if (type === 2 ? items.length !== 12 : items.length < 12) return undefined;
  return { nonce: b, tip: c, maxFee: d, gasLimit: e, to: f, value: g, data: h, isBare: type === 2 && isEmptyList(i) };
}

function isEmptyList({ isList, content }: RlpItem): boolean {
  return isList && content.length === 0;
}

/** Undefined if a shared field or the signature is malformed. */
function transactionOf(
  bytes: Uint8Array,
  { to, data, tip, isBare, ...body }: Body,
  digest: Hash,
  signature: Signed["signature"],
): UserTransaction | undefined {
  const [nonce, gasLimit] = [rlpNumber(body.nonce, U64_BYTES), rlpNumber(body.gasLimit, U64_BYTES)];
  const [maxFee, value] = [rlpNumber(body.maxFee, U256_BYTES), rlpNumber(body.value, U256_BYTES)];
  const creates = to.content.length === 0;
  if (to.isList || data.isList || !(creates || to.content.length === ADDRESS_BYTES)) return undefined;
  if (nonce > NONCE_MAX || (tip !== undefined && rlpNumber(tip, U256_BYTES) > maxFee)) return undefined;
  const { r, s, parity } = signature;
  if (r === 0n || s === 0n || s > S_MAX || (parity !== 0n && parity !== 1n)) return undefined;
  // Without gas, even an empty account could afford it.
  if (gasLimit === 0n) return undefined;
  const callBytes = isBare && !creates ? data.content.length : undefined;
  return { hash: keccakHash(bytes), bytes: toHex(bytes), nonce, gasLimit, maxFee, value, digest, signature, callBytes };
}

/** The authorizations of an EIP-7702 transaction. It must be one that an execution client has accepted. */
export function authorizationsIn({ bytes }: Pick<UserTransaction, "bytes">): readonly Signed[] {
  if (Number(bytes.slice(0, "0x00".length)) !== DELEGATING_TYPE) return [];
  const itemsOf = (list: RlpItem | undefined): readonly RlpItem[] => (list === undefined ? [] : rlpItems(list.content));
  const [transaction] = rlpItems(fromHex(bytes).subarray(1));
  return itemsOf(itemsOf(transaction).at(-4)).flatMap((authorization) => {
    const items = itemsOf(authorization);
    const signature = signatureIn(items);
    const signed = authorization.content.subarray(0, items.at(-4)?.end);
    const digest = keccakHash(Uint8Array.of(AUTHORIZATION_MAGIC), rlpListHeader(signed.length), signed);
    return signature === undefined ? [] : [{ digest, signature }];
  });
}
