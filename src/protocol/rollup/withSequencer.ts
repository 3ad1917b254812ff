import { decodeAll } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import * as Header from "../Header.ts";
import type { Height } from "../scalars.ts";
import {
  after,
  entriesBetween,
  InputError,
  later,
  readPosition,
  requireAt,
  requireNext,
  writePosition,
  type CremaBlock,
  type L1Entries,
  type L1Entry,
  type Outage,
  type Position,
} from "./input.ts";
import * as Statement from "./Statement.ts";

/**
 * Derives the input of a rollup whose sequencer signs blocks. Anyone can write to the namespace, so a block is accepted
 * only if the sequencer's statement names it, and only the first valid block with each number is accepted. All nodes
 * skip the same data, so padded, late or withheld data changes nothing.
 *
 * The sequencer's blocks contain the L1 entries. Entries that it omits for a day are force-included.
 */

/** A block's data must be in one transaction, at most this many Crema blocks before the statement. */
export const DATA_BLOCKS_MAX = 64;
/** One day in L1 blocks. After this delay, an entry that the sequencer omitted is force-included. */
export const ENTRY_DELAY = 7_200n;

/** What the filter needs to know about a block before it is executed. */
export interface BlockSummary {
  readonly hash: Hash;
  readonly parent: Hash;
  /** The block and its ancestors contain all L1 entries up to this L1 block. */
  readonly l1Number: bigint;
}

export interface SignedBlock {
  readonly number: bigint;
  readonly hash: Hash;
  readonly parent: Hash;
  readonly data: Uint8Array;
  /** The entries that the block must contain, in this order. */
  readonly entries: readonly L1Entry[];
}

/** The rollup's own rules. Every function must be pure, and must not throw on any input. */
export interface Chain {
  /**
   * Returns whether the sequencer signed a statement. `Statement.signedBy` creates such a function. An attacker can
   * trigger one call per 109 bytes, so a node that must withstand floods should use a native library here.
   */
  readonly isSigned: (statement: Statement.Statement) => boolean;
  /** Data in Crema blocks up to this height is ignored. */
  readonly start: Height;
  /**
   * The hash of the block that the data claims to be. This runs once for every transaction of the namespace, so it should cost no
   * more than hashing. It is not trusted.
   */
  readonly claimedHash: (data: Uint8Array) => Hash | undefined;
  /**
   * Reads a block's summary from its data, and verifies the hash. It must reject anything but a complete block, or a
   * corrupted copy could replace the real one. It is called only for blocks that the sequencer signed.
   */
  readonly summarize: (data: Uint8Array) => BlockSummary | undefined;
  /** Whether the block is valid after its parent, with this number and exactly these entries. Called only for signed blocks. */
  readonly isValid: (block: SignedBlock) => boolean;
  /** Hash of the block that contains only the entries of one L1 block that the sequencer left out. */
  readonly blockOfEntries: (parent: Hash, entries: readonly L1Entry[]) => Hash;
}

export interface State extends Position {
  /** The highest block number consumed so far. */
  readonly number: bigint;
  /** Hash of the rollup's last block. */
  readonly head: Hash;
}

export type Item =
  | ({ readonly kind: "signed" } & SignedBlock)
  /** A block of entries that the sequencer left out. */
  | { readonly kind: "entries"; readonly hash: Hash; readonly parent: Hash; readonly entries: readonly L1Entry[] };

export interface Step {
  readonly state: State;
  /** The rollup's next blocks. */
  readonly input: readonly Item[];
}

export interface Filter {
  /**
   * Applies the next Crema block. Throws `InputError` for any other block.
   *
   * @param recent The preceding `DATA_BLOCKS_MAX` blocks, or all since the rollup's start if there are fewer.
   */
  readonly apply: (state: State, recent: readonly CremaBlock[], block: CremaBlock, l1: L1Entries) => Step;
  /** Applies the entries that an outage adds. Throws `InputError` unless the outage directly follows the last block. */
  readonly applyOutage: (state: State, outage: Outage, l1: L1Entries) => Step;
}

/** The state in which a rollup begins: directly after a Crema block, with the rollup's genesis as head. */
export function begin(header: Header.Header, genesis: Hash): State {
  return { ...after(header), number: 0n, head: genesis };
}

export function encode(state: State): Uint8Array {
  const writer = new Writer();
  writePosition(writer, state);
  return writer.u64(state.number).fixed(hashBytes(state.head), 32).finish();
}

/** Throws `DecodeError` on anything but one canonical encoding. */
export function decode(bytes: Uint8Array): State {
  return decodeAll(bytes, (reader) => ({
    ...readPosition(reader),
    number: reader.u64(),
    head: hashFromBytes(reader.fixed(32)),
  }));
}

