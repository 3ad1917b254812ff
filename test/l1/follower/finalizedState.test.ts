import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { toHash } from "../../../src/base/crypto/hash.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { contractInterface } from "../../../src/l1/contracts.ts";
import { FinalizedState, HASHES_MAX } from "../../../src/l1/follower/finalizedState.ts";
import { LINKED_BLOCKS } from "../../../src/l1/follower/linkedBlocks.ts";
import { CHECK_BLOCKS } from "../../../src/l1/follower/reading.ts";
import { L1DataError } from "../../../src/l1/rpc/l1Errors.ts";
import {
  book,
  connectTo,
  FakeL1,
  historyFrom,
  rangeLimit,
  type Dropping,
  type FakeEndpoint,
  type LogFilter,
  type Transport,
} from "../fakeL1.ts";
import { TRUST_PERIOD } from "../fakeState.ts";
import { campaignSize } from "../../support/campaignSize.ts";

const hashOf = (byte: string): ReturnType<typeof toHash> => toHash(`0x${byte.repeat(32)}`);

const TRANSPORT = campaignSize<Transport>({ short: "in process", full: "HTTP" });

let l1: FakeL1;
let endpoint: FakeEndpoint;
let folder: string;
beforeEach(async () => {
  l1 = new FakeL1(TRANSPORT);
  if (TRANSPORT === "in process") vi.stubGlobal("fetch", l1.fetch);
  l1.emit("L1LightClient", "CheckpointAdvanced", [0, hashOf("00")]);
  endpoint = await l1.endpoint();
  folder = mkdtempSync(join(tmpdir(), "crema-l1-"));
});
afterEach(() => {
  vi.unstubAllGlobals();
  l1.close();
  rmSync(folder, { recursive: true, force: true });
});

const stateOver = (endpoints: readonly FakeEndpoint[] = [endpoint], cacheFile?: string): FinalizedState =>
  new FinalizedState({
    client: connectTo(endpoints),
    book,
    logger: silentLogger,
    ...(cacheFile !== undefined && { cacheFile }),
  });
const rejection = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => undefined,
    (error: unknown) => error,
  );

/** Three validators and the first committee. */
function begin(): void {
  for (const id of [1, 2, 3]) l1.register(id);
  l1.rotate(1, 1, 2);
}

describe("ETH-18: logs that a lagging node leaves out", () => {
  it.each([0, 1_000])("a single empty response is detected, with %i older blocks", async (older) => {
    begin();
    l1.mine(older);
    const state = stateOver();
    await state.advance();
    expect(state.stake.committees).toHaveLength(1);
    l1.rotate(2, 1, 2, 3);
    let empty = 1;
    endpoint.behave = (method) => (method === "eth_getLogs" && empty-- > 0 ? { result: [] } : undefined);
    expect(await state.advance()).toBe(true);
    expect(state.stake.committees).toHaveLength(2);
  });

  it("another endpoint is asked at once", async () => {
    const other = await l1.endpoint();
    const state = stateOver([endpoint, other]);
    begin();
    endpoint.behave = (method, [filter]) => {
      if (method !== "eth_getLogs") return undefined;
      return "blockHash" in (filter as object) ? { error: { code: -32000, message: "unknown block" } } : { result: [] };
    };
    expect(await state.advance()).toBe(true);
    expect(state.stake.committees).toHaveLength(1);
  });

  it.each([
    ["StakeTable", book.stakeTable, "ValidatorRegistered"],
    ["Leases", book.leases, "Leased"],
    ["L1LightClient", book.lightClient, "CheckpointAdvanced"],
  ] as const)(
    "a bloom filter that a stranger made match %s does not stop the node",
    async (contract, address, event) => {
      begin();
      const state = stateOver();
      await state.advance();
      l1.mine();
      l1.log({ address, topics: [hashOf("77")], data: "0x" });
      l1.log({ address: book.token, topics: [contractInterface(contract).getEvent(event)!.topicHash], data: "0x" });
      l1.rotate(2, 1, 2, 3);
      expect(await state.advance()).toBe(true);
      expect([state.block?.number, state.stake.committees.length]).toEqual([l1.head, 2]);
    },
  );

  it("in a long range, the contract's committee count reveals the gap", async () => {
    begin();
    l1.mine(10_000);
    let empty = 1;
    endpoint.behave = (method) => (method === "eth_getLogs" && empty-- > 0 ? { result: [] } : undefined);
    const state = stateOver();
    expect(await rejection(state.advance())).toBeInstanceOf(L1DataError);
    expect(await state.advance()).toBe(true);
    expect(state.stake.committees).toHaveLength(1);
  });
});

