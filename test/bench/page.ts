/**
 * Measures how quickly the page becomes usable on a phone. Chromium runs at a quarter of its speed, with a slow mobile
 * connection to a local network of four validators. Prints the median of several visits, each with an empty cache.
 *
 * `verifyBlockMs` is the time that the page reports for checking one block. Chromium cannot slow down a worker, so this figure
 * is for this machine at full speed.
 */
import { percentile } from "../../src/localnet/chainWatch.ts";
import { expectPresent } from "../../src/runtime/assert.ts";
import { startBrowser, type Browser } from "../page/browser.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { onNetwork } from "./onNetwork.ts";

/** Lighthouse's "slow 4G". */
const PHONE = { cpu: 4, latencyMs: 150, bytesPerSecond: 200_000 };
const SIZE = { width: 390, height: 800 };
const SECONDS_PER_VISIT = 20;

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
    .../Checked in (?<verifyBlockMs>\\d+) ms/.exec(document.body.innerText.replaceAll(",", ""))?.groups,
    firstPaintMs: performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
    downloadedBytes: performance.getEntriesByType("navigation")[0].transferSize,
  })`);
  await tab.close();
  return typeof figures === "object" ? { ...figures } : {};
}

const run = { validators: 4, seconds: SCREENS.length * visits * SECONDS_PER_VISIT, clusterChanges: {} };
await onNetwork(run, async ({ validators }) => {
  const { apiUrl } = expectPresent(validators[0], "a validator");
  const figures = new Map<string, number[]>();
  for (let count = 0; count < visits; count++) {
    for (const { path, marks } of SCREENS) {
      // A new browser starts with an empty cache.
      const browser = await startBrowser();
      try {
        for (const [name, value] of Object.entries(await visit(browser, `${apiUrl}/${path}`, marks)))
          figures.set(name, [...(figures.get(name) ?? []), Number(value)]);
      } finally {
        await browser.close();
      }
    }
  }
  return Object.fromEntries([...figures].map(([name, values]) => [name, Math.round(percentile(values, 0.5))]));
});
