import { Notifier } from "../../../base/runtime/notifier.ts";
import type { EthereumIndexState } from "../../../protocol/api/search.ts";
import { EMPTY_NAMESPACES } from "../../../protocol/NamespaceTable.ts";
import { Height } from "../../../protocol/scalars.ts";
import type { Follower, FollowerPorts } from "../follower.ts";
import { InflateBudget } from "../opStack/inflate.ts";
import { storedPayload } from "../storedPayload.ts";
import type { EthereumIndex } from "../tables/ethereumIndex.ts";
import { scanBlock } from "./blockScan.ts";
import { Pace } from "./pace.ts";
import { occurrenceOf } from "./searchQueries.ts";

/** New blocks are left alone for this long, or until a lookup needs them, because their submitters are waiting for receipts. */
const DELAY_MS = 500;
/** How long a lookup waits for the newest blocks to be indexed. */
export const CATCH_UP_MS = 1_000;

/**
 * FIND-4: fills the index of Ethereum hashes from the payload files, without holding up the follower. New blocks come first, and then
 * the older ones that the node still has.
 */
export class EthereumIndexer {
  readonly #ports: FollowerPorts;
  readonly #follower: Pick<Follower, "status" | "watch" | "cachedContents">;
  readonly #index: EthereumIndex;
  readonly #control = new AbortController();
  readonly #progress = new Notifier();
  readonly #wanted = new Notifier();
  readonly #forNew: InflateBudget;
  readonly #forOld: InflateBudget;
  #rollbacks = 0;

  constructor(
    ports: FollowerPorts,
    follower: Pick<Follower, "status" | "watch" | "cachedContents">,
    index: EthereumIndex,
  ) {
    this.#ports = ports;
    this.#follower = follower;
    this.#index = index;
    this.#forNew = new InflateBudget(ports.clock);
    this.#forOld = new InflateBudget(ports.clock);
  }

  /** Runs until `stop`. Rejects when the node or the archive fails before that. */
  async run(): Promise<void> {
    const { clock } = this.#ports;
    const { signal } = this.#control;
    const changes = new Notifier();
    const unwatch = this.#follower.watch(({ kind }) => {
      if (kind === "rollback") this.#rollbacks += 1;
      changes.notify();
    });
    const pace = new Pace(clock, signal);
    try {
      for (;;) {
        const height = this.#next();
        if (height === undefined) {
          await pace.outside(changes.wait({ signal }));
          await pace.outside(this.#wanted.wait({ signal, timeout: { clock, ms: DELAY_MS } }));
        } else if (this.#isOld(height) && this.#forOld.refillMs > 0) {
          // Old blocks are read far faster than they were made, so they wait for the spare bytes rather than go without.
          await pace.outside(changes.wait({ signal, timeout: { clock, ms: this.#forOld.refillMs } }));
        } else await this.#add(Height(BigInt(height)), pace);
        if (pace.isDue) await pace.rest();
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      unwatch();
    }
  }

  stop(): void {
    this.#control.abort();
  }

  /** Whether all final blocks are indexed. It first gives the newest ones a moment. */
  async state(): Promise<EthereumIndexState> {
    const { archive, clock } = this.#ports;
    const { signal } = this.#control;
    const [size, untilMs] = [archive.size, clock.monotonicMs() + CATCH_UP_MS];
    while (this.#index.indexed.end < size) {
      this.#wanted.notify();
      const ms = untilMs - clock.monotonicMs();
      if (ms <= 0 || !(await this.#progress.wait({ signal, timeout: { clock, ms } }))) return "building";
    }
    return this.#index.indexed.first > this.#oldest() ? "building" : "complete";
  }

  /** How many blocks are still to be indexed. */
  get missingBlocks(): number {
    const { first, end } = this.#index.indexed;
    return Number(this.#ports.archive.size) - end + Math.max(0, first - this.#oldest());
  }

  #oldest(): number {
    return Number(this.#follower.status().oldestHeight);
  }

  #isOld(height: number | bigint): boolean {
    return height < this.#index.indexed.first;
  }

  #next(): number | undefined {
    const { first, end } = this.#index.indexed;
    if (end < this.#ports.archive.size) return end;
    return first > this.#oldest() ? first - 1 : undefined;
  }

  /** Spares the disk read for a payload that is known to contain no Ethereum transaction. */
  #mayHaveEntries(height: Height): boolean {
    const block = height < this.#oldest() ? undefined : this.#ports.archive.blockAt(height);
    if (block === undefined || block.header.namespaces === EMPTY_NAMESPACES) return false;
    return this.#follower.cachedContents(block)?.some(({ isOpaque }) => isOpaque !== true) ?? true;
  }

  async #add(height: Height, pace: Pace): Promise<void> {
    const ports = this.#ports;
    const { places } = this.#index;
    const rollbacks = this.#rollbacks;
    const payload = this.#mayHaveEntries(height) ? await pace.outside(storedPayload(ports, height)) : undefined;
    const entries = await scanBlock(
      {
        pace,
        inflate: (this.#isOld(height) ? this.#forOld : this.#forNew).inflate,
        locate: (namespace, id) => places.findAll(namespace, id, this.#oldest()).map(occurrenceOf)[0],
        payloadBytes: (at) => Promise.resolve(ports.archive.blockAt(at)?.place.length ?? 0),
        payload: (at) => storedPayload(ports, at).finally(() => this.#control.signal.throwIfAborted()),
      },
      height,
      payload ?? [],
    );
    await pace.outside(places.ready());
    // After a rollback, the entries may be those of blocks that were replaced.
    if (rollbacks === this.#rollbacks) this.#index.add(Number(height), entries);
    this.#progress.notify();
  }
}
