import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Random } from "../../base/runtime/random.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import type { Client } from "../../sdk/client.ts";
import { SETTINGS_REPEAT_MS, type Chain } from "../chain/confirmedChain.ts";
import * as Entry from "../chain/entry.ts";
import type { Checker } from "./checker.ts";
import type { Confirmed } from "./confirmed.ts";

/** Base interval for checking whether the settings need resubmitting. Each checker scales it by its position in the list. */
const REPEAT_PAUSE_MS = 2_000;
const REPEAT_TIMEOUT_MS = 30_000;

export interface RepeatPorts {
  readonly chain: Chain;
  readonly client: Pick<Client, "submit">;
  readonly confirmed: Confirmed;
  readonly checker: Checker;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** CHAIN-6: resubmits the settings. The checkers' intervals are staggered, so usually only one of them does it. */
export async function repeatSettings(ports: RepeatPorts): Promise<void> {
  const { chain, client, confirmed, checker, clock, random, logger, signal } = ports;
  while (!isAborted(signal)) {
    const waitMs = REPEAT_PAUSE_MS * (1 + (checker.seat()?.place ?? 0));
    await sleep(clock, waitMs, signal);
    const { settings } = confirmed;
    const isWanted = confirmed.isCaughtUp && confirmed.settingsAgeMs > SETTINGS_REPEAT_MS;
    if (isAborted(signal) || settings === undefined || checker.seat() === undefined || !isWanted) continue;
    try {
      const entry = Entry.repeated(settings.entry, random);
      await client.submit(chain.namespace, entry, { signal, timeoutMs: REPEAT_TIMEOUT_MS });
    } catch (error) {
      if (!isAborted(signal)) logger.warn("failed to resubmit the settings", { error });
    }
  }
}
