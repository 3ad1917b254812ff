import { expect } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import type { SignatureWords } from "../../../src/base/crypto/bls.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import * as Certificate from "../../../src/protocol/Certificate.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as Checkpoint from "../../../src/protocol/lightclient/checkpoint.ts";
import type { FinalizedHeader } from "../../../src/protocol/lightclient/finalizedHeader.ts";
import type { ForkProof } from "../../../src/protocol/lightclient/proofs.ts";
import { CommitteeId, type View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { bls, Chain, certify, genesis, type SecretCommittee } from "../../support/chain.ts";
import { certificateOnL1, deployContracts, revertOf, signatureOnL1, type Contracts } from "./contracts.ts";
import { advance } from "./model/advance.ts";
import { freeze, freezeSlashed } from "./model/halt.ts";
import * as LightClient from "./model/lightClient.ts";
import { applyResume, resume, type SignedResume } from "./model/resume.ts";

/**
 * Runs the TypeScript light client and the contract in lockstep. They must accept and reject the same calls, and end up
 * in the same state.
 */
export class Twin {
  readonly contracts: Contracts;
  readonly chain: Chain;
  /** When validators were slashed. */
  readonly slashed = new Map<bigint, bigint>();
  state: LightClient.State;
  readonly setting: LightClient.Setting;
  /** The faults seen so far, so that a test can assert that it reached them. */
  readonly seen = new Set<string>();

  constructor(contracts: Contracts) {
    this.contracts = contracts;
    this.chain = new Chain(contracts.committees, contracts.domain);
    this.state = LightClient.create(Header.hash(genesis), contracts.deployedAt);
    this.setting = { parameters: contracts.parameters, domain: contracts.domain, bls };
  }

  static async start(stakes: readonly (readonly number[])[]): Promise<Twin> {
    return new Twin(await deployContracts(stakes));
  }

  committee(id: number): SecretCommittee {
    const found = this.contracts.committees[id - 1];
    if (found === undefined) throw new Error(`no committee ${String(id)}`);
    return found;
  }

  installed(): SecretCommittee {
    return this.committee(Number(LightClient.installedCommittee(this.state)));
  }

  finalizationAt(height: number): FinalizedHeader {
    const found = this.chain.finalizations.get(BigInt(height));
    if (found === undefined) throw new Error(`height ${String(height)} has no finalization`);
    return found;
  }

  l1(nowSeconds: bigint, blockNumber: bigint): LightClient.L1 {
    const { committees } = this.contracts;
    return {
      nowSeconds,
      blockNumber,
      newestCommittee: CommitteeId(BigInt(committees.length)),
      committee: (id) => committees.find(({ committee }) => committee.id === id)?.committee,
      slashedAt: ({ validator }) => this.slashed.get(validator),
    };
  }

  /** Makes the same call on both at the same timestamp. Returns the fault, if any. */
  async both(
    twin: (l1: LightClient.L1) => LightClient.Outcome,
    contract: (overrides: { gasLimit: number }) => Promise<{ wait(): Promise<unknown> }>,
    laterSeconds = 12n,
  ): Promise<string | undefined> {
    const nowSeconds = (await this.contracts.now()) + laterSeconds;
    const blockNumber = BigInt(await this.contracts.ethers.provider.getBlockNumber()) + 1n;
    const outcome = twin(this.l1(nowSeconds, blockNumber));
    await this.contracts.setNext(nowSeconds);
    const error = await revertOf(contract({ gasLimit: 16_000_000 }));
    const fault = outcome.ok ? undefined : outcome.fault.code;
    expect(error === undefined, `the contract: ${error ?? "taken"}; TypeScript: ${fault ?? "taken"}`).toBe(outcome.ok);
    if (outcome.ok) this.state = outcome.state;
    else this.seen.add(outcome.fault.code);
    await this.expectSamePlace(nowSeconds, blockNumber);
    return fault;
  }

  advance(given: FinalizedHeader, laterSeconds?: bigint, words?: SignatureWords): Promise<string | undefined> {
    return this.both(
      (l1) => advance(this.state, given, l1, this.setting),
      (overrides) => this.contracts.lightClient.advance(given.header, onL1(given, words), overrides),
      laterSeconds,
    );
  }

  freeze(lower: FinalizedHeader, higher: FinalizedHeader, proof?: ForkProof): Promise<string | undefined> {
    return this.both(
      (l1) => freeze(this.state, lower, higher, proof, l1, this.setting),
      (overrides) =>
        this.contracts.lightClient.freeze(
          { header: lower.header, certificate: certificateOnL1(lower) },
          { header: higher.header, certificate: certificateOnL1(higher) },
          proof?.otherBlock ?? Header.hash(lower.header),
          [...(proof?.path ?? [])],
          overrides,
        ),
    );
  }

  freezeSlashed(laterSeconds?: bigint): Promise<string | undefined> {
    const { committee } = this.installed();
    return this.both(
      (l1) => freezeSlashed(this.state, l1, this.setting),
      (overrides) =>
        this.contracts.lightClient.freezeSlashed(
          committee.createdAt,
          toHex(Committee.encodeMembers(committee)),
          overrides,
        ),
      laterSeconds,
    );
  }

  resume(
    { message, header, path, absent, signature }: SignedResume,
    laterSeconds?: bigint,
  ): Promise<string | undefined> {
    const certificate = { viewNumber: 0n, absent: toHex(absent), signature: signatureOnL1(signature) };
    return this.both(
      (l1) => resume(this.state, { message, header, path, absent, signature }, l1, this.setting),
      (overrides) =>
        this.contracts.lightClient.resume(
          message.epoch,
          header,
          message.committee,
          certificate,
          this.state.latest,
          [...path],
          overrides,
        ),
      laterSeconds,
    );
  }

  applyResume(laterSeconds?: bigint): Promise<string | undefined> {
    return this.both(
      (l1) => applyResume(this.state, l1, this.setting),
      (overrides) => this.contracts.lightClient.applyResume(overrides),
      laterSeconds,
    );
  }

  async slash(validator: bigint): Promise<void> {
    const at = await this.contracts.slash(validator);
    if (at !== 0n) this.slashed.set(validator, at);
  }

  async expectSamePlace(nowSeconds: bigint, blockNumber: bigint): Promise<void> {
    const { lightClient } = this.contracts;
    const { height, epochShift, trustedFrom, freshAt, pending } = this.state;
    const found = await lightClient.state();
    const installed = found.committee === 0n ? 1n : found.committee;
    const isFrozen = await lightClient.isFrozen();
    expect({
      height: found.height,
      epochShift: found.epochShift,
      freshAt: found.freshAt,
      installed,
      trustedFrom: await lightClient.trustedFrom(),
      isFrozen,
    }).toEqual({
      height,
      epochShift,
      freshAt,
      trustedFrom,
      installed: LightClient.installedCommittee(this.state),
      isFrozen: LightClient.installedCommittee(this.state) < trustedFrom,
    });
    expect(await lightClient.lastHash()).toBe(Checkpoint.hash(this.state.latest));
    const places = [...this.state.ring.keys(), (Number(nowSeconds) + 1) % Checkpoint.RING_SIZE];
    for (const position of [...places.map(BigInt), Checkpoint.LATEST_POSITION]) {
      const stored = LightClient.checkpointAt(this.state, position);
      expect(await lightClient.checkpointAt(position)).toBe(stored === undefined ? ZERO_HASH : Checkpoint.hash(stored));
    }
    const l1 = this.l1(nowSeconds, blockNumber);
    for (const age of [0n, 60n, 86_400n]) {
      expect(await lightClient.isLive(age)).toBe(LightClient.isLive(this.state, age, l1, this.setting));
    }
    const waiting = await lightClient.pendingResume();
    expect([waiting.epoch, waiting.committee, waiting.applicableAt, waiting.checkpoint]).toEqual(
      pending === undefined
        ? [0n, 0n, 0n, ZERO_HASH]
        : [pending.epoch, pending.committee, pending.applicableAt, Checkpoint.hash(pending.checkpoint)],
    );
  }

  sign(
    header: Header.Header,
    by: SecretCommittee,
    view: View = header.viewNumber,
    signers?: readonly number[],
  ): FinalizedHeader {
    const vote = Vote.finalize(header.epoch, view, Header.hash(header));
    const certificate = certify(vote, by, signers, this.contracts.domain);
    if (!Certificate.isFinalization(certificate)) throw new Error("a finalize vote makes a finalization");
    return { header, certificate };
  }
}

function onL1(given: FinalizedHeader, words: SignatureWords | undefined) {
  if (words === undefined) return certificateOnL1(given);
  const { certificate } = given;
  return { viewNumber: certificate.vote.view, absent: toHex(certificate.absent), signature: words };
}
