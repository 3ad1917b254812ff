import { expect, it } from "vitest";

import { systemClock } from "../../src/base/runtime/clock.ts";
import { CommitteeId, Epoch } from "../../src/protocol/scalars.ts";
import { createClient, ENDPOINTS_MAX } from "../../src/sdk/createClient.ts";
import { CACHED_COMMITTEES_MAX, cachedCommittees, type CommitteeSource } from "../../src/sdk/trust/committees.ts";
import { createTrust, REMEMBERED_HEADERS_MAX } from "../../src/sdk/trust/trust.ts";
import { bls, Chain, domain, EPOCH_LENGTH, finalize, GENESIS_MS, makeCommittee } from "../support/chain.ts";
import { network } from "./cluster.ts";

const first = makeCommittee(1);
const nobody = (): Promise<never> => Promise.reject(new Error("no endpoint is needed"));
const ask = { committee: nobody, handovers: nobody };
const trusting: CommitteeSource = {
  committee: () => Promise.resolve({ committee: first.committee, trustedUntil: 10n ** 12n }),
  activeCommittee: () => Promise.resolve({ epoch: Epoch(1n), committee: CommitteeId(1n), epochShift: 1n }),
};

it("a client accepts between 1 and ENDPOINTS_MAX endpoints", async () => {
  const options = (count: number) => ({
    endpoints: Array.from({ length: count }, (_, i) => `http://127.0.0.1:${String(i + 1)}`),
    network,
    committees: trusting,
    bls,
  });
  await expect(createClient(options(ENDPOINTS_MAX))).resolves.toBeDefined();
  await expect(createClient(options(ENDPOINTS_MAX + 1))).rejects.toThrow("endpoints");
  await expect(createClient(options(0))).rejects.toThrow("endpoints");
});

it("caches CACHED_COMMITTEES_MAX committees, then evicts the oldest", async () => {
  const asked: bigint[] = [];
  const source: CommitteeSource = {
    ...trusting,
    committee: (id) => {
      asked.push(id);
      return trusting.committee(id, nobody);
    },
  };
  const cached = cachedCommittees(source, systemClock, 1_000_000);
  const ask = async (count: number): Promise<void> => {
    for (let id = 1; id <= count; id++) await cached.committee(CommitteeId(BigInt(id)), nobody);
  };
  await ask(CACHED_COMMITTEES_MAX);
  await ask(CACHED_COMMITTEES_MAX);
  expect(asked).toHaveLength(CACHED_COMMITTEES_MAX);
  await ask(CACHED_COMMITTEES_MAX + 1);
  await cached.committee(CommitteeId(1n), nobody);
  expect(asked.at(-1)).toBe(1n);
  expect(asked).toHaveLength(CACHED_COMMITTEES_MAX + 2);
});

it("caches REMEMBERED_HEADERS_MAX verified headers, then evicts the oldest", async () => {
  let verified = 0;
  const counting = {
    verifyAggregate: () => {
      verified += 1;
      return true;
    },
  };
  const nowMs = (): number => GENESIS_MS + 60_000;
  const options = { domain, epochLength: BigInt(EPOCH_LENGTH), committees: trusting, ask, nowMs };
  const trust = createTrust({ ...options, bls: counting });
  const { header } = new Chain([first]).append();
  const check = async (number: number): Promise<void> => {
    const other = { ...header, timestamp: header.timestamp + BigInt(number) };
    await trust.finalized(finalize(other, first), "endpoint");
  };
  // Concurrent callers share one verification of a block.
  await Promise.all([check(0), check(0)]);
  for (let i = 0; i < REMEMBERED_HEADERS_MAX; i++) await check(i);
  await check(0);
  expect(verified).toBe(REMEMBERED_HEADERS_MAX);
  await check(REMEMBERED_HEADERS_MAX);
  await check(0);
  expect(verified).toBe(REMEMBERED_HEADERS_MAX + 2);
});
