import { createServer } from "node:http";
import { connect, createServer as createProxy } from "node:net";

import { Wallet } from "ethers";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { toHex } from "../../src/base/codec/hex.ts";
import { keccakHash } from "../../src/base/crypto/hash.ts";
import * as Header from "../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height, NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import type {
  CallOptions,
  Client,
  ClientOptions,
  FollowNamespaceOptions,
  NamespaceContent,
} from "../../src/sdk/index.ts";
import { startCluster, tampering, type Cluster } from "./cluster.ts";

const NAMESPACE = NamespaceId(4242n);
const OTHER = NamespaceId(5353n);

let cluster: Cluster;
let client: Client;

beforeEach(async () => {
  cluster = await startCluster(2);
  client = await cluster.client();
});
afterEach(() => cluster.close());

async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) {
    taken.push(item);
    if (taken.length === count) break;
  }
  return taken;
}

/** Finalizes pending transactions until the call settles. */
async function finalizing<T>(call: Promise<T>): Promise<T> {
  const end = call.then(
    () => true,
    () => true,
  );
  const turn = (): Promise<boolean> => new Promise((resolve) => setTimeout(resolve, 5, false));
  while (!(await Promise.race([end, turn()]))) await cluster.node.finalize();
  return call;
}

describe("submission", () => {
  it("waits until the transaction is final, and returns its proof", async () => {
    const data = Uint8Array.of(1, 2, 3);
    const transaction = Transaction.plain(NAMESPACE, data);
    const hash = Transaction.hash(transaction);
    const submission = await finalizing(client.submit(NAMESPACE, data));
    expect(submission).toMatchObject({ namespace: NAMESPACE, hash, confirmation: { envelope: transaction.envelope } });
    // Looking the transaction up later gives the same result.
    expect((await client.submit(NAMESPACE, data)).confirmation).toEqual(submission.confirmation);
  });

  it("can be enqueued without waiting, and reports duplicates", async () => {
    const data = Uint8Array.of(1, 2, 3);
    const first = await client.enqueue(NAMESPACE, data);
    expect(first).toEqual({ namespace: NAMESPACE, hash: first.hash, repeated: false });
    expect(await client.enqueue(NAMESPACE, data)).toEqual({ ...first, repeated: true });
    expect(await client.transaction(NAMESPACE, first.hash)).toEqual({ kind: "pending" });
  });

  it("SDK-8: fails over to the next endpoint when one is down", async () => {
    await cluster.closeNode(0);
    expect(await finalizing(client.submit(NAMESPACE, Uint8Array.of(1)))).toMatchObject({ namespace: NAMESPACE });
  });

  it("SDK-8: goes to several endpoints at once if asked to", async () => {
    const asked: string[] = [];
    const fetch: ClientOptions["fetch"] = (url, init) => {
      asked.push(new URL(url).origin);
      return globalThis.fetch(url, init);
    };
    const careful = await cluster.client({ fetch, submitTo: 2 });
    const submission = careful.submit(NAMESPACE, Uint8Array.of(1));
    await expect.poll(() => asked.length, { interval: 1 }).toBeGreaterThanOrEqual(2);
    await cluster.closeNode(0);
    expect(await finalizing(submission)).toMatchObject({ namespace: NAMESPACE });
    expect(asked.toSorted()).toEqual(cluster.endpoints.toSorted());
  });

  it("SDK-8: succeeds after the backoff that a busy node requests", async () => {
    cluster.node.refuse({ kind: "overloaded", retryAfterMs: 1000 });
    // The node is busy for the first request only.
    const fetch: ClientOptions["fetch"] = (url, init) =>
      globalThis.fetch(url, init).finally(() => {
        cluster.node.refuse(undefined);
      });
    const patient = await cluster.client({ fetch, limits: { submitTimeoutMs: 60_000 } });
    const submission = patient.submit(NAMESPACE, Uint8Array.of(1));
    expect(await finalizing(submission)).toMatchObject({ namespace: NAMESPACE });
  });

  it("SDK-8: reports that the network is busy if there is no capacity before the deadline", async () => {
    cluster.node.refuse({ kind: "overloaded", retryAfterMs: 3_000 });
    const submission = client.submit(NAMESPACE, Uint8Array.of(1), { timeoutMs: 2_500 });
    await expect(submission).rejects.toMatchObject({ name: "BusyError", retryAfterMs: 3_000 });
  });

  it("sends nothing after a busy response until the requested backoff has passed", async () => {
    let offered = 0;
    const counting = await cluster.client({
      fetch: (url, init) => {
        offered += 1;
        return fetch(url, init);
      },
    });
    cluster.node.refuse({ kind: "overloaded", retryAfterMs: 10_000 });
    for (const label of [1, 2]) {
      const submission = counting.submit(NAMESPACE, Uint8Array.of(label));
      await expect(submission).rejects.toMatchObject({ name: "BusyError" });
    }
    expect(offered).toBe(1);
  });

  it("SDK-8: does not retry after a permanent rejection", async () => {
    cluster.node.refuse({ kind: "invalid", reason: "never" });
    await expect(client.submit(NAMESPACE, Uint8Array.of(1))).rejects.toMatchObject({
      name: "ProblemError",
      code: "invalid-transaction",
    });
  });

  it("SDK-8: throws the last rejection on timeout", async () => {
    cluster.node.refuse({ kind: "not-ready", reason: "starting", retryAfterMs: 60_000 });
    await expect(client.submit(NAMESPACE, Uint8Array.of(1))).rejects.toMatchObject({
      code: "not-ready",
      retryAfterMs: 60_000,
    });
    await cluster.close();
    const hasty = await cluster.client({ limits: { submitTimeoutMs: 0 } });
    await expect(hasty.submit(NAMESPACE, Uint8Array.of(1))).rejects.toMatchObject({ name: "EndpointsError" });
  });

  it("submits an ethers-signed transaction as raw EIP-1559 bytes to its chain id's namespace", async () => {
    const wallet = Wallet.createRandom();
    const transaction = {
      chainId: 4242,
      nonce: 0,
      to: wallet.address,
      value: 1n,
      gasLimit: 21_000,
      maxFeePerGas: 10n,
      maxPriorityFeePerGas: 1n,
    };
    const { namespace, confirmation } = await finalizing(client.submitEthereum(wallet, transaction));
    const raw = await wallet.signTransaction({ ...transaction, type: 2 });
    expect(namespace).toBe(NAMESPACE);
    expect(toHex(confirmation.envelope)).toBe(`0x00${raw.slice(2)}`);
    await expect(client.submitSigned(raw)).resolves.toMatchObject({ namespace: NAMESPACE, confirmation });
    await expect(client.submitEthereum(wallet, { ...transaction, chainId: 0 })).rejects.toMatchObject({
      name: "SubmissionError",
    });
  });
});

