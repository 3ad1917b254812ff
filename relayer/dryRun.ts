import { formatEther, formatUnits } from "ethers";

import type { Logger } from "../src/base/runtime/logger.ts";
import type { Ports } from "./assemble.ts";
import type { RelayerConfig } from "./config.ts";
import { toIntent } from "./duties/drafts.ts";
import { Rounds } from "./round.ts";
import { createSources } from "./sources.ts";
import { feesFor } from "./tx/feePolicy.ts";
import { txLimits } from "./txLimits.ts";

/**
 * Returns the calls that the relayer would make now, their simulation results and the current fee. Signs and
 * sends nothing.
 */
export async function dryRun(config: RelayerConfig, ports: Ports, logger: Logger): Promise<object> {
  const sources = createSources(ports, config, undefined, logger);
  // Several duties may need the same call, which is sent only once.
  const calls = new Map<string, { readonly call: string; readonly l1: string }>();
  await new Rounds(sources, ports.createDuties(sources)).run(async (draft) => {
    const { id, label, to, data } = toIntent(ports.chain.chainId, draft);
    const outcome = await sources.preflight(to, data);
    calls.set(id, { call: label, l1: outcome.kind === "ok" ? "accepts" : `${outcome.verdict}: ${outcome.name}` });
  });
  const fees = feesFor(await ports.chain.market(), txLimits(config).fees, false);
  const { address } = ports.signer;
  return {
    address,
    balanceEther: formatEther(await ports.chain.balance(address)),
    calls: [...calls.values()],
    feePerGasGwei: fees.kind === "hold" ? "above the ceiling" : formatUnits(fees.fees.maxFeePerGas, "gwei"),
  };
}
