import * as Abi from "../../base/codec/abi.ts";
import type { Hex } from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { Header } from "../Header.ts";
import type * as L1Proofs from "./l1Proofs.ts";

/** The structs of `l1Proofs.ts` as the bytes that contracts take. A test compares them with the compiled ABIs. */

const VERIFY_TRANSACTION = "0x01a48b60";

/** A call of `ConfirmationVerifier.verifyTransaction`, with its selector. */
export function verifyTransaction({ block, namespace, transaction }: L1Proofs.TransactionProofOnL1): Hex {
  const { digits } = Abi.tuple(blockProof(block), namespaceProof(namespace), transactionProof(transaction));
  return `${VERIFY_TRANSACTION}${digits}`;
}

/** `abi.encode(proof)`. After a selector, this calls a function whose only parameter is a `ConfirmedTransaction`. */
export function confirmedTransaction({ finalBlock, namespace, transaction }: L1Proofs.ConfirmedTransaction): Hex {
  const final = Abi.tuple(blockProof(finalBlock.proof), header(finalBlock.head), certificate(finalBlock.certificate));
  return `0x${Abi.tuple(Abi.tuple(final, namespaceProof(namespace), transactionProof(transaction))).digits}`;
}

function header(given: Header): Abi.Value {
  return Abi.tuple(
    ...[given.height, given.epoch, given.viewNumber, given.committee, given.timestamp].map(Abi.uint),
    ...[given.parent, given.history, given.payload, given.namespaces].map(Abi.bytes32),
    Abi.uint(given.l1Number),
    Abi.bytes32(given.l1Hash),
    Abi.uint(given.nextCommittee),
    Abi.uint(given.proposer),
  );
}

function certificate({ viewNumber, absent, signature }: L1Proofs.Certificate): Abi.Value {
  return Abi.tuple(Abi.uint(viewNumber), Abi.bytes(absent), Abi.tuple(...signature.map(Abi.bytes32)));
}

function blockProof(given: L1Proofs.BlockProof): Abi.Value {
  const { blockHash, history, height } = given.checkpoint;
  const checkpoint = Abi.tuple(Abi.bytes32(blockHash), Abi.bytes32(history), Abi.uint(height));
  return Abi.tuple(header(given.header), checkpoint, Abi.uint(given.position), path(given.history));
}

function namespaceProof({ entry, index, size, proof }: L1Proofs.NamespaceProof): Abi.Value {
  const row = Abi.tuple(Abi.uint(entry.namespace), Abi.uint(entry.txCount), Abi.bytes32(entry.txRoot));
  return Abi.tuple(row, Abi.uint(index), Abi.uint(size), path(proof));
}

function transactionProof({ envelope, index, proof }: L1Proofs.TransactionProof): Abi.Value {
  return Abi.tuple(Abi.bytes(envelope), Abi.uint(index), path(proof));
}

function path(hashes: readonly Hash[]): Abi.Value {
  return Abi.array(hashes.map(Abi.bytes32));
}
