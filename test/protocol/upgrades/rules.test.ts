import { readFileSync } from "node:fs";

import { TypedDataEncoder } from "ethers";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";

import { toHex, type Hex } from "../../../src/base/codec/hex.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { typeString } from "../../../src/base/crypto/typedData.ts";
import * as Attendance from "../../../src/protocol/Attendance.ts";
import * as ClusterConfig from "../../../src/protocol/ClusterConfig.ts";
import { SEATS_MAX } from "../../../src/protocol/Committee.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../../src/protocol/HandoverRecord.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import * as Rules from "../../../src/protocol/Rules.ts";
import { Height, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import * as Upgrade from "../../../src/protocol/Upgrade.ts";
import { RULES } from "../../vectors/upgrades.ts";
import { certified, FIRST, network, NOT_BEFORE_MS, rulesWith, SECOND } from "./handovers.ts";

const { config, domain, bls } = network;
const addressOf = (byte: number): Hex => toHex(new Uint8Array(20).fill(byte));
const contract = (number: number, byte = number): Rules.AddedLeases => ({
  number,
  address: addressOf(byte),
  deployedAtBlock: 9,
});
const leases = (...added: Rules.AddedLeases[]): Partial<Rules.Rules> => ({ leases: { original: true, added } });
const limits = (changes: Partial<ClusterConfig.BlockLimits>): Partial<Rules.Rules> => ({
  limits: { ...config.limits, ...changes },
});

describe("rules", () => {
  it("the file in the specification gives the rules of the vectors, and survives both encodings", () => {
    const text = readFileSync(new URL("../../../docs/spec/upgrades.md", import.meta.url), "utf8");
    const rules = Rules.fromFile(Rules.schema.parse(parse(/```yaml\n([^`]*)```/.exec(text)?.[1] ?? "")));
    expect(rules).toEqual(RULES);
    expect(Rules.decode(Rules.encode(rules))).toEqual(rules);
    expect(Rules.fromFile(Rules.toFile(rules))).toEqual(rules);
  });

  it("an address has the same hash in any letter case", () => {
    const file = Rules.toFile(rulesWith(leases(contract(1, 0xab))));
    const shouted = {
      ...file,
      leases: { original: true, added: [{ ...contract(1), address: `0x${"AB".repeat(20)}` }] },
    };
    expect(Rules.hash(Rules.fromFile(Rules.schema.parse(shouted)))).toBe(Rules.hash(Rules.fromFile(file)));
  });

  it.each<[string, Partial<Rules.Rules>]>([
    ["number must be above 1", { number: 1 }],
    ["version must not fall below 3", { version: 2 }],
    ["expiresMs must be after", { expiresMs: NOT_BEFORE_MS }],
    ["timeoutMaxMs must not exceed", { timeoutMaxMs: Rules.TIMEOUT_MS_MAX + 1 }],
    ["timeoutMaxMs must be at least 1000", { deltaMs: 2, emptyBlockDelayMs: 1, timeoutMaxMs: 999 }],
    ["timeoutGrowthPercent must be at least 110", { timeoutGrowthPercent: 109 }],
    ["emptyBlockDelayMs must be shorter", { emptyBlockDelayMs: config.deltaMs }],
    ["voteWindow: ", { voteWindow: 0 }],
    ["limits.transactionBytesMax must not fall below 16384", limits({})],
    ["ascending order", leases(contract(2), contract(1))],
    ["an address twice", leases(contract(2), contract(3, 2))],
    ["needs a new number", leases(contract(1, 2))],
  ])("UPGRADE-1: %s", (problem, changes) => {
    const inForce = rulesWith({ version: 3, ...leases(contract(1)) });
    const next = { ...inForce, number: 2, timeoutMaxMs: Rules.TIMEOUT_MS_MAX };
    expect(Rules.problems(next, inForce, config)).toEqual([]);
    expect(Rules.problems({ ...next, ...changes }, inForce, config)).toEqual([expect.stringContaining(problem)]);
  });

  it("UPGRADE-1: only a later version can have further settings", () => {
    const problemsOf = (version: number): string[] => {
      return Rules.problems(rulesWith({ version, extension: Uint8Array.of(1) }), Rules.first(config), config);
    };
    expect([problemsOf(2).length, problemsOf(3).length]).toEqual([1, 0]);
  });

  it.each(ClusterConfig.LIMIT_NAMES)("UPGRADE-9: %s can reach what the released SDK accepts, and no more", (name) => {
    const released = {
      transactionBytesMax: 2 ** 23,
      transactionsMax: 1e5,
      namespacesMax: 1e4,
      payloadBytesMax: 2 ** 25,
    };
    const problemsAt = (value: number): string[] => {
      return Rules.problems(rulesWith({ limits: { ...released, [name]: value } }), Rules.first(config), config);
    };
    expect(problemsAt(released[name])).toEqual([]);
    expect(problemsAt(released[name] + 1)).toEqual([expect.stringContaining(name)]);
  });

  it("UPGRADE-10: the largest record fits in the smallest limits, with the index and a user's transaction", () => {
    const added = [1, 2, 3, 4].map((number) => contract(number));
    const rules = rulesWith({ ...leases(...added), extension: new Uint8Array(Rules.EXTENSION_BYTES_MAX) });
    const pending = { ...certified(rules), absent: new Uint8Array(Math.ceil(SEATS_MAX / 8)) };
    const path = (leaves: number): (typeof ZERO_HASH)[] =>
      Array.from({ length: Math.ceil(Math.log2(leaves)) }, () => ZERO_HASH);
    const entry = { namespace: HandoverRecord.NAMESPACE, txCount: 1n, txRoot: ZERO_HASH };
    const row = { entry, index: 0n, size: 1n, path: path(ClusterConfig.LIMITS_MAX.namespacesMax) };
    const origin = {
      height: Height(1n),
      certified: pending,
      row,
      path: path(ClusterConfig.LIMITS_MAX.transactionsMax),
    };
    const record = { kind: "record", rules, since: Height(1n), pending, origin } as const;
    const payload = Payload.fromTransactions([
      Transaction.plain(NamespaceId(1n), new Uint8Array(1_000)),
      HandoverRecord.transaction(record),
      HandoverRecord.attendanceTransaction(Array.from({ length: SEATS_MAX }, () => ({ led: 0, produced: 0 }))),
      HandoverIndex.transaction(1, new Uint8Array(32)),
    ]);
    expect(Payload.decode(Payload.encode(payload), ClusterConfig.LIMITS_MIN).ok).toBe(true);
    expect(HandoverRecord.open(HandoverRecord.transaction(record).envelope)).toEqual(record);
  });

  it("UPGRADE-10: a network with less room can neither start at version 2 nor upgrade without growing", () => {
    const cramped = ClusterConfig.parse({ ...config, limits: { ...config.limits, namespacesMax: 2 } });
    expect(() => ClusterConfig.parse({ ...cramped, protocolVersion: 2 })).toThrow("namespacesMax must be at least 3");
    expect(Rules.problems(rulesWith({ limits: cramped.limits }), Rules.first(cramped), cramped)).toHaveLength(1);
  });

  it("the optional cluster keys are in the genesis hash only if they are given", () => {
    const predecessor = { genesisHash: ZERO_HASH, height: 1_000, block: ZERO_HASH };
    const configs = [{}, { protocolVersion: 2 }, { predecessor }].map((keys) =>
      ClusterConfig.parse({ ...config, ...keys }),
    );
    expect(configs.map((each) => Rules.first(each).version)).toEqual([1, 2, 1]);
    expect(new Set(configs.map(Genesis.hash)).size).toBe(3);
    expect(Object.keys(configs[0] ?? {})).toHaveLength(17);
  });
});

describe("the Upgrade message", () => {
  it("HASH-1: has the type string of the specification, and ethers' hash", () => {
    const upgrade = Upgrade.of(RULES);
    expect(typeString(Upgrade.STRUCT)).toBe("Upgrade(uint64 number,bytes32 rulesHash)");
    const types = { Upgrade: [...Upgrade.STRUCT.members] };
    expect(Upgrade.hash(upgrade)).toBe(TypedDataEncoder.hashStruct("Upgrade", types, upgrade));
  });

  it("UPGRADE-2: a certificate needs true signatures of five sixths of its own committee, for its rules and network", () => {
    const good = certified(rulesWith());
    expect([6n, 7n, 11n, 12n].map(Upgrade.threshold)).toEqual([5n, 6n, 10n, 10n]);
    expect(Upgrade.isCertified(good, FIRST, domain, bls)).toBe(true);
    const bad = [
      certified(rulesWith(), [0, 1, 2, 3]),
      { ...good, absent: Uint8Array.of(0) },
      { ...good, absent: Uint8Array.of(0b1010_0000) },
      { ...good, rules: rulesWith({ voteWindow: 17 }) },
      { ...good, committee: SECOND.id },
    ];
    expect(bad.filter((each) => Upgrade.isCertified(each, FIRST, domain, bls))).toEqual([]);
    expect(Upgrade.isCertified(good, FIRST, { ...domain, salt: ZERO_HASH }, bls)).toBe(false);
  });
});

describe("attendance", () => {
  it("ATTEND-1: counts the leaders of failed views too, and stops at the largest count", () => {
    const before = [
      { led: 0, produced: 0 },
      { led: Attendance.COUNT_MAX, produced: Attendance.COUNT_MAX },
      { led: 1, produced: 1 },
    ];
    const block = { viewNumber: View(7n), proposer: 1 };
    const after = Attendance.withBlock(before, block, View(2n), (view) => Number(view % 3n));
    expect(after).toEqual([{ led: 2, produced: 0 }, before[1], { led: 2, produced: 1 }]);
  });

  it("ATTEND-3: has a tag, and eight bytes for each of at most 100 members", () => {
    const { envelope } = HandoverRecord.attendanceTransaction([{ led: 258, produced: 3 }]);
    expect(toHex(envelope)).toBe("0x00020000010200000003");
    const sizes = [0, SEATS_MAX, SEATS_MAX + 1].map((length) => {
      return Attendance.decode(Attendance.encode(Array.from({ length }, () => ({ led: 1, produced: 1 }))))?.length;
    });
    expect(sizes).toEqual([undefined, SEATS_MAX, undefined]);
    expect(HandoverRecord.openAttendance(envelope.subarray(0, -1))).toBeUndefined();
  });
});
