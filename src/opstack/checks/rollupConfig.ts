import * as z from "zod";

import type { BlockId } from "../chain/entry.ts";
import { hash, hex } from "../payload.ts";
import { feeParametersOf, operatorFeeOf, scalarsOf, type SystemConfig } from "./systemConfig.ts";

/** The forks whose ordinary blocks this version understands, oldest first. Ecotone's rules include those of earlier forks. */
const FORKS = [
  "regolith",
  "canyon",
  "delta",
  "ecotone",
  "fjord",
  "granite",
  "holocene",
  "isthmus",
  "jovian",
  "karst",
] as const;
export type Fork = (typeof FORKS)[number];

/** The forks that an operator can have treated as unknown. The rules of the earlier ones apply to every block. */
export const IGNORABLE_FORKS: readonly Fork[] = ["holocene", "isthmus", "jovian", "karst"];

/** Has a `*_time` field like a fork, but only selects the formula for L1's blob base fee. */
const BLOB_SCHEDULE = "pectra_blob_schedule";

/** Seconds, the same for all chains. */
const FJORD_SEQUENCER_DRIFT = 1_800n;

/** The chain's parameters, as returned by `optimism_rollupConfig`. */
export interface RollupConfig {
  readonly genesis: { readonly l1: BlockId; readonly l2: BlockId; readonly timestamp: bigint };
  /** The initial system config, which events on L1 can change. */
  readonly systemConfig: SystemConfig;
  /** Seconds. */
  readonly blockTime: bigint;
  /** In seconds. Applies only before Fjord. */
  readonly maxSequencerDrift: bigint;
  readonly depositContract: string;
  readonly systemConfigContract: string;
  /** The `*_time` fields, in seconds, which the chain's settings repeat. Includes forks that this version does not know. */
  readonly forks: ReadonlyMap<string, bigint>;
  /** When each fork begins, in seconds, oldest first. Includes nested ones, with names such as `base.azul`. */
  readonly schedule: ReadonlyMap<string, bigint>;
  /** The forks whose rules are applied. */
  readonly known: ReadonlySet<string>;
  /** Base fee parameters that apply while the system config's are 0. Undefined if op-node does not report them. */
  readonly feeConstants: Pick<SystemConfig, "denominator" | "elasticity"> | undefined;
}

/** The rollup config is malformed. */
export class RollupConfigError extends Error {
  override readonly name = "RollupConfigError";
}

const integer = z.number().int().nonnegative().transform(BigInt);
const word = hash.transform(BigInt);
const blockId = z.object({ number: integer, hash });

const schema = z.looseObject({
  genesis: z.object({
    l1: blockId,
    l2: blockId,
    l2_time: integer,
    system_config: z.object({
      batcherAddr: hex.transform(BigInt),
      scalar: word,
      gasLimit: integer,
      eip1559Params: hex.transform(BigInt).default(0n),
      operatorFeeParams: word.default(0n),
      minBaseFee: integer.default(0n),
      daFootprintGasScalar: integer.default(0n),
    }),
  }),
  block_time: integer,
  max_sequencer_drift: integer.default(0n),
  deposit_contract_address: hex,
  l1_system_config_address: hex,
  chain_op_config: z
    .object({ eip1559Elasticity: integer, eip1559Denominator: integer, eip1559DenominatorCanyon: integer.nullish() })
    .nullish(),
});

