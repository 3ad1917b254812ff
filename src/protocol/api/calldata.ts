import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { hexText } from "../../base/codec/schemas.ts";
import * as Calldata from "../lightclient/calldata.ts";
import { RING_SIZE } from "../lightclient/checkpoint.ts";
import type { Confirmation } from "../lightclient/confirmation.ts";
import * as L1Proofs from "../lightclient/l1Proofs.ts";
import * as Transaction from "../Transaction.ts";
import * as Scalar from "./scalars.ts";

/** A transaction's proof as the bytes that contracts take. The gateway and `crema prove` both answer with this. */

/** What a proof rests on. */
export const proofKind = z.enum(["checkpoint", "certificate"]);

/** A position in the light client: 0 to 63 in the ring, or 64 for the latest checkpoint. */
export const position = z.codec(
  z.string().regex(/^(?:[1-5]?\d|6[0-4])$/, `expected a position from 0 to ${String(RING_SIZE)}`),
  z.bigint(),
  { decode: BigInt, encode: String },
);

export const encodedProof = z.object({
  namespace: Scalar.namespaceId,
  hash: Scalar.hash,
  height: Scalar.height,
  kind: proofKind,
  checkpoint: z.object({ height: Scalar.height, position }).exactOptional(),
  committee: Scalar.committeeId.exactOptional(),
  validUntil: z.iso
    .datetime()
    .meta({ description: "the earliest time at which L1 may replace the checkpoint" })
    .exactOptional(),
  validity: z.string().meta({ description: "how long the proof stays valid, in a sentence" }),
  to: Scalar.address.exactOptional(),
  calldata: hexText()
    .meta({ description: "a call of ConfirmationVerifier.verifyTransaction, which is at the address `to`" })
    .exactOptional(),
  proof: hexText().meta({ description: "abi.encode of the ConfirmedTransaction, for your own contract" }),
});
export type EncodedProof = z.output<typeof encodedProof>;

export interface CheckpointFacts {
  /** The address of `ConfirmationVerifier`, if it is known. */
  readonly verifier: Hex | undefined;
  /** In ISO 8601, if it is known. */
  readonly validUntil: string | undefined;
}

export function byCheckpoint(
  confirmation: Confirmation,
  block: L1Proofs.BlockProof,
  { verifier, validUntil }: CheckpointFacts,
): EncodedProof {
  const proof = L1Proofs.transactionProofOnL1(confirmation, block);
  const { position, checkpoint } = block;
  const stored = `L1 stores checkpoint ${String(checkpoint.height)} at position ${String(position)}`;
  return {
    ...subjectOf(confirmation),
    kind: "checkpoint",
    checkpoint: { height: checkpoint.height, position },
    ...(validUntil !== undefined && { validUntil }),
    validity: `valid while ${stored}${validUntil === undefined ? "" : `, which is at least until ${validUntil}`}`,
    ...(verifier !== undefined && { to: verifier }),
    calldata: Calldata.verifyTransaction(proof),
    proof: Calldata.confirmedTransaction(L1Proofs.checkpointedTransaction(proof)),
  };
}

/** `ConfirmationVerifier` takes no certificates, so there is no `calldata`. Throws `SignatureError`. */
export function byCertificate(confirmation: Confirmation): EncodedProof {
  const { committee } = confirmation.finalized.header;
  return {
    ...subjectOf(confirmation),
    kind: "certificate",
    committee,
    validity: `valid only while committee ${String(committee)} is the light client's, which can end at any moment`,
    proof: Calldata.confirmedTransaction(L1Proofs.confirmedTransaction(confirmation)),
  };
}

function subjectOf(confirmation: Confirmation): Pick<EncodedProof, "namespace" | "hash" | "height"> {
  const { namespace, header } = confirmation;
  return { namespace: namespace.entry.namespace, hash: Transaction.hash(confirmation), height: header.height };
}
