/**
 * Kills the processes that its parent leaves behind. The parent writes `add <pid>` or `remove <pid>` to stdin whenever
 * a process group starts or exits. Stdin closes when the parent dies for any reason. Every group still listed then gets
 * SIGTERM and, after a grace period, SIGKILL.
 */
import { createInterface } from "node:readline";

import { exitNow } from "../src/base/program/exit.ts";
import { ignoreSignals, TERMINAL_SIGNALS } from "../src/base/program/signals.ts";
import { systemClock } from "../src/base/runtime/clock.ts";
import { signalGroup } from "./signalGroup.ts";

const GRACE_MS = 3_000;
const groups = new Set<number>();

// The parent handles terminal signals. The reaper ignores them because it must outlive the parent.
ignoreSignals(TERMINAL_SIGNALS);

const lines = createInterface({ input: process.stdin });
lines.on("line", (line) => {
  const [verb, text] = line.split(" ");
  const pid = Number(text);
  if (!Number.isSafeInteger(pid) || pid <= 1) return;
  if (verb === "add") groups.add(pid);
  else groups.delete(pid);
});
lines.on("close", () => {
  for (const pid of groups) signalGroup(pid, "SIGTERM");
  if (groups.size === 0) exitNow();
  systemClock.setTimer(GRACE_MS, () => {
    for (const pid of groups) signalGroup(pid, "SIGKILL");
    exitNow();
  });
});
