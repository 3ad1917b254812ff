import { systemClock } from "../src/base/runtime/clock.ts";
import type * as Header from "../src/protocol/Header.ts";
import { Height, type CommitteeId, type Epoch } from "../src/protocol/scalars.ts";
import type { Client } from "../src/sdk/client.ts";
import { despiteOutages } from "./retries.ts";

/** The chain as seen by an external client that verifies every block. */
export interface ChainWatch {
  readonly height: () => Height;
  readonly epoch: () => Epoch | undefined;
  /** Committees that finalized blocks, in order of appearance. */
  readonly committees: ReadonlySet<CommitteeId>;
  /** The time from each block's timestamp until the client verified its finality. */
  readonly finalityMs: readonly number[];
  run(signal: AbortSignal): Promise<void>;
}

/** The number of recent samples kept for percentiles. */
const SAMPLES_MAX = 10_000;
/** Errors are expected while a process restarts, so they are reported only after this long without a block, and then this often. */
export const OUTAGE_MS = 20_000;

/** Watches the blocks above `height`. `onOutage` hears why none arrives. */
export function watchChain(
  client: Client,
  onBlock: (header: Header.Header, finalityMs: number) => void,
  height = Height(0n),
  onOutage?: (text: string) => void,
): ChainWatch {
  const committees = new Set<CommitteeId>();
  const finalityMs: number[] = [];
  let epoch: Epoch | undefined;
  let heardAtMs = systemClock.monotonicMs();

  function report({ message }: Error): void {
    const nowMs = systemClock.monotonicMs();
    if (nowMs - heardAtMs < OUTAGE_MS) return;
    heardAtMs = nowMs;
    onOutage?.(`block ${String(height + 1n)} cannot be verified: ${message}`);
  }

  function take(header: Header.Header): void {
    heardAtMs = systemClock.monotonicMs();
    const latency = Math.max(0, systemClock.wallMs() - Number(header.timestamp));
    height = header.height;
    epoch = header.epoch;
    committees.add(header.committee);
    finalityMs.push(latency);
    if (finalityMs.length > SAMPLES_MAX) finalityMs.shift();
    onBlock(header, latency);
  }

  return {
    height: () => height,
    epoch: () => epoch,
    committees,
    finalityMs,
    run: async (signal) => {
      while (!signal.aborted) {
        const watch = async (): Promise<void> => {
          for await (const { header } of client.watch({ from: Height(height + 1n), signal })) take(header);
        };
        await despiteOutages(signal, watch, report);
      }
    },
  };
}

/** Returns the nearest-rank percentile for a `share` between 0 and 1, or 0 if there are no samples. */
export function percentile(samples: readonly number[], share: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(sorted.length * share) - 1)] ?? 0;
}
