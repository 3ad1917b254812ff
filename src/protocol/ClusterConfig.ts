import { z } from "zod";

import { canonicalJson } from "../base/codec/canonicalJson.ts";
import { hexText } from "../base/codec/schemas.ts";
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

/**
 * UPGRADE-9: no rules can allow more than this, because the released SDK refuses more. Whatever is final, or may belong to
 * another epoch, is decoded with these limits.
 */
export const LIMITS_MAX: BlockLimits = {
  transactionBytesMax: 8 * MEBIBYTE,
  transactionsMax: 100_000,
  namespacesMax: 10_000,
  payloadBytesMax: PAYLOAD_BYTES_LIMIT,
};

/** UPGRADE-10: from version 2, the largest record and the index must fit in a handover, beside a user's transaction. */
export const LIMITS_MIN: BlockLimits = {
  transactionBytesMax: 4_096,
  transactionsMax: 4,
  namespacesMax: 3,
  payloadBytesMax: 8_192,
};

export const LIMIT_NAMES = [
  "transactionBytesMax",
  "transactionsMax",
  "namespacesMax",
  "payloadBytesMax",
] as const satisfies readonly (keyof BlockLimits)[];

const limitsSchema = z.strictObject({
  transactionBytesMax: positive.max(LIMITS_MAX.transactionBytesMax),
  transactionsMax: positive.max(LIMITS_MAX.transactionsMax),
  namespacesMax: positive.max(LIMITS_MAX.namespacesMax),
  payloadBytesMax: positive.max(LIMITS_MAX.payloadBytesMax),
});

const hashText = hexText({
  bytes: 32,
  isLowerCase: true,
  message: "expected 0x and 64 lower-case hexadecimal digits, in quotes",
});

const l1FinalitySchema = z.discriminatedUnion("mode", [
  z.strictObject({ mode: z.literal("finalized") }),
  z.strictObject({ mode: z.literal("depth"), depth: z.int().nonnegative() }),
]);

/** Nodes keep the index of an epoch in memory, which takes up to 60 kB for each block. */
export const EPOCH_LENGTH_MAX = 10_000;

/** The settings with which all nodes of a network start. Their hash is in genesis, and `Rules` can replace some of them. */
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
  /** Starts the network at version 2, which the first release cannot run. Without this key, it starts at version 1. */
  protocolVersion: z.literal(2, "expected 2; leave the key out to start at version 1").exactOptional(),
  /** The network that this one continues, and the handover at which that network was retired. */
  predecessor: z.strictObject({ genesisHash: hashText, height: positive, block: hashText }).exactOptional(),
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
  const problems = [
    ...relations(result.data),
    ...(result.data.protocolVersion === 2 ? crampedLimits(result.data) : []),
  ];
  if (problems.length > 0) throw new ClusterConfigError(problems);
  return result.data;
}

/** UPGRADE-10: names the limits that leave no room for a handover's record. */
export function crampedLimits({ limits }: Pick<ClusterConfig, "limits">): string[] {
  return LIMIT_NAMES.filter((name) => limits[name] < LIMITS_MIN[name]).map(
    (name) => `limits.${name} must be at least ${String(LIMITS_MIN[name])}, or a handover has no room for its record`,
  );
}

/** Names the settings that contradict each other. */
export function relations(config: ClusterConfig): string[] {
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
