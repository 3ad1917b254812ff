import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { ed25519KeyOf } from "../../../src/base/crypto/ed25519.ts";
import { keccak256 } from "../../../src/base/crypto/hash.ts";
import { createIdentity, TransportSeedError } from "../../../src/node/network/certificate.ts";
import {
  decodeGoodbye,
  decodeHello,
  encodeFragmentHeader,
  encodeFrame,
  encodeGoodbye,
  encodeHello,
  FRAGMENT_BYTES,
  FRAME,
  FRAME_BODY_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameParser,
  MessageAssembler,
  PROTOCOL_VERSION,
  type Frame,
} from "../../../src/node/network/frame.ts";
import {
  BAN_MAX_MS,
  BAN_POINTS,
  HALF_LIFE_MS,
  isBanned,
  NO_SCORE,
  penalize,
  pointsAt,
} from "../../../src/node/network/peerScore.ts";
import { SendQueue } from "../../../src/node/network/sendQueue.ts";
import { PeerIdError, PRIORITIES, toPeerId, type Priority } from "../../../src/node/network/transport.ts";

const priority = fc.constantFrom<Priority[]>(...PRIORITIES);

describe("send queue", () => {
  const message = (length: number, fill = 0): Uint8Array => new Uint8Array(length).fill(fill);
  function drain(queue: SendQueue): string[] {
    const taken: string[] = [];
    for (let next = queue.take(10); next !== undefined; next = queue.take(10)) {
      taken.push(`${next.priority}${String(next.bytes[0] ?? "")}${next.isFirst ? "" : "+"}`);
    }
    return taken;
  }

  it("NET-3: returns the most urgent message first, even between fragments, and keeps order within a priority", () => {
    const queue = new SendQueue();
    queue.push(message(25, 1), "bulk");
    queue.push(message(5, 2), "block");
    expect(queue.take(10)).toMatchObject({ priority: "block" });
    expect(queue.take(10)).toMatchObject({ priority: "bulk", total: 25, isFirst: true });
    queue.push(message(5, 3), "vote");
    queue.push(message(5, 4), "vote");
    expect(drain(queue)).toEqual(["vote3", "vote4", "bulk1+", "bulk1+"]);
    expect([queue.bytes, queue.messages, queue.evicted]).toEqual([0, 0, 0]);
  });

  it("NET-3: evicts the oldest message of the least urgent lane when the byte or message limit is exceeded", () => {
    const queue = new SendQueue({ bytesMax: 40, messagesMax: 3 });
    expect([queue.push(message(20, 1), "bulk"), queue.push(message(20, 2), "block")]).toEqual([true, true]);
    expect(queue.push(message(1, 3), "bulk")).toBe(true);
    expect(drain(queue)).toEqual(["block2", "block2+", "bulk3"]);
    for (const fill of [4, 5, 6, 7]) expect(queue.push(message(1, fill), "vote")).toBe(true);
    expect(drain(queue)).toEqual(["vote5", "vote6", "vote7"]);
    expect(queue.evicted).toBe(2);
  });

  it("NET-3: never evicts a more urgent or partly sent message, and never evicts needlessly", () => {
    const queue = new SendQueue({ bytesMax: 40 });
    queue.push(message(20, 1), "bulk");
    queue.take(10);
    queue.push(message(15, 2), "block");
    expect(queue.push(message(10, 3), "bulk")).toBe(false);
    expect(queue.push(message(21, 3), "vote")).toBe(false);
    expect(queue.push(message(20, 3), "vote")).toBe(true);
    expect(drain(queue)).toEqual(["vote3", "vote3+", "bulk1+"]);
    expect(queue.push(message(41), "vote")).toBe(false);
  });

  it("restarts a partly sent message on the next connection", () => {
    const queue = new SendQueue();
    queue.push(message(15, 1), "block");
    queue.take(10);
    queue.rewind();
    expect(drain(queue)).toEqual(["block1", "block1+"]);
  });

  it("NET-3: stays within its limits and accounts for every message, for any sequence of operations", () => {
    const step = fc.oneof(fc.tuple(priority, fc.nat(30)), fc.constant(undefined));
    fc.assert(
      fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
        const queue = new SendQueue({ bytesMax: 100, messagesMax: 7 });
        let [accepted, finished] = [0, 0];
        const left = new Map<Priority, number>();
        for (const next of steps) {
          if (next !== undefined) {
            if (queue.push(message(next[1]), next[0])) accepted++;
          } else {
            const fragment = queue.take(10);
            if (fragment === undefined) continue;
            const rest =
              (fragment.isFirst ? fragment.total : (left.get(fragment.priority) ?? 0)) - fragment.bytes.length;
            left.set(fragment.priority, rest);
            if (rest === 0) finished++;
          }
          expect(queue.bytes).toBeLessThanOrEqual(100);
          expect(queue.messages).toBeLessThanOrEqual(7);
          expect(accepted).toBe(finished + queue.messages + queue.evicted);
        }
        queue.clear();
        expect(accepted).toBe(finished + queue.evicted);
      }),
    );
  });
});

