import { connect } from "node:net";

import { sendRequest, type HttpResponse } from "../src/base/http/request.ts";
import { sleep, systemClock, type Clock } from "../src/base/runtime/clock.ts";
import { describeExit, logTail, ProcessError, type Watched } from "./processes.ts";

/** Gateways run at a low priority, so they can take more than a minute to start on a busy machine. */
export const READY_TIMEOUT_MS = 180_000;
const POLL_MS = 100;
const PROBE_TIMEOUT_MS = 1_000;
const RESPONSE_BYTES_MAX = 1024 * 1024;

/**
 * Waits until `isReady` holds for a process that has just started. A probe that rejects counts as not ready. If the process
 * exits first, throws with the end of its log.
 */
export async function untilReady(
  started: Watched,
  isReady: () => Promise<boolean>,
  clock: Clock = systemClock,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + READY_TIMEOUT_MS;
  while (clock.monotonicMs() < deadlineMs) {
    if (started.exit() !== undefined) throw new ProcessError(describeExit(started));
    if (await isReady().catch(() => false)) return;
    await sleep(clock, POLL_MS);
  }
  const { spec } = started;
  const failure = `${spec.name} was not ready within ${READY_TIMEOUT_MS / 1_000} s`;
  throw new ProcessError(`${failure}; see ${spec.logFile}, which ends with:\n${logTail(spec)}`);
}

/** Sends a GET request to one of the network's processes. */
export function get(url: string, timeoutMs = PROBE_TIMEOUT_MS): Promise<HttpResponse> {
  return sendRequest({ url, timeoutMs, responseBytesMax: RESPONSE_BYTES_MAX });
}

/** A probe for `untilReady` that holds once `url` responds with success. */
export function respondsAt(url: string): () => Promise<boolean> {
  return async () => (await isListening(new URL(url))) && (await get(url)).isOk;
}

/** A refused `fetch` costs many times as much, and takes that time from the processes that are starting. */
function isListening({ hostname, port }: URL): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: hostname, port: Number(port), timeout: PROBE_TIMEOUT_MS });
    const end = (isOpen: boolean): void => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.on("connect", () => end(true));
    for (const event of ["error", "timeout"]) socket.on(event, () => end(false));
  });
}
