import { afterEach, beforeEach, expect, it, vi } from "vitest";

import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { REFUSALS_MIN, SHIELD_MS } from "../../src/node/gateway/http/limits/shield.ts";
import { CLOSE_MALFORMED, MESSAGES_PER_SECOND_MAX } from "../../src/node/gateway/http/routes/submissionStream.ts";
import { createApi, type Api } from "../../src/node/gateway/http/server.ts";
import * as Stream from "../../src/protocol/api/submissionStream.ts";
import { NEEDS_OWN_SIGNATURE } from "../../src/protocol/Batch.ts";
import { verifyInclusion } from "../../src/protocol/lightclient/confirmation.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { IDLE_MS, STEADY_MS } from "../../src/sdk/batches/habit.ts";
import { Connection, type BatchSocket } from "../../src/sdk/batches/connection.ts";
import {
  leaseWithKey,
  type CallOptions,
  type Client,
  type ClientOptions,
  type Submission,
} from "../../src/sdk/index.ts";
import { leafHashes } from "../../src/base/crypto/merkle.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import { Receipts } from "../../src/node/gateway/http/routes/receipts.ts";
import { gatewayOf, type GatewayOfNode } from "../node/gateway/scriptedNode.ts";
import { config } from "../support/chain.ts";
import { manualClock } from "../support/manualClock.ts";
import { clock, startCluster, type Cluster } from "./cluster.ts";

const NAMESPACE = NamespaceId(4242n);

let cluster: Cluster;
let gateway: GatewayOfNode;
let apis: Api[];
let endpoints: string[];
let nowMs: number | undefined;

beforeEach(async () => {
  cluster = await startCluster();
  gateway = await gatewayOf(cluster.node);
  nowMs = undefined;
  const gatewayClock = { ...systemClock, monotonicMs: () => nowMs ?? systemClock.monotonicMs() };
  apis = await Promise.all(
    [0, 1].map(() => createApi({ queries: gateway.queries, config, clock: gatewayClock, logger: silentLogger })),
  );
  endpoints = await Promise.all(apis.map((api) => api.listen({ host: "127.0.0.1", port: 0 })));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await Promise.all([...apis.map((api) => api.close()), cluster.close()]);
  await gateway.close();
});

const dataOf = (label: number): Uint8Array => Uint8Array.of(label, label >> 8);
const submitMany = (client: Client, count: number, options?: CallOptions): Promise<Submission>[] =>
  Array.from({ length: count }, (_, label) => client.submit(NAMESPACE, dataOf(label), options));

async function pending(count: number): Promise<void> {
  const waiting = async (): Promise<number> => (await cluster.node.queries.status()).mempool.transactions;
  await expect.poll(waiting, { interval: 5, timeout: 10_000 }).toBe(count);
}

async function finalize(count: number): Promise<void> {
  await pending(count);
  await cluster.node.finalize();
  await gateway.node.tell();
}

async function open(): Promise<{ socket: WebSocket; reports: Stream.Report[]; closed: Promise<number> }> {
  const socket = new WebSocket(`${endpoints[0]!.replace("http", "ws")}${Stream.SUBMISSIONS_PATH}`);
  socket.binaryType = "arraybuffer";
  const reports: Stream.Report[] = [];
  socket.addEventListener("message", ({ data }) =>
    reports.push(Stream.decodeReport(new Uint8Array(data as ArrayBuffer))),
  );
  const closed = new Promise<number>((resolve) => socket.addEventListener("close", ({ code }) => resolve(code)));
  await expect.poll(() => reports.length, { interval: 2 }).toBe(1);
  return { socket, reports, closed };
}

function offerOf(first: number, count = 1): Uint8Array<ArrayBuffer> {
  const envelopes = Array.from({ length: count }, (_, i) => Transaction.plain(NAMESPACE, dataOf(first + i)).envelope);
  return Stream.encodeOffer({ first, batch: { namespace: NAMESPACE, envelopes } }).slice();
}

it("STREAM-1: concurrent calls share a batch, and get what the confirmation route gives", async () => {
  const batches = vi.spyOn(gateway.node, "submitBatch");
  const client = await cluster.client({ endpoints });
  const calls = [...submitMany(client, 20), client.submit(NAMESPACE, dataOf(7))];
  await pending(20);
  const hash = Transaction.hash(Transaction.plain(NAMESPACE, dataOf(7)));
  expect(await client.transaction(NAMESPACE, hash)).toEqual({ kind: "pending" });
  await finalize(20);
  const submissions = await Promise.all(calls);
  expect(batches).toHaveBeenCalledTimes(1);
  for (const { confirmation } of submissions)
    expect(verifyInclusion(confirmation.header, NAMESPACE, confirmation).ok).toBe(true);
  const confirmation = await client.confirmation(NAMESPACE, hash);
  for (const at of [7, 20])
    expect(structuredClone(submissions[at])).toEqual({ namespace: NAMESPACE, hash, confirmation });
  expect(await Promise.all(submitMany(client, 20))).toEqual(submissions.slice(0, 20));
});