it("ETH-18: no event is missed if a provider silently truncates long responses", async () => {
  for (let id = 1; id <= 400; id++) l1.register(id);
  l1.mine(200);
  endpoint.behave = (method, _params, truth) =>
    method === "eth_getLogs" ? { result: (truth() as unknown[]).slice(0, 1_000) } : undefined;
  const state = stateOver();
  await state.advance();
  expect(state.stake.validators.size).toBe(400);
});

describe("ETH-7: hashes of finalized blocks", () => {
  it("link to the finalized one: after a wrong answer, the block is requested again", async () => {
    const state = stateOver();
    l1.mine(10);
    let lies = 1;
    endpoint.behave = (method, [number], truth) =>
      method === "eth_getBlockByNumber" && number === "0x5" && lies-- > 0
        ? { result: { ...(truth() as object), hash: hashOf("ab") } }
        : undefined;
    await state.advance();
    expect(lies).toBeLessThan(1);
    for (let number = 0n; number <= l1.head; number++) expect(state.hashAt(number)).toBe(l1.hashAt(number));
  });

  it(`are kept for the newest ${String(HASHES_MAX)} blocks`, async () => {
    const state = stateOver();
    for (let total = 0n; total <= HASHES_MAX; total += LINKED_BLOCKS) {
      l1.mine(LINKED_BLOCKS);
      await state.advance();
    }
    expect(state.hashAt(l1.head - BigInt(HASHES_MAX) + 1n)).toBe(l1.hashAt(l1.head - BigInt(HASHES_MAX) + 1n));
    expect(state.hashAt(l1.head - BigInt(HASHES_MAX))).toBeUndefined();
  });
});

describe("ETH-6: a block that was considered final", () => {
  it("is replaced: everything is read again", async () => {
    begin();
    l1.rotate(2, 1, 2, 3);
    const state = stateOver();
    await state.advance();
    expect(state.stake.committees).toHaveLength(2);
    l1.reorg(1n);
    l1.mine();
    expect(await state.advance()).toBe(true);
    expect([state.stake.committees.length, state.block?.hash]).toEqual([1, l1.hashAt(l1.head)]);
  });

  it("is discarded if a development chain restarts, which is then read from the beginning", async () => {
    begin();
    l1.mine(1_000);
    const file = join(folder, "l1-events");
    await stateOver([endpoint], file).advance();
    l1.reorg(l1.head);
    l1.head = 0n;
    for (const id of [1, 2]) l1.register(id);
    const state = stateOver([endpoint], file);
    expect(await state.advance()).toBe(true);
    expect(state.stake.validators.size).toBe(2);
  });

  it("is not replaced by one answer that contradicts the others", async () => {
    begin();
    const state = stateOver();
    await state.advance();
    l1.mine();
    let lies = 1;
    endpoint.behave = (method, [tag], truth) =>
      method === "eth_getBlockByNumber" && tag === "finalized" && lies-- > 0
        ? { result: { ...(truth() as object), parentHash: hashOf("ab") } }
        : undefined;
    expect(await rejection(state.advance())).toBeInstanceOf(L1DataError);
    expect(state.stake.committees).toHaveLength(1);
    expect(await state.advance()).toBe(true);
  });
});

