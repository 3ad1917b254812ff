import * as z from "zod";

import { fromHex } from "../base/codec/hex.ts";
import { encodeRlp, rlpInteger, type RlpValue } from "../base/codec/rlp.ts";
import { hexText, quantity } from "../base/codec/schemas.ts";
import { hashBytes, keccak256, keccakHash, type Hash } from "../base/crypto/hash.ts";
import type { Payload } from "./payload.ts";

const hex = hexText();
const bytes = hex.transform((text) => fromHex(text.toLowerCase()));
const hash = hex.length(66).transform((text) => fromHex(text.toLowerCase()));
const integer = quantity.transform(rlpInteger);

/** The header fields that `payload.ts` does not parse. The optional ones were added by forks. */
const headerFields = z.looseObject({
  stateRoot: hash,
  receiptsRoot: hash,
  logsBloom: bytes,
  gasUsed: integer,
  baseFeePerGas: integer,
  withdrawals: z.array(z.unknown()).max(0).optional(),
  blobGasUsed: integer.optional(),
  excessBlobGas: integer.optional(),
  withdrawalsRoot: hash.optional(),
});

/** Hashes of an empty list of uncles, an empty trie, and an empty list of requests (EIP-7685). */
const NO_UNCLES = keccak256(encodeRlp([]));
const EMPTY_ROOT = keccak256(encodeRlp(new Uint8Array(0)));
const NO_REQUESTS = fromHex("0xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
const ZERO = new Uint8Array(0);
const NO_NONCE = new Uint8Array(8);

/**
 * Computes the block hash from a payload's contents. If it matches the hash that the payload claims, the payload is intact.
 * Returns undefined if the payload cannot be an OP Stack block.
 */
export function hashOf({ fields }: Payload): Hash | undefined {
  const { executionPayload: payload, parentBeaconBlockRoot } = fields;
  const read = headerFields.safeParse(payload);
  if (!read.success) return undefined;
  const { stateRoot, receiptsRoot, logsBloom, gasUsed, baseFeePerGas, ...later } = read.data;
  const header: RlpValue[] = [
    ...[hashBytes(payload.parentHash), NO_UNCLES, fromHex(payload.feeRecipient), stateRoot],
    ...[rootOf(payload.transactions.map((transaction) => fromHex(transaction))), receiptsRoot, logsBloom, ZERO],
    ...[payload.blockNumber, payload.gasLimit].map(rlpInteger),
    ...[gasUsed, rlpInteger(payload.timestamp), fromHex(payload.extraData), hashBytes(payload.prevRandao), NO_NONCE],
    baseFeePerGas,
  ];
  const { withdrawals, withdrawalsRoot, blobGasUsed, excessBlobGas } = later;
  if (withdrawals !== undefined) header.push(withdrawalsRoot ?? EMPTY_ROOT);
  if (parentBeaconBlockRoot !== undefined) {
    if (blobGasUsed === undefined || excessBlobGas === undefined) return undefined;
    header.push(blobGasUsed, excessBlobGas, hashBytes(parentBeaconBlockRoot));
  }
  if (withdrawalsRoot !== undefined) header.push(NO_REQUESTS);
  return keccakHash(encodeRlp(header));
}

interface Item {
  /** In nibbles. */
  readonly key: readonly number[];
  readonly value: Uint8Array;
}

/** Root of the trie of a list, with the index of each value as its key. */
export function rootOf(values: readonly Uint8Array[]): Uint8Array {
  return trieRoot(values.map((value, i) => [encodeRlp(rlpInteger(BigInt(i))), value]));
}

/** Root of a Merkle Patricia trie (Yellow Paper, appendix D). No key may be a prefix of another one. */
export function trieRoot(entries: readonly (readonly [key: Uint8Array, value: Uint8Array])[]): Uint8Array {
  if (entries.length === 0) return EMPTY_ROOT;
  const items = entries.map(([key, value]) => ({ key: nibblesOf(key), value }));
  return keccak256(encodeRlp(nodeOf(items, 0)));
}

/** The node above items that share the first `depth` nibbles of their keys. No key is a prefix of another one. */
function nodeOf(items: readonly Item[], depth: number): RlpValue {
  const [first, second] = items;
  if (first === undefined) return ZERO;
  if (second === undefined) return [path(first.key.slice(depth), true), first.value];
  let shared = depth;
  while (items.every(({ key }) => key[shared] === first.key[shared])) shared++;
  if (shared > depth) return [path(first.key.slice(depth, shared), false), reference(items, shared)];
  const branches = Array.from({ length: 16 }, (_, nibble): Item[] => items.filter(({ key }) => key[depth] === nibble));
  return [...branches.map((below) => (below.length === 0 ? ZERO : reference(below, depth + 1))), ZERO];
}

/** Short nodes are inlined in their parent. Longer ones are referenced by hash. */
function reference(items: readonly Item[], depth: number): RlpValue {
  const node = nodeOf(items, depth);
  const encoded = encodeRlp(node);
  return encoded.length < 32 ? node : keccak256(encoded);
}

function nibblesOf(key: Uint8Array): number[] {
  return [...key].flatMap((byte) => [byte >> 4, byte & 15]);
}

/** The hex-prefix encoding of a part of a key. */
function path(part: readonly number[], isLeaf: boolean): Uint8Array {
  const flag = isLeaf ? 2 : 0;
  const whole = part.length % 2 === 0 ? [flag, 0, ...part] : [flag + 1, ...part];
  return Uint8Array.from({ length: whole.length / 2 }, (_, i) => (whole[2 * i] ?? 0) * 16 + (whole[2 * i + 1] ?? 0));
}
