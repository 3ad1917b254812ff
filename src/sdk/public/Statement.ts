import * as Argument from "../../base/codec/arguments.ts";
import type { BytesLike, IntegerLike, Like } from "../../base/codec/arguments.ts";
import type { Hex } from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Rules from "../../protocol/rollup/Statement.ts";
import { hash } from "../arguments/values.ts";
import { namingErrors } from "./scalars.ts";

export { BYTES, STRUCT, type Statement } from "../../protocol/rollup/Statement.ts";

type Claim = Pick<Rules.Statement, "number" | "blockHash">;

const claimFields = { number: Argument.integer, blockHash: hash };
const claim = Argument.record<Claim>(claimFields);
/** Anyone can write a statement, so a signature of the wrong length is invalid rather than an error. */
const signed = Argument.record<Rules.Statement>({
  ...claimFields,
  signature: Argument.borrowedBytes,
  counter: Argument.optional(Argument.count),
});
const counter = Argument.unsigned(32);
const whole = Argument.record<Rules.Statement>({
  ...claimFields,
  signature: Argument.fixedBytes(65),
  counter: (value, name) => Number(counter(value, name)),
});

/**
 * The EIP-712 domain separator of a rollup's statements.
 *
 * @param chainId L1's chain id.
 * @param bond Address of the rollup's `SequencerBond`. A rollup without one can use any L1 address that no other rollup uses.
 */
export function domainOf(chainId: IntegerLike, bond: BytesLike): Hash {
  return Rules.domainOf(Argument.integer(chainId, "chainId"), Argument.address(bond, "bond"));
}

/** The 32-byte digest that the sequencer signs. */
export function digest(statement: Like<Claim>, domain: BytesLike): Uint8Array {
  return Rules.digest(claim(statement, "statement"), hash(domain, "domain"));
}

/** The address that signed; undefined if the signature is malformed. */
export function signer(statement: Like<Rules.Statement>, domain: BytesLike): Hex | undefined {
  return Rules.signer(signed(statement, "statement"), hash(domain, "domain"));
}

/** Returns a function that checks whether `address` signed a statement. One check takes about a millisecond. */
export function signedBy(address: BytesLike, domain: BytesLike): (statement: Like<Rules.Statement>) => boolean {
  const sequencer = namingErrors("HexError", address, () => Argument.address(address, "address"));
  const isSigned = Rules.signedBy(sequencer, hash(domain, "domain"));
  return (statement) => isSigned(signed(statement, "statement"));
}

export function encode(statement: Like<Rules.Statement>): Uint8Array {
  return Rules.encode(whole(statement, "statement"));
}

/** Returns undefined unless the input is exactly 109 bytes long. Does not verify the signature. */
export function decode(bytes: BytesLike): Rules.Statement | undefined {
  return Rules.decode(Argument.borrowedBytes(bytes, "bytes"));
}
