import { encodeRlp } from "ethers";
import { z } from "zod";

import { fromHex, type Hex } from "../codec/hex.ts";
import { keccakHash, type Hash } from "../crypto/hash.ts";
import { L1DataError } from "./l1Errors.ts";
import { quantity } from "./quantity.ts";

/** Proofs of L1 storage for other chains, which know the hashes of L1 blocks. */

/** Sends a JSON-RPC request to L1. */
export type L1Request = (method: string, params: readonly unknown[]) => Promise<unknown>;

export interface ProvenStorage {
  /** RLP-encoded header of the L1 block. */
  readonly header: Hex;
  /** The L1 block's timestamp, in seconds. */
  readonly time: bigint;
  readonly account: Hex[];
  readonly slots: readonly { readonly value: bigint; readonly proof: Hex[] }[];
}

const isHex = (value: string): value is Hex => /^0x([0-9a-fA-F]{2})*$/.test(value);
const bytes = z.string().refine(isHex);
/** In RLP, a number has no leading zeros, and 0 has no bytes. */
const integer = quantity.transform(shortest);

function shortest(value: bigint): Hex {
  const digits = value === 0n ? "" : value.toString(16);
  return `0x${digits.length % 2 === 0 ? digits : `0${digits}`}`;
}

/** All header fields, in RLP order. The optional ones were added by hard forks. */
const HEADER = {
  ...{ parentHash: bytes, sha3Uncles: bytes, miner: bytes, stateRoot: bytes, transactionsRoot: bytes },
  ...{ receiptsRoot: bytes, logsBloom: bytes, difficulty: integer, number: integer, gasLimit: integer },
  ...{ gasUsed: integer, timestamp: integer, extraData: bytes, mixHash: bytes, nonce: bytes },
  ...{ baseFeePerGas: integer.optional(), withdrawalsRoot: bytes.optional(), blobGasUsed: integer.optional() },
  ...{ excessBlobGas: integer.optional(), parentBeaconBlockRoot: bytes.optional(), requestsHash: bytes.optional() },
  blockAccessListHash: bytes.optional(),
};
const headerSchema = z.object(HEADER);
const proofSchema = z.object({
  accountProof: z.array(bytes),
  storageProof: z.array(z.object({ value: integer, proof: z.array(bytes) })),
});

/**
 * Proves storage slots of a contract in one L1 block. Non-archive nodes serve proofs only for about the last 128
 * blocks.
 */
export async function proveStorage(
  ask: L1Request,
  l1Hash: Hash,
  address: string,
  slots: readonly bigint[],
): Promise<ProvenStorage> {
  const block = parse(headerSchema, await ask("eth_getBlockByHash", [l1Hash, false]), `block ${l1Hash}`);
  const fields = Object.keys(HEADER).flatMap((name) => Object.entries(block).find(([key]) => key === name)?.[1] ?? []);
  const header = encodeRlp(fields);
  if (!isHex(header) || keccakHash(fromHex(header)) !== l1Hash) {
    throw new L1DataError(`the header of L1 block ${l1Hash} has fields that this version does not support`);
  }
  const keys = slots.map((slot) => `0x${slot.toString(16).padStart(64, "0")}`);
  const answer = await ask("eth_getProof", [address, keys, block.number === "0x" ? "0x0" : toQuantity(block.number)]);
  const { accountProof, storageProof } = parse(proofSchema, answer, `proofs for ${address}`);
  if (storageProof.length !== slots.length)
    throw new L1DataError(`L1 returned proofs for the wrong slots of ${address}`);
  const proven = storageProof.map(({ value, proof }) => ({ value: BigInt(value === "0x" ? 0 : value), proof }));
  return { header, time: BigInt(block.timestamp), account: accountProof, slots: proven };
}

/** JSON-RPC requires numbers without leading zeros. */
function toQuantity(digits: Hex): string {
  return `0x${BigInt(digits).toString(16)}`;
}

function parse<S extends z.ZodType>(schema: S, answer: unknown, what: string): z.output<S> {
  const result = schema.safeParse(answer);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new L1DataError(`L1 did not return ${what}: ${issue?.path.join(".") ?? ""} ${issue?.message ?? ""}`);
}
