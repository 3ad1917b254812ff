import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { silentLogger } from "../../src/base/runtime/logger.ts";
import { readRulesFile, writeRulesFile } from "../../src/cli/node/rulesFile.ts";
import { openAdminSocket, type AdminCommands } from "../../src/node/admin/adminSocket.ts";
import { isUpgradeAllowed } from "../../src/node/setup/signerProcess.ts";
import type { UpgradeRefusal, UpgradeStatus } from "../../src/protocol/api/upgrades.ts";
import * as Rules from "../../src/protocol/Rules.ts";
import { Height, ValidatorId } from "../../src/protocol/scalars.ts";
import * as Upgrade from "../../src/protocol/Upgrade.ts";
import { startCluster } from "../sdk/cluster.ts";
import { config } from "../support/chain.ts";
import { runCommand } from "../support/runCommand.ts";
import { temporaryFolder, type TemporaryFolder } from "../support/temporaryFolder.ts";
import { nextRules, upgradeStatus, VERSIONS } from "../support/upgradeStatus.ts";

const RELEASED: AdminCommands = {
  members: () => [],
  signResume: () => Promise.resolve(undefined),
  health: () => ({ height: Height(7n), duty: "member", isVoting: true, problems: [] }),
};

let folder: TemporaryFolder;
let socket: { close(): Promise<void> };
let status: UpgradeStatus;
let refusal: UpgradeRefusal | undefined;

beforeEach(async () => {
  folder = temporaryFolder();
  [status, refusal] = [upgradeStatus(), undefined];
  socket = await openAdminSocket(folder.path, {
    ...RELEASED,
    upgrades: {
      report: () => ({ status, versions: VERSIONS }),
      sign: ({ rules, isDryRun }) => {
        if (isDryRun || refusal !== undefined) return Promise.resolve(refusal);
        status = upgradeStatus({ signed: [{ rules, signers: [ValidatorId(1n)], weight: 40n }] });
        return Promise.resolve(undefined);
      },
    },
  });
});

afterEach(async () => {
  await socket.close();
  folder.remove();
});

function fileWith(text = writeRulesFile(nextRules())): string {
  writeFileSync(join(folder.path, "rules.yaml"), text);
  return join(folder.path, "rules.yaml");
}

const upgrade = (...args: readonly string[]) => runCommand(["upgrade", ...args, "--data-dir", folder.path]);

describe("crema upgrade", () => {
  it("drafts valid rules with a week's notice, numbered above the pending ones", async () => {
    status = upgradeStatus({ pending: { rules: nextRules({ number: 4 }), height: Height(10n) } });
    const draft = readRulesFile(fileWith((await upgrade("draft")).stdout));
    expect(draft).toMatchObject({ number: 5, version: 2, limits: config.limits });
    expect((draft.notBeforeMs - Date.now()) / 86_400_000).toBeCloseTo(7, 1);
    expect(Rules.problems(draft, status.rules, config)).toEqual([]);
  });

  it("drafts rules above the number of pending ones that have expired", async () => {
    status = upgradeStatus({ lapsedNumber: 6 });
    expect(readRulesFile(fileWith((await upgrade("draft")).stdout)).number).toBe(7);
  });

  it("shows the differences, and signs only after consent", async () => {
    const { stderr } = await upgrade("sign", fileWith(), "--dry-run");
    expect(stderr).toMatch(/\nversion +1 +2\nlimits.transactionBytesMax +4,096 +8,192\n/);
    expect(stderr).toContain("2030-01-01T00:00:00Z");
    await expect(upgrade("sign", fileWith())).rejects.toThrow("--yes");
    expect(status.signed).toEqual([]);
    expect((await upgrade("sign", fileWith(), "--yes")).stdout).toContain("40% of the weight");
    expect(status.signed[0]?.rules).toEqual(nextRules());
    expect((await upgrade("status")).stdout).toContain("have not signed: 2, 3, 4");
  });

  it.each([
    ["a later version", "version: 2", "version: 3\nlaterSetting: 1", /need protocol version 3, .* up to version 2/],
    ["a misspelt setting", "deltaMs", "deltaMss", /deltaMss/],
    ["a setting that cannot change", "deltaMs", "epochLength: 5\ndeltaMs", /epochLength/],
    ["a doubtful number", "deltaMs: 500", "deltaMs: 500.000", /deltaMs/],
  ])("refuses %s", async (_name, from, to, message) => {
    const signing = upgrade("sign", fileWith(writeRulesFile(nextRules()).replace(from, to)), "--yes");
    await expect(signing).rejects.toThrow(message);
    await expect(signing).rejects.toMatchObject({ exitCode: 2 });
    expect(status.signed).toEqual([]);
  });

  it.each<[UpgradeRefusal, string]>([
    [{ code: "invalid-rules", problems: ["number must be above 1"] }, "rules.yaml: number must be above 1"],
    [{ code: "signer-refused", refusal: "outdated" }, "the remote signer runs the first release"],
    [{ code: "signer-refused", refusal: "unconfirmed" }, "crema signer allow-upgrade"],
  ])("explains the refusal %j", async (given, message) => {
    refusal = given;
    await expect(upgrade("sign", fileWith(), "--yes")).rejects.toThrow(message);
  });

  it("says when the node runs the first release", async () => {
    await socket.close();
    socket = await openAdminSocket(folder.path, RELEASED);
    await expect(upgrade("status")).rejects.toThrow("runs the first release");
  });

  it("shows pending rules and the members' versions by weight, from a gateway too", async () => {
    const cluster = await startCluster();
    cluster.node.setUpgrades({ pending: { rules: nextRules({ version: 3 }), height: Height(10n) } });
    const args = ["upgrade", "status", "--api-url", cluster.endpoints[0] ?? ""];
    const { stdout } = await runCommand(args).finally(() => cluster.close());
    expect(stdout).toContain("Rules 1 are pending. This node cannot run them");
    expect(stdout).toMatch(/0\.2\.0 +2 +70% +1, 2\n0\.1\.0 +1 +20% +3\nnot connected +10% +4\n/);
  });
});

it("SIGN-15: `crema signer allow-upgrade` allows exactly the rules in the file", async () => {
  const args = ["signer", "allow-upgrade", fileWith(), "--key-dir", folder.path];
  const isAllowed = (rules: Rules.Rules): boolean => isUpgradeAllowed(folder.path, Upgrade.of(rules), silentLogger);
  await expect(runCommand(args)).rejects.toThrow("no voting key");
  expect(isAllowed(nextRules())).toBe(false);
  writeFileSync(join(folder.path, "voting-1.json"), "");
  await runCommand(args);
  expect([isAllowed(nextRules()), isAllowed(nextRules({ deltaMs: 501 }))]).toEqual([true, false]);
});
