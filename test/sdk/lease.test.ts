import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { AbstractProvider, ZeroHash, Block, type BlockParams, type Filter, type Log } from "ethers";
import { afterAll, describe, expect, it, vi } from "vitest";

import { toHex } from "../../src/base/codec/hex.ts";
import { toHash, ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { bandwidth } from "../../src/cli/commands/lease.ts";
import { DAY_MS, LEASES_ABI, type SoldLease } from "../../src/l1/leases.ts";
import { honoured, type Lease } from "../../src/protocol/Lease.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { clientLeaseOf, formatLeaseFile, readLeaseFile, type LeaseFile } from "../../src/sdk/leaseFile.ts";
import { createLeaseUser, leaseWithKey, submitterOf } from "../../src/sdk/transactions/lease.ts";
import {
  LeaseTracker,
  LOOKUP_MS,
  WARNING_REPEAT_MS,
  type LeaseEnding,
} from "../../src/sdk/transactions/leaseTracker.ts";
import { manualClock } from "../support/manualClock.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

const [OWNER, STRANGER, CONTRACT] = [`0x${"11".repeat(20)}`, `0x${"22".repeat(20)}`, `0x${"33".repeat(20)}`];
const key = new Uint8Array(32).fill(7);
const namespace = NamespaceId(4242n);
const first: SoldLease = {
  id: 1n,
  namespace,
  owner: OWNER,
  submitter: toHex(submitterOf(key)),
  bytesPerSecond: 10_000,
  firstDay: 100,
  lastDay: 106,
};
const renewal: SoldLease = { ...first, id: 2n, firstDay: 107, lastDay: 113 };
const file: LeaseFile = { version: 1, genesisHash: ZERO_HASH, contract: CONTRACT, namespace, key, leases: [first] };

/** An L1 on which each of these leases was sold in a block of its own. */
function sourceWith(sold: readonly SoldLease[]) {
  const provider = new AbstractProvider();
  vi.spyOn(provider, "getBlock").mockImplementation(() =>
    Promise.resolve(new Block({ number: sold.length, transactions: [] } as unknown as BlockParams, provider)),
  );
  vi.spyOn(provider, "call").mockResolvedValue(LEASES_ABI.encodeFunctionResult("owner", [OWNER]));
  const getLogs = vi.spyOn(provider, "getLogs").mockImplementation((filter: Filter) => {
    const logs = sold
      .filter((_, index) => index + 1 >= Number(filter.fromBlock))
      .map((each) => {
        const values = [
          each.id,
          each.namespace,
          each.owner,
          each.submitter,
          each.bytesPerSecond,
          each.firstDay,
          each.lastDay,
        ];
        return LEASES_ABI.encodeEventLog("Leased", values);
      });
    return Promise.resolve(logs.filter(({ topics }) => topics[0] === filter.topics?.[0]) as unknown as Log[]);
  });
  return { provider, contract: CONTRACT, getLogs };
}

/** A clock that can be set to any day. */
function clockOn(day: number) {
  const time = { ms: day * DAY_MS };
  return { ...manualClock(0), time, wallMs: () => time.ms, monotonicMs: () => time.ms };
}

describe("LEASE-10: a client's lease", () => {
  const saved = clientLeaseOf(file, "lease.json");

  it("warns from three days before its end, once an hour, and reads L1 only from then on", async () => {
    const [clock, leaseSource] = [clockOn(104), sourceWith([first])];
    const warnings: LeaseEnding[] = [];
    const use = createLeaseUser([saved], ZERO_HASH, clock, {
      leaseSource,
      onLeaseEnding: (each) => warnings.push(each),
    });
    const submitAfter = async (ms: number): Promise<void> => {
      clock.time.ms += ms;
      await use(namespace, new Uint8Array(1));
      await new Promise(setImmediate);
    };
    await submitAfter(-1);
    expect([warnings, leaseSource.getLogs.mock.calls]).toEqual([[], []]);
    await submitAfter(1);
    await submitAfter(WARNING_REPEAT_MS - 1);
    expect(warnings).toMatchObject([{ id: 1n, namespace, endsAtMs: 107 * DAY_MS }]);
    expect(warnings[0]?.message).toContain("ends in 3 days, on 1970-04-18 at 00:00 UTC");
    await submitAfter(1);
    expect(warnings).toHaveLength(2);
  });

  it.each([
    ["a file", saved],
    ["a bare key", leaseWithKey(1n, namespace, key)],
    ["a remote signer", { id: 1n, namespace, sign: () => key }],
  ])("from %s finds a renewal, stops warning, and switches at midnight", async (_, lease) => {
    const [clock, sold] = [clockOn(105), [first]];
    const tracker = new LeaseTracker([lease], sourceWith(sold), clock);
    await tracker.refresh();
    expect(tracker.ending()?.id).toBe(1n);
    sold.push(renewal);
    clock.time.ms += LOOKUP_MS;
    await tracker.refresh();
    expect([tracker.ending(), tracker.endsAtMs()]).toEqual([undefined, 114 * DAY_MS]);
    clock.time.ms = 107 * DAY_MS - 1;
    expect(tracker.current().id).toBe(1n);
    clock.time.ms += 1;
    expect(tracker.current().id).toBe(2n);
  });

  it.each([
    ["another owner", { owner: STRANGER }],
    ["another key", { submitter: ZeroHash }],
    ["a gap before it", { firstDay: 108 }],
  ])("still warns if the next lease has %s", async (_, change) => {
    const tracker = new LeaseTracker([saved], sourceWith([first, { ...renewal, ...change }]), clockOn(105));
    await tracker.refresh();
    expect(tracker.ending()).toMatchObject({ id: 1n, endsAtMs: 107 * DAY_MS });
  });

  it("uses the renewal for the very first submission, if its file is out of date", async () => {
    const use = createLeaseUser([saved], ZERO_HASH, clockOn(108), { leaseSource: sourceWith([first, renewal]) });
    expect((await use(namespace, key))?.lease).toBe(2n);
  });

  it("keeps working while L1 fails", async () => {
    const source = sourceWith([first]);
    source.getLogs.mockRejectedValue(new Error("L1 is down"));
    const tracker = new LeaseTracker([saved], source, clockOn(108));
    await tracker.refresh();
    expect(tracker.failure).toContain("L1 is down");
    expect(tracker.ending()?.message).toContain("ended on 1970-04-18");
  });

  it("is refused on another network", () => {
    expect(() => createLeaseUser([saved], toHash(`0x${"01".repeat(32)}`), clockOn(1))).toThrow(/another network/);
  });
});

describe("a lease file", () => {
  const folder = temporaryFolder();
  afterAll(() => folder.remove());
  const read = (text: string) => {
    const path = join(folder.path, "lease.json");
    writeFileSync(path, text, { mode: 0o600 });
    return readLeaseFile(path);
  };

  it("reads as it was written, also with a byte order mark and CRLF", () => {
    const text = formatLeaseFile({ ...file, leases: [first, renewal] });
    expect(read(`\uFEFF${text.replaceAll("\n", "\r\n")}`)).toMatchObject({
      id: 2n,
      namespace,
      saved: { leases: [first, renewal] },
    });
  });

  it("names what is wrong with it, without quoting the key", () => {
    expect(() => read(formatLeaseFile({ ...file, leases: [] }))).toThrow(/purchase did not finish/);
    expect(() => read(formatLeaseFile(file).replace('"4242"', "4242"))).toThrow(/namespace/);
    expect(() => read(toHex(key))).toThrow(/it is not JSON$/);
  });
});

it("LEASE-11: only a local network honours a lease before its first day", () => {
  const lease: Lease = { id: 1n, namespace, submitter: key, bytesPerSecond: 1, fromMs: 5n, untilMs: 9n };
  expect(honoured([lease], { name: "crema-local", l1ChainId: 31_337 })).toEqual([{ ...lease, fromMs: 0n }]);
  expect(honoured([lease], { name: "crema-local", l1ChainId: 1 })).toEqual([lease]);
  expect(honoured([lease], { name: "crema", l1ChainId: 31_337 })).toEqual([lease]);
});

it("a rate has a unit that cannot be mistaken, and is never rounded", () => {
  expect(["10000", "10kB/s", "64 KiB", "1.5MB/s"].map(bandwidth)).toEqual([10_000, 10_000, 65_536, 1_500_000]);
  for (const text of ["10kb/s", "1Mbit", "10.000", "1,5MB", "0", "0.0001kB", "-1", "1e4", "1constructor"]) {
    expect(() => bandwidth(text), text).toThrow(/expected/);
  }
});