/** The filter of one rollup. It caches what it has read from each Crema block, and has no other state. */
export function createFilter(chain: Chain): Filter {
  const find = createFinder(chain);
  return {
    apply: (before, recent, block, l1) => {
      const { header, transactions } = block;
      requireNext(before, header);
      requireRecent(before, recent, chain.start);
      const overdue = applyEntries(chain, before, header.l1Number - ENTRY_DELAY, l1);
      let state: State = { ...overdue.state, height: header.height, blockHash: Header.hash(header) };
      const input = [...overdue.input];
      for (const [place, { data }] of transactions.entries()) {
        const statement = Statement.decode(data);
        if (statement === undefined || statement.number <= state.number) continue;
        const copies = find(statement.blockHash, recent, block, place);
        if (copies.length === 0 || !chain.isSigned(statement)) continue;
        const found = firstWhole(copies, statement.blockHash);
        if (found === undefined) continue;
        const step = applyStatement(chain, state, statement, found, header, l1);
        state = step.state;
        input.push(...step.input);
      }
      return { state, input };
    },
    applyOutage: (state, outage, l1) => {
      requireAt(state, outage);
      return applyEntries(chain, state, outage.l1Number, l1);
    },
  };
}

/** A transaction that claims to be the data of some block. */
interface Claim {
  readonly data: Uint8Array;
  readonly place: number;
  /** Parses the data lazily, once. */
  readonly summary: () => BlockSummary | undefined;
}

type Find = (hash: Hash, recent: readonly CremaBlock[], block: CremaBlock, place: number) => readonly Claim[];

/** Finds candidates for a rollup block's data, in the `recent` Crema blocks and before `place` in `block`. */
function createFinder({ claimedHash, summarize }: Chain): Find {
  const indexes = new WeakMap<CremaBlock, ReadonlyMap<Hash, readonly Claim[]>>();

  function indexOf(block: CremaBlock): ReadonlyMap<Hash, readonly Claim[]> {
    const known = indexes.get(block);
    if (known !== undefined) return known;
    const index = new Map<Hash, Claim[]>();
    for (const [place, { data }] of block.transactions.entries()) {
      const hash = data.length === Statement.BYTES ? undefined : claimedHash(data);
      if (hash === undefined) continue;
      const claims = index.get(hash) ?? [];
      index.set(hash, claims);
      claims.push({ data, place, summary: once(() => summarize(data)) });
    }
    indexes.set(block, index);
    return index;
  }

  return (hash, recent, block, place) => {
    const earlier = recent.flatMap((each) => indexOf(each).get(hash) ?? []);
    const here = indexOf(block).get(hash) ?? [];
    return [...earlier, ...here.filter((claim) => claim.place < place)];
  };
}

/**
 * Returns the oldest genuine claim. Attackers can insert false claims ahead of it only until it is included in a block.
 */
function firstWhole(claims: readonly Claim[], hash: Hash): Found | undefined {
  for (const { data, summary: read } of claims) {
    const summary = read();
    if (summary?.hash === hash) return { summary, data };
  }
  return undefined;
}

function once<T>(read: () => T): () => T {
  let known: { readonly value: T } | undefined;
  return () => (known ??= { value: read() }).value;
}

interface Found {
  readonly summary: BlockSummary;
  readonly data: Uint8Array;
}

/** ROLLUP-4: cheap checks come first, so that only what the sequencer signed is ever executed. */
function applyStatement(
  chain: Chain,
  state: State,
  statement: Statement.Statement,
  { summary, data }: Found,
  header: Header.Header,
  l1: L1Entries,
): Step {
  const unchanged = { state, input: [] };
  const { parent, l1Number } = summary;
  if (parent !== state.head) return unchanged;
  // After an outage, the input may have entries that no header covers yet.
  if (l1Number < state.l1Number || l1Number > later(header.l1Number, state.l1Number)) return unchanged;

  const { number, blockHash: hash } = statement;
  const block = { number, hash, parent, data, entries: entriesBetween(l1, state.l1Number, l1Number) };
  // An invalid block still consumes its number. Otherwise, anyone could force nodes to execute it repeatedly.
  if (!chain.isValid(block)) return { state: { ...state, number }, input: [] };
  return { state: { ...state, number, head: hash, l1Number }, input: [{ kind: "signed", ...block }] };
}

/** ROLLUP-6: each L1 block with entries makes one block, so the result does not depend on the number of steps. */
function applyEntries(chain: Chain, before: State, last: bigint, l1: L1Entries): Step {
  let state = before;
  const input: Item[] = [];
  for (const entries of byL1Block(entriesBetween(l1, state.l1Number, last))) {
    const { head: parent } = state;
    const hash = chain.blockOfEntries(parent, entries);
    input.push({ kind: "entries", hash, parent, entries });
    state = { ...state, head: hash, l1Number: entries[0]?.l1Number ?? state.l1Number };
  }
  return { state, input };
}

function byL1Block(entries: readonly L1Entry[]): L1Entry[][] {
  const groups: L1Entry[][] = [];
  for (const entry of entries) {
    const group = groups.at(-1);
    if (group?.[0]?.l1Number === entry.l1Number) group.push(entry);
    else groups.push([entry]);
  }
  return groups;
}

/** A node with a shorter lookback would skip blocks that other nodes accept. */
function requireRecent({ height, blockHash }: State, recent: readonly CremaBlock[], start: Height): void {
  const since = height - start;
  const required = since < DATA_BLOCKS_MAX ? Number(since) : DATA_BLOCKS_MAX;
  const isChain = recent.every(({ header }, i) => Header.hash(header) === (recent[i + 1]?.header.parent ?? blockHash));
  if (recent.length !== required || !isChain) {
    throw new InputError({ code: "blocks-missing", given: recent.length, required });
  }
}
