import {
  borrowedBytes,
  bytes,
  count,
  fieldOf,
  flag,
  list,
  oneOf,
  optional,
  record,
  text,
  uint256,
  uint64,
  type Converter,
} from "../../base/codec/arguments.ts";
import type * as Certificate from "../../protocol/Certificate.ts";
import type { Committee, Member } from "../../protocol/Committee.ts";
import type { Header } from "../../protocol/Header.ts";
import type { Checkpoint } from "../../protocol/lightclient/checkpoint.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import type { FinalizedHeader } from "../../protocol/lightclient/finalizedHeader.ts";
import type { BlockProof } from "../../protocol/lightclient/l1Proofs.ts";
import type * as Proofs from "../../protocol/lightclient/proofs.ts";
import type { Entry } from "../../protocol/NamespaceTable.ts";
import type { NamespaceContent, NamespaceTransaction } from "../blocks/verifiedBlock.ts";
import { committeeId, epoch, hash, height, namespaceId, validatorId, view } from "./values.ts";

/** Converters for what the SDK returns and later takes back. They also accept the JSON of the HTTP API. */

export const header = record<Header>(
  {
    height,
    epoch,
    viewNumber: view,
    committee: committeeId,
    timestamp: uint64,
    parent: hash,
    history: hash,
    payload: hash,
    namespaces: hash,
    l1Number: uint64,
    l1Hash: hash,
    nextCommittee: committeeId,
    proposer: count,
  },
  "the header of a block",
);

const path = list(hash);

const finalized = record<FinalizedHeader>({
  header,
  certificate: record<Certificate.Finalization>({
    vote: record<Certificate.Finalization["vote"]>({ kind: oneOf("finalize"), epoch, view, block: hash }),
    absent: borrowedBytes,
    signature: borrowedBytes,
  }),
});

const entry = record<Entry>({ namespace: namespaceId, txCount: uint64, txRoot: hash });
const row = optional(record<Proofs.NamespaceRow>({ entry, index: uint64, path }));
const presence = record<Proofs.NamespacePresence>({ kind: oneOf("present"), size: uint64, entry, index: uint64, path });
const absence = record<Proofs.NamespaceAbsence>({ kind: oneOf("absent"), size: uint64, left: row, right: row });

const namespaceProof: Converter<Proofs.NamespaceProof> = (value, name) =>
  (fieldOf(value, "kind") === "absent" ? absence : presence)(value, name);

const confirmationFields = record<Confirmation>(
  {
    header,
    finalized,
    history: optional(path),
    namespace: presence,
    transaction: record<Proofs.TransactionProof>({ index: uint64, path }),
    envelope: bytes,
  },
  "a confirmation, as waitForFinality returns it",
);

export const confirmation: Converter<Confirmation> = (value, name) => {
  if (fieldOf(value, "header") !== undefined || fieldOf(value, "confirmation") === undefined) {
    return confirmationFields(value, name);
  }
  throw new TypeError(`${name} must be a confirmation, but it is the whole result of submit: pass its .confirmation`);
};

export const namespaceContent = record<NamespaceContent>(
  {
    header,
    hash: optional(hash),
    finalized: optional(finalized),
    namespace: namespaceId,
    proof: namespaceProof,
    transactions: list(
      record<NamespaceTransaction>({
        hash: optional(hash),
        index: optional(count),
        envelope: bytes,
        data: optional(borrowedBytes),
      }),
    ),
    isNewest: optional(flag),
  },
  "a block, as follow yields it",
);

export const blockProof = record<BlockProof>(
  {
    header,
    checkpoint: record<Checkpoint>({ blockHash: hash, history: hash, height }),
    position: uint256,
    history: (value, name) => [...path(value, name)],
  },
  "the .block of a proof from proveTransaction",
);

const member = record<Member>({
  validator: validatorId,
  key: bytes,
  weight: uint64,
  transportKey: optional(bytes),
  address: optional(text),
});

export const committee = record<Committee>(
  {
    id: committeeId,
    members: list(member),
    randomness: optional(hash),
    createdNumber: optional(uint64),
    createdAt: uint64,
  },
  "a committee",
);
