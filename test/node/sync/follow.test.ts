import { expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { follow } from "../../../src/node/sync/follow.ts";
import { CommitteeId } from "../../../src/protocol/scalars.ts";
import { committeeOf } from "../engine/support/fixedL1.ts";
import { members } from "../engine/support/fourMembers.ts";
import { chainOf } from "../engine/support/signedChain.ts";
import { settle, sourceOf } from "./source.ts";
import { answerFrom, nextEpochOf, syncWorld } from "./syncWorld.ts";

const never = new AbortController().signal;
const headers = chainOf(20);

it("SYNC-1: a follower stores each block soon after it is final, until aborted", async () => {
  let length = 1;
  const source = sourceOf("a", (question) => answerFrom(headers.slice(0, length), question, 1));
  const { ports, chain, clock } = await syncWorld([source]);
  const control = new AbortController();
  const following = follow(ports, control.signal);
  for (; length <= 5; length++) {
    for (let waited = 0; waited < 40; waited++) {
      clock.advance(100);
      await settle();
    }
    expect(chain.height).toBe(BigInt(length));
  }
  control.abort();
  await following;
  expect(source.blamed).toEqual([]);
});

it("EPOCH-1: following stops at the end of an epoch, and continues once the next committee is visible on L1", async () => {
  const handover = { ...expectPresent(headers.at(-1), "a header"), nextCommittee: CommitteeId(2n) };
  const first = [...headers.slice(0, -1), handover];
  const chain = [...first, ...nextEpochOf(first, 3)];
  const known = committeeOf(members);
  let newest = 1n;
  const l1 = { committee: (id: CommitteeId) => (id <= newest ? { ...known, id } : undefined) };
  const world = await syncWorld([sourceOf("a", (question) => answerFrom(chain, question))], { l1 });
  await world.until(follow(world.ports, never));
  expect(world.chain.height).toBe(20n);
  const control = new AbortController();
  const following = follow(world.ports, control.signal);
  world.clock.advance(5_000);
  await settle();
  expect(world.chain.height).toBe(20n);
  newest = 2n;
  world.clock.advance(250);
  await settle();
  expect(world.chain.height).toBe(23n);
  control.abort();
  await following;
});
