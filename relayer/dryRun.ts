import { formatEther, formatUnits } from "ethers";

import type { Warn } from "../src/base/config/warnings.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import type { Ports } from "./assemble.ts";
import type { RelayerConfig } from "./config.ts";
import { toIntent } from "./duties/drafts.ts";
import { Rounds } from "./round.ts";
import { createSources } from "./sources.ts";
import type { Simulation } from "./tx/chain.ts";
import { feesFor } from "./tx/feePolicy.ts";
import { txLimits } from "./txLimits.ts";

/**
 * Returns the calls that the relayer would make now, their simulation results and the current fee. Signs and
 * sends nothing.
 */
export async function dryRun(config: RelayerConfig, ports: Ports, logger: Logger, warn: Warn): Promise<object> {
  const { chain, signer, classify } = ports;
  const { address } = signer;
  const [market, balance] = await Promise.all([chain.market(), chain.balance(address)]);
  const verdictOn = (outcome: Simulation): string => {
    if (outcome.kind === "revert") {
      const { verdict, name } = classify(outcome.revertData);
      return `${verdict}: ${name}`;
    }
    // A simulation pays no fee, so it succeeds for an empty account as well.
    const canPay = balance > 0n && balance >= outcome.gas * market.baseFeePerGas;
    return canPay ? "accepts" : "unfunded: the account cannot pay the fee";
  };
  const sources = createSources(ports, config, undefined, logger);
  // Several duties may need the same call, which is sent only once.
  const calls = new Map<string, { readonly call: string; readonly l1: string }>();
  await new Rounds(sources, ports.createDuties(sources)).run(async (draft) => {
    const { id, label, to, data } = toIntent(chain.chainId, draft);
    calls.set(id, { call: label, l1: verdictOn(await chain.simulate({ from: address, to, data })) });
  });
  const fees = feesFor(market, txLimits(config).fees, false);
  if (balance === 0n) warn(`the account ${address} has no ether on chain ${String(chain.chainId)}: send it some`);
  return {
    address,
    balanceEther: formatEther(balance),
    calls: [...calls.values()],
    feePerGasGwei: fees.kind === "hold" ? "above the ceiling" : formatUnits(fees.fees.maxFeePerGas, "gwei"),
  };
}
