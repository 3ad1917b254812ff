import { ZeroAddress } from "ethers";
import { expect, it } from "vitest";

import { probeProofs } from "../../../relayer/duties/proofProbe.ts";
import type { L1Request } from "../../../src/l1/lightClient/storageProof.ts";

/** Answers as reth does with this `--rpc.eth-proof-window`. */
function rethWith(window: number, head: number): L1Request {
  return (_method, [, , block]) =>
    head - Number(block) > window
      ? Promise.reject(new Error("distance to target block exceeds maximum proof window"))
      : Promise.resolve({ accountProof: [], storageProof: [] });
}

it.each([0, 99])("a proof window of %i blocks is reported, with the flag that helps", async (window) => {
  expect(await probeProofs(rethWith(window, 500), ZeroAddress, 500n)).toMatch(
    /--rpc\.eth-proof-window.*maximum proof window/,
  );
});

it("a window of 100 blocks is enough, and so is a shorter chain", async () => {
  expect(await probeProofs(rethWith(100, 500), ZeroAddress, 500n)).toBeUndefined();
  expect(await probeProofs(rethWith(7, 7), ZeroAddress, 7n)).toBeUndefined();
});
