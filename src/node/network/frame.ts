import { concatBytes } from "../../base/codec/hex.ts";
import { TransitMap } from "../../base/runtime/transitMap.ts";
import { SpareBuffers, uncleared } from "./frameMemory.ts";
import type { Fragment } from "./sendQueue.ts";
import { PRIORITIES, type DisconnectReason, type Priority, type Versions } from "./transport.ts";

/**
 * The protocol between two nodes inside TLS. A frame is `uint32 length ‖ uint8 type ‖ body`, with big-endian integers:
 *
 *   hello     "crema" ‖ uint16 version ‖ 32-byte genesis hash ‖ uint32 longest message accepted     the first frame
 *   message   uint8 priority ‖ uint8 isFirst ‖ (if first: uint32 total length) ‖ bytes               a fragment of a message
 *   ping, pong                                                                                       empty
 *   goodbye   uint8 reason                                                                           the last frame
 *
 * If both sides have agreed on `ALPN_PROTOCOL`, the hello continues with `uint8 kinds ‖ uint16 protocol ‖ uint8 length ‖ software`.
 *
 * Messages are split into fragments of at most `FRAGMENT_BYTES`, so that a vote does not have to wait for a block. NET-2: every length
 * is checked before memory is allocated for it.
 */

export const PROTOCOL_VERSION = 2;
/** The first release closes a connection whose hello is any different, so everything newer is agreed in the TLS handshake. */
export const ALPN_PROTOCOL = "crema/3";
export const FRAGMENT_BYTES = 64 * 1024;
const MESSAGE_HEADER_BYTES_MAX = 6;
export const FRAME_BODY_BYTES_MAX = FRAGMENT_BYTES + MESSAGE_HEADER_BYTES_MAX;
export const FRAME_HEADER_BYTES = 5;
/** Below this size, zero-filling is too cheap to be worth skipping. */
const UNCLEARED_BYTES_MIN = 4_096;

const HELLO_MAGIC = Buffer.from("crema", "ascii");
const GENESIS_BYTES = 32;
const HELLO_BYTES = HELLO_MAGIC.length + 2 + GENESIS_BYTES + 4;
const VERSIONS_BYTES = 4;
/** The text ends up in metrics and on terminals. */
const SOFTWARE = /^[0-9A-Za-z.+-]{1,32}$/;

export const FRAME = { hello: 0, message: 1, ping: 2, pong: 3, goodbye: 4 } as const;

export interface Hello {
  readonly version: number;
  readonly genesis: Uint8Array;
  /** The longest message that the sender of this hello accepts. */
  readonly messageBytesMax: number;
  /** Only with ALPN. */
  readonly versions?: Versions | undefined;
}

/** The reasons that a goodbye frame can carry, indexed by wire code. */
const GOODBYES: readonly DisconnectReason[] = [
  "goodbye",
  "duplicate",
  "removed",
  "wrong-genesis",
  "wrong-version",
  "unknown-key",
  "banned",
  "malformed",
  "oversize",
  "connection-cap",
];

/** Encodes a frame other than a message. */
export function encodeFrame(type: number, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  const out = Buffer.allocUnsafe(FRAME_HEADER_BYTES + body.length);
  out.writeUInt32BE(body.length, 0);
  out.writeUInt8(type, 4);
  out.set(body, FRAME_HEADER_BYTES);
  return out;
}

export function encodeHello(hello: Hello): Uint8Array {
  const body = Buffer.alloc(HELLO_BYTES);
  let at = HELLO_MAGIC.copy(body, 0);
  at = body.writeUInt16BE(hello.version, at);
  body.set(hello.genesis, at);
  body.writeUInt32BE(hello.messageBytesMax, at + GENESIS_BYTES);
  return encodeFrame(
    FRAME.hello,
    hello.versions === undefined ? body : concatBytes(body, encodeVersions(hello.versions)),
  );
}

function encodeVersions({ kinds, protocol, software }: Versions): Uint8Array {
  // Peers would refuse a build with an unusual version in its package.json.
  const text = Buffer.from(SOFTWARE.test(software) ? software : "unknown", "ascii");
  return concatBytes(Uint8Array.of(kinds, protocol >> 8, protocol, text.length), text);
}

