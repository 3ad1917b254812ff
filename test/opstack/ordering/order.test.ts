import { Transaction } from "ethers";
import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { concatBytes, fromHex, toHex } from "../../../src/base/codec/hex.ts";
import {
  BLOCK_BYTES_MAX,
  checkOrder,
  fill,
  FRESH_MS,
  gasShare,
  inOrder,
  WAIT_MS,
  type Accounts,
  type Candidate,
  type OrderCheckInput,
} from "../../../src/opstack/ordering/order.ts";
import { highestCost, type Terms } from "../../../src/opstack/ordering/terms.ts";
import {
  readUserTransaction,
  repeated,
  USER_TRANSACTION_BYTES_MAX,
} from "../../../src/opstack/ordering/userTransaction.ts";
import { candidate, CHAIN_ID, GWEI, signed, terms } from "./candidates.ts";

const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const ETHER = 10n ** 18n;
const rich = (...senders: string[]): Accounts =>
  new Map(senders.map((sender) => [sender, { nonce: 0n, balance: ETHER }]));
const [alice, bob] = ["0xa11ce", "0xb0b"];

describe("ORDER-1: transaction eligibility", () => {
  const read = async (changes: Parameters<typeof signed>[0]) =>
    readUserTransaction(fromHex(await signed(changes)), CHAIN_ID);

  it("accepts the supported transaction types, plain or repeated", async () => {
    for (const type of [0, 1, 2]) expect(await read({ type }), `type ${String(type)}`).toBeDefined();
    const bytes = fromHex(await signed());
    const plain = readUserTransaction(bytes, CHAIN_ID);
    expect(plain).toMatchObject({ nonce: 0n, gasLimit: 21_000n, maxFee: 2n * GWEI, value: 1n });
    expect(readUserTransaction(repeated(bytes, 7), CHAIN_ID)).toEqual(plain);
  });

  it("parses transactions signed by ethers", async () => {
    const address = `0x${"77".repeat(20)}`;
    const keys = [`0x${"01".repeat(32)}`, `0x${"02".repeat(32)}`];
    const some: Parameters<typeof signed>[0][] = [
      { type: 0, nonce: 300, value: 10n ** 20n, data: "0x00ff", gasLimit: 30_000n },
      { type: 1, accessList: [{ address, storageKeys: keys }], gasLimit: 50_000n },
      { type: 2, accessList: [{ address, storageKeys: [] }], gasLimit: 60_000n, to: null, data: "0x60" },
      { type: 2, data: `0x${"ab".repeat(70_000)}`, gasLimit: 5_000_000n },
    ];
    for (const changes of some) {
      const raw = await signed(changes);
      const expected = Transaction.from(raw);
      const found = readUserTransaction(fromHex(raw), CHAIN_ID);
      expect(found).toMatchObject({
        hash: expected.hash,
        digest: expected.unsignedHash,
        bytes: raw,
        nonce: BigInt(expected.nonce),
        gasLimit: expected.gasLimit,
        value: expected.value,
        maxFee: 2n * GWEI,
        signature: {
          r: BigInt(expected.signature!.r),
          s: BigInt(expected.signature!.s),
          parity: BigInt(expected.signature!.yParity),
        },
      });
    }
  });

  it("skips transactions that no execution client would execute", async () => {
    const wrong: Parameters<typeof signed>[0][] = [
      { chainId: 1n },
      { gasLimit: 20_999n },
      { data: "0x01", gasLimit: 21_015n },
      { to: null, data: `0x${"00".repeat(49_153)}`, gasLimit: 10_000_000n },
    ];
    for (const changes of wrong) expect(await read(changes)).toBeUndefined();
    const bytes = fromHex(await signed());
    // Signatures are malleable, and Ethereum accepts only the form with the low `s`.
    const s = BigInt(toHex(bytes.subarray(-32)));
    const twin = fromHex(`0x${(CURVE_ORDER - s).toString(16).padStart(64, "0")}`);
    expect(readUserTransaction(concatBytes(bytes.subarray(0, -32), twin), CHAIN_ID)).toBeUndefined();
    expect(readUserTransaction(bytes.subarray(1), CHAIN_ID)).toBeUndefined();
    expect(readUserTransaction(Uint8Array.of(...bytes, 0), CHAIN_ID)).toBeUndefined();
    expect(readUserTransaction(new Uint8Array(0), CHAIN_ID)).toBeUndefined();
  });

  it("has the same size limit as geth", async () => {
    const withData = async (length: number) =>
      fromHex(await signed({ data: `0x${"00".repeat(length)}`, gasLimit: 10_000_000n }));
    const overhead = (await withData(130_000)).length - 130_000;
    const longest = await withData(USER_TRANSACTION_BYTES_MAX - overhead);
    expect(longest).toHaveLength(USER_TRANSACTION_BYTES_MAX);
    expect(readUserTransaction(longest, CHAIN_ID)).toBeDefined();
    const longer = await withData(USER_TRANSACTION_BYTES_MAX - overhead + 1);
    expect(readUserTransaction(longer, CHAIN_ID)).toBeUndefined();
  });

  it("lasts for a minute, and requires enough gas, fee and balance", () => {
    const left = [
      candidate(alice, 0, { ageMs: Number(WAIT_MS) + 1 }),
      candidate(alice, 0, { maxFee: GWEI - 1n }),
      candidate(alice, 0, { gasLimit: gasShare(terms.gasLimit) + 1n }),
      candidate(alice, 0, { value: ETHER }),
      candidate(bob, 0),
    ];
    const right = [
      candidate(alice, 0, { ageMs: Number(WAIT_MS), maxFee: GWEI, gasLimit: gasShare(terms.gasLimit) }),
      candidate(alice, 1, { value: ETHER / 2n }),
    ];
    expect([...inOrder([...left, ...right], rich(alice), terms)]).toEqual(right);
  });

  it("defers a transaction to the next block if its sender has a deposit in this one", () => {
    const all = [candidate(alice, 0), candidate(bob, 0)];
    const withDeposit = { ...terms, depositors: new Set([alice]) };
    expect([...inOrder(all, rich(alice, bob), withDeposit)]).toEqual(all.slice(1));
  });

  it("requires ether for the L1 data fee and, since Isthmus, the operator fee", () => {
    const l1 = { ...terms.l1, baseFee: 10n * GWEI, config: { baseFeeScalar: 1_000_000n } };
    const first = candidate(alice, 0);
    const gas = 21_000n * 2n * GWEI;
    // 111 bytes at 16 gas each.
    expect(highestCost({ ...terms, l1 }, first)).toBe(gas + 111n * 160n * GWEI);
    const config = { operatorFeeScalar: 1_000_000n, operatorFeeConstant: 5n };
    expect(highestCost({ ...terms, l1: { ...terms.l1, config } }, first)).toBe(gas + 21_000n + 5n);
    const isthmus = { ...terms, l1: { ...terms.l1, config } };
    expect([...inOrder([candidate(alice, 0, { floorGas: 21_001n })], rich(alice), isthmus)]).toEqual([]);
  });
});

