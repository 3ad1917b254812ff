import { hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import * as Merkle from "../../base/crypto/merkle.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import * as Header from "../Header.ts";
import * as NamespaceTable from "../NamespaceTable.ts";
import type { NamespaceId } from "../scalars.ts";

/**
 * The Merkle proofs that link a finalized header to a transaction, as `ConfirmationVerifier` expects them. Tree sizes
 * never come from a proof: the history's size is the header's height, and `txCount` is in the leaf.
 */

/** From the leaf upwards. */
export type Path = readonly Hash[];

/** A namespace's row and its position in the block's sorted table. */
export interface NamespaceRow {
  readonly entry: NamespaceTable.Entry;
  readonly index: bigint;
  readonly path: Path;
}

/** A namespace that has transactions in the block. */
export interface NamespacePresence extends NamespaceRow {
  readonly kind: "present";
  readonly size: bigint;
}

/**
 * Proves with the two neighbouring rows that a namespace has no transactions in the block. `left` is missing if the
 * namespace would be first, `right` if it would be last, and both if the table is empty.
 */
export interface NamespaceAbsence {
  readonly kind: "absent";
  readonly size: bigint;
  readonly left?: NamespaceRow;
  readonly right?: NamespaceRow;
}

export type NamespaceProof = NamespacePresence | NamespaceAbsence;

/** A transaction's position in its namespace. The row's `txCount` is the number of leaves. */
export interface TransactionProof {
  readonly index: bigint;
  readonly path: Path;
}

function verifyPath(root: Hash, data: Uint8Array, index: bigint, size: bigint, path: Path): boolean {
  return Merkle.verify(hashBytes(root), data, index, size, path.map(hashBytes));
}

/**
 * Given two finalized blocks, proves which block the higher one's history contains at the lower one's height. If it
 * differs from the lower one, the chain has forked.
 */
export interface ForkProof {
  readonly otherBlock: Hash;
  readonly path: Path;
}

/** Returns whether the history of `head` contains `block` at `height`. */
export function isInHistory(block: Hash, height: bigint, head: Header.Header, path: Path): boolean {
  return verifyPath(head.history, hashBytes(block), height, head.height, path);
}

/**
 * LC-10: `block` is in the chain of `head` iff it is `head` itself, or its hash is the leaf at its height in
 * `head.history`, whose size is `head.height`.
 */
export function verifyHistory(head: Header.Header, block: Header.Header, path: Path | undefined): boolean {
  const hash = Header.hash(block);
  if (path === undefined) return hash === Header.hash(head);
  return isInHistory(hash, block.height, head, path);
}

/** Returns undefined if the path has the wrong length for the index. */
function rootOfRow(row: NamespaceRow, size: bigint): Hash | undefined {
  const leaf = Merkle.leafHash(NamespaceTable.leaf(row.entry));
  const root = Merkle.rootFromProof(leaf, row.index, size, row.path.map(hashBytes));
  return root === undefined ? undefined : hashFromBytes(Merkle.sizedRoot(size, root));
}

/** LC-11: a namespace is present iff its row is in the table that `header.namespaces` commits to, size included. */
export function verifyPresence(header: Header.Header, namespace: NamespaceId, proof: NamespacePresence): boolean {
  return proof.entry.namespace === namespace && rootOfRow(proof, proof.size) === header.namespaces;
}

/**
 * LC-12: a namespace is absent iff the table is empty, or it sorts before the first row, after the last, or strictly
 * between two adjacent ones.
 */
export function verifyAbsence(header: Header.Header, namespace: NamespaceId, proof: NamespaceAbsence): boolean {
  const { size, left, right } = proof;
  if (size === 0n)
    return left === undefined && right === undefined && header.namespaces === NamespaceTable.EMPTY_NAMESPACES;
  if (left === undefined && right?.index !== 0n) return false;
  if (right === undefined && left?.index !== size - 1n) return false;
  if (left !== undefined && right !== undefined && left.index + 1n !== right.index) return false;
  if (left !== undefined && left.entry.namespace >= namespace) return false;
  if (right !== undefined && right.entry.namespace <= namespace) return false;
  return [left, right].every((row) => row === undefined || rootOfRow(row, size) === header.namespaces);
}

/** LC-13: a transaction is in a namespace iff its envelope is the leaf at `index` of `txCount` under `txRoot`. */
export function verifyTransaction(entry: NamespaceTable.Entry, envelope: Uint8Array, proof: TransactionProof): boolean {
  return verifyPath(entry.txRoot, envelope, proof.index, entry.txCount, proof.path);
}

/** LC-14: a list is the whole namespace iff it has `txCount` envelopes and their root is `txRoot`. */
export function verifyWhole(entry: NamespaceTable.Entry, envelopes: readonly Uint8Array[]): boolean {
  return BigInt(envelopes.length) === entry.txCount && NamespaceTable.txRoot(envelopes) === entry.txRoot;
}

/** Proves that a namespace is in a block's table, or that it is not. */
export function proveNamespace(table: NamespaceTable.NamespaceTable, namespace: NamespaceId): NamespaceProof {
  const tree = Merkle.tree(table.map((entry) => Merkle.leafHash(NamespaceTable.leaf(entry))));
  const row = (index: number): NamespaceRow => ({
    entry: expectPresent(table[index], "a row of the table"),
    index: BigInt(index),
    path: Merkle.proof(tree, index).map(hashFromBytes),
  });
  const size = BigInt(table.length);
  const found = table.findIndex((entry) => entry.namespace >= namespace);
  const next = found === -1 ? table.length : found;
  if (table[next]?.namespace === namespace) return { kind: "present", size, ...row(next) };
  return {
    kind: "absent",
    size,
    ...(next > 0 && { left: row(next - 1) }),
    ...(next < table.length && { right: row(next) }),
  };
}

/** Proves the transaction at `index` of a namespace, given the tree of its envelopes. */
export function proveTransaction(envelopes: Merkle.Tree | Merkle.PackedTree, index: number): TransactionProof {
  const path = "levels" in envelopes ? Merkle.packedProof(envelopes, index) : Merkle.proof(envelopes, index);
  return { index: BigInt(index), path: path.map(hashFromBytes) };
}
