import { describe, expect, it } from "vitest";

import type { Hex } from "../../../src/base/codec/hex.ts";
import { RpcRefusedError, RpcUnavailableError } from "../../../src/base/http/rpcClient.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import type { BlockCheck, Verdict } from "../../../src/opstack/checks/blockCheck.ts";
import { createBlockCheck } from "../../../src/opstack/checks/createBlockCheck.ts";
import { RETRY_MS, RECHECK_MS } from "../../../src/opstack/checks/l1Blocks.ts";
import { References } from "../../../src/opstack/checks/references.ts";
import { parseRollupConfig } from "../../../src/opstack/checks/rollupConfig.ts";
import { parsePayload } from "../../../src/opstack/payload.ts";
import { readRecording, type Change, type Envelope } from "./recorded.ts";

/**
 * Fjord begins with block 19. Users deposited in the L1 origins of blocks 27 (one deposit) and 28 (two, and a new batcher). The
 * L1 origin of block 29 has new fee scalars and a new gas limit. Block 16 is the last with the first L1 origin.
 */
const fjord = readRecording("fjord-begins");

interface Setup {
  readonly rollup?: Record<string, unknown>;
  readonly l1?: Change;
  readonly engine?: Change;
  readonly confirmations?: number;
  readonly clock?: { wallMs: number; monotonicMs: number };
  readonly overlook?: Parameters<typeof createBlockCheck>[0]["overlook"];
}

const CONFIRMATIONS = 12;
const LATER_MS = 1_900_000_000_000;

function createCheck({ rollup, l1, engine, confirmations, clock, overlook }: Setup = {}): BlockCheck {
  return createBlockCheck({
    engine: fjord.node("op-geth", engine),
    l1: fjord.node("l1", l1),
    schedule: { config: parseRollupConfig({ ...fjord.rollup, ...rollup }), interop: undefined },
    references: new References(),
    confirmations: confirmations ?? CONFIRMATIONS,
    overlook,
    clock: {
      ...systemClock,
      wallMs: () => clock?.wallMs ?? LATER_MS,
      monotonicMs: () => clock?.monotonicMs ?? 0,
    },
  });
}

async function verdictOn(envelope: Envelope, check: BlockCheck): Promise<Verdict> {
  return check.check(parsePayload(envelope)!, new AbortController().signal);
}

/** Overwrites part of the L1 attributes, which are the calldata at the end of the first transaction. */
function rewrite({ executionPayload }: Envelope, at: number, value: bigint, bytes: number): void {
  const [first = "0x", ...rest] = executionPayload.transactions;
  const begin = first.length - 2 * 164 + 2 * at;
  const digits = value.toString(16).padStart(2 * bytes, "0");
  executionPayload.transactions = [
    `${first.slice(0, begin)}${digits}${first.slice(begin + 2 * bytes)}` as Hex,
    ...rest,
  ];
}

const valid: Verdict = { kind: "valid" };
const FORGED =
  "0x7ef85ca0" +
  "11".repeat(32) +
  "94" +
  "aa".repeat(20) +
  "94" +
  "bb".repeat(20) +
  "8ad3c21bcecceda1000000" +
  "80830186a08080";

