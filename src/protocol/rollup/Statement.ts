import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { decodeAll } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import { recoverAddress } from "../../base/crypto/secp256k1.ts";
import { hashStruct, signingDigest, type StructType } from "../../base/crypto/typedData.ts";
import { separator } from "../Domain.ts";

/** The sequencer's signed statement that a block belongs to its rollup: 109 bytes in the rollup's namespace. */
export interface Statement {
  readonly number: bigint;
  readonly blockHash: Hash;
  /** `r ‖ s ‖ v` over `L2Block(number, blockHash)`, 65 bytes. */
  readonly signature: Uint8Array;
  /** Not signed. Nodes accept the same bytes only once, so this number changes when a statement is submitted again. */
  readonly counter: number;
}

/** Every transaction of this length is read as a statement. */
export const BYTES = 109;
const SIGNATURE_BYTES = 65;

export const STRUCT: StructType<"number" | "hash"> = {
  name: "L2Block",
  members: [
    { name: "number", type: "uint64" },
    { name: "hash", type: "bytes32" },
  ],
};

/**
 * The EIP-712 domain separator of a rollup's statements.
 *
 * @param chainId L1's chain id.
 * @param bond Address of the rollup's `SequencerBond`. A rollup without one can use any L1 address that no other rollup uses.
 */
export function domainOf(chainId: bigint, bond: Hex): Hash {
  return separator({ chainId, stakeTable: bond, salt: undefined });
}

/** The 32-byte digest that the sequencer signs. */
export function digest({ number, blockHash }: Pick<Statement, "number" | "blockHash">, domain: Hash): Uint8Array {
  return signingDigest(domain, hashStruct(STRUCT, { number, hash: blockHash }));
}

/** The address that signed; undefined if the signature is malformed. */
export function signer(statement: Statement, domain: Hash): Hex | undefined {
  return recoverAddress(digest(statement, domain), statement.signature);
}

/**
 * Returns a function that checks whether `address` signed a statement. One check takes about a millisecond. Throws
 * `HexError` if the address is malformed.
 */
export function signedBy(address: string, domain: Hash): (statement: Statement) => boolean {
  const expected = toHex(fromHex(address));
  return (statement) => signer(statement, domain) === expected;
}

export function encode({ number, blockHash, signature, counter }: Statement): Uint8Array {
  return new Writer(BYTES)
    .u64(number)
    .fixed(hashBytes(blockHash), 32)
    .fixed(signature, SIGNATURE_BYTES)
    .u32(counter)
    .finish();
}

/** Returns undefined unless the input is exactly 109 bytes long. Does not verify the signature. */
export function decode(bytes: Uint8Array): Statement | undefined {
  if (bytes.length !== BYTES) return undefined;
  return decodeAll(bytes, (reader) => ({
    number: reader.u64(),
    blockHash: hashFromBytes(reader.fixed(32)),
    signature: reader.fixed(SIGNATURE_BYTES),
    counter: reader.u32(),
  }));
}
