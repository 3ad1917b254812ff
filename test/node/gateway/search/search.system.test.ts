import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";

import { describe, expect, it, onTestFinished, vi } from "vitest";
import type * as z from "zod";

import { concatBytes, toHex } from "../../../../src/base/codec/hex.ts";
import { hashBytes, keccakHash, ZERO_HASH } from "../../../../src/base/crypto/hash.ts";
import { systemClock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { createApi } from "../../../../src/node/gateway/http/server.ts";
import { repeated } from "../../../../src/opstack/ordering/userTransaction.ts";
import * as Search from "../../../../src/protocol/api/search.ts";
import * as Payload from "../../../../src/protocol/Payload.ts";
import { NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { createClient, pinnedCommittees, type ClientOptions } from "../../../../src/sdk/index.ts";
import { clock, network, replaying, tampering, TRUST_SECONDS } from "../../../sdk/cluster.ts";
import { bls, Chain, config, makeCommittee } from "../../../support/chain.ts";
import { deposit, OP_BLOCK, opBody, opEntries, signedFor } from "../../../support/ethereumData.ts";
import { temporaryFolder } from "../../../support/temporaryFolder.ts";
import { memoryNode, type MemoryNode } from "../http/memoryNode.ts";
import { gatewayOf } from "../scriptedNode.ts";

const committees = [makeCommittee(1)];
const CHAIN = NamespaceId(901n);
const USE = { lease: 1n, expiryMs: 1n, signature: new Uint8Array(64) };
const free = (data: Uint8Array, namespace: bigint = CHAIN) => Transaction.plain(NamespaceId(namespace), data);
const leased = (data: Uint8Array) => Transaction.leased(CHAIN, data, USE);
const signed = await signedFor(CHAIN);
const signedHash = keccakHash(signed);

function nodeWith(...blocks: readonly (readonly Transaction.Transaction[])[]): MemoryNode {
  const chain = new Chain(committees);
  for (const transactions of blocks) chain.append(Payload.fromTransactions(transactions));
  return memoryNode(chain);
}

/** A real gateway, and a client of it. */
async function serve(node: MemoryNode, options: Parameters<typeof gatewayOf>[1] = {}) {
  const gateway = await gatewayOf(node, { indexesEthereum: true, ...options });
  const api = await createApi({
    queries: gateway.queries,
    config,
    clock: options.clock ?? systemClock,
    logger: silentLogger,
  });
  const url = await api.listen({ host: "127.0.0.1", port: 0 });
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => (closing ??= api.close().then(() => gateway.close()));
  onTestFinished(close);
  const trusted = pinnedCommittees([committees[0]!.committee], TRUST_SECONDS);
  const clientWith = (own: Partial<ClientOptions>) =>
    createClient({ endpoints: [url], network, committees: trusted, clock, bls, ...own });
  const json = async (path: string): Promise<unknown> => (await fetch(`${url}/v1/${path}`)).json();
  const get = async <S extends z.ZodType>(path: string, schema: S) => schema.parse(await json(path));
  const tell = async (next?: MemoryNode): Promise<void> => {
    await gateway.node.tell(next);
    await expect.poll(() => gateway.queries.search.ethereumIndex(), { timeout: 60_000 }).not.toBe("building");
  };
  await tell();
  return { gateway, tell, url, close, clientWith, json, get, client: await clientWith({}) };
}

function indexPath(): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  return join(folder.path, "index.sqlite");
}

describe("finding a transaction", () => {
  it("FIND-1, FIND-2: takes Crema's hash or the Ethereum hash, with or without a lease", async () => {
    const [second, third] = [await signedFor(CHAIN, { nonce: 1 }), await signedFor(CHAIN, { nonce: 2, type: 0 })];
    const opaque = free(Uint8Array.of(1, 2), 4242n);
    const { client } = await serve(nodeWith([opaque, free(signed)], [leased(second), free(repeated(third, 3))], []));
    const found = await client.findTransaction(Transaction.hash(opaque));
    expect(found).toMatchObject({ namespace: 4242n, data: Uint8Array.of(1, 2), parts: [], otherNamespaces: [] });
    expect(found?.ethereum).toBeUndefined();
    for (const transaction of [signed, second, third]) {
      const ethereum = { hash: keccakHash(transaction), transaction };
      const byEthereum = await client.findTransaction(ethereum.hash);
      expect(byEthereum).toMatchObject({ namespace: CHAIN, ethereum });
      expect(await client.findTransaction(byEthereum!.hash)).toEqual(byEthereum);
    }
    expect(await client.findTransaction(ZERO_HASH)).toBeUndefined();
    expect(await client.findTransaction(signedHash, { namespace: 4242 })).toBeUndefined();
  });

  it("FIND-3: looks inside OP Stack blocks of both formats, whose parts may come in any order and twice", async () => {
    const [a, b, c] = opEntries(opBody([deposit(1), signed], 2), 3);
    const node = nodeWith(
      opEntries(opBody([deposit(2)], 1)).map(leased),
      opEntries(opBody([deposit(3)], 2), 1).map(leased),
      opEntries(opBody([deposit(4)], 2), 2).map((part) => free(part)),
      [leased(c!), free(a!)],
      [leased(a!)],
    );
    const { client, tell } = await serve(node);
    for (const number of [2, 3, 4]) {
      const found = await client.findTransaction(keccakHash(deposit(number)));
      expect(found?.confirmation.header.height).toBe(BigInt(number - 1));
    }
    expect(await client.findTransaction(signedHash)).toBeUndefined();
    node.chain.append(Payload.fromTransactions([leased(b!)]));
    await tell();
    const found = await client.findTransaction(signedHash);
    expect(found?.ethereum).toEqual({ hash: signedHash, transaction: signed, block: { ...OP_BLOCK, index: 1 } });
    expect([found!.confirmation, ...found!.parts].map(({ header }) => header.height)).toEqual([6n, 4n, 4n]);
    expect(await client.findTransaction(found!.hash)).toMatchObject({ data: b, parts: [] });
  });

  it("FIND-4: reads a new payload again only if it may contain an Ethereum transaction", async () => {
    const node = nodeWith([]);
    const { gateway, tell } = await serve(node);
    const read = vi.spyOn(gateway.node.payloads, "read");
    const opaque = free(new Uint8Array(300).fill(9), 4242n);
    const reads = [];
    for (const transactions of [[opaque], [opaque, free(signed)]]) {
      read.mockClear();
      node.chain.append(Payload.fromTransactions(transactions));
      await tell();
      reads.push(read.mock.calls.length);
    }
    // This node sends no contents, so the follower reads each payload once.
    expect(reads).toEqual([1, 2]);
  });

  it("FIND-6: prefers a transaction's own chain to hundreds of earlier copies, and names a few of those", async () => {
    const copies = (from: number) => Array.from({ length: 100 }, (_, i) => free(signed, BigInt(from + i)));
    const { client } = await serve(nodeWith(copies(1), copies(101), copies(201), [free(signed)]));
    for (const hash of [signedHash, Transaction.hash(free(signed))]) {
      const found = await client.findTransaction(hash);
      expect(found?.namespace).toBe(CHAIN);
      expect(found?.otherNamespaces).toHaveLength(Search.OTHER_NAMESPACES_MAX);
      expect((await client.findTransaction(hash, { namespace: 150 }))?.confirmation.header.height).toBe(2n);
    }
  });

  it("FIND-5: gives up on bombs once they have used the spare bytes, and still indexes real blocks", async () => {
    const zeros = (number: number) => concatBytes(deposit(number), new Uint8Array(3_000_000));
    // The spare bytes must not refill, however slow the machine is.
    const slowClock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() / 100 };
    const bombs = Array.from({ length: 14 }, (_, i) => opEntries(opBody([zeros(i)], 2), 1).map(leased)).flat();
    const { client, gateway, json } = await serve(nodeWith(bombs, opEntries(opBody([signed], 2), 1).map(leased)), {
      clock: slowClock,
    });
    expect((await client.findTransaction(keccakHash(zeros(0))))?.namespace).toBe(CHAIN);
    const hash = keccakHash(zeros(0));
    await expect
      .poll(() => json(`transactions/${hash}`), { interval: 1, timeout: 60_000 })
      .toMatchObject({ code: "rate-limited" });
    expect(gateway.archive.ethereum?.places.sizes.entries).toBeLessThan(bombs.length);
    expect((await client.findTransaction(signedHash))?.namespace).toBe(CHAIN);
  });

  it("RESUME-7: forgets a block whose last part was rolled back, and finds it on the new branch", async () => {
    const [a, b] = opEntries(opBody([signed], 2), 2).map(leased);
    const { client, tell } = await serve(nodeWith([a!], [b!]));
    expect((await client.findTransaction(signedHash))?.confirmation.header.height).toBe(2n);
    await tell(nodeWith([a!], [], []));
    expect(await client.findTransaction(signedHash)).toBeUndefined();
    await tell(nodeWith([a!], [], [], [b!]));
    expect((await client.findTransaction(signedHash))?.confirmation.header.height).toBe(4n);
  });

  it("prefers an occurrence that is still stored, and says if there is only a pruned one", async () => {
    const once = free(Uint8Array.of(1));
    const node = nodeWith([free(signed), once], [], [leased(signed)]);
    const { client, tell } = await serve(node);
    expect((await client.findTransaction(signedHash))?.confirmation.header.height).toBe(1n);
    node.prune(3n);
    await node.finalize();
    await tell();
    expect((await client.findTransaction(signedHash))?.confirmation.header.height).toBe(3n);
    await expect(client.findTransaction(Transaction.hash(once))).rejects.toMatchObject({ code: "pruned" });
  });

  it("says that a block's first part was pruned, unless the transaction is also somewhere else", async () => {
    const parts = opEntries(opBody([signed, deposit(1)], 2), 2).map((part) => [leased(part)]);
    const node = nodeWith(...parts, [free(signed)]);
    const { client, tell } = await serve(node);
    node.prune(2n);
    await node.finalize();
    await tell();
    expect((await client.findTransaction(signedHash))?.confirmation.header.height).toBe(3n);
    await expect(client.findTransaction(keccakHash(deposit(1)))).rejects.toMatchObject({ code: "pruned" });
  });

  it("FIND-4: finds both kinds of hash in what the first release indexed", async () => {
    const [path, transaction] = [indexPath(), free(signed)];
    const parts = opEntries(opBody([deposit(1)], 2), 2).map((part) => [leased(part)]);
    const node = nodeWith([transaction], ...parts);
    const old = await serve(node, { path, indexesEthereum: false });
    await old.close();
    const database = new DatabaseSync(path);
    database.exec(`DROP TABLE places; DROP TABLE journal; DROP TABLE runs; DROP TABLE activity; PRAGMA user_version = 5;
      CREATE TABLE transactions (generation INTEGER, id BLOB, height INTEGER, position INTEGER, PRIMARY KEY (generation, id))`);
    const id = Buffer.alloc(24);
    id.set(hashBytes(Transaction.hash(transaction)).subarray(0, 16));
    id.writeBigUInt64BE(CHAIN, 16);
    database.prepare("INSERT INTO transactions VALUES (0, ?, 1, 0)").run(id);
    database.close();
    const { client } = await serve(node, { path });
    expect((await client.findTransaction(Transaction.hash(transaction)))?.namespace).toBe(CHAIN);
    expect((await client.findTransaction(signedHash))?.confirmation.header.height).toBe(1n);
    expect((await client.findTransaction(keccakHash(deposit(1))))?.confirmation.header.height).toBe(3n);
  });

  it("FIND-7: says that the index is off, deletes it, and builds it again when it is switched on", async () => {
    const [path, node] = [indexPath(), nodeWith([free(signed)])];
    const on = await serve(node, { path });
    expect(await on.client.findTransaction(signedHash)).toBeDefined();
    await on.close();
    mkdirSync(`${path}-ethereum`);
    const off = await serve(node, { path, indexesEthereum: false });
    expect(existsSync(`${path}-ethereum`)).toBe(false);
    expect(await off.json(`transactions/${signedHash}`)).toEqual({ ethereumIndex: "off" });
    const failure = { name: "NotIndexedError", reason: "off" };
    await expect(off.client.findTransaction(signedHash)).rejects.toMatchObject(failure);
    expect(await off.client.findTransaction(Transaction.hash(free(signed)))).toBeDefined();
    const both = await off.clientWith({ endpoints: [off.url, (await serve(node)).url] });
    expect(await both.findTransaction(ZERO_HASH)).toBeUndefined();
    expect(await both.findTransaction(signedHash)).toBeDefined();
    await off.close();
    const again = await serve(node, { path });
    await expect.poll(() => again.json(`transactions/${signedHash}`)).toMatchObject({ found: { namespace: "901" } });
  });

  it("FIND-8: refuses another transaction, another namespace, and a missing part", async () => {
    const parts = opEntries(opBody([signed], 2), 2).map(leased);
    const other = free(Uint8Array.of(1));
    const { clientWith, json } = await serve(nodeWith([other, ...parts]));
    const route = /^\/v1\/transactions\//;
    const changed = (change: object) =>
      tampering(route, (given) => ({
        ethereumIndex: "off",
        found: { ...(given as { found: object }).found, ...change },
      }));
    const replay = replaying(route, await json(`transactions/${Transaction.hash(other)}`));
    for (const fetch of [replay, changed({ namespace: "902" }), changed({ parts: [] })]) {
      const client = await clientWith({ fetch });
      await expect(client.findTransaction(signedHash)).rejects.toMatchObject({ name: "VerificationError" });
    }
  });
});