it("concurrent calls apply each event only once", async () => {
  begin();
  const state = stateOver();
  expect(await Promise.all([state.advance(), state.advance()])).toEqual([true, true]);
  expect([state.stake.committees.length, state.stake.validators.size]).toEqual([1, 3]);
});

it("ETH-12: impossible events trigger a full reread, while the last known state stays visible", async () => {
  begin();
  const state = stateOver();
  await state.advance();
  // Emit committee 3 without committee 2.
  l1.rotate(3, 1, 2);
  expect(await rejection(state.advance())).toBeInstanceOf(L1DataError);
  expect(state.stake.committees).toHaveLength(1);
});

describe("the light client's state, derived from events", () => {
  it("ETH-14: is unknown until L1 has been read", async () => {
    const state = stateOver();
    expect(state.lightClient).toBeUndefined();
    await state.advance();
    const first = { height: 0n, committee: 0n, isFrozen: false, trustedFrom: 1n, trustPeriod: TRUST_PERIOD };
    expect(state.lightClient).toEqual(first);
  });

  it("does not need the finalized block's state, which L1 nodes may have pruned", async () => {
    begin();
    l1.mine(200);
    l1.depth = 150n;
    const state = stateOver();
    await state.advance();
    expect([state.stake.committees.length, state.lightClient?.trustedFrom]).toEqual([1, 1n]);
  });

  it("ETH-15, ETH-16: a freeze ends trust in all committees, and a resume installs the newest one", async () => {
    begin();
    l1.emit("L1LightClient", "CommitteeTookOver", [1, 1, 99]);
    l1.emit("L1LightClient", "CheckpointAdvanced", [40, hashOf("01")], false);
    const state = stateOver();
    await state.advance();
    expect(state.lightClient).toMatchObject({ height: 40n, committee: 1n, isFrozen: false, trustedFrom: 1n });
    l1.emit("L1LightClient", "LightClientFroze", [1]);
    await state.advance();
    expect(state.lightClient).toMatchObject({ height: 40n, committee: 1n, isFrozen: true, trustedFrom: 2n });
    l1.rotate(2, 1, 2, 3);
    l1.emit("L1LightClient", "CheckpointAdvanced", [44, hashOf("02")]);
    l1.emit("L1LightClient", "CommitteeTookOver", [2, 20, 99], false);
    l1.emit("L1LightClient", "ResumeApplied", [20, 2, hashOf("02")], false);
    l1.emit("L1LightClient", "CheckpointAdvanced", [45, hashOf("03")], false);
    await state.advance();
    expect(state.lightClient).toMatchObject({ height: 45n, committee: 2n, isFrozen: false, trustedFrom: 2n });
    expect(state.resumes).toEqual([{ epoch: 20n, committee: 2n, block: hashOf("02"), height: 44n }]);
  });
});

it("EP-4: a rate-limiting provider delays the first start but does not prevent it", async () => {
  begin();
  l1.mine(100);
  let [second, count] = [0, 0];
  endpoint.behave = () => {
    const now = Math.floor(systemClock.monotonicMs() / 1_000);
    [second, count] = [now, now === second ? count + 1 : 1];
    return count > 40 ? { status: 429, body: "" } : undefined;
  };
  const state = stateOver();
  await state.advance();
  expect(state.stake.committees).toHaveLength(1);
});

it("LEASE-8: shows leases with their newest submitter until their last day has ended", async () => {
  const state = stateOver();
  l1.emit("Leases", "Leased", [1n, 7n, book.token, hashOf("28"), 4_000n, 2n, 3n]);
  await state.advance();
  expect(state.leases).toMatchObject([{ id: 1n, namespace: 7n, bytesPerSecond: 4_000, fromMs: 172_800_000n }]);
  l1.emit("Leases", "SubmitterChanged", [1n, hashOf("29")]);
  l1.head = 4n * 7_200n - 1n;
  await state.advance();
  expect(state.leases[0]?.submitter).toEqual(new Uint8Array(32).fill(0x29));
  l1.mine();
  await state.advance();
  expect(state.leases).toEqual([]);
});

