import type { Bls } from "../../base/crypto/bls.ts";
import type { Attendance } from "../Attendance.ts";
import type { ClusterConfig } from "../ClusterConfig.ts";
import type { Committee } from "../Committee.ts";
import type { Domain } from "../Domain.ts";
import * as Epochs from "../Epochs.ts";
import * as Genesis from "../Genesis.ts";
import * as HandoverRecord from "../HandoverRecord.ts";
import type { Header } from "../Header.ts";
import * as Proofs from "../lightclient/proofs.ts";
import * as Rules from "../Rules.ts";
import { GENESIS_HEIGHT, type CommitteeId, type Height } from "../scalars.ts";
import * as Upgrade from "../Upgrade.ts";
import type { RecordProof } from "./recordProof.ts";

/** Where the rules stand after a handover. It applies to every block up to and including the next one. */
export interface Standing {
  /** Genesis, or the last handover. */
  readonly handover: Header;
  readonly rules: Rules.Rules;
  /** The height of the handover after which `rules` took effect, or 0. */
  readonly since: Height;
  /** It may have expired. It then stays until it is replaced, so that no lower number can come back. */
  readonly pending: Upgrade.CertifiedUpgrade | undefined;
  readonly origin: HandoverRecord.Origin | undefined;
  /** The totals in the handover, if it has any. */
  readonly attendance: Attendance | undefined;
}

/** What is fixed at genesis. */
export interface Network {
  readonly config: ClusterConfig;
  readonly domain: Domain;
  readonly bls: Pick<Bls, "verifyAggregate">;
}

/** The final chain below a handover. Both functions must reject if they do not know the answer, and never guess. */
export interface Past {
  readonly committee: (id: CommitteeId) => Promise<Committee>;
  readonly headerAt: (height: Height) => Promise<Header>;
}

export function atGenesis(config: ClusterConfig): Standing {
  const nothing = { pending: undefined, origin: undefined, attendance: undefined };
  return { handover: Genesis.header(config), rules: Rules.first(config), since: GENESIS_HEIGHT, ...nothing };
}

/**
 * UPGRADE-3 to UPGRADE-6: the standing after a final handover. It needs no other block's payload, so every node reaches the
 * same result, however it came by the chain. `proof` must be true. `earlier` is the standing after any ancestor, and only
 * saves work.
 */
export async function after(
  network: Network,
  past: Past,
  handover: Header,
  proof: RecordProof,
  earlier?: Standing,
): Promise<Standing> {
  const unchanged = { ...atGenesis(network.config), handover };
  const [first, second] = proof.transactions;
  const record = first && HandoverRecord.open(first.envelope);
  if (first === undefined || record === undefined || proof.namespace.kind === "absent") return unchanged;
  if (record.kind === "adoption") {
    const { certified } = record;
    if (!mayAdopt(network, unchanged.rules, certified, handover, await past.committee(handover.committee))) {
      return unchanged;
    }
    if (!(await isDue(past, certified, handover))) return { ...unchanged, pending: certified };
    const { entry, index, size, path } = proof.namespace;
    const origin = { height: handover.height, certified, row: { entry, index, size, path }, path: first.path };
    return { ...unchanged, rules: certified.rules, since: handover.height, origin };
  }
  const { rules, since, pending, origin } = record;
  const isRequired = Rules.hasRecords((earlier ?? unchanged).rules);
  if (!isRequired && !(origin !== undefined && (await isOrigin(network, past, origin, handover)))) return unchanged;
  const kept = { handover, origin, attendance: second && HandoverRecord.openAttendance(second.envelope) };
  if (pending === undefined || !(await isDue(past, pending, handover))) return { ...kept, rules, since, pending };
  return { ...kept, rules: pending.rules, since: handover.height, pending: undefined };
}

/** UPGRADE-3: whether a handover with this timestamp, in an epoch of this committee, can adopt a certificate. */
export function mayAdopt(
  { config, domain, bls }: Network,
  inForce: Rules.Rules,
  certified: Upgrade.CertifiedUpgrade,
  { timestamp }: Pick<Header, "timestamp">,
  committee: Committee,
): boolean {
  const { rules } = certified;
  if (timestamp >= BigInt(rules.expiresMs) || Rules.problems(rules, inForce, config).length > 0) return false;
  return Upgrade.isCertified(certified, committee, domain, bls);
}

/** UPGRADE-7: pending rules give way to a higher number. They can also be certified again, by a newer committee. */
export function mayReplace(rules: Rules.Rules, pending: Upgrade.CertifiedUpgrade | undefined): boolean {
  if (pending === undefined || rules.number > pending.rules.number) return true;
  return Rules.hash(rules) === Rules.hash(pending.rules);
}

/** UPGRADE-4: whether certified rules take effect after this handover. */
async function isDue(past: Past, certified: Upgrade.CertifiedUpgrade, handover: Header): Promise<boolean> {
  const { notBeforeMs, expiresMs } = certified.rules;
  if (handover.timestamp < BigInt(notBeforeMs) || handover.timestamp >= BigInt(expiresMs)) return false;
  const signers = Upgrade.signersOf(certified, await past.committee(certified.committee));
  const validators = signers.map(({ validator }) => validator);
  return Upgrade.isEnough(validators, await past.committee(handover.nextCommittee));
}

/** UPGRADE-6: whether an earlier handover has ended version 1. If so, the committee has checked this one's record. */
async function isOrigin(network: Network, past: Past, origin: HandoverRecord.Origin, later: Header): Promise<boolean> {
  const { height, certified, row, path } = origin;
  const { config } = network;
  if (height === GENESIS_HEIGHT || height >= later.height) return false;
  if (!Epochs.isLast(height, BigInt(config.epochLength))) return false;
  const handover = await past.headerAt(height);
  const { envelope } = HandoverRecord.transaction({ kind: "adoption", certified });
  if (!Proofs.verifyPresence(handover, HandoverRecord.NAMESPACE, { kind: "present", ...row })) return false;
  if (!Proofs.verifyTransaction(row.entry, envelope, { index: 0n, path })) return false;
  const committee = await past.committee(handover.committee);
  return mayAdopt(network, Rules.first(config), certified, handover, committee) && isDue(past, certified, handover);
}
