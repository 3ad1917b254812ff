import { urlBelow } from "../src/base/http/httpAddress.ts";
import { expectPresent } from "../src/base/runtime/assert.ts";
import type { Ready } from "./messages.ts";
import type { LocalNetwork } from "./network.ts";
import type { StartOptions } from "./options.ts";
import { respondsAt, untilReady } from "./ready.ts";
import { untilRelayerReady } from "./relayerProcess.ts";
import { heightOf } from "./scenario.ts";
import { prepareStakingDemo, saveVisitor } from "./visitors.ts";

/** Calls `onGone` when the program that started this one has closed our standard input, or has died. */
export function watchCaller(onGone: () => void): void {
  // Writing to a caller that has died must not interrupt the cleanup.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  process.stdin.on("error", onGone).on("end", onGone).resume();
}

/** Funds the development account, and waits until a test can use every part of the network. */
export async function prepareForTests(network: LocalNetwork, { unbondingSeconds }: StartOptions): Promise<Ready> {
  const { layout, validators, relayer } = network;
  const finalizing = validators.map(({ name, process: started, apiUrl }) => {
    const isWorking = respondsAt(urlBelow(apiUrl, "/readyz"));
    const isReady = async (): Promise<boolean> => (await isWorking()) && (await heightOf(apiUrl)) > 0n;
    return untilReady(expectPresent(started, `the process of ${name}`), isReady);
  });
  await Promise.all([prepareStakingDemo(network, unbondingSeconds), untilRelayerReady(relayer), ...finalizing]);
  return { event: "ready", dataDir: layout.dataDir, networkFile: layout.networkFile, account: saveVisitor(layout) };
}
