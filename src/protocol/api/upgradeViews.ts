import * as z from "zod";

import * as ClusterConfig from "../ClusterConfig.ts";
import { SEATS_MAX } from "../Committee.ts";
import * as Rules from "../Rules.ts";
import * as Scalar from "./scalars.ts";
import { limits } from "./views.ts";

/** The JSON form of the rules, of a node's view of them, and of the versions that the members run. */

/** Each key of two committees may have signed four sets of rules. */
const SIGNED_MAX = 8 * SEATS_MAX;
const SOFTWARE_LENGTH_MAX = 32;

const count = z.int().nonnegative();

/** Like a rules file, but lenient, and with room for rules number 0 and for those of later versions. */
export const rules = z.object({
  number: count,
  version: count,
  notBeforeMs: count,
  expiresMs: count,
  deltaMs: count,
  emptyBlockDelayMs: count,
  timeoutGrowthPercent: count,
  timeoutMaxMs: count,
  skipTimeoutMs: count,
  maxAnchorLag: count,
  voteWindow: count,
  inlineTotalBytesMax: count,
  freeBytesPerSecond: count,
  limits,
  leases: z.object({
    original: z.boolean(),
    added: z
      .array(z.object({ number: count, address: Scalar.address, deployedAtBlock: count }))
      .max(Rules.ADDED_LEASES_MAX)
      .readonly(),
  }),
  extension: Scalar.bytes(Rules.EXTENSION_BYTES_MAX),
}) satisfies z.ZodType<Rules.Rules>;

/** See `UpgradeStatus`. */
export const upgradeStatus = z.object({
  versionMax: count,
  isCurrent: z.boolean(),
  handover: Scalar.height,
  rules,
  since: Scalar.height,
  recordsAbove: Scalar.height.exactOptional(),
  pending: z.object({ rules, height: Scalar.height }).exactOptional(),
  lapsedNumber: count.exactOptional(),
  committee: Scalar.committeeId,
  totalWeight: Scalar.uint64,
  threshold: Scalar.uint64,
  signed: z
    .array(z.object({ rules, signers: z.array(Scalar.validatorId).max(SEATS_MAX).readonly(), weight: Scalar.uint64 }))
    .max(SIGNED_MAX)
    .readonly(),
});

/** `protocol` is the newest protocol version that the software can run. */
const version = z.object({ software: z.string().max(SOFTWARE_LENGTH_MAX), protocol: count });

/** A node's own version, and what the members of the current committee have told it about theirs. */
export const versions = z.object({
  own: version,
  committee: Scalar.committeeId,
  members: z
    .array(z.object({ validator: Scalar.validatorId, weight: Scalar.uint64, runs: version.exactOptional() }))
    .max(SEATS_MAX)
    .readonly(),
});

export type Versions = z.output<typeof versions>;

/** The cluster config, which a client checks against the genesis hash. */
export const cluster = ClusterConfig.schema;
