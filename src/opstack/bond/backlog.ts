import type { Header } from "../../protocol/Header.ts";
import { DATA_BLOCKS_MAX } from "../../protocol/rollup/withSequencer.ts";
import type { Height } from "../../protocol/scalars.ts";
import type { BlockEntry, BlockId, Layout } from "../chain/entry.ts";
import type { ReadStep } from "../chain/readChain.ts";
import { l1OriginOf, payloadIn } from "./blockData.ts";
import { PART_BLOCKS_MAX } from "./bondFilter.ts";

/** Maximum backlog size. Blocks beyond it are dropped, and read from the namespace again later. */
export const BACKLOG_MAX = 20_000;

/** A confirmed block that has no statement yet. */
export interface Waiting extends BlockId {
  /** When it was confirmed, in seconds. */
  readonly since: bigint;
  readonly l1Origin: BlockId;
  /** Height of the Crema block that contains its entry. */
  readonly height: Height;
  /** Present if the block has several parts. */
  readonly layout: Layout | undefined;
  /** None of its parts is below this height. */
  readonly firstHeight: Height;
  /** Height of the Crema block where the newest copy of its data begins. */
  dataHeight: Height;
}

/** BOND-5: how many Crema blocks a block's statement may come after the beginning of its data. */
export function windowOf({ layout }: Waiting): bigint {
  return BigInt(layout === undefined ? DATA_BLOCKS_MAX : PART_BLOCKS_MAX);
}

/** Why a block will never be signed: its entry does not contain the block, or its L1 origin was reorged out. */
export type Refusal = "unreadable" | "l1-origin";

export interface Refused {
  readonly number: bigint;
  readonly reason: Refusal;
  /** When it was confirmed, in seconds. */
  readonly since: bigint;
}

/** The confirmed blocks that have no statement yet, oldest first. */
export class Backlog {
  #blocks: Waiting[] = [];
  #refused: Refused | undefined;
  #newest: Header | undefined;
  #isAtTip = false;
  /** Height of the first part since the last confirmed block. */
  #partsHeight: Height | undefined;
  /** Whether blocks were dropped because the backlog was full. */
  isFull = false;
  readonly max: number;

  constructor(max = BACKLOG_MAX) {
    this.max = max;
  }

  /** Applies the next step of the confirmed chain. `isOpen` returns whether a block may be signed. */
  take({ outcome, header, isNewest }: ReadStep, isOpen: (block: BlockId) => boolean): void {
    this.#newest = header;
    this.#isAtTip = isNewest;
    if (outcome?.kind === "settings" && outcome.abandoned !== undefined) {
      // BOND-3: no block up to and including the abandoned head is ever signed.
      this.#blocks = [];
      this.#refused = undefined;
    }
    if (outcome?.kind === "block" && isOpen(outcome.entry)) this.#add(outcome.entry, header);
    if (outcome?.kind === "part") this.#partsHeight ??= header.height;
    else if (outcome?.kind === "block" || outcome?.kind === "settings") this.#partsHeight = undefined;
  }

  #add(entry: BlockEntry, { height, timestamp: confirmedMs }: Header): void {
    if (this.#refused !== undefined) return;
    this.isFull ||= this.#blocks.length >= this.max;
    if (this.isFull) return;
    const { number, hash } = entry;
    const payload = payloadIn(entry);
    const l1Origin = payload && l1OriginOf(payload);
    const since = confirmedMs / 1_000n;
    const layout = entry.layout?.digests.length === 1 ? undefined : entry.layout;
    const firstHeight = (layout && this.#partsHeight) ?? height;
    if (l1Origin === undefined || payload?.number !== number) this.#refused = { number, reason: "unreadable", since };
    else this.#blocks.push({ number, hash, since, l1Origin, height, layout, firstHeight, dataHeight: firstHeight });
  }

  /** The newest Crema block that was read. */
  get newest(): Header | undefined {
    return this.#newest;
  }

  /** Whether the reader has caught up with the endpoint. */
  get isAtTip(): boolean {
    return this.#isAtTip;
  }

  get first(): Waiting | undefined {
    return this.#blocks[0];
  }

  /** The first block, if it may be signed now (BOND-1). Until the reader has caught up, the block may still be abandoned. */
  get next(): Waiting | undefined {
    const [first] = this.#blocks;
    const isFinal = first !== undefined && first.l1Origin.number <= (this.#newest?.l1Number ?? -1n);
    return this.#isAtTip && isFinal ? first : undefined;
  }

  get refused(): Refused | undefined {
    return this.#refused;
  }

  /** Whether the backlog overflowed and has since drained, so that the dropped blocks must be read again. */
  get isExhausted(): boolean {
    return this.isFull && this.#blocks.length === 0;
  }

  /** Returns up to `count` leading blocks whose data is within `margin` Crema blocks of being too old for a statement. */
  late(margin: bigint, count: number): readonly Waiting[] {
    const newest = this.#newest?.height ?? 0n;
    const leading = this.#blocks.slice(0, count);
    const end = leading.findIndex((block) => newest - block.dataHeight + margin <= windowOf(block));
    const late = end === -1 ? leading : leading.slice(0, end);
    // A block with several parts is copied alone, because other copies would grow old while they wait for it.
    const split = late.findIndex(({ layout }) => layout !== undefined);
    return split === -1 ? late : late.slice(0, Math.max(1, split));
  }

  remove(block: Waiting): void {
    if (this.#blocks[0] === block) this.#blocks.shift();
  }

  /** Refuses to sign the first block and all later ones. Signing resumes only if the owner abandons them. */
  refuse(reason: Refusal): void {
    const [first] = this.#blocks;
    if (first !== undefined) this.#refused = { number: first.number, reason, since: first.since };
    this.#blocks = [];
  }
}
