import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { Writer } from "../../src/base/codec/writer.ts";
import { keccakHash } from "../../src/base/crypto/hash.ts";
import type { BlockLimits } from "../../src/protocol/ClusterConfig.ts";
import { LISTED_MAX } from "../../src/protocol/HandoverIndex.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";

const LIMITS: BlockLimits = { transactionBytesMax: 64, transactionsMax: 6, namespacesMax: 3, payloadBytesMax: 300 };
const plain = (namespace: bigint, ...data: number[]): Transaction.Transaction =>
  Transaction.plain(NamespaceId(namespace), Uint8Array.from(data));
const bytesOf = (...transactions: Transaction.Transaction[]): Uint8Array =>
  Payload.encode(Payload.fromTransactions(transactions));
const faultOf = (bytes: Uint8Array, limits = LIMITS): unknown => {
  const result = Payload.decode(bytes, limits);
  return result.ok ? undefined : result.fault;
};

/** Encodes payloads without validation, including malformed ones. */
function raw(groups: readonly (readonly [bigint, readonly Uint8Array[]])[]): Uint8Array {
  return new Writer()
    .list(groups, (writer, [namespace, envelopes]) => {
      writer.u64(namespace).list(envelopes, (inner, envelope) => inner.bytes(envelope));
    })
    .finish();
}

const transactions = fc.array(
  fc.tuple(fc.bigInt({ min: 0n, max: 2n }), fc.uint8Array({ maxLength: 20 })).map(([ns, data]) => plain(ns, ...data)),
  { maxLength: 6 },
);

describe("Payload", () => {
  it("decodes what it encoded, keeping the order inside each namespace", () => {
    fc.assert(
      fc.property(transactions, (list) => {
        const payload = Payload.fromTransactions(list);
        const result = Payload.decode(Payload.encode(payload), LIMITS);
        expect(result).toEqual({ ok: true, payload });
        for (const { namespace, envelopes } of payload) {
          expect(envelopes).toEqual(list.filter((item) => item.namespace === namespace).map((item) => item.envelope));
        }
      }),
    );
  });

  it("PAYLOAD-2: never throws on untrusted bytes, and accepts only canonical ones", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
        const result = Payload.decode(bytes, LIMITS);
        if (result.ok) expect(Payload.encode(result.payload)).toEqual(bytes);
      }),
      { numRuns: 2000 },
    );
  });

  it("an empty payload has no bytes, and an encoded empty list is refused", () => {
    expect(Payload.encode([])).toHaveLength(0);
    expect(faultOf(raw([]))).toMatchObject({ code: "not-canonical" });
  });

  it("PAYLOAD-4: namespaces increase strictly and hold at least one transaction", () => {
    const one = Uint8Array.of(0);
    expect(
      faultOf(
        raw([
          [2n, [one]],
          [1n, [one]],
        ]),
      ),
    ).toEqual({
      code: "namespaces-not-increasing",
      namespace: 1n,
      previous: 2n,
    });
    expect(
      faultOf(
        raw([
          [2n, [one]],
          [2n, [one]],
        ]),
      ),
    ).toMatchObject({ code: "namespaces-not-increasing" });
    expect(faultOf(raw([[2n, []]]))).toEqual({ code: "empty-namespace", namespace: 2n });
  });

  it("PAYLOAD-5: accepts a payload at each limit, and rejects one above it", () => {
    const filled = (count: number, bytes: number): Transaction.Transaction[] =>
      Array.from({ length: count }, () => plain(1n, ...new Array<number>(bytes - 1).fill(7)));
    expect(faultOf(bytesOf(...filled(1, 64)))).toBeUndefined();
    expect(faultOf(bytesOf(...filled(1, 65)))).toMatchObject({ code: "too-long", given: 65, maximum: 64 });
    expect(faultOf(bytesOf(...filled(6, 2)))).toBeUndefined();
    expect(faultOf(bytesOf(...filled(7, 2)))).toMatchObject({ code: "too-long", given: 7, maximum: 6 });
    const spread = [...filled(4, 2), plain(2n, 1), plain(2n, 1), plain(2n, 1)];
    expect(faultOf(bytesOf(...spread))).toEqual({ code: "too-many-transactions", given: 7, maximum: 6 });
    expect(faultOf(bytesOf(plain(1n), plain(2n), plain(3n)))).toBeUndefined();
    expect(faultOf(bytesOf(plain(1n), plain(2n), plain(3n), plain(4n)))).toMatchObject({ code: "too-long" });
    const bytes = bytesOf(...filled(3, 40));
    expect(faultOf(bytes, { ...LIMITS, payloadBytesMax: bytes.length })).toBeUndefined();
    expect(faultOf(bytes, { ...LIMITS, payloadBytesMax: bytes.length - 1 })).toMatchObject({
      code: "payload-too-large",
    });
  });

  it("INDEX-4: a block has a bounded number of transactions in namespace 0", () => {
    const limits = { ...LIMITS, transactionsMax: 1_000, payloadBytesMax: 100_000 };
    const filled = (namespace: bigint, count: number): Uint8Array =>
      bytesOf(...Array.from({ length: count }, () => plain(namespace, 1)));
    expect(faultOf(filled(0n, LISTED_MAX), limits)).toBeUndefined();
    const fault = { code: "too-many-listed", given: LISTED_MAX + 1, maximum: LISTED_MAX };
    expect(faultOf(filled(0n, LISTED_MAX + 1), limits)).toEqual(fault);
    expect(faultOf(filled(1n, LISTED_MAX + 1), limits)).toBeUndefined();
  });

  it.each([
    [new Uint8Array(0), "empty-envelope"],
    [Uint8Array.of(2, 2, 3), "unknown-envelope"],
    [Uint8Array.of(1, 2, 3), "truncated-envelope"],
  ])("PAYLOAD-6: refuses the envelope %#: %s", (envelope, code) => {
    expect(faultOf(raw([[1n, [envelope]]]))).toMatchObject({ code });
  });

  it("PAYLOAD-7: a transaction's hash is the leaf hash of its envelope", () => {
    expect(Transaction.hash(plain(1n, 2, 3))).toBe(keccakHash(Uint8Array.of(0, 0, 2, 3)));
  });
});
