import { Result } from "ethers";
import * as z from "zod";

import { fromHex } from "../../src/base/codec/hex.ts";
import { signatureFromL1 } from "../../src/base/crypto/bls.ts";
import { toHash } from "../../src/base/crypto/hash.ts";
import { contractInterface } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import * as Certificate from "../../src/protocol/Certificate.ts";
import * as Header from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import { CommitteeId, Epoch, Height, View } from "../../src/protocol/scalars.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { lastTransaction } from "./lastTransaction.ts";

const integer = z.bigint();
const hash = z.string().transform((text) => toHash(text.toLowerCase()));
const headerSchema = z.object({
  height: integer.transform(Height),
  epoch: integer.transform(Epoch),
  viewNumber: integer.transform(View),
  committee: integer.transform(CommitteeId),
  timestamp: integer,
  parent: hash,
  history: hash,
  payload: hash,
  namespaces: hash,
  l1Number: integer,
  l1Hash: hash,
  nextCommittee: integer.transform(CommitteeId),
  proposer: integer.transform(Number),
});
const certificateSchema = z.object({
  viewNumber: integer.transform(View),
  absent: z.string().transform(fromHex),
  signature: z.array(z.string()).transform(signatureFromL1),
});
const struct = z.instanceof(Result).transform((fields) => fields.toObject());
const argumentsSchema = z.tuple([struct.pipe(headerSchema), struct.pipe(certificateSchema)]);

/** Reads the block of a light client's latest checkpoint from the transaction that posted it. */
export interface PostedBlocks {
  /** Undefined if there is no checkpoint yet, or if another contract called `advance`. */
  newest(): Promise<FinalizedHeader | undefined>;
}

export function createPostedBlocks(client: L1Client, book: AddressBook): PostedBlocks {
  const newest = lastTransaction(client, book, "CheckpointAdvanced", ({ to, input }) => {
    // Trust only direct calls. If the call went through another contract, the transaction's input is unverified.
    if (to?.toLowerCase() !== book.lightClient.toLowerCase()) return undefined;
    const call = contractInterface("L1LightClient").parseTransaction({ data: input });
    if (call?.name !== "advance") return undefined;
    const [header, { viewNumber, absent, signature }] = argumentsSchema.parse([...call.args]);
    const certificate = { vote: Vote.finalize(header.epoch, viewNumber, Header.hash(header)), absent, signature };
    return Certificate.isFinalization(certificate) ? { header, certificate } : undefined;
  });
  return { newest };
}
