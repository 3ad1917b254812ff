import type { Draft } from "./drafts.ts";
import type { ClientSources, State } from "./duty.ts";

/** How long another relayer gets to make a call first. */
export const YIELD_BLOCKS = 3n;
/** Ends the wait on a development chain, which may mine only when it gets a transaction. */
export const YIELD_ROUNDS_MAX = 30;

/**
 * HOUSE-12: all relayers see at the same moment that a call is due, and all but one pay for a revert. So a relayer that
 * lost the last race lets the others go first, until one of its own calls succeeds again.
 */
export function yielding<T extends Pick<State, "head">, S extends Pick<ClientSources, "hasLastFailed">>(
  group: string,
  duty: (state: T, sources: S) => Promise<readonly Draft[]>,
): (state: T, sources: S) => Promise<readonly Draft[]> {
  let due: { readonly label: string | undefined; readonly block: bigint; rounds: number } | undefined;
  return async (state, sources) => {
    const drafts = await duty(state, sources);
    const label = drafts[0]?.label;
    if (due === undefined || due.label !== label) due = { label, block: state.head.number, rounds: 0 };
    const hasWaited = state.head.number >= due.block + YIELD_BLOCKS || due.rounds++ >= YIELD_ROUNDS_MAX;
    return hasWaited || !sources.hasLastFailed(group) ? drafts.map((draft) => ({ ...draft, group })) : [];
  };
}
