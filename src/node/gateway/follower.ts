import type { Hash } from "../../base/crypto/hash.ts";
import { assert, expectPresent } from "../../base/runtime/assert.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { Health, HealthProblem, NodeStatus } from "../../protocol/api/health.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import * as Header from "../../protocol/Header.ts";
import * as Payload from "../../protocol/Payload.ts";
import { Height, NO_COMMITTEE, type CommitteeId } from "../../protocol/scalars.ts";
import { readPayload, type PayloadReader } from "../chain/payloadFiles.ts";
import type { FinalBlock } from "../chain/records.ts";
import type { Archive, ArchivedBlock } from "./archive.ts";
import { GAP_MAX, LONG_POLL_MS, type NodeUpdate, type NodeLink } from "./link.ts";

/** The node is reported as unresponsive after this long without a response. */
const SILENCE_MS = 5 * LONG_POLL_MS;
/** After this long without a response, the node is not expected to recover. */
const FROZEN_MS = 60 * LONG_POLL_MS;
/** The time to finality is not recorded for larger batches, because it is unknown when each block became final. */
const TIMED_BLOCKS_MAX = 4;
/** The time to finality is not recorded for blocks older than this, for the same reason. */
const TIMED_MS_MAX = 60_000;
/** How many blocks keep their contents in memory. */
const RECENT_MAX = 16;

export interface FollowerPorts {
  readonly clock: Clock;
  readonly archive: Archive;
  readonly payloads: PayloadReader;
  readonly node: NodeLink;
  readonly limits: BlockLimits;
}

type DescribedBlock = Omit<ArchivedBlock, "contents"> & { readonly contents: Payload.Contents | undefined };

/** A change to the archive, which queries already reflect. */
export type ChainChange =
  /** `contents` is undefined if the payload was pruned, or could not be restored. */
  | { readonly kind: "block"; readonly header: Header.Header; readonly contents: Payload.Contents | undefined }
  /** RESUME-7: only the first `size` blocks are still final. */
  | { readonly kind: "rollback"; readonly size: bigint };

/** Copies new blocks from the node to the archive. */
export class Follower {
  readonly #ports: FollowerPorts;
  readonly #listeners = new Set<(height: Height) => void>();
  readonly #watchers = new Set<(change: ChainChange) => void>();
  #latest: NodeUpdate;
  #heardMs: number;
  #isStopped = false;
  readonly #recent = new Map<Hash, Payload.Contents>();

  private constructor(ports: FollowerPorts, first: NodeUpdate) {
    this.#ports = ports;
    this.#latest = first;
    this.#heardMs = ports.clock.monotonicMs();
  }

  /** Resolves after the node's first response. */
  static async create(ports: FollowerPorts): Promise<Follower> {
    const { archive, node } = ports;
    const first = await node.poll(Height(archive.size), archive.evidenceCount);
    const follower = new Follower(ports, first);
    // `status` reports the archive's tip. Without one, it would claim the node's height before indexing any block.
    if (archive.size === 0n) await follower.#take({ ...first, blocks: first.blocks.slice(0, 1), certificates: [] });
    return follower;
  }

  /** Returns the node's status, but with the archive's tip as the latest block. */
  status(): NodeStatus {
    const { status } = this.#latest;
    const header = this.#ports.archive.tip?.header;
    const [problem] = this.health().problems;
    return {
      ...status,
      ...(header && { height: header.height, hash: Header.hash(header), timestamp: header.timestamp }),
      ...(problem && { notReady: problem.message }),
    };
  }

  /** The problems of the node and of the gateway. */
  health(): Health {
    const { health } = this.#latest;
    const own = this.#ownProblem();
    return own === undefined ? health : { ...health, problems: [own, ...health.problems] };
  }

