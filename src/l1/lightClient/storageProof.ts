import { z } from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { quantity } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { hexBytes, readHeader, type L1Request } from "./blockHeader.ts";

/** Proofs of L1 storage for other chains, which know the hashes of L1 blocks. */

export type { L1Request };

export interface ProvenStorage {
  /** RLP-encoded header of the L1 block. */
  readonly header: Hex;
  /** The L1 block's timestamp, in seconds. */
  readonly time: bigint;
  readonly account: Hex[];
  readonly slots: readonly { readonly value: bigint; readonly proof: Hex[] }[];
}

const proofSchema = z.object({
  accountProof: z.array(hexBytes),
  storageProof: z.array(z.object({ value: quantity, proof: z.array(hexBytes) })),
});

/**
 * Proves storage slots of a contract in one L1 block. Non-archive nodes serve proofs only for about the last 128
 * blocks.
 */
export async function proveStorage(
  ask: L1Request,
  l1Hash: Hash,
  address: string,
  slots: readonly bigint[],
): Promise<ProvenStorage> {
  const { rlp, number, time } = await readHeader(ask, l1Hash);
  const keys = slots.map((slot) => `0x${slot.toString(16).padStart(64, "0")}`);
  const result = proofSchema.safeParse(await ask("eth_getProof", [address, keys, `0x${number.toString(16)}`]));
  if (!result.success) {
    const [issue] = result.error.issues;
    throw new L1DataError(
      `L1 did not return proofs for ${address}: ${issue?.path.join(".") ?? ""} ${issue?.message ?? ""}`,
    );
  }
  const { accountProof, storageProof } = result.data;
  if (storageProof.length !== slots.length)
    throw new L1DataError(`L1 returned proofs for the wrong slots of ${address}`);
  return { header: rlp, time, account: accountProof, slots: storageProof };
}
