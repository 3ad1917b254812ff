import type { Hash } from "../../base/crypto/hash.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";
import type { BlockId } from "./entry.ts";
import type { Survey } from "./survey.ts";

export interface NodeHeads {
  /** op-node's latest block. */
  readonly unsafe: BlockId;
  /** The latest block derived from L1. */
  readonly safe: BlockId;
}

/** The block that a chain continues from after a halt (CHAIN-5). */
export interface Continuation {
  readonly from: BlockId;
  readonly reason: string;
  /**
   * The range of confirmed blocks that would be abandoned, if any. `first` may be too low if op-node cannot report which blocks
   * it has.
   */
  readonly lost: { readonly first: bigint; readonly last: bigint } | undefined;
}

/** The chain cannot continue from the chosen block. */
export class ContinuationError extends SetupError {
  override readonly name = "ContinuationError";
}

/**
 * Picks the block to continue from. `choice` is a block number. The default is the latest confirmed block that op-node has and L1
 * does not contradict.
 */
export async function continueChain(
  survey: Pick<Survey, "head" | "blocks">,
  node: NodeHeads,
  choice: bigint | undefined,
  /** Returns the hash of op-node's block with this number, or undefined if it is unavailable. */
  hashAt: (number: bigint) => Promise<Hash | undefined>,
): Promise<Continuation> {
  const { head } = survey;
  const confirmedAt = (number: bigint): BlockId | undefined =>
    survey.blocks.get(number) ?? (head?.number === number ? head : undefined);
  const { from, reason } = choice === undefined ? propose(head, node, confirmedAt) : choose(choice, node, confirmedAt);
  if (head === undefined) return { from, reason, lost: undefined };
  const isConfirmed = confirmedAt(from.number)?.hash === from.hash;
  const first = isConfirmed ? from.number + 1n : await firstDifference(survey.blocks, from.number, hashAt);
  return { from, reason, lost: first > head.number ? undefined : { first, last: head.number } };
}

type Proposal = Pick<Continuation, "from" | "reason">;
type BlockAt = (number: bigint) => BlockId | undefined;

function propose(head: BlockId | undefined, { safe, unsafe }: NodeHeads, confirmedAt: BlockAt): Proposal {
  const number = String(safe.number);
  if (head === undefined)
    return { from: unsafe, reason: "it is op-node's newest block, and no block has been confirmed yet" };
  if (safe.number > head.number) return { from: safe, reason: "it is the newest block on L1, which is ahead of Crema" };
  const confirmed = confirmedAt(safe.number);
  if (confirmed === undefined) return { from: safe, reason: "it is the newest block on L1" };
  if (confirmed.hash !== safe.hash) return { from: safe, reason: `L1 and Crema disagree on block ${number}` };
  if (confirmedAt(unsafe.number)?.hash !== unsafe.hash) {
    return { from: safe, reason: "it is the newest block on L1, and op-node's newest block is not confirmed" };
  }
  return { from: unsafe, reason: "it is the newest confirmed block that op-node has, and L1 does not contradict it" };
}

function choose(number: bigint, { safe, unsafe }: NodeHeads, confirmedAt: BlockAt): Proposal {
  if (number < safe.number) {
    throw new ContinuationError(`L1 already has block ${String(safe.number)}, and op-node never builds below that`);
  }
  const from = [safe, confirmedAt(number), unsafe].find((block) => block?.number === number);
  if (from !== undefined) return { from, reason: "it was chosen" };
  throw new ContinuationError(`block ${String(number)} is neither confirmed nor op-node's newest block`);
}

/** The first confirmed block, up to `last`, that op-node does not have. All later blocks differ as well. */
async function firstDifference(
  blocks: ReadonlyMap<bigint, BlockId>,
  last: bigint,
  hashAt: (number: bigint) => Promise<Hash | undefined>,
): Promise<bigint> {
  const numbers = [...blocks.keys()].filter((number) => number <= last).sort((a, b) => (a < b ? -1 : 1));
  let [low, high] = [0, numbers.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const number = numbers[middle] ?? last;
    if ((await hashAt(number)) === blocks.get(number)?.hash) low = middle + 1;
    else high = middle;
  }
  return numbers[low] ?? last + 1n;
}
