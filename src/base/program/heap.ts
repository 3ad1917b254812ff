import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { loadAddon } from "../runtime/addon.ts";
import { setBackgroundTimer } from "../runtime/backgroundTimer.ts";

/** The version of Node that the flag was measured on. Older ones lack it. */
const NODE_MAJOR = "26";
const LOOK_MS = 1_000;
/**
 * A full collection stops the thread. It is worth that once the growth, multiplied by the time since the last collection, reaches
 * this: 32 MiB after 32 s, or 128 MiB after 8 s. So four times the load needs only twice the collections.
 */
const GROWTH_BYTE_SECONDS = 1_024 * 1024 * 1024;
/** Memory that was returned is slow to get back, so trimming is rare. */
const TRIM_SECONDS = 30;

/**
 * Payloads live outside the heap, and by default V8 answers every 64 MB of them with a full collection. This makes them count
 * like objects instead. On the command line, the flag would stop a Node that lacks it. Call this before loading the program.
 */
export function tuneHeapForPayloads(): void {
  if (process.versions.node.split(".")[0] !== NODE_MAJOR) return;
  setFlagsFromString("--external-memory-accounted-in-global-limit");
}

export interface Heap {
  usedBytes(): number;
  collect(): void;
  /** Returns the allocator's free pages to the operating system. */
  trim(): void;
}

export function ownHeap(): Heap {
  let collect: unknown;
  let addon: object | undefined;
  return {
    usedBytes: () => {
      const { used_heap_size: inside, external_memory: outside } = getHeapStatistics();
      return inside + outside;
    },
    collect: () => {
      if (collect === undefined) {
        setFlagsFromString("--expose-gc");
        collect = runInNewContext("gc");
        // With other flags, V8 would reject its cache of compiled code.
        setFlagsFromString("--no-expose-gc");
      }
      if (typeof collect === "function") Reflect.apply(collect, undefined, []);
    },
    trim: () => {
      addon ??= loadAddon();
      if ("trim" in addon && typeof addon.trim === "function") Reflect.apply(addon.trim, undefined, []);
    },
  };
}

/**
 * Limits the garbage in a node or gateway. The heap's limit is high so that a heavy load causes few collections. Under a steady
 * load, garbage would then pile up for minutes, to several times the live data. And glibc keeps freed memory that lies below a live
 * allocation, so without trimming, a process would stay as large as it was at its worst moment.
 */
export function collectRegularly(heap = ownHeap()): void {
  let [lowestBytes, sinceCollection, sinceTrim] = [heap.usedBytes(), 0, 0];
  const look = (): void => {
    // V8 frees dead buffers on another thread, so trimming waits for the look after a collection.
    if (sinceCollection === 0 && sinceTrim >= TRIM_SECONDS) {
      heap.trim();
      sinceTrim = 0;
    }
    sinceCollection += LOOK_MS / 1_000;
    sinceTrim += LOOK_MS / 1_000;
    const bytes = heap.usedBytes();
    lowestBytes = Math.min(lowestBytes, bytes);
    if ((bytes - lowestBytes) * sinceCollection >= GROWTH_BYTE_SECONDS) {
      heap.collect();
      [lowestBytes, sinceCollection] = [heap.usedBytes(), 0];
    }
    setBackgroundTimer(LOOK_MS, look);
  };
  setBackgroundTimer(LOOK_MS, look);
}
