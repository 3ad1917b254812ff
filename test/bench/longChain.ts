import { join } from "node:path";

import { equalBytes } from "../../src/base/codec/hex.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import type { Hash } from "../../src/base/crypto/hash.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { openDiskStore } from "../../src/base/storage/diskStore.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { ChainStore } from "../../src/node/chain/chainStore.ts";
import { openPayloadFiles } from "../../src/node/chain/payloadFiles.ts";
import * as ClusterConfig from "../../src/protocol/ClusterConfig.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import { disperse } from "../../src/protocol/dispersal/dispersal.ts";
import { shardLayout } from "../../src/protocol/dispersal/shardLayout.ts";
import type { Domain } from "../../src/protocol/Domain.ts";
import * as Epochs from "../../src/protocol/Epochs.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import * as Header from "../../src/protocol/Header.ts";
import * as History from "../../src/protocol/History.ts";
import * as NamespaceTable from "../../src/protocol/NamespaceTable.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import { CommitteeId, Epoch, Height, NamespaceId, NO_COMMITTEE, View } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { certificateOf } from "../support/certificateOf.ts";

/** Describes a pregenerated chain. A quorum signs every block with the members' real keys. */
export interface LongChain {
  readonly blocks: number;
  /** Bytes of transaction data per block, split into transactions of at most `TRANSACTION_BYTES`. */
  readonly payloadBytes: number;
  readonly config: ClusterConfig.ClusterConfig;
  readonly domain: Domain & { readonly salt: Hash };
  readonly committee: Committee.Committee;
  /** The 32-byte secret keys of all members, in any order. */
  readonly secretKeys: readonly Uint8Array[];
  readonly anchor: { readonly number: bigint; readonly hash: Hash };
}

const TRANSACTION_BYTES = 512;
const NAMESPACE = NamespaceId(901_001n);
const BLOCK_MS = 1_000n;

/** How long ago genesis must have been for a chain of this length. */
export function chainAgeMs(blocks: number): number {
  return (blocks + 60) * Number(BLOCK_MS);
}

/** Writes the chain into an empty directory; its blocks are not synced. Returns the hash of its last block. */
export async function writeLongChain(path: string, plan: LongChain): Promise<Hash> {
  const { config, committee } = plan;
  const bls = await createNativeBls();
  const store = await openDiskStore(join(path, "blocks"));
  const payloads = await openPayloadFiles(nodeFileSystem, join(path, "payloads"));
  const genesis = Genesis.header(config);
  const chain = await ChainStore.open(
    { ...store, batch: (operations) => store.batch(operations, { sync: false }) },
    payloads,
    genesis,
  );
  await chain.saveCommittee(committee);
  const quorum = quorumOf(plan, (secretKey) => bls.publicKey(secretKey));
  const weights = committee.members.map(({ weight }) => weight);
  const layout = shardLayout(weights, ClusterConfig.shardCount(config, weights.length));
  let parent = genesis;
  let history = History.append(History.EMPTY, Header.hash(genesis));
  for (let number = 1; number <= plan.blocks; number++) {
    const payload = payloadOf(plan.payloadBytes);
    const bytes = Payload.encode(payload);
    const header = next(plan, parent, history, {
      payload: disperse(bytes, layout).commitment,
      namespaces: NamespaceTable.root(Payload.table(Payload.contents(payload))),
    });
    const hash = Header.hash(header);
    const vote = Vote.finalize(header.epoch, header.viewNumber, hash);
    const digest = Vote.digest(vote, plan.domain);
    const votes = quorum.map(({ signer, secretKey }) => ({
      vote,
      signer,
      signature: bls.sign(secretKey, digest),
    }));
    const certificate = certificateOf(vote, votes, committee.members.length, bls);
    history = History.append(history, hash);
    const place = await chain.savePayload({ epoch: header.epoch, view: header.viewNumber, block: hash }, bytes);
    await chain.append([{ header, place }], certificate, history);
    parent = header;
  }
  await payloads.close();
  await store.close();
  return Header.hash(parent);
}

function quorumOf({ committee, secretKeys }: LongChain, publicKey: (secretKey: Uint8Array) => Uint8Array) {
  const members = secretKeys.map((secretKey) => {
    const key = publicKey(secretKey);
    return { secretKey, signer: committee.members.findIndex((member) => equalBytes(member.key, key)) };
  });
  const needed = Committee.quorum(Committee.totalWeight(committee));
  let weight = 0n;
  return members.filter(({ signer }) => {
    const isNeeded = weight < needed;
    if (isNeeded) weight += Committee.member(committee, signer).weight;
    return isNeeded;
  });
}

function payloadOf(payloadBytes: number): Payload.Payload {
  const transactions: Transaction.Transaction[] = [];
  for (let left = payloadBytes; left > 0; left -= TRANSACTION_BYTES) {
    transactions.push(Transaction.plain(NAMESPACE, systemRandom.bytes(Math.min(TRANSACTION_BYTES, left))));
  }
  return Payload.fromTransactions(transactions);
}

function next(
  { config, anchor, committee }: LongChain,
  parent: Header.Header,
  history: History.History,
  roots: Pick<Header.Header, "payload" | "namespaces">,
): Header.Header {
  const height = Height(parent.height + 1n);
  const begins = Header.isHandover(parent);
  const epoch = begins ? Epoch(parent.epoch + 1n) : parent.epoch;
  const isLast = Epochs.isLast(height, BigInt(config.epochLength));
  return {
    height,
    epoch,
    viewNumber: begins ? View(1n) : View(parent.viewNumber + 1n),
    committee: committee.id,
    timestamp: parent.timestamp + BLOCK_MS,
    parent: Header.hash(parent),
    history: History.root(history),
    ...roots,
    l1Number: anchor.number,
    l1Hash: anchor.hash,
    nextCommittee: isLast ? CommitteeId(committee.id) : NO_COMMITTEE,
    proposer: 0,
  };
}
