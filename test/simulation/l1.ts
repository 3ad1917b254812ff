import { hashBytes, keccakHash, type Hash } from "../../src/base/crypto/hash.ts";
import type { Anchor, AppliedResume, L1View, LightClientState, Position } from "../../src/l1/follower/l1View.ts";
import type { Committee } from "../../src/protocol/Committee.ts";
import type { Lease } from "../../src/protocol/Lease.ts";
import type { AddedLeases } from "../../src/protocol/Rules.ts";
import { CommitteeId } from "../../src/protocol/scalars.ts";
import type { Scheduler } from "./virtualTime.ts";

/** Time between two blocks of the simulated L1. */
const L1_BLOCK_MS = 1_000;

/** The light client on L1 at one moment. */
export interface ClientState {
  readonly lightClient: LightClientState;
  readonly checkpoint: Position | undefined;
  /** The lowest committee that is still trusted. */
  readonly trustedFrom: bigint;
  readonly resumes: readonly AppliedResume[];
}

/** The simulation's shared L1. Blocks are finalized on a schedule, and each committee is created in a block. */
export class SimulatedL1 {
  readonly #scheduler: Scheduler;
  /** The light client's states, in ascending order of the block in which each took effect. */
  readonly #clients: (ClientState & { readonly since: bigint })[] = [];
  readonly committees: Committee[] = [];
  /** The light client's state. Nodes see a change in the next block, each with its own lag. */
  lightClient: LightClientState = "live";
  checkpoint: Position | undefined;
  trustedFrom = 1n;
  readonly resumes: AppliedResume[] = [];
  leases: readonly Lease[] = [];
  /** The leases of further contracts, by address. */
  readonly addedLeases = new Map<string, readonly Lease[]>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** The latest finalized block, as seen with a lag of `lagMs`. */
  finalizedAt(lagMs: number): bigint {
    return BigInt(Math.max(0, Math.floor((this.#scheduler.nowMs - lagMs) / L1_BLOCK_MS))) + 1n;
  }

  /** Creates a committee in a block that becomes final a few blocks later. The first committee is final immediately. */
  rotate(committee: Omit<Committee, "id" | "createdNumber">): void {
    const id = CommitteeId(BigInt(this.committees.length) + 1n);
    const depth = id === 1n ? 1n : FINALITY_BLOCKS;
    this.committees.push({ ...committee, id, createdNumber: this.finalizedAt(0) + depth });
  }

  /** The newest committee in the next block, in which the light client changes. */
  get #newestCommittee(): CommitteeId {
    const next = this.finalizedAt(0) + 1n;
    return this.committees.findLast(({ createdNumber }) => createdNumber <= next)?.id ?? CommitteeId(1n);
  }

  /** Expires the light client, or freezes it after a fork. A freeze revokes trust in all existing committees. */
  halt(state: "expired" | "frozen"): void {
    this.lightClient = state;
    if (state === "frozen") this.trustedFrom = this.#newestCommittee + 1n;
  }

  /** Applies a resume. The light client becomes live with the newest committee, whichever one signed. */
  apply({ epoch, block, height }: Omit<AppliedResume, "committee">): AppliedResume {
    const committee = this.#newestCommittee;
    const applied = { epoch, block, committee, height };
    this.resumes.push(applied);
    this.checkpoint = { height, committee };
    this.trustedFrom = committee;
    this.lightClient = "live";
    return applied;
  }

  /** Replaces the unfinalized blocks. A rotation in them happens again later, with different randomness. */
  reorg(): boolean {
    const last = this.committees.at(-1);
    if (last === undefined || last.createdNumber <= this.finalizedAt(0)) return false;
    const randomness = keccakHash(hashBytes(last.randomness));
    this.committees.splice(-1, 1, { ...last, randomness, createdNumber: last.createdNumber + 1n });
    return true;
  }

  /** Publishes the light client's current state in the next block. */
  advance(): void {
    const { lightClient, checkpoint, trustedFrom, resumes } = this;
    const last = this.#clients.at(-1);
    const isSame = last?.lightClient === lightClient && last.checkpoint === checkpoint;
    if (isSame && last.resumes.length === resumes.length) return;
    const since = this.finalizedAt(0) + 1n;
    this.#clients.push({ since, lightClient, checkpoint, trustedFrom, resumes: [...resumes] });
  }

  clientAt(number: bigint): ClientState {
    return this.#clients.findLast(({ since }) => since <= number) ?? ALIVE;
  }

  hashOf(number: bigint): Hash {
    return keccakHash(new TextEncoder().encode(`l1 block ${String(number)}`));
  }
}

const ALIVE: ClientState = { lightClient: "live", checkpoint: undefined, trustedFrom: 1n, resumes: [] };

/** Blocks from the head of L1 to its newest final one. */
export const FINALITY_BLOCKS = 3n;

/** One node's view of L1, which lags and sometimes stalls. */
export class NodeL1View implements L1View {
  readonly #l1: SimulatedL1;
  readonly #listeners = new Set<() => void>();
  readonly #lagMs: number;
  #number = 0n;
  #client = ALIVE;
  #isReachable = true;
  /** Planted fault: exposes committees before L1 has finalized them, and keeps the first version seen. */
  isHasty = false;
  /** Called whenever a running process is shown the light client, whether or not it looks. */
  onShown: ((client: ClientState) => void) | undefined;
  /** The addresses of the further `Leases` contracts that the node has asked for. */
  followed: readonly string[] = [];
  readonly #seen = new Map<CommitteeId, Committee>();

  constructor(l1: SimulatedL1, lagMs: number) {
    this.#l1 = l1;
    this.#lagMs = lagMs;
  }

  /** Clears the listeners and cached state of a process that has exited. */
  forget(): void {
    this.#listeners.clear();
    this.#number = 0n;
    this.#client = ALIVE;
  }

  setReachable(isReachable: boolean): void {
    this.#isReachable = isReachable;
  }

  /** Polls L1, and calls the listeners if anything has changed. */
  poll(): void {
    if (!this.#isReachable) return;
    const number = this.#l1.finalizedAt(this.#lagMs);
    if (number <= this.#number) return;
    this.#number = number;
    this.#client = this.#l1.clientAt(number);
    for (const committee of this.#l1.committees) {
      const isSeen = committee.createdNumber <= number + FINALITY_BLOCKS;
      if (isSeen && !this.#seen.has(committee.id)) this.#seen.set(committee.id, committee);
    }
    if (this.#listeners.size > 0) this.onShown?.(this.#client);
    for (const listener of [...this.#listeners]) listener();
  }

  finalized(): Anchor | undefined {
    return this.#number === 0n ? undefined : { number: this.#number, hash: this.#l1.hashOf(this.#number) };
  }

  reachable(): boolean {
    return this.#isReachable;
  }

  hashAt(number: bigint): Hash | undefined {
    return number >= 1n && number <= this.#number ? this.#l1.hashOf(number) : undefined;
  }

  newestCommitteeAt(number: bigint): CommitteeId | undefined {
    if (number > this.#number) return undefined;
    if (this.isHasty) return [...this.#seen.keys()].at(-1);
    return this.#l1.committees.filter((committee) => committee.createdNumber <= number).at(-1)?.id;
  }

  createdAt(id: CommitteeId): bigint | undefined {
    return this.committee(id)?.createdNumber;
  }

  committee(id: CommitteeId): Committee | undefined {
    if (this.isHasty) return this.#seen.get(id);
    const found = this.#l1.committees.find((committee) => committee.id === id);
    return found !== undefined && found.createdNumber <= this.#number ? found : undefined;
  }

  lightClient(): LightClientState {
    return this.#number === 0n ? "unknown" : this.#client.lightClient;
  }

  checkpoint(): Position | undefined {
    return this.#client.checkpoint;
  }

  /** Simulations are shorter than the trust period, so only a freeze or a resume revokes trust. */
  isTrusted(id: CommitteeId): boolean {
    return id >= this.#client.trustedFrom;
  }

  leases(): readonly Lease[] {
    return this.#l1.leases;
  }

  followLeases(contracts: readonly AddedLeases[]): void {
    this.followed = contracts.map(({ address }) => address);
  }

  leasesOf({ address }: AddedLeases): readonly Lease[] {
    return this.followed.includes(address) ? (this.#l1.addedLeases.get(address) ?? []) : [];
  }

  resumes(): readonly AppliedResume[] {
    return this.#client.resumes;
  }

  onChange(listener: () => void): () => void {
    if (this.#listeners.size === 0 && this.#number > 0n) this.onShown?.(this.#client);
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }
}
