import { decodeRlp, encodeRlp, keccak256 } from "ethers";
import { describe, expect, it } from "vitest";

import { toHash } from "../../../src/base/crypto/hash.ts";
import { adoptArguments, learnArguments, proveClient } from "../../../src/l1/lightClient/remoteLightClient.ts";
import { L1DataError } from "../../../src/l1/rpc/l1Errors.ts";
import type * as Checkpoint from "../../../src/protocol/lightclient/checkpoint.ts";
import { CommitteeId, Height } from "../../../src/protocol/scalars.ts";
import vectors from "../../vectors/storageProofs.json" with { type: "json" };

const { stakeTable, lightClient } = vectors;
const latest: Checkpoint.Checkpoint = {
  blockHash: toHash(vectors.latest.blockHash),
  history: toHash(vectors.latest.history),
  height: Height(BigInt(vectors.latest.height)),
};

/** An L1 node that replays recorded responses, with overrides. */
function nodeOf(node: (typeof vectors.nodes)[number], changes: Readonly<Record<string, unknown>> = {}) {
  return (method: string, [address, slots]: readonly unknown[]): Promise<unknown> => {
    if (method === "eth_getBlockByHash") return Promise.resolve({ ...node.block, ...changes });
    if (address === lightClient) return Promise.resolve(node.client);
    const [recorded] = node.absent.storageProof;
    return Promise.resolve(String(slots) === recorded?.key ? node.absent : node.committee);
  };
}

describe.each(vectors.nodes)("storage proofs of $source", (node) => {
  const l1Hash = toHash(node.block.hash);

  it("REMOTE-4: decode the L1 client's state from its slots", async () => {
    const client = await proveClient(nodeOf(node), l1Hash, lightClient);
    expect(client).toMatchObject({ epochShift: 1n, isFrozen: false, committee: 1n, height: 3n });
    expect(client.time).toBe(BigInt(node.block.timestamp));
    expect(adoptArguments(client, latest)[3]).toEqual(latest);
    expect(() => adoptArguments(client, { ...latest, height: Height(4n) })).toThrow(L1DataError);
  });

  it("work with the header fields of Glamsterdam", async () => {
    const [osaka] = await learnArguments(nodeOf(node), l1Hash, stakeTable, CommitteeId(1n));
    const added = { blockAccessListHash: `0x${"ba".repeat(32)}`, slotNumber: "0x1234" };
    const header = encodeRlp([...(decodeRlp(osaka) as string[]), ...Object.values(added)]);
    const hash = toHash(keccak256(header));
    const [proven] = await learnArguments(nodeOf(node, { ...added, hash }), hash, stakeTable, CommitteeId(1n));
    expect(keccak256(proven)).toBe(hash);
  });

  it("give specific errors for a missing committee and for unknown header fields", async () => {
    const learn = (id: bigint, changes = {}) =>
      learnArguments(nodeOf(node, changes), l1Hash, stakeTable, CommitteeId(id));
    expect((await learn(1n))[3].length).toBeGreaterThan(1);
    await expect(learn(2n)).rejects.toThrow("had no committee 2");
    await expect(learn(1n, { gasUsed: "0x1" })).rejects.toThrow("fields that this version does not support");
    await expect(learn(1n, { stateRoot: null })).rejects.toThrow(L1DataError);
  });
});
