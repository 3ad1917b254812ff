import { HASH_BYTES } from "../../base/crypto/hash.ts";
import { assert, expectPresent } from "../../base/runtime/assert.ts";
import type { GatewayQueries } from "../../protocol/api/gatewayQueries.ts";
import type { FinalizationQuery, FinalizedBlock } from "../../protocol/api/history.ts";
import type { SubmitOutcome, TransactionPlace } from "../../protocol/api/submission.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import * as Header from "../../protocol/Header.ts";
import { keyOf } from "../../protocol/lookup/key.ts";
import { RecentKeys } from "../../protocol/lookup/recentKeys.ts";
import type { FinalizedHeader } from "../../protocol/lightclient/finalizedHeader.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import type { FinalBlock } from "../chain/records.ts";
import type { Follower, FollowerPorts } from "./follower.ts";
import { Shield } from "./http/limits/shield.ts";
import { participationOf } from "./participation.ts";
import { cachedSealingKeys } from "./sealingKeys.ts";
import type { EthereumIndexer } from "./search/ethereumIndexer.ts";
import { searchQueries } from "./search/searchQueries.ts";
import { storedPayload } from "./storedPayload.ts";

/** How many transactions are tracked as pending, at least. */
export const PENDING_MAX = 65_536;
/** The maximum number of evidence entries per response. */
export const EVIDENCE_PAGE_MAX = 1_000;

/** Serves queries from the archive. The node is needed only for submissions and corrupt payloads. */
export function createQueries(ports: FollowerPorts, follower: Follower, indexer?: EthereumIndexer): GatewayQueries {
  const { archive, node } = ports;
  const pending = new RecentKeys(PENDING_MAX);
  const shield = new Shield(ports.clock);
  // A transaction that a resume has removed is not pending, even if nobody had asked for it since it became final.
  follower.watch(({ kind }) => {
    if (kind === "rollback") pending.clear();
  });

  async function submit(
    transaction: Transaction.Transaction,
    sender = "",
    hash = Transaction.hash(transaction),
  ): Promise<SubmitOutcome> {
    if (archive.placeOf(transaction.namespace, hash) !== undefined) return { kind: "duplicate", hash };
    const key = keyOf(transaction.namespace, hash);
    const shielded = Shield.senderOf(sender, [transaction.envelope]);
    // A transaction that is already pending needs no room.
    const refusal = pending.has(key) ? undefined : shield.refusal(shielded);
    if (refusal !== undefined) return refusal;
    const outcome = await node.submit(transaction, sender);
    shield.heard(shielded, [outcome]);
    if (outcome.kind === "accepted" || outcome.kind === "duplicate") pending.add(key);
    return outcome;
  }

  function transaction(...[namespace, hash]: Parameters<GatewayQueries["transaction"]>): TransactionPlace {
    const place = archive.placeOf(namespace, hash);
    const key = keyOf(namespace, hash);
    if (place === undefined) return { kind: pending.has(key) ? "pending" : "unknown" };
    pending.delete(key);
    return { kind: "finalized", ...place };
  }

  function finalization(selector: FinalizationQuery): FinalizedHeader | undefined {
    const found = archive.finalization(selector);
    if (found === undefined) return undefined;
    const { header } = expectPresent(archive.blockAt(found.height), "the block of a finalization");
    assert(Certificate.isFinalization(found.certificate), "the archive stores only finalizations");
    return { header, certificate: found.certificate };
  }

  return {
    submit,
    batches: {
      places: (namespace, leaves) =>
        archive.placesOf(
          new Array<{ namespace: typeof namespace }>(leaves.length / HASH_BYTES).fill({ namespace }),
          leaves,
        ),
      submit: async (batch, keys, sender) => {
        const outcomes = await node.submitBatch(batch, sender);
        for (const [position, key] of keys.entries()) {
          const kind = outcomes[position]?.kind;
          if (kind === "accepted" || kind === "duplicate") pending.add(key);
        }
        return outcomes;
      },
      watch: (listener) =>
        follower.watch((change) => {
          if (change.kind === "block" && change.contents !== undefined) listener(change.header.height, change.contents);
        }),
    },
    search: searchQueries(
      archive,
      () => follower.status().oldestHeight,
      () => indexer?.state() ?? Promise.resolve("off"),
    ),
    transaction: (...asked) => Promise.resolve(transaction(...asked)),
    status: () => Promise.resolve(follower.status()),
    health: () => Promise.resolve(follower.health()),
    blockAt: (height) => Promise.resolve(finalizedBlock(archive.blockAt(height))),
    blockByHash: (hash) => {
      const height = archive.heightOf(hash);
      return Promise.resolve(height === undefined ? undefined : finalizedBlock(archive.blockAt(height)));
    },
    payload: (height) => storedPayload(ports, height),
    contents: (height) => {
      const block = archive.blockAt(height);
      return block && follower.cachedContents(block);
    },
    table: (height) => Promise.resolve(archive.tableOf(height)),
    keepTable: (header, table) => {
      archive.saveTable(header, table);
    },
    summary: (height) => Promise.resolve(archive.summaryOf(height)),
    participation: () => Promise.resolve(participationOf(archive.epochs(), (id) => archive.committee(id))),
    extent: (namespace) => Promise.resolve(archive.extentOf(namespace, follower.status().oldestHeight)),
    finalization: (selector) => Promise.resolve(finalization(selector)),
    handover: (epoch) => {
      const height = archive.handoverOf(epoch);
      return Promise.resolve(height === undefined ? undefined : finalization({ kind: "at", height }));
    },
    committee: (id) => Promise.resolve(archive.committee(id)),
    evidence: (from, limit) => Promise.resolve(archive.evidence(from, Math.min(limit, EVIDENCE_PAGE_MAX))),
    resume: () => Promise.resolve(follower.resume()),
    recordProof: (height) => node.recordProof(height),
    sealingKeys: cachedSealingKeys(ports.clock, node),
    upgrades: () => Promise.resolve(follower.upgrades()),
    versions: () => Promise.resolve(follower.versions()),
    historyPath: (height, size) => archive.historyPath(height, size),
    subscribe: (listener) => follower.subscribe(listener),
  };
}

function finalizedBlock(block: FinalBlock | undefined): FinalizedBlock | undefined {
  if (block === undefined) return undefined;
  return { hash: Header.hash(block.header), header: block.header, payloadBytes: block.place.length };
}
