import { hashBytes, hashFromBytes, unpackHashes, type Hash } from "../../../../base/crypto/hash.ts";
import * as Merkle from "../../../../base/crypto/merkle.ts";
import { assert, expectPresent } from "../../../../base/runtime/assert.ts";
import { keepNewest } from "../../../../base/runtime/keepNewest.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import type { FinalizedBlock } from "../../../../protocol/api/history.ts";
import type { Anchor } from "../../../../protocol/api/views.ts";
import type * as Header from "../../../../protocol/Header.ts";
import type { ConfirmedBlock, InclusionProof, NamespaceBlock } from "../../../../protocol/lightclient/confirmation.ts";
import type { FinalizedHeader } from "../../../../protocol/lightclient/finalizedHeader.ts";
import * as Proofs from "../../../../protocol/lightclient/proofs.ts";
import * as NamespaceTable from "../../../../protocol/NamespaceTable.ts";
import * as Payload from "../../../../protocol/Payload.ts";
import type { Height, NamespaceId } from "../../../../protocol/scalars.ts";
import { ProblemError } from "../errors/problem.ts";

/** The maximum number of blocks whose Merkle trees are cached. */
export const TREES_MAX = 16;

/** Hashing an entry of a namespace table takes about as long as reading this much payload. */
export const ENTRY_COST_BYTES = 512;

export type BlockReference = Height | Hash | "latest";

/** Reads final blocks and builds proofs. Throws `ProblemError` if the requested data is unavailable. */
export interface ChainReader {
  block(reference: BlockReference): Promise<FinalizedBlock>;
  payload(block: FinalizedBlock): Promise<Payload.Payload>;
  /** Proves the transaction at `index` in a namespace, which must be present in the block. */
  inclusion(block: FinalizedBlock, namespace: NamespaceId, index: number): Promise<InclusionProof>;
  /** All transactions of a namespace in a block. */
  namespace(block: FinalizedBlock, namespace: NamespaceId): Promise<NamespaceBlock>;
  /** Estimates the cost of calling `namespace`, as the number of payload bytes that could be read in the same time. */
  costOf(block: FinalizedBlock, namespace: NamespaceId): Promise<number>;
  /** Adds the finalization that proves a block. */
  confirm(header: Header.Header, anchor: Anchor): Promise<ConfirmedBlock>;
  historyPath(height: Height, head: Header.Header): Promise<readonly Hash[]>;
}

/** The trees of a block's payload. */
interface Trees {
  readonly table: NamespaceTable.NamespaceTable;
  readonly transactions: ReadonlyMap<NamespaceId, Merkle.Tree>;
}

