import { describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { createBlockCheck } from "../../../src/opstack/checks/createBlockCheck.ts";
import { References } from "../../../src/opstack/checks/references.ts";
import { parseRollupConfig } from "../../../src/opstack/checks/rollupConfig.ts";
import { parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import { manualClock } from "../../support/manualClock.ts";
import { OpReth } from "./opReth.ts";
import { readRecording, type Recording } from "./recorded.ts";

const LATER_MS = 1_900_000_000_000;
const RECORDINGS = ["fjord-begins", "holocene-to-lagoon"];

/** Returns a function that checks a block, as a checker does whose op-node has built the same one. */
function checkerOn(recording: Recording, engine: OpReth): (number: number) => Promise<string> {
  const references = new References();
  const check = createBlockCheck({
    engine,
    l1: recording.node("l1"),
    schedule: { config: parseRollupConfig(recording.rollup), interop: undefined },
    references,
    confirmations: 0,
    clock: manualClock(LATER_MS),
  });
  const payloadAt = (number: number): Payload => expectPresent(parsePayload(recording.payload(number)), "a payload");
  return async (number) => {
    references.add(payloadAt(number));
    const verdict = await check.check(payloadAt(number), new AbortController().signal);
    return verdict.kind === "valid" ? "valid" : `${verdict.kind}: ${verdict.reason}`;
  };
}

describe("the block check on op-reth", () => {
  it.each(RECORDINGS)("accepts the blocks of %s, and calls only what the Engine port serves", async (name) => {
    const recording = readRecording(name);
    const engine = new OpReth(recording, 0);
    const check = checkerOn(recording, engine);
    for (const number of recording.numbers) {
      engine.head = number - 1;
      expect(await check(number), `block ${String(number)}`).toBe("valid");
    }
    expect(engine.missing).toEqual([]);
  });

  const fjord = readRecording("fjord-begins");

  it("accepts a block whose parent the client has executed, but does not show yet", async () => {
    const check = checkerOn(fjord, new OpReth(fjord, 26));
    expect([await check(27), await check(28)]).toEqual(["valid", "valid"]);
  });

  it("waits for op-node after the sidecar has restarted, because the client does not show such a parent", async () => {
    const engine = new OpReth(fjord, 26);
    await checkerOn(fjord, engine)(27);
    const check = checkerOn(fjord, engine);
    expect(await check(28)).toMatch(/^unknown/);
    engine.head = 27;
    expect(await check(28)).toBe("valid");
  });

  it("does not call a block invalid after the client has crashed and lost its parent", async () => {
    const engine = new OpReth(fjord, 26);
    const check = checkerOn(fjord, engine);
    await check(27);
    engine.crash(2);
    expect(await check(28)).toMatch(/^unknown.*SYNCING/);
    engine.head = 27;
    expect(await check(28)).toBe("valid");
  });
});
