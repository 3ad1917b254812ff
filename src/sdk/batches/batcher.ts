import { HASH_BYTES, hashAt, type Hash } from "../../base/crypto/hash.ts";
import { leafHashes } from "../../base/crypto/merkle.ts";
import type { CancelTimer } from "../../base/runtime/clock.ts";
import * as Batch from "../../protocol/Batch.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { hasCode, isBusy, type ProblemError } from "../errors.ts";
import type { LeaseUser } from "../transactions/lease.ts";
import { submit, type Submission, type Submitter } from "../transactions/submit.ts";
import { SubmissionWindow } from "../transactions/window.ts";
import { FINALITY_PATIENCE_MS } from "../transport/endpoints.ts";
import { Calls, type Call } from "./calls.ts";
import { Connection, type BatchSocket, type Sealed } from "./connection.ts";
import { Habit, IDLE_MS } from "./habit.ts";
import { resubmit, submitOverHttp, watch, type HttpParts } from "./overHttp.ts";

/** A batch leaves at once if none has left for this long. Otherwise it waits for company. */
export const LINGER_MS = 8;
/** A batch costs the network as much as ten small transactions, so it may wait for this share of the usual time to finality. */
const LINGER_SHARE = 1 / 10;
const LINGER_MS_MAX = 50;
/** How often deadlines and back-offs are looked at. */
const TICK_MS = 25;
/** How long an endpoint's stream is left alone after it has failed, and after it could not be opened. */
const BROKEN_MS = 1_000;
const ABSENT_MS = 10_000;
/** While the chain is at capacity, further calls are refused at once if this many wait. */
export const QUEUED_MAX = 16_384;
/** The most that is sent without an answer, counting `TRANSACTION_BYTES` for each. A gateway allows twice as much. */
const UNANSWERED_BYTES_MAX = 16 * 1024 * 1024;
const TRANSACTION_BYTES = 512;
/** The most batches that are sent in one go, which keeps a client with many namespaces within a gateway's rate. */
const BATCHES_MAX = 12;
/** After this many lost connections, a transaction uses HTTP, where every endpoint gets a chance. */
const LOSSES_MAX = 2;
/** Only this many at a time do so while there is a stream, because thousands of requests would make a slow chain slower. */
const REQUESTS_MAX = 32;
const GROWTH_BYTES = 64 * 1024;
const DATA_BYTES_MAX = Batch.BYTES_MAX - Transaction.LEASED_OVERHEAD_BYTES;

export interface BatcherParts extends Submitter {
  readonly useLease: LeaseUser;
  readonly openBatches: (url: string) => BatchSocket;
  readonly requestTimeoutMs: number;
  readonly answerBytesMax: number;
  /** Looks for an innocent cause of an error. */
  readonly explain: (error: unknown, signal: AbortSignal | undefined) => Promise<unknown>;
}

type Ready = Call & { readonly sealed: Sealed };

/** The calls of one lease, or all calls without one. */
interface Lane {
  readonly window: SubmissionWindow;
  /** Oldest first. */
  queue: Call[];
  isSigning: boolean;
}

/** The limit has to reach thousands. But whatever exceeds the room is hashed and sent in vain, so large transactions take smaller steps. */
const grownForBatches = (limit: number, next: Call | undefined): number =>
  Math.floor(1.25 * limit) + Math.ceil(GROWTH_BYTES / (next === undefined ? GROWTH_BYTES : costOf(next)));
const isSealed = (call: Call): call is Ready => call.sealed !== undefined;
const costOf = ({ data }: Call): number => data.length + TRANSACTION_BYTES;
const hashOf = ({ leaves, position }: Sealed): Hash => hashAt(leaves, position);
const needsStream = ({ sealed, mayBeHeld }: Call): boolean =>
  mayBeHeld && sealed !== undefined && Transaction.isSignedInBatch(sealed.envelope);

