import { decodeRlp, encodeRlp, keccak256 } from "ethers";
import { z } from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { hexPattern, quantity } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { L1DataError } from "../rpc/l1Errors.ts";

/** Sends a JSON-RPC request to L1. */
export type L1Request = (method: string, params: readonly unknown[]) => Promise<unknown>;

/** The header of an L1 block, checked against the block's hash. */
export interface BlockHeader {
  readonly rlp: Hex;
  readonly number: bigint;
  /** In seconds. */
  readonly time: bigint;
}

const BYTES = hexPattern();
const isHex = (value: string): value is Hex => BYTES.test(value);
export const hexBytes = z.string().refine(isHex);
/** In RLP, a number has no leading zeros, and 0 has no bytes. */
const integer = quantity.transform((value): Hex => {
  const digits = value === 0n ? "" : value.toString(16);
  return `0x${digits.length % 2 === 0 ? digits : `0${digits}`}`;
});

/** The known fields, in RLP order. A block lacks those that later forks added. */
const FIELDS: ReadonlyMap<string, z.ZodType<Hex>> = new Map(
  Object.entries({
    parentHash: hexBytes,
    sha3Uncles: hexBytes,
    miner: hexBytes,
    stateRoot: hexBytes,
    transactionsRoot: hexBytes,
    receiptsRoot: hexBytes,
    logsBloom: hexBytes,
    difficulty: integer,
    number: integer,
    gasLimit: integer,
    gasUsed: integer,
    timestamp: integer,
    extraData: hexBytes,
    mixHash: hexBytes,
    nonce: hexBytes,
    baseFeePerGas: integer,
    withdrawalsRoot: hexBytes,
    blobGasUsed: integer,
    excessBlobGas: integer,
    parentBeaconBlockRoot: hexBytes,
    requestsHash: hexBytes,
    blockAccessListHash: hexBytes,
    slotNumber: integer,
  }),
);
/** Nodes add these to a block, but they are not in its header. */
const OUTSIDE: ReadonlySet<string> = new Set(["hash", "size", "totalDifficulty", "author"]);
/** Together these allow about a thousand guesses. */
const UNKNOWN_FIELDS_MAX = 6;
const NEW_FIELDS_MAX = 3;

const blockSchema = z.looseObject({ number: quantity });

/**
 * Returns the header as the block's hash commits to it. JSON does not say how a field that a later fork adds is encoded,
 * so this then tries the unknown fields at the end of the header, and finally asks the node for the raw header.
 */
export async function readHeader(ask: L1Request, l1Hash: Hash): Promise<BlockHeader> {
  const answer = await ask("eth_getBlockByHash", [l1Hash, false]);
  const { data: block } = blockSchema.safeParse(answer);
  if (block === undefined) throw new L1DataError(`L1 did not return block ${l1Hash}`);
  const fields = new Map<string, unknown>(Object.entries(answer ?? {}));
  const known = [...FIELDS].flatMap(([name, schema]) => schema.safeParse(fields.get(name)).data ?? []);
  const unknown = [...fields]
    .filter(([name]) => !FIELDS.has(name) && !OUTSIDE.has(name))
    .map(([, value]) => [...new Set([hexBytes, integer].flatMap((schema) => schema.safeParse(value).data ?? []))])
    .filter((encodings) => encodings.length > 0);
  for (const tail of tails(unknown.slice(0, UNKNOWN_FIELDS_MAX), NEW_FIELDS_MAX)) {
    const rlp = encodeRlp([...known, ...tail]);
    if (keccak256(rlp) === l1Hash) return decodeHeader(rlp);
  }
  let reason = "returned another header";
  try {
    // Not every client takes a hash here.
    const { data: raw } = hexBytes.safeParse(await ask("debug_getRawHeader", [`0x${block.number.toString(16)}`]));
    if (raw !== undefined && keccak256(raw) === l1Hash) return decodeHeader(raw);
  } catch (error) {
    reason = `failed: ${messageOf(error)}`;
  }
  throw new L1DataError(
    `the header of L1 block ${l1Hash} has fields that this version does not support. Use an endpoint that serves debug_getRawHeader, which ${reason}`,
  );
}

/** Yields every sequence of at most `length` different fields, in each of their encodings. The first one is empty. */
function* tails(fields: readonly (readonly Hex[])[], length: number): Generator<readonly Hex[]> {
  yield [];
  if (length === 0) return;
  for (const [index, encodings] of fields.entries()) {
    for (const rest of tails(fields.toSpliced(index, 1), length - 1)) {
      for (const first of encodings) yield [first, ...rest];
    }
  }
}

function decodeHeader(rlp: string): BlockHeader {
  const items = z.array(z.unknown()).parse(decodeRlp(rlp));
  const read = (name: string): bigint =>
    BigInt(`0x0${hexBytes.parse(items[[...FIELDS.keys()].indexOf(name)]).slice(2)}`);
  return { rlp: hexBytes.parse(rlp), number: read("number"), time: read("timestamp") };
}
