import type { Hash } from "../../base/crypto/hash.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { TransitMap } from "../../base/runtime/transitMap.ts";
import type { BlockLimits, ClusterConfig } from "../../protocol/ClusterConfig.ts";
import {
  addShard,
  checkDeferred,
  createCollection,
  deferShards,
  disperse,
  payloadOf,
  rebuild,
  rebuildUnchecked,
  shardCount,
  shardLength,
  shardsFor,
  type Collection,
  type Dispersal,
  type ShardFault,
  type ShardSet,
} from "../../protocol/dispersal/dispersal.ts";
import { shardsOfSeat } from "../../protocol/dispersal/shardLayout.ts";
import * as Header from "../../protocol/Header.ts";
import { EMPTY_NAMESPACES } from "../../protocol/NamespaceTable.ts";
import type { KnownHash } from "../../protocol/Payload.ts";
import type { Epoch, View } from "../../protocol/scalars.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import { openPayload, type OpenedPayload } from "../mempool/openPayload.ts";
import type { Body } from "../mesh/message.ts";
import type { Members } from "./members.ts";

/** The maximum number of blocks in memory. Blocks from the oldest views are evicted first. */
export const BLOCKS_MAX = 256;
/** How many shard sets are buffered per member for blocks whose header has not arrived. */
export const EARLY_SHARDS_PER_SEAT_MAX = 4;
/** DA-7: if no new shard arrives for this long, the node requests the whole payload from other members. */
export const SHARDS_PAUSE_MS = 50;

/**
 * LIMIT-3: the largest payload that a leader sends whole. Shards spare the leader's uplink, but cost everyone more
 * messages and more work, so they pay off only when the copies would add up to a lot.
 */
export function inlineBytesMax({ inlineTotalBytesMax }: ClusterConfig, { peers }: Members): number {
  return Math.floor(inlineTotalBytesMax / Math.max(1, peers.length - 1));
}

interface Held {
  readonly hash: Hash;
  /** The latest view in which the block was proposed. Another leader may have proposed it earlier. */
  view: View;
  readonly header: Header.Header;
  readonly collection: Collection;
  dispersal: Dispersal | undefined;
  /** Whether `rebuildUnchecked` has been tried. */
  hasGuessed: boolean;
  opened: OpenedPayload | undefined;
  /** Whether the whole payload came with the proposal, in which case votes carry no shards. */
  whole: boolean;
  /** Whether a `certify` request is pending. */
  wanted: boolean;
  verdict: "valid" | "invalid" | undefined;
  /** Whether to check the payload as soon as there are enough shards. */
  isDue: boolean;
  /** Resolves when the payload is on disk. Undefined before it is written. */
  saved: Promise<void> | undefined;
  /** Cancels the payload fetch. */
  cancel: CancelTimer | undefined;
}

export interface KeeperPorts {
  readonly clock: Clock;
  readonly chain: ChainStore;
  readonly limits: BlockLimits;
  /** Payloads up to this size are sent whole instead of as shards. */
  readonly inlineBytesMax: number;
  /** Asks other members for a payload until `take` returns true. */
  readonly search: (block: Hash, take: (payload: Uint8Array) => boolean, signal: AbortSignal) => void;
  readonly certified: (epoch: Epoch, block: Hash, verdict: "valid" | "invalid") => void;
  /** Called once this node has its own shards of the block. */
  readonly arrived: (block: Hash) => void;
  /** Called when a shard that `takeShards` accepted for the time being turns out to be false. */
  readonly falseShard: (seat: number, fault: ShardFault) => void;
  /** Called when the disk fails. The node must then stop. */
  readonly failed: (error: unknown) => void;
  readonly hashOf: KnownHash;
  /** INDEX-1: whether the block has the right index and record. */
  readonly isIndexed: (header: Header.Header, opened: OpenedPayload) => boolean | Promise<boolean>;
}

/** Gets the payloads of new blocks from shards or from other members, checks them and saves them. */
export class PayloadKeeper {
  readonly #ports: KeeperPorts;
  readonly #held = new TransitMap<Hash, Held>();
  readonly #early = new Map<number, { readonly block: Hash; readonly set: ShardSet }[]>();
  readonly #members: Members;

