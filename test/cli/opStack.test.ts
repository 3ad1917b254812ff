import { describe, expect, it } from "vitest";

import { findBinaries } from "../../localnet/opStack/binaries.ts";
import { genesisFile, rollupFile, type ChainSpec } from "../../localnet/opStack/genesis.ts";
import { longestGapMs } from "../opstack/real/judgement.ts";

const HERE = import.meta.filename;

describe("finding the OP Stack binaries", () => {
  it("reads their paths from the environment", () => {
    const found = { opNode: HERE, opGeth: HERE, opBatcher: undefined };
    expect(findBinaries({ OP_NODE: HERE, OP_GETH: HERE, OP_BATCHER: "" })).toEqual(found);
  });

  it.each([
    ["both are missing", {}, "OP_NODE and OP_GETH are not set"],
    ["one is missing", { OP_NODE: HERE }, "OP_GETH is not set"],
    ["a path is wrong", { OP_NODE: "/nowhere", OP_GETH: HERE }, "there is no program at /nowhere"],
  ])("explains what to do when %s", (_title, env, sentence) => {
    expect(() => findBinaries(env)).toThrow(sentence);
    expect(() => findBinaries(env)).toThrow("Build them with Go from their public source");
  });
});

describe("files of a local OP Stack chain", () => {
  const spec: ChainSpec = {
    chainId: 901_001,
    l1ChainId: 31_338,
    blockSeconds: 1,
    batcher: "0x01",
    funded: ["0x02"],
    fjord: 1_700,
    l1Origin: { number: 7, hash: "0x07", timestamp: 1_600 },
  };

  it("give op-geth and op-node the same chain, genesis and forks", () => {
    const genesis = { config: { chainId: 901_001, fjordTime: 1_700, graniteTime: 1_700 }, timestamp: "0x640" };
    expect(genesisFile(spec)).toMatchObject(genesis);
    const start = { l1: { hash: "0x07", number: 7 }, l2: { hash: "0x08", number: 0 }, l2_time: 1_600 };
    const rollup = { l2_chain_id: 901_001, fjord_time: 1_700, granite_time: 1_700, genesis: start };
    expect(rollupFile(spec, "0x08")).toMatchObject(rollup);
  });

  it("ignore a fork that the node does not know", () => {
    const outdated = { ...spec, fjord: null };
    expect(JSON.stringify([genesisFile(outdated), rollupFile(outdated, "0x08")])).not.toMatch(/fjord|granite/);
  });
});

describe("the longest gap between confirmed blocks", () => {
  const block = { hash: "", parentHash: "", timestamp: 0, transactions: [] };
  const blocks = new Map([1_000, 2_000, 3_500, 4_000].map((seenMs, number) => [number, { ...block, number, seenMs }]));
  const reader = { blocks, replaced: new Set<number>(), newest: () => undefined, close: () => undefined };

  it.each([
    ["begins with the last block before the fault", 2_100, 4_000, 1_500],
    ["lasts until the end of the observation if no more blocks arrive", 3_600, 9_000, 5_000],
    ["ignores earlier gaps", 3_500, 4_000, 500],
  ])("%s", (_title, fromMs, toMs, gap) => {
    expect(longestGapMs({ reader }, { name: "", fromMs, toMs })).toBe(gap);
  });
});
