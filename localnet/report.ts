import { systemClock } from "../src/base/runtime/clock.ts";
import { percentile } from "./chainWatch.ts";
import type { Scene } from "./scenario.ts";

/** The last line of `npm start -- --blocks <n> --json`. */
export interface Report {
  /** The L1 node's client version. */
  readonly l1Client: string;
  readonly chainId: number;
  readonly contracts: Readonly<Record<string, string>>;
  readonly validators: number;
  readonly finalizedHeight: number;
  /** The height of the latest checkpoint on L1. */
  readonly l1Height: number;
  readonly transactionsSubmitted: number;
  /** The number of transactions that appear exactly once in the chain and that `ConfirmationVerifier` accepted. */
  readonly transactionsConfirmedOnL1: number;
  /** The time from a block's timestamp until a client verified its finality. */
  readonly finalityMs: { readonly p50: number; readonly p99: number };
  /** Whole-transaction gas of `L1LightClient.advance`. */
  readonly advanceGas: { readonly p50: number; readonly max: number };
  readonly epochs: number;
  /** The time from startup until a client verified the first final block. */
  readonly firstBlockMs: number;
  readonly elapsedMs: number;
}

const MEDIAN = 0.5;
const TAIL = 0.99;

export function createReport(scene: Scene, l1Client: string, confirmed: number, firstBlockMs: number): Report {
  const { network, chain, checkpoints, rollups } = scene;
  const { stakeTable, lightClient, slasher, confirmationVerifier, outages, leases, swaps, token } = network.book;
  const gas = checkpoints.checkpoints.map((checkpoint) => checkpoint.gas);
  return {
    l1Client,
    chainId: network.book.chainId,
    contracts: { stakeTable, lightClient, slasher, confirmationVerifier, outages, leases, swaps, token },
    validators: network.validators.length,
    finalizedHeight: Number(chain.height()),
    l1Height: Number(checkpoints.height()),
    transactionsSubmitted: rollups.reduce((sum, rollup) => sum + rollup.transactions.size, 0),
    transactionsConfirmedOnL1: confirmed,
    finalityMs: { p50: percentile(chain.finalityMs, MEDIAN), p99: percentile(chain.finalityMs, TAIL) },
    advanceGas: { p50: percentile(gas, MEDIAN), max: Math.max(0, ...gas) },
    epochs: Number(chain.epoch() ?? 0n),
    firstBlockMs: Math.round(firstBlockMs),
    elapsedMs: Math.round(systemClock.monotonicMs()),
  };
}
