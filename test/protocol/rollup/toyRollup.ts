import { deepStrictEqual } from "node:assert/strict";

import { secp256k1 } from "@noble/curves/secp256k1.js";

import { concatBytes, toHex, type Hex } from "../../../src/base/codec/hex.ts";
import { Writer } from "../../../src/base/codec/writer.ts";
import {
  hashBytes,
  hashFromBytes,
  keccak256,
  keccakHash,
  ZERO_HASH,
  type Hash,
} from "../../../src/base/crypto/hash.ts";
import { recoverAddress } from "../../../src/base/crypto/secp256k1.ts";
import * as Header from "../../../src/protocol/Header.ts";
import type { CremaBlock, L1Entry } from "../../../src/protocol/rollup/input.ts";
import * as Statement from "../../../src/protocol/rollup/Statement.ts";
import * as WithSequencer from "../../../src/protocol/rollup/withSequencer.ts";
import { CommitteeId, Epoch, Height, View } from "../../../src/protocol/scalars.ts";

/**
 * A rollup that is small enough to specify in a few lines, so that the vectors serve other implementations (docs/spec/rollup.md).
 * A block's data is `parent ‖ uint64 number ‖ uint64 l1Number ‖ keccak256(entries) ‖ body`, where `entries` joins the data of its L1
 * entries. Its hash is keccak256(data). It is valid iff number and entries are right and the body does not begin with 0xff. The block
 * of entries that the sequencer left out has the hash keccak256(parent ‖ entries).
 */

const text = new TextEncoder();
export const bytes = (content: string): Uint8Array => text.encode(content);
const SUMMARY_BYTES = 32 + 8 + 8 + 32;
const INVALID = 0xff;
const joined = (entries: readonly L1Entry[]): Uint8Array => concatBytes(...entries.map(({ data }) => data));

export interface Key {
  readonly secret: Uint8Array;
  readonly address: Hex;
}

export function key(seed: string): Key {
  const secret = keccak256(bytes(seed));
  const address = recoverAddress(new Uint8Array(32), sign(secret, new Uint8Array(32)));
  if (address === undefined) throw new Error("a signature of our own is malformed");
  return { secret, address };
}

/** `r ‖ s ‖ v`. */
export function sign(secret: Uint8Array, digest: Uint8Array): Uint8Array {
  const recovered = secp256k1.sign(digest, secret, { prehash: false, format: "recovered" });
  return concatBytes(recovered.subarray(1), Uint8Array.of(27 + (recovered[0] ?? 0)));
}

export const SEQUENCER = key("sequencer");
export const STRANGER = key("stranger");
export const BOND: Hex = "0x5fbdb2315678afecb367f032d93f642f64180aa3";
export const DOMAIN = Statement.domainOf(31337n, BOND);
export const GENESIS = keccakHash(bytes("rollup genesis"));

export interface ToyBlock {
  readonly number: bigint;
  readonly hash: Hash;
  readonly data: Uint8Array;
}

export function toyBlock(
  number: bigint,
  parent: Hash,
  l1Number: bigint,
  { entries = [], body = "" }: { entries?: readonly L1Entry[]; body?: string | Uint8Array } = {},
): ToyBlock {
  const writer = new Writer()
    .fixed(hashBytes(parent), 32)
    .u64(number)
    .u64(l1Number)
    .fixed(keccak256(joined(entries)), 32);
  const data = concatBytes(writer.finish(), typeof body === "string" ? bytes(body) : body);
  return { number, hash: keccakHash(data), data };
}

export function statement(
  { number, hash: blockHash }: Pick<ToyBlock, "number" | "hash">,
  { by = SEQUENCER, counter = 0, domain = DOMAIN } = {},
): Uint8Array {
  const signature = sign(by.secret, Statement.digest({ number, blockHash }, domain));
  return Statement.encode({ number, blockHash, signature, counter });
}

const toyChain = (start: Height): WithSequencer.Chain => ({
  isSigned: Statement.signedBy(SEQUENCER.address.toUpperCase().replace("0X", "0x"), DOMAIN),
  start,
  claimedHash: (data) => (data.length < SUMMARY_BYTES ? undefined : keccakHash(data)),
  summarize: (data) => {
    if (data.length < SUMMARY_BYTES) return undefined;
    const view = new DataView(data.buffer, data.byteOffset);
    return {
      hash: keccakHash(data),
      parent: hashFromBytes(data.slice(0, 32)),
      l1Number: view.getBigUint64(40),
    };
  },
  isValid: ({ number, data, entries }) =>
    new DataView(data.buffer, data.byteOffset).getBigUint64(32) === number &&
    toHex(data.subarray(48, SUMMARY_BYTES)) === keccakHash(joined(entries)) &&
    data[SUMMARY_BYTES] !== INVALID,
  blockOfEntries: (parent, entries) => keccakHash(hashBytes(parent), joined(entries)),
});

