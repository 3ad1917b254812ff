import { readFileSync } from "node:fs";

import { z } from "zod";

import { sleep, systemClock } from "../../src/base/runtime/clock.ts";

const KIBIBYTE = 1024;

/** Reads a field of /proc/<pid>/status. Returns 0 if the process has exited or the system has no /proc. */
function statusBytes(pid: number, field: "VmRSS" | "RssAnon"): number {
  try {
    const status = readFileSync(`/proc/${String(pid)}/status`, "utf8");
    return Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(status)?.[1] ?? 0) * KIBIBYTE;
  } catch {
    return 0;
  }
}

/** Returns a process's resident memory, including mapped files. */
export function residentBytes(pid: number): number {
  return statusBytes(pid, "VmRSS");
}

/** Returns a process's resident memory without mapped files, which the system can drop at any time. */
export function anonymousBytes(pid: number): number {
  return statusBytes(pid, "RssAnon");
}

/** The memory that a process retains after a full garbage collection. A leak would make it grow. */
export interface HeldMemory {
  /** The main thread's heap. */
  readonly heapBytes: number;
  /** Array buffers and other off-heap memory owned by objects. */
  readonly externalBytes: number;
  /** All memory except mapped files, including that of workers, WebAssembly, the database and the allocator. */
  readonly anonymousBytes: number;
}

export interface Inspected {
  readonly pid: number;
  /** The process's `--inspect-port`. It starts listening there when it receives SIGUSR1. */
  readonly port: number;
}

const OPENING_TRIES = 50;
const OPENING_PAUSE_MS = 100;
const ANSWER_MS = 30_000;
/** Buffers are freed one collection after their owners. */
const COLLECTIONS = 3;
const RETURN_MS = 1_000;

const target = z.object({ webSocketDebuggerUrl: z.url() });
const targets = z.tuple([target], target);
const answer = z.object({ id: z.number().optional(), result: z.unknown() });
const evaluated = z.object({ result: z.object({ value: z.string() }) });
const usage = z.object({ heapUsed: z.number(), external: z.number() });

/**
 * Forces a full garbage collection in a process and measures what remains. Throws if its inspector does not respond.
 */
export async function heldBy(inspected: Inspected): Promise<HeldMemory> {
  const socket = await connect(await openInspector(inspected));
  try {
    for (let turn = 1; turn <= COLLECTIONS; turn++) await call(socket, turn, "HeapProfiler.collectGarbage", {});
    const expression = "JSON.stringify(process.memoryUsage())";
    const found = evaluated.parse(await call(socket, COLLECTIONS + 1, "Runtime.evaluate", { expression }));
    const { heapUsed, external } = usage.parse(JSON.parse(found.result.value));
    // The pages are returned to the operating system after a short delay.
    await sleep(systemClock, RETURN_MS);
    return {
      heapBytes: heapUsed,
      externalBytes: external,
      anonymousBytes: statusBytes(inspected.pid, "RssAnon"),
    };
  } finally {
    socket.close();
  }
}

async function openInspector({ pid, port }: Inspected): Promise<string> {
  process.kill(pid, "SIGUSR1");
  for (let left = OPENING_TRIES; ; left--) {
    try {
      const listed = await fetch(`http://127.0.0.1:${String(port)}/json/list`);
      return targets.parse(await listed.json())[0].webSocketDebuggerUrl;
    } catch (error) {
      if (left === 0) throw error;
      await sleep(systemClock, OPENING_PAUSE_MS);
    }
  }
}

async function connect(url: string): Promise<WebSocket> {
  const socket = new WebSocket(url);
  await new Promise<void>((resolve, reject) => {
    socket.addEventListener("open", () => {
      resolve();
    });
    socket.addEventListener("error", () => {
      reject(new Error(`no inspector at ${url}`));
    });
  });
  return socket;
}

/** One call of the Chrome DevTools Protocol. */
function call(socket: WebSocket, id: number, method: string, params: object): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const cancel = systemClock.setTimer(ANSWER_MS, () => {
      reject(new Error(`${method} was not answered`));
    });
    const take = (event: MessageEvent): void => {
      const parsed = answer.parse(JSON.parse(String(event.data)));
      if (parsed.id !== id) return;
      socket.removeEventListener("message", take);
      cancel();
      resolve(parsed.result);
    };
    socket.addEventListener("message", take);
    socket.send(JSON.stringify({ id, method, params }));
  });
}
