import fc from "fast-check";
import { expect, it } from "vitest";

import { fromHex } from "../../../src/base/codec/hex.ts";
import { hashFromBytes, keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import * as Epochs from "../../../src/protocol/Epochs.ts";
import * as Header from "../../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../../src/protocol/lightclient/finalizedHeader.ts";
import * as Resume from "../../../src/protocol/Resume.ts";
import { CommitteeId, Epoch, Height, U64_MAX, View } from "../../../src/protocol/scalars.ts";
import { pathOf, rootOf } from "../../contracts/support/merkle.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import { bls, EPOCH_LENGTH, type SecretCommittee } from "../../support/chain.ts";
import { NOT_ON_CURVE, OUTSIDE_SUBGROUP, IDENTITY, type InvalidSignature } from "./invalidSignatures.ts";
import * as LightClient from "./model/lightClient.ts";
import type { SignedResume } from "./model/resume.ts";
import { Twin } from "./twins.ts";

/**
 * Random walks over all state-changing calls of the light client and its model, with both valid and mutated calls. The
 * walks are short and deterministic unless environment variables override this.
 */

const RUNS = Number(process.env.CREMA_CAMPAIGN_RUNS ?? campaignSize({ short: 1, full: 2 }));
const STEPS = Number(process.env.CREMA_CAMPAIGN_ACTIONS ?? 90);
const SEED = Number(process.env.CREMA_CAMPAIGN_SEED ?? 20_261_120);
const DAY = 86_400n;
const COMMITTEES_MAX = 10;
/** The longest history that is computed. A longer one would only slow the test down. */
const HISTORY_MAX = 400n;
const LENGTH = BigInt(EPOCH_LENGTH);

const ACTIONS = [
  ...["advance", "advance", "advance", "advance", "advance", "handover", "handover", "mutated", "mutated"],
  ...["mutated", "odd", "freeze", "mutatedFreeze", "mutatedFreeze", "freezeSlashed", "slash", "resume", "resume"],
  ...["mutatedResume", "mutatedResume", "apply", "apply", "committee", "days", "recover", "recover"],
] as const;

interface Step {
  readonly action: (typeof ACTIONS)[number];
  readonly a: number;
  readonly b: number;
  readonly c: number;
}

const step: fc.Arbitrary<Step> = fc.record({
  action: fc.constantFrom(...ACTIONS),
  a: fc.nat({ max: 99 }),
  b: fc.nat({ max: 99 }),
  c: fc.nat({ max: 99 }),
});

const hashOf = (...numbers: readonly number[]): Hash => keccakHash(Uint8Array.from(numbers));

function pick<T>(list: readonly T[], index: number): T {
  const found = list[index % list.length];
  if (found === undefined) throw new Error("nothing to pick from");
  return found;
}

/** A history of `size` blocks that has `block` at `height`, and the path to it. */
function historyWith(block: Hash, height: bigint, size: bigint) {
  const leaves = Array.from({ length: Number(size) }, (_, index) =>
    BigInt(index) === height ? block : hashOf(index & 0xff, index >> 8),
  );
  const path = pathOf(leaves, Number(height)).map((node) => hashFromBytes(fromHex(node)));
  return { history: hashFromBytes(fromHex(rootOf(leaves))), path };
}

class Walk {
  readonly twin: Twin;
  /** The number of calls that both accepted, by action. */
  readonly taken = new Map<string, number>();
  /** Headers that became checkpoints. */
  readonly #headers = new Map<Hash, Header.Header>();

  constructor(twin: Twin) {
    this.twin = twin;
  }

  newest(): SecretCommittee {
    return this.twin.committee(this.twin.contracts.committees.length);
  }

  /** A header that the client would accept now. A handover is placed at the end of its epoch. */
  async header({ a, b }: Step, isHandover = false): Promise<Header.Header> {
    const { height: latest, epochShift } = this.twin.state;
    const last = Epochs.lastHeightAbove(latest, LENGTH);
    const room = last - latest - 1n;
    const height = Height(isHandover || room === 0n ? last : latest + 1n + (BigInt(a) % room));
    return {
      height,
      epoch: Epochs.at(height, LENGTH, epochShift),
      viewNumber: View(1n + BigInt(b % 3)),
      committee: this.twin.installed().committee.id,
      timestamp: (await this.twin.contracts.now()) * 1000n + BigInt(b),
      parent: hashOf(a, b),
      history: hashOf(b, a),
      payload: hashOf(a),
      namespaces: hashOf(b),
      l1Number: BigInt(await this.twin.contracts.ethers.provider.getBlockNumber()),
      l1Hash: hashOf(7),
      nextCommittee: height === last ? this.newest().committee.id : CommitteeId(0n),
      proposer: a % 4,
    };
  }

  /** Signed by all but at most one member. */
  sign(header: Header.Header, { c }: Step, by = this.twin.installed(), view = header.viewNumber): FinalizedHeader {
    const all = by.secrets.map((_, index) => index);
    return this.twin.sign(header, by, view, c % 3 === 0 ? all : all.filter((index) => index !== c % all.length));
  }

  async mutated(given: Step): Promise<string | undefined> {
    const { a, b, c } = given;
    const header = await this.header(given, c % 4 === 0);
    const changes: readonly Partial<Header.Header>[] = [
      { height: this.twin.state.height },
      { height: Height(header.height + BigInt(b)) },
      { height: Height(0n) },
      { height: Height(U64_MAX) },
      { epoch: Epoch(header.epoch + 1n) },
      { epoch: Epoch(header.epoch - 1n) },
      { committee: CommitteeId(BigInt(b % COMMITTEES_MAX)) },
      { nextCommittee: CommitteeId(BigInt(b % COMMITTEES_MAX)) },
      { nextCommittee: CommitteeId(U64_MAX) },
      { timestamp: header.timestamp + BigInt(b) * 2_000n },
      { timestamp: U64_MAX },
      { timestamp: 0n },
      { l1Number: BigInt(b) },
      { l1Number: header.l1Number + BigInt(b % 4) },
    ];
    const signed = this.sign({ ...header, ...pick(changes, b) }, given);
    if (c % 3 !== 0) return this.#advanced(signed);
    const { certificate } = signed;
    const { absent, vote } = certificate;
    const others: readonly FinalizedHeader[] = [
      { ...signed, header },
      { ...signed, certificate: { ...certificate, absent: Uint8Array.of(...absent, 0) } },
      { ...signed, certificate: { ...certificate, absent: Uint8Array.of(a) } },
      { ...signed, certificate: { ...certificate, vote: { ...vote, view: View(vote.view ^ 1n) } } },
      this.sign(header, given, this.newest()),
      this.sign(header, given, undefined, View(header.viewNumber + BigInt(a % 3))),
      this.twin.sign(header, this.twin.installed(), undefined, [a % 4]),
    ];
    return this.#advanced(pick(others, a));
  }

  async odd(given: Step): Promise<string | undefined> {
    const signed = this.sign(await this.header(given), given);
    const invalidSignature: InvalidSignature = pick([IDENTITY, NOT_ON_CURVE, OUTSIDE_SUBGROUP], given.a);
    const certificate = { ...signed.certificate, signature: invalidSignature.signature };
    return this.twin.advance({ ...signed, certificate }, undefined, invalidSignature.words);
  }

  /** A fork by the installed committee: two blocks at one height, or a higher block with a conflicting history. */
  async freeze(given: Step, isMutated: boolean): Promise<string | undefined> {
    const { a, b, c } = given;
    const low = await this.header(given, c % 5 === 0);
    const other = { ...low, proposer: low.proposer + 1, viewNumber: View(low.viewNumber + 1n) };
    const by =
      isMutated && a % 5 === 0 ? this.twin.committee(1 + (b % this.twin.contracts.committees.length)) : undefined;
    if (low.height >= HISTORY_MAX || c % 2 === 0) {
      const changes = [{ ...low }, { height: Height(0n) }, { epoch: Epoch(0n) }, { committee: CommitteeId(99n) }];
      const change = isMutated ? pick(changes, b) : {};
      return this.twin.freeze(this.sign(low, given, by), this.sign({ ...other, ...change }, given, by));
    }
    const size = low.height + 1n + BigInt(b % 5);
    const block = isMutated && b % 3 === 0 ? Header.hash(low) : Header.hash(other);
    const { history, path } = historyWith(block, low.height, size);
    const nextCommittee = CommitteeId(size % LENGTH === 0n ? this.newest().committee.id : 0n);
    const epoch = Epochs.at(Height(size), LENGTH, this.twin.state.epochShift);
    const high = { ...other, height: Height(size), epoch, nextCommittee, history };
    const proof = isMutated && b % 3 === 1 ? { otherBlock: block, path: path.slice(1) } : { otherBlock: block, path };
    const higher = this.sign(high, given, by, isMutated && b % 3 === 2 ? View(high.viewNumber + 1n) : undefined);
    return this.twin.freeze(this.sign(low, given, by), higher, isMutated && a % 7 === 0 ? undefined : proof);
  }

  async slash({ a, b }: Step): Promise<string | undefined> {
    const { members } = pick([this.twin.installed(), this.newest()], a).committee;
    await this.twin.slash(pick(members, b).validator);
    return undefined;
  }

  /** A resume at L1's checkpoint, or at a block that has it in its history. */
  async resumeAt(given: Step, change: Partial<Resume.Resume> = {}, by = this.newest()): Promise<SignedResume> {
    const { a, b, c } = given;
    const { latest, epochShift } = this.twin.state;
    const known = this.#headers.get(latest.blockHash);
    const isAbove = known === undefined || (c % 2 === 0 && latest.height < HISTORY_MAX);
    const size = latest.height + 1n + BigInt(a % 5);
    const { history, path } = isAbove
      ? historyWith(latest.blockHash, latest.height, size)
      : { history: hashOf(), path: [] };
    const header = isAbove ? { ...(await this.header(given)), height: Height(size), history } : known;
    const { least } = Epochs.resumable(header.height, LENGTH, epochShift);
    const message = {
      epoch: Epoch(least + BigInt(b % 3)),
      block: Header.hash(header),
      committee: by.committee.id,
      ...change,
    };
    const digest = Resume.digest(message, this.twin.contracts.domain);
    const signers = c % 7 === 0 ? by.secrets.slice(0, 2) : by.secrets;
    const signature = bls.aggregate(signers.map((secret) => bls.sign(secret, digest)));
    if (signature === undefined) throw new Error("own signatures aggregate");
    const absent = Committee.absentBitmap(by.secrets.length, new Set(signers.map((_, index) => index)));
    this.#headers.set(Header.hash(header), header);
    return { message, absent, signature, header, path };
  }

  async mutatedResume(given: Step): Promise<SignedResume> {
    const { a, b } = given;
    const { committees } = this.twin.contracts;
    const right = await this.resumeAt(given);
    const { least, most } = Epochs.resumable(right.header.height, LENGTH, this.twin.state.epochShift);
    const epochs = [0n, least - 1n, most, most + 1n, U64_MAX];
    const mutations: readonly (() => SignedResume | Promise<SignedResume>)[] = [
      () => this.resumeAt(given, { epoch: Epoch(pick(epochs, a)) }),
      () => this.resumeAt(given, {}, pick(committees, a)),
      () => this.resumeAt(given, { committee: CommitteeId(99n) }),
      () => ({ ...right, path: right.path.slice(1) }),
      () => ({ ...right, path: [...right.path, hashOf(a)] }),
      () => ({ ...right, absent: Uint8Array.of(a) }),
      () => ({ ...right, absent: new Uint8Array(2) }),
      () => ({ ...right, message: { ...right.message, epoch: Epoch(right.message.epoch + 1n) } }),
    ];
    return pick(mutations, b)();
  }

  async addCommittee(last: number): Promise<undefined> {
    const { contracts } = this.twin;
    if (contracts.committees.length < COMMITTEES_MAX) await contracts.addCommittee([3, 3, 2, last]);
    return undefined;
  }

  /** Ends a halt: creates a new committee, posts its resume, and waits out the delay. */
  async recover(given: Step): Promise<string | undefined> {
    await this.addCommittee(1 + (given.b % 3));
    const fault = await this.twin.resume(await this.resumeAt(given));
    return given.c % 4 === 0 ? fault : this.twin.applyResume(this.twin.contracts.parameters.resumeDelay);
  }

  async #advanced(given: FinalizedHeader): Promise<string | undefined> {
    const fault = await this.twin.advance(given);
    if (fault === undefined) this.#headers.set(Header.hash(given.header), given.header);
    return fault;
  }

  /**
   * INV-MONOTONE: the height increases with every posted checkpoint, and never decreases. INV-TRUST: no checkpoint is
   * accepted from an untrusted committee, or while the client is frozen.
   */
  async #expectForward(before: LightClient.State): Promise<void> {
    const { state, setting, contracts } = this.twin;
    if (state.latest === before.latest) return;
    const isResumed = state.epochShift !== before.epochShift;
    expect(isResumed ? state.height >= before.height : state.height > before.height, "INV-MONOTONE").toBe(true);
    if (isResumed) return;
    const { committee } = this.twin.committee(Number(LightClient.installedCommittee(before)));
    const until = LightClient.trustedUntil(before, committee, setting.parameters);
    expect((await contracts.now()) < until, "INV-TRUST").toBe(true);
  }

  async take(given: Step): Promise<void> {
    const { action, a } = given;
    const { parameters } = this.twin.contracts;
    const actions: Readonly<Record<Step["action"], () => Promise<string | undefined>>> = {
      advance: async () => this.#advanced(this.sign(await this.header(given), given)),
      handover: async () => this.#advanced(this.sign(await this.header(given, true), given)),
      mutated: () => this.mutated(given),
      odd: () => this.odd(given),
      freeze: () => this.freeze(given, false),
      mutatedFreeze: () => this.freeze(given, true),
      freezeSlashed: () => this.twin.freezeSlashed(),
      slash: () => this.slash(given),
      resume: async () => this.twin.resume(await this.resumeAt(given)),
      mutatedResume: async () => this.twin.resume(await this.mutatedResume(given)),
      apply: () => this.twin.applyResume(pick([1n, parameters.resumeDelay, parameters.resumeDelay + 1n], a)),
      committee: () => this.addCommittee(2 + (a % 4)),
      days: () => this.twin.applyResume(BigInt(1 + (a % 4)) * DAY),
      recover: () => this.recover(given),
    };
    const before = this.twin.state;
    if ((await actions[action]()) === undefined) this.taken.set(action, (this.taken.get(action) ?? 0) + 1);
    await this.#expectForward(before);
  }
}

it("INV-MONOTONE, INV-TRUST, LC-30 to LC-38, FINAL-1 to FINAL-6: model and contract accept and reject the same calls", async () => {
  const seen = new Set<string>();
  const taken = new Map<string, number>();
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: STEPS, maxLength: STEPS, size: "max" }), async (steps) => {
      const walk = new Walk(await Twin.start([[3, 5, 5, 8]]));
      for (const each of steps) await walk.take(each);
      for (const fault of walk.twin.seen) seen.add(fault);
      for (const [action, times] of walk.taken) taken.set(action, (taken.get(action) ?? 0) + times);
    }),
    { numRuns: RUNS, seed: SEED, endOnFailure: true },
  );
  // The test is meaningful only if the walks reach every action.
  for (const action of ["advance", "handover", "freeze", "resume"]) {
    expect(taken.get(action) ?? 0, action).toBeGreaterThan(0);
  }
  expect((taken.get("apply") ?? 0) + (taken.get("days") ?? 0) + (taken.get("recover") ?? 0)).toBeGreaterThan(0);
  expect(seen.size).toBeGreaterThan(campaignSize({ short: 10, full: 12 }));
}, 600_000);
