import * as z from "zod";

import { print, printNotice } from "../../base/program/terminal.ts";
import { sleep, systemClock } from "../../base/runtime/clock.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import { requestUpgrades, requestUpgradeSignature } from "../../node/admin/adminClient.ts";
import { AdminError, type UpgradeReport, type UpgradeRequest } from "../../node/admin/adminMessages.ts";
import { ruleChanges } from "../../protocol/api/ruleChanges.ts";
import type { UpgradeRefusal } from "../../protocol/api/upgrades.ts";
import * as UpgradeViews from "../../protocol/api/upgradeViews.ts";
import * as Rules from "../../protocol/Rules.ts";
import { confirm } from "../output/confirm.ts";
import { report, type ReportOptions } from "../output/report.ts";
import { describeRules, describeUpgrades, shareOf } from "./describeUpgrades.ts";
import { readRulesFile, unsupported, writeRulesFile } from "./rulesFile.ts";
import { readRoute } from "./status.ts";

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
/** After each handover, a healthy node needs a moment to read the rules again. */
const HANDOVER_MS = 1_000;

interface NodeOptions extends ReportOptions {
  readonly dataDir?: string;
  readonly apiUrl: string;
}

async function askNode({ dataDir, apiUrl }: NodeOptions): Promise<UpgradeReport> {
  if (dataDir !== undefined) return requestUpgrades(dataDir);
  return {
    status: await readRoute(apiUrl, "/v1/rules", UpgradeViews.upgradeStatus),
    versions: await readRoute(apiUrl, "/v1/versions", UpgradeViews.versions),
  };
}

/** `crema upgrade status`. */
export async function showUpgrades(options: NodeOptions): Promise<void> {
  const { status, versions } = await askNode(options);
  report(options, {
    text: describeUpgrades(status, versions),
    value: { ...z.encode(UpgradeViews.upgradeStatus, status), versions },
  });
}

/** `crema upgrade draft`. */
export async function draftRules(
  options: NodeOptions & { readonly noticeDays: number; readonly validDays: number },
): Promise<void> {
  const { rules, pending, lapsedNumber = 0 } = (await askNode(options)).status;
  if (rules.version > Rules.VERSION_MAX) throw new ConfigError([unsupported(rules.version, Rules.VERSION_MAX)]);
  const notBeforeMs = Math.floor(systemClock.wallMs() / MINUTE_MS) * MINUTE_MS + options.noticeDays * DAY_MS;
  const draft = {
    ...rules,
    number: Math.max(rules.number, pending?.rules.number ?? 0, lapsedNumber) + 1,
    version: Math.max(rules.version, Rules.RECORD_VERSION),
    notBeforeMs,
    expiresMs: notBeforeMs + options.validDays * DAY_MS,
  };
  print(options.json === true ? JSON.stringify(Rules.toFile(draft)) : writeRulesFile(draft));
}

/** `crema upgrade sign`. */
export async function signRules(
  file: string,
  options: ReportOptions & { readonly dataDir: string; readonly yes?: boolean; readonly dryRun?: boolean },
): Promise<void> {
  const { dataDir } = options;
  const rules = readRulesFile(file);
  const inForce = (await requestUpgrades(dataDir)).status.rules;
  printNotice(`\nRules ${rules.number}, to replace rules ${inForce.number}\n\n${describeRules(rules, inForce)}\n`);
  const value = { number: rules.number, rulesHash: Rules.hash(rules), changes: ruleChanges(inForce, rules) };
  await askToSign(dataDir, { rules, isDryRun: true }, file);
  if (options.dryRun === true) {
    report(options, { text: "the rules are valid; nothing was signed", value: { ...value, isSigned: false } });
    return;
  }
  if (options.yes !== true) await confirm(`sign rules ${rules.number}`);
  await askToSign(dataDir, { rules, isDryRun: false }, file);
  const { signed, totalWeight, threshold } = (await requestUpgrades(dataDir)).status;
  const weight = signed.find((each) => Rules.hash(each.rules) === value.rulesHash)?.weight ?? 0n;
  const next = weight >= threshold ? "That is enough, so a handover can adopt them" : "They need five sixths";
  report(options, {
    text: `Signed rules ${rules.number}. So far, ${shareOf(weight, totalWeight)} of the weight has signed them. ${next}.`,
    value: { ...value, isSigned: true, weight, totalWeight, threshold },
  });
}

const REASONS: Readonly<Record<string, string>> = {
  "not-running": "the node is starting or stopping",
  "rules-unknown": "the node has not read its last handover yet; wait until `crema health` succeeds",
  "no-signer": "the node has no voting key",
  "not-a-member": "this validator is in neither the current nor the newest committee",
  "bad-signature": "the signer returned an invalid signature",
  "too-many-signed":
    "this key has signed too many rules that are still open; use a higher number, or wait until some expire",
} satisfies Partial<Record<UpgradeRefusal["code"], string>>;

const SIGNER_REASONS: Readonly<Record<string, string>> = {
  unconfirmed:
    "the remote signer needs its operator's consent: run `crema signer allow-upgrade` with this file on its machine, and try again",
  outdated:
    "the remote signer runs the first release, which cannot sign rules: upgrade it first. It keeps signing votes until then",
  unreachable: "the remote signer is not responding",
  standby: "another node of this validator is active, so sign there",
  disabled: "the key is disabled on this machine; `crema health` says why",
  "record-lost": "the key's signing record is lost; `crema health` says what to do",
};

const details = z.object({
  code: z.string(),
  refusal: z.string().default(""),
  problems: z.array(z.string()).default([]),
  version: z.int().default(0),
  versionMax: z.int().default(0),
});

async function askToSign(dataDir: string, request: UpgradeRequest, file: string): Promise<void> {
  let refused = await requestUpgradeSignature(dataDir, request);
  if (refused?.["code"] === "rules-unknown") {
    await sleep(systemClock, HANDOVER_MS);
    refused = await requestUpgradeSignature(dataDir, request);
  }
  if (refused === null) return;
  const { code, refusal, problems, version, versionMax } = details.parse(refused);
  if (code === "invalid-rules") throw new ConfigError(problems.map((problem) => `${file}: ${problem}`));
  if (code === "unsupported-version") throw new ConfigError([`the running node: ${unsupported(version, versionMax)}`]);
  const reason =
    code === "signer-refused" ? (SIGNER_REASONS[refusal] ?? `the signer refused: ${refusal}`) : REASONS[code];
  throw new AdminError(`nothing was signed: ${reason ?? code}`);
}
