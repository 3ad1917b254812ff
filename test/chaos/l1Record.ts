import { toQuantity } from "ethers";

import { stakeTableAt } from "../../src/l1/contracts.ts";
import type { World } from "../relayer/support/world.ts";
import { poolSize } from "./judgement.ts";
import type { RunFolder } from "./runFolder.ts";

/** Describes L1 in one line, so that the timeline shows whether L1 or the relayer stopped first. */
export async function describeL1(world: World): Promise<string> {
  const { provider } = world.anvil;
  const [head, finalized, posted, committees, nonce, pending] = await Promise.all([
    provider.getBlock("latest"),
    provider.getBlock("finalized"),
    world.l1Height(),
    stakeTableAt(world.deployment.book.stakeTable, provider).committeeCount(),
    world.nonce(),
    poolSize(world),
  ]);
  const figures = {
    head: head?.number,
    finalized: finalized?.number,
    baseFee: head?.baseFeePerGas,
    aheadSeconds: head === null ? undefined : head.timestamp - Math.floor(Date.now() / 1_000),
    committees,
    posted,
    height: world.chain.height,
    nonce,
    pending,
  };
  return `L1 ${Object.entries(figures)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(" ")}`;
}

/** Saves L1's blocks, events, mempool and state. `anvil_loadState` accepts the state. */
export async function saveL1({ anvil, deployment }: World, run: RunFolder): Promise<void> {
  await run.save("l1-blocks.json", async () => {
    const blocks: unknown[] = [];
    for (let number = await anvil.provider.getBlockNumber(); number >= deployment.book.deployedAtBlock; number--)
      blocks.push(await anvil.rpc("eth_getBlockByNumber", [toQuantity(number), true]));
    return blocks.toReversed();
  });
  await run.save("l1-events.json", () => anvil.rpc("eth_getLogs", [{ fromBlock: "0x0" }]));
  await run.save("l1-mempool.json", () => anvil.rpc("txpool_content"));
  await run.save("l1-state.json", () => anvil.rpc("anvil_dumpState"));
}
