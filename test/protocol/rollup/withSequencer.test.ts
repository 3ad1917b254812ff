import { Wallet } from "ethers";
import { describe, expect, it } from "vitest";

import { fromHex } from "../../../src/base/codec/hex.ts";
import { DecodeError } from "../../../src/base/codec/reader.ts";
import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { InputError, type InputFault } from "../../../src/protocol/rollup/input.ts";
import * as Statement from "../../../src/protocol/rollup/Statement.ts";
import * as WithSequencer from "../../../src/protocol/rollup/withSequencer.ts";
import { SCENARIOS } from "./scenarios.ts";
import { BOND, bytes, cremaBlock, DOMAIN, statement, STRANGER, ToyRollup } from "./toyRollup.ts";

const faultOf = (run: () => unknown): InputFault | undefined => {
  try {
    run();
  } catch (error) {
    if (error instanceof InputError) return error.fault;
    throw error;
  }
  return undefined;
};

describe("the input of a rollup with a sequencer", () => {
  it.each(Object.entries(SCENARIOS))("%s", (_, play) => {
    const rollup = new ToyRollup();
    play(rollup);
    expect(rollup.rows.length).toBeGreaterThan(0);
  });

  it("ROLLUP-4: an outsider's data is neither parsed nor executed", () => {
    const calls = { hashed: 0, unpacked: 0, executed: [] as Hash[] };
    const rollup = new ToyRollup((chain) => ({
      ...chain,
      claimedHash: (data) => {
        calls.hashed++;
        return chain.claimedHash(data);
      },
      summarize: (data) => {
        calls.unpacked++;
        return chain.summarize(data);
      },
      isValid: (block) => {
        calls.executed.push(block.hash);
        return chain.isValid(block);
      },
    }));
    const bait = rollup.build(1n, { body: "bait" });
    const invalid = rollup.build(1n, { body: Uint8Array.of(0xff) });
    rollup.next([bait.data, invalid.data, statement(bait, { by: STRANGER }), bytes("noise")]);
    for (let counter = 0; counter < 5; counter++) {
      rollup.next([statement(bait, { by: STRANGER, counter }), statement(invalid, { counter })]);
    }
    expect(calls).toEqual({ hashed: 3, unpacked: 1, executed: [invalid.hash] });
  });

  it("ROLLUP-7: the state is small, and can be restored after a restart", () => {
    const rollup = new ToyRollup();
    const one = rollup.build(1n);
    rollup.next([one.data]);
    const stored = WithSequencer.encode(rollup.state);
    expect(stored.length).toBe(88);
    expect(WithSequencer.decode(stored)).toEqual(rollup.state);
    expect(() => WithSequencer.decode(stored.subarray(1))).toThrow(DecodeError);
    expect(() => WithSequencer.decode(new Uint8Array([...stored, 0]))).toThrow(DecodeError);

    const again = WithSequencer.createFilter(rollup.chain);
    const next = cremaBlock(rollup.tip, 10_000n, [statement(one)]);
    const step = again.apply(WithSequencer.decode(stored), rollup.recent, next, rollup.l1);
    expect(step.state.head).toBe(one.hash);
  });

  it("ROLLUP-7: rejects input that does not follow on from the state", () => {
    const rollup = new ToyRollup();
    rollup.next([]);
    rollup.next([]);
    const { state, recent, l1, tip, first } = rollup;
    const filter = WithSequencer.createFilter(rollup.chain);
    const next = cremaBlock(tip, 10_000n);
    const skipped = cremaBlock(next.header, 10_000n);
    expect(faultOf(() => filter.apply(state, recent, next, l1))).toBeUndefined();
    expect(faultOf(() => filter.apply(state, recent, skipped, l1))?.code).toBe("not-the-next-block");
    expect(faultOf(() => filter.apply(state, recent.slice(1), next, l1))).toEqual({
      code: "blocks-missing",
      given: 1,
      required: 2,
    });
    const other = [cremaBlock(first.header, 10_001n), ...recent.slice(1)];
    expect(faultOf(() => filter.apply(state, other, next, l1))?.code).toBe("blocks-missing");
    const elsewhere = { blockHash: next.header.parent, l1Number: 10_001n };
    expect(faultOf(() => filter.applyOutage(state, elsewhere, l1))).toBeUndefined();
    expect(faultOf(() => filter.applyOutage(WithSequencer.begin(first.header, state.head), elsewhere, l1))?.code).toBe(
      "outage-elsewhere",
    );
    expect(faultOf(() => filter.applyOutage(state, elsewhere, { upTo: 10_000n, entries: [] }))).toEqual({
      code: "l1-not-read",
      required: 10_001n,
      upTo: 10_000n,
    });
  });
});

describe("statements", () => {
  it("ROLLUP-3: are 109 bytes long, and no other length decodes", () => {
    const value = { number: 5n, hash: keccakHash(bytes("block")) };
    const encoded = statement(value, { counter: 7 });
    expect(encoded.length).toBe(109);
    const decoded = Statement.decode(encoded);
    expect(decoded).toMatchObject({ number: 5n, blockHash: value.hash, counter: 7 });
    expect(decoded && Statement.encode(decoded)).toEqual(encoded);
    expect(Statement.decode(encoded.subarray(1))).toBeUndefined();
  });

  it("INPUT-1: can be signed by any wallet, in the format that `SequencerBond` expects", async () => {
    const wallet = new Wallet(`0x${"42".repeat(32)}`);
    const domain = { name: "Crema", version: "1", chainId: 31337n, verifyingContract: BOND };
    const types = { L2Block: [...Statement.STRUCT.members] };
    for (const number of [0n, 7n, (1n << 64n) - 1n]) {
      const blockHash = keccakHash(bytes(`block ${String(number)}`));
      const signature = fromHex(await wallet.signTypedData(domain, types, { number, hash: blockHash }));
      const signed = { number, blockHash, signature, counter: 0 };
      expect(Statement.signer(signed, DOMAIN)).toBe(wallet.address.toLowerCase());
    }
  });

  it("ROLLUP-4: a malformed signature has no signer", () => {
    const encoded = statement({ number: 5n, hash: keccakHash(bytes("block")) });
    for (const [place, value] of [
      [104, 0],
      [104, 29],
      [40, 0xff],
      [72, 0xff],
    ] as const) {
      const changed = encoded.slice();
      changed[place] = value;
      if (place !== 104) changed.fill(value, place, place + 32);
      expect(Statement.signer(Statement.decode(changed)!, DOMAIN)).toBeUndefined();
    }
  });
});
