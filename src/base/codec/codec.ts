import { decodeAll, type Reader } from "./reader.ts";
import { Writer } from "./writer.ts";

/** Turns values of one type into bytes and back. */
export interface Codec<T> {
  readonly encode: (value: T) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => T;
}

/** A codec whose `decode` throws `DecodeError` on anything but the one canonical encoding. */
export function codec<T>(write: (writer: Writer, value: T) => void, read: (reader: Reader) => T): Codec<T> {
  return {
    encode: (value) => {
      const writer = new Writer();
      write(writer, value);
      return writer.finish();
    },
    decode: (bytes) => decodeAll(bytes, read),
  };
}
