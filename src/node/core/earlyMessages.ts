import type { Epoch } from "../../protocol/scalars.ts";
import { epochOf, type EpochMessage } from "../mesh/message.ts";
import type { PeerId } from "../network/transport.ts";

/**
 * Limits on the messages per member and on the total size. When the total is exceeded, the member that uses the most
 * bytes loses its oldest message.
 */
export const EARLY_PER_PEER_MAX = 64;
export const EARLY_BYTES_MAX = 64 * 1024 * 1024;

interface Early {
  readonly from: PeerId;
  readonly message: EpochMessage;
  readonly bytes: number;
}

/** Buffers messages for an epoch that this node has not entered yet, because other members may be slightly ahead. */
export class EarlyMessages {
  #waiting: Early[] = [];
  #bytes = 0;

  get count(): number {
    return this.#waiting.length;
  }

  keep(from: PeerId, message: EpochMessage, bytes: number): void {
    const own = this.#waiting.filter((early) => early.from === from);
    if (own.length >= EARLY_PER_PEER_MAX) this.#drop(own[0]);
    this.#waiting.push({ from, message, bytes });
    this.#bytes += bytes;
    while (this.#bytes > EARLY_BYTES_MAX) this.#drop(this.#oldestOfLongest());
  }

  /** Removes and returns an epoch's messages in arrival order, and discards those of earlier epochs. */
  take(epoch: Epoch): readonly Early[] {
    const taken = this.#waiting.filter(({ message }) => epochOf(message) === epoch);
    this.#waiting = this.#waiting.filter(({ message }) => epochOf(message) > epoch);
    this.#bytes = this.#waiting.reduce((sum, { bytes }) => sum + bytes, 0);
    return taken;
  }

  /** A member can only displace its own messages. */
  #oldestOfLongest(): Early | undefined {
    const bytes = new Map<PeerId, number>();
    for (const early of this.#waiting) bytes.set(early.from, (bytes.get(early.from) ?? 0) + early.bytes);
    const [longest] = [...bytes].sort(([, a], [, b]) => b - a);
    return this.#waiting.find(({ from }) => from === longest?.[0]);
  }

  #drop(early: Early | undefined): void {
    if (early === undefined) return;
    this.#waiting.splice(this.#waiting.indexOf(early), 1);
    this.#bytes -= early.bytes;
  }
}
