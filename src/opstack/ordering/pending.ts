import type { AccountReader } from "./accounts.ts";
import type { NamespaceWindow } from "./namespaceWindow.ts";
import { costOf, isEligible, type Candidate } from "./order.ts";
import { reachOf, withoutCopies } from "./rationing.ts";
import type { Choice } from "./selection.ts";
import type { Terms } from "./terms.ts";

/** The candidates that a block looks at, in the order of the namespace and each once. */
export function candidatesIn(window: NamespaceWindow, terms: Terms): readonly Candidate[] {
  const open = window.candidatesFor(terms);
  return withoutCopies(open.filter(reachOf(window.allFor(terms), terms)));
}

/** Reads the senders' accounts, and drops the candidates that cannot become ready in this block. */
export async function choiceFrom(
  { window, reader }: { readonly window: NamespaceWindow; readonly reader: AccountReader },
  all: readonly Candidate[],
  terms: Terms,
  signal: AbortSignal,
): Promise<Choice> {
  const eligible = all.filter((candidate) => isEligible(candidate, terms));
  const accounts = await reader.after(terms.parent, eligible, signal);
  window.useUp(terms, ({ sender, nonce }) => nonce < (accounts.get(sender)?.nonce ?? 0n));
  const candidates = eligible.filter((candidate) => {
    const account = accounts.get(candidate.sender);
    return account !== undefined && candidate.nonce >= account.nonce && costOf(candidate) <= account.balance;
  });
  return { candidates, accounts, terms };
}