describe("the block check", () => {
  it.each(fjord.numbers)("accepts block %i of a real chain that activates Fjord", async (number) => {
    expect(await verdictOn(fjord.payload(number), createCheck())).toEqual(valid);
  });

  type Case = readonly [rule: string, what: string, number: number, change: (envelope: Envelope) => void];
  const cases: readonly Case[] = [
    ["DERIVE-1", "no L1 attributes", 17, ({ executionPayload: block }) => block.transactions.shift()],
    ["DERIVE-1", "a wrong L1 base fee", 17, (envelope) => rewrite(envelope, 36, 1n, 32)],
    ["DERIVE-1", "another time of L1", 17, (envelope) => rewrite(envelope, 20, 1n, 8)],
    ["DERIVE-1", "a batcher that L1 has not set", 17, (envelope) => rewrite(envelope, 132, 1n, 32)],
    ["DERIVE-1", "fee scalars from before L1 changed them", 29, (envelope) => rewrite(envelope, 4, 0n, 8)],
    [
      "DERIVE-1",
      "a gas limit from before L1 changed it",
      29,
      ({ executionPayload: block }) => (block.gasLimit = "0x1c9c380"),
    ],
    ["DERIVE-2", "a skipped sequence number", 16, (envelope) => rewrite(envelope, 12, 16n, 8)],
    ["DERIVE-2", "a new L1 origin with a non-zero sequence number", 17, (envelope) => rewrite(envelope, 12, 16n, 8)],
    ["DERIVE-2", "the L1 block after the next", 17, (envelope) => rewrite(envelope, 28, 4n, 8)],
    ["DERIVE-3", "an L1 origin that L1 does not have", 17, (envelope) => rewrite(envelope, 100, 1n, 32)],
    [
      "DERIVE-4",
      "a forged deposit",
      16,
      ({ executionPayload: block }) => block.transactions.splice(1, 0, FORGED as Hex),
    ],
    [
      "DERIVE-4",
      "a forged deposit after a real one",
      27,
      ({ executionPayload: block }) => block.transactions.splice(2, 0, FORGED as Hex),
    ],
    ["DERIVE-4", "a missing deposit", 27, ({ executionPayload: block }) => block.transactions.splice(1, 1)],
    ["DERIVE-4", "reordered deposits", 28, ({ executionPayload: block }) => swap(block.transactions, 1, 2)],
    [
      "DERIVE-4",
      "a deposit after a user's transaction",
      27,
      ({ executionPayload: block }) => swap(block.transactions, 1, 2),
    ],
    [
      "DERIVE-4",
      "a fork without one of its transactions",
      19,
      ({ executionPayload: block }) => block.transactions.splice(3, 1),
    ],
    [
      "DERIVE-4",
      "a fork with a forged transaction",
      19,
      ({ executionPayload: block }) => (block.transactions[2] = FORGED as Hex),
    ],
    [
      "DERIVE-5",
      "a timestamp that skips a block",
      17,
      ({ executionPayload: block }) => (block.timestamp = later(block.timestamp)),
    ],
    [
      "DERIVE-6",
      "a wrong prevRandao",
      17,
      ({ executionPayload: block }) => (block["prevRandao"] = `0x${"01".repeat(32)}`),
    ],
    ["DERIVE-6", "another beacon block", 17, (envelope) => (envelope.parentBeaconBlockRoot = `0x${"01".repeat(32)}`)],
    [
      "DERIVE-6",
      "a wrong fee recipient",
      17,
      ({ executionPayload: block }) => (block["feeRecipient"] = `0x${"01".repeat(20)}`),
    ],
    ["DERIVE-6", "withdrawals", 17, ({ executionPayload: block }) => (block["withdrawals"] = [{ index: "0x0" }])],
    ["DERIVE-6", "extra data", 17, ({ executionPayload: block }) => (block["extraData"] = "0x01")],
    [
      "DERIVE-6",
      "transactions under a second name",
      17,
      ({ executionPayload: block }) => (block["Transactions"] = [FORGED]),
    ],
  ];

  it.each(cases)("%s: rejects %s", async (rule, _what, number, change) => {
    const envelope = fjord.payload(number);
    change(envelope);
    expect(await verdictOn(envelope, createCheck())).toMatchObject({ kind: "invalid", rule });
  });

  it("ignores derivation errors in emergency mode, but not execution errors", async () => {
    const envelope = fjord.payload(16);
    envelope.executionPayload.transactions.splice(1, 0, FORGED as Hex);
    const rules: string[] = [];
    const answering = (status: string): BlockCheck =>
      createCheck({
        engine: (method, _, recorded) =>
          method.startsWith("engine_newPayload") ? { status, validationError: "no", latestValidHash: null } : recorded,
        overlook: (_payload, verdict) => rules.push(verdict.kind === "invalid" ? verdict.rule : verdict.kind),
      });
    expect(await verdictOn(envelope, answering("VALID"))).toEqual(valid);
    expect(await verdictOn(envelope, answering("INVALID"))).toMatchObject({ kind: "invalid", rule: "execution" });
    expect(rules).toEqual(["DERIVE-4", "DERIVE-4"]);
  });

  it("DERIVE-1: fetches the blob base fee from L1 since Prague, unless the chain adopted the new schedule later", async () => {
    const l1: Change = (method, _, recorded) => {
      if (method === "eth_feeHistory") return { oldestBlock: "0x3", baseFeePerBlobGas: ["0x7", "0x8"] };
      const prague = { excessBlobGas: "0x234f4a", requestsHash: `0x${"01".repeat(32)}` };
      return method === "eth_getBlockByNumber" ? { ...(recorded as object), ...prague } : recorded;
    };
    const withFee = (fee: bigint): Envelope => {
      const envelope = fjord.payload(17);
      rewrite(envelope, 68, fee, 32);
      return envelope;
    };
    expect(await verdictOn(withFee(7n), createCheck({ l1 }))).toEqual(valid);
    const isLate = { pectra_blob_schedule_time: Number(fjord.payload(17).executionPayload.timestamp) };
    expect(await verdictOn(withFee(2n), createCheck({ l1, rollup: isLate }))).toEqual(valid);
  });

  it("DERIVE-2: rejects an L1 origin that is not a child of the parent's", async () => {
    const l1: Change = (method, _, recorded) =>
      method === "eth_getBlockByNumber" ? { ...(recorded as object), parentHash: `0x${"01".repeat(32)}` } : recorded;
    expect(await verdictOn(fjord.payload(17), createCheck({ l1 }))).toMatchObject({
      kind: "invalid",
      rule: "DERIVE-2",
    });
  });

  it("DERIVE-3: waits until a new L1 origin is deep enough, two blocks less than for a sequencer", async () => {
    // L1 is at block 40, and the L1 origin is block 3.
    expect(await verdictOn(fjord.payload(17), createCheck({ confirmations: 39 }))).toEqual(valid);
    expect(await verdictOn(fjord.payload(17), createCheck({ confirmations: 40 }))).toMatchObject({ kind: "unknown" });
    expect(await verdictOn(fjord.payload(16), createCheck({ confirmations: 40 }))).toEqual(valid);
  });

  it("DERIVE-3: throttles its L1 requests while it waits", async () => {
    let isDeep = false;
    const l1: Change = (method, _, recorded) => (method === "eth_blockNumber" && !isDeep ? "0x4" : recorded);
    const clock = { wallMs: LATER_MS, monotonicMs: 0 };
    const check = createCheck({ l1, clock });
    expect(await verdictOn(fjord.payload(17), check)).toMatchObject({ kind: "unknown" });
    isDeep = true;
    clock.monotonicMs = RETRY_MS - 1;
    expect(await verdictOn(fjord.payload(17), check)).toMatchObject({ kind: "unknown" });
    clock.monotonicMs = RETRY_MS;
    expect(await verdictOn(fjord.payload(17), check)).toEqual(valid);
  });

  it("DERIVE-3: detects that an L1 origin was reorged out", async () => {
    let isReorganized = false;
    const l1: Change = (method, _, recorded) =>
      isReorganized && method === "eth_getBlockByNumber"
        ? { ...(recorded as object), hash: `0x${"01".repeat(32)}` }
        : recorded;
    const clock = { wallMs: LATER_MS, monotonicMs: 0 };
    const check = createCheck({ l1, clock });
    expect(await verdictOn(fjord.payload(17), check)).toEqual(valid);
    isReorganized = true;
    clock.monotonicMs = RECHECK_MS;
    expect(await verdictOn(fjord.payload(17), check)).toMatchObject({ kind: "invalid", rule: "DERIVE-3" });
  });

  it("DERIVE-5: signs a block at most a second before it is due", async () => {
    const dueMs = Number(fjord.payload(17).executionPayload.timestamp) * 1_000;
    const at = (wallMs: number): BlockCheck => createCheck({ clock: { wallMs, monotonicMs: 0 } });
    expect(await verdictOn(fjord.payload(17), at(dueMs - 1_000))).toEqual(valid);
    expect(await verdictOn(fjord.payload(17), at(dueMs - 1_001))).toMatchObject({ kind: "unknown" });
  });

  /** Block 16, whose L1 origin is `drift` seconds old. The next L1 block is `next` seconds after block 16. */
  async function verdictOnLate(drift: number, isEmpty: boolean, next?: number, rollup = {}): Promise<Verdict> {
    const envelope = fjord.payload(16);
    const { executionPayload: block } = envelope;
    const timestamp = Number(block.timestamp) - drift;
    rewrite(envelope, 20, BigInt(timestamp), 8);
    if (isEmpty) block.transactions.splice(1);
    const l1: Change = (method, [number], recorded) => {
      if (method !== "eth_getBlockByNumber") return recorded;
      if (number === "0x2") return { ...(recorded as object), timestamp: `0x${timestamp.toString(16)}` };
      return next === undefined
        ? null
        : { ...(recorded as object), timestamp: `0x${(Number(block.timestamp) + next).toString(16)}` };
    };
    return verdictOn(envelope, createCheck({ l1, rollup }));
  }

  it("DERIVE-5: accepts user transactions up to the maximum drift", async () => {
    expect(await verdictOnLate(600, false)).toEqual(valid);
    expect(await verdictOnLate(601, false)).toMatchObject({ kind: "invalid", rule: "DERIVE-5" });
    const sinceFjord = { fjord_time: 0, granite_time: 0 };
    expect(await verdictOnLate(1_800, false, undefined, sinceFjord)).toEqual(valid);
    expect(await verdictOnLate(1_801, false, undefined, sinceFjord)).toMatchObject({
      kind: "invalid",
      rule: "DERIVE-5",
    });
    expect(await verdictOnLate(-1, false)).toMatchObject({ kind: "invalid", rule: "DERIVE-5" });
  });

  it("DERIVE-5: beyond the drift, lets an empty block keep its L1 origin only if the next L1 block is too new", async () => {
    expect(await verdictOnLate(601, true, 1)).toEqual(valid);
    expect(await verdictOnLate(601, true, 0)).toMatchObject({ kind: "invalid", rule: "DERIVE-5" });
    expect(await verdictOnLate(601, true)).toMatchObject({ kind: "unknown" });
  });

  it("rejects a block that the execution client reports as invalid", async () => {
    const validationError = "invalid merkle root (remote: 1111 local: 2222)";
    const engine: Change = (method, _, recorded) =>
      method === "engine_newPayloadV3" ? { status: "INVALID", validationError } : recorded;
    const verdict = await verdictOn(fjord.payload(17), createCheck({ engine }));
    expect(verdict).toEqual({ kind: "invalid", rule: "execution", reason: validationError });
  });

  it("gives a block that only its builder's client accepts one signature, which is too few", async () => {
    // Base, June 2026: no other node could accept the sequencer's block, and the chain stalled for hours.
    const others: Change = (method, _, recorded) =>
      method === "engine_newPayloadV3" ? { status: "INVALID", validationError: "invalid gas used" } : recorded;
    const checkers = [createCheck(), createCheck({ engine: others }), createCheck({ engine: others })];
    const verdicts = await Promise.all(checkers.map((check) => verdictOn(fjord.payload(17), check)));
    expect(verdicts.map(({ kind }) => kind)).toEqual(["valid", "invalid", "invalid"]);
  });

  it.each(["SYNCING", "ACCEPTED"])("has no verdict while the execution client returns %s", async (status) => {
    const engine: Change = (method, _, recorded) => (method === "engine_newPayloadV3" ? { status } : recorded);
    expect(await verdictOn(fjord.payload(17), createCheck({ engine }))).toMatchObject({ kind: "unknown" });
  });

  it("has no verdict if a node times out, returns an error or garbage, or lacks the parent", async () => {
    const failures: readonly (() => unknown)[] = [
      () => Promise.reject(new RpcUnavailableError("http://node", "any", "timed out after 5000 ms")),
      () => Promise.reject(new RpcRefusedError("any", -38005, "Unsupported fork", undefined)),
      () => "nonsense",
      () => null,
    ];
    for (const failure of failures) {
      expect(await verdictOn(fjord.payload(17), createCheck({ l1: failure }))).toMatchObject({ kind: "unknown" });
      expect(await verdictOn(fjord.payload(17), createCheck({ engine: failure }))).toMatchObject({ kind: "unknown" });
    }
  });

  it("has no verdict when it is aborted", async () => {
    const check = createCheck({ engine: () => Promise.reject(new Error("aborted")) });
    expect(await check.check(parsePayload(fjord.payload(17))!, AbortSignal.abort())).toMatchObject({ kind: "unknown" });
  });

  it("has no verdict at an unknown fork without a reference block, or before Ecotone", async () => {
    const begin = Number(fjord.payload(17).executionPayload.timestamp);
    const check = (rollup: Record<string, unknown>): Promise<Verdict> =>
      verdictOn(fjord.payload(17), createCheck({ rollup }));
    expect(await check({ karst_time: begin + 1 })).toEqual(valid);
    expect(await check({ karst_time: begin })).toMatchObject({ kind: "unknown" });
    expect(await check({ ecotone_time: begin })).toMatchObject({ kind: "unknown" });
  });

  it("fetches an L1 block's receipts only if its bloom filter matches", async () => {
    const asked: string[] = [];
    const l1: Change = (method, _, recorded) => {
      asked.push(method);
      return recorded;
    };
    await verdictOn(fjord.payload(17), createCheck({ l1 }));
    expect(asked).not.toContain("eth_getBlockReceipts");
    await verdictOn(fjord.payload(27), createCheck({ l1 }));
    expect(asked).toContain("eth_getBlockReceipts");
  });
});

function later(timestamp: Hex): Hex {
  return `0x${(Number(timestamp) + 1).toString(16)}`;
}

function swap(list: unknown[], a: number, b: number): void {
  [list[a], list[b]] = [list[b], list[a]];
}
