import type { JSX } from "preact";

import type { Gap } from "../../src/l1/rpc/pastEvents.ts";

interface MissingProps {
  /** The start of the sentence, such as "Rewards are unknown". */
  readonly what: string;
  readonly gap: Gap | undefined;
}

/** Says what the page cannot show without past events, and what helps. */
export function Missing({ what, gap }: MissingProps): JSX.Element | null {
  if (gap === undefined) return null;
  return (
    <p class="small soft under">
      {what}, because {gap}.
    </p>
  );
}
