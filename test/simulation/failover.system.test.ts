import { describe, expect, it } from "vitest";

import { checkAgreement } from "./checkers/agreement.ts";
import { checkGrounds } from "./checkers/grounds.ts";
import { checkSlashable } from "./checkers/slashable.ts";
import { below } from "./faults.ts";
import type { Machine } from "./machine.ts";
import { CALM } from "./network.ts";
import { SignerHost } from "./signerHost.ts";
import { World } from "./world.ts";

const equal = { weights: [65_535n], isHonest: true };
const EVERYBODY = new Set([0, 1, 2, 3, 4]);
/** The standby must take over within this time. */
const MOMENT_MS = 1_000;

interface Pair {
  readonly world: World;
  readonly signer: SignerHost;
  readonly nodes: readonly [Machine, Machine];
  /** The number of votes that the validator has signed. */
  readonly votes: () => number;
}

/** Four validators. The first one has two nodes, and a signer that both use. */
function pairOfNodes(seed: bigint): Pair {
  const world = new World({ seed, validators: [equal, equal, equal, equal], twins: [0] });
  const signer = new SignerHost(world, 0);
  const [first, , , , second] = world.machines;
  if (first === undefined || second === undefined) throw new Error("the world has five machines");
  for (const node of [first, second]) {
    node.remoteKeys = (clock) => signer.keysFor(clock);
    node.disk.onPayload = (block) => {
      const kept = `0 ${block}`;
      if (!world.trace.kept.has(kept)) world.trace.kept.set(kept, world.trace.signed.length);
    };
  }
  signer.start();
  const votes = (): number => world.trace.signed.filter(({ machine }) => machine === 0).length;
  return { world, signer, nodes: [first, second], votes };
}

function kill({ signer }: Pair, node: Machine): void {
  const { clock } = node;
  node.crash();
  signer.hangUp(clock);
}

function expectSound({ world: { trace, l1 } }: Pair): void {
  expect(trace.fatal).toEqual([]);
  expect(checkSlashable(trace, EVERYBODY)).toEqual([]);
  expect(checkAgreement(trace, EVERYBODY)).toEqual([]);
  expect(checkGrounds(trace, { committees: l1.committees, honest: EVERYBODY })).toEqual([]);
}

describe("two nodes with one signer", () => {
  it("SIGN-10: the standby votes soon after the active node is killed, and the two swap roles", async () => {
    const pair = pairOfNodes(1n);
    const { world, nodes, votes } = pair;
    world.start();
    await world.run(3_000);
    for (const killed of nodes) {
      expect(nodes.every(({ isUp }) => isUp)).toBe(true);
      kill(pair, killed);
      const before = votes();
      await world.run(world.scheduler.nowMs + MOMENT_MS, () => votes() > before + 2);
      expect(votes()).toBeGreaterThan(before + 2);
      killed.restart();
      await world.run(world.scheduler.nowMs + MOMENT_MS);
    }
    expectSound(pair);
  });

  it("SIGN-10: the standby also takes over if the active node loses power or its connection to the signer", async () => {
    const pair = pairOfNodes(2n);
    const { world, signer, nodes, votes } = pair;
    world.start();
    await world.run(3_000);
    const [first, second] = nodes;
    if (first.clock !== undefined) signer.unplugged.add(first.clock);
    await world.run(world.scheduler.nowMs + 4_500);
    const before = votes();
    await world.run(world.scheduler.nowMs + MOMENT_MS, () => votes() > before + 2);
    expect(votes()).toBeGreaterThan(before + 2);
    signer.unplugged.clear();
    second.crash();
    await world.run(world.scheduler.nowMs + 4_500);
    const again = votes();
    await world.run(world.scheduler.nowMs + MOMENT_MS, () => votes() > again + 2);
    expect(votes()).toBeGreaterThan(again + 2);
    expectSound(pair);
  });

  it(
    "SIGN-1, SIGN-10: votes never conflict and the chain continues, whatever is killed or disconnected",
    { timeout: 120_000 },
    async () => {
      for (let seed = 1n; seed <= 2n; seed++) {
        const pair = pairOfNodes(seed);
        const { world, signer, nodes, votes } = pair;
        const random = world.random("failover");
        world.start();
        const end = 9_000;
        for (let at = 2_000; at < end; at += 300 + below(random, 1_500)) {
          const node = nodes[below(random, 2)] ?? nodes[0];
          const fault = below(random, 5);
          world.scheduler.at(at, () => {
            const { clock } = node;
            const back = Math.min(end, at + below(random, 4_000));
            if (fault < 2 && node.isUp) {
              if (fault === 0) kill(pair, node);
              else node.crash();
              world.scheduler.at(back, () => {
                node.restart();
              });
            } else if (fault === 2 && clock !== undefined) {
              signer.unplugged.add(clock);
              world.scheduler.at(back, () => signer.unplugged.delete(clock));
            } else if (fault === 3 && signer.isUp) {
              signer.crash();
              world.scheduler.after(below(random, 2_000), () => {
                signer.start();
              });
            } else {
              world.network.conditions = { delayMinMs: 1, delayMaxMs: 300, loss: 0.2, duplication: 0.2 };
              world.scheduler.at(back, () => (world.network.conditions = CALM));
            }
          });
        }
        await world.run(end + 5_000);
        const [height, before] = [world.heights[1] ?? 0n, votes()];
        await world.run(end + 9_000);
        expect(world.heights[1], `seed ${String(seed)}`).toBeGreaterThan(height + 5n);
        expect(votes(), `seed ${String(seed)}`).toBeGreaterThan(before + 5);
        expectSound(pair);
      }
    },
  );
});
