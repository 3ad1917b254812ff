/** Takes a network of the release to new software and new rules, while a rollup on the released SDK keeps working. */
import assert from "node:assert/strict";

import { describeExit } from "../../localnet/processes.ts";
import { reasonOf } from "../compat/checks.ts";
import { getText } from "../compat/http.ts";
import { git, Installation } from "../compat/installation.ts";
import { openRelease } from "../compat/release.ts";
import { importPackage } from "../compat/stored/stage.ts";
import { until } from "../compat/until.ts";
import { commandLine } from "../support/commandLine.ts";
import { createRunFolder } from "./runFolder.ts";
import { importLocalnet, startReleasedNetwork } from "./upgrade/releasedNetwork.ts";
import * as Steps from "./upgrade/steps.ts";
import { Traffic } from "./upgrade/traffic.ts";

/** The kind of a transaction without a lease. */
const ENVELOPE_BYTES = 1;
const CATCH_UP_MS = 30_000;

interface Report {
  readonly lost: number;
  readonly longestGapMs: number;
  readonly limitBefore: number;
  readonly limitAfter: number;
  readonly evidence: number;
}

const options = commandLine(
  "chaos upgrade",
  "replaces released validators under load and doubles the transaction limit; exit code 1 if anything is lost",
)
  .option("--rollback", "also take one validator back to the release after it has signed, and forward again")
  .parse()
  .opts<{ readonly json?: boolean; readonly rollback?: boolean }>();

/** Replaces the validators one at a time, and has each of them sign the new rules. */
async function rollOut(stage: Steps.Stage): Promise<void> {
  const { released, current } = stage;
  const [first, ...others] = stage.validators;
  assert(first !== undefined);
  await Steps.replace(stage, first, current);
  await Steps.expectUpgraded(stage, 1);
  const rules = await Steps.draftRules(stage);
  // All its peers still run the release, so this signature has to wait for them.
  await Steps.sign(stage, first, rules);
  if (options.rollback === true) for (const version of [released, current]) await Steps.replace(stage, first, version);
  for (const [index, validator] of others.entries()) {
    await Steps.replace(stage, validator, current);
    await Steps.expectUpgraded(stage, index + 2);
  }
  await Promise.all(others.map((validator) => Steps.sign(stage, validator, rules)));
}

async function play(stage: Steps.Stage): Promise<Report> {
  const { sdk, validators, note } = stage;
  const urls = validators.map(({ apiUrl }) => apiUrl);
  for (const url of urls) await until(`${url} is ready`, () => getText(`${url}/readyz`));
  const client = await Steps.connect(stage);
  const nodes = await Promise.all(urls.map((url) => Steps.connect(stage, [url])));
  const limitBefore = (await client.status()).limits.transactionBytesMax;
  const limitAfter = 2 * limitBefore;
  const namespace = sdk.NamespaceId(4_242n);
  const traffic = new Traffic(client, namespace, sdk.Height(1n));

  async function upgrade(): Promise<Report> {
    await rollOut(stage);
    await until("every node reports the new limit", async () => {
      for (const node of nodes) assert.equal((await node.status()).limits.transactionBytesMax, limitAfter);
    });
    note("the new rules are in force");
    await assert.rejects(traffic.submit(limitAfter - ENVELOPE_BYTES + 1), { code: "transaction-too-large" });
    const large = await traffic.submit(limitAfter - ENVELOPE_BYTES);
    note(`a transaction of the new size is in block ${large.confirmation.header.height}`);
    await traffic.stopSending();
    const { confirmation } = await traffic.submit(32);
    const [newcomer] = await Promise.all([Steps.startNewcomer(stage), Steps.proveOnL1(stage, client, confirmation)]);
    note("L1 has proven a later transaction, and a new node has caught up");
    const served = await Steps.readChain(stage, newcomer, namespace, confirmation.header.height);
    assert.equal(traffic.missingFrom(served), 0, "the new node lacks confirmed transactions");
    const current = await importPackage(stage.current);
    const rules = await (
      await current.clientFromNetworkFile(stage.layout.networkFile, { endpoints: [newcomer] })
    ).rules();
    assert.equal(rules?.inForce.limits.transactionBytesMax, limitAfter, "today's SDK does not verify the new rules");
    // Whatever the reader still lacks after this counts as lost.
    await until("the reader has everything", () => assert.equal(traffic.lost, 0), CATCH_UP_MS).catch(() => undefined);
    for (const failure of traffic.failures) note(`a submission failed: ${failure}`);
    note(`${traffic.confirmed.size} transactions were confirmed`);
    const pages = await Promise.all(nodes.map((node) => node.evidence(0)));
    const evidence = Math.max(...pages.map(({ entries }) => entries.length));
    return { lost: traffic.lost, longestGapMs: traffic.longestGapMs, limitBefore, limitAfter, evidence };
  }

  const readerEnded = traffic.reading.then(() => Promise.reject(new Error("the reader has stopped")));
  try {
    return await Promise.race([upgrade(), readerEnded]);
  } finally {
    traffic.close();
  }
}

const root = git(import.meta.dirname, "rev-parse", "--show-toplevel");
const versions = { released: openRelease(root), current: new Installation("the current version", root) };
const [localnet, sdk] = await Promise.all([importLocalnet(versions.released), importPackage(versions.released)]);
const folder = createRunFolder();
const note = (text: string): void => {
  folder.note(text);
  if (options.json !== true) console.error(text);
};
const processes = localnet.createProcesses();
const ended = Promise.withResolvers<never>();
processes.onUnexpectedExit((managed) => ended.reject(new Error(describeExit(managed))));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => ended.reject(new Error("interrupted")));

async function run(): Promise<Report> {
  const network = await startReleasedNetwork(localnet, processes, folder.path, note);
  return play({ ...versions, ...network, sdk, note });
}

const report = await Promise.race([run(), ended.promise]).catch((error: unknown) => {
  console.error(reasonOf(error));
  return undefined;
});
await processes.stopAll();
const hasPassed = report?.lost === 0 && report.evidence === 0;
if (hasPassed) folder.remove();
else console.error(`the run failed; its logs and state are in ${folder.path}`);
if (report !== undefined) console.log(JSON.stringify(report));
process.exit(hasPassed ? 0 : 1);
