/** A program that was written against the release, and now talks to upgraded nodes. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";

import type { CallOptions, Client, Confirmation, Hash, NamespaceId } from "crema";

import { until } from "../until.ts";
import type { History } from "./network.ts";
import type { Stage } from "./stage.ts";

/** The namespaces of the local network's two rollups. */
const ROLLUPS = [901_001n, 901_002n] as const;
const CALL_MS_MAX = 60_000;
const PROVEN_EVERY = 10;

export interface OldTransaction {
  readonly namespace: NamespaceId;
  readonly hash: Hash;
  readonly height: bigint;
}

const limited = (): CallOptions => ({ signal: AbortSignal.timeout(CALL_MS_MAX) });

export function connect({ sdk, networkFile, network }: Stage, endpoints = network.nodeUrls): Promise<Client> {
  return sdk.clientFromNetworkFile(networkFile, { endpoints });
}

/** `follow` verifies that each block is the parent of the next, that the last one is final, and that nothing is left out. */
export async function readOldChain(stage: Stage, history: History): Promise<readonly OldTransaction[]> {
  const { sdk, network } = stage;
  let found: OldTransaction[] = [];
  for (const url of network.nodeUrls) {
    const client = await connect(stage, [url]);
    found = [];
    for (const namespace of ROLLUPS.map((id) => sdk.NamespaceId(id))) {
      for await (const { header, transactions } of client.follow(namespace, { from: sdk.Height(1n), ...limited() })) {
        found.push(...transactions.map(({ hash }) => ({ namespace, hash, height: header.height })));
        if (header.height >= history.finalizedHeight) break;
      }
    }
    assert.equal(found.length, history.transactionsSubmitted, `${url} serves ${found.length} old transactions`);
    // A node may still be rebuilding its index.
    for (const each of [found[0]!, found.at(-1)!])
      await until(`${url} finds ${each.hash}`, () => confirm(client, each));
  }
  return found;
}

async function confirm(client: Client, { namespace, hash, height }: OldTransaction): Promise<Confirmation> {
  const confirmation = await client.confirmation(namespace, hash, limited());
  assert(confirmation?.header.height === height, `${hash} has no confirmation in block ${height}`);
  return confirmation;
}

export async function confirmOldTransactions(stage: Stage, old: readonly OldTransaction[]): Promise<void> {
  const client = await connect(stage);
  for (const [index, transaction] of old.entries()) {
    const confirmation = await confirm(client, transaction);
    if (index % PROVEN_EVERY === 0) await proveOnL1(stage, client, confirmation);
  }
}

async function proveOnL1({ sdk, network }: Stage, client: Client, confirmation: Confirmation): Promise<void> {
  const { l1Url, chainId, lightClient, deployedAtBlock, confirmationVerifier } = network;
  const provider = sdk.l1Provider({ urls: [l1Url], chainId: BigInt(chainId) });
  const checkpoints = sdk.lightClientCheckpoints({ provider, lightClient, deployedAtBlock });
  await until(`block ${confirmation.header.height} can be proven on L1`, async () => {
    const { block, namespace, transaction } = await client.proveTransaction(confirmation, checkpoints, limited());
    await sdk.confirmationVerifierAt(confirmationVerifier, provider).verifyTransaction(block, namespace, transaction);
  });
}

/** The chain goes on, so the validators could read their keys and signing records, and the relayer its outbox. */
export async function confirmNewTransaction(stage: Stage, history: History): Promise<void> {
  const client = await connect(stage);
  const { confirmation } = await client.submit(stage.sdk.NamespaceId(ROLLUPS[0]), randomBytes(32), limited());
  assert(confirmation.header.height > history.finalizedHeight, "the new transaction is in an old block");
  await proveOnL1(stage, client, confirmation);
  assert.deepEqual((await client.evidence(0, limited())).entries, [], "a validator has signed conflicting votes");
}

/** The released SDK refuses a response with a field that it does not know, so each of its requests is made once. */
export async function makeEveryRequest(stage: Stage, { namespace, hash }: OldTransaction): Promise<void> {
  const { Height, Epoch, CommitteeId } = stage.sdk;
  const client = await connect(stage);
  const requests: Readonly<Record<string, (options: CallOptions) => Promise<unknown>>> = {
    status: (options) => client.status(options),
    namespace: (options) => client.namespace(namespace, options),
    transaction: (options) => client.transaction(namespace, hash, options),
    finalization: (options) => client.finalization({ kind: "at-or-above", height: Height(1n) }, options),
    handover: (options) => client.handover(Epoch(1n), options),
    handovers: (options) => client.handovers({ after: Epoch(0n) }, options),
    committee: (options) => client.committee(CommitteeId(1n), options),
    evidence: (options) => client.evidence(0, options),
    heightAt: (options) => client.heightAt(BigInt(Date.now() - 10_000), options),
    enqueue: (options) => client.enqueue(namespace, randomBytes(32), options),
    watch: async (options) => {
      for await (const block of client.watch(options)) return block;
      return undefined;
    },
  };
  for (const [name, ask] of Object.entries(requests)) {
    await until(`client.${name} succeeds`, async () => assert.notEqual(await ask(limited()), undefined), 15_000);
  }
}