  constructor(ports: KeeperPorts, members: Members) {
    this.#ports = ports;
    this.#members = members;
  }

  get heldBlocks(): number {
    return this.#held.size;
  }

  /** Registers a header, and processes any shards that arrived before it. */
  learn(header: Header.Header, view: View): void {
    this.#obtain(header, view);
  }

  isHeld(block: Hash): boolean {
    return this.#held.has(block);
  }

  /** Keeps a block that this node has built. It is sent while it is being written to the disk. */
  keepBuilt(header: Header.Header, view: View, dispersal: Dispersal, opened: OpenedPayload): void {
    const held = this.#obtain(header, view);
    held.dispersal = dispersal;
    held.opened = opened;
    held.whole = opened.bytes.length <= this.#ports.inlineBytesMax;
    this.#save(held, opened, true);
  }

  /** Starts checking the payload ahead of `certify`, while the other members' votes are still in flight. */
  prepare(block: Hash): void {
    const held = this.#held.get(block);
    if (held === undefined) return;
    held.isDue = true;
    this.#advance(held);
  }

  /** Loads a re-proposed block's payload from disk. */
  async restore(header: Header.Header, view: View): Promise<void> {
    const held = this.#obtain(header, view);
    if (held.dispersal !== undefined) return;
    const stored = await this.#stored(held);
    if (stored !== undefined) this.takeWhole(held.hash, stored, stored.length <= this.#ports.inlineBytesMax);
  }

  /** An empty payload is never on disk. */
  #stored({ header, hash }: Held): Promise<Uint8Array | undefined> {
    const isEmpty = header.namespaces === EMPTY_NAMESPACES;
    return isEmpty ? Promise.resolve(new Uint8Array(0)) : this.#ports.chain.payload(hash);
  }

  /** The whole payload for a proposal, if it is small enough. */
  wholeBody(block: Hash): Body | undefined {
    const held = this.#held.get(block);
    if (held?.dispersal === undefined || !held.whole) return undefined;
    return { kind: "whole", payload: payloadOf(held.dispersal) };
  }

