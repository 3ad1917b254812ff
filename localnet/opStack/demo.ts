import { cremaCommand } from "../../src/base/program/installation.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import type { LocalNetwork } from "../network.ts";
import type { Binaries } from "../options.ts";
import type { Processes } from "../processes.ts";
import type { Progress } from "../progress.ts";
import { startChain, startChainL1 } from "./chain.ts";
import { openReader, type SeenBlock } from "./reader.ts";
import { readSoftware } from "./software.ts";
import { startTraffic } from "./traffic.ts";

/** The chain id and namespace of the chain that `npm start -- --op-stack` runs. */
export const DEMO_CHAIN_ID = 901_001;
const USERS = 3;
const USER_REST_MS = 1_000;
const TOPIC = "op stack";

export interface DemoPorts {
  readonly network: LocalNetwork;
  readonly processes: Processes;
  readonly progress: Progress;
  /** Stops the demo. */
  readonly signal: AbortSignal;
}

/** Runs an OP Stack chain with two sequencers, a follower and simulated users. Resolves at its first block. */
export async function runDemoChain(ports: DemoPorts, paths: Binaries): Promise<void> {
  const { network, processes, progress, signal } = ports;
  const { layout, book, leases } = network;
  progress.step("starting an OP Stack chain with two sequencers and a follower");
  const binaries = await readSoftware(paths);
  const l1 = await startChainL1(processes, layout, binaries, signal);
  const lease = leases.find(({ namespace }) => namespace === NamespaceId(BigInt(DEMO_CHAIN_ID)));
  const client = await network.client(0);
  const crema = { networkFile: layout.networkFile, genesisHash: book.genesisHash, client, lease };
  const members = { chainId: DEMO_CHAIN_ID, sequencers: 2, followers: 1, accounts: USERS + 1 };
  const chain = await startChain({ processes, layout, binaries, l1, crema, ...members });
  const sequencers = chain.sets.filter(({ isSequencer }) => isSequencer);
  const [follower] = chain.sets.filter(({ isSequencer }) => !isSequencer);
  if (follower === undefined) return;
  const traffic = startTraffic({
    accounts: chain.accounts.slice(0, USERS),
    chainId: DEMO_CHAIN_ID,
    restMs: USER_REST_MS,
    targets: () => sequencers.map(({ rpc }) => rpc),
  });
  await new Promise<void>((resolve) => {
    openReader(follower, (block) => {
      traffic.take(block);
      progress.event(TOPIC, describe(block));
      resolve();
    });
  });
  const [visitor] = chain.accounts.slice(USERS);
  const note = [
    `OP Stack chain ${String(DEMO_CHAIN_ID)} is running. Each block is confirmed before anyone sees it.`,
    `  follower RPC         ${follower.rpcUrl}`,
    `  sequencer RPCs       ${sequencers.map(({ rpcUrl }) => rpcUrl).join(" ")}`,
    `  account with ether   ${visitor?.address ?? ""}, private key ${visitor?.privateKey ?? ""}`,
    `  sidecar status       ${cremaCommand()} op-sidecar status --url ${sequencers[0]?.sidecarUrl ?? ""}`,
    "Kill any of its processes with kill -9: the chain keeps running.",
  ];
  if (chain.batcher === undefined) note.push("Without OP_BATCHER, its blocks do not reach L1.");
  progress.note(note.join("\n"));
}

function describe({ number, timestamp, transactions }: SeenBlock): string {
  const lateMs = Math.max(0, systemClock.wallMs() - timestamp * 1_000);
  // The first transaction in each block is a system transaction.
  const count = transactions.length - 1;
  const noun = count === 1 ? "transaction" : "transactions";
  return `block ${String(number)} with ${String(count)} ${noun} confirmed ${String(lateMs)} ms after its timestamp`;
}
