import type { Hex } from "../../base/codec/hex.ts";
import { invalid, unknown, type Verdict } from "../checks/blockCheck.ts";
import { BLOCK_BYTES_MAX, isDue, lengthOf, type Candidate } from "./order.ts";
import { undisputed } from "./rationing.ts";
import { select, type Choice, type Executor } from "./selection.ts";
import type { Terms, Usage } from "./terms.ts";

/** What a block that was found valid says about itself. */
export interface Claim {
  /** The transactions after the deposits. */
  readonly transactions: readonly Hex[];
  readonly usage: Usage;
}

/** A checker's execution client. It is asked only about a candidate that the block leaves out. */
export interface Witness extends Pick<Executor, "usage" | "authorities"> {
  /** Whether these transactions make a valid block. */
  passes(list: readonly Candidate[]): Promise<boolean>;
}

/** ORDER-4: a block draws on whole Crema blocks, so its newest transaction says which candidates it had to consider. */
export function candidatesOf(
  { transactions }: Claim,
  all: readonly Candidate[],
  terms: Terms,
): readonly Candidate[] | Verdict {
  const known = new Map(all.map((candidate) => [candidate.bytes, candidate]));
  let height = 0n;
  for (const [place, transaction] of transactions.entries()) {
    const found = known.get(transaction);
    if (found === undefined) return unknown(`user transaction ${String(place)} has not appeared in the namespace`);
    if (found.height > height) height = found.height;
  }
  return all.filter((candidate) => isDue(candidate, terms) || candidate.height <= height);
}

/** ORDER-7: an overdue block must have only the candidates that nobody can disagree about, besides those it chose. */
export function forOverdue({ transactions }: Claim, choice: Choice): Choice {
  const chosen = new Set(transactions);
  const required = new Set(undisputed(choice.candidates, choice.accounts, choice.terms));
  return { ...choice, candidates: choice.candidates.filter((each) => required.has(each) || chosen.has(each.bytes)) };
}

/** The block differs from the selection. This ends the selection early. */
class Deviation extends Error {
  override readonly name = "Deviation";
  readonly verdict: Verdict;

  constructor(verdict: Verdict) {
    super("the block does not follow the order");
    this.verdict = verdict;
  }
}

/** ORDER-2, ORDER-3 and ORDER-5: whether a valid block has exactly the transactions that `select` takes. */
export async function checkOrder(claim: Claim, choice: Choice, witness: Witness): Promise<Verdict> {
  const { transactions } = claim;
  const bytes = transactions.reduce((sum, transaction) => sum + lengthOf(transaction), 0);
  if (bytes > BLOCK_BYTES_MAX) return invalid("ORDER-3", `the block has ${String(bytes)} bytes of user transactions`);
  try {
    const { taken } = await select(choice, executorFor(claim, choice.terms, witness));
    if (taken.length === transactions.length) return { kind: "valid" };
    return invalid("ORDER-2", `user transaction ${String(taken.length)} must be left out`);
  } catch (error) {
    if (error instanceof Deviation) return error.verdict;
    throw error;
  }
}

/** Every prefix of a valid block is valid, so the block itself answers most questions, and a checker never has to search. */
function executorFor({ transactions, usage }: Claim, { gasLimit }: Terms, witness: Witness): Executor {
  const usageAfter: Executor["usage"] = (taken) =>
    taken.length === transactions.length ? Promise.resolve(usage) : witness.usage(taken);
  return {
    usage: usageAfter,
    authorities: (taken) => witness.authorities(taken),
    accepted: async (taken, wanted) => {
      const count = wanted.findIndex(({ bytes }, index) => bytes !== transactions[taken.length + index]);
      const omitted = wanted[count];
      if (omitted === undefined) return wanted.length;
      const before = [...taken, ...wanted.slice(0, count)];
      const { gasUsed } = await usageAfter(before);
      if (gasUsed + omitted.gasLimit > gasLimit || !(await witness.passes([...before, omitted]))) return count;
      throw new Deviation(
        before.length < transactions.length
          ? invalid("ORDER-2", `user transaction ${String(before.length)} must be ${omitted.hash}`)
          : invalid("ORDER-3", `the block omits ${omitted.hash} although it would fit`),
      );
    },
  };
}
