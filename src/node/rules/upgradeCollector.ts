import { equalBytes } from "../../base/codec/hex.ts";
import type { Bls } from "../../base/crypto/bls.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { every } from "../../base/runtime/every.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { Serial } from "../../base/runtime/serial.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import type { UpgradeRefusal, UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import * as Committee from "../../protocol/Committee.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Rules from "../../protocol/Rules.ts";
import { GENESIS_HEIGHT } from "../../protocol/scalars.ts";
import * as Upgrade from "../../protocol/Upgrade.ts";
import { mayReplace } from "../../protocol/upgrades/standing.ts";
import { beginningOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import { UPGRADE_SIGNATURES_MAX } from "../chain/records.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { PeerId } from "../network/transport.ts";
import type { OwnKeys } from "../signer/ownKeys.ts";
import type { Signer } from "../signer/signer.ts";
import type { RuleKeeper } from "./ruleKeeper.ts";
import { certify, Signatures } from "./signatures.ts";

/** How often a node repeats its own signatures, and stores those of others. */
export const UPGRADE_REPEAT_MS = 5_000;
/** A number may skip this many others. Numbers never go back, so a typing error must not use them up. */
export const NUMBER_STEP_MAX = 100;

export interface CollectorPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: ClusterConfig;
  readonly domain: Domain;
  readonly l1: L1View;
  readonly bls: Pick<Bls, "verify" | "aggregate">;
  readonly supervisor: Supervisor;
  readonly keys: Pick<OwnKeys, "signers">;
  readonly chain: ChainStore;
  readonly mesh: Pick<Mesh, "work" | "penalize" | "connected" | "sendToAll">;
  readonly rules: Pick<RuleKeeper, "latest" | "current" | "adopted">;
  readonly versionMax: number;
}

/** UPGRADE-11: collects the operators' signatures of new rules, from which this node makes a certificate when it leads. */
export class UpgradeCollector {
  readonly #ports: CollectorPorts;
  readonly #signatures = new Signatures();
  readonly #writes = new Serial();
  #isSaved = true;
  /** Chooses the peer that gets all signatures next. */
  #turn = 0;

  /** `stored` are the signatures that this node verified before a restart. */
  constructor(ports: CollectorPorts, stored: readonly Upgrade.SignedUpgrade[]) {
    this.#ports = ports;
    for (const signed of stored) this.#signatures.add(signed);
  }

  get held(): number {
    return this.#signatures.all().length;
  }

