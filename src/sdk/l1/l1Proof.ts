import { toHex, type Hex } from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../../protocol/Header.ts";
import * as Checkpoint from "../../protocol/lightclient/checkpoint.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import * as L1Proofs from "../../protocol/lightclient/l1Proofs.ts";
import type { Height } from "../../protocol/scalars.ts";
import type { NamespaceContent } from "../blocks/verifiedBlock.ts";
import { NotCheckpointedError, VerificationError } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import type { Transport } from "../transport/transport.ts";
import { historyPath } from "../trust/finality.ts";
import { CheckpointsUnknownError, type CheckpointSource } from "./checkpointSource.ts";

export type TransactionProofOnL1 = L1Proofs.TransactionProofOnL1;

/** Arguments of `ConfirmationVerifier.verifyAllTransactions`, or of `verifyAbsence`. */
export type NamespaceProofOnL1 =
  | {
      readonly kind: "present";
      readonly block: L1Proofs.BlockProof;
      readonly namespace: L1Proofs.NamespaceProof;
      readonly transactions: readonly Hex[];
    }
  | { readonly kind: "absent"; readonly block: L1Proofs.BlockProof; readonly absence: L1Proofs.AbsenceProof };

export async function proveTransaction(
  transport: Transport,
  confirmation: Confirmation,
  source: CheckpointSource,
  signal?: AbortSignal,
): Promise<TransactionProofOnL1> {
  return L1Proofs.transactionProofOnL1(confirmation, await proveBlock(transport, confirmation.header, source, signal));
}

export async function proveNamespace(
  transport: Transport,
  content: NamespaceContent,
  source: CheckpointSource,
  signal?: AbortSignal,
): Promise<NamespaceProofOnL1> {
  return namespaceProofOf(content, await proveBlock(transport, content.header, source, signal));
}

export function namespaceProofOf(
  { namespace, proof, transactions }: NamespaceContent,
  block: L1Proofs.BlockProof,
): NamespaceProofOnL1 {
  if (proof.kind === "absent") return { kind: "absent", block, absence: L1Proofs.absenceProof(namespace, proof) };
  return {
    kind: "present",
    block,
    namespace: L1Proofs.namespaceProof(proof),
    transactions: transactions.map(({ envelope }) => toHex(envelope)),
  };
}

/** SDK-7: runs the same checks as L1, so that a lying endpoint cannot make the caller waste gas. */
async function proveBlock(
  transport: Transport,
  header: Header.Header,
  source: CheckpointSource,
  signal?: AbortSignal,
): Promise<L1Proofs.BlockProof> {
  const stored = await source.checkpoints(header.height).catch((error: unknown) => {
    if (error instanceof CheckpointsUnknownError && source.latest !== undefined) return [];
    throw error;
  });
  const latest = stored.length === 0 ? await source.latest?.() : undefined;
  if (latest !== undefined) {
    if (latest.height < header.height) throw new NotCheckpointedError(header.height, latest.height);
    const hashOf = (given: Header.Header): Hash => Checkpoint.hash(Checkpoint.of(given));
    return proveAgainst(transport, header, { ...latest, position: Checkpoint.LATEST_POSITION, hashOf }, signal);
  }
  const chosen = Checkpoint.choose(stored, header.height);
  if (chosen === undefined) {
    const newest = stored.reduce<Height | undefined>(
      (top, { height }) => (height > (top ?? -1n) ? height : top),
      undefined,
    );
    throw new NotCheckpointedError(header.height, newest);
  }
  return proveAgainst(transport, header, { ...chosen, hash: chosen.blockHash, hashOf: Header.hash }, signal);
}

/** A stored checkpoint, with a hash from L1 that identifies its header. */
interface Target extends Checkpoint.StoredCheckpoint {
  readonly hash: Hash;
  readonly hashOf: (header: Header.Header) => Hash;
}

export async function proveAgainst(
  transport: Transport,
  header: Header.Header,
  { height, position, hash, hashOf }: Target,
  signal: AbortSignal | undefined,
): Promise<L1Proofs.BlockProof> {
  if (hashOf(header) === hash) return { header, checkpoint: Checkpoint.of(header), position, history: [] };
  const { request, schema } = Endpoints.block(height);
  const check = (block: { readonly header: Header.Header }, endpoint: string): Header.Header => {
    const given = hashOf(block.header);
    if (given === hash) return block.header;
    throw new VerificationError(endpoint, { code: "wrong-block", given, expected: hash });
  };
  const head = await transport.ask(request, schema, check, signal);
  const history = await historyPath(transport, header, head, signal);
  return { header, checkpoint: Checkpoint.of(head), position, history };
}
