import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";

import { keccak256 } from "ethers";

import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import { freePorts } from "../../../localnet/ports.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { parseSubblock } from "../../../src/opstack/flashblocks/subblock.ts";
import { followUpstream } from "../../../src/opstack/flashblocks/upstream.ts";
import { until } from "../../support/until.ts";
import { startFlashblocksBuilder, type FlashblocksBuilder } from "./flashblocksBuilder.ts";
import type { During, Scenario } from "./scenario.ts";
import { killActive, relink, settled } from "./steps.ts";
import { blocks, type Stage } from "./world.ts";

/** The subblocks of one block, as a proxy gets them from one sidecar. */
interface Streamed {
  readonly from: ChainSet;
  readonly number: number;
  /** Hashes. */
  readonly transactions: string[];
  count: number;
}

interface Streams {
  readonly builders: ReadonlyMap<ChainSet, FlashblocksBuilder>;
  /** What a proxy sees that is connected to all sequencers' sidecars. */
  readonly streamed: readonly Streamed[];
  readonly faults: readonly string[];
}

/** Four times a standby's delay, and half of its default wait for a live stream. */
const LATE_MS = 1_000;

const flashblocks: Scenario = {
  name: "flashblocks",
  what: "both sequencers stream subblocks; the one with the turn is late, then never delivers, then is killed",
  chain: {},
  // A block time, the standby's delay and its wait of 2 s, and the confirmation.
  gapMsMax: 6_000,
  run: async (stage, during) => {
    const control = new AbortController();
    const builders = new Map<ChainSet, FlashblocksBuilder>();
    try {
      const streams = await startStreams(stage, builders, control.signal);
      await during(() => steady(stage, streams));
      await during(() => late(stage, streams));
      await during(() => neverDelivered(stage, streams));
      await settled(stage);
      await killed(stage, streams, during);
      await during(() => steady(stage, streams));
      assert.deepEqual(streams.faults, []);
    } finally {
      control.abort();
      await stopStreams(builders);
    }
  },
};

async function startStreams(
  stage: Stage,
  builders: Map<ChainSet, FlashblocksBuilder>,
  signal: AbortSignal,
): Promise<Streams> {
  const streamed: Streamed[] = [];
  const faults: string[] = [];
  const take = (from: ChainSet, message: Buffer): void => {
    const { base, index, transactions } = parseSubblock(message);
    if (base !== undefined) {
      const number = Number(base.number);
      if (streamed.some((other) => other.number === number && other.from !== from)) {
        faults.push(`two sidecars have relayed block ${String(number)}`);
      }
      streamed.push({ from, number, transactions: [], count: 0 });
    }
    // The proxy may have connected in the middle of a block.
    const block = streamed.findLast((other) => other.from === from);
    if (block?.count !== index) return;
    block.count += 1;
    block.transactions.push(...transactions.map(keccak256));
  };
  const ignore = (): void => undefined;
  await blocks(stage, 2);
  for (const set of stage.targets) {
    const builder = await startFlashblocksBuilder(set);
    builders.set(set, builder);
    const port = String((await freePorts(1))[0]);
    set.links.sidecar = { flashblocksUrl: builder.streamUrl, flashblocksPort: port };
    const proxy = {
      url: `ws://127.0.0.1:${port}/ws`,
      clock: systemClock,
      opened: ignore,
      answered: ignore,
      lost: ignore,
    };
    void followUpstream({ ...proxy, received: (message) => take(set, message) }, signal);
    await relink(set, builder.engineUrl);
    await settled(stage);
  }
  await caughtUp(stage, streamed);
  return { builders, streamed, faults };
}

/** The runner expects the chain to go on, so one sequencer after the other returns to its execution client. */
async function stopStreams(builders: ReadonlyMap<ChainSet, FlashblocksBuilder>): Promise<void> {
  for (const [set, builder] of builders) {
    set.links.sidecar = {};
    await relink(set, set.engineUrl).finally(() => builder.close());
  }
}

