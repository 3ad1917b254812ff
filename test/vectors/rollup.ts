import { toHex } from "../../src/base/codec/hex.ts";
import { after, type L1Entry } from "../../src/protocol/rollup/input.ts";
import * as Statement from "../../src/protocol/rollup/Statement.ts";
import * as WithoutSequencer from "../../src/protocol/rollup/withoutSequencer.ts";
import * as WithSequencer from "../../src/protocol/rollup/withSequencer.ts";
import { SCENARIOS } from "../protocol/rollup/scenarios.ts";
import { BOND, bytes, cremaBlock, DOMAIN, GENESIS, plain, SEQUENCER, sign, toyBlock, ToyRollup } from "../protocol/rollup/toyRollup.ts";
import type { Vector } from "./vectors.ts";

export function statements(): Vector[] {
  return [0n, 1n, (1n << 64n) - 1n].map((number, counter) => {
    const { hash: blockHash } = toyBlock(number, GENESIS, 0n);
    const digest = Statement.digest({ number, blockHash }, DOMAIN);
    const value = { number, blockHash, signature: sign(SEQUENCER.secret, digest), counter };
    const signed = { domain: { chainId: 31337n, bond: BOND, separator: DOMAIN }, digest: toHex(digest) };
    return { value, encoded: toHex(Statement.encode(value)), ...signed, signer: SEQUENCER.address };
  });
}

/** The input derived for a rollup with a sequencer. The specification describes this example rollup. */
export function withSequencer(): Vector[] {
  return Object.entries(SCENARIOS).map(([name, play]) => {
    const rollup = new ToyRollup();
    const state = WithSequencer.begin(rollup.first.header, GENESIS);
    play(rollup);
    return { name, sequencer: SEQUENCER.address, domain: DOMAIN, state, entries: rollup.entries, steps: rollup.rows };
  });
}

/** Three blocks, with an outage after the first. */
export function withoutSequencer(): Vector[] {
  const entries = [11n, 11n, 12n, 13n, 15n].map((l1Number, i): L1Entry => ({ l1Number, data: bytes(`entry ${i}`) }));
  const l1 = { upTo: 15n, entries };
  const genesis = cremaBlock(undefined, 10n);
  const first = cremaBlock(genesis.header, 11n, [bytes("a"), bytes("b")]);
  const second = cremaBlock(first.header, 12n, [bytes("c")]);
  const third = cremaBlock(second.header, 15n, [bytes("a")]);
  const begun = after(genesis.header);
  const one = WithoutSequencer.apply(begun, first, l1);
  const outage = { blockHash: one.state.blockHash, l1Number: 13n };
  const down = WithoutSequencer.applyOutage(one.state, outage, l1);
  const two = WithoutSequencer.apply(down.state, second, l1);
  const three = WithoutSequencer.apply(two.state, third, l1);
  const row = (applied: Vector, { state, input }: WithoutSequencer.Step): Vector => ({
    ...applied,
    input: input.map((item) => (item.kind === "entry" ? { entry: item.entry.data } : { transaction: item.data })),
    state,
  });
  const steps = [
    row({ block: plain(first) }, one),
    row({ outage }, down),
    row({ block: plain(second) }, two),
    row({ block: plain(third) }, three),
  ];
  return [{ name: "an outage after the first block", state: begun, entries, steps }];
}
