import { borrowedBytes, bytes, uint64, type BytesLike, type IntegerLike } from "../../base/codec/arguments.ts";
import * as Hex from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Scalars from "../../protocol/scalars.ts";
import { hash } from "../arguments/values.ts";

/** A bigint goes straight to the protocol's constructor, which throws `AssertionError` if it is out of range. */
function accepting<T>(brand: (value: bigint) => T, name: string): (value: IntegerLike) => T {
  return (value) => brand(typeof value === "bigint" ? value : uint64(value, name));
}

export type Height = Scalars.Height;
export const Height = accepting(Scalars.Height, "height");
export type View = Scalars.View;
export const View = accepting(Scalars.View, "view");
export type Epoch = Scalars.Epoch;
export const Epoch = accepting(Scalars.Epoch, "epoch");
export type CommitteeId = Scalars.CommitteeId;
export const CommitteeId = accepting(Scalars.CommitteeId, "committee id");
export type ValidatorId = Scalars.ValidatorId;
export const ValidatorId = accepting(Scalars.ValidatorId, "validator id");
export type NamespaceId = Scalars.NamespaceId;
export const NamespaceId = accepting(Scalars.NamespaceId, "namespace id");

/** Programs recognize malformed text by the error's name, so the `TypeError` for a string has that name. */
export function namingErrors<T>(name: "HexError" | "HashError", value: unknown, convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    if (error instanceof TypeError && typeof value === "string") error.name = name;
    throw error;
  }
}

/** Returns 0x and lower-case digits. */
export function toHex(data: BytesLike): Hex.Hex {
  return Hex.toHex(borrowedBytes(data, "data"));
}

/** Returns new bytes. The `TypeError` for a malformed string is named `HexError`. */
export function fromHex(hex: BytesLike): Uint8Array {
  return namingErrors("HexError", hex, () => bytes(hex, "hex"));
}

/** Returns 32 bytes as 0x and lower-case digits. The `TypeError` for a malformed string is named `HashError`. */
export function toHash(value: BytesLike): Hash {
  return namingErrors("HashError", value, () => hash(value, "hash"));
}