/** The next Crema block. Everything that the filter does not read is zero. */
export function cremaBlock(
  parent: Header.Header | undefined,
  l1Number: bigint,
  transactions: readonly Uint8Array[] = [],
): CremaBlock {
  const header: Header.Header = {
    height: Height(parent === undefined ? 100n : parent.height + 1n),
    epoch: Epoch(1n),
    viewNumber: View(1n),
    committee: CommitteeId(1n),
    timestamp: 0n,
    parent: parent === undefined ? ZERO_HASH : Header.hash(parent),
    history: ZERO_HASH,
    payload: ZERO_HASH,
    namespaces: keccakHash(...transactions),
    l1Number,
    l1Hash: ZERO_HASH,
    nextCommittee: CommitteeId(0n),
    proposer: 0,
  };
  return { header, transactions: transactions.map((data) => ({ data })) };
}

/** One row of a vector: the input, its result and the new state. */
export type Row = Readonly<Record<string, unknown>>;

/** The parts of a Crema block that the filter reads. */
export function plain({ header, transactions }: CremaBlock): Row {
  const { height, parent, l1Number } = header;
  return { hash: Header.hash(header), height, parent, l1Number, transactions: transactions.map(({ data }) => data) };
}

/** Drives the filter through a scenario, and checks each step against the expected result. */
export class ToyRollup {
  readonly rows: Row[] = [];
  readonly first = cremaBlock(undefined, 10_000n);
  readonly chain: WithSequencer.Chain;
  state: WithSequencer.State;
  /** The complete list of the rollup's L1 entries. */
  entries: readonly L1Entry[] = [];
  #blocks: CremaBlock[] = [];
  readonly #filter: WithSequencer.Filter;

  constructor(wrap: (chain: WithSequencer.Chain) => WithSequencer.Chain = (chain) => chain) {
    this.chain = wrap(toyChain(this.first.header.height));
    this.#filter = WithSequencer.createFilter(this.chain);
    this.state = WithSequencer.begin(this.first.header, GENESIS);
  }

  get tip(): Header.Header {
    return this.#blocks.at(-1)?.header ?? this.first.header;
  }

  get recent(): readonly CremaBlock[] {
    return this.#blocks.slice(-WithSequencer.DATA_BLOCKS_MAX);
  }

  get l1() {
    return { upTo: 1_000_000n, entries: this.entries };
  }

  /** Builds a child of the head that includes the L1 entries up to `l1Number`. */
  build(
    number: bigint,
    {
      parent,
      l1Number = this.tip.l1Number,
      body,
    }: { parent?: Hash; l1Number?: bigint; body?: string | Uint8Array } = {},
  ): ToyBlock {
    const entries = this.entries.filter((entry) => entry.l1Number > this.state.l1Number && entry.l1Number <= l1Number);
    return toyBlock(number, parent ?? this.state.head, l1Number, { entries, ...(body === undefined ? {} : { body }) });
  }

  /** Applies the next Crema block, which must add exactly these blocks to the rollup. */
  next(transactions: readonly Uint8Array[], expected: readonly Hash[] = [], l1Number = this.tip.l1Number): void {
    const block = cremaBlock(this.tip, l1Number, transactions);
    const step = this.#filter.apply(this.state, this.recent, block, this.l1);
    this.#blocks.push(block);
    this.#record({ block: plain(block) }, step, expected);
  }

  outage(l1Number: bigint, expected: readonly Hash[] = []): void {
    const outage = { blockHash: this.state.blockHash, l1Number };
    this.#record({ outage }, this.#filter.applyOutage(this.state, outage, this.l1), expected);
  }

  /** Returns to the state after an earlier block, as nodes do when an outage begins there. */
  returnTo(state: WithSequencer.State): void {
    this.state = state;
    this.rows.push({ returnTo: state });
    this.#blocks = this.#blocks.filter(({ header }) => header.height <= state.height);
  }

  #record(applied: Row, { state, input }: WithSequencer.Step, expected: readonly Hash[]): void {
    const hashes = input.map(({ hash }) => hash);
    deepStrictEqual(hashes, expected);
    this.state = state;
    this.rows.push({ ...applied, blocks: hashes, state, encodedState: toHex(WithSequencer.encode(state)) });
  }
}
