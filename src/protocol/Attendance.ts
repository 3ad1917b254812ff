import { Reader } from "../base/codec/reader.ts";
import { Writer } from "../base/codec/writer.ts";
import { SEATS_MAX, type Committee } from "./Committee.ts";
import type { Header } from "./Header.ts";
import { ValidatorId } from "./scalars.ts";

/** How often a member has led since its committee took over, and how many of those views produced a final block. */
export interface Totals {
  readonly validator: ValidatorId;
  readonly led: number;
  readonly proposed: number;
}

/** In the order of the committee. */
export type Attendance = readonly Totals[];

/** uint32 validator, uint32 led and uint32 proposed. */
export const MEMBER_BYTES = 12;
/** Counts stop here, which takes years with one committee. */
export const COUNT_MAX = 0xffff_ffff;

export function none({ members }: Pick<Committee, "members">): Attendance {
  return members.map(({ validator }) => ({ validator, led: 0, proposed: 0 }));
}

/**
 * ATTEND-1: counts a block, and the failed views between its parent's and its own. `parentView` is 0 for the first block
 * of an epoch.
 */
export function withBlock(
  attendance: Attendance,
  { viewNumber, proposer }: Pick<Header, "proposer"> & { readonly viewNumber: bigint },
  parentView: bigint,
  leaderOf: (view: bigint) => number,
): Attendance {
  const led = new Map<number, number>();
  for (let view = parentView + 1n; view <= viewNumber; view++) {
    const leader = leaderOf(view);
    led.set(leader, (led.get(leader) ?? 0) + 1);
  }
  return attendance.map((totals, index) => ({
    validator: totals.validator,
    led: Math.min(COUNT_MAX, totals.led + (led.get(index) ?? 0)),
    proposed: Math.min(COUNT_MAX, totals.proposed + (index === proposer ? 1 : 0)),
  }));
}

/** ATTEND-3: the data of the record's second transaction. It has no prefix, so that L1 can index into it. */
export function encode(attendance: Attendance): Uint8Array {
  const writer = new Writer(attendance.length * MEMBER_BYTES);
  for (const { validator, led, proposed } of attendance) writer.u32(Number(validator)).u32(led).u32(proposed);
  return writer.finish();
}

/** Returns undefined if the data is empty, too long or truncated. */
export function decode(data: Uint8Array): Attendance | undefined {
  const size = data.length / MEMBER_BYTES;
  if (!Number.isInteger(size) || size === 0 || size > SEATS_MAX) return undefined;
  const reader = new Reader(data);
  return Array.from({ length: size }, () => {
    return { validator: ValidatorId(BigInt(reader.u32())), led: reader.u32(), proposed: reader.u32() };
  });
}