describe("events are cached across restarts", () => {
  const cacheFile = (): string => join(folder, "l1-events");
  const YEAR = 2_628_000;

  /** Reads a year of events, with one committee a week, from a provider that allows 10,000 blocks per request. */
  async function readYear(): Promise<void> {
    begin();
    for (let week = 1; week <= 52; week++) {
      l1.mine(Math.floor(YEAR / 52));
      l1.rotate(week + 1, 1, 2, 3);
    }
    endpoint.behave = rangeLimit(10_000, { error: { code: -32602, message: "exceed maximum block range 10000" } });
    await stateOver([endpoint], cacheFile()).advance();
  }
  const logCalls = (): number => endpoint.asked.get("eth_getLogs") ?? 0;

  it("a node with a year of cached events continues where it stopped", async () => {
    await readYear();
    expect(logCalls()).toBeGreaterThan(200);
    endpoint.asked.clear();
    l1.mine(300);
    l1.rotate(54, 1, 2, 3);
    const state = stateOver([endpoint], cacheFile());
    await state.advance();
    expect(state.stake.committees).toHaveLength(54);
    expect(logCalls()).toBeLessThan(8);
  });

  it("a restart keeps the view of L1 if no block has become final since", async () => {
    begin();
    await stateOver([endpoint], cacheFile()).advance();
    const state = stateOver([endpoint], cacheFile());
    expect(await state.advance()).toBe(true);
    expect([state.block?.number, state.hashAt(l1.head)]).toEqual([l1.head, l1.hashAt(l1.head)]);
    expect([state.stake.committees.length, state.lightClient?.isFrozen]).toEqual([1, false]);
  });

  it("a restart keeps the view of L1 behind an endpoint that has fallen behind", async () => {
    begin();
    l1.mine(20);
    l1.rotate(2, 1, 2, 3);
    const [before, newest] = [stateOver([endpoint], cacheFile()), l1.head];
    await before.advance();
    l1.head -= 10n;
    const state = stateOver([endpoint], cacheFile());
    expect(await state.advance()).toBe(true);
    expect([state.block, state.stake.committees.length]).toEqual([before.block, 2]);
    l1.head = newest;
    l1.rotate(3, 1, 2, 3);
    await state.advance();
    expect(state.stake.committees).toHaveLength(3);
  });

  it("replaces a directory that has taken the file's place", async () => {
    begin();
    for (const path of [cacheFile(), `${cacheFile()}.new`]) mkdirSync(join(path, "junk"), { recursive: true });
    await stateOver([endpoint], cacheFile()).advance();
    expect(readFileSync(cacheFile(), "utf8")).toContain(l1.hashAt(l1.head));
  });

  it("ignores a file that is corrupt or belongs to other contracts or another chain", async () => {
    begin();
    await stateOver([endpoint], cacheFile()).advance();
    expect(existsSync(cacheFile())).toBe(true);
    const text = readFileSync(cacheFile(), "utf8");
    const at = Math.floor(text.length / 2);
    for (const damaged of ["", "{}", text.slice(0, at), `${text.slice(0, at)}0${text.slice(at + 1)}0`]) {
      writeFileSync(cacheFile(), damaged);
      const state = stateOver([endpoint], cacheFile());
      await state.advance();
      expect(state.stake.committees).toHaveLength(1);
    }
    l1.reorg(l1.head);
    l1.register(1);
    const state = stateOver([endpoint], cacheFile());
    await state.advance();
    expect([state.stake.committees.length, state.stake.validators.size]).toEqual([0, 1]);
  });
});

