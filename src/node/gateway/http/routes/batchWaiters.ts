import { leafHashes } from "../../../../base/crypto/merkle.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import type { Logger } from "../../../../base/runtime/logger.ts";
import type { BatchQueries, GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import type { SubmitOutcome } from "../../../../protocol/api/submission.ts";
import { numberAt, type Included, type Offer, type Report } from "../../../../protocol/api/submissionStream.ts";
import * as Batch from "../../../../protocol/Batch.ts";
import { keysOf, type Key } from "../../../../protocol/lookup/key.ts";
import { KeyMap } from "../../../../protocol/lookup/keyMap.ts";
import { contents as contentsOf, type Contents } from "../../../../protocol/Payload.ts";
import type { Height, NamespaceId } from "../../../../protocol/scalars.ts";
import { asProblem } from "../errors/failures.ts";
import { ProblemError, toProblem } from "../errors/problem.ts";
import type { ClientLimits } from "../limits/clientLimits.ts";
import { Shield } from "../limits/shield.ts";
import { createChainReader, type ChainReader } from "./chainReader.ts";
import { Receipts } from "./receipts.ts";
import { refusalOf } from "./submitHandlers.ts";
import { WAIT_MS } from "./waiters.ts";

/** How many blocks are read from disk for one batch, to prove transactions that were final before it came. */
export const OLD_BLOCKS_MAX = 16;

const PENDING = new ProblemError("transaction-pending", "the transaction is not final yet; offer it again");
const OLD = new ProblemError("duplicate-transaction", "the transaction is final; ask for its confirmation");

/** One connection. */
export interface StreamClient {
  readonly address: string;
  send(report: Report): void;
}

/** A batch that is not fully answered. */
interface Waiting {
  readonly client: StreamClient;
  readonly first: number;
  /** By position. A transaction that has been answered has no waiter. */
  readonly waiters: (Waiter | undefined)[];
  left: number;
  readonly end: () => void;
}

interface Waiter {
  readonly batch: Waiting;
  readonly position: number;
  readonly key: Key;
  /** All waiters for one transaction form a list, newest first. */
  newer: Waiter | undefined;
  older: Waiter | undefined;
}

type Places = Map<NamespaceId, Included["places"][number][]>;

export interface BatchWaiterPorts {
  readonly queries: GatewayQueries;
  readonly batches: BatchQueries;
  readonly limits: Pick<ClientLimits, "lessees" | "readPayload">;
  readonly clock: Clock;
  readonly logger: Logger;
}

export function refuse(client: StreamClient, numbers: readonly number[], problem: ProblemError): void {
  if (numbers.length > 0) client.send({ kind: "problem", numbers, problem: JSON.stringify(toProblem(problem)) });
}

export function numbersOf({ first, batch }: Offer): number[] {
  return batch.envelopes.map((_, position) => numberAt(first, position));
}

/** STREAM-1: passes batches to the node, and answers each transaction once, with a proof or a problem. */
export class BatchWaiters {
  readonly #ports: BatchWaiterPorts;
  readonly #reader: ChainReader;
  readonly #receipts = new Receipts();
  /** The newest waiter for each transaction. */
  readonly #waiters = new KeyMap<Waiter>();
  readonly #shield: Shield;
  readonly close: () => void;

  constructor(ports: BatchWaiterPorts) {
    this.#ports = ports;
    this.#shield = new Shield(ports.clock);
    this.#reader = createChainReader(ports.queries);
    this.close = ports.batches.watch((height, contents) => this.#finalized(height, contents));
  }

  /** Calls `done` when every transaction has been answered. Returns a function that stops waiting for them. */
  take(client: StreamClient, offer: Offer, done: () => void): () => void {
    const { batches, clock, logger } = this.#ports;
    const { first, batch } = offer;
    const sender = Shield.senderOf(client.address, batch.envelopes);
    const refusal = this.#shield.refusal(sender);
    if (refusal !== undefined) {
      refuse(client, numbersOf(offer), refusalOf(refusal));
      done();
      return () => undefined;
    }
    const leaves = leafHashes(batch.envelopes);
    const final = batches.places(batch.namespace, leaves);
    const keys = keysOf(batch.namespace, leaves);
    const giveUp = (problem: ProblemError): void => refuse(client, this.#answer(waiting, keys.keys()), problem);
    const fail = (error: unknown): void => giveUp(asProblem(error, logger));
    const cancel = clock.setTimer(WAIT_MS, () => giveUp(PENDING));
    const end = (): void => {
      cancel();
      done();
    };
    const waiting: Waiting = { client, first, waiters: [], left: keys.length, end };
    for (const [position, key] of keys.entries()) {
      const older = this.#waiters.get(key);
      const waiter: Waiter = { batch: waiting, position, key, newer: undefined, older };
      if (older !== undefined) older.newer = waiter;
      waiting.waiters.push(waiter);
      this.#waiters.set(key, waiter);
    }
    if (final.size > 0) this.#proveFinal(waiting, batch.namespace, final).catch(fail);
    const fresh = [...keys.keys()].filter((position) => !final.has(position));
    if (fresh.length > 0) {
      batches
        .submit(
          final.size === 0 ? batch : Batch.part(batch, fresh),
          keys.filter((_, position) => !final.has(position)),
          client.address,
        )
        .then((outcomes) => {
          this.#shield.heard(sender, outcomes);
          this.#decided(waiting, fresh, outcomes);
        })
        .catch(fail);
    }
    return () => void this.#answer(waiting, keys.keys());
  }

  /** Proves the transactions that were final before their batch came, as many are after a client has changed its gateway. */
  async #proveFinal(
    waiting: Waiting,
    namespace: NamespaceId,
    final: ReturnType<BatchQueries["places"]>,
  ): Promise<void> {
    const { client, first } = waiting;
    let reads = 0;
    for (const [height, found] of Map.groupBy(final, ([, place]) => place.height)) {
      if (waiting.left === 0) return;
      const recent = this.#ports.queries.contents(height);
      const contents = recent ?? (reads++ < OLD_BLOCKS_MAX ? await this.#readContents(client, height) : undefined);
      const open = found.filter(([position]) => waiting.waiters[position] !== undefined);
      const numbers = this.#answer(
        waiting,
        open.map(([position]) => position),
      );
      const places = open.map(([position, { index }]) => ({ number: numberAt(first, position), index }));
      places.sort((one, other) => one.index - other.index);
      if (contents === undefined) refuse(client, numbers, OLD);
      else if (places.length > 0) await this.#prove(client, height, contents, new Map([[namespace, places]]));
    }
  }

  /** API-9. Undefined if the payload is gone, or the queue for reading is full. */
  async #readContents({ address }: StreamClient, height: Height): Promise<Contents | undefined> {
    const { limits, queries } = this.#ports;
    try {
      return await limits.readPayload(address, async () => {
        const payload = await queries.payload(height);
        return payload && contentsOf(payload);
      });
    } catch (error) {
      if (error instanceof ProblemError) return undefined;
      throw error;
    }
  }

  #decided(waiting: Waiting, positions: readonly number[], outcomes: readonly SubmitOutcome[]): void {
    const { lessees } = this.#ports.limits;
    const refused = new Map<string, { readonly problem: ProblemError; readonly positions: number[] }>();
    const leases = new Set<bigint>();
    for (const [at, position] of positions.entries()) {
      const outcome = outcomes[at];
      if (outcome?.kind === "accepted" && outcome.lease !== undefined) leases.add(outcome.lease);
      // A waiting client does not care who submitted the transaction first.
      if (outcome === undefined || outcome.kind === "accepted" || outcome.kind === "duplicate") continue;
      const cause = outcome.kind === "overloaded" ? outcome.kind : JSON.stringify(outcome);
      const group = refused.get(cause) ?? { problem: refusalOf(outcome), positions: [] };
      refused.set(cause, group);
      group.positions.push(position);
    }
    for (const lease of leases) lessees.used(waiting.client.address, lease);
    for (const group of refused.values()) refuse(waiting.client, this.#answer(waiting, group.positions), group.problem);
  }

  /** Stops waiting for these positions, and returns the numbers of those that had no answer yet. */
  #answer(batch: Waiting, positions: Iterable<number>): number[] {
    const numbers: number[] = [];
    for (const position of positions) {
      const waiter = batch.waiters[position];
      if (waiter === undefined) continue;
      this.#remove(waiter);
      numbers.push(numberAt(batch.first, position));
    }
    return numbers;
  }

  #remove(waiter: Waiter): void {
    const { batch, position, key, newer, older } = waiter;
    if (older !== undefined) older.newer = newer;
    if (newer !== undefined) newer.older = older;
    else if (older !== undefined) this.#waiters.set(key, older);
    else this.#waiters.delete(key);
    batch.waiters[position] = undefined;
    batch.left -= 1;
    if (batch.left === 0) batch.end();
  }

  #finalized(height: Height, contents: Contents): void {
    if (this.#waiters.size === 0) return;
    const found = new Map<StreamClient, Places>();
    for (const { namespace, leaves } of contents) {
      for (const [index, key] of keysOf(namespace, leaves).entries()) {
        for (let waiter = this.#waiters.get(key); waiter !== undefined; waiter = waiter.older) {
          const { client, first } = waiter.batch;
          const own: Places = found.get(client) ?? new Map<NamespaceId, Included["places"][number][]>();
          const places = own.get(namespace) ?? [];
          if (places.length === 0) found.set(client, own.set(namespace, places));
          places.push({ number: numberAt(first, waiter.position), index });
          this.#remove(waiter);
        }
      }
    }
    for (const [client, places] of found) void this.#prove(client, height, contents, places);
  }

  async #prove(client: StreamClient, height: Height, contents: Contents, places: Places): Promise<void> {
    try {
      const block = await this.#reader.confirm((await this.#reader.block(height)).header, "nearest");
      const included = [...places].map(([namespace, own]) => this.#receipts.prove(contents, namespace, own));
      client.send({ kind: "block", block, included });
    } catch (error) {
      // The block has no finalization here yet, or a resume has just removed it.
      const problem = error instanceof ProblemError ? PENDING : asProblem(error, this.#ports.logger);
      refuse(
        client,
        [...places.values()].flat().map(({ number }) => number),
        problem,
      );
    }
  }
}
