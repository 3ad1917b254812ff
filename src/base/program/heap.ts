import { setFlagsFromString } from "node:v8";

/** The version of Node that the flag was measured on. Older ones lack it. */
const NODE_MAJOR = "26";

/**
 * Payloads live outside the heap, and by default V8 answers every 64 MB of them with a full collection. This makes them count
 * like objects instead. On the command line, the flag would stop a Node that lacks it. Call this before loading the program.
 */
export function tuneHeapForPayloads(): void {
  if (process.versions.node.split(".")[0] !== NODE_MAJOR) return;
  setFlagsFromString("--external-memory-accounted-in-global-limit");
}
