import { backoffMs } from "../../base/runtime/retry.ts";
import type { Offence } from "./transport.ts";

/**
 * NET-6: a misbehaving peer collects penalty points, which halve every `HALF_LIFE_MS`. At `BAN_POINTS` it is banned,
 * and each ban lasts twice as long as the previous one. The longest ban is still short, because consensus needs its
 * members.
 */
export interface PeerScore {
  readonly points: number;
  readonly updatedMs: number;
  readonly bans: number;
  readonly bannedUntilMs: number;
}

export const NO_SCORE: PeerScore = { points: 0, updatedMs: 0, bans: 0, bannedUntilMs: 0 };

export const HALF_LIFE_MS = 60_000;
export const BAN_POINTS = 100;
const BAN_FIRST_MS = 5_000;
export const BAN_MAX_MS = 60_000;

export type TransportOffence = "malformed-frame" | "oversize";

const POINTS: Readonly<Record<Offence | TransportOffence, number>> = {
  "malformed-frame": 60,
  oversize: 60,
  "unhandled-message": BAN_POINTS,
  "malformed-message": 60,
  "invalid-signature": 25,
  "invalid-message": 20,
  unrequested: 5,
  "slow-answer": 2,
};

export function pointsAt(score: PeerScore, nowMs: number): number {
  return score.points * 2 ** (-Math.max(0, nowMs - score.updatedMs) / HALF_LIFE_MS);
}

export function isBanned(score: PeerScore, nowMs: number): boolean {
  return nowMs < score.bannedUntilMs;
}

/** The score after an offence, which may have caused a ban. */
export function penalize(score: PeerScore, offence: Offence | TransportOffence, nowMs: number): PeerScore {
  const points = pointsAt(score, nowMs) + POINTS[offence];
  if (points < BAN_POINTS) return { ...score, points, updatedMs: nowMs };
  const durationMs = backoffMs({ firstMs: BAN_FIRST_MS, maxMs: BAN_MAX_MS }, score.bans + 1);
  return { points: 0, updatedMs: nowMs, bans: score.bans + 1, bannedUntilMs: nowMs + durationMs };
}
