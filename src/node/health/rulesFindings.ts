import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { Finding } from "./problems.ts";
import { ruleDate } from "./ruleDate.ts";

/** UPGRADE-12: what the rules mean for this node's health. */

/** A node reads each handover's record a moment after the handover is final, so only a longer wait is a problem. */
export const UNREAD_MS = 10_000;

/** `unreadMs` is how long the node has lacked the record of its last handover. */
export function rulesFinding({ rules, versionMax }: UpgradeStatus, unreadMs: number): Finding | undefined {
  if (rules.version > versionMax) {
    const detail = `Rules ${rules.number} need protocol version ${rules.version}, and this release runs up to version ${versionMax}.`;
    return { code: "rules-unsupported", detail };
  }
  return unreadMs > UNREAD_MS ? { code: "rules-unknown", ageMs: unreadMs } : undefined;
}

/** The text has no countdown, because every change of a warning is logged. */
export function rulesWarnings({ pending, versionMax }: UpgradeStatus): readonly string[] {
  if (pending === undefined) return [];
  const { number, version, notBeforeMs } = pending.rules;
  const when = `Rules ${number} take effect at the first handover from ${ruleDate(notBeforeMs)}`;
  if (version <= versionMax) return [`${when}. \`crema upgrade status\` shows what changes.`];
  return [
    `${when}. They need protocol version ${version}, and this release runs up to version ${versionMax}, so upgrade it before then.`,
  ];
}
