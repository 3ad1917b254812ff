import type { Bls } from "../../../../src/base/crypto/bls.ts";
import { hashFromBytes, type Hash } from "../../../../src/base/crypto/hash.ts";
import { EMPTY_ROOT } from "../../../../src/base/crypto/merkle.ts";
import type * as Certificate from "../../../../src/protocol/Certificate.ts";
import type * as Committee from "../../../../src/protocol/Committee.ts";
import type { Domain } from "../../../../src/protocol/Domain.ts";
import * as Epochs from "../../../../src/protocol/Epochs.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import { LATEST_POSITION, RING_SIZE, type Checkpoint } from "../../../../src/protocol/lightclient/checkpoint.ts";
import {
  CommitteeId,
  FIRST_EPOCH,
  GENESIS_HEIGHT,
  NO_COMMITTEE,
  type Epoch,
  type Height,
} from "../../../../src/protocol/scalars.ts";

/**
 * A pure model of the light client on L1, which predicts the result of a transaction at a given time. Tests compare it
 * with the contract. Each fault is named after the contract's error, in kebab case and without the `LightClient`
 * prefix.
 */

/** Fixed at deployment. Times in seconds. */
export interface Parameters {
  readonly epochLength: bigint;
  /** How long a committee is trusted after its creation: the unbonding period minus a margin. */
  readonly trustPeriod: bigint;
  readonly l1Drift: bigint;
  readonly ringInterval: bigint;
  readonly resumeDelay: bigint;
}

export interface Setting {
  readonly parameters: Parameters;
  readonly domain: Domain;
  readonly bls: Pick<Bls, "verifyAggregate">;
}

/** The L1 state that the contract sees during a transaction. */
export interface L1 {
  readonly nowSeconds: bigint;
  readonly blockNumber: bigint;
  /** The committee as stored in `StakeTable`, or undefined if it does not exist. */
  committee(id: CommitteeId): Committee.Committee | undefined;
  /** 0 before the first. */
  readonly newestCommittee: CommitteeId;
  /** When the validator in a seat was slashed; undefined if it was not. */
  slashedAt(member: Committee.Member): bigint | undefined;
}

const FIRST_COMMITTEE = CommitteeId(FIRST_EPOCH);

/** A resume that is waiting for its delay to pass. */
export interface PendingResume {
  readonly epoch: Epoch;
  readonly committee: CommitteeId;
  readonly applicableAt: bigint;
  /** `State.freshAt` once it is applied. */
  readonly freshAt: bigint;
  readonly checkpoint: Checkpoint;
}

export interface State {
  readonly height: Height;
  /** The installed committee; 0 before the first. */
  readonly committee: CommitteeId;
  /** EPOCH-4: how epochs are numbered since the last resume. */
  readonly epochShift: bigint;
  /** The lowest committee that has not lost trust through a freeze or a resume. */
  readonly trustedFrom: CommitteeId;
  /** The earlier of the header time and the time of receipt, in seconds. */
  readonly freshAt: bigint;
  /** What the next checkpoint and every resume build on. */
  readonly latest: Checkpoint;
  /** At most `RING_SIZE` entries, keyed by position. */
  readonly ring: ReadonlyMap<number, Checkpoint>;
  readonly keptAt: bigint;
  readonly pending: PendingResume | undefined;
}

/** A fault with the offending values. */
export type Fault =
  | Certificate.CertificateFault
  | { readonly code: "no-pending-resume" }
  | { readonly code: "no-committee"; readonly committee: CommitteeId }
  | { readonly code: "wrong-committee"; readonly given: CommitteeId; readonly installed: CommitteeId }
  | { readonly code: "height-not-increasing"; readonly given: bigint; readonly latest: bigint }
  | { readonly code: "wrong-epoch"; readonly given: bigint; readonly expected: bigint }
  | { readonly code: "handover-malformed"; readonly height: bigint; readonly next: bigint }
  | { readonly code: "wrong-view"; readonly given: bigint; readonly header: bigint }
  | { readonly code: "wrong-block"; readonly given: Hash; readonly signed: Hash }
  | { readonly code: "header-from-future"; readonly headerSeconds: bigint; readonly latestSeconds: bigint }
  | { readonly code: "next-committee-too-old"; readonly given: bigint; readonly installed: bigint }
  | { readonly code: "next-committee-not-newest"; readonly given: bigint; readonly newer: bigint }
  | { readonly code: "next-committee-not-created"; readonly given: bigint; readonly l1Number: bigint }
  | { readonly code: "anchor-from-future"; readonly l1Number: bigint; readonly blockNumber: bigint }
  | { readonly code: "too-little-slashed"; readonly weight: bigint; readonly total: bigint }
  | {
      readonly code: "committee-not-trusted";
      readonly committee: CommitteeId;
      readonly trustedUntil: bigint;
      readonly nowSeconds: bigint;
    }
  | { readonly code: "no-fork"; readonly lower: bigint; readonly higher: bigint }
  | { readonly code: "history-mismatch"; readonly committed: Hash }
  | { readonly code: "still-trusted"; readonly trustedUntil: bigint; readonly nowSeconds: bigint }
  | {
      readonly code: "resume-epoch-out-of-bounds";
      readonly given: bigint;
      readonly least: bigint;
      readonly most: bigint;
    }
  | { readonly code: "resume-committee-not-newer"; readonly given: bigint; readonly installed: bigint }
  /** The pending resume takes precedence. */
  | { readonly code: "resume-superseded"; readonly committee: bigint; readonly epoch: bigint }
  | { readonly code: "resume-not-due"; readonly applicableAt: bigint; readonly nowSeconds: bigint };

