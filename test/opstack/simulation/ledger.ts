import { localClusterConfig } from "../../../localnet/localCluster.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import type { Clock } from "../../../src/base/runtime/clock.ts";
import { Notifier } from "../../../src/base/runtime/notifier.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import type { Header } from "../../../src/protocol/Header.ts";
import * as HeaderModule from "../../../src/protocol/Header.ts";
import { Height, type NamespaceId } from "../../../src/protocol/scalars.ts";
import { LEASED_OVERHEAD_BYTES } from "../../../src/protocol/Transaction.ts";
import type { FollowNamespaceOptions } from "../../../src/sdk/blocks/follow.ts";
import type { NamespaceContent } from "../../../src/sdk/blocks/verifiedBlock.ts";
import type { CallOptions } from "../../../src/sdk/deadline.ts";
import { ProblemError } from "../../../src/sdk/errors.ts";
import type { Submission } from "../../../src/sdk/transactions/submit.ts";
import type { Scheduler } from "../../simulation/virtualTime.ts";

/** The part of the SDK that sidecars use. */
export interface LedgerClient {
  submit(namespace: NamespaceId, data: Uint8Array, options?: CallOptions): Promise<Submission>;
  follow(namespace: NamespaceId, options?: FollowNamespaceOptions): AsyncGenerator<NamespaceContent, void, undefined>;
  heightAt(timestampMs: bigint): Promise<Height>;
  namespace(): Promise<{ readonly first: Height }>;
  status(): Promise<{ readonly limits: { readonly transactionBytesMax: number } }>;
}

interface Block {
  readonly header: Header;
  readonly data: readonly Uint8Array[];
}

const BLOCK_MS = 100;
const TRANSACTION_BYTES_MAX = 128 * 1024;

/**
 * A Crema namespace in virtual time, with a total order, deduplication and instant finality. Each client has its own connection,
 * which can be cut.
 */
export class Ledger {
  readonly blocks: Block[] = [];
  readonly #changed = new Notifier();
  readonly #scheduler: Scheduler;
  readonly #originMs: number;
  readonly #known = new Set<string>();
  readonly #final = new Set<string>();
  readonly #genesis: Header;
  #waiting: Uint8Array[] = [];
  isDown = false;
  /** The limit that endpoints report. */
  statedBytesMax = TRANSACTION_BYTES_MAX;
  /** The first height whose payload has not been pruned. */
  oldest = 0;
  /** Selects and orders the pending transactions for the leader's block. The rest stay pending. */
  arrange: (waiting: readonly Uint8Array[]) => readonly Uint8Array[] = (waiting) => waiting;

  constructor(scheduler: Scheduler, originMs: number) {
    this.#scheduler = scheduler;
    this.#originMs = originMs;
    this.#genesis = Genesis.header(localClusterConfig(originMs, 100));
    this.#make();
  }

  #make(): void {
    if (!this.isDown) {
      const data = this.arrange(this.#waiting);
      this.#waiting = this.#waiting.filter((each) => !data.includes(each));
      const last = this.blocks.at(-1)?.header;
      const header = {
        ...this.#genesis,
        height: Height(BigInt(this.blocks.length)),
        parent: last === undefined ? this.#genesis.parent : HeaderModule.hash(last),
        timestamp: BigInt(this.#originMs + Math.floor(this.#scheduler.nowMs)),
      };
      this.blocks.push({ header, data });
      for (const each of data) this.#final.add(keccakHash(each));
      this.#changed.notify();
    }
    this.#scheduler.after(BLOCK_MS, () => {
      this.#make();
    });
  }

  write(data: Uint8Array): void {
    const key = keccakHash(data);
    if (this.#known.has(key)) return;
    this.#known.add(key);
    this.#waiting.push(data);
  }

  /** A client with network latency. `isCut` returns whether it is currently disconnected. */
  client(clock: Clock, latencyMs: number, isCut: () => boolean): LedgerClient {
    const travel = (): Promise<void> =>
      new Promise((resolve) => {
        const arrive = (): void => {
          if (isCut()) clock.setTimer(latencyMs, arrive);
          else resolve();
        };
        clock.setTimer(latencyMs, arrive);
      });
    return {
      submit: async (namespace, data, { signal = new AbortController().signal } = {}) => {
        await travel();
        signal.throwIfAborted();
        if (data.length + LEASED_OVERHEAD_BYTES > TRANSACTION_BYTES_MAX) {
          const problem = {
            type: "",
            title: "",
            status: 413,
            code: "transaction-too-large",
            detail: "",
            values: {},
          } as const;
          throw new ProblemError("http://node", problem, { maximum: TRANSACTION_BYTES_MAX }, undefined);
        }
        this.write(data);
        const key = keccakHash(data);
        const isFinal = (): boolean => this.#final.has(key);
        while (!isFinal()) {
          signal.throwIfAborted();
          await this.#changed.wait({ signal });
        }
        await travel();
        return { namespace, hash: keccakHash(data) } as Submission;
      },
      namespace: () => Promise.resolve({ first: Height(0n) }),
      status: async () => {
        await travel();
        return { limits: { transactionBytesMax: this.statedBytesMax } };
      },
      follow: (namespace, options = {}) => this.#follow(namespace, options, travel),
      heightAt: async (timestampMs) => {
        await travel();
        const index = this.blocks.findLastIndex(({ header }) => header.timestamp <= timestampMs);
        return Height(BigInt(Math.max(this.oldest, index)));
      },
    };
  }

  async *#follow(
    namespace: NamespaceId,
    { from = Height(0n), signal = new AbortController().signal, skipsEmpty = false }: FollowNamespaceOptions,
    travel: () => Promise<void>,
  ): AsyncGenerator<NamespaceContent, void, undefined> {
    for (let at = Number(from); !signal.aborted;) {
      const block = this.blocks[at];
      if (block === undefined) {
        await this.#changed.wait({ signal });
        continue;
      }
      const isNewest = at === this.blocks.length - 1;
      at += 1;
      if (skipsEmpty && block.data.length === 0 && !isNewest) continue;
      if (isNewest) await travel();
      const transactions = block.data.map((data, index) => ({ data, index, envelope: data, hash: keccakHash(data) }));
      const { header } = block;
      yield {
        namespace,
        header,
        hash: HeaderModule.hash(header),
        isNewest,
        transactions,
      } as unknown as NamespaceContent;
    }
  }
}
