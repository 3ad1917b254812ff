import { z } from "zod";

import { canonicalJson } from "../base/codec/canonicalJson.ts";
import { keccakHash, type Hash } from "../base/crypto/hash.ts";
import { SEATS_MAX } from "./Committee.ts";

/** The limits of a block. */
export interface BlockLimits {
  readonly transactionBytesMax: number;
  readonly transactionsMax: number;
  readonly namespacesMax: number;
  readonly payloadBytesMax: number;
}

const positive = z.int().positive();
const MEBIBYTE = 1024 * 1024;
/** The upper bound for `payloadBytesMax`. */
export const PAYLOAD_BYTES_LIMIT = 32 * MEBIBYTE;
const SHARDS_LIMIT = 255;

const limitsSchema = z.strictObject({
  transactionBytesMax: positive.max(8 * MEBIBYTE),
  transactionsMax: positive.max(100_000),
  namespacesMax: positive.max(10_000),
  payloadBytesMax: positive.max(PAYLOAD_BYTES_LIMIT),
});

const l1FinalitySchema = z.discriminatedUnion("mode", [
  z.strictObject({ mode: z.literal("finalized") }),
  z.strictObject({ mode: z.literal("depth"), depth: z.int().nonnegative() }),
]);

/** Nodes keep the index of an epoch in memory, which takes up to 60 kB for each block. */
export const EPOCH_LENGTH_MAX = 10_000;

/** The settings that all nodes of a network share. Their hash is in genesis. */
export const schema = z.strictObject({
  /** A human-readable name. */
  name: z.string().min(1).max(64),
  /** The chain id of the L1 with the contracts. */
  l1ChainId: positive,
  genesisTimeMs: positive,
  /** The length of an epoch in blocks. Every block at a multiple of this height is a handover. */
  epochLength: positive.max(EPOCH_LENGTH_MAX),
  /** Δ, the assumed upper bound on message delay. The timeouts are 2Δ and 3Δ. */
  deltaMs: positive,
  /** How long a leader waits for transactions before it proposes an empty block. */
  emptyBlockDelayMs: z.int().nonnegative(),
  /** Timers are multiplied by this factor for every failed view since the last finalization. */
  timeoutGrowthPercent: z.int().min(100).max(1000),
  timeoutMaxMs: positive,
  /** A leader that has been silent for this long is skipped immediately, if a quorum has been active. */
  skipTimeoutMs: positive,
  /** How far a block's timestamp may be ahead of a voter's clock. */
  maxClockDriftMs: positive,
  /**
   * Members do not vote for a handover whose anchor lags the latest finalized L1 block by more than this many blocks.
   */
  maxAnchorLag: positive,
  /** When an L1 block is considered final. Use `depth` only on development chains. */
  l1Finality: l1FinalitySchema,
  /** Votes are kept until this many later views are final. */
  voteWindow: positive,
  /** A leader sends its payload whole if the copies for all other members add up to at most this many bytes. */
  inlineTotalBytesMax: z.int().nonnegative(),
  /** The number of shards by committee size. The first entry with enough `members` applies. Without one, each member has one shard. */
  shards: z
    .array(z.strictObject({ members: positive.max(SEATS_MAX), shards: positive.max(SHARDS_LIMIT) }))
    .max(SEATS_MAX),
  /** FREE-1: the bandwidth for traffic without a lease, in the whole network. */
  freeBytesPerSecond: positive,
  limits: limitsSchema,
});

export type ClusterConfig = Readonly<z.infer<typeof schema>>;

/** The config is invalid. Each problem names its field. */
export class ClusterConfigError extends Error {
  override readonly name = "ClusterConfigError";
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(`cluster config: ${problems.join("; ")}`);
    this.problems = problems;
  }
}

/** Checks the parsed JSON or YAML. Throws `ClusterConfigError`. */
export function parse(value: unknown): ClusterConfig {
  const result = schema.safeParse(value);
  if (!result.success) {
    throw new ClusterConfigError(result.error.issues.map((issue) => `${issue.path.join(".")}: ${issue.message}`));
  }
  const problems = relations(result.data);
  if (problems.length > 0) throw new ClusterConfigError(problems);
  return result.data;
}

function relations(config: ClusterConfig): string[] {
  const rules: readonly (readonly [boolean, string])[] = [
    [config.emptyBlockDelayMs < config.deltaMs, "emptyBlockDelayMs must be shorter than deltaMs, or idle views fail"],
    [config.timeoutMaxMs >= 3 * config.deltaMs, "timeoutMaxMs must not be below the advance timer 3 · deltaMs"],
    [config.skipTimeoutMs > 3 * config.deltaMs, "skipTimeoutMs must be longer than the advance timer 3 · deltaMs"],
    [
      config.limits.transactionBytesMax < config.limits.payloadBytesMax,
      "limits.transactionBytesMax must leave room in limits.payloadBytesMax",
    ],
    [
      Math.min(config.limits.transactionsMax, config.limits.namespacesMax) > 1,
      "limits.transactionsMax and limits.namespacesMax must be at least 2, or a handover has room only for its index",
    ],
    [
      config.shards.every(({ members, shards }) => shards >= members && shards <= SHARDS_LIMIT + 1 - members),
      "shards must be at least members and at most 256 - members",
    ],
  ];
  return rules.filter(([holds]) => !holds).map(([, sentence]) => sentence);
}

/** Returns T from DA-1, which determines the shard layout for a committee of this size. */
export function shardCount(config: ClusterConfig, members: number): number {
  const rows = [...config.shards].sort((a, b) => a.members - b.members);
  const row = rows.find((candidate) => candidate.members >= members);
  return Math.min(Math.max(row?.shards ?? members, members), SHARDS_LIMIT + 1 - members);
}

/** The hash of the canonical JSON, which is the `parent` of genesis. */
export function hash(config: ClusterConfig): Hash {
  return keccakHash(new TextEncoder().encode(canonicalJson(config)));
}