  /** Accepts a whole payload from a proposal or a response. Returns whether it matches the header. */
  takeWhole(block: Hash, payload: Uint8Array, withProposal: boolean): boolean {
    const held = this.#held.get(block);
    if (held === undefined) return false;
    if (held.dispersal !== undefined) {
      // DA-6: this node has the right payload already, so it ignores these bytes.
      this.#advance(held);
      return true;
    }
    if (payload.length > this.#ports.limits.payloadBytesMax) return false;
    const dispersal = disperse(payload, this.#members.layout);
    if (dispersal.commitment !== held.header.payload) return false;
    // Nothing would check the deferred shards after this, and a false one may be why the payload had to be fetched.
    this.#verifiedShards(held);
    held.dispersal = dispersal;
    held.whole = withProposal;
    this.#ports.arrived(block);
    this.#advance(held);
    return true;
  }

  /** Accepts shards from a proposal or a vote. Returns the first fault, but keeps the valid shards before it. */
  takeShards(block: Hash, seat: number, set: ShardSet): ShardFault | undefined {
    const held = this.#held.get(block);
    if (held?.dispersal !== undefined) return undefined;
    const sizeFault = this.#sizeFault(seat, set);
    if (sizeFault !== undefined) return sizeFault;
    if (held === undefined) {
      this.#keepEarly(block, seat, set);
      return undefined;
    }
    const fault = this.#collect(held, seat, set);
    if (fault !== undefined) return fault;
    if (this.holdsOwnShards(block)) this.#ports.arrived(block);
    this.#advance(held);
    return undefined;
  }

  /** This node's own shards are verified at once, because its vote waits for them. */
  #collect({ collection }: Held, seat: number, set: ShardSet): ShardFault | undefined {
    if (seat !== this.#members.seat) return deferShards(collection, seat, set);
    for (const shard of set.shards) {
      const fault = addShard(collection, set.payloadLengthBytes, shard);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  /** DA-3: verifies the deferred shards, and returns how many valid shards there are. */
  #verifiedShards({ collection }: Held): number {
    if (collection.deferred.size > 0) {
      for (const { seat, fault } of checkDeferred(collection)) this.#ports.falseShard(seat, fault);
    }
    return collection.shards.size;
  }

  /** DA-9: checks the length and the number of the shards, because they all stay in memory. */
  #sizeFault(seat: number, set: ShardSet): ShardFault | undefined {
    const { layout } = this.#members;
    // UPGRADE-9: messages are decoded with limits that may be higher than this epoch's.
    const maximum = this.#ports.limits.payloadBytesMax;
    if (set.payloadLengthBytes > maximum) return { code: "payload-too-large", given: set.payloadLengthBytes, maximum };
    const expected = shardLength(set.payloadLengthBytes, layout.needed);
    const odd = set.shards.find(({ bytes }) => bytes.length !== expected);
    if (odd !== undefined) return { code: "shard-length", given: odd.bytes.length, expected };
    const total = shardsOfSeat(layout, seat).length;
    return set.shards.length > total ? { code: "shard-number", given: set.shards.length, total } : undefined;
  }

  #keepEarly(block: Hash, seat: number, set: ShardSet): void {
    const waiting = this.#early.get(seat) ?? [];
    if (waiting.some((early) => early.block === block)) return;
    waiting.push({ block, set });
    if (waiting.length > EARLY_SHARDS_PER_SEAT_MAX) waiting.shift();
    this.#early.set(seat, waiting);
  }

  #obtain(header: Header.Header, view: View): Held {
    const hash = Header.hash(header);
    const known = this.#held.get(hash);
    if (known !== undefined) {
      if (view > known.view) known.view = view;
      return known;
    }
    const held: Held = {
      hash,
      view,
      header,
      collection: createCollection(header.payload, this.#members.layout),
      dispersal: undefined,
      hasGuessed: false,
      opened: undefined,
      whole: false,
      wanted: false,
      verdict: undefined,
      isDue: false,
      saved: undefined,
      cancel: undefined,
    };
    this.#held.set(hash, held);
    this.#evict();
    // The header shows that the payload is empty, so there is nothing to wait for.
    if (header.namespaces === EMPTY_NAMESPACES) this.takeWhole(hash, new Uint8Array(0), true);
    for (const [seat, waiting] of this.#early) {
      const mine = waiting.find((early) => early.block === hash);
      if (mine === undefined) continue;
      this.#early.set(
        seat,
        waiting.filter((early) => early !== mine),
      );
      this.takeShards(hash, seat, mine.set);
    }
    return held;
  }

  #evict(): void {
    while (this.#held.size > BLOCKS_MAX) {
      let oldest: Held | undefined;
      for (const held of this.#held.values()) if (oldest === undefined || held.view < oldest.view) oldest = held;
      if (oldest !== undefined) this.#drop(oldest);
    }
  }

