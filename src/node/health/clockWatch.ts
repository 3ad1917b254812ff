import type { Clock } from "../../base/runtime/clock.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import type { Header } from "../../protocol/Header.ts";
import type { Proposal } from "../../protocol/Proposal.ts";
import type { Members } from "../engine/members.ts";
import type { PeerId } from "../network/transport.ts";

/** How many proposals of each member are kept. The network only delays them, so the promptest one counts. */
const READINGS_MAX = 4;
/** Older readings are ignored. This allows for one round of 100 leaders whose views all time out. */
export const READING_MS = 600_000;
/** Proposals must disagree with the clock for this long. A node that was paused reads old ones for a moment. */
export const CONFIRM_MS = 5_000;
/** How long a final block from the future counts. */
const FINAL_MS = 60_000;

type Seats = Pick<Members, "epoch" | "committee" | "seat" | "peers">;
type Stamped = Pick<Header, "height" | "timestamp">;

/** What another clock showed. It is tied to the monotonic clock, so it stays valid when the wall clock is set. */
interface Reading {
  readonly theirMs: number;
  readonly atMs: number;
}

interface Witness {
  readonly view: bigint;
  readonly readings: readonly Reading[];
}

/** Compares this machine's clock with the timestamps of proposals and final blocks. */
export class ClockWatch {
  readonly #clock: Clock;
  readonly #config: Pick<ClusterConfig, "maxClockDriftMs" | "deltaMs">;
  #members: Seats | undefined;
  /** One entry for each member of the current committee, at most. */
  readonly #witnesses = new Map<PeerId, Witness>();
  #suspectedSinceMs: number | undefined;
  #isConfirmed = false;
  #tip: Stamped | undefined;
  #final: Reading | undefined;

  constructor(clock: Clock, config: Pick<ClusterConfig, "maxClockDriftMs" | "deltaMs">) {
    this.#clock = clock;
    this.#config = config;
  }

  /** Notes a proposal of the current epoch. The transport has authenticated `from`, so no signature is needed. */
  proposed(
    members: Seats,
    from: PeerId,
    { view, leader, header }: Pick<Proposal, "view" | "leader"> & { header: Stamped & Pick<Header, "viewNumber"> },
  ): void {
    if (members.epoch !== this.#members?.epoch) this.#enter(members);
    const known = this.#witnesses.get(from);
    // A proposal that is relayed, repeated or made again in a later view carries an old timestamp.
    const isFresh = members.peers[leader] === from && header.viewNumber === view && view > (known?.view ?? -1n);
    if (!isFresh || this.#isLowest(header)) return;
    const reading = this.#read(header);
    this.#witnesses.set(from, { view, readings: [...(known?.readings ?? []), reading].slice(-READINGS_MAX) });
    for (const peer of this.#witnesses.keys()) if (!members.peers.includes(peer)) this.#witnesses.delete(peer);
    const isOff = this.#byProposals() !== undefined;
    this.#suspectedSinceMs = isOff ? (this.#suspectedSinceMs ?? reading.atMs) : undefined;
    this.#isConfirmed = reading.atMs - (this.#suspectedSinceMs ?? Infinity) >= CONFIRM_MS;
  }

  /** Notes blocks that have become final, oldest first. */
  finalized(headers: readonly Stamped[]): void {
    for (const header of headers) {
      if (this.#tip !== undefined && !this.#isLowest(header)) this.#final = this.#read(header);
      this.#tip = header;
    }
  }

  /** How far this machine's clock is ahead, or behind if negative. Undefined unless it is evidently wrong. */
  errorMs(): number | undefined {
    return (this.#isConfirmed ? this.#byProposals() : undefined) ?? this.#byFinalBlocks();
  }

  #enter(members: Seats): void {
    this.#members = members;
    for (const [peer, { readings }] of this.#witnesses) this.#witnesses.set(peer, { view: -1n, readings });
  }

  /** CHECK-2: the lowest possible timestamp is always allowed, so it says nothing about any clock. */
  #isLowest({ height, timestamp }: Stamped): boolean {
    const tip = this.#tip;
    return tip !== undefined && height > tip.height && timestamp - tip.timestamp <= height - tip.height;
  }

  #read({ timestamp }: Stamped): Reading {
    return { theirMs: Number(timestamp), atMs: this.#clock.monotonicMs() };
  }

  #aheadOf({ theirMs, atMs }: Reading): number {
    return this.#clock.wallMs() - (theirMs + this.#clock.monotonicMs() - atMs);
  }

  /**
   * A quorum has accepted the timestamp of a final block, so one from the future proves that this clock is slow. An old
   * one proves nothing, because the node may be catching up.
   */
  #byFinalBlocks(): number | undefined {
    const final = this.#final;
    if (final === undefined || this.#clock.monotonicMs() - final.atMs > FINAL_MS) return undefined;
    const aheadMs = this.#aheadOf(final);
    // A leader may use up the allowed drift, so the limit is twice that.
    return aheadMs < -2 * this.#config.maxClockDriftMs ? aheadMs : undefined;
  }

  /** It takes two members with more than a third of the weight, so that at least one of them is honest. */
  #byProposals(): number | undefined {
    if (this.#members === undefined) return undefined;
    const { committee, peers, seat } = this.#members;
    const { maxClockDriftMs, deltaMs } = this.#config;
    const nowMs = this.#clock.monotonicMs();
    const heard = committee.members.flatMap(({ weight }, index) => {
      const peer = peers[index];
      const readings = (peer === undefined ? undefined : this.#witnesses.get(peer)?.readings) ?? [];
      const aheadMs = readings.filter(({ atMs }) => nowMs - atMs <= READING_MS).map((one) => this.#aheadOf(one));
      return aheadMs.length === 0 ? [] : [{ peer, weight, aheadMs: Math.min(...aheadMs) }];
    });
    const slow = heard.filter(({ aheadMs }) => aheadMs < -maxClockDriftMs);
    const fast = heard.filter(({ aheadMs }) => aheadMs > maxClockDriftMs + deltaMs);
    const agreeing = weightOf(heard) - weightOf(slow) - weightOf(fast);
    const support = agreeing === 0n ? 0n : agreeing + (committee.members[seat]?.weight ?? 0n);
    const against = [slow, fast].find(
      (side) =>
        new Set(side.map(({ peer }) => peer)).size >= 2 &&
        3n * weightOf(side) > weightOf(committee.members) &&
        weightOf(side) > support,
    );
    // The lower median, so that one member cannot exaggerate the figure.
    const errors = against?.map(({ aheadMs }) => aheadMs).sort((a, b) => Math.abs(a) - Math.abs(b));
    return errors?.[Math.floor((errors.length - 1) / 2)];
  }
}

function weightOf(members: readonly { readonly weight: bigint }[]): bigint {
  return members.reduce((sum, { weight }) => sum + weight, 0n);
}
