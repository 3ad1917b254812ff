/**
 * Measures how quickly the page becomes usable on a phone. Chromium runs at a quarter of its speed, with a slow mobile
 * connection to a local network of four validators. Prints the median of several visits, each with an empty cache.
 *
 * It also measures how long the page's worker takes to verify a block that a full committee has signed. `firstVerifyBlockMs`
 * is for a new worker, which has to decode the keys and optimize its code. `verifyBlockMs` is for later blocks, where only the
 * decoded keys are cached. Chromium cannot slow down a worker, so both figures are for this machine at full speed.
 */
import { z } from "zod";

import { percentile } from "../../localnet/chainWatch.ts";
import type { LocalNetwork } from "../../localnet/network.ts";
import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import * as Wire from "../../src/protocol/api/wire.ts";
import { SEATS_MAX } from "../../src/protocol/Committee.ts";
import { ValidatorId } from "../../src/protocol/scalars.ts";
import { startBrowser, type Browser } from "../page/browser.ts";
import { finalize, forgeResponses } from "../page/forgery.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { onNetwork } from "./onNetwork.ts";

/** Lighthouse's "slow 4G". */
const PHONE = { cpu: 4, latencyMs: 150, bytesPerSecond: 200_000 };
const SIZE = { width: 390, height: 800 };
const SECONDS_PER_VISIT = 20;
const VERIFICATIONS_PER_VISIT = 10;

/** The content to wait for, keyed by the name of the reported figure. */
const SCREENS = [
  { path: "", marks: { networkMs: "#say", verifiedMs: "#proven" } },
  { path: "#/validators", marks: { validatorsMs: "tbody tr" } },
  { path: "#/blocks/1", marks: { proofMs: ".proof:not(.bad, .open)" } },
];

const { visits } = commandLine("bench page", "measures how quickly the page becomes usable on a phone")
  .option("--visits <n>", "number of visits to each screen", positive, 5)
  .parse()
  .opts<{ readonly visits: number }>();

/** Records when each mark appears. It runs inside the page, so that polling does not distort the result. */
const watch = (marks: Readonly<Record<string, string>>): string => `
  globalThis.seen = {};
  new MutationObserver(() => {
    for (const [name, mark] of Object.entries(${JSON.stringify(marks)}))
      if (!(name in seen) && document.querySelector(mark) !== null) seen[name] = performance.now();
  }).observe(document, { childList: true, subtree: true });`;

async function visit(
  browser: Browser,
  url: string,
  marks: Readonly<Record<string, string>>,
): Promise<Readonly<Record<string, unknown>>> {
  const tab = await browser.open(url, { size: SIZE, slowness: PHONE, script: watch(marks) });
  await tab.until("everything is shown", `Object.keys(seen).length === ${String(Object.keys(marks).length)}`);
  const figures = await tab.evaluate(`({
    ...seen,
    firstPaintMs: performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
    downloadedBytes: performance.getEntriesByType("navigation")[0].transferSize,
  })`);
  await tab.close();
  return typeof figures === "object" ? { ...figures } : {};
}

/** Lists the verification time of each proof whose signatures are valid. */
const WATCH_PROOFS = `
  globalThis.times = [];
  globalThis.Worker = class extends Worker {
    constructor(url) {
      super(url);
      this.addEventListener("message", ({ data: { value } }) => {
        if (value?.links?.some(({ name, state }) => name === "signatures" && state === "valid")) times.push(value.elapsedMs);
      });
    }
  };`;

/**
 * Returns a tab script that makes a full committee sign the latest block. Ethereum does not list that committee, so the SDK
 * stops before the signatures, and the check that the page times is the worker's first.
 */
async function withFullCommittee(network: LocalNetwork, node: string): Promise<{ url: string; script: string }> {
  const read = async (path: string): Promise<unknown> => (await fetch(`${node}/v1/${path}`)).json();
  const { header } = Wire.finalization.parse(await read("finalizations"));
  const [block, committee] = [`blocks/${String(header.height)}`, `committees/${String(header.committee)}`];
  const real = Wire.committee.parse(await read(committee));
  const keys = Array.from({ length: SEATS_MAX }, (_, index) => new Uint8Array(32).fill(index + 1));
  const members = keys.map((key, index) => ({
    ...expectPresent(real.members[0], "a member"),
    validator: ValidatorId(BigInt(index + 1)),
    key: nobleBls.publicKey(key),
  }));
  const responses = forgeResponses({
    [`${node}/v1/finalizations`]: z.encode(Wire.finalization, finalize(network, header, keys)),
    [`${node}/v1/${committee}`]: z.encode(Wire.committee, { ...real, members }),
  });
  return { url: `${node}/#/${block}`, script: `${responses}; ${WATCH_PROOFS}` };
}

async function timeVerifications(
  browser: Browser,
  url: string,
  script: string,
): Promise<Readonly<Record<string, unknown>>> {
  const tab = await browser.open(url, { size: SIZE, script });
  for (let count = 0; count < VERIFICATIONS_PER_VISIT; count++) {
    await tab.click("Change one byte");
    await tab.click("Change it back");
    await tab.until("the block is verified again", `times.length > ${String(count + 1)}`);
  }
  const [first, ...later] = z.array(z.number()).parse(await tab.evaluate("times"));
  return { firstVerifyBlockMs: first, verifyBlockMs: percentile(later, 0.5) };
}

const run = { validators: 4, seconds: (SCREENS.length + 1) * visits * SECONDS_PER_VISIT, clusterChanges: {} };
await onNetwork(run, async (network) => {
  const { apiUrl } = expectPresent(network.validators[0], "a validator");
  const { url, script } = await withFullCommittee(network, apiUrl);
  const measurements = [
    ...SCREENS.map(
      ({ path, marks }) =>
        (browser: Browser) =>
          visit(browser, `${apiUrl}/${path}`, marks),
    ),
    (browser: Browser) => timeVerifications(browser, url, script),
  ];
  const figures = new Map<string, number[]>();
  for (let count = 0; count < visits; count++) {
    for (const measure of measurements) {
      // A new browser starts with an empty cache.
      const browser = await startBrowser();
      try {
        for (const [name, value] of Object.entries(await measure(browser)))
          figures.set(name, [...(figures.get(name) ?? []), Number(value)]);
      } finally {
        await browser.close();
      }
    }
  }
  return Object.fromEntries([...figures].map(([name, values]) => [name, Math.round(percentile(values, 0.5))]));
});