  start(): void {
    const { clock, supervisor } = this.#ports;
    const cancel = every(clock, UPGRADE_REPEAT_MS, () => this.#repeat());
    supervisor.signal.addEventListener("abort", cancel, { once: true });
  }

  idle(): Promise<void> {
    return this.#writes.idle();
  }

  /** Says why this node would not sign these rules. */
  check(rules: Rules.Rules): UpgradeRefusal | undefined {
    const { keys, versionMax, rules: keeper } = this.#ports;
    if (rules.version > versionMax) return { code: "unsupported-version", version: rules.version, versionMax };
    if (keeper.current === undefined) return { code: "rules-unknown" };
    const problems = this.#problems(rules);
    if (problems.length > 0) return { code: "invalid-rules", problems };
    if (keys.signers().length === 0) return { code: "no-signer" };
    const own = this.#seatedSigners().map(({ publicKey: key }) => ({ rules, key }));
    if (own.length === 0) return { code: "not-a-member" };
    const hasRoom = own.every((each) => this.#signatures.has(each) || this.#signatures.hasRoomFor(each));
    return hasRoom ? undefined : { code: "too-many-signed" };
  }

  #problems(rules: Rules.Rules): string[] {
    const { clock, config, rules: keeper } = this.#ports;
    const pending = keeper.adopted?.certified;
    const highest = pending?.rules.number ?? keeper.latest.rules.number;
    const problems = Rules.problems(rules, keeper.latest.rules, config);
    if (!mayReplace(rules, pending)) problems.push(`number must be above ${String(highest)}, which is taken`);
    if (rules.number > highest + NUMBER_STEP_MAX) {
      problems.push(`number must not exceed ${String(highest + NUMBER_STEP_MAX)}`);
    }
    if (rules.expiresMs <= clock.wallMs()) problems.push("expiresMs is in the past");
    return problems;
  }

  /**
   * Signs with each key that is in the current or the newest committee. The signatures are on disk when it resolves. A refusal
   * means that no key has signed.
   */
  async sign(rules: Rules.Rules): Promise<UpgradeRefusal | undefined> {
    const refused = this.check(rules);
    if (refused !== undefined) return refused;
    const outcomes: (UpgradeRefusal | undefined)[] = [];
    // A key that is being replaced may be disabled already.
    for (const signer of this.#seatedSigners()) outcomes.push(await this.#signWith(signer, rules));
    if (!outcomes.includes(undefined)) return outcomes[0];
    for (const refusal of outcomes) {
      if (refusal !== undefined)
        this.#ports.logger.warn("one of this node's keys has not signed the rules", { refusal });
    }
    return undefined;
  }

  async #signWith(signer: Signer, rules: Rules.Rules): Promise<UpgradeRefusal | undefined> {
    const result = await signer.signUpgrade?.(Upgrade.of(rules));
    if (result?.ok !== true) return { code: "signer-refused", refusal: result?.refusal.code ?? "unsupported" };
    const signed = { rules, key: signer.publicKey, signature: result.signature };
    if (!this.#isSigned(signed)) return { code: "bad-signature" };
    this.#signatures.add(signed);
    await this.#save();
    this.#send(this.#ports.mesh.connected(), [signed]);
    return undefined;
  }

  /** Takes signatures from any peer. They are not passed on at once, or one member could keep the whole network busy. */
  receive(from: PeerId, signatures: readonly Upgrade.SignedUpgrade[]): void {
    const { mesh } = this.#ports;
    for (const signed of signatures) {
      if (this.#signatures.has(signed)) continue;
      mesh.work(from, "bulk", 0, () => {
        if (!this.#isWanted(signed)) return;
        if (!this.#isSigned(signed)) {
          mesh.penalize(from, "invalid-signature", "upgrade");
          return;
        }
        this.#signatures.add(signed);
        this.#isSaved = false;
      });
    }
  }

  /** Sends a peer everything that it may have missed. */
  connected(peer: PeerId): void {
    this.#send([peer], this.#signatures.all());
  }

  /**
   * The certificate that a handover of this committee should adopt, if its timestamp is at most `untilMs`. From version 2, it
   * is undefined if the pending one is just as good.
   */
  certificate(committee: Committee.Committee, untilMs: bigint): Upgrade.CertifiedUpgrade | undefined {
    const { bls, rules: keeper } = this.#ports;
    const pending = keeper.adopted?.certified;
    const isUsable = (rules: Rules.Rules): boolean => untilMs < rules.expiresMs && mayReplace(rules, pending);
    const threshold = Upgrade.threshold(Committee.totalWeight(committee));
    const best = this.#signatures.tallies(committee).find(({ rules, weight }) => {
      return weight >= threshold && isUsable(rules) && this.#isOpen(rules);
    });
    const isRepeatable = pending?.committee === committee.id && isUsable(pending.rules);
    const isSame = isRepeatable && pending.rules.number === best?.rules.number;
    const isBetter = !isSame || best.signatures.size > Upgrade.signersOf(pending, committee).length;
    if (best !== undefined && isBetter) return certify(best, committee, bls);
    return isRepeatable && !Rules.hasRecords(keeper.latest.rules) ? pending : undefined;
  }

  status(): UpgradeStatus {
    const { l1, chain, versionMax, rules: keeper } = this.#ports;
    const { handover, rules, since, origin } = keeper.latest;
    const { adopted } = keeper;
    const id = beginningOf(chain).committee;
    const committee = l1.committee(id);
    const totalWeight = committee === undefined ? 0n : Committee.totalWeight(committee);
    const tallies = committee === undefined ? [] : this.#signatures.tallies(committee);
    const isPending = adopted !== undefined && !this.#isExpired(adopted.certified.rules);
    return {
      versionMax,
      isCurrent: keeper.current !== undefined,
      handover: handover.height,
      rules,
      since,
      ...(Rules.hasRecords(rules) && { recordsAbove: origin?.height ?? GENESIS_HEIGHT }),
      ...(isPending && { pending: { rules: adopted.certified.rules, height: adopted.height } }),
      ...(adopted !== undefined && !isPending && { lapsedNumber: adopted.certified.rules.number }),
      committee: id,
      totalWeight,
      threshold: Upgrade.threshold(totalWeight),
      signed: tallies.flatMap(({ rules: signed, signatures, weight }) => {
        if (signed.number <= rules.number || this.#isExpired(signed)) return [];
        const signers = [...signatures.keys()].flatMap((index) => committee?.members[index]?.validator ?? []);
        return { rules: signed, signers, weight };
      }),
    };
  }

  /** The current and the newest committee, as far as L1 has shown them. */
  #committees(): Committee.Committee[] {
    const { l1, chain } = this.#ports;
    const newest = l1.newestCommitteeAt(l1.finalized()?.number ?? 0n);
    return [beginningOf(chain).committee, newest].flatMap((id) => (id === undefined ? [] : (l1.committee(id) ?? [])));
  }

  #seatedSigners(): Signer[] {
    const committees = this.#committees();
    return this.#ports.keys.signers().filter(({ publicKey }) => isSeated(publicKey, committees));
  }

  /** This goes by the chain's time, so that a wrong clock loses no signatures. */
  #isExpired({ expiresMs }: Rules.Rules): boolean {
    const { tip, genesis } = this.#ports.chain;
    return (tip?.header ?? genesis).timestamp >= expiresMs;
  }

