import { Registry } from "@prometheus-io/client";
import { expect, it } from "vitest";

import { describeProblem } from "../../../src/node/health/problems.ts";
import { rulesFinding, rulesWarnings, UNREAD_MS } from "../../../src/node/health/rulesFindings.ts";
import { memberVersions } from "../../../src/node/mesh/memberVersions.ts";
import { registerUpgradeMetrics } from "../../../src/node/metrics/upgradeMetrics.ts";
import { peerIdFromKey } from "../../../src/node/network/transport.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { makeCommittee } from "../../support/chain.ts";
import { nextRules, upgradeStatus, VERSIONS } from "../../support/upgradeStatus.ts";

const pending = (version: number) => upgradeStatus({ pending: { rules: nextRules({ version }), height: Height(10n) } });

it("UPGRADE-12: a node warns of pending rules with their date, and needs its operator once it cannot run those in force", () => {
  expect(rulesWarnings(upgradeStatus())).toEqual([]);
  expect(rulesWarnings(pending(2)).join()).toMatch(/2030-01-01T00:00:00Z.*upgrade status/);
  expect(rulesWarnings(pending(3)).join()).toMatch(/2030-01-01T00:00:00Z.*version 3, .* up to version 2/);
  expect(rulesFinding(pending(3), UNREAD_MS)).toBeUndefined();
  expect(rulesFinding(pending(3), UNREAD_MS + 1)?.code).toBe("rules-unknown");
  const finding = rulesFinding(upgradeStatus({ rules: nextRules({ version: 3 }) }), 0);
  expect(finding && describeProblem(finding)).toMatchObject({ code: "rules-unsupported", isLasting: true });
});

it("a node reports each member's version and weight, and drops the labels of earlier versions", async () => {
  const { committee } = makeCommittee(1);
  const idOf = (seat: number) => peerIdFromKey(new Uint8Array(32).fill(seat + 1));
  const peer = (seat: number, connected: boolean) => ({
    id: idOf(seat),
    address: null,
    connected,
    lastDisconnect: null,
  });
  let software = "0.3.0";
  const peers = () => [
    { ...peer(1, true), versions: { software, protocol: 3, kinds: 9 } },
    peer(2, true),
    peer(3, false),
  ];
  const registry = new Registry();
  const versions = () => memberVersions(VERSIONS.own, committee, { self: idOf(0), peers });
  registerUpgradeMetrics(registry, { upgrades: () => pending(2), versions });
  await registry.metrics();
  software = "0.3.1";
  const lines = (await registry.metrics()).split("\n");
  expect(lines.filter((line) => line.startsWith("crema_member_weight_ratio"))).toEqual([
    'crema_member_weight_ratio{member="100",software="0.2.0",protocol="2"} 0.25',
    'crema_member_weight_ratio{member="101",software="0.3.1",protocol="3"} 0.25',
    'crema_member_weight_ratio{member="102",software="0.1.0",protocol="1"} 0.25',
    'crema_member_weight_ratio{member="103",software="unknown",protocol="unknown"} 0.25',
  ]);
  expect(lines).toContain(`crema_pending_rules_timestamp_seconds ${Date.UTC(2030, 0) / 1_000}`);
});
