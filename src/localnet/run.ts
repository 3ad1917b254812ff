import { rmSync } from "node:fs";

import { stakeTableAt } from "../l1/contracts.ts";
import { NamespaceId } from "../protocol/scalars.ts";
import { sleep, systemClock } from "../runtime/clock.ts";
import { messageOf } from "../runtime/errors.ts";
import { createLayout } from "./layout.ts";
import { EPOCH_BLOCKS, SHORT_EPOCH_BLOCKS } from "./localCluster.ts";
import { bringUp } from "./network.ts";
import { DEMO_CHAIN_ID, runDemoChain } from "./opStack/demo.ts";
import { StartError, type StartOptions } from "./options.ts";
import { createProcesses, describeExit, type Managed } from "./processes.ts";
import { createProgress, type Progress } from "./progress.ts";
import { createReport, type Report } from "./report.ts";
import { runSwaps } from "./swaps/demo.ts";
import { MARKET_EPOCH_BLOCKS, openMarket, type Market } from "./swaps/market.ts";
import { createScene, addValidator, killAndRestart, NAMESPACES, summarize, until, type Scene } from "./scenario.ts";
import { describeFirstSteps, payRewards, prepareStakingDemo } from "./visitors.ts";

/** The run was interrupted by a signal. */
class Interrupted extends Error {
  override readonly name = "Interrupted";
}

/** The number of proofs to check on L1 concurrently. */
const CHECKS_AT_ONCE = 8;
/** The delay before restarting a process that the user killed. */
export const RESTART_DELAY_MS = 5_000;
/** The conventional exit code after Ctrl-C. */
const EXIT_INTERRUPTED = 130;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** The result of a run. */
export interface Outcome {
  readonly exitCode: number;
  readonly report?: Report;
  readonly failure?: string;
}

/**
 * Runs the network, then stops every process that it started, whatever the outcome. A temporary data directory is
 * removed if the run succeeded.
 */
export async function runLocalNetwork(options: StartOptions): Promise<Outcome> {
  const progress = createProgress(options.json);
  const processes = createProcesses();
  const control = new AbortController();
  const ignoreSignals = watchSignals(control, progress);
  let isUp = false;
  processes.onUnexpectedExit((ended) => {
    if (isUp && (options.blocks === undefined || wasKilled(ended))) void restartLater(ended, progress, control.signal);
    else control.abort(new StartError(describeExit(ended)));
  });
  const timeout = limitTime(options, control);
  const layout = createLayout(options.dataDir);
  let outcome: Outcome;
  try {
    const epochLength = epochLengthFor(options);
    const signal = control.signal;
    const leasedNamespaces = namespacesOf(options);
    const common = { options, layout, epochLength, processes, progress, signal, leasedNamespaces };
    const market = options.hasSwaps === true ? await orAborted(openMarket(common), signal) : undefined;
    const network = market?.network ?? (await orAborted(bringUp(common), signal));
    isUp = true;
    const scene = await createScene({ network, processes, progress, options, signal });
    const report = await orAborted(play(scene, market), signal);
    outcome = { exitCode: 0, report };
  } catch (error) {
    outcome = outcomeOf(error, options);
  }
  timeout();
  control.abort();
  progress.step("stopping all processes");
  const killed = await processes.stopAll();
  ignoreSignals();
  progress.end();
  if (killed.length > 0 && outcome.exitCode === 0) {
    outcome = { exitCode: 1, failure: `${killed.join(", ")} did not exit after SIGTERM` };
  }
  if (outcome.exitCode === 0 && options.dataDir === undefined) {
    rmSync(layout.dataDir, { recursive: true, force: true });
  }
  return outcome;
}

/** Returns whether the process was stopped or killed, as opposed to crashing. */
function wasKilled({ exit }: Managed): boolean {
  const how = exit();
  return how?.code === 0 || how?.signal === "SIGKILL" || how?.signal === "SIGTERM";
}

/** Restarts a process after a delay, so that the user can watch the network carry on and the process rejoin. */
async function restartLater(ended: Managed, progress: Progress, signal: AbortSignal): Promise<void> {
  const { name } = ended.spec;
  const what = wasKilled(ended) ? `${name} was killed` : describeExit(ended);
  progress.note(`${what}. Restarting it in ${String(RESTART_DELAY_MS / 1_000)} seconds.`);
  await sleep(systemClock, RESTART_DELAY_MS);
  if (signal.aborted) return;
  try {
    ended.restart();
    progress.event("restart", `${name} restarted (process ${String(ended.pid)})`);
  } catch (error) {
    progress.event("restart", messageOf(error));
  }
}