describe("pages", () => {
  const HIGH = 2n ** 63n + 5n;
  const blocks = [1, 2, 3, 4, 5, 6, 7].map((n) => [free(Uint8Array.of(n), n % 2 === 1 ? CHAIN : n === 2 ? HIGH : 7n)]);
  const heightsOf = (page: { blocks: readonly { header: { height: bigint } }[]; next?: bigint }) => [
    page.blocks.map(({ header }) => Number(header.height)),
    page.next,
  ];

  it("finds a block by hash or height, and pages through blocks down to genesis", async () => {
    const node = nodeWith(...blocks);
    const { client, clientWith, json } = await serve(node);
    const { hash, header } = node.chain.at(3);
    for (const wanted of [hash, hashBytes(hash), 3, "3"])
      expect(await client.block(wanted)).toMatchObject({ hash, header });
    expect((await client.block(0))?.hash).toBe(network.genesisHash);
    expect([await client.block(8), await client.block(ZERO_HASH)]).toEqual([undefined, undefined]);
    expect(heightsOf(await client.blocks({ limit: 3 }))).toEqual([[7, 6, 5], 5n]);
    expect(heightsOf(await client.blocks({ before: 3 }))).toEqual([[2, 1, 0], undefined]);
    expect(heightsOf(await client.blocks({ before: 0 }))).toEqual([[], undefined]);
    await expect(client.blocks({ limit: 101 })).rejects.toThrow("options.limit");
    const short = await clientWith({ fetch: (url, init) => fetch(url.replace(/limit=\d+/, "limit=1"), init) });
    expect(heightsOf(await short.blocks({ limit: 3 }))).toEqual([[7, 6, 5], 5n]);
    const fooled = await clientWith({ fetch: replaying(/^\/v1\/blocks\//, await json("blocks/4")) });
    await expect(fooled.block(hash)).rejects.toMatchObject({ fault: { code: "unwanted-block" } });
  });

  it("FIND-9: pages through a rollup's history, and refuses a block that is not part of it", async () => {
    const { client, clientWith, json } = await serve(nodeWith(...blocks));
    const first = await client.history(CHAIN, { limit: 3 });
    expect(heightsOf(first)).toEqual([[7, 5, 3], 3n]);
    expect(first.blocks.map(({ transactions }) => toHex(transactions[0]!.data))).toEqual(["0x07", "0x05", "0x03"]);
    expect(heightsOf(await client.history(CHAIN, { before: 3, limit: 1 }))).toEqual([[1], undefined]);
    expect(heightsOf(await client.history(8, { before: 2n ** 64n - 1n }))).toEqual([[], undefined]);
    const fooled = await clientWith({ fetch: replaying(/history$/, await json("namespaces/7/history")) });
    await expect(fooled.history(CHAIN)).rejects.toMatchObject({ fault: { code: "unwanted-block" } });
    await expect(fooled.history(7, { before: 6 })).rejects.toMatchObject({ fault: { code: "unwanted-block" } });
  });

  it("lists the rollups in order, and counts their activity", async () => {
    const { get } = await serve(nodeWith(...blocks, [], [], [], []));
    const first = await get("namespaces?limit=2", Search.namespacePage);
    const extents = [
      { namespace: 7n, first: 4n, latest: 6n },
      { namespace: CHAIN, first: 1n, latest: 7n },
    ];
    expect(first).toMatchObject({ namespaces: extents, next: CHAIN });
    expect((await get("namespaces?after=901", Search.namespacePage)).namespaces).toMatchObject([{ namespace: HIGH }]);
    expect(await get(`namespaces?after=${2n ** 64n - 1n}`, Search.namespacePage)).toEqual({ namespaces: [] });
    for (const seconds of [10, 900]) {
      const { periodMs, periods } = await get(`activity?periodSeconds=${seconds}`, Search.activity);
      const sum = (key: "blocks" | "transactions" | "bytes") => periods.reduce((total, each) => total + each[key], 0);
      expect([periodMs, sum("blocks"), sum("transactions"), sum("bytes")]).toEqual([1_000 * seconds, 11, 7, 14]);
    }
  });
});