/** Throws `RollupConfigError`. The `ignored` forks count as unknown, and so do all later ones, whose rules build on them. */
export function parseRollupConfig(answer: unknown, ignored: readonly Fork[] = []): RollupConfig {
  const parsed = schema.safeParse(answer);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw new RollupConfigError(
      `the rollup config is malformed: ${issue?.path.join(".") ?? ""}: ${issue?.message ?? ""}`,
    );
  }
  const { genesis, chain_op_config: constants, ...config } = parsed.data;
  const { l1, l2, l2_time: timestamp, system_config: system } = genesis;
  const fields = Object.entries(config);
  const forks = fields.flatMap(([key, value]) => forkIn(key, value));
  const nested = fields.flatMap(([key, value]) => nestedForksIn(key, value));
  const firstIgnored = FORKS.findIndex((fork) => ignored.includes(fork));
  return {
    genesis: { l1, l2, timestamp },
    systemConfig: {
      batcher: system.batcherAddr,
      // If a scalar from before Ecotone is too large, derivation uses the largest possible one.
      ...(scalarsOf(system.scalar) ?? { baseFeeScalar: 0xffff_ffffn, blobBaseFeeScalar: 0n }),
      gasLimit: system.gasLimit,
      denominator: 0n,
      elasticity: 0n,
      ...feeParametersOf(system.eip1559Params),
      ...operatorFeeOf(system.operatorFeeParams),
      minBaseFee: system.minBaseFee,
      daFootprintGasScalar: system.daFootprintGasScalar,
    },
    blockTime: config.block_time,
    maxSequencerDrift: config.max_sequencer_drift,
    depositContract: config.deposit_contract_address,
    systemConfigContract: config.l1_system_config_address,
    forks: new Map(forks),
    schedule: new Map([...forks, ...nested].filter(([fork]) => fork !== BLOB_SCHEDULE).sort(byActivation)),
    known: new Set(firstIgnored === -1 ? FORKS : FORKS.slice(0, firstIgnored)),
    feeConstants: constants
      ? {
          denominator: constants.eip1559DenominatorCanyon ?? constants.eip1559Denominator,
          elasticity: constants.eip1559Elasticity,
        }
      : undefined,
  };
}

type Activation = [fork: string, time: bigint];

/** Treats every `*_time` field as a fork, so that future forks are detected. */
function forkIn(key: string, value: unknown): Activation[] {
  const isTime = key.endsWith("_time") && typeof value === "number" && Number.isInteger(value);
  return isTime ? [[key.slice(0, -"_time".length), BigInt(value)]] : [];
}

/** Base has its own forks in an object, without the suffix: `"base": { "azul": 1780000000 }`. */
function nestedForksIn(group: string, fields: unknown): Activation[] {
  if (typeof fields !== "object" || fields === null) return [];
  return Object.entries(fields).flatMap(([key, value]) =>
    forkIn(group === "base" && !key.endsWith("_time") ? `${group}.${key}_time` : `${group}.${key}`, value),
  );
}

/** Forks with the same time activate in the order in which they were defined. */
function byActivation([fork, time]: Activation, [other, otherTime]: Activation): number {
  const place = (name: string): number => FORKS.findIndex((each) => each === name);
  return Number(time - otherTime) || place(fork) - place(other);
}

/** False for a fork that is treated as unknown. */
export function isActive(config: RollupConfig, fork: Fork | typeof BLOB_SCHEDULE, timestamp: bigint): boolean {
  const begin = config.forks.get(fork);
  return begin !== undefined && timestamp >= begin && (fork === BLOB_SCHEDULE || config.known.has(fork));
}

/** Whether the fork was already active in the previous block. Some rules apply only from a fork's second block on. */
export function wasActive(config: RollupConfig, fork: Fork, timestamp: bigint): boolean {
  return isActive(config, fork, timestamp - config.blockTime);
}

/** DERIVE-5: how many seconds a block with user transactions may be ahead of its L1 origin. */
export function sequencerDrift(config: RollupConfig, l1Timestamp: bigint): bigint {
  return isActive(config, "fjord", l1Timestamp) ? FJORD_SEQUENCER_DRIFT : config.maxSequencerDrift;
}

/** The forks that are active at this time, known or not. */
export function activeForks({ schedule }: RollupConfig, timestamp: bigint): readonly string[] {
  return [...schedule].flatMap(([fork, time]) => (time <= timestamp ? [fork] : []));
}

export function activeUnknownForks(config: RollupConfig, timestamp: bigint): readonly string[] {
  return activeForks(config, timestamp).filter((fork) => !config.known.has(fork));
}

/** The forks that activate in the block with this timestamp, known or not. */
export function forksThatBegin(config: RollupConfig, timestamp: bigint): readonly string[] {
  return activeForks(config, timestamp).slice(activeForks(config, timestamp - config.blockTime).length);
}
