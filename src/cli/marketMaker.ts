import type { Command } from "commander";

import { openWallet } from "../l1/account.ts";
import { MARKET_MAKER_FIELDS, readMarketMakerConfig } from "../marketMaker/config.ts";
import { runMarketMaker } from "../marketMaker/run.ts";
import { addSettings, sourcesOf } from "../program/options.ts";
import { runUntilStopped } from "../program/service.ts";

/** `crema market-maker`: offers token swaps between two chains. */
export function addMarketMaker(program: Command): void {
  const group = program.command("market-maker").description("swap tokens between two chains with takers");
  const command = group.command("run").description("offer swaps at your prices; needs tokens on both chains");
  addSettings(command, MARKET_MAKER_FIELDS).action(async (options: Record<string, string>) => {
    const config = readMarketMakerConfig(sourcesOf(options));
    const wallet = await openWallet(config.keyFile, config.passwordFile ?? undefined);
    await runUntilStopped("market-maker", config.logLevel, (logger, signal) =>
      runMarketMaker(config, wallet, logger, signal),
    );
  });
}
