import { afterEach, describe, expect, it } from "vitest";

import { systemClock, type Clock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { TREES_MAX } from "../../../../src/node/gateway/http/routes/chainReader.ts";
import { OCTETS } from "../../../../src/node/gateway/http/routes/table.ts";
import {
  Waiters,
  WAITER_BYTES,
  WAITING_BYTES_MAX,
  WAITING_BYTES_PER_ADDRESS_MAX,
} from "../../../../src/node/gateway/http/routes/waiters.ts";
import { createApi } from "../../../../src/node/gateway/http/server.ts";
import type { GatewayQueries } from "../../../../src/protocol/api/gatewayQueries.ts";
import * as Views from "../../../../src/protocol/api/views.ts";
import * as Confirmation from "../../../../src/protocol/lightclient/confirmation.ts";
import { NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { bls, Chain, config, domain, EPOCH_LENGTH, makeCommittee } from "../../../support/chain.ts";
import { manualClock } from "../../../support/manualClock.ts";
import { memoryNode, type MemoryNode } from "./memoryNode.ts";

const NAMESPACE = NamespaceId(7n);
const DATA = Uint8Array.of(1, 2, 3);
const transaction = Transaction.plain(NAMESPACE, DATA);
const awaited = { namespace: NAMESPACE, hash: Transaction.hash(transaction), bytes: 0 };
/** A clock whose timers run a thousand times faster. */
const hastyClock: Clock = { ...systemClock, setTimer: (ms, callback) => systemClock.setTimer(ms / 1000, callback) };

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

interface Served {
  readonly node: MemoryNode;
  /** Counts transaction lookups. */
  readonly lookups: () => number;
  readonly submit: (signal?: AbortSignal) => Promise<Response>;
  readonly url: string;
}

async function serve(clock: Clock = systemClock): Promise<Served> {
  const node = memoryNode(new Chain([makeCommittee(1)]));
  let lookups = 0;
  const place: GatewayQueries["transaction"] = (namespace, hash) => {
    lookups += 1;
    return node.queries.transaction(namespace, hash);
  };
  const queries = { ...node.queries, transaction: place };
  const api = await createApi({ queries, config, clock, logger: silentLogger });
  closers.push(() => api.close());
  const url = `${await api.listen({ host: "127.0.0.1", port: 0 })}/v1/namespaces/7/transactions`;
  const headers = { "content-type": OCTETS };
  const submit = (signal: AbortSignal | null = null): Promise<Response> =>
    fetch(`${url}?wait=true`, { method: "POST", headers, body: DATA, signal });
  return { node, url, submit, lookups: () => lookups };
}

describe("a submission that waits", () => {
  it("gets a proof of finality, even if it is a duplicate", async () => {
    const { node, submit, lookups } = await serve();
    const answers = [submit(), submit()];
    await expect.poll(lookups).toBeGreaterThanOrEqual(3);
    await node.finalize();
    for (const answer of await Promise.all(answers)) {
      expect(answer.status).toBe(200);
      const { hash, receipt } = Views.submitted.parse(await answer.json());
      if (receipt === undefined) throw new Error("expected a receipt with status 200");
      const { committee } = makeCommittee(1);
      const verifier = { domain, epochLength: BigInt(EPOCH_LENGTH), bls };
      const confirmation = { ...receipt, envelope: transaction.envelope };
      expect(hash).toBe(awaited.hash);
      expect(Confirmation.verifyInclusion(receipt.header, NAMESPACE, confirmation)).toEqual({ ok: true });
      expect(Confirmation.verifyBlock(receipt, committee, verifier)).toEqual({ ok: true });
    }
    for (let i = 1; i < TREES_MAX; i++) await node.finalize();
    expect((await submit()).status).toBe(200);
    await node.finalize();
    expect((await submit()).status).toBe(409);
  });

  it("gets a 202 on timeout, and the transaction still becomes final", async () => {
    const { node, submit, url } = await serve(hastyClock);
    const answer = await submit();
    expect(answer.status).toBe(202);
    expect(await answer.json()).toEqual({ namespace: "7", hash: awaited.hash });
    await node.finalize();
    expect(await (await fetch(`${url}/${awaited.hash}`)).json()).toMatchObject({ kind: "finalized" });
  });

  it("stops using resources once its connection closes", async () => {
    const { node, submit, lookups } = await serve();
    const leaving = new AbortController();
    const answer = submit(leaving.signal);
    await expect.poll(lookups).toBe(1);
    leaving.abort();
    await expect(answer).rejects.toThrow("abort");
    // Closing the connection wakes the request for one last lookup.
    await expect.poll(lookups).toBe(2);
    await node.finalize();
    await node.finalize();
    expect(lookups()).toBe(2);
  });
});

it("a client can wait for a transaction that has not been submitted yet", async () => {
  const { node, url, submit, lookups } = await serve();
  const place = fetch(`${url}/${awaited.hash}?wait=true`);
  await expect.poll(lookups).toBe(1);
  const answer = submit();
  await expect.poll(lookups).toBe(2);
  await node.finalize();
  expect(await (await place).json()).toEqual({ kind: "finalized", height: "1", index: 0 });
  expect((await answer).status).toBe(200);
});

describe("clients that wait for their transaction", () => {
  it("are limited per address and in total, and free their slot on leaving", async () => {
    const node = memoryNode(new Chain([makeCommittee(1)]));
    const waiters = new Waiters(node.queries, manualClock(), () => false);
    const wait = (address: string, bytes: number) => {
      let leave: () => void = () => undefined;
      const place = waiters.finality({ ...awaited, bytes }, { address, onLeave: (listener) => (leave = listener) });
      return { place, leave: () => leave() };
    };
    const whole = WAITING_BYTES_PER_ADDRESS_MAX - WAITER_BYTES;
    const first = wait("a", whole);
    expect(await wait("a", 0).place).toBeUndefined();
    const others = [];
    for (let taken = WAITING_BYTES_PER_ADDRESS_MAX; taken < WAITING_BYTES_MAX; taken += whole + WAITER_BYTES) {
      others.push(wait(`b${String(taken)}`, whole));
    }
    expect(await wait("c", whole).place).toBeUndefined();
    // API-17: a lighter client takes the place of the heaviest.
    const light = wait("c", 0);
    expect(await first.place).toBeUndefined();
    light.leave();
    expect(await light.place).toBeUndefined();
    const again = wait("a", 0);
    await node.queries.submit(transaction);
    await node.finalize();
    const place = { kind: "finalized", height: 1n, index: 0 };
    expect(await Promise.all([...others, again].map((each) => each.place))).toEqual(
      [...others, again].map(() => place),
    );
  });

  it("learn of a transaction that is already final, even if there is no room to wait", async () => {
    const node = memoryNode(new Chain([makeCommittee(1)]));
    const waiters = new Waiters(node.queries, manualClock(), () => false);
    const caller = { address: "a", onLeave: () => undefined };
    await node.queries.submit(transaction);
    await node.finalize();
    void waiters.finality({ ...awaited, namespace: NamespaceId(8n), bytes: WAITING_BYTES_PER_ADDRESS_MAX }, caller);
    expect(await waiters.finality(awaited, caller)).toMatchObject({ kind: "finalized" });
  });

  it("do not miss a block that becomes final during a lookup", async () => {
    const node = memoryNode(new Chain([makeCommittee(1)]));
    await node.queries.submit(transaction);
    let asked = 0;
    const place: GatewayQueries["transaction"] = async (namespace, hash) => {
      const found = await node.queries.transaction(namespace, hash);
      asked += 1;
      if (asked === 1) await node.finalize();
      return found;
    };
    const waiters = new Waiters({ ...node.queries, transaction: place }, manualClock(), () => false);
    const caller = { address: "a", onLeave: () => undefined };
    expect(await waiters.finality(awaited, caller)).toMatchObject({ height: 1n });
  });
});
