import { describe, expect, it } from "vitest";

import { findBinaries } from "../../localnet/opStack/binaries.ts";
import { atGenesis, scheduleOf } from "../../localnet/opStack/forks.ts";
import { genesisFile, rollupFile, type ChainSpec } from "../../localnet/opStack/genesis.ts";
import { abilitiesOf } from "../../localnet/opStack/software.ts";
import { faultsOf, longestGapMs } from "../opstack/real/judgement.ts";

const HERE = import.meta.filename;

describe("finding the OP Stack binaries", () => {
  it("reads their paths from the environment", () => {
    const found = { opNode: HERE, opGeth: HERE, opBatcher: undefined };
    expect(findBinaries({ OP_NODE: HERE, OP_GETH: HERE, OP_BATCHER: "" })).toEqual(found);
  });

  it("prefers op-reth to op-geth", () => {
    const found = { opNode: HERE, opReth: HERE, opBatcher: undefined };
    expect(findBinaries({ OP_NODE: HERE, OP_GETH: HERE, OP_RETH: HERE })).toEqual(found);
  });

  it.each([
    ["both are missing", {}, "OP_NODE and OP_GETH are not set"],
    ["one is missing", { OP_NODE: HERE }, "OP_GETH is not set"],
    ["a path is wrong", { OP_NODE: "/nowhere", OP_GETH: HERE }, "there is no program at /nowhere"],
  ])("explains what to do when %s", (_title, env, sentence) => {
    expect(() => findBinaries(env)).toThrow(sentence);
    expect(() => findBinaries(env)).toThrow("Crema is tested with op-node and op-batcher from");
  });
});

describe("what a release of the OP Stack can do", () => {
  it("gives op-node of 2026 Karst, on an L1 that runs Osaka", () => {
    const help = "--conductor.rpc --rollup.l1-chain-config --override.karst";
    const abilities = { newestFork: "karst", needsL1Config: true, l1Fork: "osaka", throttlesOthers: true };
    expect(abilitiesOf(help, "--throttle.additional-endpoints")).toEqual(abilities);
  });

  it("gives op-node of 2024 Granite, on an L1 that runs Cancun", () => {
    const abilities = { newestFork: "granite", needsL1Config: false, l1Fork: "cancun", throttlesOthers: false };
    expect(abilitiesOf("--conductor.rpc --override.holocene", "--l2-eth-rpc")).toEqual(abilities);
  });

  it("refuses a program that cannot call a sidecar", () => {
    expect(() => abilitiesOf("--datadir", "")).toThrow("OP_NODE has no --conductor.rpc flag");
  });
});

describe("files of a local OP Stack chain", () => {
  const spec: ChainSpec = {
    chainId: 901_001,
    l1ChainId: 31_338,
    blockSeconds: 1,
    batcher: "0x01",
    funded: ["0x02"],
    forks: scheduleOf({ newest: "karst", afterSeconds: { jovian: 100 } }, 1_600),
    l1Origin: { number: 7, hash: "0x07", timestamp: 1_600 },
  };

  it("give op-geth and op-node the same chain, genesis and forks", () => {
    const genesis = {
      config: { chainId: 901_001, pragueTime: 0, jovianTime: 1_700, karstTime: 1_700, osakaTime: 1_700 },
      timestamp: "0x640",
    };
    expect(genesisFile(spec)).toMatchObject(genesis);
    const start = { l1: { hash: "0x07", number: 7 }, l2: { hash: "0x08", number: 0 }, l2_time: 1_600 };
    const rollup = { l2_chain_id: 901_001, isthmus_time: 0, jovian_time: 1_700, karst_time: 1_700, genesis: start };
    expect(rollupFile(spec, "0x08")).toMatchObject(rollup);
  });

  it.each([
    ["granite", "0x"],
    ["holocene", "0x00000000fa00000006"],
    ["karst", "0x01000000fa000000060000000000000000"],
  ] as const)("state the fee market in the genesis block as %s requires", (newest, extraData) => {
    const forks = scheduleOf({ newest, afterSeconds: {} }, 1_600);
    expect(genesisFile({ ...spec, forks })).toMatchObject({ extraData });
  });

  it("ignore a fork that the node does not know", () => {
    const outdated = { ...spec, forks: atGenesis(spec.forks) };
    expect(JSON.stringify([genesisFile(outdated), rollupFile(outdated, "0x08")])).not.toMatch(/jovian|karst|osaka/);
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

describe("the result of a scenario", () => {
  const result = { name: "fork", longestGapMs: 3_000, replaced: 0, lost: 0 };

  it("fails if the chain stalls for longer than the scenario allows", () => {
    expect(faultsOf(result, { gapMsMax: 3_000 })).toEqual([]);
    expect(faultsOf(result, { gapMsMax: 2_999 })).toEqual([
      "fork: the chain stalled for 3000 ms, and the limit is 2999 ms",
    ]);
  });

  it("fails if a block is replaced, unless the scenario does that on purpose", () => {
    expect(faultsOf({ ...result, replaced: 1 }, {})).toHaveLength(1);
    expect(faultsOf({ ...result, replaced: 1 }, { givesUp: true })).toEqual([]);
  });
});
