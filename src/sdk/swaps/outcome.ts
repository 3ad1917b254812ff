import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { assert } from "../../base/runtime/assert.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import type { IndexTree } from "../../protocol/lightclient/indexTree.ts";
import * as L1Proofs from "../../protocol/lightclient/l1Proofs.ts";
import { Height } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import type { Client, Network } from "../client.ts";
import type { CheckpointSource } from "../l1/checkpointSource.ts";
import type { SwapEnd } from "./contract.ts";
import type { EpochReader, Published } from "./epochReader.ts";
import { readEpoch } from "./readEpoch.ts";

/** The struct `ClosedProof` of `contracts/interfaces/ISwaps.sol`, in the form that ethers and viem accept. */
export interface ClosedProofOnChain {
  readonly handover: L1Proofs.FinalBlock;
  readonly index: {
    readonly leaf: HandoverIndex.Leaf;
    readonly index: bigint;
    readonly size: bigint;
    readonly proof: Hash[];
    readonly entries: bigint;
    readonly entryProof: Hash[];
  };
}

/** The function of `Swaps` that settles a swap on both chains, and the proof to pass to it. */
export type SwapOutcome =
  | { readonly call: "release"; readonly isPaid: true; readonly proof: L1Proofs.ConfirmedTransaction }
  | { readonly call: "close"; readonly isPaid: boolean; readonly proof: ClosedProofOnChain };

export interface SwapOptions {
  readonly signal?: AbortSignal;
  /**
   * The checkpoints of the escrow's light client. Without them, the proof is available immediately, but is valid only
   * while the committee that signed the block is the light client's current one.
   */
  readonly checkpoints?: CheckpointSource;
}

/**
 * Publishes the secret of a swap. Call this only once both legs are locked, and never reuse a secret. It first waits for
 * the last handover below `until`, because an earlier secret is invalid.
 *
 * Returns true if the secret was confirmed in time. False does not rule out an earlier copy, so check `swapOutcome` before
 * you refund the taker.
 */
export async function publishSecret(
  client: Client,
  { epochLength }: Pick<Network, "epochLength">,
  { key, until }: SwapEnd,
  secret: Uint8Array,
  options: Pick<SwapOptions, "signal"> = {},
): Promise<boolean> {
  assert(keccakHash(secret) === key, "the swap's key must be the hash of the secret");
  const above = lastHandoverBefore(until, epochLength);
  if (above > 0n) {
    const blocks = client.watch({ from: above, ...options });
    await blocks.next();
    await blocks.return();
  }
  options.signal?.throwIfAborted();
  // Publishing now would reveal the secret without paying either leg.
  if ((await client.status(options)).height >= until) return false;
  const { confirmation } = await client.submit(HandoverIndex.LISTED, secret, options);
  return confirmation.header.height > above && confirmation.header.height <= until;
}

/** A secret is valid only above the returned height. */
export function lastHandoverBefore(until: Height, epochLength: bigint): Height {
  return Height(((until - 1n) / epochLength) * epochLength);
}

/**
 * Waits until a swap is decided, and returns a proof of the outcome: either the secret in a final block, or a leaf of the
 * next handover's index. All responses are verified, as in `Client.follow`.
 */
export async function swapOutcome(
  client: Client,
  { epochLength }: Pick<Network, "epochLength">,
  { key, until }: SwapEnd,
  options: SwapOptions = {},
): Promise<SwapOutcome> {
  const above = lastHandoverBefore(until, epochLength);
  const { signal } = options;
  const call = signal && { signal };
  const secretIn = (reader: EpochReader): Published | undefined => {
    const published = reader.published(key);
    return published !== undefined && published.height <= until ? published : undefined;
  };
  const isDecided = (reader: EpochReader): boolean => reader.isWhole || secretIn(reader) !== undefined;
  const reader = await readEpoch(client, above, epochLength, isDecided, signal);
  const secret = secretIn(reader);
  if (secret === undefined) return proveClosed(client, reader.tree, { key, until }, options);
  const confirmed = await client.waitForFinality(HandoverIndex.LISTED, secret.hash, call);
  if (confirmed.header.height === secret.height) return provePublished(client, confirmed, options);
  // The same transaction can be in several blocks, and `release` may reject the one that the node chose.
  const { tree } = await readEpoch(client, above, epochLength, ({ isWhole }) => isWhole, signal);
  return proveClosed(client, tree, { key, until }, options);
}

export type Prover = Pick<Client, "waitForFinality" | "proveTransaction">;

/** Builds the proof for `release`. The caller must check that the confirmation's height is valid for the swap. */
export async function provePublished(
  client: Prover,
  confirmed: Confirmation,
  options: SwapOptions = {},
): Promise<SwapOutcome> {
  const proof = L1Proofs.confirmedTransaction(confirmed, await byCheckpoint(client, confirmed, options));
  return { call: "release", isPaid: true, proof };
}

/** Builds the proof for `close`. `tree` must contain all of namespace 0 for the epoch of the swap. */
export async function proveClosed(
  client: Prover,
  tree: IndexTree,
  { key, until }: SwapEnd,
  options: SwapOptions = {},
): Promise<SwapOutcome> {
  const call = options.signal === undefined ? {} : { signal: options.signal };
  const handover = Transaction.hash(tree.transaction);
  const confirmed = await client.waitForFinality(HandoverIndex.NAMESPACE, handover, call);
  const { leaf, index, size, path } = tree.prove(key);
  const { namespace } = confirmed;
  const proof = {
    handover: L1Proofs.finalBlock(confirmed, await byCheckpoint(client, confirmed, options)),
    index: { leaf, index, size, proof: [...path], entries: namespace.size, entryProof: [...namespace.path] },
  };
  return { call: "close", isPaid: leaf.hash === key && leaf.height <= until, proof };
}

async function byCheckpoint(
  client: Prover,
  confirmed: Confirmation,
  { checkpoints, ...call }: SwapOptions,
): Promise<L1Proofs.BlockProof | undefined> {
  if (checkpoints === undefined) return undefined;
  return (await client.proveTransaction(confirmed, checkpoints, call)).block;
}
