import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { keccak256 } from "ethers";
import * as z from "zod";

import { callRpc, freePort, getJson, localUrl, request, serveRpc } from "../http.ts";
import { during, flags, Program } from "../program.ts";
import { fundedWallet, subfolder, writeSecret, type Stage } from "./stage.ts";

export const QUEUES = ["pglite", "private-redis"] as const;

const counts = z.record(z.string(), z.number());
const statusSchema = z.object({ role: z.string(), queue: z.string(), transactions: counts, jobs: counts });
type Status = z.output<typeof statusSchema>;
const filterSchema = z.object({ address: z.unknown(), fromBlock: z.string().optional() });

/** Stands between a relayer and L1. */
interface Tap {
  url: string;
  /** While this is set, new transactions are acknowledged but never reach L1, so they stay pending. */
  isHolding: boolean;
  /** The hashes of the transactions that were held. */
  readonly held: Set<string>;
  /** Whether the stake table's events were requested from the start. */
  hasReadAllEvents: boolean;
}

async function tapL1({ network }: Stage): Promise<Tap> {
  const tap: Tap = { url: "", isHolding: false, held: new Set(), hasReadAllEvents: false };
  const passed = new Set<string>();
  tap.url = await serveRpc(({ method, params }) => {
    if (method === "eth_sendRawTransaction") {
      const hash = keccak256(String(params[0]));
      if (tap.isHolding && !passed.has(hash)) {
        tap.held.add(hash);
        return { result: hash };
      }
      passed.add(hash);
    }
    if (method === "eth_getLogs") {
      const { address, fromBlock } = filterSchema.parse(params[0]);
      const isOfStakeTable = JSON.stringify(address).toLowerCase().includes(network.stakeTable);
      if (isOfStakeTable && Number(fromBlock) <= network.deployedAtBlock) tap.hasReadAllEvents = true;
    }
    return callRpc(network.l1Url, method, params);
  });
  return tap;
}

/** Stops the network's own relayer from posting. It would do the work of the relayers below before they can. */
export async function drainNetworkRelayer({ network, dataDir }: Stage): Promise<void> {
  const token = readFileSync(join(dataDir, "relayer", "admin.token"), "utf8").trim();
  const headers = { authorization: `Bearer ${token}` };
  const response = await request(`${network.relayerUrl!}/admin/drain`, { method: "POST", headers });
  assert(response.ok, `the relayer answered ${response.status} to the release's admin token`);
}

/** The released relayer is stopped with finished and pending work. The current one must know all of it, and finish it. */
export async function checkRelayer(stage: Stage, queue: (typeof QUEUES)[number]): Promise<void> {
  const { released, current, network } = stage;
  const folder = subfolder(stage, `relayer-${queue}`);
  const [tap, wallet, httpPort] = await Promise.all([tapL1(stage), fundedWallet(stage), freePort()]);
  const dataDir = join(folder, "data");
  const keyFile = writeSecret(join(folder, "key"), wallet.privateKey);
  const addressBook = join(stage.dataDir, "addresses.json");
  // Without fee bumps, a pending transaction is sent again exactly as it was signed.
  const timing = { pollMs: 250, rebroadcastAfterMs: 500, bumpAfterMs: 10_000_000 };
  const duties = { rotate: "false", pay: "false", recordOutages: "false" };
  const common = [
    "run",
    ...flags({ l1Urls: tap.url, addressBook, dataDir, keyFile, queue, httpPort, ...timing, ...duties }),
  ];
  const status = (): Promise<Status> => getJson(`${localUrl(httpPort)}/status`, statusSchema);

  const writer = new Program(released, "relayer", [...common, ...flags({ nodeUrls: network.nodeUrls.join(",") })]);
  const before = await during(writer, async () => {
    await writer.until("a transaction is final, and the events are cached", async () => {
      const { transactions, jobs } = await status();
      assert(transactions["final"] && jobs["completed"] && existsSync(join(dataDir, "l1-events")));
    });
    tap.isHolding = true;
    return writer.until("a transaction is pending", async () => {
      const found = await status();
      assert(tap.held.size > 0 && found.transactions["pending"] && unfinishedJobs(found) > 0, JSON.stringify(found));
      return found;
    });
  });
  assert(tap.hasReadAllEvents, "the release was not seen reading the stake table's events");
  const signed = new Set(tap.held);
  tap.held.clear();
  tap.hasReadAllEvents = false;

  // This relayer cannot reach a node, so whatever it knows or sends comes from the release's data.
  const reader = new Program(current, "relayer", [...common, ...flags({ nodeUrls: tap.url })]);
  await during(reader, async () => {
    const after = await reader.until("the pending transaction is sent again", async () => {
      const found = await status();
      assert(found.role === "active" && tap.held.size > 0, JSON.stringify(found));
      return found;
    });
    const kept = (what: string, count: (status: Status) => number): void => {
      assert(count(after) >= count(before), `${what} were lost: ${JSON.stringify({ before, after })}`);
    };
    assert.equal(after.queue, queue);
    kept("intents", ({ transactions }) => sum(transactions));
    kept("final intents", ({ transactions }) => transactions["final"] ?? 0);
    kept("jobs", ({ jobs }) => sum(jobs));
    kept("completed jobs", ({ jobs }) => jobs["completed"] ?? 0);
    const resent = [...tap.held].find((hash) => signed.has(hash));
    assert(resent !== undefined, "the release's pending transaction was not sent again as it was signed");
    tap.isHolding = false;
    await reader.until("the pending transaction is mined, and its job is done", async () => {
      const receipt = await callRpc(network.l1Url, "eth_getTransactionReceipt", [resent]);
      z.object({ result: z.object({ status: z.literal("0x1") }) }).parse(receipt);
      const { jobs } = await status();
      assert(jobs["completed"]! > after.jobs["completed"]! && !jobs["failed"], JSON.stringify(jobs));
    });
    assert(!tap.hasReadAllEvents, "the cache of L1 events was ignored, and they were all read again");
  });
}

function sum(values: Readonly<Record<string, number>>): number {
  return Object.values(values).reduce((total, count) => total + count, 0);
}

function unfinishedJobs({ jobs }: Status): number {
  return sum(jobs) - (jobs["completed"] ?? 0) - (jobs["failed"] ?? 0);
}
