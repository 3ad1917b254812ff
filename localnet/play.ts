import { systemClock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { stakeTableAt } from "../src/l1/contracts.ts";
import { runDemoChain } from "./opStack/demo.ts";
import { StartError } from "./options.ts";
import { createReport, type Report } from "./report.ts";
import { addValidator, killAndRestart, summarize, until, type Scene } from "./scenario.ts";
import { runSwaps } from "./swaps/demo.ts";
import type { Market } from "./swaps/market.ts";
import { describeFirstSteps, payRewards, prepareStakingDemo } from "./visitors.ts";

/** The number of proofs to check on L1 concurrently. */
const CHECKS_AT_ONCE = 8;
/** The relayer has nothing to post before the first block, and its start would delay that. It waits at most this long. */
const RELAYER_WAIT_MS = 5_000;

/** Runs the demo on a network that is up, and returns its report. Without `--blocks`, it never ends by itself. */
export async function play(scene: Scene, market: Market | undefined): Promise<Report> {
  const { rollups, chain, checkpoints, signal, options, progress, network } = scene;
  const background = [...rollups.map((rollup) => rollup.run(signal)), chain.run(signal), checkpoints.run(signal)];
  if (options.blocks === undefined && options.geth === undefined) background.push(payRewards(network, signal));
  const failed = Promise.all(background).then(() => new Promise<never>(() => undefined));
  const acts = async (): Promise<Report> => {
    progress.step("waiting for the next block");
    const hasBlock = (): boolean => chain.finalityMs.length > 0;
    const relayAtMs = systemClock.monotonicMs() + RELAYER_WAIT_MS;
    await until(scene, "the first block is final", () => hasBlock() || systemClock.monotonicMs() >= relayAtMs);
    if (network.relayer.process() === undefined) network.relayer.start();
    await until(scene, "the first block is final", hasBlock);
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
  progress.note(`Clients and commands find this network through ${network.layout.networkFile}`);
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
