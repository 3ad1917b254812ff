import { readFileSync, writeFileSync } from "node:fs";

import { L1_FORKS, type L1Fork } from "../localnet/options.ts";
import { measureLeases, measureStaking, type Connection, type Measurements } from "./gas/cases.ts";
import { createChain } from "./gas/chain.ts";
import { measureDeployment } from "./gas/deployment.ts";
import { measureProofs } from "./gas/proofs.ts";
import { measureRemote } from "./gas/remote.ts";
import { measureSwaps } from "./gas/swaps.ts";

/**
 * `npm run gas` measures what the contracts cost on L1 under Osaka and Glamsterdam, prints the figures, and writes the snapshot
 * and the table in `docs/gas.md`. Keys, times and blocks are fixed, so the figures change only when the contracts do.
 */
const SNAPSHOT = new URL("../test/snapshots/gas.json", import.meta.url);
const DOCUMENT = new URL("../docs/gas.md", import.meta.url);
const BEGIN = "<!-- written by npm run gas -->";
const END = "<!-- end -->";

/** Highest acceptable gas under Osaka. */
const BARS: Readonly<Record<string, number>> = {
  "L1LightClient.advance/validators=100/absent=0": 220_000,
  "L1LightClient.advance/validators=100/absent=33": 262_000,
  "L1LightClient.install/validators=100/changed=0": 410_000,
  "StakeTable.register": 510_000,
  "StakeTable.rotate/validators=100/changed=0": 740_000,
  "Slasher.slash/pair": 450_000,
  "Confirmation.namespace/blocks=1000000/execution": 25_500,
  "OtherChain.learn/validators=100": 270_000,
  "Swaps.lock": 110_000,
  "Swaps.release/validators=100": 260_000,
  "Swaps.close/validators=100": 330_000,
};

const FIRST_BLOCK_AT = Date.parse("2040-01-01T00:00:00Z") / 1000;
const BLOCK_SECONDS = 12;

/** A chain whose blocks are twelve seconds apart, regardless of this machine's speed. */
async function createSteadyChain(fork: L1Fork): Promise<Connection> {
  const connection = await createChain(fork, new Date(FIRST_BLOCK_AT * 1000));
  const { provider } = connection;
  const request = provider.request.bind(provider);
  provider.request = async (call) => {
    if (call.method === "eth_sendTransaction") {
      const latest = (await request({ method: "eth_getBlockByNumber", params: ["latest", false] })) as Block;
      await request({ method: "evm_setNextBlockTimestamp", params: [Number(latest.timestamp) + BLOCK_SECONDS] });
    }
    const answer: unknown = await request(call);
    return answer;
  };
  return connection;
}

interface Block {
  readonly timestamp: string;
}

type Columns = Record<string, Partial<Record<L1Fork, number>>>;

function tableOf(measured: Columns): string {
  const rows = Object.entries(measured).map(([name, { osaka = 0, amsterdam = 0 }]) => {
    const bar = BARS[name];
    const isMissed = bar !== undefined && osaka > bar;
    return `| \`${name}\` | ${grouped(osaka)} | ${grouped(amsterdam)} | ${bar === undefined ? "" : grouped(bar)}${isMissed ? ", **missed**" : ""} |`;
  });
  return ["| case | Osaka | Glamsterdam | limit under Osaka |", "| --- | ---: | ---: | ---: |", ...rows].join("\n");
}

function grouped(value: number): string {
  return value.toLocaleString("en-US");
}

const MEASURES: readonly ((connection: Connection) => Promise<Measurements>)[] = [
  measureDeployment,
  measureStaking,
  measureProofs,
  measureLeases,
  measureRemote,
  measureSwaps,
];
const measured: Columns = {};
for (const fork of L1_FORKS) {
  for (const measure of MEASURES) {
    const cases = await measure(await createSteadyChain(fork));
    for (const [name, gas] of Object.entries(cases)) measured[name] = { ...measured[name], [fork]: gas };
  }
}
const sorted = Object.fromEntries(Object.entries(measured).sort(([one], [other]) => (one < other ? -1 : 1)));
const text = JSON.stringify(sorted, null, 2);
console.log(text);
writeFileSync(SNAPSHOT, `${text}\n`);
const document = readFileSync(DOCUMENT, "utf8");
const [from, to] = [document.indexOf(BEGIN), document.indexOf(END)];
if (from < 0 || to < from) throw new Error("docs/gas.md is missing the table markers");
writeFileSync(DOCUMENT, `${document.slice(0, from)}${BEGIN}\n\n${tableOf(sorted)}\n\n${document.slice(to)}`);
