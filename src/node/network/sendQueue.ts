import { PRIORITIES, SEND_QUEUE_BYTES_MAX, SEND_QUEUE_MESSAGES_MAX, type Priority } from "./transport.ts";

export interface SendQueueOptions {
  readonly bytesMax?: number;
  readonly messagesMax?: number;
  /** Shared by all queues that have a common limit. */
  readonly waiting?: QueuedBytes;
}

/** NET-3: counts the bytes in several queues. A message to all peers is in memory only once, and is counted once. */
export class QueuedBytes {
  readonly #queues = new WeakMap<Uint8Array, number>();
  #bytes = 0;

  /** The number of bytes after adding `message`. */
  bytesWith(message: Uint8Array): number {
    return this.#bytes + (this.#queues.has(message) ? 0 : message.length);
  }

  add(message: Uint8Array): void {
    this.#bytes = this.bytesWith(message);
    this.#queues.set(message, (this.#queues.get(message) ?? 0) + 1);
  }

  remove(message: Uint8Array): void {
    const left = (this.#queues.get(message) ?? 1) - 1;
    if (left > 0) this.#queues.set(message, left);
    else if (this.#queues.delete(message)) this.#bytes -= message.length;
  }
}

/** A piece of a message. */
export interface Fragment {
  readonly priority: Priority;
  /** The length of the whole message. */
  readonly total: number;
  readonly isFirst: boolean;
  readonly bytes: Uint8Array;
}

interface Lane {
  readonly priority: Priority;
  messages: Uint8Array[];
  /** How many bytes of the first message are already sent. */
  taken: number;
}

/**
 * The outgoing messages for one peer. NET-3: when the queue is full, a new message evicts the oldest messages of the
 * lowest priority, but never a more urgent one. This bounds the memory that a slow peer can use.
 */
export class SendQueue {
  readonly #bytesMax: number;
  readonly #messagesMax: number;
  readonly #waiting: QueuedBytes;
  readonly #lanes: readonly Lane[] = PRIORITIES.map((priority) => ({ priority, messages: [], taken: 0 }));
  #bytes = 0;
  #messages = 0;
  #evicted = 0;

  constructor(options: SendQueueOptions = {}) {
    this.#bytesMax = options.bytesMax ?? SEND_QUEUE_BYTES_MAX;
    this.#messagesMax = options.messagesMax ?? SEND_QUEUE_MESSAGES_MAX;
    this.#waiting = options.waiting ?? new QueuedBytes();
  }

  get bytes(): number {
    return this.#bytes;
  }

  get messages(): number {
    return this.#messages;
  }

  /** The number of accepted messages that were dropped. */
  get evicted(): number {
    return this.#evicted;
  }

  /** Returns whether the message was accepted. */
  push(bytes: Uint8Array, priority: Priority): boolean {
    const own = PRIORITIES.indexOf(priority);
    if (!this.#couldFit(bytes.length, own)) return false;
    for (let lane = this.#lanes.length - 1; lane >= own; lane--) {
      while (!this.#hasRoom(bytes.length) && this.#evict(lane)) this.#evicted++;
    }
    if (!this.#hasRoom(bytes.length)) return false;
    this.#lanes[own]?.messages.push(bytes);
    this.#waiting.add(bytes);
    this.#bytes += bytes.length;
    this.#messages++;
    return true;
  }

  /** Takes up to `bytesMax` bytes of the most urgent message. Undefined if the queue is empty. */
  take(bytesMax: number): Fragment | undefined {
    for (const lane of this.#lanes) {
      const [message] = lane.messages;
      if (message === undefined) continue;
      const bytes = message.subarray(lane.taken, lane.taken + bytesMax);
      const fragment = { priority: lane.priority, total: message.length, isFirst: lane.taken === 0, bytes };
      lane.taken += bytes.length;
      if (lane.taken >= message.length) this.#drop(lane);
      return fragment;
    }
    return undefined;
  }

  /** Called for a new connection. Messages that were partly sent start again. */
  rewind(): void {
    for (const lane of this.#lanes) lane.taken = 0;
  }

  clear(): void {
    this.#evicted += this.#messages;
    for (const lane of this.#lanes) {
      for (const message of lane.messages) this.#waiting.remove(message);
      Object.assign(lane, { messages: [], taken: 0 });
    }
    this.#bytes = 0;
    this.#messages = 0;
  }

  #hasRoom(length: number): boolean {
    return this.#bytes + length <= this.#bytesMax && this.#messages < this.#messagesMax;
  }

  /** Returns whether eviction could make enough room. If not, nothing may be evicted. */
  #couldFit(length: number, own: number): boolean {
    let bytes = this.#bytes;
    let messages = this.#messages;
    if (this.#hasRoom(length)) return true;
    for (const lane of this.#lanes.slice(own)) {
      for (let i = lane.taken > 0 ? 1 : 0; i < lane.messages.length; i++) {
        bytes -= lane.messages[i]?.length ?? 0;
        messages--;
        if (bytes + length <= this.#bytesMax && messages < this.#messagesMax) return true;
      }
    }
    return false;
  }

  /** Drops the lane's oldest message, skipping one that is partly sent. */
  #evict(index: number): boolean {
    const lane = this.#lanes[index];
    if (lane === undefined) return false;
    if (lane.taken === 0) return this.#drop(lane);
    const [second] = lane.messages.splice(1, 1);
    if (second === undefined) return false;
    this.#waiting.remove(second);
    this.#bytes -= second.length;
    this.#messages--;
    return true;
  }

  #drop(lane: Lane): boolean {
    const message = lane.messages.shift();
    if (message === undefined) return false;
    this.#waiting.remove(message);
    this.#bytes -= message.length;
    this.#messages--;
    lane.taken = 0;
    return true;
  }
}
