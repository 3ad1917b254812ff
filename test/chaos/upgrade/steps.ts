import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import type { Client, Confirmation, Hash, NamespaceId } from "crema";
import * as z from "zod";

import type { ProcessSpec } from "../../../localnet/processes.ts";
import type { LocalValidator } from "../../../localnet/validators.ts";
import { freePort, getJson, getText, localUrl } from "../../compat/http.ts";
import type { Installation, Versions } from "../../compat/installation.ts";
import { crema, flags } from "../../compat/program.ts";
import type { Package } from "../../compat/stored/stage.ts";
import { until } from "../../compat/until.ts";
import type { ReleasedNetwork } from "./releasedNetwork.ts";

export interface Stage extends Versions, ReleasedNetwork {
  /** The released SDK. */
  readonly sdk: Package;
  readonly note: (text: string) => void;
}

const CALL_MS_MAX = 120_000;

const versionsSchema = z.object({
  own: z.object({ software: z.string() }),
  members: z.array(z.object({ runs: z.object({ software: z.string() }).optional() })),
});
const draftSchema = z.looseObject({ limits: z.looseObject({ transactionBytesMax: z.int() }) });

function specOf({ layout }: Stage, version: Installation, name: string, args: readonly string[]): ProcessSpec {
  const logFile = join(layout.logs, `${name}.log`);
  return {
    name,
    command: version.node,
    args: [version.entryOf("crema"), ...args],
    env: {},
    cwd: version.root,
    logFile,
  };
}

/** Restarts a validator with another release, on the same directory, and waits until it votes again. */
export async function replace(stage: Stage, validator: LocalValidator, version: Installation): Promise<void> {
  const { name, configFile, apiUrl } = validator;
  assert(await validator.process?.stop(), `${name} did not stop by itself`);
  validator.process = stage.processes.start(specOf(stage, version, name, ["run", "--config", configFile]));
  await until(`${name} is ready`, () => getText(`${apiUrl}/readyz`));
  stage.note(`${name} runs ${version.name}`);
}

/** An operator can see who has upgraded. */
export async function expectUpgraded({ validators }: Stage, count: number): Promise<void> {
  await until(`${count} validators are reported as upgraded, and the others as released`, async () => {
    const { own, members } = await getJson(`${validators[0]!.apiUrl}/v1/versions`, versionsSchema);
    const running = (software: string): number => members.filter(({ runs }) => runs?.software === software).length;
    assert.deepEqual([running(own.software), running("0.1.0")], [count, validators.length - count]);
  });
}

/** Writes rules that double the transaction limit without notice, and returns the file. */
export async function draftRules({ current, layout, validators }: Stage): Promise<string> {
  const options = flags({ apiUrl: validators[0]!.apiUrl, noticeDays: 0 });
  const draft = draftSchema.parse(await crema(current, ["upgrade", "draft", ...options]));
  draft.limits.transactionBytesMax *= 2;
  const file = join(layout.dataDir, "rules.yaml");
  writeFileSync(file, JSON.stringify(draft, null, 2));
  return file;
}

export async function sign({ current, layout, note }: Stage, { name }: LocalValidator, file: string): Promise<void> {
  await crema(current, ["upgrade", "sign", file, "--data-dir", layout.nodeDir(name), "--yes"]);
  note(`${name} has signed the rules`);
}

export function connect({ sdk, layout }: Stage, endpoints?: readonly string[]): Promise<Client> {
  return sdk.clientFromNetworkFile(layout.networkFile, endpoints && { endpoints });
}

/** The light client that the release deployed, and that its relayer keeps up to date, accepts the transaction. */
export async function proveOnL1({ sdk, layout }: Stage, client: Client, confirmation: Confirmation): Promise<void> {
  const { l1Url, chainId, lightClient, deployedAtBlock, confirmationVerifier } = sdk.readNetworkFile(
    layout.networkFile,
  );
  const provider = sdk.l1Provider({ urls: [l1Url], chainId: BigInt(chainId) });
  const checkpoints = sdk.lightClientCheckpoints({ provider, lightClient, deployedAtBlock });
  await until(`block ${confirmation.header.height} is proven on L1`, async () => {
    const { block, namespace, transaction } = await client.proveTransaction(confirmation, checkpoints);
    await sdk.confirmationVerifierAt(confirmationVerifier, provider).verifyTransaction(block, namespace, transaction);
  });
}

/** Starts a node with an empty directory, and returns its URL. */
export async function startNewcomer(stage: Stage): Promise<string> {
  const { sdk, layout, validators, current } = stage;
  const apiPort = await freePort();
  const settings = flags({
    dataDir: layout.nodeDir("newcomer"),
    clusterFile: layout.clusterFile,
    addressBook: layout.addressBook,
    l1Urls: sdk.readNetworkFile(layout.networkFile).l1Url,
    gateways: validators.map(({ apiUrl }) => apiUrl).join(","),
    l1PollMs: 300,
    apiHost: "127.0.0.1",
    apiPort,
  });
  stage.processes.start(specOf(stage, current, "newcomer", ["observer", "run", ...settings]));
  await until("the newcomer has caught up", () => getText(`${localUrl(apiPort)}/readyz`));
  return localUrl(apiPort);
}

/** The transactions that the released SDK can verify from one node, from genesis up to a height. */
export async function readChain(stage: Stage, url: string, namespace: NamespaceId, to: bigint): Promise<Set<Hash>> {
  const found = new Set<Hash>();
  const options = { from: stage.sdk.Height(1n), signal: AbortSignal.timeout(CALL_MS_MAX) };
  for await (const { header, transactions } of (await connect(stage, [url])).follow(namespace, options)) {
    for (const { hash } of transactions) found.add(hash);
    if (header.height >= to) return found;
  }
  throw new Error(`${url} did not serve the chain up to block ${to}`);
}
