import { concatBytes, fromHex } from "../codec/hex.ts";
import { assert, AssertionError } from "../runtime/assert.ts";
import { keccak256, keccakHash, type Hash } from "./hash.ts";

/** The EIP-712 member types that the protocol uses. Each is encoded as one word. */
export type WordType = "uint16" | "uint64" | "uint256" | "bytes32" | "address" | "string" | "bytes";

/** An EIP-712 struct type. */
export interface StructType<Name extends string = string> {
  readonly name: string;
  readonly members: readonly { readonly name: Name; readonly type: WordType }[];
}

export type WordValue = bigint | string;

const textEncoder = new TextEncoder();
const BITS: Readonly<Partial<Record<WordType, bigint>>> = { uint16: 16n, uint64: 64n, uint256: 256n };
const WORD_BYTES = 32;
const ADDRESS_BYTES = 20;

/** EIP-712 encodeType: `Name(type member,type member)`. */
export function typeString(struct: StructType): string {
  return `${struct.name}(${struct.members.map((member) => `${member.type} ${member.name}`).join(",")})`;
}

const typeHashes = new WeakMap<StructType, Uint8Array>();

function typeHash(struct: StructType): Uint8Array {
  const hash = typeHashes.get(struct) ?? keccak256(textEncoder.encode(typeString(struct)));
  typeHashes.set(struct, hash);
  return hash;
}

/** EIP-712 hashStruct: keccak256(typeHash ‖ encodeData). */
export function hashStruct<Name extends string>(
  struct: StructType<Name>,
  values: Readonly<Record<Name, WordValue>>,
): Hash {
  const words = struct.members.map((member) => word(member.type, values[member.name]));
  return keccakHash(typeHash(struct), ...words);
}

/** EIP-712 signing digest: keccak256(0x19 ‖ 0x01 ‖ domainSeparator ‖ hashStruct). */
export function signingDigest(domainSeparator: Hash, structHash: Hash): Uint8Array {
  return keccak256(Uint8Array.of(0x19, 0x01), fromHex(domainSeparator), fromHex(structHash));
}

function word(type: WordType, value: WordValue): Uint8Array {
  if (type === "string") return keccak256(textEncoder.encode(String(value)));
  const bits = BITS[type];
  if (bits !== undefined) {
    if (typeof value !== "bigint" || value < 0n || value >= 1n << bits)
      throw new AssertionError(`${String(value)} must be a ${type}`);
    return wordOf(value);
  }
  if (typeof value !== "string") throw new AssertionError(`${type} values are 0x strings`);
  const bytes = fromHex(value);
  if (type === "bytes") return keccak256(bytes);
  const length = type === "address" ? ADDRESS_BYTES : WORD_BYTES;
  if (bytes.length !== length) throw new AssertionError(`${value} must be ${String(length)} bytes`);
  return length === WORD_BYTES ? bytes : concatBytes(new Uint8Array(WORD_BYTES - length), bytes);
}

/** An unsigned integer as one ABI word. */
export function wordOf(value: bigint): Uint8Array {
  assert(BigInt.asUintN(8 * WORD_BYTES, value) === value, "the value must fit in a word");
  const bytes = new Uint8Array(WORD_BYTES);
  for (let rest = value, end = WORD_BYTES; rest > 0n; rest >>= 32n, end -= 4) {
    const part = Number(BigInt.asUintN(32, rest));
    for (let at = 0; at < 4; at++) bytes[end - 1 - at] = part >>> (8 * at);
  }
  return bytes;
}