function epochLengthFor({ blocks, hasSwaps }: StartOptions): number {
  if (hasSwaps === true) return MARKET_EPOCH_BLOCKS;
  return blocks === undefined ? EPOCH_BLOCKS : SHORT_EPOCH_BLOCKS;
}

function namespacesOf({ opStack, hasRollups }: StartOptions): readonly NamespaceId[] {
  if (opStack !== undefined) return [NamespaceId(BigInt(DEMO_CHAIN_ID))];
  return hasRollups === false ? [] : NAMESPACES;
}

function outcomeOf(error: unknown, options: StartOptions): Outcome {
  // Without `--blocks`, Ctrl-C is the normal way to stop the network.
  if (error instanceof Interrupted) {
    return options.blocks === undefined
      ? { exitCode: 0 }
      : { exitCode: EXIT_INTERRUPTED, failure: "interrupted before reaching the requested number of blocks" };
  }
  return { exitCode: 1, failure: messageOf(error) };
}

/** Aborts `control` on a termination signal. Returns a function that removes the handlers. */
function watchSignals(control: AbortController, progress: Progress): () => void {
  let count = 0;
  const end = (name: NodeJS.Signals): void => {
    count += 1;
    // Exit immediately on the third signal. The reaper kills the children.
    if (count > 2) process.exit(EXIT_INTERRUPTED);
    progress.step(`stopping after ${name}`);
    control.abort(new Interrupted(name));
  };
  for (const name of SIGNALS) process.on(name, end);
  return () => {
    for (const name of SIGNALS) process.off(name, end);
  };
}

function limitTime(options: StartOptions, control: AbortController): () => void {
  if (options.blocks === undefined) return () => undefined;
  return systemClock.setTimer(options.timeoutSeconds * 1_000, () => {
    control.abort(new StartError(`timed out after ${String(options.timeoutSeconds)} s`));
  });
}

/** Resolves with `work`, or rejects with the abort reason if `signal` aborts first. */
async function orAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = new Promise<never>((_resolve, reject) => {
    const fail = (): void => {
      const reason: unknown = signal.reason;
      reject(reason instanceof Error ? reason : new StartError("stopped"));
    };
    if (signal.aborted) fail();
    else signal.addEventListener("abort", fail, { once: true });
  });
  // Abandoned work may still fail while its processes shut down, which is expected.
  work.catch(() => undefined);
  return Promise.race([work, aborted]);
}

async function play(scene: Scene, market: Market | undefined): Promise<Report> {
  const { rollups, chain, checkpoints, signal, options, progress, network } = scene;
  const background = [...rollups.map((rollup) => rollup.run(signal)), chain.run(signal), checkpoints.run(signal)];
  if (options.blocks === undefined && options.geth === undefined) background.push(payRewards(network, signal));
  const failed = Promise.all(background).then(() => new Promise<never>(() => undefined));
  const acts = async (): Promise<Report> => {
    progress.step("waiting for the next block");
    await until(scene, "the first block is final", () => chain.finalityMs.length > 0);
    // The monotonic clock starts at zero when the process starts.
    const firstBlockMs = systemClock.monotonicMs();
    progress.event(
      "relayer",
      `the relayer posts to L1 from ${network.relayer.address} (process ${String(network.relayer.process()?.pid)})`,
    );
    if (options.blocks === undefined) await runInteractively(scene, market);
    const blocks = BigInt(options.blocks ?? 0);
    const joining = options.hasJoining === false ? [] : [addValidator(scene)];
    await Promise.all([...joining, ...(options.chaos ? [killAndRestart(scene)] : [])]);
    await until(scene, `block ${String(blocks)} is final`, () => chain.height() >= blocks);
    for (const rollup of rollups) rollup.stopTraffic();
    const confirmed = await confirmAll(scene);
    await until(scene, `block ${String(blocks)} is on L1`, () => checkpoints.height() >= blocks);
    const l1Client = await network.chain.clientVersion();
    progress.step("done");
    return createReport(scene, l1Client, confirmed, firstBlockMs);
  };
  return Promise.race([acts(), failed]);
}

