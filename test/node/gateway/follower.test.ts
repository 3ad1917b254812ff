import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { Height, NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { Chain, makeCommittee } from "../../support/chain.ts";
import { memoryNode, type MemoryNode } from "./http/memoryNode.ts";
import { gatewayOf, type GatewayOfNode } from "./scriptedNode.ts";

const committees = [makeCommittee(1)];
const namespace = NamespaceId(7n);
const transactionOf = (number: number) => Transaction.plain(namespace, Uint8Array.of(number));
const hashOf = (number: number) => Transaction.hash(transactionOf(number));

/** A node whose blocks have one transaction each, with these numbers. */
function nodeWith(...numbers: number[]): MemoryNode {
  const chain = new Chain(committees);
  for (const number of numbers) chain.append([{ namespace, envelopes: [transactionOf(number).envelope] }]);
  return memoryNode(chain);
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i);

let node: MemoryNode;
let gateway: GatewayOfNode;
beforeEach(async () => {
  node = nodeWith(...range(1, 20));
  gateway = await gatewayOf(node);
});
afterEach(() => gateway.close());

describe("gateway", () => {
  it("shows the state of each transaction", async () => {
    const { queries } = gateway;
    expect(await queries.transaction(namespace, hashOf(21))).toEqual({ kind: "unknown" });
    expect(await queries.submit(transactionOf(21))).toEqual({ kind: "accepted" });
    expect(await queries.transaction(namespace, hashOf(21))).toEqual({ kind: "pending" });
    await node.finalize();
    await gateway.node.tell();
    expect(await queries.transaction(namespace, hashOf(21))).toEqual({ kind: "finalized", height: 21n, index: 0 });
    expect(await queries.submit(transactionOf(21))).toEqual({ kind: "duplicate", hash: hashOf(21) });
  });

  it("RESUME-7: follows its node through a rollback of any depth and onto the new branch", async () => {
    const branch = nodeWith(...range(1, 3), ...range(104, 130));
    await gateway.node.tell(branch);
    const { queries } = gateway;
    expect(await queries.transaction(namespace, hashOf(12))).toEqual({ kind: "unknown" });
    expect(await queries.transaction(namespace, hashOf(112))).toMatchObject({ kind: "finalized", height: 12n });
    expect((await queries.blockAt(Height(30n)))?.hash).toBe(branch.chain.at(30).hash);
    await gateway.node.tell(nodeWith(...range(1, 3)));
    expect((await queries.status()).height).toBe(3n);
  });

  it("HEAL-1: refetches a corrupt payload only once", async () => {
    const { disk } = gateway.node;
    const payload = node.chain.at(2).payload;
    expect(await gateway.queries.payload(Height(2n))).toEqual(payload);
    for (const path of disk.files()) disk.overwrite(path, disk.content(path).fill(0));
    expect(await gateway.queries.payload(Height(2n))).toEqual(payload);
    expect(await gateway.queries.payload(Height(2n))).toEqual(payload);
    expect(gateway.node.restored).toBe(1);
  });
});
