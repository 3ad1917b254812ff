import type { Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { addSettings } from "../../base/program/options.ts";
import { MARKET_MAKER_FIELDS } from "../../marketMaker/config.ts";

/** `crema market-maker`: offers token swaps between two chains. */
export function addMarketMaker(program: Command): void {
  const group = program.command("market-maker").description("swap tokens between two chains with takers");
  const command = group.command("run").description("offer swaps at your prices; needs tokens on both chains");
  addSettings(command, MARKET_MAKER_FIELDS).action(
    lazy(async () => (await import("../swaps/marketMaker.ts")).serveMarketMaker),
  );
}
