import { z } from "zod";

import { codec } from "../base/codec/codec.ts";
import { fromHex, toHex, type Hex } from "../base/codec/hex.ts";
import type { Reader } from "../base/codec/reader.ts";
import { hexText } from "../base/codec/schemas.ts";
import type { Writer } from "../base/codec/writer.ts";
import { keccakHash, type Hash } from "../base/crypto/hash.ts";
import * as ClusterConfig from "./ClusterConfig.ts";

/** The version of the first release. */
export const FIRST_VERSION = 1;
/** From this version on, every handover has a record. */
export const RECORD_VERSION = 2;
/** The newest version that this software can run. */
export const VERSION_MAX = 2;

/** How many `Leases` contracts the rules can name besides the original one. */
export const ADDED_LEASES_MAX = 4;
/** The room for the settings of later versions. */
export const EXTENSION_BYTES_MAX = 256;
/** The longest timeout that an upgrade can set. With a longer one, a slip of the pen could halt the chain for good. */
export const TIMEOUT_MS_MAX = 600_000;
/** The same goes for timeouts that stay below the network's delay, so they must be able to grow, and to reach a second. */
const TIMEOUT_MS_MIN = 1_000;
const GROWTH_PERCENT_MIN = 110;
const ADDRESS_BYTES = 20;

/** The cluster config's numbers that can change, in the order of their encoding. */
export const SETTING_NAMES = [
  "deltaMs",
  "emptyBlockDelayMs",
  "timeoutGrowthPercent",
  "timeoutMaxMs",
  "skipTimeoutMs",
  "maxAnchorLag",
  "voteWindow",
  "inlineTotalBytesMax",
  "freeBytesPerSecond",
] as const satisfies readonly (keyof ClusterConfig.ClusterConfig)[];

export type Settings = Pick<ClusterConfig.ClusterConfig, (typeof SETTING_NAMES)[number] | "limits">;

/** A `Leases` contract that was deployed after the network. Its lease ids start at `number` · 2^32 + 1. */
export interface AddedLeases {
  readonly number: number;
  /** In lower case. */
  readonly address: Hex;
  readonly deployedAtBlock: number;
}

/** The contracts whose leases nodes honour. The original one is in the address book, and has the number 0. */
export interface LeasesContracts {
  readonly original: boolean;
  readonly added: readonly AddedLeases[];
}

/** Everything that five sixths of the weight can change on a running network. */
export interface Rules extends Settings {
  /** 0 for the rules of the cluster config. Later rules have higher numbers. */
  readonly number: number;
  readonly version: number;
  /** The rules take effect after a handover whose timestamp is at least `notBeforeMs`, and below `expiresMs`. */
  readonly notBeforeMs: number;
  readonly expiresMs: number;
  readonly leases: LeasesContracts;
  /** The settings that a later version adds, which this one passes on unread. Empty in version 2. */
  readonly extension: Uint8Array;
}

const address = hexText({ bytes: ADDRESS_BYTES, message: "expected 0x and 40 hexadecimal digits, in quotes" }).describe(
  "the contract's address",
);
const { shape } = ClusterConfig.schema;

/** A rules file. It states every setting, so that the same file always gives the same hash. */
export const schema = z.strictObject({
  number: z.int().min(1).max(0xffff_ffff),
  version: z.int().min(RECORD_VERSION).max(0xffff),
  notBeforeMs: z.int().nonnegative(),
  expiresMs: z.int().positive(),
  deltaMs: shape.deltaMs,
  emptyBlockDelayMs: shape.emptyBlockDelayMs,
  timeoutGrowthPercent: shape.timeoutGrowthPercent,
  timeoutMaxMs: shape.timeoutMaxMs,
  skipTimeoutMs: shape.skipTimeoutMs,
  maxAnchorLag: shape.maxAnchorLag,
  voteWindow: shape.voteWindow,
  inlineTotalBytesMax: shape.inlineTotalBytesMax,
  freeBytesPerSecond: shape.freeBytesPerSecond,
  limits: shape.limits,
  leases: z.strictObject({
    original: z.boolean(),
    added: z
      .array(z.strictObject({ number: z.int().min(1).max(0xffff), address, deployedAtBlock: z.int().nonnegative() }))
      .max(ADDED_LEASES_MAX),
  }),
});

export type RulesFile = z.infer<typeof schema>;

export function fromFile(file: RulesFile): Rules {
  const added = file.leases.added.map((contract) => ({ ...contract, address: toHex(fromHex(contract.address)) }));
  return { ...file, leases: { ...file.leases, added }, extension: new Uint8Array(0) };
}

export function toFile(rules: Rules): RulesFile {
  const { number, version, notBeforeMs, expiresMs, leases } = rules;
  const added = leases.added.map((contract) => ({ ...contract }));
  return { number, version, notBeforeMs, expiresMs, ...settingsOf(rules), leases: { ...leases, added } };
}

/** Rules number 0. */
export function first(config: ClusterConfig.ClusterConfig): Rules {
  return {
    number: 0,
    version: config.protocolVersion ?? FIRST_VERSION,
    notBeforeMs: 0,
    expiresMs: 0,
    ...settingsOf(config),
    leases: { original: true, added: [] },
    extension: new Uint8Array(0),
  };
}

/** The settings of an epoch. The result is not the config of genesis, so its hash means nothing. */
export function applied(config: ClusterConfig.ClusterConfig, rules: Rules): ClusterConfig.ClusterConfig {
  return { ...config, ...settingsOf(rules) };
}

function settingsOf(from: Settings): Settings {
  return settingsFrom(
    (name) => from[name],
    (name) => from.limits[name],
  );
}

