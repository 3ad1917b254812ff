import { systemClock } from "../../base/runtime/clock.ts";
import { immutablesOf } from "../deployment/deployedCode.ts";
import { releasedCode } from "../deployment/releasedCode.ts";
import { atOneBlock } from "../rpc/atOneBlock.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { cached } from "./cached.ts";
import type { Highest, Terms } from "./stakeData.ts";
import type { StakeSource } from "./stakeSource.ts";

/** Blocks between two readings of the highest penalty. Most L1 nodes keep the state of this many. */
const RAMP_BLOCKS = 100;

/** Reads the stake table's terms. Those that cannot change are read only once. */
export class TermsReader {
  readonly #source: StakeSource;
  readonly #fixed = cached(Infinity, () => readFixed(this.#source));
  readonly #highestAtLaunch = cached(Infinity, () => highestAtLaunch(this.#source));

  constructor(source: StakeSource) {
    this.#source = source;
  }

  async read(): Promise<Terms> {
    const [fixed, [before, now]] = await Promise.all([
      this.#fixed(),
      atOneBlock(this.#source.provider, (blockTag) =>
        Promise.all([this.#highestBefore(blockTag), highestAt(this.#source, blockTag)]),
      ),
    ]);
    if (now === undefined) throw new L1DataError("the Ethereum endpoint does not have its own newest block: try again");
    const aheadMs = now.atMs - systemClock.wallMs();
    // Ethereum's newest block is always a few seconds old.
    return { ...fixed, aheadMs: Math.abs(aheadMs) < 60_000 ? 0 : aheadMs, ramp: [before ?? now, now] };
  }

  /** An earlier sample of the penalty cap. Without one, users are told that they can lose everything. */
  async #highestBefore(number: number): Promise<Highest | undefined> {
    const sample = (blockTag: number): Promise<Highest | undefined> =>
      highestAt(this.#source, blockTag).catch(() => undefined);
    return (
      (await this.#highestAtLaunch()) ??
      (await sample(Math.max(number - RAMP_BLOCKS, this.#source.network.deployedAtBlock + 2))) ??
      // A node that has just started from a snapshot has no older states yet.
      sample(number - 1)
    );
  }
}

async function readFixed({ contracts: { stakeTable, token } }: StakeSource): Promise<Omit<Terms, "aheadMs" | "ramp">> {
  const [symbol, unbonding, rotation, bond, minSeatStake] = await Promise.all([
    token.symbol(),
    stakeTable.UNBONDING(),
    stakeTable.ROTATION_INTERVAL(),
    stakeTable.BOND(),
    stakeTable.MIN_SEAT_STAKE(),
  ]);
  return { symbol, bond, minSeatStake, unbondingMs: Number(unbonding) * 1_000, rotationMs: Number(rotation) * 1_000 };
}

/** The penalty cap is the same for all validators, so this queries the unused id 0. */
async function highestAt({ provider, contracts }: StakeSource, blockTag: number): Promise<Highest | undefined> {
  const [block, [, penalty]] = await Promise.all([
    provider.getBlock(blockTag),
    contracts.stakeTable.penalty(0, { blockTag }),
  ]);
  return block === null ? undefined : { atMs: block.timestamp * 1_000, penalty };
}

/** The penalty cap at the launch. It has no getter, so it is read from the code. Undefined for unknown code. */
async function highestAtLaunch({ provider, network, stakeTableCode }: StakeSource): Promise<Highest | undefined> {
  if (stakeTableCode === undefined) return undefined;
  const [code, released] = [await provider.getCode(network.stakeTable), releasedCode("StakeTable")];
  const values = immutablesOf(code, stakeTableCode) ?? (released && immutablesOf(code, released.deployed));
  const [launchedAt, penalty] = [values?.get("LAUNCHED_AT"), values?.get("LAUNCH_PENALTY")];
  if (launchedAt === undefined || penalty === undefined) return undefined;
  return { atMs: Number(launchedAt) * 1_000, penalty };
}