it("STREAM-5: a lease's batch moves to the next endpoint with the same envelopes", async () => {
  const batches = vi.spyOn(gateway.node, "submitBatch");
  const client = await cluster.client({ endpoints, leases: [leaseWithKey(1n, NAMESPACE, new Uint8Array(32))] });
  const calls = submitMany(client, 60);
  await pending(60);
  await apis[0]!.close();
  await expect.poll(() => batches.mock.calls.length, { interval: 5 }).toBe(2);
  await finalize(60);
  expect(await Promise.all(calls)).toHaveLength(60);
  expect(batches.mock.calls[1]![0].signed).toBeDefined();
});

it("STREAM-5: uses HTTP if no endpoint has the stream", async () => {
  const calls = submitMany(await cluster.client(), 5);
  await finalize(5);
  expect(await Promise.all(calls)).toHaveLength(5);
});

it("STREAM-5: batched calls fail as single ones do", async () => {
  const client = await cluster.client({ endpoints });
  const control = new AbortController();
  const aborted = Promise.allSettled(submitMany(client, 3, { signal: control.signal }));
  const late = client.submit(NAMESPACE, dataOf(9), { timeoutMs: 100 });
  await expect(late).rejects.toMatchObject({ name: "TimeoutError", timeoutMs: 100 });
  control.abort("enough");
  expect(await aborted).toEqual(new Array(3).fill({ status: "rejected", reason: "enough" }));
  cluster.node.refuse({ kind: "invalid", reason: "never" });
  await expect(client.submit(NAMESPACE, dataOf(10))).rejects.toMatchObject({ code: "invalid-transaction" });
  cluster.node.refuse({ kind: "overloaded", retryAfterMs: 5_000 });
  await expect(client.submit(NAMESPACE, dataOf(11))).rejects.toMatchObject({ name: "BusyError" });
});

it("STREAM-2: a proof confirms only the transaction that is in its place", async () => {
  const envelopes = [1, 2].map((label) => Transaction.plain(NAMESPACE, dataOf(label)).envelope);
  const payload = [{ namespace: NAMESPACE, envelopes: envelopes.slice(0, 1) }];
  const { header } = cluster.node.chain.append(payload, true);
  const block = { header, finalized: cluster.node.chain.finalizations.get(header.height)! };
  const outcomeOf = (...numbers: number[]): Promise<string> =>
    new Promise((resolve) => {
      const socket = Object.assign(new EventTarget(), {
        binaryType: "",
        send: () => undefined,
        close: () => undefined,
      });
      const connection = new Connection({
        endpoint: endpoints[0]!,
        open: () => socket as unknown as BatchSocket,
        trust: { block: () => Promise.resolve(), finalized: () => Promise.resolve() },
        answerBytesMax: 10_000,
        onReady: () => undefined,
        onConfirmed: () => resolve("confirmed"),
        onProblem: () => resolve("problem"),
        onFailure: () => resolve("failed"),
      });
      const [batch, leaves] = [{ namespace: NAMESPACE, envelopes }, leafHashes(envelopes)];
      connection.send(
        batch,
        envelopes.map((envelope, position) => ({ sealed: { batch, leaves, position, envelope } })),
      );
      const places = numbers.map((number) => ({ number, index: 0 }));
      const included = [new Receipts().prove(Payload.contents(payload), NAMESPACE, places)];
      socket.dispatchEvent(
        new MessageEvent("message", { data: Stream.encodeReport({ kind: "block", block, included }).slice().buffer }),
      );
    });
  const outcomes = await Promise.all([outcomeOf(0), outcomeOf(1), outcomeOf(1, 0), outcomeOf(2), outcomeOf(0, 0)]);
  expect(outcomes).toEqual(["confirmed", "failed", "failed", "failed", "failed"]);
});

it("STREAM-3: closes a connection that sends a malformed batch, or too many messages", async () => {
  const malformed = await open();
  malformed.socket.send(Uint8Array.of(1));
  expect(await malformed.closed).toBe(CLOSE_MALFORMED);
  nowMs = 0;
  const hasty = await open();
  const offer = offerOf(1);
  for (let i = 0; i <= MESSAGES_PER_SECOND_MAX; i++) hasty.socket.send(offer);
  expect(await hasty.closed).toBe(1006);
});

