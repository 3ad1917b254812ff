import type { CommitteeId, Height } from "../scalars.ts";

/** The part of a light client's state that decides whether a client on another chain adopts it. */
export interface Standing {
  readonly epochShift: bigint;
  readonly isFrozen: boolean;
  readonly committee: CommitteeId;
  readonly height: Height;
  /** FINAL-7: whether a frozen client is only stalled. */
  readonly keepsCheckpoints?: boolean | undefined;
  /** Undefined for a client of release 0.1.0, which neither retires nor sees that L1's has. */
  readonly isRetired?: boolean | undefined;
}

/** A freeze on another chain expires after this long unless the client on L1 is also frozen. */
const UNSHARED_FREEZE_SECONDS = 86_400n;

/**
 * REMOTE-3: decides, like `RemoteLightClient`, whether a client on another chain adopts the state that L1's client had at some
 * time. Times are in seconds.
 */
export function shouldAdopt(
  own: Standing & { readonly frozenAt: bigint },
  l1: Standing & { readonly time: bigint },
): boolean {
  if (own.isRetired === true) return false;
  if (l1.isRetired === true && own.isRetired === false) return true;
  if (l1.epochShift !== own.epochShift) return l1.epochShift > own.epochShift;
  if (l1.isFrozen) return !own.isFrozen || (own.keepsCheckpoints === true && l1.keepsCheckpoints !== true);
  if (own.isFrozen) return l1.time >= own.frozenAt + UNSHARED_FREEZE_SECONDS;
  return l1.committee === own.committee ? l1.height > own.height : l1.committee > own.committee;
}
