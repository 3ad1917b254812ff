import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";
import { StartError, type L1Fork } from "./options.ts";

/** The forks in geth's chain config that come before or with Osaka, and are activated by time. */
const UP_TO_OSAKA = ["shanghaiTime", "cancunTime", "pragueTime", "osakaTime"];

/** Returns geth's chain config with every fork up to `fork` active from the start, and none after it. */
export function gethConfigAt(fork: L1Fork, config: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const active = fork === "osaka" ? UP_TO_OSAKA : [...UP_TO_OSAKA, "amsterdamTime"];
  const others = Object.entries(config).filter(([name]) => !name.endsWith("Time"));
  return Object.fromEntries([...others, ...active.map((name) => [name, 0] as const)]);
}

/** Throws unless L1 runs the fork. An older geth ignores a fork that it does not know, and a saved chain keeps its own. */
export async function requireFork(provider: RpcProvider, fork: L1Fork): Promise<void> {
  const block: unknown = await provider.send("eth_getBlockByNumber", ["latest", false]);
  const isAmsterdam = typeof block === "object" && block !== null && "slotNumber" in block;
  if (isAmsterdam === (fork === "amsterdam")) return;
  throw new StartError(
    `L1 does not run the ${fork} fork: either this geth is too old for it, or the network in --data was created with another fork`,
  );
}
