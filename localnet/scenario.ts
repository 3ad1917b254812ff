import { urlBelow } from "../src/base/http/httpAddress.ts";
import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { systemRandom } from "../src/base/runtime/random.ts";
import { lightClientAt } from "../src/l1/contracts.ts";
import type * as Header from "../src/protocol/Header.ts";
import { Height, NamespaceId, type CommitteeId } from "../src/protocol/scalars.ts";
import { lightClientCheckpoints } from "../src/sdk/l1/l1Checkpoints.ts";
import { percentile, watchChain, type ChainWatch } from "./chainWatch.ts";
import { watchCheckpoints, type CheckpointWatch } from "./checkpointWatch.ts";
import { createProver, type L1Prover } from "./l1Proofs.ts";
import type { LocalNetwork } from "./network.ts";
import { StartError, type StartOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import type { Progress } from "./progress.ts";
import { get } from "./ready.ts";
import { untilRelayerReady } from "./relayerProcess.ts";
import { createRollup, type Rollup } from "./rollup.ts";

/** The running network with its demo rollups and watchers. */
export interface Scene {
  readonly network: LocalNetwork;
  readonly processes: Processes;
  readonly progress: Progress;
  readonly options: StartOptions;
  readonly signal: AbortSignal;
  readonly rollups: readonly Rollup[];
  readonly chain: ChainWatch;
  readonly checkpoints: CheckpointWatch;
  readonly prover: L1Prover;
}

const ROLLUPS = [
  { name: "rollup A", namespace: NamespaceId(901_001n) },
  { name: "rollup B", namespace: NamespaceId(901_002n) },
];
/** The namespaces of the demo rollups. */
export const NAMESPACES = ROLLUPS.map(({ namespace }) => namespace);
const USERS = 3;
const USER_REST_MS = 1_000;
const POLL_MS = 100;
const STATUS_TIMEOUT_MS = 60_000;
const SUMMARY_MS = 10_000;
/** How long killed processes stay down. */
const RESTART_DELAY_MS = 1_500;

/** Sets up the rollups and the watchers; nothing runs yet. */
export async function createScene(
  base: Pick<Scene, "network" | "processes" | "progress" | "options" | "signal">,
): Promise<Scene> {
  const { network, progress } = base;
  const { l1, book, isResumed } = network;
  // Skip the blocks and checkpoints from earlier runs.
  const height = Height(isResumed ? await heightOf(network.validators[0]?.apiUrl ?? "") : 0n);
  const l1Number = isResumed ? (await l1.latestBlock()).number : BigInt(book.deployedAtBlock);
  // Without `--blocks`, `summarize` prints a periodic summary instead.
  const isQuiet = base.options.blocks === undefined;
  const rollups = [];
  for (const [index, { name, namespace }] of (base.options.hasRollups === false ? [] : ROLLUPS).entries()) {
    rollups.push(
      createRollup({
        name,
        namespace,
        users: USERS,
        restMs: USER_REST_MS,
        height,
        client: await network.client(index),
        onContent: (height, count) => {
          if (isQuiet) return;
          progress.event(
            "rollup",
            `${name} has ${String(count)} transaction${count === 1 ? "" : "s"} in block ${String(height)}`,
          );
        },
      }),
    );
  }
  const onBlock = (header: Header.Header, finalityMs: number): void => {
    if (isQuiet) return;
    const handover = header.nextCommittee === 0n ? "" : `, hands over to committee ${String(header.nextCommittee)}`;
    progress.event(
      "block",
      `${String(header.height)}  epoch ${String(header.epoch)}  view ${String(header.viewNumber)}  ` +
        `leader ${String(header.proposer)}  final after ${String(finalityMs)} ms${handover}`,
    );
  };
  const chain = watchChain(await network.client(0), onBlock, height, (text) => progress.event("failed", text));
  const checkpoints = watchCheckpoints(l1, book, l1Number, ({ height, l1Number, gas }) => {
    if (isQuiet) return;
    progress.event("checkpoint", `block ${String(height)} on L1 in block ${String(l1Number)} for ${String(gas)} gas`);
  });
  const source = lightClientCheckpoints({ provider: l1.provider, ...book });
  // Funding takes an L1 block, which the first block need not wait for.
  const prover = createProver(await network.client(0), source, network.stakers.fundedWallet(), book);
  return { ...base, rollups, chain, checkpoints, prover };
}

/** Prints a periodic summary of the chain. A line per block would scroll the instructions off the screen. */
export async function summarize({ chain, checkpoints, progress, signal }: Scene): Promise<void> {
  for (;;) {
    const before = chain.height();
    await sleep(systemClock, SUMMARY_MS);
    if (signal.aborted) return;
    const height = chain.height();
    const blocks = Number(height - before);
    const seconds = String(SUMMARY_MS / 1_000);
    const medianMs = String(percentile(chain.finalityMs.slice(-blocks), 0.5));
    const news =
      blocks === 0
        ? `none for ${seconds} seconds`
        : `${String(blocks)} in ${seconds} seconds, each final after about ${medianMs} ms`;
    progress.event("blocks", `${news}; latest block ${String(height)}, checkpoint ${String(checkpoints.height())}`);
  }
}

/** Polls until `holds` returns true. If the run is aborted first, throws an error that mentions `what`. */
export async function until(scene: Scene, what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) {
    if (scene.signal.aborted) throw new StartError(`stopped while waiting until ${what}`);
    await sleep(systemClock, POLL_MS);
  }
}

