import { isBug } from "../../base/runtime/assert.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import type { Ending } from "../engine/driver.ts";
import type { Stages } from "./stages.ts";

/** The pause after an internal error. */
const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 60_000 };

/**
 * Runs the node's main loop until `signal` aborts. Rejects only if the disk or the signer fails. After an internal
 * error, the node re-enters the epoch from its state on disk.
 */
export async function runEpochs(
  stages: Pick<Stages, "begin" | "isResumeDue" | "catchUp" | "nextSeat" | "runEpoch" | "follow">,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  signal: AbortSignal,
): Promise<void> {
  let ending: Ending = "behind";
  let failures = 0;
  while (!signal.aborted) {
    const stage = stages.begin();
    try {
      if (ending !== "handover" || stages.isResumeDue()) await stages.catchUp(stage);
      const members = await stages.nextSeat();
      if (members === undefined) await stages.follow(stage);
      else logger.info("epoch", { epoch: members.epoch, committee: members.committee.id, seat: members.seat });
      ending = members === undefined ? "handover" : await stages.runEpoch(members, stage);
      if (ending === "handover") failures = 0;
    } catch (error) {
      if (!isBug(error)) throw error;
      failures += 1;
      const pauseMs = backoffMs(BACKOFF, failures);
      logger.error("re-entering the epoch after an internal error", { error, pauseMs });
      await sleep(clock, pauseMs, signal);
      ending = "behind";
    }
  }
}
