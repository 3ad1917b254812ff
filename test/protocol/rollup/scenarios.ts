import { concatBytes } from "../../../src/base/codec/hex.ts";
import * as Statement from "../../../src/protocol/rollup/Statement.ts";
import { DATA_BLOCKS_MAX, ENTRY_DELAY } from "../../../src/protocol/rollup/withSequencer.ts";
import {
  BOND,
  bytes,
  DOMAIN,
  SEQUENCER,
  sign,
  statement,
  STRANGER,
  toyBlock,
  type ToyBlock,
  type ToyRollup,
} from "./toyRollup.ts";

/**
 * Attacks that a leader, a sequencer or an outsider can try on a rollup with a sequencer. Each scenario lists the
 * blocks expected from every step. The tests run the scenarios, and the vectors record them.
 */
export const SCENARIOS: Readonly<Record<string, (rollup: ToyRollup) => void>> = {
  "ROLLUP-3: a block is accepted once its data and then its statement are confirmed": (rollup) => {
    const one = rollup.build(1n);
    rollup.next([one.data]);
    rollup.next([statement(one)], [one.hash]);
    const two = rollup.build(2n);
    const three = rollup.build(7n, { parent: two.hash });
    rollup.next([two.data, three.data, statement(two), statement(three)], [two.hash, three.hash]);
  },
  "ROLLUP-3: a statement that precedes its data is ignored, but anyone can resubmit it": (rollup) => {
    const one = rollup.build(1n);
    rollup.next([statement(one), one.data]);
    rollup.next([]);
    rollup.next([statement(one, { counter: 1 })], [one.hash]);
  },
  "ROLLUP-3: padded data and padded statements are ignored": (rollup) => {
    const one = rollup.build(1n);
    rollup.next([concatBytes(one.data, new Uint8Array(1)), statement(one)]);
    rollup.next([one.data, concatBytes(statement(one), new Uint8Array(1))]);
    rollup.next([statement(one).subarray(0, Statement.BYTES - 1)]);
    rollup.next([statement(one)], [one.hash]);
  },
  "ROLLUP-3: data expires after 64 Crema blocks, and must then be resubmitted": (rollup) => {
    const [one, late] = [rollup.build(1n), rollup.build(1n, { body: "late" })];
    rollup.next([late.data]);
    rollup.next([one.data]);
    for (let i = 1; i < DATA_BLOCKS_MAX; i++) rollup.next([]);
    rollup.next([statement(late), statement(one)], [one.hash]);
  },
  "ROLLUP-3: a block that is confirmed before its parent waits for it": (rollup) => {
    const one = rollup.build(1n);
    const two = rollup.build(2n, { parent: one.hash });
    rollup.next([two.data, one.data, statement(two), statement(one)], [one.hash]);
    rollup.next([statement(two, { counter: 1 })], [two.hash]);
  },
  "ROLLUP-3: a block's L1 number never passes Crema's anchor, and never decreases": (rollup) => {
    const early = rollup.build(1n, { l1Number: 10_001n });
    rollup.next([early.data, statement(early)]);
    rollup.next([statement(early, { counter: 1 })], [early.hash], 10_001n);
    const back = rollup.build(2n, { l1Number: 10_000n });
    rollup.next([back.data, statement(back)]);
  },
  "ROLLUP-5: the first of two blocks with the same number wins": (rollup) => {
    const [one, other] = [rollup.build(1n), rollup.build(1n, { body: "other" })];
    rollup.next([one.data, other.data, statement(other), statement(one)], [other.hash]);
    rollup.next([statement(one, { counter: 1 })]);
  },
  "ROLLUP-5: a leader's replays have no effect": (rollup) => {
    const one = rollup.build(1n);
    const two = rollup.build(2n, { parent: one.hash });
    const all = [one.data, statement(one), two.data, statement(two)];
    rollup.next(all, [one.hash, two.hash]);
    rollup.next(all);
  },
  "ROLLUP-4: a block needs the sequencer's signature under this rollup's domain": (rollup) => {
    const one = rollup.build(1n);
    const foreign = Statement.domainOf(1n, BOND);
    const moved = concatBytes(statement(one).subarray(0, 7), Uint8Array.of(2), statement(one).subarray(8));
    rollup.next([one.data, statement(one, { by: STRANGER }), statement(one, { domain: foreign }), moved]);
    rollup.next([malleated(one)]);
    rollup.next([statement(one)], [one.hash]);
  },
  "ROLLUP-4: an invalid block uses up its number": (rollup) => {
    const wrong = rollup.build(1n, { body: "" });
    const invalid = toyBlock(2n, rollup.state.head, 10_000n, { body: Uint8Array.of(0xff) });
    rollup.next([wrong.data, invalid.data, statement(invalid), statement(wrong)]);
    const three = rollup.build(3n);
    rollup.next([three.data, statement(three)], [three.hash]);
  },
  "ROLLUP-6: the sequencer's blocks contain the L1 entries, all of them and in order": (rollup) => {
    const [first, second] = [entry(10_001n, "first"), entry(10_001n, "second")];
    rollup.entries = [entry(10_000n, "before the rollup began"), first, second];
    const swapped = toyBlock(1n, rollup.state.head, 10_001n, { entries: [second, first] });
    const without = toyBlock(2n, rollup.state.head, 10_001n);
    const right = toyBlock(3n, rollup.state.head, 10_001n, { entries: [first, second] });
    const all = [swapped, without, right].flatMap((block) => [block.data, statement(block)]);
    rollup.next(all, [right.hash], 10_002n);
    const next = rollup.build(4n, { l1Number: 10_002n });
    rollup.next([next.data, statement(next)], [next.hash]);
  },
  "ROLLUP-6: entries that the sequencer omits for a day are force-included": (rollup) => {
    rollup.entries = [entry(10_001n, "deposit"), entry(10_001n, "forced"), entry(10_002n, "later")];
    const { chain, state } = rollup;
    const one = rollup.build(1n, { l1Number: 10_000n });
    const two = toyBlock(2n, one.hash, 10_000n);
    rollup.next([one.data, statement(one), two.data], [one.hash], 10_000n + ENTRY_DELAY);
    const forced = chain.blockOfEntries(one.hash, rollup.entries.slice(0, 2));
    // The block that the sequencer had already signed no longer fits, so it continues with a higher number.
    rollup.next([statement(two)], [forced], 10_001n + ENTRY_DELAY);
    const three = rollup.build(3n, { l1Number: 10_002n });
    rollup.next([three.data, statement(three)], [three.hash]);
    rollup.next([], [], 20_000n + state.l1Number);
  },
  "ROLLUP-2: during an outage, entries directly follow the recorded block, and are included once": (rollup) => {
    const one = rollup.build(1n);
    rollup.next([one.data, statement(one)], [one.hash]);
    const posted = rollup.state;
    // Confirmed, but never posted to L1.
    const lost = rollup.build(2n);
    rollup.next([lost.data, statement(lost)], [lost.hash]);

    rollup.returnTo(posted);
    rollup.entries = [entry(10_500n, "deposit"), entry(17_500n, "forced"), entry(18_000n, "exit")];
    const [first, second, third] = rollup.entries.map((each) => [each]);
    const firstHash = rollup.chain.blockOfEntries(one.hash, first ?? []);
    const secondHash = rollup.chain.blockOfEntries(firstHash, second ?? []);
    const thirdHash = rollup.chain.blockOfEntries(secondHash, third ?? []);
    rollup.outage(17_900n, [firstHash, secondHash]);
    rollup.outage(18_100n, [thirdHash]);
    rollup.next([lost.data, statement(lost)]);
    // The sequencer continues, though no header covers the entries yet.
    const three = rollup.build(3n, { l1Number: 18_000n });
    rollup.next([three.data, statement(three)], [three.hash]);
    rollup.next([], [], 40_000n);
  },
};

const entry = (l1Number: bigint, data: string) => ({ l1Number, data: bytes(data) });

/** The same signature with the other s, which Ethereum's contracts refuse. */
function malleated({ number, hash }: ToyBlock): Uint8Array {
  const order = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
  const signature = sign(SEQUENCER.secret, Statement.digest({ number, blockHash: hash }, DOMAIN));
  const s = BigInt(`0x${Buffer.from(signature.subarray(32, 64)).toString("hex")}`);
  const high = Buffer.from((order - s).toString(16).padStart(64, "0"), "hex");
  const v = signature[64] === 27 ? 28 : 27;
  const other = concatBytes(signature.subarray(0, 32), high, Uint8Array.of(v));
  return Statement.encode({ number, blockHash: hash, signature: other, counter: 0 });
}