/** Registers another validator while the network is running, and waits until it has joined the committee. */
export async function addValidator(scene: Scene): Promise<void> {
  const { network, progress } = scene;
  const { stakers } = network;
  const joining = await network.prepareNext();
  const id = await stakers.register(joining.operator, joining.registration);
  progress.event("join", `${joining.name} registered on L1 as validator ${String(id)}`);
  await network.startValidator(joining);
  network.validators.push(joining);
  await stakers.delegate([id]);
  await stakers.takeSeat(joining.operator, id);
  network.save();
  await stakers.rotate();
  const committee = await stakers.newestCommittee();
  progress.event("join", `${joining.name} took a seat in committee ${String(committee)}`);
  const isInstalled = (seen: CommitteeId): boolean => seen >= committee;
  await until(scene, `committee ${String(committee)} finalizes blocks`, () =>
    [...scene.chain.committees].some(isInstalled),
  );
  progress.event(
    "join",
    `committee ${String([...scene.chain.committees].at(-1))} is finalizing blocks, with ${joining.name} as a member`,
  );
  const lightClient = lightClientAt(network.book.lightClient, network.l1.provider);
  await until(
    scene,
    `L1 follows committee ${String(committee)}`,
    async () => (await lightClient.state()).committee >= committee,
  );
}

/** Kills one validator and the relayer with SIGKILL, then restarts both from their data on disk. */
export async function killAndRestart(scene: Scene): Promise<void> {
  const { network, progress } = scene;
  const half = BigInt(Math.floor((scene.options.blocks ?? 0) / 2));
  await until(scene, `block ${String(half)} is final`, () => scene.chain.height() >= half);
  const victim = network.validators[Math.floor(systemRandom.fraction() * scene.options.validators)];
  if (victim?.process === undefined) throw new StartError("there is no validator to kill");
  progress.event("chaos", `kill -9 ${victim.name} and the relayer at height ${String(scene.chain.height())}`);
  await Promise.all([victim.process.kill(), network.relayer.process()?.kill()]);
  const after = scene.chain.height() + 3n;
  await sleep(systemClock, RESTART_DELAY_MS);
  await until(scene, "the other validators make progress", () => scene.chain.height() >= after);
  await network.startValidator(victim);
  network.relayer.start();
  await untilRelayerReady(network.relayer);
  progress.event("chaos", `${victim.name} and the relayer are back at height ${String(scene.chain.height())}`);
  await until(
    scene,
    `${victim.name} caught up`,
    async () => (await heightOf(victim.apiUrl)) + 5n >= scene.chain.height(),
  );
}

/** Returns the latest finalized height that a validator reports. */
export async function heightOf(apiUrl: string): Promise<bigint> {
  const answer = (await get(urlBelow(apiUrl, "/v1/status"), STATUS_TIMEOUT_MS)).json();
  const height = typeof answer === "object" && answer !== null && "height" in answer ? answer.height : undefined;
  if (typeof height !== "string" && typeof height !== "number") throw new StartError(`${apiUrl} reports no height`);
  return BigInt(height);
}
