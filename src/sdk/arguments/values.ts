import * as Argument from "../../base/codec/arguments.ts";
import type { Converter } from "../../base/codec/arguments.ts";
import { hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import { CommitteeId, Epoch, Height, NamespaceId, ValidatorId, View } from "../../protocol/scalars.ts";

/** Converters for the protocol's scalars, and for other single values that several functions take. */

function branded<T>(brand: (value: bigint) => T): Converter<T> {
  return (value, name) => brand(Argument.uint64(value, name));
}

export const height = branded(Height);
export const view = branded(View);
export const epoch = branded(Epoch);
export const committeeId = branded(CommitteeId);
export const validatorId = branded(ValidatorId);
export const namespaceId = branded(NamespaceId);

export const bytes32 = Argument.fixedBytes(32);

export const hash: Converter<Hash> = (value, name) => hashFromBytes(bytes32(value, name));

/** Milliseconds since 1970, or a `Date`. */
export const timestampMs: Converter<bigint> = (value, name) =>
  Argument.integer(value instanceof Date ? value.getTime() : value, name);

export const url: Converter<string> = (value, name) => {
  const text = value instanceof URL ? value.href : value;
  if (typeof text === "string" && URL.canParse(text) && /^https?:$/.test(new URL(text).protocol)) return text;
  throw Argument.wrongArgument(name, "a URL that starts with http:// or https://", value);
};

export const signal = Argument.withMethods<AbortSignal>(
  "an AbortSignal, such as controller.signal",
  "addEventListener",
  "throwIfAborted",
);
