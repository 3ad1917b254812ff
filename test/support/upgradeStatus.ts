import type { UpgradeStatus } from "../../src/protocol/api/upgrades.ts";
import type { Versions } from "../../src/protocol/api/upgradeViews.ts";
import * as Rules from "../../src/protocol/Rules.ts";
import { CommitteeId, Height, ValidatorId } from "../../src/protocol/scalars.ts";
import { config } from "./chain.ts";

/** What a node reports while the rules of the cluster config are in force. */
export function upgradeStatus(changes: Partial<UpgradeStatus> = {}): UpgradeStatus {
  return {
    versionMax: Rules.VERSION_MAX,
    isCurrent: true,
    handover: Height(0n),
    rules: Rules.first(config),
    since: Height(0n),
    committee: CommitteeId(1n),
    totalWeight: 100n,
    threshold: 84n,
    signed: [],
    ...changes,
  };
}

/** Rules number 1, which double the transaction limit from the start of 2030. */
export function nextRules(changes: Partial<Rules.Rules> = {}): Rules.Rules {
  const limits = { ...config.limits, transactionBytesMax: 2 * config.limits.transactionBytesMax };
  const times = { notBeforeMs: Date.UTC(2030, 0), expiresMs: Date.UTC(2030, 1) };
  return { ...Rules.first(config), number: 1, version: 2, ...times, limits, ...changes };
}

const own = { software: "0.2.0", protocol: 2 };

/** A committee in the middle of a rolling upgrade. */
export const VERSIONS: Versions = {
  own,
  committee: CommitteeId(1n),
  members: [
    { validator: ValidatorId(1n), weight: 40n, runs: own },
    { validator: ValidatorId(2n), weight: 30n, runs: own },
    { validator: ValidatorId(3n), weight: 20n, runs: { software: "0.1.0", protocol: 1 } },
    { validator: ValidatorId(4n), weight: 10n },
  ],
};
