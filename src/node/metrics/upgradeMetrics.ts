import { Gauge, type Registry } from "@prometheus-io/client";

import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { Versions } from "../../protocol/api/upgradeViews.ts";

export interface UpgradeMetricsPorts {
  readonly upgrades: () => UpgradeStatus;
  readonly versions: () => Versions;
}

/** Registers gauges for the rules, and for the versions that this node and the other members run. */
export function registerUpgradeMetrics(registry: Registry, { upgrades, versions }: UpgradeMetricsPorts): void {
  function gauge<L extends string>(name: string, help: string, labelNames: L[], read: (gauge: Gauge<L>) => void): void {
    const made: Gauge<L> = new Gauge({
      name: `crema_${name}`,
      help,
      labelNames,
      registers: [registry],
      collect: () => {
        // Members choose their labels, so the series of earlier scrapes must not pile up.
        made.reset();
        read(made);
      },
    });
  }
  const ofRules = (name: string, help: string, read: (status: UpgradeStatus) => number): void => {
    gauge(name, help, [], (made) => made.set(read(upgrades())));
  };

  ofRules("protocol_version_max", "Newest protocol version that this node can run.", (now) => now.versionMax);
  ofRules("rules_number", "Number of the rules in force.", (now) => now.rules.number);
  ofRules("rules_version", "Protocol version of the rules in force.", (now) => now.rules.version);
  ofRules("pending_rules_number", "Number of the pending rules, or 0.", (now) => now.pending?.rules.number ?? 0);
  ofRules(
    "pending_rules_version",
    "Protocol version of the pending rules, or 0.",
    (now) => now.pending?.rules.version ?? 0,
  );
  ofRules(
    "pending_rules_timestamp_seconds",
    "Earliest time at which the pending rules take effect, or 0.",
    (now) => (now.pending?.rules.notBeforeMs ?? 0) / 1_000,
  );
  ofRules(
    "signed_rules_weight_ratio",
    "Largest share of the committee's weight that has signed the same new rules.",
    (now) => Math.max(0, ...now.signed.map(({ weight }) => share(weight, now.totalWeight))),
  );
  gauge("build_info", "Always 1, with this node's versions as labels.", ["software", "protocol"], (made) => {
    made.set(versions().own, 1);
  });
  gauge(
    "member_weight_ratio",
    "Each member's share of the committee's weight, with the versions that it reports as labels.",
    ["member", "software", "protocol"],
    (made) => {
      const { members } = versions();
      const total = members.reduce((sum, { weight }) => sum + weight, 0n);
      for (const { validator, weight, runs } of members) {
        const labels = { member: String(validator), software: "unknown", protocol: "unknown", ...runs };
        made.set(labels, share(weight, total));
      }
    },
  );
}

function share(weight: bigint, total: bigint): number {
  return total === 0n ? 0 : Number(weight) / Number(total);
}
