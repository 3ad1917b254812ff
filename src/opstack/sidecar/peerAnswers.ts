import * as z from "zod";

import { decodeAll } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import { BINARY_BYTES_MAX, hash, jsonBytesOf, packBinary } from "../payload.ts";
import type { Departure } from "./departure.ts";
import type { Engine } from "./engine.ts";
import type { OpNode } from "./opNode.ts";

/** Maximum number of blocks in one response. */
export const BLOCKS_AT_ONCE = 64;
/** A response ends with the block that takes it past this size, measured as JSON. */
const BLOCKS_JSON_BYTES = 4 * 1024 * 1024;
export const BLOCKS_BYTES_MAX = BLOCKS_JSON_BYTES + BINARY_BYTES_MAX;
/** Anyone may ask, so op-node is asked at most this often. */
const HEAD_AGE_MS_MAX = 100;
const HEAD_TIMEOUT_MS = 500;

/** LEAVE-3: where a sidecar's set stands. */
export const standing = z.object({
  /** op-node's newest block. Null while op-node does not respond. */
  head: z.object({ number: z.int().min(0), hash }).nullable(),
  /** How long the sidecar has been running. */
  runningMs: z.number(),
  /** When its operator said that the chain had left Crema. */
  leftMs: z.number().nullable(),
});
export type Standing = z.output<typeof standing>;

export interface PeerAnswersPorts {
  readonly opNode: Pick<OpNode, "status">;
  readonly engine: Pick<Engine, "payload">;
  readonly departure: Pick<Departure, "sinceMs">;
  readonly clock: Clock;
}

/** What a sidecar tells the others besides signatures. It needs no session, so it answers while Crema is down. */
export class PeerAnswers {
  readonly #ports: PeerAnswersPorts;
  /** When the process started, in milliseconds since 1970. */
  readonly startedMs: number;
  #head: { readonly askedMs: number; readonly answer: Promise<Standing["head"]> } | undefined;

  constructor(ports: PeerAnswersPorts) {
    this.#ports = ports;
    this.startedMs = ports.clock.wallMs();
  }

  async standing(): Promise<Standing> {
    const { departure, clock } = this.#ports;
    const askedMs = clock.monotonicMs();
    if (this.#head === undefined || askedMs - this.#head.askedMs > HEAD_AGE_MS_MAX) {
      this.#head = { askedMs, answer: this.#askHead() };
    }
    const head = await this.#head.answer;
    return { head, runningMs: clock.wallMs() - this.startedMs, leftMs: departure.sinceMs ?? null };
  }

  async #askHead(): Promise<Standing["head"]> {
    const limit = timeLimit(this.#ports.clock, HEAD_TIMEOUT_MS);
    // The feeder reports an op-node that does not respond.
    const status = await this.#ports.opNode.status(limit.signal).catch(() => undefined);
    limit.end();
    return status === undefined ? null : { number: Number(status.unsafe.number), hash: status.unsafe.hash };
  }

  /** LEAVE-5: up to `count` blocks, from `newest` backwards, as far as the execution client has them. */
  async blocks(newest: Hash, count: number, signal: AbortSignal): Promise<Uint8Array> {
    const bodies: Uint8Array[] = [];
    for (let next = newest, bytes = 0; bodies.length < count && bytes < BLOCKS_JSON_BYTES;) {
      const payload = await this.#ports.engine.payload(next, signal);
      const body = payload && packBinary(payload);
      if (payload === undefined || body === undefined) break;
      bodies.push(body);
      bytes += jsonBytesOf(payload);
      next = payload.parent;
    }
    return new Writer().list(bodies, (writer, body) => writer.bytes(body)).finish();
  }
}

/** Reads the response of `blocks`. Throws `DecodeError`. */
export function decodeBodies(bytes: Uint8Array): readonly Uint8Array[] {
  return decodeAll(bytes, (reader) => reader.list(BLOCKS_AT_ONCE, (inner) => inner.view(BINARY_BYTES_MAX)));
}
