import { expect, it, onTestFinished } from "vitest";

import type { Sources, State } from "../../../relayer/duties/duty.ts";
import { LeaseContracts } from "../../../relayer/duties/leaseContracts.ts";
import { createNodes } from "../../../relayer/nodes/httpNodes.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as HandoverRecord from "../../../src/protocol/HandoverRecord.ts";
import { CommitteeId, Epoch, Height } from "../../../src/protocol/scalars.ts";
import * as Upgrade from "../../../src/protocol/Upgrade.ts";
import * as RecordProof from "../../../src/protocol/upgrades/recordProof.ts";
import { startCluster } from "../../sdk/cluster.ts";
import { bls, config, domain } from "../../support/chain.ts";
import { nextRules } from "../../support/upgradeStatus.ts";

const ORIGINAL = `0x${"11".repeat(20)}`;
const ADDED = { number: 1, address: `0x${"22".repeat(20)}`, deployedAtBlock: 5 } as const;

it("HOUSE-13: the relayer pays from the contracts that five sixths have named, and for a while after they are dropped", async () => {
  const cluster = await startCluster(1);
  onTestFinished(() => cluster.close());
  const { chain } = cluster.node;
  const nodes = createNodes({ urls: cluster.endpoints, timeoutMs: 10_000, logger: silentLogger });
  const sources = {
    nodes,
    domain,
    contracts: { leases: ORIGINAL, genesisHash: Genesis.hash(config) },
    attendance: { epochLength: () => Promise.resolve(10n) },
    stake: { committee: (id: bigint) => chain.committeeOf(id).committee },
    logger: { warn: (message: string, fields: object) => expect.unreachable(`${message} ${JSON.stringify(fields)}`) },
  } as unknown as Sources;
  const [contracts, impatient] = [new LeaseContracts(), new LeaseContracts(1n)];
  const rules = nextRules({ notBeforeMs: 0, leases: { original: true, added: [ADDED] } });

  async function afterHandover(height: bigint, signers: number): Promise<readonly string[]> {
    const { committee, secrets } = chain.committeeOf(3n);
    const digest = Upgrade.digest(Upgrade.of(rules), domain);
    const signature = expectPresent(
      bls.aggregate(secrets.slice(0, signers).map((key) => bls.sign(key, digest))),
      "a sum",
    );
    const certified = { rules, committee: committee.id, absent: Uint8Array.of(signers === 4 ? 0 : 0b1000), signature };
    while (chain.tip.header.height < height - 1n) chain.append([], chain.next().header.height % 10n === 0n);
    const { envelope } = HandoverRecord.transaction({ kind: "adoption", certified });
    chain.append([{ namespace: HandoverRecord.NAMESPACE, envelopes: [envelope] }]);
    chain.append([]);
    const found = await contracts.all({ final: await nodes.newest() } as State, sources);
    return found.map(({ address }) => address);
  }

  expect(await afterHandover(30n, 3)).toEqual([ORIGINAL]);
  expect(await afterHandover(40n, 4)).toEqual([ORIGINAL, ADDED.address]);

  const { header } = expectPresent((await nodes.finalizedAt(Height(40n)))[0], "the handover");
  expect(await nodes.namespaceIn({ ...header, namespaces: ZERO_HASH }, HandoverRecord.NAMESPACE)).toBeUndefined();
  expect(await nodes.cluster(ZERO_HASH)).toBeUndefined();
  const changes = await nodes.nextChanges({ committee: CommitteeId(1n), height: Height(0n) }, Epoch(0n));
  expect(changes).toMatchObject([{ header: { committee: 2n, nextCommittee: 3n } }]);

  const adopted = expectPresent(await nodes.namespaceIn(header, HandoverRecord.NAMESPACE), "the record");
  const { namespace: row, transactions } = RecordProof.prove(adopted.proof, adopted.envelopes);
  const adoption = expectPresent(transactions[0], "the adoption");
  const opened = HandoverRecord.open(adoption.envelope);
  if (row.kind !== "present" || opened?.kind !== "adoption") throw new Error("there is no adoption");
  const origin = { height: header.height, certified: opened.certified, row, path: adoption.path };
  const dropping = { rules: nextRules({ number: 2 }), since: Height(50n), pending: undefined, origin };
  const { envelope } = HandoverRecord.transaction({ kind: "record", ...dropping });
  for (const height of [50n, 60n]) {
    while (chain.tip.header.height < height - 1n) chain.append([], false);
    chain.append([{ namespace: HandoverRecord.NAMESPACE, envelopes: [envelope] }]);
    if (height === 50n) await impatient.all({ final: await nodes.newest() } as State, sources);
  }
  const state = { final: await nodes.newest() } as State;
  const [running, restarted] = [contracts, new LeaseContracts()];
  for (const each of [running, restarted]) expect(await each.all(state, sources)).toHaveLength(2);
  for (const each of [impatient, new LeaseContracts(1n)]) expect(await each.all(state, sources)).toHaveLength(1);
});
