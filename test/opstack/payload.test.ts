import { deflateRawSync } from "node:zlib";

import { expect, it } from "vitest";

import { DEPTH_MAX, unpack } from "../../src/opstack/payload.ts";
import { recordedBlocks } from "./recordedBlocks.ts";

it.each([
  [DEPTH_MAX, true],
  [DEPTH_MAX + 1, false],
  [20_000, false],
])("a payload with %s levels is readable: %s", (depth, isReadable) => {
  const extra = `${"[".repeat(depth - 1)}${"]".repeat(depth - 1)}`;
  const text = JSON.stringify(recordedBlocks()[0]?.envelope).replace("{", `{"extra":${extra},`);
  expect(unpack(deflateRawSync(text)) !== undefined).toBe(isReadable);
});
