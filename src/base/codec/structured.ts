import { deserialize, serialize } from "node:v8";

import type { Codec } from "./codec.ts";

/** V8's serialization format. `decode` is safe only for bytes from a fully trusted process. */
export function structured<T>(): Codec<T> {
  return { encode: (value) => serialize(value), decode: (bytes) => deserialize(bytes) as T };
}
