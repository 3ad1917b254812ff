import type { BroadcastOutcome } from "./broadcastOutcome.ts";

/** EIP-1559 fees of one transaction, in wei per gas. */
export interface Fees {
  readonly maxFeePerGas: bigint;
  readonly maxPriorityFeePerGas: bigint;
}

/** Current gas prices, in wei per gas. */
export interface Market {
  /** Base fee of the newest block. */
  readonly baseFeePerGas: bigint;
  /** The node's tip suggestion. */
  readonly tipPerGas: bigint;
}

export interface FeeLimits {
  readonly minTipPerGas: bigint;
  readonly maxTipPerGas: bigint;
  /** How much a replacement raises both fees; at least `MIN_BUMP_PERCENT`. */
  readonly bumpPercent: bigint;
  /** Highest fee per gas while nothing is urgent. */
  readonly ceilingPerGas: bigint;
  /** Highest fee per gas once the deadline of an intent has passed; never exceeded. */
  readonly urgentCeilingPerGas: bigint;
}

/** How L1's nodes responded to the fees offered for one nonce. */
export interface FeeFeedback {
  /** Fees of a transaction that is in a pool. */
  readonly held?: Fees;
  /** The highest fees that were rejected as too low, or that did not get into a full pool. */
  readonly tooLow?: Fees;
  /** The lowest fee per gas that exceeded the nodes' cap or the account's balance. */
  readonly tooHigh?: bigint;
}

export function addOutcome(feedback: FeeFeedback, fees: Fees, outcome: BroadcastOutcome): FeeFeedback {
  switch (outcome) {
    case "fee-too-high":
    case "unfunded":
      return { ...feedback, tooHigh: fees.maxFeePerGas };
    case "fee-too-low":
    case "pool-full":
      return { ...feedback, tooLow: highest(feedback.tooLow, fees) };
    case "accepted":
    case "known":
    case "nonce-used":
      return { ...feedback, held: fees };
    case "invalid":
    case "unreached":
      return feedback;
  }
}

/**
 * Guesses why nodes keep rejecting a transaction with an unknown error. It first assumes that the fee is too low, which
 * doubles the tip up to its maximum. After that the fee may be too high, so the search starts over.
 */
export function guessFeedback(fees: Fees, { maxTipPerGas }: FeeLimits): FeeFeedback {
  return fees.maxPriorityFeePerGas < maxTipPerGas ? { tooLow: fees } : {};
}

/** Whether the nodes' responses so far imply that they would reject these fees. */
export function isRuledOut({ tooLow, tooHigh }: FeeFeedback, fees: Fees): boolean {
  if (tooHigh !== undefined && fees.maxFeePerGas >= tooHigh) return true;
  if (tooLow === undefined) return false;
  return fees.maxFeePerGas <= tooLow.maxFeePerGas && fees.maxPriorityFeePerGas <= tooLow.maxPriorityFeePerGas;
}

/** `hold`: no allowed fee is high enough, so the caller waits. */
export type FeeDecision =
  | { readonly kind: "fees"; readonly fees: Fees }
  | { readonly kind: "hold"; readonly neededPerGas: bigint; readonly ceilingPerGas: bigint };

/** Nodes reject a replacement that raises either fee by less than this (geth `txpool.pricebump`). */
export const MIN_BUMP_PERCENT = 10n;
/** The maximum fee covers twice the base fee, which the market can only reach after six full blocks in a row. */
const BASE_FEE_ROOM = 2n;

/** After a fee is rejected as too high, the search stops once the required fee is within a sixteenth of it. */
const SEARCH_STEPS = 16n;

/**
 * Computes the fees of the next transaction for a nonce.
 *
 * FEE-1: offer twice the base fee plus the market tip, capped at the ceiling.
 * FEE-2: outbid a pooled transaction by `bumpPercent`, or by the nodes' minimum if the ceiling allows no more. If nodes
 * rejected an offer as too low, double the tip first.
 * FEE-5: if an offer was too high, bisect between it and the required fee.
 */
export function feesFor(market: Market, limits: FeeLimits, isUrgent: boolean, feedback: FeeFeedback = {}): FeeDecision {
  const { tooHigh } = feedback;
  const ceiling = isUrgent ? limits.urgentCeilingPerGas : limits.ceilingPerGas;
  const { least, wanted } = nextBid(market, limits, feedback);
  const needed = max(least.maxFeePerGas, market.baseFeePerGas + least.maxPriorityFeePerGas);
  const ceilingPerGas = tooHigh === undefined ? ceiling : min(ceiling, tooHigh - tooHigh / SEARCH_STEPS);
  if (needed > ceilingPerGas) return { kind: "hold", neededPerGas: needed, ceilingPerGas };
  const roomy = max(wanted.maxFeePerGas, market.baseFeePerGas * BASE_FEE_ROOM + wanted.maxPriorityFeePerGas);
  const maxFeePerGas = min(roomy, tooHigh === undefined ? ceiling : min(ceiling, (needed + tooHigh) / 2n));
  const affordableTip = min(wanted.maxPriorityFeePerGas, maxFeePerGas - market.baseFeePerGas);
  return { kind: "fees", fees: { maxFeePerGas, maxPriorityFeePerGas: max(least.maxPriorityFeePerGas, affordableTip) } };
}

function nextBid(
  market: Market,
  limits: FeeLimits,
  { held, tooLow }: FeeFeedback,
): { readonly least: Fees; readonly wanted: Fees } {
  const marketTip = min(max(market.tipPerGas, limits.minTipPerGas), limits.maxTipPerGas);
  if (held === undefined && (tooLow === undefined || tooLow.maxPriorityFeePerGas < limits.maxTipPerGas)) {
    // Use at least one wei, because doubling zero has no effect.
    const doubled = tooLow === undefined ? 0n : min(max(tooLow.maxPriorityFeePerGas * 2n, 1n), limits.maxTipPerGas);
    const offer = { maxFeePerGas: 0n, maxPriorityFeePerGas: max(marketTip, doubled) };
    const maxFeePerGas = tooLow === undefined ? 0n : raise(tooLow.maxFeePerGas, limits.bumpPercent);
    return { least: offer, wanted: { ...offer, maxFeePerGas } };
  }
  const beaten = highest(held, tooLow);
  const raised = raiseBoth(beaten, limits.bumpPercent);
  const maxPriorityFeePerGas = max(marketTip, raised.maxPriorityFeePerGas);
  return { least: raiseBoth(beaten, MIN_BUMP_PERCENT), wanted: { ...raised, maxPriorityFeePerGas } };
}

function highest(a: Fees | undefined, b: Fees | undefined): Fees {
  return {
    maxFeePerGas: max(a?.maxFeePerGas ?? 0n, b?.maxFeePerGas ?? 0n),
    maxPriorityFeePerGas: max(a?.maxPriorityFeePerGas ?? 0n, b?.maxPriorityFeePerGas ?? 0n),
  };
}

function raiseBoth(fees: Fees, percent: bigint): Fees {
  return {
    maxFeePerGas: raise(fees.maxFeePerGas, percent),
    maxPriorityFeePerGas: raise(fees.maxPriorityFeePerGas, percent),
  };
}

/** Raises by a percentage, rounded up, and by at least one wei. */
function raise(value: bigint, percent: bigint): bigint {
  const raised = (value * (100n + percent) + 99n) / 100n;
  return raised > value ? raised : value + 1n;
}

function min(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