it("STREAM-4: does not ask the node again right after it had no room", async () => {
  const batches = vi.spyOn(gateway.node, "submitBatch");
  cluster.node.refuse({ kind: "overloaded", retryAfterMs: 250 });
  const { socket, reports } = await open();
  const asked: number[] = [];
  for (const [label, atMs] of [0, SHIELD_MS - 1, SHIELD_MS].entries()) {
    nowMs = atMs;
    socket.send(offerOf(label, REFUSALS_MIN));
    await expect.poll(() => reports[label + 1], { interval: 2 }).toMatchObject({ kind: "problem" });
    asked.push(batches.mock.calls.length);
  }
  expect(asked).toEqual([1, 1, 2]);
});

it("STREAM-4: refuses a flood of single submissions without asking the node", async () => {
  const submit = vi.spyOn(gateway.node, "submit");
  vi.spyOn(systemClock, "monotonicMs").mockReturnValue(0);
  cluster.node.refuse({ kind: "overloaded", retryAfterMs: 250 });
  for (let label = 0; label <= REFUSALS_MIN; label++) {
    const outcome = await gateway.queries.submit(Transaction.plain(NAMESPACE, dataOf(label)), "stranger");
    expect(outcome).toEqual({ kind: "overloaded", retryAfterMs: 250 });
  }
  expect(submit).toHaveBeenCalledTimes(REFUSALS_MIN);
  await gateway.queries.submit(Transaction.plain(NAMESPACE, dataOf(0)), "another");
  expect(submit).toHaveBeenCalledTimes(REFUSALS_MIN + 1);
});

it("STREAM-1: proves the transactions of a block that has left the gateway's memory", async () => {
  const { socket, reports } = await open();
  socket.send(offerOf(0, 3));
  await finalize(3);
  await expect.poll(() => reports[1]?.kind, { interval: 2 }).toBe("block");
  vi.spyOn(gateway.queries, "contents").mockReturnValue(undefined);
  socket.send(offerOf(0, 3));
  await expect.poll(() => reports[2], { interval: 2 }).toEqual(reports[1]);
});

it("STREAM-5: sends what a busy node has refused again, and closes the idle stream", async () => {
  const batches = vi.spyOn(gateway.node, "submitBatch");
  const close = vi.spyOn(WebSocket.prototype, "close");
  cluster.node.refuse({ kind: "overloaded", retryAfterMs: 20 });
  const calls = submitMany(await cluster.client({ endpoints, limits: { submitTimeoutMs: 30_000 } }), 10);
  await expect.poll(() => batches.mock.calls.length, { interval: 2 }).toBeGreaterThan(0);
  cluster.node.refuse(undefined);
  await finalize(10);
  expect(await Promise.all(calls)).toHaveLength(10);
  const closed = close.mock.calls.length;
  await expect.poll(() => close.mock.calls.length, { interval: 5 }).toBeGreaterThan(closed);
});

/** Submits enough at once for a batch's signature. The first call is alone, and uses HTTP. */
async function lessee(options: Partial<ClientOptions> = {}): Promise<{ client: Client; calls: Promise<Submission>[] }> {
  const client = await cluster.client({
    endpoints,
    leases: [leaseWithKey(1n, NAMESPACE, new Uint8Array(32))],
    ...options,
  });
  const calls = submitMany(client, 60);
  await pending(60);
  return { client, calls };
}

const closeStreams = (): Promise<unknown> => Promise.all(apis.map((api) => api.close()));

/** Returns a function that counts the requests so far that had a batch's stand-in for a signature. */
function spyOnStandIns(): () => number {
  const submit = vi.spyOn(cluster.node.queries, "submit");
  return () => submit.mock.calls.filter(([{ envelope }]) => Transaction.isSignedInBatch(envelope)).length;
}

it("LEASE-19: a gateway without the stream never gets an envelope of a batch, and no data is included twice", async () => {
  const { client, calls } = await lessee({ endpoints: [...endpoints, ...cluster.endpoints] });
  const standIns = spyOnStandIns();
  await closeStreams();
  const queued = await client.enqueue(NAMESPACE, dataOf(7));
  const again = client.submit(NAMESPACE, dataOf(8));
  await pending(60);
  await cluster.node.finalize();
  const submissions = await Promise.all(calls);
  expect(submissions.filter(({ confirmation }) => Transaction.isSignedInBatch(confirmation.envelope))).toHaveLength(59);
  expect(queued).toEqual({ namespace: NAMESPACE, hash: submissions[7]?.hash, repeated: true });
  expect(await again).toEqual(submissions[8]);
  expect(await Promise.all(submitMany(client, 60))).toEqual(submissions);
  expect(standIns()).toBe(0);
});

it("LEASE-19: data of a batch that no endpoint has gets its own signature", async () => {
  const client = await cluster.client({ endpoints, leases: [leaseWithKey(1n, NAMESPACE, new Uint8Array(32))] });
  cluster.node.refuse({ kind: "invalid", reason: "not now" });
  await Promise.allSettled(submitMany(client, 60));
  cluster.node.refuse(undefined);
  const standIns = spyOnStandIns();
  expect(await client.enqueue(NAMESPACE, dataOf(7))).toMatchObject({ repeated: false });
  await pending(1);
  expect(standIns()).toBe(0);
});

