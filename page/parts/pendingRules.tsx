import type { JSX } from "preact";

import { connection } from "../connection.ts";
import { date, time } from "../format.ts";
import { useQuery } from "../store.ts";
import { Facts, Section } from "./basics.tsx";

const REFRESH_MS = 15_000;
/** `Date` cannot hold a later time. */
const TIME_MS_MAX = 8.64e15;

/** Tells rollups about a change of the rules before it happens. */
export function PendingRules({ isPaused }: { readonly isPaused: boolean }): JSX.Element | null {
  const { remote } = connection();
  const { value: pending } = useQuery("rules", () => remote.pendingRules(), REFRESH_MS, isPaused);
  if (pending === undefined || pending === null) return null;
  const ms = Math.min(pending.notBeforeMs, TIME_MS_MAX);
  return (
    <Section title="The rules are about to change" from="node">
      <p class="alert mild" id="pending-rules">
        Validators with five sixths of the voting power have signed rules {pending.number}. They take effect at the
        first new epoch from {date(ms)}, {time(ms)}.
      </p>
      <Facts of={pending.changes.map(({ name, from, to }) => [name, `from ${from} to ${to}`])} />
    </Section>
  );
}
