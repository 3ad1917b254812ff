import { decodeAll, type Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { HASH_BYTES, hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import { PROOF_LENGTH_MAX } from "../../base/crypto/merkle.ts";
import * as Batch from "../Batch.ts";
import * as Certificate from "../Certificate.ts";
import { LIMITS_MAX } from "../ClusterConfig.ts";
import * as Header from "../Header.ts";
import type { ConfirmedBlock } from "../lightclient/confirmation.ts";
import type { NamespacePresence, Path } from "../lightclient/proofs.ts";
import * as NamespaceTable from "../NamespaceTable.ts";

/** The binary messages of the WebSocket for submissions. See docs/spec/stream.md. */
export const SUBMISSIONS_PATH = "/v1/submissions";

/** The longest message of a client: a full batch with its lengths and its signature. */
export const OFFER_BYTES_MAX = Batch.BYTES_MAX + Batch.TRANSACTIONS_MAX * (4 + HASH_BYTES) + 128;
const PROBLEM_BYTES_MAX = 4_096;

/** A client's message. The gateway refers to its transactions as `first`, `first + 1` and so on, modulo 2^32. */
export interface Offer {
  readonly first: number;
  readonly batch: Batch.Batch;
}

/** A client's transactions in one namespace of a block. */
export interface Included {
  readonly presence: NamespacePresence;
  /** By ascending index. A transaction that was offered twice has two numbers with the same index. */
  readonly places: readonly { readonly number: number; readonly index: number }[];
  readonly multiproof: Uint8Array;
}

/** A gateway's message. */
export type Report =
  | { readonly kind: "ready" }
  /** The gateway no longer waits for these transactions. `problem` is the JSON of the HTTP API's problem. */
  | { readonly kind: "problem"; readonly numbers: readonly number[]; readonly problem: string }
  | { readonly kind: "block"; readonly block: ConfirmedBlock; readonly included: readonly Included[] };

const KINDS = ["ready", "problem", "block"] as const satisfies readonly Report["kind"][];

export function numberAt(first: number, position: number): number {
  return (first + position) >>> 0;
}

export function encodeOffer({ first, batch }: Offer): Uint8Array {
  const writer = new Writer(4 + Batch.encodedLength(batch)).u32(first);
  Batch.write(writer, batch);
  return writer.finish();
}

/** Throws `DecodeError`. The envelopes are views of `bytes`. */
export function decodeOffer(bytes: Uint8Array): Offer {
  return decodeAll(bytes, (reader) => {
    const offer = { first: reader.u32(), batch: Batch.read(reader) };
    return offer.batch.envelopes.length > 0 ? offer : reader.refuse("a batch must not be empty");
  });
}

export function encodeReport(report: Report): Uint8Array {
  const writer = new Writer(1_024).oneOf(KINDS, report.kind);
  if (report.kind === "problem") {
    writer.list(report.numbers, (out, number) => out.u32(number)).text(report.problem, PROBLEM_BYTES_MAX);
  } else if (report.kind === "block") {
    const { header, finalized, history } = report.block;
    Header.write(writer, header);
    Certificate.write(writer, finalized.certificate);
    writer.optional(history, (out, path) => Header.write(writePath(out, path), finalized.header));
    writer.list(report.included, writeIncluded);
  }
  return writer.finish();
}

/** Throws `DecodeError`. Nothing is verified. */
export function decodeReport(bytes: Uint8Array): Report {
  return decodeAll(bytes, (reader): Report => {
    const kind = reader.oneOf(KINDS);
    if (kind === "ready") return { kind };
    if (kind === "block") {
      return { kind, block: readBlock(reader), included: reader.list(LIMITS_MAX.namespacesMax, readIncluded) };
    }
    const numbers = reader.list(LIMITS_MAX.transactionsMax, (inner) => inner.u32());
    return { kind, numbers, problem: reader.text(PROBLEM_BYTES_MAX) };
  });
}

function readBlock(reader: Reader): ConfirmedBlock {
  const [header, certificate] = [Header.read(reader), Certificate.read(reader)];
  if (!Certificate.isFinalization(certificate)) return reader.refuse("the certificate must be a finalization");
  const later = reader.optional((inner) => ({ history: readPath(inner), header: Header.read(inner) }));
  if (later === undefined) return { header, finalized: { header, certificate } };
  return { header, finalized: { header: later.header, certificate }, history: later.history };
}

function writeIncluded(writer: Writer, { presence, places, multiproof }: Included): void {
  NamespaceTable.write(writer.u64(presence.size), presence.entry);
  writePath(writer.u64(presence.index), presence.path);
  writer.list(places, (out, { number, index }) => out.u32(number).u32(index)).bytes(multiproof);
}

function readIncluded(reader: Reader): Included {
  const [size, entry, index] = [reader.u64(), NamespaceTable.read(reader), reader.u64()];
  return {
    presence: { kind: "present", size, entry, index, path: readPath(reader) },
    places: reader.list(LIMITS_MAX.transactionsMax, (inner) => ({ number: inner.u32(), index: inner.u32() })),
    multiproof: reader.view(HASH_BYTES * LIMITS_MAX.transactionsMax),
  };
}

function writePath(writer: Writer, path: Path): Writer {
  return writer.list(path, (out, hash) => out.fixed(hashBytes(hash), HASH_BYTES));
}

function readPath(reader: Reader): Path {
  return reader.list(PROOF_LENGTH_MAX, (inner) => hashFromBytes(inner.fixed(HASH_BYTES)));
}
