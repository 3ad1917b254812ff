import { randomBytes } from "node:crypto";

import { expect, it } from "vitest";

import {
  encodeFragmentHeader,
  FRAGMENT_BYTES,
  FrameParser,
  MessageAssembler,
} from "../../../src/node/network/frame.ts";
import { SPARE_BUFFERS_MAX, SpareBuffers } from "../../../src/node/network/frameMemory.ts";
import { SendQueue } from "../../../src/node/network/sendQueue.ts";

it("keeps a limited number of its own buffers, each once", () => {
  const spare = new SpareBuffers(8);
  const takeMany = () => Array.from({ length: SPARE_BUFFERS_MAX + 1 }, () => spare.take(4));
  const given = [new Uint8Array(8), ...takeMany()];
  for (const view of given.flatMap((each) => [each, each])) spare.giveBack(view);
  const taken = new Set(takeMany().map(({ buffer }) => buffer));
  expect(taken.size).toBe(SPARE_BUFFERS_MAX + 1);
  expect(given.map(({ buffer }) => taken.has(buffer))).toEqual([
    false,
    ...Array<boolean>(SPARE_BUFFERS_MAX).fill(true),
    false,
  ]);
});

it("leaves delivered and unfinished messages intact while connections share buffers", () => {
  const lengths = [FRAGMENT_BYTES, 3 * FRAGMENT_BYTES, FRAGMENT_BYTES - 1, FRAGMENT_BYTES + 1, 5 * FRAGMENT_BYTES - 1];
  const peers = [lengths, lengths.toReversed()].map((own) => {
    const [sent, queue] = [own.map((length) => randomBytes(length)), new SendQueue()];
    for (const message of sent) queue.push(message, "block");
    const parts = [];
    for (let next = queue.take(FRAGMENT_BYTES); next !== undefined; next = queue.take(FRAGMENT_BYTES)) {
      parts.push(encodeFragmentHeader(next), next.bytes);
    }
    const received: Uint8Array[] = [];
    return { sent, received, wire: Buffer.concat(parts), parser: new FrameParser(), assembler: new MessageAssembler() };
  });
  for (let at = 0; at < 12 * FRAGMENT_BYTES; at += 16_384) {
    for (const { received, wire, parser, assembler } of peers) {
      parser.push(wire.subarray(at, at + 16_384), ({ body }) => {
        const assembled = assembler.push(body, Infinity);
        if (assembled.kind === "message") received.push(assembled.bytes);
        return true;
      });
    }
  }
  for (const { sent, received } of peers) {
    expect(received.map((bytes, at) => sent[at]?.equals(bytes))).toEqual(lengths.map(() => true));
  }
});