  #ownProblem(): HealthProblem | undefined {
    const { silentMs, missingBlocks } = this.lag();
    if (silentMs > SILENCE_MS) {
      const remedy = "Restart the node if it does not recover within a minute.";
      return { code: "silent", message: "The node is not responding.", remedy, isLasting: silentMs > FROZEN_MS };
    }
    if (missingBlocks <= GAP_MAX) return undefined;
    const message = `The gateway's index is ${String(missingBlocks)} blocks behind.`;
    return { code: "index", message, remedy: "Wait for it to catch up.", isLasting: false };
  }

  /** How far the gateway is behind its node. */
  lag(): { readonly silentMs: number; readonly missingBlocks: bigint } {
    const { archive, clock } = this.#ports;
    const missing = this.#latest.status.height + 1n - archive.size;
    return { silentMs: clock.monotonicMs() - this.#heardMs, missingBlocks: missing > 0n ? missing : 0n };
  }

  /** Returns a recent block's contents from memory, because every waiting submission needs them for its receipt. */
  cachedContents({ header }: FinalBlock): Payload.Contents | undefined {
    return this.#recent.get(Header.hash(header));
  }

  resume(): NodeUpdate["resume"] {
    return this.#latest.resume;
  }

  upgrades(): NodeUpdate["upgrades"] {
    return this.#latest.upgrades;
  }

  versions(): NodeUpdate["versions"] {
    return this.#latest.versions;
  }

  /** Calls `listener` with the latest height after each change. Returns an unsubscribe function. */
  subscribe(listener: (height: Height) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Calls `watcher` for every block and every rollback, in order. Returns an unsubscribe function. */
  watch(watcher: (change: ChainChange) => void): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  #announce(change: ChainChange): void {
    for (const watcher of [...this.#watchers]) watcher(change);
  }

  #rollBack(size: bigint): void {
    this.#ports.archive.truncate(size);
    this.#announce({ kind: "rollback", size });
  }

  /** Runs until `stop`. Rejects when the node or the archive fails before that. */
  async run(): Promise<void> {
    try {
      await this.#follow();
    } catch (error) {
      if (!this.#isStopped) throw error;
    }
  }

  async #follow(): Promise<void> {
    const { archive, clock, node } = this.#ports;
    // How many blocks to roll back if the archive has diverged from the node's chain. It doubles with each attempt.
    let step = 1n;
    while (!this.#isStopped) {
      archive.saveEvidence(this.#latest.evidence);
      const isJoined = await this.#take(this.#latest);
      if (!isJoined) this.#rollBack(archive.size > step ? archive.size - step : 0n);
      step = isJoined ? 1n : step * 2n;
      this.#latest = await node.poll(Height(archive.size), archive.evidenceCount);
      this.#heardMs = clock.monotonicMs();
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Adds new blocks. Resolves to false if they do not continue the archive's chain. */
  async #take({ blocks, certificates, contents, status }: NodeUpdate): Promise<boolean> {
    const { archive } = this.#ports;
    // The chain was resumed from an earlier block.
    if (blocks.length === 0 && status.height + 1n < archive.size) this.#rollBack(status.height + 1n);
    const fresh = blocks.filter(({ header }) => !this.#isKnown(header));
    const [first] = fresh;
    if (first === undefined) return true;
    const { height, parent } = first.header;
    // If there is a gap, the next request starts with the missing blocks.
    if (height > archive.size) return true;
    const before = height === 0n ? undefined : archive.blockAt(Height(height - 1n));
    if (height > 0n && (before === undefined || Header.hash(before.header) !== parent)) return false;
    if (height < archive.size) this.#rollBack(height);
    const archived: DescribedBlock[] = [];
    const nowMs = this.#ports.clock.wallMs();
    for (const block of fresh) {
      await this.#learnCommittee(block.header.committee);
      await this.#learnCommittee(block.header.nextCommittee);
      const finalMs = Math.max(0, nowMs - Number(block.header.timestamp));
      const isTimed = fresh.length <= TIMED_BLOCKS_MAX && finalMs <= TIMED_MS_MAX;
      const hash = Header.hash(block.header);
      const known = contents?.get(hash);
      const described = known === undefined ? await this.#withContents(block) : { ...block, contents: known };
      if (described.contents !== undefined) this.#recent.set(hash, described.contents);
      keepNewest(this.#recent, RECENT_MAX);
      archived.push({ ...described, ...(isTimed && { finalMs }) });
    }
    await archive.append(archived, certificates);
    for (const block of archived) this.#announce({ kind: "block", header: block.header, contents: block.contents });
    archive.prune(status.oldestHeight);
    const tip = expectPresent(archive.tip, "the block that was appended").header;
    for (const listener of [...this.#listeners]) listener(tip.height);
    return true;
  }

  #isKnown(header: Header.Header): boolean {
    const known = this.#ports.archive.blockAt(header.height);
    return known !== undefined && Header.hash(known.header) === Header.hash(header);
  }

  async #learnCommittee(id: CommitteeId): Promise<void> {
    const { archive, node } = this.#ports;
    if (id === NO_COMMITTEE || archive.committee(id) !== undefined) return;
    const committee = await node.committee(id);
    if (committee !== undefined) archive.saveCommittee(committee);
  }

  /** The contents stay undefined if the payload was pruned, or could not be restored. */
  async #withContents(block: FinalBlock): Promise<DescribedBlock> {
    const { payloads, node, limits } = this.#ports;
    const bytes = await readPayload(payloads, block);
    if (bytes !== undefined) return { ...block, contents: Payload.contents(decodePayload(bytes, limits)) };
    const restored = block.place.length > 0 ? await node.restorePayload(block.header.height) : undefined;
    const fetched = restored && (await readPayload(payloads, restored));
    return { ...(restored ?? block), contents: fetched && Payload.contents(decodePayload(fetched, limits)) };
  }
}

export function decodePayload(bytes: Uint8Array, limits: BlockLimits): Payload.Payload {
  const decoded = Payload.decode(bytes, limits);
  assert(decoded.ok, "the payload of a final block must decode");
  return decoded.payload;
}
