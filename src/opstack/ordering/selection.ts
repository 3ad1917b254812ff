import {
  BLOCK_BYTES_MAX,
  costOf,
  inOrder,
  isDue,
  lengthOf,
  type Account,
  type Accounts,
  type Candidate,
} from "./order.ts";
import { inOrderOfLots, isLong, ordinaryByRank } from "./rationing.ts";
import { fullnessOf, type Terms, type Usage } from "./terms.ts";

/** ORDER-5: what the refusals of one round may cost. */
export const ROUND_BUDGET = 16;
/** ORDER-5: op-geth executes a transaction, and all that follow it, before its DA footprint turns out too large. Nobody pays for that. */
const LONG_REFUSAL_COST = ROUND_BUDGET / 2;
/** ORDER-5: after this many refusals, a sender has to wait for the next block. */
export const SENDER_REFUSALS_MAX = 2;

/** What an execution client knows about a block that has the deposits and then the transactions in `taken`. */
export interface Executor {
  /** How many of the wanted transactions can follow before the first one that would make the block invalid. */
  accepted(taken: readonly Candidate[], wanted: readonly Candidate[]): Promise<number>;
  usage(taken: readonly Candidate[]): Promise<Usage>;
  /** The accounts that signed the delegations in these transactions. */
  authorities(taken: readonly Candidate[]): Promise<ReadonlySet<string>>;
}

/** Everything that a block's transactions depend on, except for the execution client's answers. */
export interface Choice {
  /** In the order of the namespace, each once. */
  readonly candidates: readonly Candidate[];
  /** In the state after the parent block. */
  readonly accounts: Accounts;
  readonly terms: Terms;
}

export interface Selection {
  readonly taken: readonly Candidate[];
  readonly refused: readonly Candidate[];
  /** Whether there were so many refusals that the order of the namespace was given up. */
  readonly isFlooded: boolean;
}

/** ORDER-2, ORDER-3 and ORDER-5: decides which transactions a block contains. Builders and checkers both call this. */
export async function select(choice: Choice, executor: Executor): Promise<Selection> {
  const { candidates, accounts, terms } = choice;
  const draft = new Draft(choice, executor);
  const isFlooded = (await draft.round(candidates)) === "spent";
  if (isFlooded) {
    // Later candidates would let the sequencer influence these rounds by how far it reads.
    const due = candidates.filter((candidate) => isDue(candidate, terms));
    const ordinary = ordinaryByRank(due, accounts, terms, await executor.authorities(draft.taken));
    if ((await draft.round(ordinary)) !== "full") await draft.round(inOrderOfLots(due, terms));
  }
  return { taken: draft.taken, refused: [...draft.refused], isFlooded };
}

class Draft {
  taken: readonly Candidate[] = [];
  readonly refused = new Set<Candidate>();
  readonly #terms: Terms;
  readonly #executor: Executor;
  /** After the transactions that were taken. A sender that has to wait is removed. */
  readonly #accounts: Map<string, Account>;
  #bytes = 0;

  constructor({ accounts, terms }: Choice, executor: Executor) {
    this.#terms = terms;
    this.#executor = executor;
    this.#accounts = new Map(accounts);
  }

  /** Adds candidates in the given order, until none is ready, the block is full, or the budget for refusals is spent. */
  async round(candidates: readonly Candidate[]): Promise<"done" | "full" | "spent"> {
    const { gasLimit } = this.#terms;
    for (let spent = 0; spent < ROUND_BUDGET;) {
      const { wanted, isCut } = this.#wanted(candidates);
      const count = wanted.length === 0 ? 0 : await this.#executor.accepted(this.taken, wanted);
      this.#take(wanted.slice(0, count));
      const next = wanted[count];
      if (next === undefined) return isCut ? "full" : "done";
      // Clients do not say why they refuse a transaction. Ending a block that is half full is cheap, whatever the reason was.
      const usage = await this.#executor.usage(this.taken);
      if (2n * fullnessOf(usage) > gasLimit) return "full";
      this.#refuse(next);
      // Finding a refusal means executing the block again, so it costs more in a fuller block.
      spent += Number((BigInt(ROUND_BUDGET) * usage.gasUsed) / gasLimit);
      spent += isLong(next, this.#terms) ? LONG_REFUSAL_COST : 1;
    }
    return "spent";
  }

  #wanted(candidates: readonly Candidate[]): { readonly wanted: readonly Candidate[]; readonly isCut: boolean } {
    const open = candidates.filter((candidate) => !this.refused.has(candidate));
    const wanted: Candidate[] = [];
    let bytes = this.#bytes;
    for (const next of inOrder(open, this.#accounts, this.#terms)) {
      bytes += lengthOf(next.bytes);
      if (bytes > BLOCK_BYTES_MAX) return { wanted, isCut: true };
      wanted.push(next);
    }
    return { wanted, isCut: false };
  }

  #take(more: readonly Candidate[]): void {
    this.taken = [...this.taken, ...more];
    for (const candidate of more) {
      const { sender, nonce, bytes } = candidate;
      const account = this.#accounts.get(sender);
      if (account !== undefined) {
        this.#accounts.set(sender, { ...account, nonce: nonce + 1n, balance: account.balance - costOf(candidate) });
      }
      this.#bytes += lengthOf(bytes);
    }
  }

  #refuse(candidate: Candidate): void {
    this.refused.add(candidate);
    const own = [...this.refused].filter(({ sender }) => sender === candidate.sender);
    if (own.length >= SENDER_REFUSALS_MAX) this.#accounts.delete(candidate.sender);
  }
}
