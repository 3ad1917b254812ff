import { systemClock } from "../../src/base/runtime/clock.ts";
import { startAnvil, type Anvil, type AnvilOptions } from "./anvil.ts";
import { oncePerRun } from "./oncePerRun.ts";

/** Says how to bring an empty chain into the state that a test starts from. */
export interface L1Recipe<Facts> {
  /** Recipes with the same key must do the same. */
  readonly key: string;
  /** Returns what tests need to know about the state, such as addresses, as plain data. */
  prepare(anvil: Anvil): Promise<Facts>;
}

/**
 * Starts an L1 node on a copy of a state that is prepared once per run. The copy has all blocks and events, but cannot
 * answer calls at the blocks of the preparation.
 */
export async function startPreparedL1<Facts>(
  recipe: L1Recipe<Facts>,
  options: Omit<AnvilOptions, "chainId"> = {},
): Promise<{ readonly anvil: Anvil; readonly facts: Facts }> {
  const { state, facts } = await oncePerRun(`L1: ${recipe.key}`, () => prepare(recipe));
  const { slotsInEpoch = 1 } = options;
  const anvil = await startAnvil({ slotsInEpoch });
  await anvil.rpc("anvil_loadState", [state]);
  // The recipe may have moved the clock forward, and time must not go back.
  const { timestamp = 0 } = (await anvil.provider.getBlock("latest")) ?? {};
  await anvil.rpc("evm_setTime", [Math.max(timestamp + 1, Math.ceil(systemClock.wallMs() / 1_000))]);
  // Mine until the finalized block has a state.
  await anvil.mine(2 * slotsInEpoch);
  await anvil.setMining(options);
  return { anvil, facts };
}

async function prepare<Facts>(recipe: L1Recipe<Facts>): Promise<{ readonly state: unknown; readonly facts: Facts }> {
  const anvil = await startAnvil();
  try {
    const facts = await recipe.prepare(anvil);
    return { facts, state: await anvil.rpc("anvil_dumpState") };
  } finally {
    await anvil.stop();
  }
}
