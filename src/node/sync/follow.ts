import { expectPresent } from "../../base/runtime/assert.ts";
import { sleep } from "../../base/runtime/clock.ts";
import * as Header from "../../protocol/Header.ts";
import { nextRange, type SyncPorts } from "./catchUp.ts";

/** This must exceed the time that a source waits for the next block before responding. */
const PATIENCE_MS = 1_500;
/** The retry delay while the committee is not yet visible on L1. */
const UNKNOWN_COMMITTEE_MS = 250;

/** Stores each block soon after it is final, until the epoch ends or `signal` aborts. */
export async function follow(ports: SyncPorts, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const range = await nextRange(ports, PATIENCE_MS, signal);
    if (range === undefined) {
      await sleep(ports.clock, UNKNOWN_COMMITTEE_MS, signal);
      continue;
    }
    const last = expectPresent(range.headers.at(-1), "a block");
    if (!(await ports.writer.store(range, last.height, signal))) return;
    if (Header.isHandover(last)) return;
  }
}
