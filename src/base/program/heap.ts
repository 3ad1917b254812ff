import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { measureMemory } from "node:vm";

import { loadAddon } from "../runtime/addon.ts";
import { setBackgroundTimer } from "../runtime/backgroundTimer.ts";

/** The flags below were measured on this version of Node. Older ones lack some. */
const HAS_FLAGS = process.versions.node.startsWith("26.");
/** By then, a service has loaded its code. */
const LOADED_MS = 10_000;
const LOOK_MS = 1_000;
/**
 * A full collection takes CPU time. It is worth that once the growth, multiplied by the time since the last collection, reaches
 * this: 32 MiB after 32 s, or 128 MiB after 8 s. So four times the load needs only twice the collections.
 */
const GROWTH_BYTE_SECONDS = 1_024 * 1024 * 1024;
/** Memory that was returned is slow to get back, so trimming is rare. */
const TRIM_SECONDS = 30;

/**
 * Call this before loading a node or gateway. Node's own modules come precompiled, but V8 refuses that code unless its flags have
 * their defaults. The heap has read its initial size by now, so that flag is reset. The flag for payloads is set after loading.
 */
export function tuneHeapOfService(): void {
  if (HAS_FLAGS) setFlagsFromString("--initial-old-space-size=0");
  setBackgroundTimer(LOADED_MS, tuneHeapForPayloads);
}

/**
 * Payloads live outside the heap, and by default V8 answers every 64 MB of them with a full collection. This makes them count
 * like objects instead. On the command line, the flag would stop a Node that lacks it.
 */
export function tuneHeapForPayloads(): void {
  if (HAS_FLAGS) setFlagsFromString("--external-memory-accounted-in-global-limit");
}

export interface Heap {
  usedBytes(): number;
  collect(): Promise<void>;
  /** Returns the allocator's free pages to the operating system. */
  trim(): void;
  /** Stops the allocator from doing so by itself. It would return the memory of each block, and fault it in again for the next. */
  keepFreePages(): void;
}

export function ownHeap(): Heap {
  const addon = loadAddon();
  const call = (name: string): void => {
    const exported: unknown = Reflect.get(addon, name);
    if (typeof exported === "function") Reflect.apply(exported, undefined, []);
  };
  return {
    usedBytes: () => {
      const { used_heap_size: inside, external_memory: outside } = getHeapStatistics();
      return inside + outside;
    },
    collect: collectIncrementally,
    trim: () => call("trim"),
    keepFreePages: () => call("keepFreePages"),
  };
}

/**
 * Measuring the heap makes V8 start an incremental collection. `gc()` would stop the thread for all of the marking.
 * It would also discard the optimized code of every class that has no instance at that moment, such as `Reader` and `Writer`.
 */
async function collectIncrementally(): Promise<void> {
  // Node calls the function experimental, and its warning would end up among the JSON logs.
  const emitWarning: unknown = Reflect.get(process, "emitWarning");
  process.emitWarning = () => undefined;
  let measured: Promise<unknown>;
  try {
    measured = measureMemory({ execution: "eager" });
  } finally {
    Reflect.set(process, "emitWarning", emitWarning);
  }
  await measured;
}

/**
 * Limits the garbage in a node or gateway. The heap's limit is high so that a heavy load causes few collections. Under a steady
 * load, garbage would then pile up for minutes, to several times the live data. And glibc keeps freed memory that lies below a live
 * allocation, so without trimming, a process would stay as large as it was at its worst moment.
 */
export function collectRegularly(heap = ownHeap()): void {
  let [lowestBytes, sinceCollection, sinceTrim] = [heap.usedBytes(), 0, 0];
  let hasCollected = false;
  const collected = (): void => {
    [lowestBytes, hasCollected] = [heap.usedBytes(), true];
  };
  const look = (): void => {
    // V8 frees dead buffers on another thread, so trimming waits for the look after a collection.
    if (hasCollected && sinceTrim >= TRIM_SECONDS) {
      heap.trim();
      sinceTrim = 0;
    }
    hasCollected = false;
    sinceCollection += LOOK_MS / 1_000;
    sinceTrim += LOOK_MS / 1_000;
    const bytes = heap.usedBytes();
    lowestBytes = Math.min(lowestBytes, bytes);
    if ((bytes - lowestBytes) * sinceCollection >= GROWTH_BYTE_SECONDS) {
      [lowestBytes, sinceCollection] = [bytes, 0];
      // If the request fails, V8 still collects at its own limit.
      heap.collect().then(collected, collected);
    }
    setBackgroundTimer(LOOK_MS, look);
  };
  heap.keepFreePages();
  setBackgroundTimer(LOOK_MS, look);
}
