import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import * as Entry from "./entry.ts";

/** The parts of one body that have arrived, by index. */
export type Pieces = ReadonlyMap<number, Uint8Array>;

/** PART-4: a block of which some parts have arrived. */
export interface Assembly {
  readonly round: bigint;
  /** Hash of the message that the checkers signed. */
  readonly id: Hash;
  readonly pieces: Pieces;
}

/**
 * The size of the parts for a body, so that each entry has at most `entryBytesMax` bytes. Undefined if the body needs more than
 * `PARTS_MAX` parts.
 */
export function partBytesFor(length: number, signatures: number, entryBytesMax: number): number | undefined {
  for (let count = 1; count <= Entry.PARTS_MAX; count++) {
    const partBytes = Math.ceil(length / count);
    if (partBytes + Entry.partOverhead(signatures, count) <= entryBytesMax) return partBytes;
  }
  return undefined;
}

/** The entries that carry a block in format 2. */
export function split({ body, ...heading }: Entry.BlockEntry, layout: Entry.Layout): readonly Entry.PartEntry[] {
  return layout.digests.map((_, index) => {
    const data = body.subarray(index * layout.partBytes, (index + 1) * layout.partBytes);
    return { ...heading, kind: "part", layout, index, data };
  });
}

/** Whether a part has the data that its layout names. */
export function isIntact({ layout, index, data }: Entry.PartEntry): boolean {
  return keccakHash(data) === layout.digests[index];
}

/** The body, or undefined while a part is missing. */
export function join({ digests, length, partBytes }: Entry.Layout, pieces: Pieces): Uint8Array | undefined {
  if (pieces.size < digests.length) return undefined;
  const body = new Uint8Array(length);
  for (const [index, data] of pieces) body.set(data, index * partBytes);
  return body;
}

/** Joins parts without regard to their signatures or rounds. The caller limits how many it adds. */
export class Bodies {
  readonly #pieces = new Map<Hash, Map<number, Uint8Array>>();

  /** Returns the body if this part completes it. */
  add(part: Entry.PartEntry): Uint8Array | undefined {
    const id = Entry.bodyId(part.layout);
    const pieces = this.#pieces.get(id) ?? new Map<number, Uint8Array>();
    if (pieces.has(part.index) || !isIntact(part)) return undefined;
    this.#pieces.set(id, pieces.set(part.index, part.data));
    return join(part.layout, pieces);
  }
}
