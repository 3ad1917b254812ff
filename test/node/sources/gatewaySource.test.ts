import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { encodeAnswer, type Question } from "../../../src/node/chain/question.ts";
import { createApi, type Api } from "../../../src/node/gateway/http/server.ts";
import { messageBytesMax } from "../../../src/node/mesh/message.ts";
import { gatewaySource } from "../../../src/node/sources/gatewaySource.ts";
import type { Source } from "../../../src/node/sync/fetcher.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import { Height, NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { Chain, config, makeCommittee } from "../../support/chain.ts";
import { memoryNode, type MemoryNode } from "../gateway/http/memoryNode.ts";
import { gatewayOf, type GatewayOfNode } from "../gateway/scriptedNode.ts";

const never = new AbortController().signal;
const sourceAt = (url: string): Source => gatewaySource(url, config.limits, silentLogger);

describe("a gateway as a source of blocks", () => {
  let node: MemoryNode;
  let gateway: GatewayOfNode;
  let api: Api;
  let source: Source;
  beforeEach(async () => {
    node = memoryNode(new Chain([makeCommittee(1), makeCommittee(2)]));
    for (let height = 1; height <= 5; height++) {
      await node.queries.submit(Transaction.plain(NamespaceId(4n), Uint8Array.of(height)));
      await node.finalize(height !== 3);
    }
    gateway = await gatewayOf(node);
    api = await createApi({ queries: gateway.queries, config, clock: systemClock, logger: silentLogger });
    source = sourceAt(await api.listen({ host: "127.0.0.1", port: 0 }));
  });
  afterEach(async () => {
    await api.close();
    await gateway.close();
  });

  const ask = (question: Question): ReturnType<Source["ask"]> => source.ask(question, never);
  const headers = (...heights: number[]) => heights.map((height) => node.chain.at(height).header);
  const final = (height: bigint) => node.chain.finalizations.get(height)?.certificate;

  it("returns final blocks, including the latest, with their finalizations", async () => {
    expect(await ask({ kind: "newest" })).toEqual({ kind: "blocks", headers: headers(5), certificate: final(5n) });
    const blocks = { kind: "blocks", headers: headers(2, 3, 4), certificate: final(4n) };
    expect(await ask({ kind: "blocks", from: Height(2n), count: 3 })).toEqual(blocks);
    expect(await ask({ kind: "headers", block: node.chain.at(3).hash, count: 2 })).toMatchObject({
      headers: headers(3, 2),
    });
  });

  it("waits for the next block", async () => {
    const next = ask({ kind: "blocks", from: Height(6n), count: 1 });
    await node.finalize();
    await gateway.node.tell();
    expect(await next).toMatchObject({ kind: "blocks", headers: headers(6) });
  });

  it("returns payloads, and reports the missing ones", async () => {
    const [kept, pruned] = [node.chain.at(4), node.chain.at(1)];
    node.prune(2n);
    await gateway.node.tell();
    expect(await ask({ kind: "payloads", blocks: [kept.hash, pruned.hash] })).toEqual({
      kind: "payloads",
      payloads: [{ block: kept.hash, payload: Payload.encode(kept.payload) }],
      missing: [pruned.hash],
    });
  });

  it("accepts transactions as it does from its own users", async () => {
    const transaction = Transaction.plain(NamespaceId(4n), Uint8Array.of(99));
    const submit = { kind: "submit", transaction } as const;
    expect(await ask(submit)).toEqual({ kind: "submitted", outcome: { kind: "accepted" } });
    const outcome = { kind: "duplicate", hash: Transaction.hash(transaction) };
    expect(await ask(submit)).toEqual({ kind: "submitted", outcome });
  });
});

describe("a misbehaving gateway", () => {
  /** Starts a server that handles every request with this listener. */
  async function withServer<T>(listener: RequestListener, use: (url: string) => Promise<T>): Promise<T> {
    const server = createServer(listener);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    try {
      return await use(`http://127.0.0.1:${String(port)}`);
    } finally {
      server.closeAllConnections();
      server.close();
    }
  }

  it.each<readonly [string, RequestListener]>([
    ["nonsense", (_, response) => void response.end("<html>")],
    ["an error", (_, response) => void response.writeHead(500).end()],
    [
      "half an answer",
      (_, response) => void response.writeHead(200, { "content-length": "9" }).write("x", () => response.destroy()),
    ],
    ["an oversized response", (_, response) => void response.end(new Uint8Array(messageBytesMax(config.limits) + 1))],
  ])("is ignored if it returns %s", async (_, listener) => {
    const answer = withServer(listener, (url) => sourceAt(url).ask({ kind: "newest" }, never));
    expect(await answer).toBeUndefined();
  });

  it("cannot redirect this node's requests", async () => {
    let isReached = false;
    const listener: RequestListener = (_, response) => {
      isReached = true;
      response.end(encodeAnswer({ kind: "nothing" }));
    };
    const answer = await withServer(listener, (inside) => {
      return withServer(
        (_, response) => void response.writeHead(307, { location: inside }).end(),
        (url) => sourceAt(url).ask({ kind: "newest" }, never),
      );
    });
    expect([answer, isReached]).toEqual([undefined, false]);
  });

  it("is abandoned if another source responds first, or if it is unreachable", async () => {
    const control = new AbortController();
    const answer = await withServer(
      () => {
        control.abort();
      },
      (url) => sourceAt(url).ask({ kind: "newest" }, control.signal),
    );
    expect(answer).toBeUndefined();
    expect(await sourceAt("http://127.0.0.1:1").ask({ kind: "newest" }, never)).toBeUndefined();
  });
});