describe("frames", () => {
  function parse(stream: Uint8Array, cuts: readonly number[]): { frames: Frame[]; fault: string | undefined } {
    const parser = new FrameParser();
    const frames: Frame[] = [];
    let at = 0;
    for (const cut of [...cuts, stream.length]) {
      const end = Math.min(stream.length, at + cut);
      const fault = parser.push(Buffer.from(stream.slice(at, end)), (frame) => frames.push(frame) > 0);
      if (fault !== undefined) return { frames, fault };
      at = end;
    }
    return { frames, fault: undefined };
  }

  it("NET-2: round-trip however the stream is split", () => {
    const bodies = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 8 });
    fc.assert(
      fc.property(bodies, fc.array(fc.integer({ min: 0, max: 20 }), { maxLength: 100 }), (sent, cuts) => {
        const stream = Buffer.concat(sent.map((body, i) => encodeFrame(i, body)));
        const { frames, fault } = parse(stream, cuts);
        expect(fault).toBeUndefined();
        expect(frames.map(({ type, body }) => [type, [...body]])).toEqual(sent.map((body, i) => [i, [...body]]));
      }),
    );
  });

  it("NET-2: accepts a body of the maximum size, and rejects a larger one from its header alone", () => {
    const longest = encodeFrame(FRAME.message, new Uint8Array(FRAME_BODY_BYTES_MAX));
    expect(parse(longest, []).frames[0]?.body.length).toBe(FRAME_BODY_BYTES_MAX);
    const longer = encodeFrame(FRAME.message, new Uint8Array(FRAME_BODY_BYTES_MAX + 1)).subarray(0, FRAME_HEADER_BYTES);
    expect(parse(longer, []).fault).toBe("oversize");
  });

  it("NET-9: a hello round-trips, a different version is recognized, and anything else is rejected", () => {
    const genesis = keccak256(Buffer.from("genesis"));
    const hello = { version: PROTOCOL_VERSION, genesis, messageBytesMax: 77 };
    const body = encodeHello(hello).slice(FRAME_HEADER_BYTES);
    expect(decodeHello(body)).toEqual(hello);
    expect(decodeHello(encodeHello({ ...hello, version: 9 }).slice(FRAME_HEADER_BYTES))?.version).toBe(9);
    expect(decodeHello(body.subarray(1))).toBeUndefined();
    expect(decodeHello(body.subarray(0, body.length - 1))).toBeUndefined();
    expect(decodeHello(Buffer.concat([body, Buffer.alloc(1)]))).toBeUndefined();
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        decodeHello(bytes);
      }),
    );
  });

  it("a goodbye carries its reason, and an unknown reason is treated as none", () => {
    for (const reason of ["goodbye", "wrong-genesis", "banned", "oversize"] as const) {
      expect(decodeGoodbye(encodeGoodbye(reason).slice(FRAME_HEADER_BYTES))).toBe(reason);
    }
    expect(decodeGoodbye(encodeGoodbye("stalled").slice(FRAME_HEADER_BYTES))).toBe("goodbye");
    expect(decodeGoodbye(Uint8Array.of(200))).toBe("closed-by-peer");
    expect(decodeGoodbye(new Uint8Array(0))).toBe("closed-by-peer");
  });

  it("NET-2: messages from several lanes are reassembled however their fragments interleave", () => {
    const sent = fc.array(fc.tuple(priority, fc.nat(3 * FRAGMENT_BYTES)), { minLength: 1, maxLength: 6 });
    fc.assert(
      fc.property(sent, fc.infiniteStream(fc.boolean()), (messages, chance) => {
        const queue = new SendQueue();
        const assembler = new MessageAssembler();
        const received = new Map<Priority, number[]>();
        const waiting = [...messages];
        for (;;) {
          const next = waiting.length > 0 && chance.next().value ? waiting.shift() : undefined;
          if (next !== undefined) queue.push(new Uint8Array(next[1]), next[0]);
          const fragment = queue.take(FRAGMENT_BYTES);
          if (fragment === undefined && waiting.length === 0) break;
          if (fragment === undefined) continue;
          const body = Buffer.concat([encodeFragmentHeader(fragment), fragment.bytes]).subarray(FRAME_HEADER_BYTES);
          const assembled = assembler.push(body, 3 * FRAGMENT_BYTES);
          expect(["more", "message"]).toContain(assembled.kind);
          if (assembled.kind !== "message") continue;
          received.set(fragment.priority, [...(received.get(fragment.priority) ?? []), assembled.bytes.length]);
        }
        for (const lane of PRIORITIES) {
          const expected = messages.filter(([of]) => of === lane).map(([, length]) => length);
          expect(received.get(lane) ?? []).toEqual(expected);
        }
      }),
      { numRuns: 50 },
    );
  });

  it("NET-2: arbitrary fragment bytes are at worst rejected", () => {
    fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 12 }), { maxLength: 20 }), (bodies) => {
        const assembler = new MessageAssembler();
        for (const body of bodies)
          expect(["message", "more", "malformed", "oversize"]).toContain(assembler.push(body, 10).kind);
      }),
    );
  });
});

