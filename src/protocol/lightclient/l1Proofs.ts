import type { Hex } from "../../base/codec/hex.ts";
import { toHex } from "../../base/codec/hex.ts";
import type { SignatureWords } from "../../base/crypto/bls.ts";
import { nobleBls } from "../../base/crypto/blsNoble.ts";
import { ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import type * as ProtocolCertificate from "../Certificate.ts";
import type * as Header from "../Header.ts";
import type * as NamespaceTable from "../NamespaceTable.ts";
import { NamespaceId } from "../scalars.ts";
import * as Checkpoint from "./checkpoint.ts";
import type { ConfirmedBlock, Confirmation } from "./confirmation.ts";
import type * as Proofs from "./proofs.ts";

/**
 * The structs in `contracts/types/Confirmation.sol` as ethers expects them, with integers as bigint and bytes as 0x
 * strings.
 */

export interface BlockProof {
  readonly header: Header.Header;
  readonly checkpoint: Checkpoint.Checkpoint;
  /** Position in the light client's ring, or `LATEST_POSITION`. */
  readonly position: bigint;
  /** Empty when the block is the checkpoint. */
  readonly history: Hash[];
}

export interface NamespaceProof {
  readonly entry: NamespaceTable.Entry;
  readonly index: bigint;
  readonly size: bigint;
  readonly proof: Hash[];
}

export interface AbsenceProof {
  readonly namespace: NamespaceId;
  readonly size: bigint;
  /** The index of the first entry above the namespace, or `size` if there is none. */
  readonly next: bigint;
  readonly before: NamespaceTable.Entry;
  readonly beforeProof: Hash[];
  readonly after_: NamespaceTable.Entry;
  readonly afterProof: Hash[];
}

export interface TransactionProof {
  readonly envelope: Hex;
  readonly index: bigint;
  readonly proof: Hash[];
}

/** Arguments of `ConfirmationVerifier.verifyTransaction`, in order. */
export interface TransactionProofOnL1 {
  readonly block: BlockProof;
  readonly namespace: NamespaceProof;
  readonly transaction: TransactionProof;
}

/** `contracts/types/Certificate.sol`. */
export interface Certificate {
  readonly viewNumber: bigint;
  readonly absent: Hex;
  readonly signature: SignatureWords;
}

export interface FinalBlock {
  readonly proof: BlockProof;
  readonly head: Header.Header;
  readonly certificate: Certificate;
}

export interface ConfirmedTransaction {
  readonly finalBlock: FinalBlock;
  readonly namespace: NamespaceProof;
  readonly transaction: TransactionProof;
}

/** The signature is not a valid group element, so L1 would reject it. */
export class SignatureError extends Error {
  override readonly name = "SignatureError";
}

/** Encodes a signature as `bytes32[8]`. Throws `SignatureError`. */
export function signatureWords(signature: Uint8Array): SignatureWords {
  const words = nobleBls.signatureToL1(signature);
  if (words === undefined) throw new SignatureError(`not a signature: ${toHex(signature)}`);
  return words;
}

const CERTIFICATES_MAX = 16;
const certificates = new Map<Hex, Certificate>();

/**
 * Converts a certificate for L1. The result is cached, because many proofs share a certificate and the conversion takes
 * a few milliseconds. Throws `SignatureError`.
 */
export function certificate({ vote, absent, signature }: ProtocolCertificate.Finalization): Certificate {
  const key = toHex(signature);
  const viewNumber = vote.view;
  const known = certificates.get(key);
  if (known?.viewNumber === viewNumber && known.absent === toHex(absent)) return known;
  const made = { viewNumber, absent: toHex(absent), signature: signatureWords(signature) };
  const [oldest] = certificates.keys();
  if (certificates.size >= CERTIFICATES_MAX && oldest !== undefined) certificates.delete(oldest);
  certificates.set(key, made);
  return made;
}

const NO_ENTRY: NamespaceTable.Entry = { namespace: NamespaceId(0n), txCount: 0n, txRoot: ZERO_HASH };

export function namespaceProof({ entry, index, size, path }: Proofs.NamespacePresence): NamespaceProof {
  return { entry, index, size, proof: [...path] };
}

export function absenceProof(namespace: NamespaceId, { size, left, right }: Proofs.NamespaceAbsence): AbsenceProof {
  return {
    namespace,
    size,
    next: left === undefined ? 0n : left.index + 1n,
    before: left?.entry ?? NO_ENTRY,
    beforeProof: [...(left?.path ?? [])],
    after_: right?.entry ?? NO_ENTRY,
    afterProof: [...(right?.path ?? [])],
  };
}

export function transactionProof(envelope: Uint8Array, { index, path }: Proofs.TransactionProof): TransactionProof {
  return { envelope: toHex(envelope), index, proof: [...path] };
}

/**
 * Proves a block with its certificate, which is valid while the signing committee is installed. After that, pass a
 * checkpoint proof as `byCheckpoint`. Throws `SignatureError`.
 */
export function finalBlock({ header, finalized, history }: ConfirmedBlock, byCheckpoint?: BlockProof): FinalBlock {
  const signed = certificate(finalized.certificate);
  // View 0 means that there is no certificate.
  if (byCheckpoint !== undefined) {
    return { proof: byCheckpoint, head: header, certificate: { ...signed, viewNumber: 0n } };
  }
  const checkpoint = Checkpoint.of(finalized.header);
  return {
    proof: { header, checkpoint, position: 0n, history: [...(history ?? [])] },
    head: finalized.header,
    certificate: signed,
  };
}

/**
 * Builds the argument for `Confirmation.checkConfirmed`. See `finalBlock` for `byCheckpoint`. Throws `SignatureError`.
 */
export function confirmedTransaction(confirmation: Confirmation, byCheckpoint?: BlockProof): ConfirmedTransaction {
  return {
    finalBlock: finalBlock(confirmation, byCheckpoint),
    namespace: namespaceProof(confirmation.namespace),
    transaction: transactionProof(confirmation.envelope, confirmation.transaction),
  };
}

export function transactionProofOnL1(confirmation: Confirmation, block: BlockProof): TransactionProofOnL1 {
  return {
    block,
    namespace: namespaceProof(confirmation.namespace),
    transaction: transactionProof(confirmation.envelope, confirmation.transaction),
  };
}

/**
 * The argument for `Confirmation.checkConfirmed` with an empty certificate. That costs less gas, and gives the same bytes
 * whichever certificate a node has.
 */
export function checkpointedTransaction({ block, namespace, transaction }: TransactionProofOnL1): ConfirmedTransaction {
  const zero = ZERO_HASH;
  const none: Certificate = {
    viewNumber: 0n,
    absent: "0x",
    signature: [zero, zero, zero, zero, zero, zero, zero, zero],
  };
  return { finalBlock: { proof: block, head: block.header, certificate: none }, namespace, transaction };
}
