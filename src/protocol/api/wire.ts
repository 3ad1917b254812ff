import * as z from "zod";

import { fromHex, isHex, toHex } from "../../base/codec/hex.ts";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "../../base/crypto/bls.ts";
import { PROOF_LENGTH_MAX } from "../../base/crypto/merkle.ts";
import { PAYLOAD_BYTES_LIMIT } from "../ClusterConfig.ts";
import { bitmapBytes, SEATS_MAX } from "../Committee.ts";
import type { NamespaceBlock } from "../lightclient/confirmation.ts";
import * as AbsentBlock from "./absentBlock.ts";
import * as Scalar from "./scalars.ts";

/**
 * JSON schemas for blocks, certificates and proofs. Decoded values are well-formed and bounded, but not verified: see
 * `src/protocol/lightclient`. Unknown fields are dropped, so that a client can read the responses of a later release.
 */

/** The maximum number of blocks in a namespace range. */
export const NAMESPACE_RANGE_MAX = 1_000;
const TRANSACTIONS_MAX = 100_000;
const ADDRESS_LENGTH_MAX = 512;

export const header = z.object({
  height: Scalar.height,
  epoch: Scalar.epoch,
  viewNumber: Scalar.view,
  committee: Scalar.committeeId,
  timestamp: Scalar.uint64,
  parent: Scalar.hash,
  history: Scalar.hash,
  payload: Scalar.hash,
  namespaces: Scalar.hash,
  l1Number: Scalar.uint64,
  l1Hash: Scalar.hash,
  nextCommittee: Scalar.committeeId,
  proposer: z.int().min(0).max(0xffff),
});

const finalize = z.object({
  kind: z.literal("finalize"),
  epoch: Scalar.epoch,
  view: Scalar.view,
  block: Scalar.hash,
});

export const certificate = z.object({
  vote: finalize,
  absent: Scalar.bytes(bitmapBytes(SEATS_MAX)),
  signature: Scalar.fixedBytes(SIGNATURE_BYTES),
});

export const finalization = z.object({ header, certificate });

/** A resume signed by a quorum of its committee, with the header of its block. */
export const resume = z.object({
  message: z.object({ epoch: Scalar.epoch, block: Scalar.hash, committee: Scalar.committeeId }),
  header,
  absent: Scalar.bytes(bitmapBytes(SEATS_MAX)),
  signature: Scalar.fixedBytes(SIGNATURE_BYTES),
});

const member = z.object({
  validator: Scalar.validatorId,
  key: Scalar.fixedBytes(PUBLIC_KEY_BYTES),
  weight: Scalar.uint64,
  transportKey: Scalar.fixedBytes(32),
  address: z.string().max(ADDRESS_LENGTH_MAX),
});

export const committee = z.object({
  id: Scalar.committeeId,
  members: z.array(member).max(SEATS_MAX).readonly(),
  randomness: Scalar.hash,
  createdNumber: Scalar.uint64,
  createdAt: Scalar.uint64,
});

export const path = z.array(Scalar.hash).max(PROOF_LENGTH_MAX).readonly();

const entry = z.object({ namespace: Scalar.namespaceId, txCount: Scalar.uint64, txRoot: Scalar.hash });
const row = z.object({ entry, index: Scalar.uint64, path });

const presence = z.object({
  kind: z.literal("present"),
  size: Scalar.uint64,
  entry,
  index: Scalar.uint64,
  path,
});
const absence = z.object({
  kind: z.literal("absent"),
  size: Scalar.uint64,
  left: row.exactOptional(),
  right: row.exactOptional(),
});
export const namespaceProof = z.discriminatedUnion("kind", [presence, absence]);

const transactionProof = z.object({ index: Scalar.uint64, path });
const envelope = Scalar.bytes(PAYLOAD_BYTES_LIMIT);

/** A confirmation without the envelope, which the submitter already has. */
export const receipt = z.object({
  header,
  finalized: finalization,
  history: path.exactOptional(),
  namespace: presence,
  transaction: transactionProof,
});

export const confirmation = receipt.extend({ envelope });

export const namespaceBlock = z.object({
  header,
  proof: namespaceProof,
  envelopes: z.array(envelope).max(TRANSACTIONS_MAX).readonly(),
});

/** A block without the namespace is encoded as a string, so a range of them is short and quick to check. */
const rangeBlock = z.codec(
  z.union([
    z
      .string()
      .max(2 + 2 * AbsentBlock.BYTES_MAX)
      .meta({ description: "a block without the namespace: header and proof, hexadecimal" }),
    namespaceBlock,
  ]),
  z.custom<NamespaceBlock>((value) => typeof value === "object" && value !== null, "expected a block"),
  {
    decode: (given, context) => {
      if (typeof given !== "string") return given;
      const block = isHex(given) ? AbsentBlock.decode(fromHex(given)) : undefined;
      if (block !== undefined) return block;
      context.issues.push({ code: "custom", message: "expected a header and a proof of absence", input: given });
      return z.NEVER;
    },
    encode: (block) => (AbsentBlock.isAbsent(block) ? toHex(AbsentBlock.encode(block)) : block),
  },
);

/**
 * A namespace over consecutive blocks. `finalized` and `history` prove the last block as in a confirmation, and each block proves
 * its parent. `finalized` is absent iff `blocks` is empty.
 */
export const namespaceRange = z.object({
  /** The height of the endpoint's latest final block. */
  newest: Scalar.height,
  blocks: z.array(rangeBlock).max(NAMESPACE_RANGE_MAX).readonly(),
  finalized: finalization.exactOptional(),
  history: path.exactOptional(),
});

export const historyProof = z.object({ header, size: Scalar.height, path });

/** The route for requests from other nodes. Its bodies are binary, so it is not in the route table. */
export const QUESTIONS_PATH = "/v1/questions";