/** Asks for the values in the order of their encoding. */
function settingsFrom(
  setting: (name: (typeof SETTING_NAMES)[number]) => number,
  limit: (name: keyof ClusterConfig.BlockLimits) => number,
): Settings {
  return {
    deltaMs: setting("deltaMs"),
    emptyBlockDelayMs: setting("emptyBlockDelayMs"),
    timeoutGrowthPercent: setting("timeoutGrowthPercent"),
    timeoutMaxMs: setting("timeoutMaxMs"),
    skipTimeoutMs: setting("skipTimeoutMs"),
    maxAnchorLag: setting("maxAnchorLag"),
    voteWindow: setting("voteWindow"),
    inlineTotalBytesMax: setting("inlineTotalBytesMax"),
    freeBytesPerSecond: setting("freeBytesPerSecond"),
    limits: {
      transactionBytesMax: limit("transactionBytesMax"),
      transactionsMax: limit("transactionsMax"),
      namespacesMax: limit("namespacesMax"),
      payloadBytesMax: limit("payloadBytesMax"),
    },
  };
}

/** Whether handovers have records under these rules, and their namespace is closed to users. */
export function hasRecords({ version }: Pick<Rules, "version">): boolean {
  return version >= RECORD_VERSION;
}

/**
 * UPGRADE-1: says why `rules` cannot follow those in force. Every version judges this in the same way, even for rules that
 * it cannot run.
 */
export function problems(rules: Rules, inForce: Rules, config: ClusterConfig.ClusterConfig): string[] {
  const form = schema.safeParse(toFile(rules));
  if (!form.success) return form.error.issues.map(({ path, message }) => `${path.join(".")}: ${message}`);
  const checks: readonly (readonly [boolean, string])[] = [
    [rules.number > inForce.number, `number must be above ${String(inForce.number)}, that of the rules in force`],
    [rules.version >= inForce.version, `version must not fall below ${String(inForce.version)}`],
    [rules.notBeforeMs < rules.expiresMs, "expiresMs must be after notBeforeMs"],
    [rules.timeoutMaxMs <= TIMEOUT_MS_MAX, `timeoutMaxMs must not exceed ${String(TIMEOUT_MS_MAX)}`],
    [rules.timeoutMaxMs >= TIMEOUT_MS_MIN, `timeoutMaxMs must be at least ${String(TIMEOUT_MS_MIN)}`],
    [
      rules.timeoutGrowthPercent >= GROWTH_PERCENT_MIN,
      `timeoutGrowthPercent must be at least ${String(GROWTH_PERCENT_MIN)}`,
    ],
    [rules.version > RECORD_VERSION || rules.extension.length === 0, "version 2 has no further settings"],
    ...ClusterConfig.LIMIT_NAMES.map((name) => {
      const least = inForce.limits[name];
      return [rules.limits[name] >= least, `limits.${name} must not fall below ${String(least)}`] as const;
    }),
  ];
  return [
    ...checks.filter(([holds]) => !holds).map(([, sentence]) => sentence),
    ...ClusterConfig.relations(applied(config, rules)),
    ...ClusterConfig.crampedLimits(rules),
    ...leaseProblems(rules.leases.added, inForce.leases.added),
  ];
}

function leaseProblems(added: readonly AddedLeases[], before: readonly AddedLeases[]): string[] {
  const found: string[] = [];
  if (added.some(({ number }, at) => number <= (added[at - 1]?.number ?? 0))) {
    found.push("leases.added must be in ascending order of number, without repeats");
  }
  if (new Set(added.map((contract) => contract.address)).size < added.length) {
    found.push("leases.added must not name an address twice");
  }
  for (const old of before) {
    if (added.some((contract) => contract.number === old.number && contract.address !== old.address)) {
      found.push(`leases.added: contract ${String(old.number)} is ${old.address}, so another one needs a new number`);
    }
  }
  return found;
}

export function write(writer: Writer, rules: Rules): void {
  writer.u32(rules.number).u16(rules.version).u64(BigInt(rules.notBeforeMs)).u64(BigInt(rules.expiresMs));
  for (const name of SETTING_NAMES) writer.u64(BigInt(rules[name]));
  for (const name of ClusterConfig.LIMIT_NAMES) writer.u32(rules.limits[name]);
  writer.bool(rules.leases.original).list(rules.leases.added, (out, contract) => {
    out.u16(contract.number).fixed(fromHex(contract.address), ADDRESS_BYTES).u64(BigInt(contract.deployedAtBlock));
  });
  writer.bytes(rules.extension);
}

/** Only decodes. `problems` says whether the values make sense. */
export function read(reader: Reader): Rules {
  const integer = (): number => {
    const value = Number(reader.u64());
    return Number.isSafeInteger(value) ? value : reader.refuse("a setting must be below 2^53");
  };
  return {
    number: reader.u32(),
    version: reader.u16(),
    notBeforeMs: integer(),
    expiresMs: integer(),
    ...settingsFrom(integer, () => reader.u32()),
    leases: {
      original: reader.bool(),
      added: reader.list(ADDED_LEASES_MAX, () => {
        return { number: reader.u16(), address: toHex(reader.fixed(ADDRESS_BYTES)), deployedAtBlock: integer() };
      }),
    },
    extension: reader.bytes(EXTENSION_BYTES_MAX),
  };
}

export const { encode, decode } = codec(write, read);

const known = new WeakMap<Rules, Hash>();

/** keccak256 of the encoding. */
export function hash(rules: Rules): Hash {
  const found = known.get(rules) ?? keccakHash(encode(rules));
  known.set(rules, found);
  return found;
}
