import type { Payload } from "../../protocol/Payload.ts";
import * as Records from "../../protocol/sealing/Records.ts";
import { dataOffset } from "../../protocol/Transaction.ts";

/** The first byte of every record of sealing. */
const FIRST_BYTE = 0xff;

/** The data of a valid envelope, as a view. */
export function dataOf(envelope: Uint8Array): Uint8Array {
  return envelope.subarray(dataOffset(envelope));
}

/** The kind of record in an envelope. Every transaction passes through here, so other data costs only two comparisons. */
export function recordKind(envelope: Uint8Array): Records.Kind | undefined {
  return envelope[dataOffset(envelope)] === FIRST_BYTE ? Records.kindOf(dataOf(envelope)) : undefined;
}

/** The namespaces that contain a record of sealing, with all their transactions. */
export function withRecords(payload: Payload): Payload {
  return payload.filter(({ envelopes }) => envelopes.some((envelope) => recordKind(envelope) !== undefined));
}