/** STREAM-5: sends concurrent or steady calls of `submit` in batches. Whatever the stream cannot settle goes to the HTTP routes. */
export class Batcher {
  readonly #parts: BatcherParts;
  readonly #calls = new Calls();
  readonly #lanes = new Map<NamespaceId | undefined, Lane>();
  readonly #avoidedUntilMs = new Map<string, number>();
  #connection: Connection<Ready> | undefined;
  /** The endpoints whose stream has worked before. */
  readonly #proven = new Set<string>();
  /** When the connection was opened, or last confirmed anything. */
  #heardAtMs = 0;
  #nextId = 0;
  #requests = 0;
  #turn = 0;
  #unansweredBytes = 0;
  /** The calls that did not use the batcher, and have not settled. */
  #alone = 0;
  #sentAtMs = -Infinity;
  #busyAtMs = 0;
  readonly #habit = new Habit();
  /** Whether the connection was opened for a steady client, whose calls have not overlapped since. */
  #isAhead = false;
  /** That client's last call. */
  #steadyCall: Call | undefined;
  #isDue = false;
  #cancelTick: CancelTimer | undefined;

  constructor(parts: BatcherParts) {
    this.#parts = parts;
  }

  /** `alone` submits over HTTP. A lone transaction takes that way unless a connection is ready. */
  submit(
    namespace: NamespaceId,
    data: Uint8Array,
    options: Call["options"],
    alone: () => Promise<Submission>,
  ): Promise<Submission> {
    const { clock, useLease } = this.#parts;
    const startedAtMs = clock.monotonicMs();
    this.#habit.called(startedAtMs);
    const isOnlyCall = this.#alone + this.#calls.size === 0;
    const isSteady = isOnlyCall && this.#habit.isSteady;
    if (isSteady) this.#connectAhead(startedAtMs);
    const isQuiet = isOnlyCall && this.#connection?.isReady !== true;
    // Only a stream can repeat an envelope that was signed in its batch.
    const isLone = isQuiet && useLease.hashInBatch(namespace, data) === undefined;
    const hasStream = this.#connection !== undefined || this.#usableEndpoint() !== undefined;
    if (isLone || !hasStream || data.length > DATA_BYTES_MAX || options.timeoutMs < 4 * TICK_MS) {
      this.#alone += 1;
      return alone().finally(() => (this.#alone -= 1));
    }
    return new Promise((resolve, reject) => {
      options.signal?.throwIfAborted();
      const lane = this.#laneOf(namespace);
      const busy = lane.queue.length >= QUEUED_MAX ? lane.window.busy() : undefined;
      if (busy !== undefined) throw busy;
      const call: Call = {
        id: this.#nextId++,
        namespace,
        data,
        options,
        startedAtMs,
        resolve,
        reject,
        sealed: undefined,
        sentAtMs: 0,
        mayBeHeld: false,
        isTaken: false,
        losses: 0,
        requests: undefined,
      };
      this.#busyAtMs = startedAtMs;
      this.#steadyCall = isOnlyCall && this.#isAhead ? call : undefined;
      this.#isAhead &&= isOnlyCall;
      this.#calls.add(call);
      lane.queue.push(call);
      this.#cancelTick ??= clock.setTimer(TICK_MS, () => this.#tick());
      this.#schedule();
    });
  }

  /** Opens a stream for a steady client's next calls, but only to the endpoint that HTTP has found to work. */
  #connectAhead(nowMs: number): void {
    const { clock, transport } = this.#parts;
    this.#busyAtMs = nowMs;
    if (this.#connection !== undefined) return;
    const endpoint = transport.preferred();
    if (endpoint === undefined || nowMs < (this.#avoidedUntilMs.get(endpoint) ?? -Infinity)) return;
    this.#turn = transport.endpoints.indexOf(endpoint);
    this.#isAhead = this.#connect() !== undefined;
    this.#cancelTick ??= clock.setTimer(TICK_MS, () => this.#tick());
  }

  /** SDK-12: HTTP finds another endpoint sooner than the stream does, so a steady client's slow call goes back to it. */
  #rescueSteadyCall(nowMs: number): void {
    const call = this.#steadyCall;
    if (call === undefined || nowMs - call.startedAtMs < IDLE_MS) return;
    this.#steadyCall = undefined;
    if (!this.#calls.has(call)) return;
    call.losses = LOSSES_MAX;
    this.#abandon(0);
  }

  #laneOf(namespace: NamespaceId): Lane {
    const key = this.#parts.useLease.hasLease(namespace) ? namespace : undefined;
    const known = this.#lanes.get(key);
    if (known !== undefined) return known;
    const window = new SubmissionWindow(this.#parts.clock, (limit) => grownForBatches(limit, lane.queue[0]));
    const lane: Lane = { window, queue: [], isSigning: false };
    this.#lanes.set(key, lane);
    return lane;
  }

  #usableEndpoint(): string | undefined {
    const { clock, transport } = this.#parts;
    const nowMs = clock.monotonicMs();
    const order = [...transport.endpoints.slice(this.#turn), ...transport.endpoints.slice(0, this.#turn)];
    return order.find((endpoint) => nowMs >= (this.#avoidedUntilMs.get(endpoint) ?? -Infinity));
  }

  #schedule(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    const { clock, pace } = this.#parts;
    const flush = (): void => {
      this.#isDue = false;
      this.#flush();
    };
    const lingerMs = Math.min(LINGER_MS_MAX, Math.max(LINGER_MS, LINGER_SHARE * pace.typicalMs));
    const waitMs = this.#sentAtMs + lingerMs - clock.monotonicMs();
    if (waitMs > 0) clock.setTimer(waitMs, flush);
    else queueMicrotask(flush);
  }

  #flush(): void {
    const lanes = [...this.#lanes.values()].filter(({ queue }) => queue.length > 0);
    if (lanes.length === 0) return;
    const connection = this.#connection ?? this.#connect();
    if (connection === undefined) {
      for (const lane of lanes) lane.queue = lane.queue.filter((call) => this.#withoutStream(call));
    } else if (connection.isReady) {
      for (const lane of lanes) this.#flushLane(connection, lane, Math.ceil(BATCHES_MAX / lanes.length));
    }
  }

  #connect(): Connection<Ready> | undefined {
    const { clock, trust, answerBytesMax, openBatches: open } = this.#parts;
    for (let endpoint = this.#usableEndpoint(); endpoint !== undefined; endpoint = this.#usableEndpoint()) {
      try {
        this.#heardAtMs = clock.monotonicMs();
        this.#habit.opened(this.#heardAtMs);
        this.#connection = new Connection<Ready>({
          endpoint,
          open,
          trust,
          answerBytesMax,
          onReady: () => this.#flush(),
          onConfirmed: (confirmed) => this.#confirmed(confirmed),
          onProblem: (calls, problem) => this.#refused(calls, problem),
          onFailure: () => this.#abandon(),
        });
        return this.#connection;
      } catch {
        this.#avoidedUntilMs.set(endpoint, clock.monotonicMs() + ABSENT_MS);
      }
    }
    return undefined;
  }

  #flushLane(connection: Connection<Ready>, lane: Lane, batchesMax: number): void {
    const { useLease, clock } = this.#parts;
    for (let sent = 0; sent < batchesMax && this.#unansweredBytes < UNANSWERED_BYTES_MAX; sent++) {
      const head = lane.queue.find((call) => this.#calls.has(call));
      if (head === undefined) lane.queue = [];
      const room = head === undefined ? 0 : Math.min(lane.window.room(), Batch.TRANSACTIONS_MAX);
      if (head === undefined || room === 0) return;
      const isUnsigned = head.sealed === undefined && useLease.hasLease(head.namespace);
      if (isUnsigned && lane.isSigning) return;
      const calls = this.#takeLike(head, lane, room);
      if (isUnsigned) {
        void this.#sign(lane, head.namespace, calls);
        return;
      }
      const { namespace } = head;
      if (head.sealed === undefined)
        seal(calls, { namespace, envelopes: calls.map(({ data }) => Transaction.plain(namespace, data).envelope) });
      const ready = calls.filter(isSealed);
      const signed = head.sealed?.batch.signed;
      this.#sentAtMs = clock.monotonicMs();
      for (const call of ready) {
        call.sentAtMs = this.#sentAtMs;
        this.#unansweredBytes += costOf(call);
      }
      lane.window.count(ready.length);
      connection.send(
        { namespace, envelopes: ready.map(({ sealed }) => sealed.envelope), ...(signed && { signed }) },
        ready,
      );
    }
    if (lane.queue.length > 0 && this.#unansweredBytes < UNANSWERED_BYTES_MAX) this.#schedule();
  }

  /** Takes the calls that can share a batch with `head` out of the queue. */
  #takeLike(head: Call, lane: Lane, room: number): Call[] {
    const taken: Call[] = [];
    let bytes = 0;
    lane.queue = lane.queue.filter((call) => {
      if (taken.length >= room || bytes > Batch.BYTES_MAX) return true;
      if (!this.#calls.has(call)) return false;
      const isAlike = call.namespace === head.namespace && isSealed(call) === isSealed(head);
      if (!isAlike || call.sealed?.batch.signed !== head.sealed?.batch.signed) return true;
      bytes += call.data.length + Transaction.LEASED_OVERHEAD_BYTES;
      if (bytes <= Batch.BYTES_MAX) taken.push(call);
      return bytes > Batch.BYTES_MAX;
    });
    return taken;
  }

  async #sign(lane: Lane, namespace: NamespaceId, calls: readonly Call[]): Promise<void> {
    lane.isSigning = true;
    // A remote signer that hangs must not hold up later calls for long.
    const cancel = this.#parts.clock.setTimer(FINALITY_PATIENCE_MS, () => (lane.isSigning = false));
    try {
      const datas = calls.map(({ data }) => data);
      seal(calls, await this.#parts.useLease.signBatch(namespace, datas));
      lane.queue = [...calls, ...lane.queue];
    } catch (error) {
      for (const call of calls) this.#calls.reject(call, error);
    }
    cancel();
    lane.isSigning = false;
    const connection = this.#connection;
    if (connection?.isReady === true) this.#flushLane(connection, lane, 1);
  }

  #answered(call: Call): void {
    this.#unansweredBytes -= costOf(call);
    this.#laneOf(call.namespace).window.count(-1);
  }

  #confirmed(confirmed: readonly (readonly [Ready, Confirmation])[]): void {
    const { clock, pace } = this.#parts;
    for (const [call, confirmation] of confirmed) {
      this.#answered(call);
      this.#calls.resolve(call, { namespace: call.namespace, hash: hashOf(call.sealed), confirmation });
    }
    this.#heardAtMs = clock.monotonicMs();
    const sentAtMs = confirmed[0]?.[0].sentAtMs;
    if (sentAtMs !== undefined) pace.typicalMs += (clock.monotonicMs() - sentAtMs - pace.typicalMs) / 8;
    this.#schedule();
  }

  #refused(calls: readonly Ready[], problem: ProblemError): void {
    const isTaken = hasCode(problem, ["transaction-pending", "duplicate-transaction"]);
    const mayBeHeld = isTaken || hasCode(problem, ["internal"]);
    for (const call of calls) {
      this.#answered(call);
      call.mayBeHeld ||= mayBeHeld;
      call.isTaken ||= isTaken;
    }
    const isFull: boolean = isBusy(problem);
    if (isFull) {
      const lanes = new Set(calls.map(({ namespace }) => this.#laneOf(namespace)));
      for (const { window } of lanes) window.refusedBatch(problem);
      this.#requeue(calls);
    } else if (hasCode(problem, ["transaction-pending"])) {
      // An endpoint may prove other transactions, and hold these back forever.
      const nowMs = this.#parts.clock.monotonicMs();
      const isOverdue = calls.some(({ startedAtMs }) => nowMs - startedAtMs > this.#patienceMs());
      if (isOverdue) {
        this.#abandon(0);
        this.#lost(calls);
      } else this.#requeue(calls);
    } else if (hasCode(problem, ["not-ready", "internal"])) {
      this.#requeue(calls);
      this.#abandon(BROKEN_MS);
    } else if (hasCode(problem, ["duplicate-transaction"])) {
      for (const call of calls) this.#withoutStream(call);
    } else if (problem.problem.detail === Batch.NEEDS_OWN_SIGNATURE) {
      const held = calls.filter((call) => this.#withoutStream(call));
      this.#requeue(held);
      if (held.length > 0) this.#abandon(ABSENT_MS);
    } else {
      for (const call of calls) this.#calls.reject(call, problem);
    }
  }

  #requeue(calls: readonly Call[]): void {
    const byLane = new Map<Lane, Call[]>();
    for (const call of calls) {
      const lane = this.#laneOf(call.namespace);
      const own = byLane.get(lane) ?? [];
      byLane.set(lane, own);
      own.push(call);
    }
    for (const [lane, own] of byLane) lane.queue = [...own, ...lane.queue];
  }

  /** Closes the connection, and offers what it left unanswered to the next endpoint. */
  #abandon(avoidMs?: number): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    const { clock, transport } = this.#parts;
    const { endpoint, isReady } = connection;
    this.#connection = undefined;
    if (isReady) this.#proven.add(endpoint);
    this.#avoidedUntilMs.set(
      endpoint,
      clock.monotonicMs() + (avoidMs ?? (this.#proven.has(endpoint) ? BROKEN_MS : ABSENT_MS)),
    );
    this.#turn = (transport.endpoints.indexOf(endpoint) + 1) % transport.endpoints.length;
    const calls = connection.close();
    for (const call of calls) this.#answered(call);
    this.#lost(calls);
  }

  #lost(calls: readonly Call[]): void {
    for (const call of calls) {
      call.mayBeHeld = true;
      call.losses += 1;
    }
    this.#requeue(
      calls.filter((call) => call.losses < LOSSES_MAX || this.#requests >= REQUESTS_MAX || this.#withoutStream(call)),
    );
    this.#schedule();
  }

  /** Returns whether the call must also wait for a stream, because only a stream can carry its batch's signature. */
  #withoutStream(call: Call): boolean {
    if (!this.#calls.has(call)) return false;
    if (isSealed(call) && needsStream(call)) this.#watch(call);
    else this.#handOver(call);
    return needsStream(call);
  }

  #watch(call: Ready): void {
    this.#request(call, (signal) => watch(this.#partsFor(call), call.namespace, hashOf(call.sealed), signal));
  }

  #handOver(call: Call): void {
    const { namespace, data, sealed } = call;
    this.#request(call, async (signal) => {
      const parts = this.#partsFor(call);
      const opened = sealed && Transaction.open(sealed.envelope);
      if (sealed === undefined || opened?.ok !== true) return submitOverHttp(parts, call, signal);
      if (!Transaction.isSignedInBatch(sealed.envelope)) {
        return (call.mayBeHeld ? resubmit : submit)(parts, { namespace, data, use: opened.use }, signal);
      }
      // A gateway that has refused the envelope has looked for it already.
      if (call.sentAtMs === 0) return submitOverHttp(parts, call, signal);
      return submit(parts, { namespace, data, use: await parts.useLease(namespace, data) }, signal);
    });
  }