/** Runs the network until it is interrupted. Prints things to try, and adds another validator. */
async function runInteractively(scene: Scene, market: Market | undefined): Promise<never> {
  const { network, progress, options, signal } = scene;
  const { geth, opStack, hasJoining, unbondingSeconds } = options;
  progress.step();
  // An OP Stack chain prints its own blocks, so it needs no summary.
  if (opStack === undefined) void summarize(scene);
  const page = `The page is at ${network.validators[0]?.apiUrl ?? ""}/`;
  // The user may have just killed L1. Report a failed step and keep the network running.
  const attempt = async (act: () => Promise<void>): Promise<void> => {
    await act().catch((error: unknown) => {
      if (!signal.aborted) progress.event("failed", messageOf(error));
    });
  };
  if (geth === undefined) {
    progress.note(describeFirstSteps(network));
    await attempt(async () => {
      await prepareStakingDemo(network, unbondingSeconds);
      const seconds = await stakeTableAt(network.book.stakeTable, network.l1.provider).UNBONDING();
      progress.note(`Unstaking takes ${String(seconds)} seconds here, and validators get rewards every few seconds.`);
    });
    progress.note(`${page}: watch the network, and try staking with its development wallet.`);
  } else progress.note(`${page}: watch the network.`);
  await attempt(() => proveOneEach(scene));
  const isJoining = hasJoining !== false && network.validators.length === options.validators;
  if (isJoining) await attempt(() => addValidator(scene));
  if (opStack !== undefined) await runDemoChain(scene, opStack);
  if (market !== undefined) await runSwaps(market, scene);
  progress.note(`The network is running. Press Ctrl-C to stop all of its processes. ${page}.`);
  return new Promise<never>(() => undefined);
}

/** Proves one transaction from each rollup in an L1 transaction. */
async function proveOneEach(scene: Scene): Promise<void> {
  const { rollups, checkpoints, prover, progress } = scene;
  for (const rollup of rollups) {
    const onL1 = () =>
      [...rollup.transactions.values()].find(
        ({ heights: [height] }) => height !== undefined && height <= checkpoints.height(),
      );
    await until(
      scene,
      `a transaction from ${rollup.name} is covered by a checkpoint on L1`,
      () => onL1() !== undefined,
    );
    const transaction = onL1();
    if (transaction === undefined) throw new StartError(`${rollup.name} has no transaction below a checkpoint`);
    const gas = await prover.prove(rollup, transaction);
    progress.event(
      "proof",
      `${rollup.name}: ${String(transaction.hash)} in block ${String(transaction.heights[0])} confirmed on L1 for ${String(gas)} gas`,
    );
  }
}

/** Checks that every submitted transaction appears exactly once in the chain and can be proven on L1. */
async function confirmAll(scene: Scene): Promise<number> {
  const { rollups, checkpoints, chain, prover, progress } = scene;
  await proveOneEach(scene);
  for (const rollup of rollups) {
    const all = [...rollup.transactions.values()];
    await until(scene, `all of ${rollup.name} is final`, () => all.every(({ heights }) => heights.length > 0));
    const last = all.reduce((top, { heights: [height] }) => (height !== undefined && height > top ? height : top), 0n);
    await until(scene, `block ${String(last)} is on L1`, () => checkpoints.height() >= last);
    await inParallel(CHECKS_AT_ONCE, all, (transaction) => prover.check(rollup, transaction));
    progress.event("proof", `${rollup.name}: all ${String(all.length)} transactions confirmed on L1`);
  }
  // A duplicate could be in any later block, so read up to the latest block before checking.
  const end = chain.height();
  for (const rollup of rollups) {
    await until(scene, `${rollup.name} has read block ${String(end)}`, () => rollup.height() >= end);
    for (const { hash, heights } of rollup.transactions.values()) {
      if (heights.length !== 1)
        throw new StartError(
          `${rollup.name}: ${String(hash)} appears in ${String(heights.length)} places: ${heights.join(", ")}`,
        );
    }
  }
  return rollups.reduce((sum, rollup) => sum + rollup.transactions.size, 0);
}

/** Calls `act` for every item, with at most `width` calls in flight. */
async function inParallel<T>(width: number, items: readonly T[], act: (item: T) => Promise<void>): Promise<void> {
  const waiting = [...items];
  const work = async (): Promise<void> => {
    for (let item = waiting.shift(); item !== undefined; item = waiting.shift()) await act(item);
  };
  await Promise.all(Array.from({ length: width }, work));
}