  #drop(held: Held): void {
    held.cancel?.();
    held.wanted = false;
    this.#held.delete(held.hash);
  }

  /** Whether this node has the shards that it must have before it votes. */
  holdsOwnShards(block: Hash): boolean {
    const held = this.#held.get(block);
    const { seat, layout } = this.#members;
    if (held === undefined) return false;
    if (held.dispersal !== undefined) return true;
    return shardsOfSeat(layout, seat).every((shard) => held.collection.shards.has(shard));
  }

  /** DA-8: the shards for a `notarize` vote. Undefined if the payload was sent whole. */
  shardsOf(block: Hash, seat: number): ShardSet | undefined {
    const held = this.#held.get(block);
    if (held === undefined || held.whole) return undefined;
    if (held.dispersal !== undefined) return shardsFor(held.dispersal, seat);
    const shards = shardsOfSeat(this.#members.layout, seat).map((shard) => held.collection.shards.get(shard)?.shard);
    const present = shards.filter((shard) => shard !== undefined);
    if (present.length < shards.length) return undefined;
    return { payloadLengthBytes: held.collection.payloadLengthBytes, shards: present };
  }

  /** DA-8: the seat that built the block for this view, and so needs no shards of it. */
  builderIn(block: Hash, view: View): number | undefined {
    const header = this.#held.get(block)?.header;
    return header?.viewNumber === view ? header.proposer : undefined;
  }

  /** The payload of a block that is not final yet, if it is valid. */
  opened(block: Hash): OpenedPayload | undefined {
    const held = this.#held.get(block);
    return held?.verdict === "invalid" ? undefined : held?.opened;
  }

  /** Calls `certified` as soon as the payload is checked, however long that takes (DA-5). */
  certify(header: Header.Header, view: View): void {
    const held = this.#obtain(header, view);
    if (held.wanted) return;
    held.wanted = true;
    held.isDue = true;
    if (held.verdict !== undefined) {
      this.#answer(held);
      return;
    }
    this.#advance(held);
    if (held.saved !== undefined) return;
    void this.#stored(held).then((stored) => {
      if (!held.wanted || held.verdict !== undefined) return;
      if (stored !== undefined && this.takeWhole(held.hash, stored, false)) return;
      this.#searchLater(held);
    }, this.#ports.failed);
  }

  #advance(held: Held): void {
    if (!held.isDue || held.saved !== undefined || held.verdict !== undefined) return;
    const { collection } = held;
    if (held.dispersal === undefined && shardCount(collection) < collection.layout.needed) return;
    // DA-3: only one attempt goes without the proofs, so false shards cannot multiply the work.
    if (held.dispersal === undefined && !held.hasGuessed) {
      held.hasGuessed = true;
      held.dispersal = rebuildUnchecked(collection);
      if (held.dispersal !== undefined) collection.deferred.clear();
    }
    if (held.dispersal === undefined) {
      this.#verifiedShards(held);
      const rebuilt = rebuild(collection);
      if (rebuilt.outcome === "pending") return;
      if (rebuilt.outcome === "bad-encoding") {
        this.#conclude(held, "invalid");
        return;
      }
      held.dispersal = rebuilt.dispersal;
    }
    const opened = openPayload(
      payloadOf(held.dispersal),
      held.header.namespaces,
      this.#ports.limits,
      this.#ports.hashOf,
    );
    const isIndexed = opened !== undefined && this.#ports.isIndexed(held.header, opened);
    if (isIndexed === false) {
      this.#conclude(held, "invalid");
      return;
    }
    held.opened = opened;
    this.#save(held, opened, isIndexed);
  }

  #save(held: Held, opened: OpenedPayload, isIndexed: true | Promise<boolean>): void {
    const owner = { epoch: held.header.epoch, view: held.view, block: held.hash };
    const saving = this.#ports.chain.savePayload(owner, opened.bytes);
    held.saved = Promise.all([isIndexed, saving]).then(([isRight]) => {
      this.#conclude(held, isRight ? "valid" : "invalid");
    }, this.#ports.failed);
  }

  #conclude(held: Held, verdict: "valid" | "invalid"): void {
    if (held.verdict !== undefined) return;
    held.verdict = verdict;
    this.#answer(held);
  }

  #answer(held: Held): void {
    if (!held.wanted || held.verdict === undefined) return;
    held.wanted = false;
    held.cancel?.();
    this.#ports.certified(held.header.epoch, held.hash, held.verdict);
  }

  /**
   * DA-7: requests the whole payload, but only after shards have stopped arriving. The leader lacks the bandwidth to
   * send it to everyone.
   */
  #searchLater(held: Held): void {
    const before = this.#verifiedShards(held);
    held.cancel = this.#ports.clock.setTimer(SHARDS_PAUSE_MS, () => {
      if (!held.wanted || held.saved !== undefined || held.verdict !== undefined) return;
      if (this.#verifiedShards(held) > before) {
        this.#searchLater(held);
        return;
      }
      const control = new AbortController();
      held.cancel = () => {
        control.abort();
      };
      this.#ports.search(held.hash, (payload) => this.takeWhole(held.hash, payload, false), control.signal);
    });
  }

  /** Forgets all blocks up to a final view. */
  finalized(view: View): void {
    for (const held of [...this.#held.values()]) if (held.view <= view) this.#drop(held);
  }

  close(): void {
    for (const held of [...this.#held.values()]) this.#drop(held);
    this.#early.clear();
  }
}
