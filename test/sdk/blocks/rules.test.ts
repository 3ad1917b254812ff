import { afterEach, beforeEach, describe, expect, it } from "vitest";

import * as Attendance from "../../../src/protocol/Attendance.ts";
import * as HandoverRecord from "../../../src/protocol/HandoverRecord.ts";
import * as Rules from "../../../src/protocol/Rules.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import * as Upgrade from "../../../src/protocol/Upgrade.ts";
import type { Fetch } from "../../../src/sdk/transport/transport.ts";
import { bls, config, domain, GENESIS_MS } from "../../support/chain.ts";
import { nextRules } from "../../support/upgradeStatus.ts";
import { replaying, startCluster, type Cluster } from "../cluster.ts";

let cluster: Cluster;
beforeEach(async () => void (cluster = await startCluster(2)));
afterEach(() => cluster.close());

/** A certificate by the first `count` members of committee 3, which serves from epoch 3 on. */
function certified(rules: Rules.Rules, count = 4): Upgrade.CertifiedUpgrade {
  const { committee, secrets } = cluster.node.chain.committeeOf(3n);
  const digest = Upgrade.digest(Upgrade.of(rules), domain);
  const signature = bls.aggregate(secrets.slice(0, count).map((secret) => bls.sign(secret, digest)))!;
  return { rules, committee: committee.id, absent: Uint8Array.of(count === 4 ? 0 : 0b1000), signature };
}

/** Extends the chain up to a block that has this record, and has the node name that block. */
function reach(height: bigint, record?: HandoverRecord.HandoverRecord): void {
  const { chain } = cluster.node;
  while (chain.tip.header.height < height - 1n) chain.append([], chain.next().header.height % 10n === 0n);
  const totals = HandoverRecord.attendanceTransaction(Attendance.none(chain.committeeOf(3n).committee));
  const transactions = record && [HandoverRecord.transaction(record), ...(record.kind === "record" ? [totals] : [])];
  const envelopes = transactions?.map(({ envelope }) => envelope);
  chain.append(envelopes === undefined ? [] : [{ namespace: HandoverRecord.NAMESPACE, envelopes }]);
  cluster.node.setUpgrades({ handover: Height(height) });
}

const read = async (fetch: Fetch = globalThis.fetch) => (await cluster.client({ fetch })).rules();

describe("client.rules", () => {
  it("returns the cluster config's rules, whatever the node claims", async () => {
    cluster.node.setUpgrades({ rules: nextRules(), pending: { rules: nextRules(), height: Height(0n) } });
    expect(await read()).toMatchObject({ height: 0n, inForce: Rules.first(config), pending: undefined });
  });

  it("shows pending rules, even after a handover without them, and the new limit once they are in force", async () => {
    const rules = nextRules({ notBeforeMs: GENESIS_MS + 22_000 });
    const client = await cluster.client();
    reach(30n, { kind: "adoption", certified: certified(rules) });
    expect(await client.rules()).toMatchObject({ height: 30n, inForce: { number: 0 }, pending: rules });
    reach(40n);
    cluster.node.setUpgrades({ handover: Height(40n), pending: { rules, height: Height(30n) } });
    expect(await client.rules()).toMatchObject({ height: 40n, inForce: { number: 0 }, pending: rules });
    reach(50n, { kind: "adoption", certified: certified(rules) });
    expect(await client.rules()).toMatchObject({ height: 50n, inForce: rules, since: 50n, pending: undefined });
  });

  it("is not fooled by what users can write into a handover", async () => {
    const rules = nextRules({ notBeforeMs: 0 });
    reach(30n, { kind: "adoption", certified: certified(rules, 3) });
    expect(await read()).toMatchObject({ height: 30n, inForce: { number: 0 }, pending: undefined });
    reach(40n, { kind: "record", rules, since: Height(30n), pending: undefined, origin: undefined });
    expect(await read()).toMatchObject({ height: 40n, inForce: { number: 0 }, pending: undefined });
  });

  it("refuses a certificate in an ordinary block, and another network's config", async () => {
    reach(25n, { kind: "adoption", certified: certified(nextRules({ notBeforeMs: 0 })) });
    await expect(read()).rejects.toMatchObject({ fault: { code: "not-a-handover" } });
    const forged = replaying(/cluster$/, { ...config, deltaMs: 501 });
    await expect(read(forged)).rejects.toMatchObject({ fault: { code: "false-cluster" } });
  });

  it("asks the next endpoint if one runs the first release, and returns undefined if all do", async () => {
    const releasedAt =
      (endpoints: readonly string[]): Fetch =>
      (url, init) => {
        const isReleased = endpoints.some((endpoint) => url.startsWith(`${endpoint}/`));
        return globalThis.fetch(isReleased ? url.replace(/v1\/(cluster|rules)/, "v1/absent") : url, init);
      };
    expect(await read(releasedAt(cluster.endpoints.slice(0, 1)))).toMatchObject({ inForce: { number: 0 } });
    expect(await read(releasedAt(cluster.endpoints))).toBeUndefined();
  });
});
