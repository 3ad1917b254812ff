import { expect, it } from "vitest";

import { standalone, withinBlock } from "../../../relayer/duties/drafts.ts";
import { advanceGasMax } from "../../../relayer/duties/post.ts";

const BLOCK_GAS = 60_000_000n;

it("a call may use a whole block, and no more", () => {
  const install = standalone("install-1", "0x", "0x", "install");
  expect(withinBlock(install, BLOCK_GAS).gasMax).toBe(BLOCK_GAS);
});

it("an advance may use a twentieth of a block", () => {
  const advance = { ...standalone("advance-1", "0x", "0x", "advance"), gasMax: advanceGasMax(BLOCK_GAS) };
  expect(withinBlock(advance, BLOCK_GAS).gasMax).toBe(3_000_000n);
});