  /** Whether the rules could still follow those in force. */
  #isOpen(rules: Rules.Rules): boolean {
    const { config, rules: keeper } = this.#ports;
    return !this.#isExpired(rules) && Rules.problems(rules, keeper.latest.rules, config).length === 0;
  }

  #isWanted(signed: Upgrade.SignedUpgrade): boolean {
    if (this.#signatures.has(signed) || !this.#signatures.hasRoomFor(signed)) return false;
    return this.held < UPGRADE_SIGNATURES_MAX && isSeated(signed.key, this.#committees()) && this.#isOpen(signed.rules);
  }

  #isSigned({ rules, key, signature }: Upgrade.SignedUpgrade): boolean {
    const { bls, domain } = this.#ports;
    return bls.verify(key, Upgrade.digest(Upgrade.of(rules), domain), signature);
  }

  /** Signatures outlast the upgrade itself, because a resume may undo it. */
  #repeat(): void {
    const { supervisor, keys, mesh } = this.#ports;
    if (this.held === 0) return;
    const committees = this.#committees();
    const isMember = (key: Uint8Array): boolean => committees.length === 0 || isSeated(key, committees);
    // A key that has lost its seat may get it back, so its signatures stay while there is room.
    const isCrowded = this.held > UPGRADE_SIGNATURES_MAX / 2;
    const isChanged = this.#signatures.keep(
      ({ rules, key }) => !this.#isExpired(rules) && (!isCrowded || isMember(key)),
    );
    if (isChanged || !this.#isSaved) supervisor.guard(this.#save());
    const all = this.#signatures.all();
    const own = all.filter(({ key }) => keys.signers().some(({ publicKey }) => equalBytes(publicKey, key)));
    const peers = mesh.connected();
    this.#send(peers, own);
    // Its signer may be offline by now, so each peer in turn also gets the signatures of others.
    this.#turn = (this.#turn + 1) % Math.max(1, peers.length);
    this.#send(peers.slice(this.#turn, this.#turn + 1), all);
  }

  #save(): Promise<void> {
    this.#isSaved = true;
    return this.#writes.run(() => this.#ports.chain.saveUpgradeSignatures(this.#signatures.all()));
  }

  #send(peers: readonly PeerId[], all: readonly Upgrade.SignedUpgrade[]): void {
    const open = all.filter(({ rules }) => rules.number > this.#ports.rules.latest.rules.number);
    for (let at = 0; at < open.length; at += Upgrade.SIGNED_MAX) {
      this.#ports.mesh.sendToAll(peers, { type: "upgrades", signatures: open.slice(at, at + Upgrade.SIGNED_MAX) });
    }
  }
}

function isSeated(key: Uint8Array, committees: readonly Committee.Committee[]): boolean {
  return committees.some(({ members }) => members.some((member) => equalBytes(member.key, key)));
}