describe("peer score", () => {
  it("NET-6: points halve every half-life, and eventually vanish", () => {
    const score = penalize(NO_SCORE, "invalid-signature", 0);
    expect(pointsAt(score, HALF_LIFE_MS)).toBe(pointsAt(score, 0) / 2);
    expect(isBanned(score, 0)).toBe(false);
    expect(pointsAt(score, 20 * HALF_LIFE_MS)).toBeLessThan(BAN_POINTS / 1000);
  });

  it("WIRE-4: a message that makes our code throw causes an immediate ban", () => {
    expect(isBanned(penalize(NO_SCORE, "unhandled-message", 0), 0)).toBe(true);
  });

  it("NET-6: each ban lasts twice as long, up to the maximum", () => {
    let score = NO_SCORE;
    let now = 0;
    let last = 0;
    for (let ban = 0; ban < 20; ban++) {
      while (!isBanned(score, now)) score = penalize(score, "malformed-message", now);
      const lasts = score.bannedUntilMs - now;
      expect(lasts).toBe(last === 0 ? lasts : Math.min(2 * last, BAN_MAX_MS));
      expect(isBanned(score, score.bannedUntilMs - 1)).toBe(true);
      now = score.bannedUntilMs;
      expect(isBanned(score, now)).toBe(false);
      last = lasts;
    }
    expect(last).toBe(BAN_MAX_MS);
  });
});

describe("transport identity", () => {
  it("is the ed25519 key of its seed (RFC 8032, test 1)", async () => {
    const seed = Buffer.from("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60", "hex");
    const expected = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    expect(Buffer.from(ed25519KeyOf(seed)).toString("hex")).toBe(expected);
    expect((await createIdentity(seed)).id).toBe(expected);
    await expect(createIdentity(seed.subarray(1))).rejects.toThrow(TransportSeedError);
  });

  it("a peer id is 64 lower-case digits and nothing else", () => {
    expect(() => toPeerId("AB".repeat(32))).toThrow(PeerIdError);
    expect(() => toPeerId("ab".repeat(31))).toThrow(PeerIdError);
    expect(toPeerId("ab".repeat(32))).toBe("ab".repeat(32));
  });
});