export function createChainReader(queries: GatewayQueries): ChainReader {
  const recent = new Map<Hash, Promise<Trees>>();

  async function block(reference: BlockReference): Promise<FinalizedBlock> {
    const found = await findBlock(queries, reference);
    if (found !== undefined) return found;
    const { height } = await queries.status();
    const values = { block: String(reference), finalizedHeight: height.toString() };
    throw new ProblemError("unknown-block", `block ${String(reference)} is not finalized on this node`, values);
  }

  async function payload(of: FinalizedBlock): Promise<Payload.Payload> {
    if (of.header.namespaces === NamespaceTable.EMPTY_NAMESPACES) return [];
    const found = await queries.payload(of.header.height);
    if (found !== undefined) return found;
    const { oldestHeight } = await queries.status();
    const values = { height: of.header.height.toString(), oldestHeight: oldestHeight.toString() };
    throw new ProblemError("pruned", `this node does not store the payload at height ${values.height}`, values);
  }

  async function contents(of: FinalizedBlock): Promise<Payload.Contents> {
    return queries.contents(of.header.height) ?? Payload.contents(await payload(of));
  }

  /** Returns the cached table, or undefined if it has not been computed yet. */
  async function knownTable(of: FinalizedBlock): Promise<NamespaceTable.NamespaceTable | undefined> {
    if (of.header.namespaces === NamespaceTable.EMPTY_NAMESPACES) return [];
    return (await recent.get(of.hash))?.table ?? queries.table(of.header.height);
  }

  /** Caches the promise, because clients that wait for the same block request it at the same time. */
  function trees(of: FinalizedBlock): Promise<Trees> {
    const known = recent.get(of.hash);
    if (known !== undefined) return known;
    const grown = contents(of).then((found) => {
      const made = treesOf(found);
      queries.keepTable(of.header, made.table);
      return made;
    });
    recent.set(of.hash, grown);
    grown.catch(() => recent.delete(of.hash));
    keepNewest(recent, TREES_MAX);
    return grown;
  }

  async function inclusion(of: FinalizedBlock, id: NamespaceId, index: number): Promise<InclusionProof> {
    const { table, transactions } = await trees(of);
    const namespace = Proofs.proveNamespace(table, id);
    assert(namespace.kind === "present", `namespace ${String(id)} must be in the block that the index points to`);
    const tree = expectPresent(transactions.get(id), "the tree of a namespace in the table");
    return { namespace, transaction: Proofs.proveTransaction(tree, index) };
  }

  async function namespace(of: FinalizedBlock, id: NamespaceId): Promise<NamespaceBlock> {
    const table = (await knownTable(of)) ?? (await trees(of)).table;
    const proof = Proofs.proveNamespace(table, id);
    if (proof.kind === "absent") return { header: of.header, proof, envelopes: [] };
    const part = (await payload(of)).find((candidate) => candidate.namespace === id);
    return { header: of.header, proof, envelopes: part?.envelopes ?? [] };
  }

  async function costOf(of: FinalizedBlock, id: NamespaceId): Promise<number> {
    const table = await knownTable(of);
    const isRead = table?.some((entry) => entry.namespace === id) ?? true;
    return (isRead ? of.payloadBytes : 0) + (table?.length ?? 0) * ENTRY_COST_BYTES;
  }

  async function historyPath(height: Height, head: Header.Header): Promise<readonly Hash[]> {
    const path = await queries.historyPath(height, head.height);
    if (path !== undefined) return path;
    const values = { height: height.toString(), size: head.height.toString() };
    throw new ProblemError("pruned", "this node's history tree does not cover the requested range", values);
  }

  async function confirm(header: Header.Header, anchor: Anchor): Promise<ConfirmedBlock> {
    const finalized = await findAnchor(queries, header, anchor);
    if (finalized.header.height === header.height) return { header, finalized };
    return { header, finalized, history: await historyPath(header.height, finalized.header) };
  }

  return { block, payload, inclusion, namespace, costOf, confirm, historyPath };
}

function treesOf(contents: Payload.Contents): Trees {
  const transactions = new Map<NamespaceId, Merkle.Tree>();
  const table = contents.map(({ namespace, leaves }) => {
    const hashes = unpackHashes(leaves);
    const tree = Merkle.tree(hashes.map(hashBytes));
    transactions.set(namespace, tree);
    return { namespace, txCount: BigInt(hashes.length), txRoot: hashFromBytes(Merkle.rootOf(tree)) };
  });
  return { table, transactions };
}

async function findBlock(queries: GatewayQueries, reference: BlockReference): Promise<FinalizedBlock | undefined> {
  if (typeof reference === "bigint") return queries.blockAt(reference);
  if (reference !== "latest") return queries.blockByHash(reference);
  const { height } = await queries.status();
  return queries.blockAt(height);
}

async function findAnchor(queries: GatewayQueries, header: Header.Header, anchor: Anchor): Promise<FinalizedHeader> {
  const { height } = header;
  const selector = anchor === "latest" ? ({ kind: "latest" } as const) : ({ kind: "at-or-above", height } as const);
  const finalized = await queries.finalization(selector);
  if (finalized !== undefined && finalized.header.height >= height) return finalized;
  const values = { height: height.toString() };
  throw new ProblemError(
    "unknown-finalization",
    `this node has no finalization at or above height ${values.height}`,
    values,
  );
}
