import { toHex } from "../../base/codec/hex.ts";
import * as ClusterConfig from "../ClusterConfig.ts";
import * as Rules from "../Rules.ts";

/** Puts rules into words, for commands, health reports and the page. */

/** One row for each setting that differs, with both values as text. */
export function ruleChanges(from: Rules.Rules, to: Rules.Rules): readonly RuleChange[] {
  const [before, after] = [settingsOf(from), settingsOf(to)];
  return [...new Set([...after.keys(), ...before.keys()])]
    .map((name) => ({ name, from: before.get(name) ?? "none", to: after.get(name) ?? "none" }))
    .filter((change) => change.from !== change.to);
}

export interface RuleChange {
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

function settingsOf(of: Rules.Rules): ReadonlyMap<string, string> {
  const number = (value: number): string => value.toLocaleString("en-US");
  const settings = new Map([["version", String(of.version)]]);
  for (const name of Rules.SETTING_NAMES) settings.set(name, number(of[name]));
  for (const name of ClusterConfig.LIMIT_NAMES) settings.set(`limits.${name}`, number(of.limits[name]));
  settings.set("leases.original", String(of.leases.original));
  for (const { number: key, address, deployedAtBlock } of of.leases.added) {
    settings.set(`leases.added.${String(key)}`, `${address} from L1 block ${String(deployedAtBlock)}`);
  }
  if (of.extension.length > 0) settings.set("extension", toHex(of.extension));
  return settings;
}