it("LEASE-18: a batch that a node without a seat refuses is signed one by one", async () => {
  vi.spyOn(gateway.node, "submitBatch").mockImplementation(({ envelopes }) =>
    Promise.resolve(envelopes.map(() => ({ kind: "invalid", reason: NEEDS_OWN_SIGNATURE }))),
  );
  const standIns = spyOnStandIns();
  const { calls } = await lessee();
  await finalize(60);
  expect(await Promise.all(calls)).toHaveLength(60);
  expect(standIns()).toBe(0);
});

it.each([
  { what: "without a lease", leases: [] },
  { what: "with a batch's signature", leases: [leaseWithKey(1n, NAMESPACE, new Uint8Array(32))] },
])("STREAM-5: an outage after a lost connection is an EndpointsError $what", async ({ leases }) => {
  const client = await cluster.client({ endpoints, leases, limits: { finalityTimeoutMs: 10_000 } });
  const [lone, ...batched] = submitMany(client, 60);
  const [outcomes, finished] = [Promise.allSettled(batched), Promise.allSettled([lone])];
  await pending(60);
  await closeStreams();
  expect(await outcomes).toMatchObject(batched.map(() => ({ status: "rejected", reason: { name: "EndpointsError" } })));
  await finished;
});

it("STREAM-5: a call whose connection was lost is not reported as busy", async () => {
  const client = await cluster.client({
    endpoints: [...endpoints, ...cluster.endpoints],
    limits: { submitTimeoutMs: 500 },
  });
  const [lone, ...batched] = submitMany(client, 5);
  const finished = Promise.allSettled([lone]);
  await pending(5);
  cluster.node.refuse({ kind: "overloaded", retryAfterMs: 1_000 });
  const submit = vi.spyOn(cluster.node.queries, "submit");
  await closeStreams();
  await expect.poll(() => submit.mock.calls.length, { interval: 5 }).toBeGreaterThanOrEqual(batched.length);
  cluster.node.refuse(undefined);
  await cluster.node.finalize();
  expect(await Promise.all(batched)).toHaveLength(4);
  await finished;
});

it("STREAM-5: closes the stream right after a single burst, and keeps it a little between repeated ones", async () => {
  const close = vi.spyOn(WebSocket.prototype, "close");
  // The clients of earlier tests may still be closing theirs.
  const host = new URL(endpoints[0] ?? "").host;
  const closed = (): number =>
    close.mock.contexts.filter((socket) => socket instanceof WebSocket && new URL(socket.url).host === host).length;
  const time = manualClock(clock.wallMs());
  const client = await cluster.client({
    endpoints,
    // HTTP waits for the next turn with a timer of no length.
    clock: { ...time, setTimer: (ms, callback) => (ms > 0 ? time : systemClock).setTimer(ms, callback) },
  });
  const burst = async (first: number): Promise<void> => {
    const calls = [first, first + 1].map((label) => client.submit(NAMESPACE, dataOf(label)));
    await finalize(2);
    await Promise.all(calls);
    time.advance(25);
  };
  await burst(0);
  expect(closed()).toBe(1);
  await burst(2);
  time.advance(IDLE_MS - 50);
  expect(closed()).toBe(1);
  time.advance(50);
  expect(closed()).toBe(2);
});

it("STREAM-5: a steady client moves to the stream of an endpoint that works, and a slow call of it goes back to HTTP", async () => {
  const batches = vi.spyOn(gateway.node, "submitBatch");
  await apis[0]!.close();
  const time = manualClock(clock.wallMs());
  const client = await cluster.client({
    endpoints,
    clock: { ...time, setTimer: (ms, callback) => (ms > 0 ? time : systemClock).setTimer(ms, callback) },
  });
  let ms = 0;
  for (; batches.mock.calls.length === 0; ms += IDLE_MS / 2) {
    expect(ms).toBeLessThan(3 * STEADY_MS);
    await Promise.all([client.submit(NAMESPACE, dataOf(ms)), finalize(1)]);
    time.advance(IDLE_MS / 2);
  }
  expect(ms).toBeGreaterThan(STEADY_MS);
  batches.mockReturnValue(new Promise(() => undefined));
  const slow = client.submit(NAMESPACE, dataOf(ms));
  await expect.poll(() => batches.mock.calls.length, { interval: 5 }).toBe(2);
  time.advance(IDLE_MS + 25);
  await finalize(1);
  expect((await slow).hash).toBe(Transaction.hash(Transaction.plain(NAMESPACE, dataOf(ms))));
  expect(batches).toHaveBeenCalledTimes(2);
});
