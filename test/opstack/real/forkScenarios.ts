import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { parseEther, Wallet } from "ethers";
import { z } from "zod";

import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import { readSidecarStatus } from "../../../src/opstack/statusDocument.ts";
import { until } from "../../support/until.ts";
import { emitUpdates, everyUpdate, hasEveryUpdate } from "./configUpdates.ts";
import { deposit } from "./deposits.ts";
import { startEngine } from "./engine.ts";
import { forgesDeposit } from "./lies.ts";
import { FORK_GAP_MS_MAX, type During, type Scenario } from "./scenario.ts";
import { balanceOf, relink, settled } from "./steps.ts";
import { blocks, type Stage } from "./world.ts";

/** The pause before Karst leaves time to restart two sets. Lagoon comes while the config updates arrive. */
const AFTER_SECONDS = { holocene: 20, isthmus: 26, jovian: 40, karst: 85, lagoon: 110 };
/** The gap is measured from this many blocks before a fork until as many after it. */
const MARGIN_BLOCKS = 3;
const WAIT_MS = 120_000;

const statusSchema = z.object({
  status: z.string(),
  forks: z.array(z.object({ fork: z.string(), outlook: z.string() })),
});

function statusOf({ sidecarUrl }: ChainSet): Promise<z.output<typeof statusSchema>> {
  return readSidecarStatus({ url: sidecarUrl, timeoutMs: 5_000, fetch }, statusSchema);
}

async function expectOutlook(set: ChainSet, fork: string, expected: string): Promise<void> {
  const { forks } = await statusOf(set);
  const outlook = forks.find((notice) => notice.fork === fork)?.outlook;
  if (outlook !== expected) throw new Error(`${set.name} says that ${fork} is ${String(outlook)}, not ${expected}`);
}

/** Measures the gaps around a fork. A block's number is its age in seconds. */
async function cross(stage: Stage, during: During, fork: keyof typeof AFTER_SECONDS): Promise<void> {
  const head = (): number => stage.reader.newest()?.number ?? 0;
  const first = AFTER_SECONDS[fork];
  if (head() >= first - 1) throw new Error(`${fork} activated before the sets were ready for it`);
  await until(`${fork} is near`, () => head() >= first - MARGIN_BLOCKS, WAIT_MS);
  await during(async () => {
    await until(`${fork} has activated`, () => head() >= first + MARGIN_BLOCKS, 30_000);
  });
  const seenMs = (number: number): number => stage.reader.blocks.get(number)?.seenMs ?? NaN;
  const gaps = [first, first + 1, first + 2].map((number) => Math.round(seenMs(number) - seenMs(number - 1)));
  stage.say(`${fork}: its first three blocks came after ${gaps.join(", ")} ms`);
}

/** The guide's setup for a checker that builds reference blocks, but never submits them. */
async function buildReferences(set: ChainSet, sequencer: ChainSet): Promise<void> {
  const flags = sequencer.services.node.process()?.spec.args ?? [];
  const depth = flags[flags.indexOf("--sequencer.l1-confs") + 1] ?? "0";
  set.links.nodeFlags = [
    ...set.links.nodeFlags,
    ...["--sequencer.enabled", "--sequencer.l1-confs", depth],
    ...["--conductor.enabled", "--conductor.rpc", set.sidecarUrl, "--conductor.rpc-timeout", "25s"],
  ];
  set.links.sidecar = { ...set.links.sidecar, referenceOnly: "true" };
  await relink(set, set.engineUrl);
  await until(`${set.name} builds`, async () => (await set.node.call("admin_sequencerActive", [])) === true, WAIT_MS);
}

async function unknownFork(stage: Stage, during: During): Promise<void> {
  const { chain, follower, l1 } = stage;
  const [survivor, absentee] = chain.sets;
  if (survivor === undefined || absentee === undefined) throw new Error("expected two sequencers");
  const [accomplice, depositor] = [Wallet.createRandom().address, Wallet.createRandom().address];
  const { hears } = forgesDeposit(accomplice, parseEther("1000000"));
  let isLying = false;
  const engine = await startEngine(survivor.engineUrl, {
    hears: (method, params) => (isLying ? (hears?.(method, params) ?? params) : params),
  });
  stage.atEnd(() => engine.close());

  // The two sequencers sign Jovian's first blocks. The follower has no reference, and must still follow.
  await blocks(stage, 1, WAIT_MS);
  await expectOutlook(survivor, "karst", "carried");
  await expectOutlook(follower, "karst", "needs-reference");
  await cross(stage, during, "jovian");

  // From here on, every block needs the follower's signature.
  await Promise.all([buildReferences(follower, absentee), relink(survivor, engine.url)]);
  await settled(stage);
  await expectOutlook(follower, "karst", "carried");
  stage.targets = [survivor];
  await absentee.kill();
  await until("the last sequencer takes over", () => stage.active() === survivor);
  await cross(stage, during, "karst");
  await during(async () => {
    await Promise.all([
      deposit(l1, depositor, parseEther("1")).then(() => emitUpdates(l1, everyUpdate(chain.spec.batcher))),
      cross(stage, (act) => act(), "lagoon"),
    ]);
    await until("every config update has arrived", () => hasEveryUpdate(follower), WAIT_MS);
  });
  if ((await balanceOf(follower, depositor)) === 0n) throw new Error("the deposit did not arrive");
  if (stage.active() !== survivor) throw new Error("a reference block was submitted");

  // With no honest sequencer to overtake it, the forged block has to be refused.
  isLying = true;
  const log = survivor.sidecar?.process()?.spec.logFile ?? "";
  await until("the forged deposit is refused", () => readFileSync(log, "utf8").includes("DERIVE-4"));

  // This set reads two forks long after they activated.
  await absentee.start();
  await until("an honest sequencer takes over", () => stage.active() === absentee, WAIT_MS);
  await blocks(stage, 3);
  isLying = false;
  for (const set of chain.sets) {
    if ((await balanceOf(set, accomplice)) > 0n) throw new Error("the forged deposit was confirmed");
    const { status } = await statusOf(set);
    if (status.startsWith("Halted")) throw new Error(`${set.name}: ${status}`);
  }
}

/** Forks that the sidecar does not know. */
export const FORK_SCENARIOS: readonly Scenario[] = [
  {
    name: "unknown-fork",
    what: "Jovian, Karst and Lagoon activate although no sidecar knows them; then config updates, and a forged deposit",
    gapMsMax: FORK_GAP_MS_MAX,
    chain: {
      forks: { afterSeconds: AFTER_SECONDS, newest: "lagoon" },
      configure: (set) => {
        // op-node refuses to schedule Lagoon without a dependency set. This one has only the chain itself.
        const file = join(dirname(set.rollupFile), "dependencies.json");
        writeFileSync(file, JSON.stringify({ dependencies: { [parseInt(set.name, 10)]: {} } }));
        set.links.nodeFlags = ["--interop.dependency-set", file];
        set.links.sidecar = { unknownForks: "jovian,karst" };
      },
    },
    run: unknownFork,
  },
];
