import { expect, it, vi } from "vitest";

import { readSidecarConfig } from "../../../src/opstack/sidecar/config.ts";
import { runSidecar } from "../../../src/opstack/sidecar/run.ts";
import { fileWith, KEY, networkFile, service, somePort, start, WAIT } from "../../support/programWorld.ts";
import { readRecording } from "../checks/recorded.ts";

const LAGOON = 4_000_000_000;

it.each([
  ["needs-reference", {}, []],
  ["carried", { referenceOnly: "true" }, []],
  ["refused", { sequencer: "true" }, ["130"]],
])("a sidecar's status, metrics and log say that Lagoon is %s", async (outlook, changes, others) => {
  const head = { hash: KEY, number: 1, timestamp: 1_800_000_000 };
  const answers: Readonly<Record<string, unknown>> = {
    optimism_rollupConfig: { ...readRecording("fjord-begins").rollup, lagoon_time: LAGOON },
    optimism_dependencySet: { dependencies: Object.fromEntries(others.map((id) => [id, {}])) },
  };
  const up = await service((method) => answers[method] ?? { unsafe_l2: head, safe_l2: head, finalized_l2: head });
  const rpcPort = await somePort();
  const files = { network: await networkFile(), engineJwtFile: fileWith(KEY), keyFile: fileWith(KEY) };
  const addresses = { opNodeUrl: up, engineUrl: up, l1Url: up, rpcPort, peerHost: "127.0.0.1", peerPort: "0" };
  const config = readSidecarConfig({ flags: { ...files, ...addresses, owner: KEY, ...changes }, env: {} });
  const { warnings } = start((logger, signal) => runSidecar(config, logger, signal));
  const get = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${rpcPort}${path}`);
  await vi.waitFor(async () => {
    expect(await (await get("/status")).json()).toMatchObject({ forks: [{ fork: "lagoon", outlook }] });
  }, WAIT);
  expect(await (await get("/metrics")).text()).toContain(
    `crema_op_unknown_fork_timestamp_seconds{fork="lagoon",outlook="${outlook}"} ${String(LAGOON)}`,
  );
  expect(warnings.filter((warning) => warning.includes("lagoon"))).toHaveLength(1);
});
