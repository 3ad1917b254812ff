import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { openWallet } from "../../l1/account.ts";
import { readMarketMakerConfig } from "../../marketMaker/config.ts";
import { runMarketMaker } from "../../marketMaker/run.ts";

/** `crema market-maker run`. */
export async function serveMarketMaker(options: Flags): Promise<void> {
  const config = readMarketMakerConfig(sourcesOf(options));
  const wallet = await openWallet(config.keyFile, config.passwordFile ?? undefined, "passwordFile");
  await runUntilStopped("market-maker", config.logLevel, (logger, signal) =>
    runMarketMaker(config, wallet, logger, signal),
  );
}
