import { setTimeout as delay } from "node:timers/promises";

import { hexlify, parseUnits, toQuantity, type Wallet } from "ethers";
import { z } from "zod";

import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import type { NodeSet } from "../../../localnet/opStack/nodeSet.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { until } from "../../support/until.ts";
import type { During } from "./scenario.ts";
import { blocks, type Stage } from "./world.ts";

const ref = z.object({ number: z.number() });
const syncStatus = z.object({ unsafe_l2: ref, safe_l2: ref });
const amount = z.string().transform(BigInt);
const sized = z.object({ size: z.string().transform(Number) });
const sidecarStatus = z.object({ head: z.object({ number: z.string().transform(Number) }) });
const LATE_MS_MAX = 3_000;
const FORCING_ATTEMPTS = 5;
const SETTLE_MS = 120_000;
/** Since Isthmus, a transaction pays at least this much for each byte that is not zero. */
const FLOOR_GAS_PER_BYTE = 40;
const TRANSFER_GAS = 21_000;

/** The number of op-node's newest block. */
export async function headOf({ node }: NodeSet): Promise<number> {
  return syncStatus.parse(await node.call("optimism_syncStatus", [])).unsafe_l2.number;
}

/** The number of the newest block that op-node knows to be on L1. */
export async function safeHeadOf({ node }: NodeSet): Promise<number> {
  return syncStatus.parse(await node.call("optimism_syncStatus", [])).safe_l2.number;
}

export async function balanceOf({ rpc }: NodeSet, account: string): Promise<bigint> {
  return amount.parse(await rpc.call("eth_getBalance", [account, "latest"]));
}

/** Waits until the chain keeps up with the clock, every set has the newest block, and every sequencer builds. */
export async function settled(stage: Stage): Promise<void> {
  const { reader, chain } = stage;
  const isOnTime = (): boolean => Date.now() - (reader.newest()?.timestamp ?? 0) * 1_000 < LATE_MS_MAX;
  await until("the chain has caught up with the clock", isOnTime, SETTLE_MS);
  for (const set of chain.sets)
    await until(`${set.name} works`, () => works(set, reader.newest()?.number ?? 0), SETTLE_MS);
}

async function works(set: ChainSet, newest: number): Promise<boolean> {
  const heads = [await headOf(set)];
  // op-node goes on calling itself active while its sidecar restarts.
  if (set.sidecar?.isRunning() === true) {
    const response = await fetch(`${set.sidecarUrl}/status`, { signal: AbortSignal.timeout(LATE_MS_MAX) });
    heads.push(sidecarStatus.parse(await response.json()).head.number);
  }
  if (Math.min(...heads) + 1 < newest) return false;
  return !set.isSequencer || (await set.node.call("admin_sequencerActive", [])) === true;
}

/** Freezes the op-nodes of all other sequencers while `act` runs, which is much faster than restarting them. */
export async function asOnlySequencer(stage: Stage, set: ChainSet, act: () => Promise<void>): Promise<void> {
  const others = stage.chain.sets.filter((one) => one.isSequencer && one !== set && one.services.node.isRunning());
  const signal = (name: NodeJS.Signals): void => {
    for (const { services } of others) services.node.process()?.signal(name);
  };
  signal("SIGSTOP");
  try {
    await until(`${set.name} builds`, () => stage.active() === set);
    await act();
  } finally {
    signal("SIGCONT");
  }
  await settled(stage);
}

/** Makes a sequencer the last submitter, so that it has the next turn. */
export async function putInCharge(stage: Stage, set: ChainSet): Promise<void> {
  if (stage.active() !== set) await asOnlySequencer(stage, set, () => Promise.resolve());
}

/** Restarts op-node and the sidecar with a different execution client. */
export async function relink(set: ChainSet, engineUrl: string): Promise<void> {
  set.links.engine = engineUrl;
  await Promise.all([set.services.node.kill(), set.sidecar?.kill()]);
  await set.start();
}

export async function restartSidecar({ sidecar }: ChainSet): Promise<void> {
  await sidecar?.kill();
  await sidecar?.start();
}

/** Restarts op-node, so that changes to the set's `links` apply. */
export async function restartNode({ services }: NodeSet): Promise<void> {
  await services.node.kill();
  await services.node.start();
}

/** Restarts op-batcher with other flags, and waits until it has posted a new block. Its throttle is then in force. */
export async function restartBatcher({ chain, reader, follower }: Stage, flags: readonly string[]): Promise<void> {
  const { batcher, batching } = chain;
  if (batcher === undefined) return;
  await batcher.kill();
  const goal = (reader.newest()?.number ?? 0) + 1;
  batching.flags = flags;
  await batcher.start();
  await until(`op-batcher posts block ${goal}`, async () => (await safeHeadOf(follower)) >= goal);
}

/** Kills the active sequencer without warning. It comes back once another one has taken over, and no sooner than `awayMs`. */
export async function killActive(stage: Stage, during: During, awayMs = 0): Promise<void> {
  const set = stage.active();
  await during(async () => {
    await set.kill();
    // The first block may have been on its way already.
    await Promise.all([delay(awayMs), blocks(stage, 2)]);
    await set.start();
  });
  await settled(stage);
}

/** Sends transactions of random data to the active sequencer. They all become executable at once. Returns their blocks' sizes. */
export async function sendData(stage: Stage, from: Wallet, count: number, bytes: number): Promise<readonly number[]> {
  const { rpc } = stage.active();
  const first = Number(await rpc.call("eth_getTransactionCount", [from.address, "latest"]));
  const terms = {
    type: 2,
    chainId: stage.chain.spec.chainId,
    to: from.address,
    gasLimit: TRANSFER_GAS + FLOOR_GAS_PER_BYTE * bytes,
    maxFeePerGas: parseUnits("100", "gwei"),
    maxPriorityFeePerGas: 1_000_000,
  };
  const hashes: string[] = [];
  for (let nonce = first + count - 1; nonce >= first; nonce--) {
    const signed = await from.signTransaction({ ...terms, nonce, data: hexlify(systemRandom.bytes(bytes)) });
    hashes.push(String(await rpc.call("eth_sendRawTransaction", [signed])));
  }
  const numbers = new Set<number>();
  for (const hash of hashes) {
    const find = () => [...stage.reader.blocks.values()].find(({ transactions }) => transactions.includes(hash));
    numbers.add((await until(`transaction ${hash} is confirmed`, find, 30_000)).number);
  }
  const sizeOf = async (number: number): Promise<number> =>
    sized.parse(await stage.follower.rpc.call("eth_getBlockByNumber", [toQuantity(number), false])).size;
  return Promise.all([...numbers].map(sizeOf));
}

/**
 * Repeats `send`, which returns the size of its largest block, until that exceeds `bytes`. A sequencer may seal a block while it has
 * executed only some of the transactions, and then spreads them over two.
 */
export async function forceBlock(
  { say }: Stage,
  what: string,
  bytes: number,
  send: () => Promise<number>,
): Promise<void> {
  for (let attempt = 0; attempt < FORCING_ATTEMPTS; attempt++) {
    const largest = await send();
    say(`${what}: the largest block has ${largest} bytes`);
    if (largest > bytes) return;
  }
  throw new Error(`${what}: no block has more than ${bytes} bytes`);
}
