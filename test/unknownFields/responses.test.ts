import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import * as z from "zod";

import { keccakHash } from "../../src/base/crypto/hash.ts";
import { askForMembers, requestHealth } from "../../src/node/admin/adminClient.ts";
import { openAdminSocket } from "../../src/node/admin/adminSocket.ts";
import { decodeRequest, decodeResponse, encodeRequest, encodeResponse } from "../../src/node/signer/remoteMessages.ts";
import * as Views from "../../src/protocol/api/views.ts";
import * as Wire from "../../src/protocol/api/wire.ts";
import { CommitteeId, Epoch, Height, NamespaceId, View, type Client, type Hash } from "../../src/sdk/index.ts";
import { startCluster, tampering, type Cluster } from "../sdk/cluster.ts";
import { ADDED, extended, extendedText } from "./extended.ts";

const NAMESPACE = NamespaceId(4242n);
const HASH = keccakHash(Uint8Array.of(1));

describe("the SDK, if every object in a response has an unknown field", () => {
  let cluster: Cluster;
  let hash: Hash;

  beforeAll(async () => {
    cluster = await startCluster();
    ({ hash } = await (await cluster.client()).enqueue(NAMESPACE, Uint8Array.of(1)));
    await cluster.node.finalize(false);
    await cluster.node.finalize();
  });
  afterAll(() => cluster.close());

  async function first<T>(items: AsyncIterable<T>): Promise<T | undefined> {
    for await (const item of items) return item;
    return undefined;
  }

  it.each(
    Object.entries<(client: Client) => Promise<unknown>>({
      status: (client) => client.status(),
      namespace: (client) => client.namespace(NAMESPACE),
      transaction: (client) => client.transaction(NAMESPACE, hash),
      confirmation: (client) => client.confirmation(NAMESPACE, hash),
      submit: (client) => client.submit(NAMESPACE, Uint8Array.of(1)),
      finalization: (client) => client.finalization({ kind: "latest" }),
      handovers: (client) => client.handovers({ after: Epoch(0n) }),
      committee: (client) => client.committee(CommitteeId(1n)),
      evidence: (client) => client.evidence(0),
      follow: (client) => first(client.follow(NAMESPACE, { from: Height(1n) })),
      watch: (client) => first(client.watch({ from: Height(1n) })),
    }),
  )("returns the same from %s", async (_name, ask) => {
    const expected = await ask(await cluster.client({ openStream: null }));
    expect(expected).toBeDefined();
    expect(await ask(await cluster.client({ openStream: null, fetch: tampering(/./, extended) }))).toEqual(expected);
  });
});

describe("the API's schemas", () => {
  const REQUESTS = ["submission", "message"];
  const schemas = Object.entries({ ...Wire, ...Views }).flatMap(([name, value]) =>
    value instanceof z.ZodType ? [[name, value] as const] : [],
  );

  it("refuse unknown fields in requests, and nowhere in a response or a message of the stream", () => {
    const strict = schemas.filter(([, schema]) => {
      const described = JSON.stringify(z.toJSONSchema(schema, { io: "input", unrepresentable: "any" }));
      return described.includes('"additionalProperties":false');
    });
    expect(strict.map(([name]) => name).sort()).toEqual(REQUESTS.toSorted());
  });
});

describe("a remote signer's messages", () => {
  const extend = (bytes: Uint8Array): Uint8Array => Buffer.from(extendedText(Buffer.from(bytes).toString()));

  it("may have unknown fields on their way to the node", () => {
    const resumed = { epoch: Epoch(1n), block: HASH, committee: CommitteeId(1n) };
    const record = { disabled: null, awaitsPeers: false, epochFloor: Epoch(1n), resumed };
    const keys = [{ publicKey: new Uint8Array(96), record }];
    const status = { type: "status" as const, genesis: HASH, isActive: true, keys };
    expect(decodeResponse(extend(encodeResponse(status)))).toEqual(status);
  });

  it("are refused if a vote to sign has an unknown field", () => {
    const message = { kind: "nullify", epoch: Epoch(1n), view: View(1n) } as const;
    const text = Buffer.from(encodeRequest({ type: "sign", number: 1, key: HASH, message })).toString();
    expect(decodeRequest(Buffer.from(text))).toMatchObject({ message });
    expect(() => decodeRequest(Buffer.from(text.replace('"kind"', '"addedLater":1,"kind"')))).toThrow("addedLater");
  });
});

it("commands ignore unknown fields in the answers of a node's admin socket", async () => {
  const directory = mkdtempSync(join(tmpdir(), "crema-admin-"));
  const problem = { code: "stale", message: "It is old.", remedy: "Wait.", isLasting: false };
  const health = { height: Height(7n), duty: "observer", isVoting: false } as const;
  const member = { address: null, connected: false };
  const socket = await openAdminSocket(directory, {
    signResume: () => Promise.resolve(undefined),
    health: () => ({ ...health, ...ADDED, problems: [{ ...problem, ...ADDED }] }),
    members: () => [{ ...member, ...ADDED }],
  });
  onTestFinished(async () => {
    await socket.close();
    rmSync(directory, { recursive: true });
  });
  expect(await requestHealth(directory)).toEqual({ ...health, problems: [problem] });
  expect(await askForMembers(directory)).toEqual([member]);
});
