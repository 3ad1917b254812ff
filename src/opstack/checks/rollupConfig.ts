import * as z from "zod";

import type { BlockId } from "../chain/entry.ts";
import { hash, hex } from "../payload.ts";
import { feeParametersOf, operatorFeeOf, scalarsOf, type SystemConfig } from "./systemConfig.ts";

/** The forks whose blocks can be checked, oldest first. */
const FORKS = ["ecotone", "fjord", "granite", "holocene", "isthmus", "jovian", "karst"] as const;
export type Fork = (typeof FORKS)[number];

/** Ecotone's rules include those of earlier forks. */
const KNOWN: ReadonlySet<string> = new Set([...FORKS, "regolith", "canyon", "delta", "pectra_blob_schedule"]);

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
  /** When each fork begins, in seconds. Includes forks that this version does not know. */
  readonly forks: ReadonlyMap<string, bigint>;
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

/** Throws `RollupConfigError`. An unknown fork is not an error until it activates. */
export function parseRollupConfig(answer: unknown): RollupConfig {
  const parsed = schema.safeParse(answer);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw new RollupConfigError(
      `the rollup config is malformed: ${issue?.path.join(".") ?? ""}: ${issue?.message ?? ""}`,
    );
  }
  const { genesis, chain_op_config: constants, ...config } = parsed.data;
  const { l1, l2, l2_time: timestamp, system_config: system } = genesis;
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
    forks: new Map(Object.entries(config).flatMap(([key, value]) => forkIn(key, value))),
    feeConstants: constants
      ? {
          denominator: constants.eip1559DenominatorCanyon ?? constants.eip1559Denominator,
          elasticity: constants.eip1559Elasticity,
        }
      : undefined,
  };
}

/** Treats every `*_time` field as a fork, so that future forks are detected. */
function forkIn(key: string, value: unknown): [string, bigint][] {
  return key.endsWith("_time") && typeof value === "number" ? [[key.slice(0, -"_time".length), BigInt(value)]] : [];
}

export function isActive({ forks }: RollupConfig, fork: Fork | "pectra_blob_schedule", timestamp: bigint): boolean {
  const begin = forks.get(fork);
  return begin !== undefined && timestamp >= begin;
}

/** Whether the fork was already active in the previous block. Some rules apply only from a fork's second block on. */
export function wasActive(config: RollupConfig, fork: Fork, timestamp: bigint): boolean {
  return isActive(config, fork, timestamp - config.blockTime);
}

/** DERIVE-5: how many seconds a block with user transactions may be ahead of its L1 origin. */
export function sequencerDrift(config: RollupConfig, l1Timestamp: bigint): bigint {
  return isActive(config, "fjord", l1Timestamp) ? FJORD_SEQUENCER_DRIFT : config.maxSequencerDrift;
}

/** The forks that activate in the block with this timestamp. */
export function forksThatBegin(config: RollupConfig, timestamp: bigint): readonly Fork[] {
  return FORKS.filter((fork) => isActive(config, fork, timestamp) && !wasActive(config, fork, timestamp));
}

/** Once an unknown fork is active, no block can be checked. */
export function unknownForks({ forks }: RollupConfig): readonly string[] {
  return [...forks.keys()].filter((fork) => !KNOWN.has(fork));
}
