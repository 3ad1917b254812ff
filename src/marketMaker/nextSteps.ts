import type { Height } from "../protocol/scalars.ts";
import type { LegState, SwapEnd } from "../sdk/swaps/contract.ts";
import { lastHandoverBefore } from "../sdk/swaps/outcome.ts";

/** The observed state of a swap. The taker pays leg 0, and the market maker pays leg 1. */
export interface Sight {
  /** The states in the latest confirmed blocks, or undefined until they are read. */
  readonly legs: readonly [LegState | undefined, LegState | undefined];
  /** The height up to which namespace 0 has been read in the epoch of the swap. */
  readonly height: Height;
  /** The height at which the secret first appeared in that epoch. */
  readonly secretAt: Height | undefined;
  /** Whether the market maker's lock can still be mined, because its nonce is unused in the latest confirmed block. */
  readonly canBeLocked: boolean;
}

/** The escrow calls that end a leg. */
export type EndCall = "release" | "close" | "giveBack";

export type Step =
  | { readonly kind: "publish" }
  | { readonly kind: "end"; readonly leg: 0 | 1; readonly call: EndCall }
  /** Nothing is left to do, unless one of the chains loses a block. */
  | { readonly kind: "over" };

const OVER: readonly Step[] = [{ kind: "over" }];

/** SWAP-3: returns the market maker's next steps for a swap. They depend only on the chains, so they are the same after a crash. */
export function nextSteps(end: SwapEnd, sight: Sight, epochLength: bigint): readonly Step[] {
  const { height, secretAt } = sight;
  const [taker, own] = sight.legs;
  if (taker === undefined || own === undefined) return [];
  const above = lastHandoverBefore(end.until, epochLength);

  if (secretAt !== undefined && secretAt > above && secretAt <= end.until) {
    const steps = endings(sight, "release", "release");
    return steps.length > 0 || taker === "none" || own === "none" ? steps : OVER;
  }
  if (height < end.until) {
    // If a leg is already released, a resume has dropped the secret. Publishing it again saves the other leg.
    const isFunded = sight.legs.every((state) => state === "locked" || state === "released");
    // A secret from before the handover would be invalid, and nodes would reject a second copy as a duplicate.
    return isFunded && height >= above ? [{ kind: "publish" }] : [];
  }
  // The swap has expired. The taker can be refunded immediately, and the market maker after the handover.
  const steps = endings(sight, "giveBack", height >= above + epochLength ? "close" : undefined);
  return steps.length > 0 || own === "locked" || (own === "none" && sight.canBeLocked) ? steps : OVER;
}

/** Whether nothing is locked and nothing is owed, regardless of what Crema's blocks contain. */
export function isSettled([taker, own]: Sight["legs"]): boolean {
  if (own === "refunded") return taker !== undefined && taker !== "locked";
  return own === "released" && (taker === "released" || taker === "refunded");
}

function endings(
  { legs: [taker, own] }: Sight,
  forTaker: "release" | "giveBack",
  forOwn: "release" | "close" | undefined,
): readonly Step[] {
  return [
    ...(taker === "locked" ? [{ kind: "end", leg: 0, call: forTaker } as const] : []),
    ...(own === "locked" && forOwn !== undefined ? [{ kind: "end", leg: 1, call: forOwn } as const] : []),
  ];
}