/** A naive reference implementation of the rule in the specification. */
function byTheRule(candidates: readonly Candidate[], accounts: Accounts, at: Terms): readonly Candidate[] {
  const taken: Candidate[] = [];
  for (;;) {
    const next = candidates.find((each) => {
      const before = taken.filter(({ sender }) => sender === each.sender);
      const { nonce, balance } = accounts.get(each.sender) ?? { nonce: 0n, balance: 0n };
      const spent = [...before, each].reduce((sum, one) => sum + highestCost(at, one), 0n);
      return each.nonce === nonce + BigInt(before.length) && spent <= balance && each.maxFee >= at.baseFee;
    });
    if (next === undefined) return taken;
    taken.push(next);
  }
}

const senders = ["0x01", "0x02", "0x03"];
/** Few nonces and values, so that transactions conflict with, replace and wait for each other. */
const someCandidates = fc
  .array(
    fc.record({
      sender: fc.constantFrom(...senders),
      nonce: fc.nat(5),
      value: fc.constantFrom(0n, ETHER / 3n),
      maxFee: fc.constantFrom(GWEI / 2n, GWEI),
      pauseMs: fc.nat(500),
    }),
    { maxLength: 30 },
  )
  .map((all) => {
    let ageMs = 8_000;
    return all.map(({ sender, nonce, value, maxFee, pauseMs }) => {
      ageMs -= pauseMs < 250 ? 0 : pauseMs;
      return candidate(sender, nonce, { value, maxFee, ageMs });
    });
  });
const accounts: Accounts = new Map(senders.map((sender, index) => [sender, { nonce: BigInt(index), balance: ETHER }]));

describe("ORDER-2: the next transaction is the first one that can be executed", () => {
  it("places a transaction with a future nonce directly after its predecessor", () => {
    const [second, other, first, last] = [
      candidate(alice, 1),
      candidate(bob, 0),
      candidate(alice, 0),
      candidate(bob, 1),
    ];
    expect([...inOrder([second, other, first, last], rich(alice, bob), terms)]).toEqual([other, first, second, last]);
  });

  it("picks the first executable one of two transactions with the same nonce", () => {
    const [cheap, other, better] = [candidate(alice, 0, { maxFee: 1n }), candidate(alice, 0), candidate(alice, 0)];
    expect([...inOrder([cheap, other, better], rich(alice), terms)]).toEqual([other]);
  });

  it("matches the reference implementation for any namespace", () => {
    fc.assert(
      fc.property(someCandidates, (candidates) => {
        expect([...inOrder(candidates, accounts, terms)]).toEqual(byTheRule(candidates, accounts, terms));
      }),
    );
  });
});

