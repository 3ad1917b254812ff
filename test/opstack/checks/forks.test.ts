import { describe, expect, it } from "vitest";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { RpcUnavailableError } from "../../../src/base/http/rpcClient.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { hashOf } from "../../../src/opstack/blockHash.ts";
import { VALID, type Verdict } from "../../../src/opstack/checks/blockCheck.ts";
import { createBlockCheck, type BlockCheckOptions } from "../../../src/opstack/checks/createBlockCheck.ts";
import { attributesDeposit } from "../../../src/opstack/checks/deposits.ts";
import { attributesIn, type ReadAttributes } from "../../../src/opstack/checks/l1Attributes.ts";
import { PARENTS_MAX, References } from "../../../src/opstack/checks/references.ts";
import { parseRollupConfig } from "../../../src/opstack/checks/rollupConfig.ts";
import type { Interop } from "../../../src/opstack/checks/schedule.ts";
import { parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import { readRecording, type Change, type Envelope } from "./recorded.ts";

/** From the scenario `unknown-fork`, with op-node 1.19.6. */
const chain = readRecording("holocene-to-lagoon");
const [HOLOCENE, JOVIAN, KARST, LAGOON] = [20, 40, 85, 110];
const FORK_BLOCKS = [KARST, KARST + 1, LAGOON, LAGOON + 1];
/** The blocks whose L1 origins have a config update, by its type. The first one also has a user's deposit. */
const UPDATES = [115, 119, 123, 125, 129, 132, 135, 138];
/** Blocks long after Lagoon. The second has a new L1 origin. */
const [ORDINARY, NEW_ORIGIN] = [139, 141];
const FORGED = attributesDeposit(ZERO_HASH, 0n, new Uint8Array(4));
const TRANSFER: Hex = "0x02c0";
const NEEDS_REFERENCE = { kind: "unknown", cause: "reference", ifConfirmed: VALID };

interface Setup {
  /** Whether Jovian and Karst are unknown too. Lagoon always is. */
  readonly isIgnorant?: boolean;
  readonly own?: readonly Envelope[];
  readonly rollup?: object;
  readonly interop?: Interop;
  readonly l1?: Change;
  readonly engine?: Change;
  readonly overlook?: BlockCheckOptions["overlook"];
  readonly wallMs?: number;
}

const parse = (envelope: Envelope): Payload => expectPresent(parsePayload(envelope), "a payload");
const timeOf = (number: number): bigint => BigInt(chain.payload(number).executionPayload.timestamp);

function checker({ isIgnorant = true, own = [], rollup, interop, l1, engine, overlook, wallMs = 2e12 }: Setup = {}) {
  const references = new References();
  for (const envelope of own) references.add(parse(envelope));
  const check = createBlockCheck({
    engine: chain.node("op-geth", engine),
    l1: chain.node("l1", l1),
    schedule: { config: parseRollupConfig({ ...chain.rollup, ...rollup }, isIgnorant ? ["jovian"] : []), interop },
    references,
    confirmations: 4,
    clock: { ...systemClock, wallMs: () => wallMs },
    overlook,
  });
  return { references, judge: (block: Envelope) => check.check(parse(block), new AbortController().signal) };
}

const verdictOn = (block: Envelope, setup?: Setup): Promise<Verdict> => checker(setup).judge(block);

function attributesOf({ executionPayload }: Envelope): ReadAttributes {
  return expectPresent(attributesIn(executionPayload.transactions[0] ?? "0x"), "L1 attributes");
}

/** Overwrites or extends the call data of the L1 attributes, from the byte `at`. */
function rewrite(envelope: Envelope, at: number, digits: string): void {
  const { data, origin, sequenceNumber } = attributesOf(envelope);
  const changed = data.slice(0, 2 + 2 * at) + digits + data.slice(2 + 2 * at + digits.length);
  envelope.executionPayload.transactions[0] = attributesDeposit(origin.hash, sequenceNumber, fromHex(changed));
}

function changed(number: number, change: (envelope: Envelope) => unknown): Envelope {
  const envelope = chain.payload(number);
  change(envelope);
  return envelope;
}

/** The block that an op-node would have built if it had kept the parent's L1 origin. */
function withOldOrigin(number: number, config = number): Envelope {
  const [envelope, parent, model] = [chain.payload(number), chain.payload(number - 1), chain.payload(config)];
  const [old, { data }] = [attributesOf(parent), attributesOf(model)];
  const sequenceNumber = old.sequenceNumber + 1n;
  const origin = sequenceNumber.toString(16).padStart(16, "0") + old.data.slice(2 + 2 * 20, 2 + 2 * 132);
  const bytes = fromHex(data.slice(0, 2 + 2 * 12) + origin + data.slice(2 + 2 * 132));
  const transactions = [attributesDeposit(old.origin.hash, sequenceNumber, bytes)];
  Object.assign(envelope.executionPayload, { transactions, prevRandao: parent.executionPayload["prevRandao"] });
  return { ...envelope, parentBeaconBlockRoot: parent.parentBeaconBlockRoot };
}

const FORGERIES: readonly (readonly [what: string, rule: string, change: (envelope: Envelope) => unknown])[] = [
  ["a forged deposit", "DERIVE-4", ({ executionPayload }) => executionPayload.transactions.splice(1, 0, FORGED)],
  ["a wrong gas limit", "DERIVE-1", ({ executionPayload }) => (executionPayload.gasLimit = "0x1c9c381")],
  ["a wrong fee scalar", "DERIVE-1", (envelope) => rewrite(envelope, 4, "ff")],
  ["a wrong batcher", "DERIVE-1", (envelope) => rewrite(envelope, 150, "0000")],
  ["a wrong operator fee", "DERIVE-1", (envelope) => rewrite(envelope, 164, "ff")],
  ["a wrong L1 base fee", "DERIVE-1", (envelope) => rewrite(envelope, 36, "ff")],
  ["another selector", "DERIVE-1", (envelope) => rewrite(envelope, 0, "ff")],
  ["wrong extra data", "DERIVE-6", ({ executionPayload }) => (executionPayload["extraData"] = "0x02")],
];

it("computes the hashes of blocks since Isthmus", () => {
  for (const block of [27, JOVIAN, ORDINARY].map((number) => parse(chain.payload(number)))) {
    expect(hashOf(block)).toBe(block.hash);
  }
});

describe("DERIVE-7: a checker beside an op-node that only follows", () => {
  it("signs the forks up to Jovian, and every config update even after Lagoon", async () => {
    for (const number of chain.numbers) {
      const verdict = await verdictOn(chain.payload(number), { isIgnorant: false });
      expect(verdict, String(number)).toMatchObject(FORK_BLOCKS.includes(number) ? NEEDS_REFERENCE : VALID);
    }
  });

  it("signs ordinary blocks in a layout that it does not know, but no config update", async () => {
    const open = [JOVIAN, JOVIAN + 1, ...FORK_BLOCKS, ...UPDATES];
    for (const number of chain.numbers.filter((each) => each !== KARST && each !== LAGOON)) {
      const verdict = await verdictOn(chain.payload(number));
      expect(verdict, String(number)).toMatchObject(open.includes(number) ? NEEDS_REFERENCE : VALID);
    }
  });

  it("needs a reference for a new type of update, or if op-node does not report the fee constants", async () => {
    const l1: Change = (method, _, recorded) => {
      const text = JSON.stringify(recorded).replaceAll(`"0x${"0".repeat(63)}3"`, `"0x${"0".repeat(63)}8"`);
      return method === "eth_getBlockReceipts" ? (JSON.parse(text) as unknown) : recorded;
    };
    expect(await verdictOn(chain.payload(125), { isIgnorant: false, l1 })).toMatchObject(NEEDS_REFERENCE);
    expect(await verdictOn(chain.payload(HOLOCENE), { rollup: { chain_op_config: null } })).toMatchObject(
      NEEDS_REFERENCE,
    );
  });

  it("refuses users' transactions in Jovian's first block, and wrong base fee parameters", async () => {
    const crowded = changed(JOVIAN, ({ executionPayload }) => executionPayload.transactions.push(TRANSFER));
    expect(await verdictOn(crowded, { isIgnorant: false })).toMatchObject({ rule: "DERIVE-4" });
    const wrong = changed(HOLOCENE, ({ executionPayload }) => (executionPayload["extraData"] = "0x00000000fa00000007"));
    expect(await verdictOn(wrong)).toMatchObject({ rule: "DERIVE-6" });
  });
});

describe("DERIVE-7: a checker with a reference block", () => {
  it("signs every block from Holocene to Lagoon, without knowing the last three forks", async () => {
    for (const block of chain.numbers.map((number) => chain.payload(number))) {
      expect(await verdictOn(block, { own: [block] })).toEqual(VALID);
    }
  });

  it.each(FORGERIES)("refuses %s at a fork, at an update and in between", async (_what, rule, change) => {
    for (const number of [JOVIAN, KARST + 1, 119, ORDINARY]) {
      const verdict = await verdictOn(changed(number, change), { own: [chain.payload(number)] });
      expect(verdict, String(number)).toMatchObject({ kind: "invalid", rule });
    }
  });

  it.each([
    ["lacks an upgrade", (transactions: Hex[]) => transactions.pop()],
    ["lacks all upgrades", (transactions: Hex[]) => transactions.splice(1)],
    ["has a forged upgrade", (transactions: Hex[]) => (transactions[2] = FORGED)],
    ["has a user's transaction", (transactions: Hex[]) => transactions.push(TRANSFER)],
    ["has a post-execution transaction", (transactions: Hex[]) => transactions.push("0x7dc0")],
  ])("refuses a fork's first block that %s", async (_what, change) => {
    const block = changed(JOVIAN, ({ executionPayload }) => change(executionPayload.transactions));
    expect(await verdictOn(block, { own: [chain.payload(JOVIAN)] })).toMatchObject({ rule: "DERIVE-4" });
  });

  it("refuses a second block that keeps Karst's extra gas, unless its own op-node keeps it too", async () => {
    const { gasLimit } = chain.payload(KARST).executionPayload;
    const block = changed(KARST + 1, ({ executionPayload }) => (executionPayload.gasLimit = gasLimit));
    const own = [chain.payload(KARST + 1)];
    expect(await verdictOn(block, { isIgnorant: false, own })).toMatchObject({ rule: "DERIVE-1" });
    expect(await verdictOn(block, { isIgnorant: false, own: [block] })).toEqual(VALID);
  });

  it("allows users' transactions at a fork without upgrades, although its own pool is empty", async () => {
    const own = [changed(ORDINARY, ({ executionPayload }) => executionPayload.transactions.splice(1))];
    const block = changed(ORDINARY, ({ executionPayload }) => executionPayload.transactions.push(TRANSFER));
    const rollup = { base: { azul: Number(timeOf(ORDINARY)) } };
    expect(await verdictOn(block, { rollup })).toMatchObject(NEEDS_REFERENCE);
    expect(await verdictOn(block, { rollup, own })).toEqual(VALID);
  });

  it("follows a fork with a new layout, or with a system deposit ahead of the users'", async () => {
    const longer = changed(LAGOON + 1, (envelope) => rewrite(envelope, 178, "abcd"));
    rewrite(longer, 0, "12345678");
    const busier = changed(115, ({ executionPayload }) => executionPayload.transactions.splice(1, 0, FORGED));
    for (const block of [longer, busier]) expect(await verdictOn(block, { own: [block] })).toEqual(VALID);
    const swapped = changed(115, ({ executionPayload }) => executionPayload.transactions.splice(2, 0, FORGED));
    expect(await verdictOn(swapped, { own: [busier] })).toMatchObject({ rule: "DERIVE-4" });
  });

  it("does not assume that a system deposit in every block has ended", async () => {
    const parent = changed(115, ({ executionPayload }) => executionPayload.transactions.splice(1, 0, FORGED));
    const { judge } = checker({ own: [parent] });
    expect(await judge(parent)).toEqual(VALID);
    expect(await judge(chain.payload(116))).toMatchObject(NEEDS_REFERENCE);
  });

  it("does not let its own op-node overrule the known forks", async () => {
    const forged = changed(KARST + 2, ({ executionPayload }) => executionPayload.transactions.splice(1, 0, FORGED));
    expect(await verdictOn(forged, { isIgnorant: false, own: [forged] })).toMatchObject({ rule: "DERIVE-4" });
  });

  it("keeps references for a few parents only", () => {
    const blocks = chain.numbers.slice(-PARENTS_MAX - 1).map((number) => chain.payload(number));
    const { references } = checker({ own: blocks });
    expect(blocks.map((block) => references.on(parse(block).parent).length)).toEqual([0, 1, 1, 1, 1]);
  });
});

describe("DERIVE-8: two op-nodes with different L1 origins", () => {
  it("sign each other's blocks at a fork, and still refuse a forgery", async () => {
    const [older, newer] = [withOldOrigin(JOVIAN + 1), chain.payload(JOVIAN + 1)];
    const { judge, references } = checker({ own: [older] });
    expect([await judge(newer), await verdictOn(older, { own: [newer] })]).toEqual([VALID, VALID]);
    expect(await judge(changed(JOVIAN + 1, (block) => rewrite(block, 4, "ff")))).toMatchObject({ rule: "DERIVE-1" });
    expect(references.isOutdated(parse(older).parent)).toBe(false);
  });

  it("converge on the new origin if it has a config update", async () => {
    const [older, newer] = [withOldOrigin(119, 118), chain.payload(119)];
    const { judge, references } = checker({ own: [older] });
    const { parent } = parse(older);
    expect(await judge(newer)).toMatchObject(NEEDS_REFERENCE);
    // The update must not be skipped on the strength of a block that came before it.
    expect(await judge(changed(119, (block) => rewrite(block, 4, "0".repeat(16))))).toMatchObject({ kind: "unknown" });
    expect(references.isOutdated(parent)).toBe(true);
    references.add(parse(newer));
    expect([await judge(newer), await judge(older), references.isOutdated(parent)]).toEqual([VALID, VALID, false]);
  });

  it("converge, and halt no reader, if a fork's rule begins with the new origin", async () => {
    const older = withOldOrigin(JOVIAN + 1);
    const newer = changed(JOVIAN + 1, (block) => rewrite(block, 4, "ff"));
    const rollup = { next_time: Number(attributesOf(newer).timestamp) };
    const { judge, references } = checker({ own: [older], rollup });
    expect(await judge(newer)).toMatchObject(NEEDS_REFERENCE);
    expect(references.isOutdated(parse(older).parent)).toBe(true);
    references.add(parse(chain.payload(JOVIAN + 1)));
    expect(await judge(newer)).toMatchObject({ kind: "invalid", rule: "DERIVE-1" });
  });

  it("converge at a fork even if the one that is ahead never submits", async () => {
    const [older, newer] = [withOldOrigin(119, 118), chain.payload(119)];
    const rollup = { next_time: Number(timeOf(119)) };
    const [ahead, behind] = [checker({ own: [newer], rollup }), checker({ own: [older], rollup })];
    expect([await ahead.judge(older), await behind.judge(older)]).toMatchObject([NEEDS_REFERENCE, VALID]);
    expect([ahead, behind].map(({ references }) => references.isOutdated(parse(older).parent))).toEqual([false, true]);
  });
});

describe("what a fork adds to a payload", () => {
  const withField = (name: string): Envelope =>
    changed(ORDINARY, ({ executionPayload }) => (executionPayload[name] = "0x1"));

  it("DERIVE-6: a new field is signed once op-node or the confirmed chain has had it", async () => {
    const { judge, references } = checker();
    expect(await judge(withField("slotNumber"))).toMatchObject(NEEDS_REFERENCE);
    references.learnFields(parse(withField("slotNumber")));
    expect(await judge(withField("slotNumber"))).toEqual(VALID);
    const twice = withField("slotNumber");
    twice.executionPayload["slotnumber"] = "0x2";
    expect(await judge(twice)).toMatchObject({ rule: "DERIVE-6" });
  });

  it.each(["tranSactions", "tran\u017Factions", "bloc\u212AHash", "gas_limit", "executionpayload"])(
    "DERIVE-6: the field %s is refused, even from op-node itself",
    async (name) => {
      expect(await verdictOn(withField(name), { own: [withField(name)] })).toMatchObject({ rule: "DERIVE-6" });
    },
  );

  it("DERIVE-4: a post-execution transaction is allowed from Lagoon on", async () => {
    const refunding = (number: number): Promise<Verdict> =>
      verdictOn(
        changed(number, ({ executionPayload }) => executionPayload.transactions.push("0x7dc0")),
        { isIgnorant: false },
      );
    expect([await refunding(KARST + 2), await refunding(ORDINARY)]).toMatchObject([{ rule: "DERIVE-4" }, VALID]);
  });
});

describe("DERIVE-10: a reader without a reference block", () => {
  it.each(FORGERIES)("halts at %s long after Lagoon", async (_what, rule, change) => {
    const verdict = await verdictOn(changed(ORDINARY, change), { isIgnorant: false });
    expect(verdict.kind === "unknown" ? verdict.ifConfirmed : verdict).toMatchObject({ kind: "invalid", rule });
  });

  it("passes bytes that it does not understand, and a fork whose L1 attributes it cannot read", async () => {
    expect(await verdictOn(changed(NEW_ORIGIN, (block) => rewrite(block, 177, "ff")))).toMatchObject(NEEDS_REFERENCE);
    const unreadable = (number: number): Promise<Verdict> =>
      verdictOn(changed(number, ({ executionPayload }) => (executionPayload.transactions[0] = FORGED)));
    expect(await unreadable(LAGOON + 1)).toMatchObject({ cause: "format", ifConfirmed: VALID });
    expect(await unreadable(ORDINARY)).toMatchObject({ kind: "invalid", rule: "DERIVE-1" });
  });

  it("still executes the block, and checks the users' deposits", async () => {
    const engine: Change = (method, _, recorded) =>
      method === "engine_newPayloadV4" ? { status: "INVALID" } : recorded;
    expect(await verdictOn(chain.payload(JOVIAN), { engine })).toMatchObject({ rule: "execution" });
    const robbed = changed(115, ({ executionPayload }) => executionPayload.transactions.splice(1, 1));
    expect(await verdictOn(robbed)).toMatchObject({ kind: "invalid", rule: "DERIVE-4" });
  });
});

describe("a block that cannot be judged", () => {
  const interop = { fork: "lagoon", time: timeOf(ORDINARY), reason: "the chain has interop dependencies" };

  it("DERIVE-9: is any block of a chain with interop dependencies, from the fork on", async () => {
    const verdict = { kind: "unknown", cause: "interop", reason: interop.reason, ifConfirmed: VALID };
    expect(await verdictOn(chain.payload(ORDINARY), { interop })).toEqual(verdict);
    expect(await verdictOn(chain.payload(118), { interop })).toEqual(VALID);
  });

  it("is signed in an emergency, unless it is not due or cannot be executed", async () => {
    const causes: unknown[] = [];
    const overlook: Setup["overlook"] = (_, verdict) => causes.push(verdict.kind === "unknown" && verdict.cause);
    const down: Change = () => Promise.reject(new RpcUnavailableError("http://node", "any", "down"));
    const block = chain.payload(JOVIAN + 1);
    const setups: readonly Setup[] = [
      {},
      { interop: { ...interop, time: 0n } },
      { l1: down },
      { engine: down },
      { wallMs: 0 },
    ];
    const verdicts = await Promise.all(setups.map((setup) => verdictOn(block, { ...setup, overlook })));
    expect(verdicts).toMatchObject([VALID, VALID, VALID, { cause: "execution" }, { cause: "clock" }]);
    expect(causes.toSorted()).toEqual(["interop", "l1", "reference"]);
  });
});
