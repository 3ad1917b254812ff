import { Notifier } from "../../base/runtime/notifier.ts";
import type { Height } from "../../protocol/scalars.ts";
import type { Client } from "../client.ts";
import { EpochReader } from "./epochReader.ts";

/** A running reader, and the calls that wait for it. */
class SharedReading {
  users = 0;
  readonly #reader: EpochReader;
  readonly #progress = new Notifier();
  readonly #control = new AbortController();
  #failure: { readonly error: unknown } | undefined;

  constructor(reader: EpochReader) {
    this.#reader = reader;
    reader.onProgress(() => this.#progress.notify());
    reader.read(this.#control.signal).catch((error: unknown) => {
      this.#failure = { error };
      this.#progress.notify();
    });
  }

  async until(isEnough: (reader: EpochReader) => boolean, signal: AbortSignal | undefined): Promise<EpochReader> {
    while (!isEnough(this.#reader)) {
      if (this.#failure !== undefined) throw this.#failure.error;
      await this.#progress.wait({ signal });
      signal?.throwIfAborted();
    }
    return this.#reader;
  }

  stop(): void {
    this.#control.abort();
  }
}

/** By client, and then by the height of the previous handover. An entry lasts only while a call waits for it. */
const readings = new WeakMap<object, Map<Height, SharedReading>>();

/**
 * Reads an epoch until `isEnough` returns true. Many swaps wait for the same blocks, so callers that use the same client share
 * one reader, which stops when the last of them leaves.
 */
export async function readEpoch(
  client: Pick<Client, "follow">,
  above: Height,
  epochLength: bigint,
  isEnough: (reader: EpochReader) => boolean,
  signal?: AbortSignal,
): Promise<EpochReader> {
  signal?.throwIfAborted();
  const running = readings.get(client) ?? new Map<Height, SharedReading>();
  readings.set(client, running);
  const reading = running.get(above) ?? new SharedReading(new EpochReader(client, above, epochLength));
  running.set(above, reading);
  reading.users++;
  try {
    return await reading.until(isEnough, signal);
  } finally {
    if (--reading.users === 0) {
      running.delete(above);
      reading.stop();
    }
  }
}
