import { join } from "node:path";

import * as z from "zod";

import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "../../base/crypto/bls.ts";
import { DUTIES } from "../../protocol/api/health.ts";
import * as Scalar from "../../protocol/api/scalars.ts";
import * as UpgradeViews from "../../protocol/api/upgradeViews.ts";

export const RESUME_PATH = "/resume";
export const HEALTH_PATH = "/health";
/** A route of its own, because older commands reject unknown fields in the health. */
export const WARNINGS_PATH = "/warnings";
export const MEMBERS_PATH = "/members";
export const UPGRADES_PATH = "/upgrades";
export const RETIREMENT_PATH = "/retirement";

export const resumeRequestBody = z.strictObject({
  epoch: Scalar.epoch,
  block: Scalar.hash,
  committee: Scalar.committeeId,
});
export const signingAnswerBody = z.object({ refusal: z.record(z.string(), z.json()).nullable() });
export const upgradeRequestBody = z.strictObject({ rules: UpgradeViews.rules, isDryRun: z.boolean() });
export const upgradesBody = z.object({ status: UpgradeViews.upgradeStatus, versions: UpgradeViews.versions });
export const retirementRequestBody = z.strictObject({
  height: Scalar.height,
  committee: Scalar.committeeId,
  isDryRun: z.boolean(),
});
export const retirementAnswerBody = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("refused"), reason: z.string() }),
  z.object({
    kind: z.literal("valid"),
    /** During a move, an operator runs nodes of two networks, and must see which one this is. */
    chain: z.object({ name: z.string(), genesisHash: Scalar.hash, height: Scalar.height }).optional(),
  }),
  z.object({
    kind: z.literal("signed"),
    key: Scalar.fixedBytes(PUBLIC_KEY_BYTES),
    signature: Scalar.fixedBytes(SIGNATURE_BYTES),
  }),
]);
export const healthBody = z.object({
  height: Scalar.height,
  duty: z.enum(DUTIES),
  validator: Scalar.validatorId.exactOptional(),
  isVoting: z.boolean(),
  problems: z
    .array(z.object({ code: z.string(), message: z.string(), remedy: z.string(), isLasting: z.boolean() }))
    .readonly(),
});

export const membersBody = z.array(
  z.object({ address: z.string().nullable(), connected: z.boolean(), validator: z.int().optional() }),
);

export type RetirementRequest = z.output<typeof retirementRequestBody>;
export type RetirementAnswer = z.output<typeof retirementAnswerBody>;
export type UpgradeRequest = z.output<typeof upgradeRequestBody>;
export type UpgradeReport = z.output<typeof upgradesBody>;

/** The other members, from L1. A node of the first release does not send their numbers. */
export type Members = z.output<typeof membersBody>;

/** The health of a node, and the height of its newest final block. */
export type HealthAtHeight = z.output<typeof healthBody>;

/** The node is unreachable or rejected the request. */
export class AdminError extends Error {
  override readonly name = "AdminError";
}

export function adminSocketPath(dataDir: string): string {
  return join(dataDir, "admin.sock");
}
