import { openChain } from "../../../localnet/l1Node.ts";
import type { LocalNetwork } from "../../../localnet/network.ts";
import type { LocalChain } from "../../../localnet/swaps/chain.ts";
import { encodeFreeze } from "../../../relayer/duties/encode.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { readPasswordFile } from "../../../src/base/program/keystore.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../../src/base/runtime/clock.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { lightClientAt } from "../../../src/l1/contracts.ts";
import { requestResumeSignature } from "../../../src/node/admin/adminClient.ts";
import { openValidatorKeys } from "../../../src/node/signer/validatorKeys.ts";
import * as Views from "../../../src/protocol/api/views.ts";
import { View } from "../../../src/protocol/scalars.ts";
import { certify } from "../../relayer/support/chain.ts";
import { readSwaps, withProvider, type SwapLedger } from "../../support/swapLedger.ts";
import { eventually } from "./patience.ts";

const DAY_SECONDS = 86_400;
/** The fork uses a view far in the future, so that its signatures do not get the validators slashed. */
const VIEWS_AHEAD = 1_000_000n;
const STANDSTILL_MS = 4_000;
export const INCLUSION_MS = 2_000;
const QUORUM = 3;

/** An outage as it was observed on the chains. */
export interface Outage {
  readonly seconds: number;
  /** Swaps with both legs locked while the network stood still. */
  readonly lockedSwaps: number;
}

/** Retries while a chain is down. */
export async function readLedger(chains: readonly LocalChain[]): Promise<SwapLedger> {
  let ledger: SwapLedger | undefined;
  await eventually("both chains respond", async () => {
    ledger = await readSwaps(chains);
    return true;
  });
  return expectPresent(ledger, "the ledger");
}

function secondsSince(startedMs: number): number {
  return Math.round((systemClock.monotonicMs() - startedMs) / 1_000);
}

/** Advances L1's clock. */
async function pass({ l1, chain }: LocalNetwork, days: number): Promise<void> {
  await l1.provider.send("evm_increaseTime", [Math.round(days * DAY_SECONDS)]);
  await chain.mine(4);
}

/** Freezes one chain's light client with a fork that all validators sign, and waits until the relayer has copied it to L1. */
export async function freezeClient(network: LocalNetwork, chain: LocalChain): Promise<void> {
  const { name, chainId, node, book } = chain;
  const { book: l1Book, layout, validators } = network;
  const reader = await network.client(0);
  const bls = await createNativeBls();
  const secretKeys = await Promise.all(
    validators.map(async (validator) => {
      const directory = layout.nodeDir(validator.name);
      const password = await readPasswordFile(`${directory}/password`);
      return (await openValidatorKeys(nodeFileSystem, `${directory}/keys`, password, bls)).voting.secretKey;
    }),
  );
  const client = openChain(node.url, chainId);
  // Only confirmed blocks count, because killing the node can undo any other.
  const isFrozen = (): Promise<boolean> =>
    withProvider(chain, (provider) => lightClientAt(book.lightClient, provider).isFrozen());
  await eventually(`the light client on ${name} is frozen`, async () => {
    if (await isFrozen()) return true;
    const lower = expectPresent(await reader.finalization({ kind: "latest" }), "a final block");
    if (lower.header.nextCommittee !== 0n) return false;
    const header = { ...lower.header, viewNumber: View(lower.header.viewNumber + VIEWS_AHEAD) };
    const domain = { chainId: BigInt(l1Book.chainId), stakeTable: l1Book.stakeTable, salt: l1Book.genesisHash };
    const certificate = certify(header, { committee: header.committee, secretKeys }, domain);
    const data = encodeFreeze({ lower, higher: { header, certificate }, proof: undefined });
    const signer = await client.provider.getSigner(0);
    await signer.sendUncheckedTransaction({ to: book.lightClient, data });
    await sleep(systemClock, INCLUSION_MS);
    return isFrozen();
  });
  client.close();
  const onL1 = lightClientAt(l1Book.lightClient, network.l1.provider);
  await eventually("the light client on L1 is frozen", () => onL1.isFrozen());
}

/**
 * Advances L1's clock until the committee has expired there. The other chains keep the real time: block timestamps come from
 * the validators' clocks, so on a chain that is 15 days ahead, `lock` would consider the light client stale forever.
 */
export function expireCommittee(network: LocalNetwork): Promise<void> {
  return pass(network, 15);
}

async function statusOf(url: string) {
  return Views.status.parse(await (await fetch(`${url}/v1/status`)).json());
}

/** Waits until the network has halted, and has a new committee resume it. */
export async function resume(network: LocalNetwork, chains: readonly LocalChain[]): Promise<Outage> {
  const { validators, stakers, book, l1, layout } = network;
  const client = lightClientAt(book.lightClient, l1.provider);
  const { epochShift: before } = await client.state();
  const urls = validators.map(({ apiUrl }) => apiUrl);
  const startedMs = systemClock.monotonicMs();
  let previous = "";
  // The resume keeps all final blocks, so every validator must have the latest one.
  await eventually("every validator has halted at the same height", async () => {
    const heights = (await Promise.all(urls.map(statusOf))).map(({ height }) => height);
    const [last, present] = [previous, heights.join()];
    previous = present;
    await sleep(systemClock, STANDSTILL_MS);
    return last === present && new Set(heights).size === 1;
  });

  // A sequencer that restarts during the halt cannot confirm a block and serves nothing, so read from the nodes.
  const { bothLocked } = await readLedger(chains.map((chain) => ({ ...chain, rpcUrl: chain.node.url })));
  await stakers.rotate();
  const committee = await stakers.newestCommittee();
  await pass(network, 2.1);
  const { height, epoch, hash } = await Promise.any(urls.map(statusOf));
  const request = { epoch: (epoch + 2n).toString(), block: hash, committee: committee.toString() };
  for (const { name } of validators.slice(0, QUORUM)) {
    await eventually(
      `${name} signs`,
      async () => (await requestResumeSignature(layout.nodeDir(name), request)) === null,
    );
  }
  await eventually("the relayer proposes the resume", async () => (await client.pendingResume()).epoch === epoch + 2n);
  await pass(network, 4.1);
  await eventually("L1 has a new checkpoint", async () => (await client.state()).height > height);
  for (const { name, chainId, rpcUrl, book: there } of chains) {
    const other = openChain(rpcUrl, chainId);
    const remote = lightClientAt(there.lightClient, other.provider);
    await eventually(`the light client on ${name} has adopted the resume`, async () => {
      return (await remote.state()).epochShift > before && !(await remote.isFrozen());
    });
    other.close();
  }
  return { seconds: secondsSince(startedMs), lockedSwaps: bothLocked };
}
