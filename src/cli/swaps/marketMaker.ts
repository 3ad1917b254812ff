import { openWallet } from "../../l1/account.ts";
import { readMarketMakerConfig } from "../../marketMaker/config.ts";
import { runMarketMaker } from "../../marketMaker/run.ts";
import { sourcesOf, type Flags } from "../../program/options.ts";
import { runUntilStopped } from "../../program/service.ts";

/** `crema market-maker run`. */
export async function serveMarketMaker(options: Flags): Promise<void> {
  const config = readMarketMakerConfig(sourcesOf(options));
  const wallet = await openWallet(config.keyFile, config.passwordFile ?? undefined);
  await runUntilStopped("market-maker", config.logLevel, (logger, signal) =>
    runMarketMaker(config, wallet, logger, signal),
  );
}
