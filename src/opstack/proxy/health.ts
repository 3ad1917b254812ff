import { Gauge, Registry } from "@prometheus-io/client";

import type { HealthReports } from "../../base/http/health.ts";
import { describeProblems } from "../../base/program/problems.ts";

/**
 * The health of `op-order` or `op-tags`, which only has a port for users. `failing` names the parts that do not work. Their causes
 * are left to the log, because they contain private addresses.
 */
export function publicHealth(
  program: "order" | "tags",
  failing: () => readonly string[] | Promise<readonly string[]>,
): HealthReports {
  const registry = new Registry();
  const help = "1 while the services that this program depends on work";
  const gauge = new Gauge({ name: `crema_op_${program}_ready`, help, registers: [registry] });
  const status = async (): Promise<{ readonly status: string; readonly problems: readonly string[] }> => {
    const problems = (await failing()).map((part) => `${part} is failing`);
    return { status: problems.length === 0 ? "Serving." : describeProblems(problems), problems };
  };
  return {
    // Both programs recover by themselves, so this probe does not wait for their services.
    liveness: () => ({ isOk: true, body: { healthy: true } }),
    readiness: async () => {
      const body = await status();
      const ready = body.problems.length === 0;
      return { isOk: ready, body: { ready, ...body } };
    },
    metrics: async () => {
      gauge.set((await failing()).length === 0 ? 1 : 0);
      return registry.metrics();
    },
    status,
  };
}