/** The input of the order check for a checker that has read the whole namespace. */
function questionOf(
  taken: readonly Candidate[],
  candidates: readonly Candidate[],
  changes: Partial<OrderCheckInput> = {},
) {
  return {
    terms: { ...terms, gasUsed: terms.gasUsed + 21_000n * BigInt(taken.length) },
    transactions: taken.map(({ bytes }) => bytes),
    mayBeEmpty: false,
    candidates,
    readToMs: terms.timestamp * 1_000n,
    accounts,
    ...changes,
  };
}

describe("ORDER-3: a block ends when nothing is left or nothing more fits", () => {
  it("omits only transactions that do not fit", () => {
    const all = [candidate(alice, 0), candidate(alice, 1, { gasLimit: 10_000_000n })];
    const full = { ...terms, gasUsed: 20_000_001n };
    const question = questionOf(all.slice(0, 1), all, { accounts: rich(alice), terms: full });
    expect(checkOrder(question)).toEqual({ kind: "valid" });
    expect(checkOrder({ ...question, terms: { ...full, gasUsed: 20_000_000n } })).toMatchObject({ rule: "ORDER-3" });
  });

  it("limits the total size of user transactions", () => {
    const bytes = (index: number): `0x${string}` => `0x02${index.toString(16).padStart(131_070, "0")}`;
    const all = Array.from({ length: 10 }, (_, index) => candidate(alice, index, { bytes: bytes(index) }));
    const taken = fill(inOrder(all, rich(alice), terms), terms);
    expect(taken).toHaveLength(BLOCK_BYTES_MAX / 65_536);
    const check = (count: number) => checkOrder(questionOf(all.slice(0, count), all, { accounts: rich(alice) }));
    expect(check(taken.length)).toEqual({ kind: "valid" });
    expect(check(taken.length + 1)).toMatchObject({ rule: "ORDER-3" });
    expect(check(taken.length - 1)).toMatchObject({ rule: "ORDER-3" });
  });

  it("allows a deposit-only block when derivation requires one", () => {
    const all = [candidate(alice, 0)];
    const question = questionOf([], all, { accounts: rich(alice) });
    expect(checkOrder(question)).toMatchObject({ kind: "invalid", rule: "ORDER-3" });
    expect(checkOrder({ ...question, mayBeEmpty: true })).toEqual({ kind: "valid" });
  });
});

describe("ORDER-4: a block includes every transaction older than a second", () => {
  it("accepts any block from a builder that has read less than the checker", () => {
    fc.assert(
      fc.property(someCandidates, fc.nat(30), (candidates, place) => {
        // The builder has read whole Crema blocks, at least up to a second before the block.
        const height = candidates[place]?.height ?? 0n;
        const read = candidates.filter(
          (each) => each.height <= height || each.timestampMs <= terms.timestamp * 1_000n - FRESH_MS,
        );
        const taken = fill(inOrder(read, accounts, terms), terms);
        expect(checkOrder(questionOf(taken, candidates))).toEqual({ kind: "valid" });
      }),
      { numRuns: 300 },
    );
  });

  it("rejects a block that omits, adds or swaps a transaction", () => {
    const all = [
      candidate(alice, 0),
      candidate(bob, 0),
      candidate(alice, 1, { ageMs: 500 }),
      candidate(bob, 1, { ageMs: 500 }),
    ];
    const check = (...places: number[]) =>
      checkOrder(
        questionOf(
          places.flatMap((place) => all[place] ?? []),
          all,
          { accounts: rich(alice, bob) },
        ),
      ).kind;
    expect([check(0, 1), check(0, 1, 2, 3)]).toEqual(["valid", "valid"]);
    const wrong = [
      check(),
      check(0),
      check(1),
      check(1, 0),
      check(0, 1, 2),
      check(0, 1, 3),
      check(0, 1, 3, 2),
      check(0, 0, 1),
    ];
    expect(new Set(wrong)).toEqual(new Set(["invalid"]));
  });

  it("waits if the checker has not read as far as the block", () => {
    const all = [candidate(alice, 0)];
    const question = questionOf(all, all, { accounts: rich(alice) });
    expect(checkOrder({ ...question, candidates: [] })).toMatchObject({ kind: "unknown" });
    const readToMs = terms.timestamp * 1_000n - FRESH_MS;
    expect(checkOrder({ ...question, readToMs })).toMatchObject({ kind: "unknown" });
    expect(checkOrder({ ...question, readToMs: readToMs + 1n })).toEqual({ kind: "valid" });
  });
});