/** Waits until blocks are on time, and the proxy gets them. */
async function caughtUp(stage: Stage, streamed: readonly Streamed[]): Promise<void> {
  await until("the proxy gets whole blocks", () => {
    const newest = stage.reader.newest()?.number;
    return streamed.some(({ number, count }) => number === newest && count >= 3);
  });
}

/** Lets some blocks pass, and requires that each was streamed by the sequencer with the turn, and confirmed as streamed. */
async function expectKept(stage: Stage, { streamed }: Streams, count: number): Promise<readonly Streamed[]> {
  const active = stage.active();
  const first = (stage.reader.newest()?.number ?? 0) + 2;
  await blocks(stage, count + 1);
  return Array.from({ length: count }, (_, offset) => {
    const number = first + offset;
    const block = streamed.findLast((other) => other.number === number);
    assert(block?.from === active, `${active.name} has not relayed block ${String(number)}`);
    const confirmed = stage.reader.blocks.get(number)?.transactions;
    assert.deepEqual(block.transactions, confirmed, `block ${String(number)} differs from its subblocks`);
    return block;
  });
}

async function steady(stage: Stage, streams: Streams): Promise<void> {
  await caughtUp(stage, streams.streamed);
  const standby = builderOf(streams, stage.standby());
  const sent = standby.sent;
  const kept = await expectKept(stage, streams, 6);
  assert(standby.sent > sent, "the standby has no stream to hold back");
  assert(
    kept.some(({ transactions }) => transactions.length > 1),
    "no subblock had a user's transaction",
  );
}

async function late(stage: Stage, streams: Streams): Promise<void> {
  const [active, standby] = [stage.active(), stage.standby()];
  const builder = builderOf(streams, active);
  const before = await waitsOf(standby, "settled");
  let calls = 0;
  builder.beforeSealing = () => delay(++calls === 3 ? LATE_MS : 0);
  await expectKept(stage, streams, 5);
  assert(stage.active() === active, "the standby has overtaken a live stream");
  assert((await waitsOf(standby, "settled")) > before, "the standby did not have to wait");
}

async function neverDelivered(stage: Stage, streams: Streams): Promise<void> {
  const [active, standby] = [stage.active(), stage.standby()];
  const builder = builderOf(streams, active);
  const before = await waitsOf(standby, "expired");
  const takeover = until("the standby takes over", () => stage.active() === standby, 10_000);
  // An error, unlike a late block, leaves the execution client alone while op-node takes the standby's block.
  builder.beforeSealing = () => takeover.then(() => Promise.reject(new Error("no block")));
  await takeover.finally(() => (builder.beforeSealing = () => Promise.resolve()));
  assert.equal(await waitsOf(standby, "expired"), before + 1, "the standby did not wait for as long as it may");
  await until(
    "the void subblocks are counted",
    async () => (await valueOf(active, 'blocks_total{result="voided"}')) > 0,
    5_000,
  );
  await expectKept(stage, streams, 2);
}

async function killed(stage: Stage, streams: Streams, during: During): Promise<void> {
  await caughtUp(stage, streams.streamed);
  const standby = stage.standby();
  const before = await waitsOf(standby, "expired");
  await killActive(stage, during);
  assert(stage.active() === standby, "the standby has not taken over");
  assert.equal(await waitsOf(standby, "expired"), before, "the standby has waited for a dead sequencer");
}

function builderOf({ builders }: Streams, set: ChainSet): FlashblocksBuilder {
  const builder = builders.get(set);
  assert(builder !== undefined, `${set.name} has no builder`);
  return builder;
}

function waitsOf(set: ChainSet, result: string): Promise<number> {
  return valueOf(set, `waits_total{result="${result}"}`);
}

async function valueOf({ sidecarUrl }: ChainSet, series: string): Promise<number> {
  const lines = (await (await fetch(`${sidecarUrl}/metrics`)).text()).split("\n");
  const line = lines.find((other) => other.startsWith(`crema_op_flashblocks_${series} `));
  assert(line !== undefined, `there is no metric ${series}`);
  return Number(line.split(" ")[1]);
}

/** Chains that stream Flashblocks. */
export const FLASHBLOCKS_SCENARIOS: readonly Scenario[] = [flashblocks];
