import { spawnSync } from "node:child_process";

import type { Checks } from "../checks.ts";
import type { Versions } from "../installation.ts";
import { checkKeyExport } from "./keyExport.ts";
import { checkMarketMaker } from "./marketMaker.ts";
import { checkNothingWasLost, checkServed, runReleasedNetwork, upgradeNetwork, type History } from "./network.ts";
import { checkOpProxies, checkOpSigner } from "./opServices.ts";
import { checkRelayer, drainNetworkRelayer, QUEUES } from "./relayer.ts";
import { confirmNewTransaction, confirmOldTransactions, makeEveryRequest, readOldChain } from "./releasedSdk.ts";
import { checkRollback } from "./rollback.ts";
import { checkSidecar } from "./sidecar.ts";
import type { Stage } from "./stage.ts";

/** The release writes the data of every program, and the current version runs on it. */
export async function checkData(checks: Checks, versions: Versions, folder: string): Promise<void> {
  const old = await checks.run("the release runs a network", () => runReleasedNetwork(versions, folder));
  if (old === undefined) return;
  const { stage, history } = old;
  const network = await checks.run("the current version starts on its data", () => upgradeNetwork(stage));
  if (network === undefined) return;
  await checkNodes(checks, stage, history);
  await checkPrograms(checks, stage);
  await checks.run("no process crashed, and no data was set aside", () => checkNothingWasLost(stage, network));
}

async function checkNodes(checks: Checks, stage: Stage, history: History): Promise<void> {
  await checks.run("nodes and the relayer keep their routes, fields and metrics", () => checkServed(stage, history));
  const transactions = await checks.run("every node serves the whole old chain", () => readOldChain(stage, history));
  if (transactions !== undefined) {
    await checks.run("old transactions are confirmed, also on L1", () => confirmOldTransactions(stage, transactions));
    await checks.run("the released SDK understands every response", () => makeEveryRequest(stage, transactions[0]!));
  }
  await checks.run("a new transaction is confirmed, also on L1", () => confirmNewTransaction(stage, history));
}

/** These checks mostly wait for blocks, so they run side by side. */
async function checkPrograms(checks: Checks, stage: Stage): Promise<void> {
  const withoutL1 = async (): Promise<void> => {
    await checks.run("the sidecar keeps its keys, settings and checkpoint", () => checkSidecar(stage));
    await checks.run("op-signer keeps its key and signing record", () => checkOpSigner(stage));
    await checks.run("op-tags and op-order keep their endpoint", () => checkOpProxies(stage));
    await checks.run("exported validator keys can be imported", () => checkKeyExport(stage));
    await checks.run("the release refuses a later signing record, and leaves it whole", () => checkRollback(stage));
  };
  // The market maker needs the network's relayer, and the relayers under test need it to stop.
  const onL1 = async (): Promise<void> => {
    await checks.run("the market maker settles the swaps that were open", () => checkMarketMaker(stage));
    await checks.run("the relayer keeps its admin token", () => drainNetworkRelayer(stage));
    for (const queue of QUEUES) {
      const title = `the relayer keeps its outbox, its cache of L1 events and its ${queue} queue`;
      if (queue === "private-redis" && !hasRedis()) checks.skip(title, "redis-server is not installed");
      else await checks.run(title, () => checkRelayer(stage, queue));
    }
  };
  await Promise.all([withoutL1(), onL1()]);
}

function hasRedis(): boolean {
  return ["redis-server", "valkey-server"].some((server) => spawnSync(server, ["--version"]).status === 0);
}