describe("ETH-19: an endpoint that has dropped history", () => {
  const cacheFile = (): string => join(folder, "l1-events");
  const WAYS: readonly Dropping[] = ["an error", "empty lists", "null blocks and empty lists"];

  it.each(WAYS)("is noticed if it answers with %s, and the error says what helps", async (how) => {
    begin();
    l1.mine(500);
    endpoint.behave = historyFrom(100n, how);
    const state = stateOver();
    await expect(state.advance()).rejects.toThrow(/events of the contracts are missing.*l1Urls.*l1Snapshot/);
    expect([state.block, state.lightClient]).toEqual([undefined, undefined]);
  });

  it.each(WAYS)("is enough for a node whose cache is recent, if it answers with %s", async (how) => {
    begin();
    l1.mine(500);
    await stateOver([endpoint], cacheFile()).advance();
    endpoint.behave = historyFrom(100n, how);
    l1.rotate(2, 1, 2, 3);
    l1.mine(500);
    const state = stateOver([endpoint], cacheFile());
    await state.advance();
    expect(state.stake.committees).toHaveLength(2);
  });

  it.each<readonly [string, () => void, string]>([
    ["a registration", () => l1.register(4), "number of validators"],
    ["a committee", () => l1.rotate(2, 1, 2), "number of committees"],
    ["a new key", () => l1.emit("StakeTable", "KeyChanged", [3, hashOf("05"), "0x05"]), "key of validator 3"],
    ["an exit", () => l1.emit("StakeTable", "ValidatorExited", [2]), "status of validator 2"],
    ["a new operator", () => l1.emit("StakeTable", "OperatorChanged", [1, book.token]), "operator of validator 1"],
    ["a lease", () => l1.emit("Leases", "Leased", [1n, 7n, book.token, hashOf("28"), 4_000n, 2n, 3n]), "lease 1"],
    ["a freeze", () => l1.emit("L1LightClient", "LightClientFroze", [1]), "freeze"],
    ["a handover", () => l1.emit("L1LightClient", "CommitteeTookOver", [1, 1, 99]), "light client's committee"],
    ["a checkpoint", () => l1.emit("L1LightClient", "CheckpointAdvanced", [9, hashOf("09")]), "latest checkpoint"],
  ])("cannot hide %s that happened while the node was down, and the cache is kept", async (_what, happen, named) => {
    begin();
    await stateOver([endpoint], cacheFile()).advance();
    const cached = readFileSync(cacheFile(), "utf8");
    happen();
    endpoint.behave = historyFrom(l1.head + 1n, "empty lists");
    l1.mine(CHECK_BLOCKS + 1n);
    await expect(stateOver([endpoint], cacheFile()).advance()).rejects.toThrow(named);
    expect(readFileSync(cacheFile(), "utf8")).toBe(cached);
  });

  it("cannot hide an event from a running node for longer than the next check", async () => {
    begin();
    const state = stateOver([endpoint], cacheFile());
    await state.advance();
    l1.emit("L1LightClient", "LightClientFroze", [1]);
    endpoint.behave = (method) => (method === "eth_getLogs" ? { result: [] } : undefined);
    await state.advance();
    expect(state.lightClient?.isFrozen).toBe(false);
    endpoint.behave = () => undefined;
    l1.mine(CHECK_BLOCKS);
    rmSync(cacheFile());
    await state.advance();
    expect(state.lightClient?.isFrozen).toBe(true);
  });

  it("gets no flood of requests: after two failures, the node waits for the next finalized block", async () => {
    begin();
    l1.mine(200);
    endpoint.behave = historyFrom(20n, "an error");
    const state = stateOver();
    for (let i = 0; i < 2; i++) await expect(state.advance()).rejects.toThrow("pruned");
    endpoint.behave = () => undefined;
    await expect(state.advance()).rejects.toThrow("pruned");
    l1.mine();
    expect(await state.advance()).toBe(true);
  });

  it("is passed over for one that has the history", async () => {
    begin();
    l1.mine(200);
    endpoint.behave = historyFrom(20n, "an error");
    const state = stateOver([endpoint, await l1.endpoint()]);
    await state.advance();
    expect(state.stake.committees).toHaveLength(1);
  });

  it("may also serve no state but the very newest", async () => {
    begin();
    l1.mine(200);
    endpoint.behave = (method, [, at]) =>
      method === "eth_call" && at !== "latest" ? { error: { code: -32000, message: "missing trie node" } } : undefined;
    expect(await stateOver().advance()).toBe(true);
  });

  it("is not assumed of a first endpoint that is a few blocks behind the second", async () => {
    begin();
    l1.mine(200);
    l1.depth = 64n;
    const reached = l1.head;
    l1.emit("L1LightClient", "CheckpointAdvanced", [9, hashOf("09")]);
    l1.register(4);
    const error = { code: -32000, message: "unknown block" };
    endpoint.behave = (method, [first, second]) => {
      if (method === "eth_getBlockByNumber" && first === "latest") return { result: l1.block(reached) };
      if (method === "eth_call") return Number(second) > reached ? { error } : undefined;
      if (method !== "eth_getLogs") return undefined;
      const filter = first as LogFilter;
      if (filter.blockHash !== undefined) return { error };
      return { result: l1.logs({ ...filter, toBlock: String(Math.min(Number(filter.toBlock), Number(reached))) }) };
    };
    const state = stateOver([endpoint, await l1.endpoint()]);
    expect(await state.advance()).toBe(true);
    expect(state.stake.validators.size).toBe(3);
  });

  it("cannot hide an event in a cache that was written since the last check", async () => {
    begin();
    const state = stateOver([endpoint], cacheFile());
    await state.advance();
    l1.emit("L1LightClient", "LightClientFroze", [1]);
    endpoint.behave = (method) => (method === "eth_getLogs" ? { result: [] } : undefined);
    await state.advance();
    endpoint.behave = () => undefined;
    l1.register(4);
    await state.advance();
    l1.mine(CHECK_BLOCKS);
    await state.advance();
    expect(state.lightClient?.isFrozen).toBe(true);
  });

  it("is not assumed of one that has no state for a while, and nothing is read again", async () => {
    begin();
    const state = stateOver();
    await state.advance();
    l1.mine(200);
    const error = { code: -32000, message: "missing trie node" };
    endpoint.behave = (method) => (method === "eth_call" ? { error } : undefined);
    await expect(state.advance()).rejects.toThrow(/^the L1 endpoints have no state.*missing trie node/);
    endpoint.behave = historyFrom(BigInt(book.deployedAtBlock) + 1n, "an error");
    expect(await state.advance()).toBe(true);
  });

  it("is not assumed if the finalized block is lower on the second attempt", async () => {
    begin();
    l1.mine(200);
    l1.emit("L1LightClient", "CheckpointAdvanced", [9, hashOf("09")]);
    const state = stateOver();
    endpoint.behave = (method, [block]) =>
      method === "eth_getBlockByNumber" && block === "latest" ? { result: null } : undefined;
    await expect(state.advance()).rejects.toThrow();
    endpoint.behave = () => undefined;
    l1.depth = 32n;
    expect(await state.advance()).toBe(true);
    expect(state.lightClient?.height).toBe(0n);
  });

  it("events that are not final yet are no difference from the state, and stay invisible", async () => {
    begin();
    l1.mine(200);
    l1.register(4);
    l1.rotate(2, 1, 4);
    l1.emit("L1LightClient", "CheckpointAdvanced", [9, hashOf("09")]);
    l1.emit("L1LightClient", "LightClientFroze", [1]);
    l1.depth = 10n;
    const state = stateOver();
    await state.advance();
    expect([state.stake.validators.size, state.stake.committees.length]).toEqual([3, 1]);
    expect(state.lightClient).toMatchObject({ isFrozen: false, height: 0n });
  });
});
