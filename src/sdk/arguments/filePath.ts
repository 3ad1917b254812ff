import { fileURLToPath } from "node:url";

import { wrongArgument, type Converter } from "../../base/codec/arguments.ts";

/** A path in any form that Node's `readFile` takes, such as `new URL("network.json", import.meta.url)`. */
export const filePath: Converter<string> = (value, name) => {
  if (typeof value === "string") return value;
  if (value instanceof URL && value.protocol === "file:") return fileURLToPath(value);
  if (value instanceof Uint8Array) return new TextDecoder().decode(value);
  throw wrongArgument(name, "the path of a file, or a file: URL", value);
};
