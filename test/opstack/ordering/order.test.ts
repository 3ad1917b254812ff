import { concat, encodeRlp, hashAuthorization, keccak256, toBeHex, Transaction } from "ethers";
import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { concatBytes, fromHex, toHex } from "../../../src/base/codec/hex.ts";
import {
  costOf,
  gasShare,
  inOrder,
  WAIT_MS,
  type Accounts,
  type Candidate,
} from "../../../src/opstack/ordering/order.ts";
import type { Terms } from "../../../src/opstack/ordering/terms.ts";
import {
  authorizationsIn,
  readUserTransaction,
  repeated,
  USER_TRANSACTION_BYTES_MAX,
} from "../../../src/opstack/ordering/userTransaction.ts";
import {
  addressOf,
  candidate,
  CHAIN_ID,
  ETHER,
  GWEI,
  rich,
  signed,
  terms,
  wallet,
  type Changes,
} from "./candidates.ts";
import { l1Attributes } from "./clients.ts";

const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const [alice, bob] = [addressOf(1), addressOf(2)];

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

  it("reads a delegation, and who signed it", async () => {
    const authorization = wallet.authorizeSync({ address: bob, chainId: CHAIN_ID, nonce: 3 });
    const raw = await signed({ type: 4, gasLimit: 60_000n, authorizationList: [authorization] });
    const found = readUserTransaction(fromHex(raw), CHAIN_ID);
    expect(found).toMatchObject({ digest: Transaction.from(raw).unsignedHash, callBytes: undefined });
    expect(authorizationsIn(found!)).toMatchObject([
      { digest: hashAuthorization(authorization), signature: { r: BigInt(authorization.signature.r) } },
    ]);
    expect(authorizationsIn((await read({}))!)).toEqual([]);
  });

  it("reads a type of a later fork, but never a blob, a refund or a deposit", () => {
    const ofType = (type: number) => {
      const fields = [toBeHex(CHAIN_ID), "0x05", "0x01", "0x02", "0x5208", bob, "0x", "0x", [], "0x1234", ["0x56"]];
      const unsigned = concat([toBeHex(type), encodeRlp(fields)]);
      const bytes = concat([toBeHex(type), encodeRlp([...fields, "0x01", "0x11", "0x22"])]);
      return { digest: keccak256(unsigned), found: readUserTransaction(fromHex(bytes), CHAIN_ID) };
    };
    const { digest, found } = ofType(0x09);
    expect(found).toMatchObject({ digest, nonce: 5n, gasLimit: 21_000n, maxFee: 2n, callBytes: undefined });
    for (const type of [0x03, 0x7d, 0x7e]) expect(ofType(type).found).toBeUndefined();
    expect(readUserTransaction(fromHex(l1Attributes()), CHAIN_ID)).toBeUndefined();
  });

  it("leaves the gas that a transaction needs to the execution client", async () => {
    expect(await read({ gasLimit: 1n, data: "0x0102" })).toMatchObject({ gasLimit: 1n, callBytes: 2 });
    expect(await read({ gasLimit: 0n })).toBeUndefined();
  });

  it("skips what is malformed or meant for another chain", async () => {
    expect(await read({ chainId: 1n })).toBeUndefined();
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

  it("lasts for a minute, and requires enough fee and balance, and at most half of the gas", () => {
    const isReady = (changes: Changes) => [...inOrder([candidate(alice, 0, changes)], rich(alice), terms)].length === 1;
    const [share, cost] = [gasShare(terms.gasLimit), 21_000n * 2n * GWEI];
    const atLimits = [{ ageMs: Number(WAIT_MS) }, { gasLimit: share }, { maxFee: GWEI }, { value: ETHER - cost }];
    const beyond = [
      { ageMs: Number(WAIT_MS) + 1 },
      { gasLimit: share + 1n },
      { maxFee: GWEI - 1n },
      { value: ETHER - cost + 1n },
    ];
    expect([atLimits.every(isReady), beyond.some(isReady)]).toEqual([true, false]);
  });

  it("defers a transaction to the next block if its sender has a deposit in this one", () => {
    const all = [candidate(alice, 0), candidate(bob, 0)];
    expect([...inOrder(all, rich(alice, bob), { ...terms, depositors: new Set([alice]) })]).toEqual(all.slice(1));
  });
});

/** A naive reference implementation of the rule in the specification. */
function byTheRule(candidates: readonly Candidate[], accounts: Accounts, at: Terms): readonly Candidate[] {
  const taken: Candidate[] = [];
  for (;;) {
    const next = candidates.find((each) => {
      const before = taken.filter(({ sender }) => sender === each.sender);
      const { nonce, balance } = accounts.get(each.sender) ?? { nonce: 0n, balance: 0n };
      const spent = [...before, each].reduce((sum, one) => sum + costOf(one), 0n);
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
const accounts: Accounts = new Map(
  senders.map((sender, index) => [sender, { nonce: BigInt(index), balance: ETHER, hasCode: false }]),
);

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
