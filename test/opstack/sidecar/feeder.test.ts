import { expect, test } from "vitest";

import { concatBytes } from "../../../src/base/codec/hex.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { Problems } from "../../../src/base/program/problems.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { begin } from "../../../src/opstack/chain/confirmedChain.ts";
import type { BlockEntry } from "../../../src/opstack/chain/entry.ts";
import { pack, type Payload } from "../../../src/opstack/payload.ts";
import { Confirmed } from "../../../src/opstack/sidecar/confirmed.ts";
import { Feeder, HELD_BYTES_MAX } from "../../../src/opstack/sidecar/feeder.ts";
import { Judge } from "../../../src/opstack/sidecar/judge.ts";
import { createMetrics } from "../../../src/opstack/sidecar/metrics.ts";
import { payloadOf } from "../simulation/opNode.ts";
import { World } from "../simulation/world.ts";

/** The body has trailing padding, which makes it as large as many blocks. */
function largeEntryOf(payload: Payload): BlockEntry {
  const { number, parent, hash } = payload;
  const body = concatBytes(pack(payload), new Uint8Array(HELD_BYTES_MAX / 2));
  return { kind: "block", number, parent, hash, settings: ZERO_HASH, body, signatures: [] };
}

test("blocks that did not fit in the buffer are read again when op-node needs them", async () => {
  const world = new World();
  const { opNode, execution, halt, clock } = world.add("reader", { isSequencer: false });
  const contents = { transactions: [], timestamp: world.genesis.timestamp };
  const first = payloadOf(1n, world.genesis.hash, contents);
  const second = payloadOf(2n, first.hash, contents);
  const state = { ...begin(world.genesis), head: second };
  const confirmed = new Confirmed(state);
  const { header } = expectPresent(world.ledger.blocks[0], "the first block");
  confirmed.take({ state, outcome: undefined, header, isNewest: true });
  const control = new AbortController();
  const { signal } = control;
  const check = { check: () => Promise.resolve({ kind: "valid" as const }) };
  const judge = new Judge({ check, clock, signal, obstacle: () => undefined });
  const feeder = new Feeder(
    {
      confirmed,
      judge,
      opNode,
      engine: execution,
      backfill: { want: () => undefined },
      clock,
      signal,
      problems: new Problems(silentLogger, clock),
      offers: { isOwn: () => false },
      halt,
      metrics: createMetrics(),
    },
    await opNode.status(),
    0n,
  );
  for (const payload of [first, second]) feeder.take(largeEntryOf(payload));
  expect([feeder.heldBlocks, feeder.isMissingBlocks]).toEqual([1, false]);
  void feeder.run();
  await world.run(2);
  expect([opNode.head.number, feeder.isMissingBlocks]).toEqual([1n, true]);
  control.abort();
});
