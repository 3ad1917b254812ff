import { describe, expect, it, vi } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { RpcRefusedError } from "../../../src/base/http/rpcClient.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { Checkpoint } from "../../../src/opstack/chain/checkpoint.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { ProblemError } from "../../../src/sdk/errors.ts";
import { World, type NodeSet } from "./world.ts";

/** Two sequencers, which need each other's signature, and a follower. */
async function runningChain(): Promise<{ world: World; a: NodeSet; b: NodeSet; follower: NodeSet }> {
  const world = new World();
  const [a, b] = [world.add("a"), world.add("b")];
  world.begin();
  const follower = world.add("follower", { isSequencer: false });
  void follower.start();
  await world.run(10);
  expect(world.sets.map(problemsOf)).toEqual(["", "", ""]);
  return { world, a, b, follower };
}

function problemsOf({ session }: NodeSet): string {
  return expectPresent(session, "a session").problems.join("; ");
}

describe("a sidecar names what is failing, until it works again", () => {
  it("another checker", async () => {
    const { world, a, b } = await runningChain();
    b.isCut = true;
    await world.run(10);
    expect(problemsOf(a)).toContain("getting the signature of b is failing: http://b: no answer");
    b.isCut = false;
    await world.run(20);
    expect(problemsOf(a)).toBe("");
  });

  it("Crema, if it makes no blocks", async () => {
    const { world, follower } = await runningChain();
    world.ledger.isDown = true;
    await world.run(35);
    expect(problemsOf(follower)).toContain("Crema has stalled");
    world.ledger.isDown = false;
    await world.run(5);
    expect(problemsOf(follower)).toBe("");
  });

  it("a check that reaches no verdict", async () => {
    const { world, a, follower } = await runningChain();
    const unknown = { kind: "unknown", reason: "the execution client is syncing" } as const;
    const spy = vi.spyOn(follower.execution, "check").mockResolvedValue(unknown);
    await world.run(10);
    expect(problemsOf(follower)).toMatch(/^checking confirmed blocks is failing: .* is syncing$/);
    spy.mockRestore();
    vi.spyOn(a.execution, "check").mockResolvedValue(unknown);
    await world.run(20);
    expect(problemsOf(follower)).toBe("");
    expect(problemsOf(a)).toMatch(/confirming op-node's block is failing: .* is syncing/);
  });

  it("an op-node without its admin interface", async () => {
    const { world, a, follower } = await runningChain();
    const refusal = new RpcRefusedError("admin", -32_601, "the method does not exist", undefined);
    vi.spyOn(a.opNode, "isSequencing").mockRejectedValue(refusal);
    vi.spyOn(follower.opNode, "post").mockRejectedValue(refusal);
    await world.run(10);
    expect(problemsOf(a)).toMatch(/op-node's sequencer is failing: .*does not exist/);
    expect(problemsOf(follower)).toMatch(/^delivering confirmed blocks to op-node is failing: .*does not exist/);
  });
});

it("a sidecar drops a checkpoint whose block Crema has pruned", async () => {
  const { world, follower } = await runningChain();
  const { state } = expectPresent(follower.session, "a session").confirmed;
  follower.kill();
  await world.run(5);
  let checkpoint: Checkpoint | undefined = { state, height: Height(1n), block: ZERO_HASH };
  const client = world.ledger.client.bind(world.ledger);
  vi.spyOn(world.ledger, "client").mockImplementation((...values) => {
    const real = client(...values);
    const follow: typeof real.follow = (namespace, options) => {
      if (options?.from !== 1n) return real.follow(namespace, options);
      const problem = { type: "", title: "", status: 410, code: "pruned", detail: "", values: {} } as const;
      throw new ProblemError("http://node", problem, {}, undefined);
    };
    return { ...real, follow };
  });
  follower.checkpoints = {
    newestNotAbove: () => checkpoint,
    take: () => Promise.resolve(),
    clear: () => Promise.resolve(void (checkpoint = undefined)),
  };
  void follower.start();
  await world.run(10);
  expect(checkpoint).toBeUndefined();
  expect(follower.opNode.head.number).toBeGreaterThan(state.head.number + 5n);
});
