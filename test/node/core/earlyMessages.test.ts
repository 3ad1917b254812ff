import { expect, it } from "vitest";

import { EARLY_BYTES_MAX, EARLY_PER_PEER_MAX, EarlyMessages } from "../../../src/node/core/earlyMessages.ts";
import type { VoteMessage } from "../../../src/node/mesh/message.ts";
import { Epoch, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { peerOf, signedBy } from "../engine/support/fourMembers.ts";

const about = (epoch: number, view = 1): VoteMessage => {
  return { type: "vote", signed: signedBy(1, Vote.nullify(Epoch(BigInt(epoch)), View(BigInt(view)))) };
};

it("EPOCH-3: buffers the next epoch's messages in order, and discards older ones", () => {
  const early = new EarlyMessages();
  for (const epoch of [3, 2, 4, 3]) early.keep(peerOf(epoch), about(epoch), 10);
  expect(early.take(Epoch(3n)).map(({ from }) => from)).toEqual([peerOf(3), peerOf(3)]);
  expect(early.count).toBe(1);
  expect(early.take(Epoch(3n))).toEqual([]);
  expect(early.take(Epoch(4n))).toHaveLength(1);
});

it("LIMIT-1: keeps only the newest messages from each member", () => {
  const early = new EarlyMessages();
  early.keep(peerOf(2), about(3), 10);
  for (let view = 0; view <= EARLY_PER_PEER_MAX; view++) early.keep(peerOf(1), about(3, view), 10);
  const taken = early.take(Epoch(3n));
  expect(taken).toHaveLength(1 + EARLY_PER_PEER_MAX);
  expect(taken[1]?.message).toEqual(about(3, 1));
});

it("LIMIT-1: a member that fills the buffer evicts only its own messages", () => {
  const early = new EarlyMessages();
  early.keep(peerOf(2), about(3), 1_000);
  const quarter = EARLY_BYTES_MAX / 4;
  for (let view = 0; view < 10; view++) early.keep(peerOf(1), about(3, view), quarter);
  const taken = early.take(Epoch(3n));
  expect(taken.map(({ from }) => from)).toEqual([peerOf(2), peerOf(1), peerOf(1), peerOf(1)]);
  expect(taken[1]?.message).toEqual(about(3, 7));
});
