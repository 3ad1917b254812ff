import assert from "node:assert/strict";
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import * as z from "zod";

import { getText } from "../http.ts";
import type { Versions } from "../installation.ts";
import { during, Program } from "../program.ts";
import { additionsToResponses } from "../surface/openApi.ts";
import { servedAt, STATUS_ROUTES } from "../surface/served.ts";
import { assertKept, type Surface } from "../surface/surface.ts";
import { until } from "../until.ts";
import { importPackage, type Stage } from "./stage.ts";

const START_MS_MAX = 600_000;
const NODE_ROUTES = [
  ...["GET /", "GET /healthz", "GET /readyz", "GET /metrics", "GET /openapi.json", "GET /runbook/CremaFork"],
  "POST /v1/questions",
];
const RELAYER_ROUTES = [...STATUS_ROUTES, "POST /admin/advance", "POST /admin/drain", "POST /admin/retry"];

const reportSchema = z.object({ finalizedHeight: z.coerce.bigint(), transactionsSubmitted: z.int().positive() });

/** What the release's network did, and what it served. */
export interface History extends z.output<typeof reportSchema> {
  readonly node: Surface;
  readonly relayer: Surface;
}

/** Runs the release's local network to its end: two rollups send transactions, and a fifth validator joins. */
export async function runReleasedNetwork(
  versions: Versions,
  folder: string,
): Promise<{ stage: Stage; history: History }> {
  const sdk = await importPackage(versions.released);
  const dataDir = join(folder, "network");
  const written = join(dataDir, "network.json");
  const args = ["--data", dataDir, "--blocks", "20", "--json"];
  const history = await during(new Program(versions.released, "start", args), async (program) => {
    const look = async (): Promise<Pick<History, "node" | "relayer">> => {
      const { nodeUrls, relayerUrl } = sdk.readNetworkFile(written);
      await getText(`${relayerUrl!}/readyz`);
      await getText(`${nodeUrls[0]!}/readyz`);
      return { node: await servedAt(nodeUrls[0]!, NODE_ROUTES), relayer: await servedAt(relayerUrl!, RELAYER_ROUTES) };
    };
    const served = await program.until("a node and the relayer are ready", look, START_MS_MAX);
    return { ...served, ...reportSchema.parse(await program.result()) };
  });
  const networkFile = join(folder, "network.json");
  copyFileSync(written, networkFile);
  return {
    stage: { ...versions, sdk, networkFile, network: sdk.readNetworkFile(networkFile), dataDir, folder },
    history,
  };
}

/** Starts the current version on the same directory, and waits until every node and the relayer are ready. */
export async function upgradeNetwork({ current, dataDir, network }: Stage): Promise<Program> {
  const program = new Program(current, "start", ["--data", dataDir, "--no-rollups", "--no-join"]);
  for (const url of [...network.nodeUrls, network.relayerUrl!]) {
    const isReady = async (): Promise<boolean> =>
      crashIn(program) !== undefined || (await getText(`${url}/readyz`)) !== "";
    await program.until(`${url} is ready`, isReady, START_MS_MAX);
    assert.equal(crashIn(program), undefined);
  }
  return program;
}

export async function checkServed({ network }: Stage, history: History): Promise<void> {
  const node = await servedAt(network.nodeUrls[0]!, NODE_ROUTES);
  assertKept(history.node, node, 600);
  const added = additionsToResponses(history.node, node);
  assert(added.length === 0, `the released SDK would refuse:\n${added.join("\n")}`);
  // Some fields of the status appear only after the relayer's first round.
  const compare = async (): Promise<void> => {
    assertKept(history.relayer, await servedAt(network.relayerUrl!, RELAYER_ROUTES), 60);
  };
  await until("the relayer serves what it did", compare, 30_000);
}

/** A process that cannot read its data may set it aside, or crash and be restarted, while the others carry on. */
export function checkNothingWasLost({ dataDir, networkFile, sdk, network }: Stage, program: Program): void {
  assert.equal(crashIn(program), undefined);
  const aside = readdirSync(dataDir, { recursive: true, encoding: "utf8" }).filter((name) =>
    /\.damaged[^/]*$/.test(name),
  );
  assert.deepEqual(aside, [], "the release's data was set aside as damaged");
  const rewritten = join(dataDir, "network.json");
  assert.deepEqual(
    sdk.readNetworkFile(rewritten),
    network,
    `${readFileSync(rewritten, "utf8")} differs from ${networkFile}`,
  );
}

function crashIn({ output }: Program): string | undefined {
  return /^.*Restarting it in.*$/m.exec(output)?.[0];
}
