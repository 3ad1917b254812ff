import { preferNativeKernels } from "../../base/crypto/kernelsNative.ts";
import { exitNow, setExitCode } from "../../base/program/exit.ts";
import { collectRegularly } from "../../base/program/heap.ts";
import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { exitCodeOf } from "../../base/runtime/exitCode.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { aborted } from "../../base/runtime/timeLimit.ts";
import { createNode } from "../../node/createNode.ts";
import { readNodeConfig } from "../../node/setup/nodeConfig.ts";

/** Runs a node until it is stopped. If the node fails, the exit code says whether a restart can help. */
export async function runNode(options: Flags, role: "validator" | "observer"): Promise<void> {
  const config = readNodeConfig(sourcesOf(options));
  preferNativeKernels();
  collectRegularly();
  await runUntilStopped(undefined, config.logLevel, async (logger, signal) => {
    const fault = Promise.withResolvers<Error>();
    const node = createNode(config, role, { clock: systemClock, random: systemRandom, logger, onFatal: fault.resolve });
    const started = await Promise.race([node.start(), fault.promise, aborted(signal)]);
    // Startup may be stuck waiting for L1. Exiting now is safe, because a node survives even `kill -9`.
    if (started === undefined) exitNow();
    if (!(started instanceof Error)) {
      logger.info("started", { ...started });
      void node.working.then(() => logger.info("ready", { ...started, problems: undefined }));
    }
    const error = await Promise.race([fault.promise, aborted(signal)]);
    if (error !== undefined) {
      logger.error("stopping after a fault", { error });
      setExitCode(exitCodeOf(error));
    }
    await node.stop();
  });
}
