import { decodeRlp, encodeRlp, toBeArray } from "ethers";

import { concatBytes, fromHex, isHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, keccak256, keccakHash, type Hash } from "../../base/crypto/hash.ts";

/** The type byte of a deposit: an unsigned transaction that comes from L1 or from the chain itself. */
export const DEPOSIT_TYPE = "0x7e";

/** Since Lagoon, the execution client may end a block with such a transaction, which refunds gas. It is posted in the batch. */
export const POST_EXECUTION_TYPE = "0x7d";

export const TRANSACTION_DEPOSITED = keccakHash(
  new TextEncoder().encode("TransactionDeposited(address,address,uint256,bytes)"),
);

/** Domains of source hashes. Each kind of deposit has its own, so no two deposits are the same. */
const USER_DOMAIN = 0n;
const ATTRIBUTES_DOMAIN = 1n;

const L1_ATTRIBUTES_DEPOSITOR = "0xdeaddeaddeaddeaddeaddeaddeaddeaddead0001";
const L1_BLOCK_CONTRACT = "0x4200000000000000000000000000000000000015";
const L1_ATTRIBUTES_GAS = 1_000_000n;

export interface L1Event {
  readonly address: string;
  readonly topics: readonly string[];
  readonly data: Hex;
  /** Index in the block. */
  readonly index: bigint;
}

interface Deposit {
  readonly source: Hash;
  readonly from: string;
  /** Undefined if the deposit creates a contract. */
  readonly to: string | undefined;
  readonly mint: bigint;
  readonly value: bigint;
  readonly gas: bigint;
  readonly data: Uint8Array;
}

function encode({ source, from, to, mint, value, gas, data }: Deposit): Hex {
  const numbers = [mint, value, gas].map((number) => toBeArray(number));
  // The flag before the data, "system transaction", has always been false since Regolith.
  const fields = [source, from, to ?? "0x", ...numbers, "0x", data];
  return toHex(concatBytes(fromHex(DEPOSIT_TYPE), fromHex(encodeRlp(fields))));
}

function sourceHash(domain: bigint, l1Block: Hash, place: bigint): Hash {
  const id = keccak256(hashBytes(l1Block), word(place));
  return keccakHash(word(domain), id);
}

function word(value: bigint): Uint8Array {
  return new Writer().fixed(new Uint8Array(24), 24).u64(value).finish();
}

/** The source hash and call data of a deposit. Undefined if it is malformed. */
export function callIn(deposit: Hex): { readonly source: string; readonly data: Hex } | undefined {
  if (!deposit.startsWith(DEPOSIT_TYPE)) return undefined;
  try {
    const fields = decodeRlp(`0x${deposit.slice(DEPOSIT_TYPE.length)}`);
    const [source, data] = Array.isArray(fields) ? [fields[0], fields[7]] : [];
    return typeof source === "string" && typeof data === "string" && isHex(data) ? { source, data } : undefined;
  } catch {
    return undefined;
  }
}

export function attributesSource(l1Block: Hash, sequenceNumber: bigint): Hash {
  return sourceHash(ATTRIBUTES_DOMAIN, l1Block, sequenceNumber);
}

/** Encodes the L1 attributes deposit, which is the first transaction of every block. */
export function attributesDeposit(l1Block: Hash, sequenceNumber: bigint, data: Uint8Array): Hex {
  const source = attributesSource(l1Block, sequenceNumber);
  const [from, to] = [L1_ATTRIBUTES_DEPOSITOR, L1_BLOCK_CONTRACT];
  return encode({ source, from, to, mint: 0n, value: 0n, gas: L1_ATTRIBUTES_GAS, data });
}

/**
 * Converts an event of the deposit contract to a transaction. Undefined if the event is malformed, which would stop derivation.
 * The event's data has no padding: mint, value (32 bytes each), gas (8), whether to create a contract (1), data.
 */
export function userDeposit(l1Block: Hash, { topics, data: event, index }: L1Event): Hex | undefined {
  const [, from, to, version] = topics;
  if (from === undefined || to === undefined || version === undefined || BigInt(version) !== 0n) return undefined;
  const packed = bytesIn(fromHex(event));
  if (packed === undefined || packed.length < 73) return undefined;
  const number = (begin: number, end: number): bigint => BigInt(toHex(packed.subarray(begin, end)));
  return encode({
    source: sourceHash(USER_DOMAIN, l1Block, index),
    from: addressIn(from),
    to: packed[72] === 0 ? addressIn(to) : undefined,
    mint: number(0, 32),
    value: number(32, 64),
    gas: number(64, 72),
    data: packed.subarray(73),
  });
}

/** Decodes ABI-encoded data with a single value of type `bytes`. */
function bytesIn(data: Uint8Array): Uint8Array | undefined {
  if (data.length < 64 || data.length % 32 !== 0) return undefined;
  const [offset, length] = [BigInt(toHex(data.subarray(0, 32))), BigInt(toHex(data.subarray(32, 64)))];
  const room = BigInt(data.length - 64);
  return offset === 32n && length <= room && length + 32n > room ? data.subarray(64, 64 + Number(length)) : undefined;
}

function addressIn(topic: string): string {
  return `0x${topic.slice(-40)}`;
}