describe("confirmation", () => {
  it("waits for finality and returns a proof, which may use a later block's certificate", async () => {
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    expect(await client.confirmation(NAMESPACE, hash)).toBeUndefined();
    const waiting = client.waitForFinality(NAMESPACE, hash);
    await cluster.node.finalize(false);
    await cluster.node.finalize(false);
    await cluster.node.finalize();
    expect(await waiting).toMatchObject({ header: { height: 1n }, finalized: { header: { height: 3n } } });
  });
});

describe("a call", () => {
  it("rejects on timeout or abort, no matter what it is waiting for", async () => {
    const never = (): Promise<never> => new Promise(() => undefined);
    const deaf = await cluster.client({ committees: { committee: never, activeCommittee: never } });
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    await cluster.node.finalize();
    const unknown = keccakHash(Uint8Array.of(9));
    const leased = await cluster.client({ leases: [{ id: 1n, namespace: NAMESPACE, sign: never }] });
    const calls: ((options: CallOptions) => Promise<unknown>)[] = [
      (options) => client.submit(NAMESPACE, Uint8Array.of(2), options),
      (options) => client.waitForFinality(NAMESPACE, unknown, options),
      (options) => deaf.confirmation(NAMESPACE, hash, options),
      (options) => deaf.submit(NAMESPACE, Uint8Array.of(1), options),
      (options) => leased.submit(NAMESPACE, Uint8Array.of(1), options),
      (options) => client.submitEthereum({ signTransaction: never }, {}, options),
    ];
    for (const call of calls) {
      await expect(call({ timeoutMs: 50 })).rejects.toMatchObject({ name: "TimeoutError", timeoutMs: 50 });
      const controller = new AbortController();
      const called = call({ signal: controller.signal });
      controller.abort(new Error("enough"));
      await expect(called).rejects.toThrow("enough");
      await expect(call({ signal: controller.signal })).rejects.toThrow("enough");
    }
  });

  it("SDK-12: is not blocked by a hanging endpoint, and tries that endpoint last from then on", async () => {
    let asked = 0;
    const silent = createServer(() => {
      asked += 1;
    });
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const address = silent.address();
    if (address === null || typeof address === "string") throw new Error("expected the server to listen on a port");
    const endpoints = [`http://127.0.0.1:${String(address.port)}`, ...cluster.endpoints];
    // A client that waited for the silent endpoint to time out would exceed the test's timeout.
    const limits = { requestTimeoutMs: 3_600_000 };
    for (const call of [
      (using: Client) => using.status(),
      (using: Client) => finalizing(using.submit(NAMESPACE, Uint8Array.of(1))),
    ]) {
      const patient = await cluster.client({ endpoints, limits });
      asked = 0;
      await call(patient);
      await call(patient);
      expect(asked).toBe(1);
    }
    silent.closeAllConnections();
    silent.close();
  });

  it("SDK-12: reuses the connection of earlier calls", async () => {
    const [target = ""] = cluster.endpoints;
    let connections = 0;
    const proxy = createProxy((socket) => {
      connections += 1;
      const onward = connect(Number(new URL(target).port), "127.0.0.1");
      socket.pipe(onward).pipe(socket);
      for (const end of [socket, onward]) end.on("error", () => undefined);
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    const address = proxy.address();
    if (address === null || typeof address === "string") throw new Error("expected the server to listen on a port");
    const through = await cluster.client({ endpoints: [`http://127.0.0.1:${String(address.port)}`] });
    for (let i = 0; i < 5; i++) {
      await finalizing(through.submit(NAMESPACE, Uint8Array.of(i)));
      await through.status();
    }
    expect(connections).toBe(1);
    proxy.close();
  });
});

describe("following", () => {
  it("SDK-4: yields every block from a given height with the complete namespace, then follows new blocks", async () => {
    const sent: Uint8Array[] = [];
    for (let i = 0; i < 12; i++) {
      if (i % 3 === 0) {
        sent.push(Uint8Array.of(i), Uint8Array.of(i, i));
        await client.enqueue(NAMESPACE, Uint8Array.of(i));
        await client.enqueue(NAMESPACE, Uint8Array.of(i, i));
      }
      await client.enqueue(OTHER, Uint8Array.of(i));
      await cluster.node.finalize(i % 2 === 1);
    }
    const seen: NamespaceContent[] = [];
    const following = (async () => {
      for await (const content of client.follow(NAMESPACE, { from: Height(0n) })) {
        seen.push(content);
        if (content.header.height === 14n) return;
      }
    })();
    await cluster.node.finalize();
    await client.enqueue(NAMESPACE, Uint8Array.of(99));
    sent.push(Uint8Array.of(99));
    await cluster.node.finalize();
    await following;
    expect(seen.map((content) => content.header.height)).toEqual(Array.from({ length: 15 }, (_, i) => BigInt(i)));
    expect(seen.flatMap((content) => content.transactions.map(({ data }) => data))).toEqual(sent);
  });

  it("starts at the next block by default, and stops when the caller aborts", async () => {
    for (let i = 0; i < 3; i++) await cluster.node.finalize();
    const controller = new AbortController();
    const heights: bigint[] = [];
    const watching = (async () => {
      for await (const block of client.watch({ signal: controller.signal })) {
        heights.push(block.header.height);
        if (heights.length === 2) controller.abort();
      }
    })();
    await expect.poll(() => cluster.node.subscribers()).not.toBe(cluster.endpoints.length);
    await cluster.node.finalize();
    await cluster.node.finalize();
    await watching;
    expect(heights).toEqual([4n, 5n]);
  });

  it("reports when it has caught up, and can skip empty blocks", async () => {
    for (const i of [1, 2, 3, 4, 5]) {
      if (i === 2 || i === 4) await client.enqueue(NAMESPACE, Uint8Array.of(i));
      await cluster.node.finalize();
    }
    const read = async (options: FollowNamespaceOptions, count: number): Promise<(bigint | boolean)[][]> => {
      const contents = await take(client.follow(NAMESPACE, { from: Height(1n), ...options }), count);
      return contents.map(({ header, isNewest }) => [header.height, isNewest]);
    };
    expect(await read({}, 5)).toEqual([1n, 2n, 3n, 4n, 5n].map((height) => [height, height === 5n]));
    expect(await read({ skipsEmpty: true }, 3)).toEqual([2n, 4n, 5n].map((height) => [height, height === 5n]));
  });

  it("SDK-5: watches blocks across handovers and committee changes", async () => {
    for (let i = 0; i < 23; i++) await cluster.node.finalize();
    const blocks = await take(client.watch({ from: Height(1n) }), 23);
    expect(blocks.map((block) => block.hash)).toEqual(cluster.node.chain.blocks.slice(1).map((block) => block.hash));
    expect(blocks.map((block) => Header.hash(block.header))).toEqual(blocks.map((block) => block.hash));
    expect(new Set(blocks.map((block) => block.header.committee))).toEqual(new Set([1n, 2n, 3n]));
  });

  it("fails over to another endpoint mid-stream", async () => {
    for (let i = 0; i < 3; i++) await cluster.node.finalize();
    const following = client.follow(NAMESPACE, { from: Height(1n) });
    await take({ [Symbol.asyncIterator]: () => ({ next: () => following.next() }) }, 3);
    await cluster.closeNode(0);
    await cluster.node.finalize();
    const { value } = await following.next();
    expect(value).toMatchObject({ header: { height: 4n } });
    await following.return();
  });
});

it("returns a namespace's first and latest blocks", async () => {
  expect(await client.namespace(NAMESPACE)).toBeUndefined();
  for (const i of [1, 2, 3, 4]) {
    if (i !== 1 && i !== 4) await client.enqueue(NAMESPACE, Uint8Array.of(i));
    await cluster.node.finalize();
  }
  expect(await client.namespace(NAMESPACE)).toEqual({ first: 2n, latest: 3n });
});

describe("the height at a time", () => {
  const timeOf = (height: number): bigint => cluster.node.chain.at(height).header.timestamp;

  it("is the last block at or before that time, within the unpruned history", async () => {
    for (let i = 0; i < 24; i++) await cluster.node.finalize(i % 2 === 1);
    const heights = [timeOf(0) - 1n, timeOf(0), timeOf(1) - 1n, timeOf(1), timeOf(17) + 1n, timeOf(24) + 1_000n];
    const found = await Promise.all(heights.map((time) => client.heightAt(time)));
    expect(found).toEqual([0n, 0n, 0n, 1n, 17n, 24n]);
    cluster.node.prune(5n);
    expect(await client.heightAt(timeOf(2))).toBe(5n);
  });

  it("is not accepted from an endpoint that backdates a block", async () => {
    for (let i = 0; i < 9; i++) await cluster.node.finalize();
    const timestamp = timeOf(0).toString();
    const lying = tampering(/\/blocks\//, (json) => {
      const block = json as { header: object };
      return { ...block, header: { ...block.header, timestamp } };
    });
    const deceived = await cluster.client({ fetch: lying });
    await expect(deceived.heightAt(timeOf(2))).rejects.toMatchObject({ name: "VerificationError" });
  });
});

it("ends an iteration without an error when it is aborted mid-request", async () => {
  await cluster.node.finalize();
  const controller = new AbortController();
  const fetch: ClientOptions["fetch"] = (url, init) => {
    controller.abort();
    return globalThis.fetch(url, init);
  };
  const interrupted = await cluster.client({ fetch });
  const following = interrupted.follow(NAMESPACE, { from: Height(1n), signal: controller.signal });
  expect(await following.next()).toEqual({ done: true, value: undefined });
});

it("keeps the path and the query of an endpoint's URL", async () => {
  const fetch = vi.fn<NonNullable<ClientOptions["fetch"]>>().mockResolvedValue(new Response("no", { status: 404 }));
  const behindProxy = await cluster.client({ endpoints: ["https://node.example/crema/?key=k"], fetch });
  await expect(behindProxy.evidence(3)).rejects.toThrow("status 404");
  expect(fetch.mock.calls[0]?.[0]).toBe("https://node.example/crema/v1/evidence?key=k&from=3");
});

describe("outages", () => {
  it("following survives an outage of all endpoints, up to the outage timeout", async () => {
    await cluster.node.finalize();
    let away = true;
    const asked: string[] = [];
    const fetch: ClientOptions["fetch"] = (url, init) => {
      asked.push(url);
      return away ? Promise.reject(new Error("away")) : globalThis.fetch(url, init);
    };
    const polls: (string | undefined)[] = [];
    const onPoll: ClientOptions["onPoll"] = (failure) => polls.push(failure?.name);
    const patient = await cluster.client({ fetch, onPoll, openStream: null, limits: { pollMs: 5 } });
    const following = patient.follow(NAMESPACE, { from: Height(1n) });
    const first = following.next();
    await expect.poll(() => asked.length).toBeGreaterThanOrEqual(6);
    away = false;
    expect((await first).value).toMatchObject({ header: { height: 1n } });
    expect([polls[0], polls.at(-1)]).toEqual(["EndpointsError", undefined]);
    await following.return();
    away = true;
    const hasty = await cluster.client({ fetch, openStream: null, limits: { pollMs: 5, outageTimeoutMs: 1 } });
    await expect(hasty.follow(NAMESPACE, { from: Height(1n) }).next()).rejects.toMatchObject({
      name: "EndpointsError",
    });
  });

  it("waiting for finality continues through an outage until it times out", async () => {
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    let away = true;
    const fetch: ClientOptions["fetch"] = (url, init) =>
      away ? Promise.reject(new Error("away")) : globalThis.fetch(url, init);
    const patient = await cluster.client({ fetch, openStream: null, limits: { pollMs: 5 } });
    await expect(patient.waitForFinality(NAMESPACE, hash, { timeoutMs: 40 })).rejects.toMatchObject({
      name: "TimeoutError",
    });
    const waiting = patient.waitForFinality(NAMESPACE, hash);
    await cluster.node.finalize();
    away = false;
    expect(await waiting).toMatchObject({ header: { height: 1n } });
  });
});

describe("plain reads", () => {
  it("reads finalizations, handovers, committees, evidence and status without verifying them", async () => {
    for (let i = 0; i < 21; i++) await cluster.node.finalize();
    expect(await client.finalization({ kind: "latest" })).toMatchObject({ header: { height: 21n } });
    expect(await client.finalization({ kind: "at-or-below", height: Height(7n) })).toMatchObject({
      header: { height: 7n },
    });
    expect(await client.finalization({ kind: "at-or-above", height: Height(99n) })).toBeUndefined();
    expect((await client.handover(Epoch(1n)))?.header.nextCommittee).toBe(2n);
    expect(await client.handover(Epoch(9n))).toBeUndefined();
    const { handovers } = await client.handovers({ after: Epoch(0n), changes: true });
    expect(handovers.map(({ header }) => header.epoch)).toEqual([1n, 2n]);
    expect((await client.committee(CommitteeId(2n)))?.members).toHaveLength(4);
    expect(await client.evidence(0)).toEqual({ entries: [], next: 0 });
    expect(await client.status()).toMatchObject({ height: 21n, epoch: 3n });
  });
});
