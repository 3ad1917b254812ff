import { isUtf8 } from "node:buffer";

import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { hexText, quantity64 } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { hash, hex } from "../payload.ts";

/** A message may hold all transactions of a block, as hexadecimal text, and their receipts. */
export const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;

/** Only what the relay needs. Builders differ in the other fields, and some of them leave the block's hash at zero. */
const fields = z.object({
  payload_id: hexText({ bytes: 8 }),
  index: z.int().nonnegative(),
  base: z.object({ parent_hash: hash, block_number: quantity64 }).nullish(),
  diff: z.object({ transactions: z.array(hex) }),
});

/** One message of a Flashblocks stream: the next few transactions of the block that a sequencer is building. */
export interface Subblock {
  /** The same for all subblocks of a block. */
  readonly payloadId: string;
  readonly index: number;
  /** Present if and only if the index is 0. */
  readonly base: { readonly parent: Hash; readonly number: bigint } | undefined;
  readonly transactions: readonly Hex[];
  /** The original bytes, to pass them on unchanged. */
  readonly message: Buffer;
}

export class NotASubblockError extends Error {
  override readonly name = "NotASubblockError";

  constructor(why: string) {
    super(`it sent a message that is not a subblock: ${why}`);
  }
}

/** Throws `NotASubblockError`. */
export function parseSubblock(message: Buffer): Subblock {
  const parsed = fields.safeParse(jsonOf(message));
  if (!parsed.success) {
    const path = parsed.error.issues[0]?.path.join(".") ?? "";
    throw new NotASubblockError(path === "" ? "it is not an object" : `${path} is missing or malformed`);
  }
  const { payload_id: payloadId, index, base, diff } = parsed.data;
  const subblock = { payloadId, index, transactions: diff.transactions, message };
  if (index > 0) return { ...subblock, base: undefined };
  if (base === undefined || base === null) throw new NotASubblockError("the first of a block has no base");
  return { ...subblock, base: { parent: base.parent_hash, number: base.block_number } };
}

function jsonOf(message: Buffer): unknown {
  // A subscriber would close its connection after a text frame that is not UTF-8.
  if (!isUtf8(message)) throw new NotASubblockError("it is not text; a compressed stream cannot be relayed");
  try {
    return JSON.parse(message.toString("utf8"));
  } catch {
    throw new NotASubblockError("it is not JSON");
  }
}
