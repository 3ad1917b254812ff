import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { REPEAT_AFTER_MS } from "../../base/runtime/withoutRepeats.ts";
import type { Health } from "../../protocol/api/health.ts";

/** The most changes that are logged in a minute. A later state is logged once the minute is over. */
export const CHANGES_MAX = 10;

/** These are part of normal operation. */
const EXPECTED = ["starting", "stopping", "catching-up", "record-imported"];
/** These stop the whole chain. */
const GRAVE = ["fork", "light-client"];

/** Returns a function that logs each change of a node's problems or warnings. */
export function healthLog(logger: Logger, clock: Clock): (health: Health, warnings: readonly string[]) => void {
  let logged = "";
  let warned = "";
  let warnedMs = -Infinity;
  let minute = { fromMs: -Infinity, changes: 0 };
  return ({ duty, problems: found }, warnings) => {
    const nowMs = clock.monotonicMs();
    if (warnings.join() !== warned && nowMs - warnedMs >= REPEAT_AFTER_MS) {
      warned = warnings.join();
      warnedMs = nowMs;
      if (warned === "") logger.info("the node has no more warnings");
      else logger.warn("the node has warnings", { warnings: warnings.join(" ") });
    }
    if (nowMs - minute.fromMs >= REPEAT_AFTER_MS) minute = { fromMs: nowMs, changes: 0 };
    const problems = found.map(({ code }) => code).join(", ");
    if (problems === logged || minute.changes >= CHANGES_MAX) return;
    logged = problems;
    minute.changes += 1;
    if (problems === "") {
      logger.info("the node is healthy", { duty });
      return;
    }
    const isGrave = found.some(({ code, isLasting }) => isLasting || GRAVE.includes(code));
    const isExpected = !isGrave && found.every(({ code }) => EXPECTED.includes(code));
    const fields = { duty, problems, reasons: found.map(({ message }) => message).join(" ") };
    if (isExpected) logger.info("the node is not ready", fields);
    else logger[isGrave ? "error" : "warn"]("the node is unhealthy", fields);
  };
}
