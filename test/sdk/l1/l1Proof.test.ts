import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { hashBytes } from "../../../src/base/crypto/hash.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as Checkpoint from "../../../src/protocol/lightclient/checkpoint.ts";
import {
  Height,
  NamespaceId,
  type CheckpointOnL1,
  type CheckpointSource,
  type Client,
} from "../../../src/sdk/index.ts";
import { startCluster, tampering, type Cluster } from "../cluster.ts";

const NAMESPACE = NamespaceId(4242n);

let cluster: Cluster;
let client: Client;
beforeEach(async () => {
  cluster = await startCluster();
  client = await cluster.client();
});
afterEach(() => cluster.close());

function stored(height: number, position: bigint): CheckpointOnL1 {
  const { header, hash } = cluster.node.chain.at(height);
  return { position, blockHash: hash, height: header.height };
}
const sourceOf = (...all: readonly CheckpointOnL1[]): CheckpointSource => ({ checkpoints: () => Promise.resolve(all) });

describe("which checkpoint a block is proven against", () => {
  const at = (height: bigint, position: bigint) => ({ height: Height(height), position });

  it("is the oldest ring entry at or above it, else the latest, else none", () => {
    const ring = [at(30n, 2n), at(10n, 0n), at(20n, 1n)];
    const all = [at(40n, Checkpoint.LATEST_POSITION), ...ring];
    expect(Checkpoint.choose(all, Height(5n))?.position).toBe(0n);
    expect(Checkpoint.choose(all, Height(10n))?.position).toBe(0n);
    expect(Checkpoint.choose(all, Height(11n))?.position).toBe(1n);
    expect(Checkpoint.choose(all, Height(31n))?.position).toBe(Checkpoint.LATEST_POSITION);
    expect(Checkpoint.choose(all, Height(40n))?.position).toBe(Checkpoint.LATEST_POSITION);
    expect(Checkpoint.choose(all, Height(41n))).toBeUndefined();
  });

  /** A full ring, whose newest entry is at position 9, and whose oldest is at position 10. */
  const full = Array.from({ length: 64 }, (_, age) => at(BigInt(1_000 - age), BigInt((73 - age) % 64)));
  const time = { interval: 10n, keptAt: 6_495n, now: 6_497n };

  it("is never an entry that is about to be replaced", () => {
    expect(Checkpoint.keptUntil(10n, time)).toBe(6_500n);
    expect(Checkpoint.keptUntil(9n, time)).toBe(7_130n);
    expect(Checkpoint.choose(full, Height(1n))).toEqual(at(968n, 41n));
    expect(Checkpoint.chooseLasting(full, Height(1n), time)).toEqual(at(969n, 42n));
  });

  it("is never the entry that was just replaced, even if the events lag behind the state", () => {
    const later = { ...time, keptAt: 6_505n, now: 6_505n };
    expect(Checkpoint.chooseLasting(full, Height(1n), later)).toEqual(at(970n, 43n));
  });

  it("is lasting only if it stays for 8 intervals, even after the relayers have paused", () => {
    const choose = (now: bigint) => Checkpoint.chooseLasting(full, Height(1_000n), { ...time, now });
    expect(choose(7_130n - Checkpoint.INTERVALS_MIN * 10n)).toEqual(at(1_000n, 9n));
    expect(choose(7_131n - Checkpoint.INTERVALS_MIN * 10n)).toBeUndefined();
    expect(choose(7_140n)).toEqual(at(1_000n, 9n));
  });
});

describe("waiting for a lasting proof", () => {
  const outage = Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });

  async function confirmed() {
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    await cluster.node.finalize();
    await cluster.node.finalize();
    return client.waitForFinality(NAMESPACE, hash);
  }

  it("passes over the latest checkpoint, and outlasts an outage of L1", async () => {
    const confirmation = await confirmed();
    const answers = [[stored(1, Checkpoint.LATEST_POSITION)], undefined, [stored(2, 7n)]];
    const checkpoints = () => {
      const answer = answers.shift();
      return answer === undefined ? Promise.reject(outage) : Promise.resolve(answer);
    };
    const { block } = await client.waitForProof(confirmation, { checkpoints });
    expect(block).toMatchObject({ position: 7n, checkpoint: { height: 2n } });
  });

  it("fails at once if L1 never answered, and names what it waited for at the deadline", async () => {
    const confirmation = await confirmed();
    await expect(client.waitForProof(confirmation, { checkpoints: () => Promise.reject(outage) })).rejects.toBe(outage);
    await expect(client.waitForProof(confirmation, sourceOf(), { timeoutMs: 30 })).rejects.toThrow(
      "waiting for L1 to keep a checkpoint at or above height 1 took longer than 30 ms",
    );
  });
});