  #partsFor(call: Call): HttpParts {
    const leftMs = this.#admissionEndMs(call) - this.#parts.clock.monotonicMs();
    return { ...this.#parts, submitTimeoutMs: call.isTaken ? Infinity : leftMs };
  }

  #request(call: Call, work: (signal: AbortSignal) => Promise<Submission>): void {
    if (call.requests !== undefined || !this.#calls.has(call)) return;
    const { signal } = (call.requests = new AbortController());
    this.#requests += 1;
    signal.addEventListener("abort", () => (this.#requests -= 1));
    work(signal).then(
      (submission) => this.#calls.resolve(call, submission),
      async (error: unknown) => {
        if (!signal.aborted) this.#calls.reject(call, await this.#parts.explain(error, signal));
      },
    );
  }

  #admissionEndMs({ startedAtMs, options }: Call): number {
    return startedAtMs + Math.min(this.#parts.submitTimeoutMs, options.timeoutMs);
  }

  #tick(): void {
    const { clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    for (const lane of this.#lanes.values()) this.#refuseLate(lane, nowMs);
    this.#calls.expire(nowMs);
    this.#rescueSteadyCall(nowMs);
    if (this.#isSilent(nowMs)) this.#abandon(this.#connection?.isReady === true ? 0 : undefined);
    if (this.#calls.size > 0) this.#busyAtMs = nowMs;
    if (this.#calls.size > 0 || (this.#connection !== undefined && nowMs - this.#busyAtMs < this.#habit.idleMs)) {
      this.#cancelTick = clock.setTimer(TICK_MS, () => this.#tick());
      this.#schedule();
      return;
    }
    this.#cancelTick = undefined;
    if (this.#connection !== undefined) this.#habit.idled(nowMs);
    for (const call of this.#connection?.close() ?? []) this.#answered(call);
    this.#connection = undefined;
    for (const lane of this.#lanes.values()) lane.queue = [];
  }

  /** SDK-13: refuses the calls that would get no room in time. */
  #refuseLate(lane: Lane, nowMs: number): void {
    const busy = lane.queue.length > 0 && lane.window.room() === 0 ? lane.window.busy() : undefined;
    if (busy === undefined) return;
    lane.queue = lane.queue.filter((call) => {
      if (!call.mayBeHeld && nowMs + busy.retryAfterMs > this.#admissionEndMs(call)) this.#calls.reject(call, busy);
      return this.#calls.has(call);
    });
  }

  /** SDK-12. If finality is slow for everyone, changing the endpoint would only make it slower. */
  #patienceMs(): number {
    const { transport, pace } = this.#parts;
    return transport.endpoints.length > 1 ? Math.max(2 * FINALITY_PATIENCE_MS, 4 * pace.typicalMs) : Infinity;
  }

  #isSilent(nowMs: number): boolean {
    const { requestTimeoutMs } = this.#parts;
    const connection = this.#connection;
    if (connection === undefined) return false;
    if (!connection.isReady) return nowMs - this.#heardAtMs > Math.min(requestTimeoutMs, 2 * FINALITY_PATIENCE_MS);
    const [oldest] = connection.unanswered.values();
    if (oldest === undefined) return false;
    const silentMs = nowMs - Math.max(oldest.sentAtMs, this.#heardAtMs);
    return nowMs - oldest.sentAtMs > requestTimeoutMs || silentMs > this.#patienceMs();
  }
}

function seal(calls: readonly Call[], batch: Batch.Batch): void {
  const listed = batch.signed?.hashes;
  // A signature that covers every envelope lists their hashes in order.
  const leaves = listed?.length === HASH_BYTES * batch.envelopes.length ? listed : leafHashes(batch.envelopes);
  for (const [position, call] of calls.entries()) {
    const envelope = batch.envelopes[position];
    call.sealed = envelope && { batch, leaves, position, envelope };
  }
}
