import { decodeAll, DecodeError } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes, ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import type { BlockSummary, Chain } from "../../protocol/rollup/withSequencer.ts";
import { hashOf } from "../blockHash.ts";
import * as Entry from "../chain/entry.ts";
import { split } from "../chain/parts.ts";
import { attributesIn } from "../checks/l1Attributes.ts";
import { unpack, type Payload } from "../payload.ts";

/**
 * A copy of a block's data. The original is in the entry that confirmed the block, but a statement must follow its data closely,
 * so the data is resubmitted if the statement is late (BOND-5). Sidecars ignore copies.
 */
export interface Copy {
  /** Makes every copy a different transaction. */
  readonly counter: number;
  readonly hash: Hash;
  /** The packed payload, as in the block's entry. */
  readonly body: Uint8Array;
}

const COPY_KIND = 3;
/** Crema's own limit is lower. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;

export function encodeCopy({ counter, hash, body }: Copy): Uint8Array {
  return new Writer(body.length + 64).u8(COPY_KIND).u32(counter).fixed(hashBytes(hash), 32).bytes(body).finish();
}

/** BOND-5: the copy of a block with several parts is the same parts, without signatures. The counter takes the round's place. */
export function encodeCopies(copy: Copy, layout: Entry.Layout | undefined): readonly Uint8Array[] {
  if (layout === undefined) return [encodeCopy(copy)];
  const { hash, body, counter } = copy;
  const block = { number: 0n, parent: ZERO_HASH, settings: ZERO_HASH, signatures: [], hash, body };
  return split({ kind: "block", ...block }, { ...layout, round: BigInt(counter) }).map(Entry.encode);
}

/** The hash and the body of an entry or a copy that holds a whole block. Undefined for anything else. Does not verify the hash. */
function read(data: Uint8Array): Pick<Copy, "hash" | "body"> | undefined {
  if (data[0] !== COPY_KIND) {
    const entry = Entry.decode(data);
    if (entry?.kind === "part" && entry.layout.digests.length === 1) return { hash: entry.hash, body: entry.data };
    return entry?.kind === "block" ? entry : undefined;
  }
  try {
    return decodeAll(data, (reader) => {
      reader.fixed(1 + 4);
      return { hash: hashFromBytes(reader.fixed(32)), body: reader.bytes(BODY_BYTES_MAX) };
    });
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** Unpacks the payload. Returns undefined if it is corrupt or does not match the hash. */
export function payloadIn({ hash, body }: Pick<Copy, "hash" | "body">): Payload | undefined {
  const payload = unpack(body);
  return payload?.hash === hash && hashOf(payload) === hash ? payload : undefined;
}

/** The last L1 block whose deposits the chain includes as of this block. Undefined before Ecotone and for unknown forks. */
export function l1OriginOf({ fields }: Payload): Entry.BlockId | undefined {
  const [first] = fields.executionPayload.transactions;
  return first && attributesIn(first)?.origin;
}

/**
 * BOND-6: lets `WithSequencer` read an OP Stack chain that uses sidecars. The caller supplies the rest of `Chain`: the statement
 * signer, the starting point and block execution. Blocks with several parts need `createBondFilter`.
 */
export const sidecarBlocks: Pick<Chain, "claimedHash" | "summarize"> = {
  claimedHash: (data) => read(data)?.hash,
  summarize: (data): BlockSummary | undefined => {
    const found = read(data);
    const payload = found && payloadIn(found);
    const origin = payload && l1OriginOf(payload);
    return origin && { hash: payload.hash, parent: payload.parent, l1Number: origin.number };
  },
};