export type Outcome = { readonly ok: true; readonly state: State } | { readonly ok: false; readonly fault: Fault };

export function refused(fault: Fault): Outcome {
  return { ok: false, fault };
}

const MS_PER_SECOND = 1000n;

export const seconds = (milliseconds: bigint): bigint => milliseconds / MS_PER_SECOND;

const min = (a: bigint, b: bigint): bigint => (a < b ? a : b);

/** A client as deployed: genesis is its checkpoint, no committee is installed. */
export function create(genesisHash: Hash, nowSeconds: bigint): State {
  const latest = { blockHash: genesisHash, history: hashFromBytes(EMPTY_ROOT), height: GENESIS_HEIGHT };
  return {
    height: GENESIS_HEIGHT,
    committee: NO_COMMITTEE,
    epochShift: Epochs.FIRST_SHIFT,
    trustedFrom: FIRST_COMMITTEE,
    freshAt: nowSeconds,
    latest,
    ring: new Map(),
    keptAt: 0n,
    pending: undefined,
  };
}

/**
 * The committee whose finalizations are accepted. Genesis names committee 1, which is installed with its first
 * finalization.
 */
export function installedCommittee({ committee }: State): CommitteeId {
  return committee === NO_COMMITTEE ? FIRST_COMMITTEE : committee;
}

/** LC-30: a committee is trusted until `trustPeriod` after its creation, unless a freeze or a resume ended its trust. */
export function trustedUntil(state: State, committee: Committee.Committee, { trustPeriod }: Parameters): bigint {
  return committee.id < state.trustedFrom ? 0n : committee.createdAt + trustPeriod;
}

export function checkTrusted(
  state: State,
  committee: Committee.Committee,
  { nowSeconds }: L1,
  { parameters }: Setting,
): Fault | undefined {
  const until = trustedUntil(state, committee, parameters);
  if (nowSeconds < until) return undefined;
  return { code: "committee-not-trusted", committee: committee.id, trustedUntil: until, nowSeconds };
}

/** FINAL-5: the epoch follows from the height, and so does whether the block is a handover. */
export function checkNumbering(state: State, header: Header.Header, { parameters }: Setting): Fault | undefined {
  const { height, epoch: given, nextCommittee: next } = header;
  const expected = Epochs.at(height, parameters.epochLength, state.epochShift);
  if (given !== expected) return { code: "wrong-epoch", given, expected };
  const isHandoverDue = Epochs.isLast(height, parameters.epochLength);
  return isHandoverDue === Header.isHandover(header) ? undefined : { code: "handover-malformed", height, next };
}

/**
 * LC-31: the installed committee is trusted, and the latest checkpoint is at most `maxAge` seconds old. Before the first
 * `advance`, no committee is installed, so the client is not live.
 */
export function isLive(state: State, maxAge: bigint, l1: L1, setting: Setting): boolean {
  const committee = l1.committee(state.committee);
  const isTrusted = committee !== undefined && checkTrusted(state, committee, l1, setting) === undefined;
  return isTrusted && l1.nowSeconds - state.freshAt <= maxAge;
}

/** FINAL-2: the checkpoint that proofs can use at a position. There is none between a freeze and a resume. */
export function checkpointAt(state: State, position: bigint): Checkpoint | undefined {
  if (position !== LATEST_POSITION) return state.ring.get(Number(position));
  return installedCommittee(state) < state.trustedFrom ? undefined : state.latest;
}

/**
 * LC-33: makes a checkpoint the latest, and adds it to the ring iff the last entry is `ringInterval` old, so that many
 * cheap advances cannot flush the ring. The time determines its position, so it stays for at least RING_SIZE - 1
 * intervals.
 */
export function store(
  state: State,
  checkpoint: Checkpoint,
  freshAt: bigint,
  { nowSeconds }: L1,
  { ringInterval }: Parameters,
): State {
  const stored = { ...state, latest: checkpoint, freshAt };
  if (nowSeconds < state.keptAt + ringInterval) return stored;
  const ring = new Map(state.ring).set(ringPlace(nowSeconds, ringInterval), checkpoint);
  return { ...stored, ring, keptAt: nowSeconds };
}

/** The ring position of an entry with this timestamp. */
function ringPlace(nowSeconds: bigint, ringInterval: bigint): number {
  return Number((nowSeconds / ringInterval) % BigInt(RING_SIZE));
}

/** The time from which this block's checkpoint ages. */
export function freshnessOf({ timestamp }: Header.Header, { nowSeconds }: L1): bigint {
  return min(nowSeconds, seconds(timestamp));
}
