import { readFileSync, writeFileSync } from "node:fs";

import { network } from "hardhat";

import { measureLeases, measureStaking, type Connection, type Measurements } from "./gas/cases.ts";
import { measureProofs } from "./gas/proofs.ts";
import { measureRemote } from "./gas/remote.ts";
import { measureSwaps } from "./gas/swaps.ts";

/**
 * `npm run gas` measures what the contracts cost on L1 under Osaka rules, prints the figures, and writes the snapshot
 * and the table in `docs/gas.md`. Keys, times and blocks are fixed, so the figures change only when the contracts do.
 */
const SNAPSHOT = new URL("../test/snapshots/gas.json", import.meta.url);
const DOCUMENT = new URL("../docs/gas.md", import.meta.url);
const BEGIN = "<!-- written by npm run gas -->";
const END = "<!-- end -->";

/** Highest acceptable gas. */
const BARS: Readonly<Record<string, number>> = {
  "L1LightClient.advance/validators=100/absent=0": 220_000,
  "L1LightClient.advance/validators=100/absent=33": 256_000,
  "L1LightClient.install/validators=100/changed=0": 410_000,
  "StakeTable.register": 325_000,
  "StakeTable.rotate/validators=100/changed=0": 680_000,
  "Slasher.slash/pair": 405_000,
  "Confirmation.namespace/blocks=1000000/execution": 25_000,
  "OtherChain.learn/validators=100": 270_000,
  "Swaps.lock": 110_000,
  "Swaps.release/validators=100": 260_000,
  "Swaps.close/validators=100": 330_000,
};

const FIRST_BLOCK_AT = Date.parse("2040-01-01T00:00:00Z") / 1000;
const BLOCK_SECONDS = 12;

/** A chain whose blocks are twelve seconds apart, regardless of this machine's speed. */
async function createSteadyChain(): Promise<Connection> {
  const connection = await network.create({
    network: "osaka",
    override: { initialDate: new Date(FIRST_BLOCK_AT * 1000) },
  });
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

function tableOf(measured: Measurements): string {
  const rows = Object.entries(measured).map(([name, { osaka }]) => {
    const bar = BARS[name];
    const isMissed = bar !== undefined && osaka > bar;
    return `| \`${name}\` | ${grouped(osaka)} | ${bar === undefined ? "" : grouped(bar)}${isMissed ? ", **missed**" : ""} |`;
  });
  return ["| case | gas | limit |", "| --- | ---: | ---: |", ...rows].join("\n");
}

function grouped(value: number): string {
  return value.toLocaleString("en-US");
}

const measured: Measurements = {};
for (const measure of [measureStaking, measureProofs, measureLeases, measureRemote, measureSwaps]) {
  Object.assign(measured, await measure(await createSteadyChain()));
}
const sorted = Object.fromEntries(Object.entries(measured).sort(([one], [other]) => (one < other ? -1 : 1)));
const text = JSON.stringify(sorted, null, 2);
console.log(text);
writeFileSync(SNAPSHOT, `${text}\n`);
const document = readFileSync(DOCUMENT, "utf8");
const [from, to] = [document.indexOf(BEGIN), document.indexOf(END)];
if (from < 0 || to < from) throw new Error("docs/gas.md is missing the table markers");
writeFileSync(DOCUMENT, `${document.slice(0, from)}${BEGIN}\n\n${tableOf(sorted)}\n\n${document.slice(to)}`);
