import { Gauge, type Registry } from "@prometheus-io/client";

import type { Notices } from "../../l1/staking/notices.ts";
import type { Height } from "../../protocol/scalars.ts";

export interface NoticeMetricsPorts {
  readonly notices: () => Notices;
  readonly lastHeight: () => Height | undefined;
}

/** Registers gauges for what L1 says about this node's validator, and about the end of the deployment. */
export function registerNoticeMetrics(registry: Registry, { notices, lastHeight }: NoticeMetricsPorts): void {
  const gauge = (name: string, help: string, read: () => number): void => {
    const made: Gauge = new Gauge({
      name: `crema_${name}`,
      help,
      registers: [registry],
      collect: () => made.set(read()),
    });
  };
  gauge(
    "pay_withheld_ratio",
    "Part of this validator's pay that is burned for missed views.",
    () => notices().withheld,
  );
  gauge(
    "seat_removable_timestamp_seconds",
    "Time from which this validator can lose its seat for silence, or 0.",
    () => (notices().removableAtMs ?? 0) / 1_000,
  );
  gauge(
    "new_key_timestamp_seconds",
    "Time from which committees get this validator's new voting key, or 0.",
    () => (notices().newKeyAtMs ?? 0) / 1_000,
  );
  gauge("last_height", "Height at which this deployment ends, or 0.", () => Number(lastHeight() ?? 0n));
}
