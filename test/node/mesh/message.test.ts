import fc from "fast-check";
import { describe, expect, it } from "vitest";

import {
  BLOCKS_TO_FINALIZATION_MAX,
  HEADERS_MAX,
  PAYLOADS_MAX,
  type Answer,
} from "../../../src/node/chain/question.ts";
import { decode, encode, messageBytesMax, TRANSACTIONS_MAX, type Message } from "../../../src/node/mesh/message.ts";
import { disperse, shardsFor } from "../../../src/protocol/dispersal/dispersal.ts";
import { shardLayout } from "../../../src/protocol/dispersal/shardLayout.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import {
  block,
  certificate,
  epoch,
  header,
  limits,
  MESSAGES,
  proposal,
  signature,
  transaction,
  view,
} from "./everyMessage.ts";

/** Builds a response with `count` items. */
function answered(make: (count: number) => Answer): (count: number) => Message {
  return (count) => ({ type: "answer", number: 7, answer: make(count) });
}

function repeated<T>(count: number, item: T): T[] {
  return new Array<T>(count).fill(item);
}

describe("message", () => {
  it("WIRE-1: every kind of message round-trips", () => {
    for (const message of MESSAGES) expect(decode(encode(message), limits)).toEqual({ ok: true, message });
  });

  it("WIRE-2: an overlong reason is truncated at a character boundary", () => {
    const outcome = { kind: "invalid", reason: `x${"ü".repeat(300)}` } as const;
    const decoded = decode(encode({ type: "answer", number: 7, answer: { kind: "submitted", outcome } }), limits);
    const answer = { kind: "submitted", outcome: { kind: "invalid", reason: `x${"ü".repeat(255)}` } };
    expect(decoded).toEqual({ ok: true, message: { type: "answer", number: 7, answer } });
  });

  it("WIRE-1: rejects truncated messages and trailing bytes without throwing", () => {
    for (const message of MESSAGES) {
      const bytes = encode(message);
      for (let length = 0; length < bytes.length; length++) {
        expect(decode(bytes.slice(0, length), limits).ok, `${message.type} cut to ${String(length)}`).toBe(false);
      }
      expect(decode(Uint8Array.of(...bytes, 0), limits)).toMatchObject({ ok: false, fault: { code: "trailing" } });
    }
  });

  it("WIRE-1: every accepted message re-encodes to the same bytes", () => {
    const flips = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 });
    fc.assert(
      fc.property(fc.constantFrom(...MESSAGES), flips, (message, changes) => {
        const bytes = encode(message).slice();
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        const decoded = decode(bytes, limits);
        if (decoded.ok) expect(encode(decoded.message)).toEqual(bytes);
      }),
      { numRuns: 2_000 },
    );
  });

  it("WIRE-1: random bytes never throw", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        const decoded = decode(bytes, limits);
        if (decoded.ok) expect(encode(decoded.message)).toEqual(bytes);
      }),
      { numRuns: 2_000 },
    );
  });

  it.each<readonly [string, number, (count: number) => Message]>([
    ["headers", HEADERS_MAX, answered((count) => ({ kind: "headers", headers: repeated(count, header) }))],
    [
      "headers up to a finalization",
      BLOCKS_TO_FINALIZATION_MAX,
      answered((count) => ({ kind: "blocks", headers: repeated(count, header), certificate })),
    ],
    [
      "payloads",
      PAYLOADS_MAX,
      answered((count) => {
        return { kind: "payloads", payloads: repeated(count, { block, payload: Uint8Array.of(1) }), missing: [] };
      }),
    ],
    [
      "payloads that are missing",
      PAYLOADS_MAX,
      answered((count) => ({ kind: "payloads", payloads: [], missing: repeated(count, block) })),
    ],
    [
      "payloads asked for",
      PAYLOADS_MAX,
      (count) => ({ type: "question", question: { kind: "payloads", blocks: repeated(count, block) } }),
    ],
    [
      "transactions",
      TRANSACTIONS_MAX,
      (count) => ({ type: "transactions", transactions: repeated(count, transaction) }),
    ],
    [
      "bytes of a payload",
      limits.payloadBytesMax,
      answered((count) => {
        return { kind: "payloads", payloads: [{ block, payload: new Uint8Array(count) }], missing: [] };
      }),
    ],
    [
      "bytes of an envelope",
      limits.transactionBytesMax,
      (count) => ({ type: "transactions", transactions: [{ ...transaction, envelope: new Uint8Array(count) }] }),
    ],
    [
      "bytes of an envelope that is submitted",
      limits.transactionBytesMax,
      (count) => {
        const question = { kind: "submit", transaction: { ...transaction, envelope: new Uint8Array(count) } } as const;
        return { type: "question", question };
      },
    ],
  ])("WIRE-2: accepts the maximum number of %s, and rejects one more", (_, maximum, make) => {
    expect(decode(encode(make(maximum)), limits).ok).toBe(true);
    expect(decode(encode(make(maximum + 1)), limits)).toMatchObject({ ok: false, fault: { code: "too-long" } });
  });

  it.each([
    ["equal", [1n, 1n, 1n, 1n]],
    ["unequal", [3n, 4n, 5n, 6n]],
    ["one heavier than a third", [9n, 4n, 4n, 4n]],
    ["one with nearly all", [65_535n, 1n, 1n, 1n, 1n]],
  ])("WIRE-2: every seat's shards of a full block fit in a message (weights: %s)", (_, weights) => {
    const payloadBytesMax = 3 * 1024 * 1024;
    const dispersal = disperse(new Uint8Array(payloadBytesMax), shardLayout(weights, weights.length));
    for (const seat of weights.keys()) {
      const carried = shardsFor(dispersal, seat);
      const signed = { vote: Vote.notarize(epoch, view, block), signer: seat, signature };
      const [first, second] = [
        encode({ type: "proposal", proposal, body: { kind: "shards", shards: carried } }),
        encode({ type: "vote", signed, shards: carried }),
      ];
      expect(first.length).toBeLessThanOrEqual(messageBytesMax({ ...limits, payloadBytesMax }));
      expect(second.length).toBeLessThanOrEqual(messageBytesMax({ ...limits, payloadBytesMax }));
    }
  });

  it("WIRE-2: a shard cannot be longer than its payload", () => {
    const long = { payloadLengthBytes: 4, shards: [{ index: 0, bytes: new Uint8Array(5), proof: [] }] };
    const message: Message = {
      type: "vote",
      signed: { vote: Vote.notarize(epoch, view, block), signer: 1, signature },
      shards: long,
    };
    expect(decode(encode(message), limits)).toMatchObject({ ok: false, fault: { code: "too-long" } });
  });
});