describe("SDK-7: proof arguments for L1", () => {
  it("contain the checkpoint's fields, the history path, and the namespace and transaction proofs", async () => {
    await client.enqueue(NamespaceId(1n), Uint8Array.of(9));
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    for (let i = 0; i < 6; i++) await cluster.node.finalize();
    const confirmation = await client.waitForFinality(NAMESPACE, hash);
    const source = sourceOf(stored(6, Checkpoint.LATEST_POSITION), stored(5, 3n), stored(4, 2n));
    const { block, namespace, transaction } = await client.proveTransaction(confirmation, source);
    expect(block.position).toBe(2n);
    expect(block.checkpoint).toMatchObject({ height: 4n, history: cluster.node.chain.at(4).header.history });
    expect(Header.hash(block.header)).toBe(cluster.node.chain.at(1).hash);
    const root = Merkle.rootFromProof(
      Merkle.leafHash(hashBytes(Header.hash(block.header))),
      1n,
      4n,
      block.history.map(hashBytes),
    );
    expect(root).toEqual(hashBytes(block.checkpoint.history));
    expect(namespace).toMatchObject({ entry: { namespace: NAMESPACE, txCount: 1n }, index: 1n, size: 2n });
    expect(transaction).toMatchObject({ envelope: "0x0001", index: 0n, proof: [] });
  });

  it("need no history when the block is the checkpoint", async () => {
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    await cluster.node.finalize();
    const confirmation = await client.waitForFinality(NAMESPACE, hash);
    const { block } = await client.proveTransaction(confirmation, sourceOf(stored(1, Checkpoint.LATEST_POSITION)));
    expect(block.history).toEqual([]);
    expect(block.checkpoint.blockHash).toBe(Header.hash(block.header));
  });

  it("are rejected with the newest height while L1 is behind", async () => {
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    await cluster.node.finalize();
    await cluster.node.finalize();
    const confirmation = await client.waitForFinality(NAMESPACE, hash);
    const behind = sourceOf(stored(0, Checkpoint.LATEST_POSITION));
    await expect(client.proveTransaction(confirmation, behind)).rejects.toMatchObject({
      name: "NotCheckpointedError",
      height: 1n,
      newest: 0n,
    });
    await expect(client.proveTransaction(confirmation, sourceOf())).rejects.toMatchObject({ newest: undefined });
  });

  it("for a whole namespace contain all its transactions, or prove its absence between its neighbours", async () => {
    for (const id of [10n, 20n, 30n]) await client.enqueue(NamespaceId(id), Uint8Array.of(1));
    await cluster.node.finalize();
    const proofOf = async (id: bigint) => {
      const following = client.follow(NamespaceId(id), { from: Height(1n) });
      const { value } = await following.next();
      await following.return();
      if (value === undefined) throw new Error("expected block 1 to be final");
      return client.proveNamespace(value, sourceOf(stored(1, Checkpoint.LATEST_POSITION)));
    };
    expect(await proofOf(20n)).toMatchObject({ kind: "present", transactions: ["0x0001"], namespace: { index: 1n } });
    const between = { next: 2n, before: { namespace: 20n }, after_: { namespace: 30n }, size: 3n };
    expect(await proofOf(25n)).toMatchObject({ kind: "absent", absence: between });
    expect(await proofOf(5n)).toMatchObject({ absence: { next: 0n, after_: { namespace: 10n }, beforeProof: [] } });
    expect(await proofOf(35n)).toMatchObject({ absence: { next: 3n, before: { namespace: 30n }, afterProof: [] } });
  });

  it("are not built from an endpoint's false history or false checkpoint header", async () => {
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    for (let i = 0; i < 3; i++) await cluster.node.finalize();
    const confirmation = await client.waitForFinality(NAMESPACE, hash);
    const source = sourceOf(stored(3, Checkpoint.LATEST_POSITION));
    const falsePath = await cluster.client({ fetch: tampering(/history/, (json) => ({ ...Object(json), path: [] })) });
    await expect(falsePath.proveTransaction(confirmation, source)).rejects.toMatchObject({
      fault: { code: "not-in-history" },
    });
    const otherBlock = await (await fetch(`${cluster.endpoints[0] ?? ""}/v1/blocks/2`)).json();
    const falseHeader = await cluster.client({ fetch: tampering(/blocks\/3$/, () => otherBlock) });
    await expect(falseHeader.proveTransaction(confirmation, source)).rejects.toMatchObject({
      fault: { code: "wrong-block" },
    });
  });
});