/** NET-13: ignores whatever a later release appends. */
function decodeVersions(bytes: Buffer): Versions | undefined {
  if (bytes.length < VERSIONS_BYTES) return undefined;
  const length = bytes.readUInt8(3);
  const software = bytes.toString("latin1", VERSIONS_BYTES, VERSIONS_BYTES + length);
  if (software.length !== length || !SOFTWARE.test(software)) return undefined;
  return { kinds: bytes.readUInt8(0), protocol: bytes.readUInt16BE(1), software };
}

/** Undefined if the body is malformed. */
export function decodeHello(bytes: Uint8Array, hasVersions = false): Hello | undefined {
  const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const at = HELLO_MAGIC.length;
  if (body.length < at + 2 || !body.subarray(0, at).equals(HELLO_MAGIC)) return undefined;
  const version = body.readUInt16BE(at);
  // A different version may use a different layout, which must not be treated as malformed.
  if (version !== PROTOCOL_VERSION) return { version, genesis: new Uint8Array(GENESIS_BYTES), messageBytesMax: 0 };
  const versions = hasVersions ? decodeVersions(body.subarray(HELLO_BYTES)) : undefined;
  if (hasVersions ? versions === undefined : body.length !== HELLO_BYTES) return undefined;
  const genesis = Uint8Array.from(body.subarray(at + 2, at + 2 + GENESIS_BYTES));
  return {
    version,
    genesis,
    messageBytesMax: body.readUInt32BE(at + 2 + GENESIS_BYTES),
    ...(versions && { versions }),
  };
}

export function encodeGoodbye(reason: DisconnectReason): Uint8Array {
  return encodeFrame(FRAME.goodbye, Uint8Array.of(Math.max(0, GOODBYES.indexOf(reason))));
}

/** An unknown reason becomes `closed-by-peer`. */
export function decodeGoodbye(body: Uint8Array): DisconnectReason {
  const [code = GOODBYES.length] = body;
  return GOODBYES[code] ?? "closed-by-peer";
}

/** The header of a fragment. Its bytes are written separately, to avoid a copy. */
export function encodeFragmentHeader(fragment: Fragment): Uint8Array {
  const headerBytes = fragment.isFirst ? MESSAGE_HEADER_BYTES_MAX : 2;
  const out = Buffer.allocUnsafe(FRAME_HEADER_BYTES + headerBytes);
  out.writeUInt32BE(headerBytes + fragment.bytes.length, 0);
  out.writeUInt8(FRAME.message, 4);
  out.writeUInt8(PRIORITIES.indexOf(fragment.priority), 5);
  out.writeUInt8(fragment.isFirst ? 1 : 0, 6);
  if (fragment.isFirst) out.writeUInt32BE(fragment.total, 7);
  return out;
}

export type FrameFault = "malformed" | "oversize";

export interface Frame {
  readonly type: number;
  readonly body: Uint8Array;
}

const fullBodies = new SpareBuffers(FRAME_BODY_BYTES_MAX);

function bodyOf(length: number): Uint8Array {
  if (length >= FRAGMENT_BYTES) return fullBodies.take(length);
  return length < UNCLEARED_BYTES_MIN ? new Uint8Array(length) : uncleared(length);
}

/** Splits a stream of bytes into frames. */
export class FrameParser {
  readonly #header = Buffer.alloc(FRAME_HEADER_BYTES);
  #headerFilled = 0;
  #body: Uint8Array | undefined;
  #bodyFilled = 0;

