import { ruleDate } from "../../node/health/ruleDate.ts";
import { ruleChanges } from "../../protocol/api/ruleChanges.ts";
import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { Versions } from "../../protocol/api/upgradeViews.ts";
import * as Rules from "../../protocol/Rules.ts";
import { percent } from "../output/format.ts";
import { columns, table } from "../output/report.ts";

/** What an operator sees before signing, and for rules that others have signed. */
export function describeRules(rules: Rules.Rules, inForce: Rules.Rules): string {
  const changes = ruleChanges(inForce, rules).map(({ name, from, to }) => [name, from, to]);
  const terms = table([
    ["hash", Rules.hash(rules)],
    ["not before", ruleDate(rules.notBeforeMs)],
    ["expires", ruleDate(rules.expiresMs)],
  ]);
  const differences = changes.length === 0 ? "No setting changes." : columns(["setting", "in force", "new"], changes);
  return `${terms}\n\n${differences}`;
}

export function shareOf(weight: bigint, total: bigint): string {
  return percent(total === 0n ? 0 : Number(weight) / Number(total));
}

export function describeUpgrades(status: UpgradeStatus, versions: Versions): string {
  const { rules, since, pending, versionMax } = status;
  const start = since === 0n ? "genesis" : `block ${since + 1n}`;
  const needs = ({ version }: Rules.Rules): string =>
    version > versionMax ? ` This node cannot run them: they need protocol version ${version}.` : "";
  const parts = [
    `Rules ${rules.number}, of protocol version ${rules.version}, are in force since ${start}.${needs(rules)}`,
  ];
  if (!status.isCurrent) parts.push("The node has not read its last handover yet, so this may be out of date.");
  if (pending === undefined) parts.push("No rules are pending.");
  else
    parts.push(
      `Rules ${pending.rules.number} are pending.${needs(pending.rules)}`,
      describeRules(pending.rules, rules),
    );
  for (const signed of status.signed) {
    if (pending !== undefined && Rules.hash(signed.rules) === Rules.hash(pending.rules)) continue;
    const missing = versions.members.map(({ validator }) => validator).filter((id) => !signed.signers.includes(id));
    const next =
      signed.weight >= status.threshold
        ? "That is enough, so a handover can adopt them."
        : `They need five sixths. Validators that have not signed: ${missing.join(", ")}.`;
    parts.push(
      `Rules ${signed.rules.number} are signed by ${shareOf(signed.weight, status.totalWeight)} of the weight. ${next}${needs(signed.rules)}`,
      describeRules(signed.rules, rules),
    );
  }
  return [...parts, describeVersions(versions)].join("\n\n");
}

function describeVersions({ own, committee, members }: Versions): string {
  const self = `This node runs Crema ${own.software}, up to protocol version ${own.protocol}.`;
  if (members.every(({ runs }) => runs === undefined))
    return `${self} It is not connected to any member, so ask a validator's node for theirs.`;
  const sum = (some: Versions["members"]): bigint => some.reduce((total, { weight }) => total + weight, 0n);
  const groups = Map.groupBy(members, ({ runs }) => (runs === undefined ? "" : `${runs.software} ${runs.protocol}`));
  const rows = [...groups.values()]
    .toSorted((a, b) => Number(sum(b) - sum(a)))
    .map((group) => [
      group[0]?.runs?.software ?? "not connected",
      String(group[0]?.runs?.protocol ?? ""),
      shareOf(sum(group), sum(members)),
      group.map(({ validator }) => validator).join(", "),
    ]);
  return `${self} Committee ${committee} reports:\n\n${columns(["software", "protocol", "weight", "validators"], rows)}`;
}
