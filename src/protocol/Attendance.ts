import { Reader } from "../base/codec/reader.ts";
import { Writer } from "../base/codec/writer.ts";
import { SEATS_MAX, type Committee } from "./Committee.ts";
import type { Header } from "./Header.ts";
import { View } from "./scalars.ts";

/** How many views a member has led since its committee took over, and how many of those produced a final block. */
export interface Totals {
  readonly led: number;
  readonly produced: number;
}

/** In the order of the committee. */
export type Attendance = readonly Totals[];

/** Who built a block, and in which view. */
export type Led = Pick<Header, "viewNumber" | "proposer">;

/** The first byte of the data. An adoption has 0, and a record has 1. */
const TAG = 2;
/** uint32 led and uint32 produced. */
const MEMBER_BYTES = 8;
/** Counts stop here, which takes years with one committee. */
export const COUNT_MAX = 0xffff_ffff;

export function none({ members }: Pick<Committee, "members">): Attendance {
  return members.map(() => ({ led: 0, produced: 0 }));
}

/**
 * ATTEND-1: counts a block, and the failed views between its parent's and its own. `parentView` is 0 for the first block
 * of an epoch.
 */
export function withBlock(
  attendance: Attendance,
  { viewNumber, proposer }: Led,
  parentView: View,
  leaderOf: (view: View) => number,
): Attendance {
  const led = new Map<number, number>();
  for (let view = parentView + 1n; view <= viewNumber; view++) {
    const leader = leaderOf(View(view));
    led.set(leader, (led.get(leader) ?? 0) + 1);
  }
  return attendance.map((totals, index) => ({
    led: Math.min(COUNT_MAX, totals.led + (led.get(index) ?? 0)),
    produced: Math.min(COUNT_MAX, totals.produced + (index === proposer ? 1 : 0)),
  }));
}

/** ATTEND-3: the data of the transaction after the record. Its entries have one length, so that L1 can index into it. */
export function encode(attendance: Attendance): Uint8Array {
  const writer = new Writer(1 + attendance.length * MEMBER_BYTES).u8(TAG);
  for (const { led, produced } of attendance) writer.u32(led).u32(produced);
  return writer.finish();
}

/** Returns undefined if the data has another tag, no entries, too many, or a truncated one. */
export function decode(data: Uint8Array): Attendance | undefined {
  const size = (data.length - 1) / MEMBER_BYTES;
  if (data[0] !== TAG || !Number.isInteger(size) || size === 0 || size > SEATS_MAX) return undefined;
  const reader = new Reader(data.subarray(1));
  return Array.from({ length: size }, () => ({ led: reader.u32(), produced: reader.u32() }));
}
