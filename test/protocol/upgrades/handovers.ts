import { expectPresent } from "../../../src/base/runtime/assert.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../../src/protocol/HandoverRecord.ts";
import type { Header } from "../../../src/protocol/Header.ts";
import { proveNamespace } from "../../../src/protocol/lightclient/proofs.ts";
import * as NamespaceTable from "../../../src/protocol/NamespaceTable.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import * as Rules from "../../../src/protocol/Rules.ts";
import { CommitteeId, Epoch, Height, ValidatorId } from "../../../src/protocol/scalars.ts";
import type { Transaction } from "../../../src/protocol/Transaction.ts";
import * as Upgrade from "../../../src/protocol/Upgrade.ts";
import * as RecordProof from "../../../src/protocol/upgrades/recordProof.ts";
import type { Network } from "../../../src/protocol/upgrades/standing.ts";
import { committeeOf } from "../../node/engine/support/fixedL1.ts";
import { config, domain } from "../../node/engine/support/fourMembers.ts";
import { fakeBls } from "../../support/fakeBls.ts";

export const network: Network = { config, domain, bls: fakeBls };
export const NOT_BEFORE_MS = config.genesisTimeMs + 1_000_000;
export const EXPIRES_MS = NOT_BEFORE_MS + 1_000_000;

/** Rules that double the transaction limit. */
export function rulesWith(changes: Partial<Rules.Rules> = {}): Rules.Rules {
  const limits = { ...config.limits, transactionBytesMax: 2 * config.limits.transactionBytesMax };
  const dates = { notBeforeMs: NOT_BEFORE_MS, expiresMs: EXPIRES_MS };
  return { ...Rules.first(config), number: 1, version: 2, ...dates, limits, ...changes };
}

const secretOf = (validator: bigint): Uint8Array => new Uint8Array(32).fill(Number(validator));

function equalCommittee(id: bigint, validators: readonly bigint[]): Committee.Committee {
  const members = validators.map((validator) => {
    const key = fakeBls.publicKey(secretOf(validator));
    return { validator: ValidatorId(validator), key, weight: 1n, transportKey: new Uint8Array(32), address: "" };
  });
  return { ...committeeOf(members), id: CommitteeId(id) };
}

/** Six equal members, and then the same with a newcomer in the first seat. */
export const FIRST = equalCommittee(1n, [1n, 2n, 3n, 4n, 5n, 6n]);
export const SECOND = equalCommittee(2n, [7n, 2n, 3n, 4n, 5n, 6n]);

export function certified(rules: Rules.Rules, seats = [0, 1, 2, 3, 4], committee = FIRST): Upgrade.CertifiedUpgrade {
  const digest = Upgrade.digest(Upgrade.of(rules), domain);
  const signatures = seats.map((seat) => fakeBls.sign(secretOf(Committee.member(committee, seat).validator), digest));
  const absent = Committee.absentBitmap(committee.members.length, new Set(seats));
  return {
    rules,
    committee: committee.id,
    absent,
    signature: expectPresent(fakeBls.aggregate(signatures), "a signer"),
  };
}

export function adoption(certificate: Upgrade.CertifiedUpgrade): Transaction {
  return HandoverRecord.transaction({ kind: "adoption", certified: certificate });
}

export interface Handover {
  readonly header: Header;
  readonly proof: RecordProof.RecordProof;
}

/** The handover of an epoch, with these transactions and an index. */
export function handover(
  epoch: bigint,
  timeMs: number,
  transactions: readonly Transaction[],
  changes: Partial<Header> = {},
): Handover {
  const payload = Payload.fromTransactions([...transactions, HandoverIndex.transaction(1, new Uint8Array(32))]);
  const table = Payload.table(Payload.contents(payload));
  const header = {
    ...Genesis.header(config),
    height: Height(epoch * BigInt(config.epochLength)),
    epoch: Epoch(epoch),
    committee: FIRST.id,
    timestamp: BigInt(timeMs),
    namespaces: NamespaceTable.root(table),
    ...changes,
  };
  const envelopes = payload.find(({ namespace }) => namespace === HandoverRecord.NAMESPACE)?.envelopes ?? [];
  return { header, proof: RecordProof.prove(proveNamespace(table, HandoverRecord.NAMESPACE), envelopes) };
}
