import { rmSync } from "node:fs";

import { exitNow } from "../src/base/program/exit.ts";
import { onSignals, TERMINAL_SIGNALS } from "../src/base/program/signals.ts";
import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { EXIT_FAILURE } from "../src/base/runtime/exitCode.ts";
import { aborted, withTimeout, type TimeoutOptions } from "../src/base/runtime/timeLimit.ts";
import { NamespaceId } from "../src/protocol/scalars.ts";
import { createLayout } from "./layout.ts";
import { EPOCH_BLOCKS, SHORT_EPOCH_BLOCKS } from "./localCluster.ts";
import { prepareForTests, watchCaller } from "./managed.ts";
import { sendMessage } from "./messages.ts";
import { bringUp, type BringUp } from "./network.ts";
import { DEMO_CHAIN_ID } from "./opStack/demo.ts";
import { StartError, type StartOptions } from "./options.ts";
import { play } from "./play.ts";
import { createProcesses, describeExit, type Managed } from "./processes.ts";
import { createProgress, type Progress } from "./progress.ts";
import type { Report } from "./report.ts";
import { createScene, NAMESPACES } from "./scenario.ts";
import { MARKET_EPOCH_BLOCKS, openMarket } from "./swaps/market.ts";

/** The run was interrupted by a signal, or by the program that started it. */
class Interrupted extends Error {
  override readonly name = "Interrupted";
}

/** The delay before restarting a process that the user killed. */
export const RESTART_DELAY_MS = 5_000;
/** The conventional exit code after Ctrl-C. */
const EXIT_INTERRUPTED = 130;

/** The result of a run. */
export interface Outcome {
  readonly exitCode: number;
  readonly report?: Report;
  readonly failure?: string;
}

/**
 * Runs the network, then stops every process that it started, whatever the outcome. A temporary data directory is
 * removed, unless the run has failed and a person may want to read its logs.
 */
export async function runLocalNetwork(options: StartOptions): Promise<Outcome> {
  const layout = createLayout(options.dataDir);
  const progress = createProgress(options.json);
  const processes = createProcesses();
  const control = new AbortController();
  const stopWatching = watchSignals(control, progress);
  if (options.isManaged === true) watchCaller(() => control.abort(new Interrupted("the caller has gone")));
  let isUp = false;
  processes.onUnexpectedExit((ended) => {
    if (isUp && (options.blocks === undefined || wasKilled(ended))) void restartLater(ended, progress, control.signal);
    else control.abort(new StartError(describeExit(ended)));
  });
  let outcome: Outcome;
  try {
    const report = await withTimeout(limitOf(options, control.signal), async (signal) => {
      const [epochLength, leasedNamespaces] = [epochLengthFor(options), namespacesOf(options)];
      const setup = { options, layout, epochLength, processes, progress, signal, leasedNamespaces, isBundled: true };
      const market = options.hasSwaps === true ? await openMarket(setup) : undefined;
      const network = market?.network ?? (await bringUp({ ...setup, isRelayed: options.isManaged === true }));
      const ready = options.isManaged === true ? await prepareForTests(network, options) : undefined;
      signal.throwIfAborted();
      isUp = true;
      if (ready === undefined)
        return play(await createScene({ network, processes, progress, options, signal }), market);
      progress.step();
      sendMessage(ready);
      return aborted(signal);
    });
    outcome = { exitCode: 0, ...(report !== undefined && { report }) };
  } catch (error) {
    outcome = outcomeOf(error, options);
  }
  control.abort();
  progress.step("stopping all processes");
  const killed = await processes.stopAll();
  stopWatching();
  progress.end();
  return finish(outcome, killed, { options, layout, progress });
}

/** Reports on the processes that had to be killed, and removes a temporary directory. */
function finish(
  outcome: Outcome,
  killed: readonly string[],
  { options, layout, progress }: Pick<BringUp, "options" | "layout" | "progress">,
): Outcome {
  const { blocks, dataDir, isManaged = false } = options;
  if (killed.length > 0) {
    const names = killed.join(", ");
    // With `--blocks`, the run is a test of the software, which includes stopping.
    if (blocks !== undefined && outcome.exitCode === 0) {
      return { exitCode: EXIT_FAILURE, failure: `${names} did not exit after SIGTERM` };
    }
    progress.note(`Killed ${names}, which took too long to stop.`);
  }
  if (dataDir === undefined && (outcome.exitCode === 0 || isManaged)) {
    rmSync(layout.dataDir, { recursive: true, force: true });
  }
  if (isManaged && outcome.failure !== undefined) sendMessage({ event: "failed", reason: outcome.failure });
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
  return { exitCode: EXIT_FAILURE, failure: messageOf(error) };
}

/** Aborts `control` on a termination signal. Returns a function that removes the handlers. */
function watchSignals(control: AbortController, progress: Progress): () => void {
  let count = 0;
  return onSignals(TERMINAL_SIGNALS, (name) => {
    count += 1;
    // Exit immediately on the third signal. The reaper kills the children.
    if (count > 2) exitNow(EXIT_INTERRUPTED);
    progress.step(`stopping after ${name}`);
    control.abort(new Interrupted(name));
  });
}

/** With `--blocks`, the whole run has a time limit. */
function limitOf({ blocks, timeoutSeconds }: StartOptions, signal: AbortSignal): TimeoutOptions {
  return {
    clock: systemClock,
    ms: blocks === undefined ? undefined : timeoutSeconds * 1_000,
    signal,
    error: () => new StartError(`timed out after ${timeoutSeconds} s`),
  };
}