  /** Calls `onFrame` for each frame that `chunk` completes, until it returns false. Returns a fault if a frame is too long. */
  push(chunk: Buffer, onFrame: (frame: Frame) => boolean): FrameFault | undefined {
    let at = 0;
    while (at < chunk.length) {
      if (this.#body === undefined) {
        const copied = chunk.copy(this.#header, this.#headerFilled, at);
        at += copied;
        this.#headerFilled += copied;
        if (this.#headerFilled < FRAME_HEADER_BYTES) return undefined;
        const length = this.#header.readUInt32BE(0);
        if (length > FRAME_BODY_BYTES_MAX) return "oversize";
        // Neither body is a Buffer, whose `slice` would not copy. A view keeps its whole chunk in memory, and queues
        // count only the bytes of the view, so a small part of a chunk is copied.
        if (length <= chunk.length - at && 2 * length >= chunk.buffer.byteLength) {
          const body = new Uint8Array(chunk.buffer, chunk.byteOffset + at, length);
          at += length;
          this.#headerFilled = 0;
          if (onFrame({ type: this.#header.readUInt8(4), body })) continue;
          return undefined;
        }
        this.#body = bodyOf(length);
        this.#bodyFilled = 0;
      }
      const copied = chunk.copy(this.#body, this.#bodyFilled, at);
      at += copied;
      this.#bodyFilled += copied;
      if (this.#bodyFilled < this.#body.length) return undefined;
      const frame = { type: this.#header.readUInt8(4), body: this.#body };
      this.#body = undefined;
      this.#headerFilled = 0;
      if (!onFrame(frame)) return undefined;
    }
    return undefined;
  }
}

export type Assembled =
  { readonly kind: "message"; readonly bytes: Uint8Array } | { readonly kind: "more" } | { readonly kind: FrameFault };

interface Partial {
  readonly total: number;
  readonly beganMs: number;
  readonly pieces: Uint8Array[];
  length: number;
}

export interface Unfinished {
  readonly bytes: number;
  /** When the oldest partial message started to arrive. */
  readonly sinceMs: number;
}

/**
 * Reassembles fragments into messages. Memory is allocated for bytes as they arrive, never for the announced length.
 */
export class MessageAssembler {
  readonly #partials = new TransitMap<Priority, Partial>();

  unfinished(): Unfinished {
    const partials = [...this.#partials.values()];
    return {
      bytes: partials.reduce((sum, { length }) => sum + length, 0),
      sinceMs: Math.min(...partials.map(({ beganMs }) => beganMs)),
    };
  }

  /** Takes over `body`, whose memory may be reused once its message is complete. */
  push(body: Uint8Array, messageBytesMax: number, nowMs = 0): Assembled {
    const priority = PRIORITIES[body[0] ?? PRIORITIES.length];
    const first = body[1] ?? 2;
    if (priority === undefined || first > 1) return { kind: "malformed" };
    if (first === 0) {
      return this.add({ priority, total: 0, isFirst: false, bytes: body.subarray(2) }, messageBytesMax, nowMs);
    }
    if (body.length < MESSAGE_HEADER_BYTES_MAX) return { kind: "malformed" };
    const total = new DataView(body.buffer, body.byteOffset).getUint32(2);
    const bytes = body.subarray(MESSAGE_HEADER_BYTES_MAX);
    return this.add({ priority, total, isFirst: true, bytes }, messageBytesMax, nowMs);
  }

  add(fragment: Fragment, messageBytesMax: number, nowMs = 0): Assembled {
    const { priority, total, isFirst, bytes } = fragment;
    const known = this.#partials.get(priority);
    if (isFirst !== (known === undefined)) return { kind: "malformed" };
    if (isFirst && total > messageBytesMax) return { kind: "oversize" };
    return this.#extend(priority, known ?? { total, beganMs: nowMs, pieces: [], length: 0 }, bytes);
  }

  #extend(priority: Priority, partial: Partial, piece: Uint8Array): Assembled {
    // Only the last fragment may be short, because many small fragments would have a large memory overhead.
    const length = Math.min(FRAGMENT_BYTES, partial.total - partial.length);
    if (piece.length !== length) return { kind: "malformed" };
    partial.pieces.push(piece);
    partial.length += piece.length;
    if (partial.length < partial.total) {
      this.#partials.set(priority, partial);
      return { kind: "more" };
    }
    this.#partials.delete(priority);
    return { kind: "message", bytes: partial.pieces.length === 1 ? piece : joined(partial) };
  }
}

function joined({ pieces, length }: Partial): Uint8Array {
  const bytes = uncleared(length);
  pieces.forEach((piece, index) => {
    bytes.set(piece, index * FRAGMENT_BYTES);
    fullBodies.giveBack(piece);
  });
  return bytes;
}
