import { decodeAll, type Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import * as Batch from "../../protocol/Batch.ts";
import { CommitteeId, Height, NamespaceId } from "../../protocol/scalars.ts";
import type { Transaction } from "../../protocol/Transaction.ts";

/** The gateway's requests to its node, which does not trust the gateway. */
export type ChannelRequest =
  /** The first request. */
  | { readonly type: "settings" }
  | { readonly type: "poll"; readonly from: Height; readonly evidence: number }
  | { readonly type: "submit"; readonly transaction: Transaction; readonly sender: string }
  | { readonly type: "batch"; readonly batch: Batch.Batch; readonly sender: string }
  | { readonly type: "committee" | "sealing-keys"; readonly id: CommitteeId }
  | { readonly type: "restore-payload" | "record-proof"; readonly height: Height }
  | { readonly type: "metrics" }
  | { readonly type: "listening"; readonly url: string }
  | { readonly type: "not-listening"; readonly reason: string }
  | { readonly type: "failed"; readonly reason: string; readonly isDamage: boolean };

const TYPES = [
  "settings",
  "poll",
  "submit",
  "committee",
  "restore-payload",
  "metrics",
  "listening",
  "not-listening",
  "failed",
  "record-proof",
  "batch",
  "sealing-keys",
] as const satisfies readonly ChannelRequest["type"][];

const TEXT_BYTES_MAX = 512;
/** The maximum size of a request, excluding its transaction. */
export const REQUEST_OVERHEAD_BYTES = 1_024;

export interface NumberedRequest {
  /** The response carries the same number. */
  readonly number: number;
  readonly request: ChannelRequest;
}

export function encodeRequest({ number, request }: NumberedRequest): Uint8Array {
  const capacity = REQUEST_OVERHEAD_BYTES + (request.type === "batch" ? Batch.encodedLength(request.batch) : 0);
  const writer = new Writer(capacity).u32(number).oneOf(TYPES, request.type);
  switch (request.type) {
    case "poll":
      writer.u64(request.from).u32(request.evidence);
      break;
    case "submit":
      writer.u64(request.transaction.namespace).bytes(request.transaction.envelope);
      writer.text(request.sender, TEXT_BYTES_MAX);
      break;
    case "batch":
      Batch.write(writer, request.batch);
      writer.text(request.sender, TEXT_BYTES_MAX);
      break;
    case "committee":
    case "sealing-keys":
      writer.u64(request.id);
      break;
    case "restore-payload":
    case "record-proof":
      writer.u64(request.height);
      break;
    case "settings":
    case "metrics":
      break;
    case "listening":
      writer.bytes(new TextEncoder().encode(request.url));
      break;
    case "failed":
      writer.bytes(new TextEncoder().encode(printable(request.reason))).u8(request.isDamage ? 1 : 0);
      break;
    case "not-listening":
      writer.bytes(new TextEncoder().encode(printable(request.reason)));
  }
  return writer.finish();
}

/** Fits any text into a request, at one byte for each character. */
function printable(text: string): string {
  return text.replace(/[^ -~]/g, "?").slice(0, TEXT_BYTES_MAX);
}

function readReason(reader: Reader): string {
  const reason = reader.text(TEXT_BYTES_MAX);
  return reason === printable(reason) ? reason : reader.refuse("a reason must be printable ASCII");
}

/** Throws `DecodeError`. */
export function decodeRequest(bytes: Uint8Array, transactionBytesMax: number): NumberedRequest {
  return decodeAll(bytes, (reader) => {
    const number = reader.u32();
    return { number, request: read(reader, reader.oneOf(TYPES), transactionBytesMax) };
  });
}

function read(reader: Reader, type: ChannelRequest["type"], transactionBytesMax: number): ChannelRequest {
  switch (type) {
    case "poll":
      return { type, from: Height(reader.u64()), evidence: reader.u32() };
    case "submit": {
      const namespace = NamespaceId(reader.u64());
      const transaction = { namespace, envelope: reader.bytes(transactionBytesMax) };
      return { type, transaction, sender: reader.text(TEXT_BYTES_MAX) };
    }
    case "batch":
      return { type, batch: Batch.read(reader), sender: reader.text(TEXT_BYTES_MAX) };
    case "committee":
    case "sealing-keys":
      return { type, id: CommitteeId(reader.u64()) };
    case "restore-payload":
    case "record-proof":
      return { type, height: Height(reader.u64()) };
    case "settings":
    case "metrics":
      return { type };
    case "listening":
      return { type, url: reader.text(TEXT_BYTES_MAX) };
    case "failed":
      return { type, reason: readReason(reader), isDamage: reader.bool() };
    case "not-listening":
      return { type, reason: readReason(reader) };
  }
}
