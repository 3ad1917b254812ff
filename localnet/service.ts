import type { Managed, Processes, ProcessSpec } from "./processes.ts";
import { untilReady } from "./ready.ts";

/** A process that can be killed and restarted with the same name and data. */
export interface Service {
  readonly name: string;
  /** The current or most recent process. */
  readonly process: () => Managed | undefined;
  readonly isRunning: () => boolean;
  /** Starts the process and waits until it is ready. */
  start(): Promise<void>;
  /** Sends SIGKILL if the process is running. */
  kill(): Promise<void>;
}

/** `specOf` is called on every start, so it picks up changes. If `isReady` rejects, the service is not ready. */
export function createService(
  processes: Processes,
  name: string,
  specOf: () => Omit<ProcessSpec, "name">,
  isReady: () => Promise<boolean>,
): Service {
  let running: Managed | undefined;
  const isRunning = (): boolean => running !== undefined && running.exit() === undefined;
  return {
    name,
    process: () => running,
    isRunning,
    start: async () => {
      running = processes.start({ name, ...specOf() });
      await untilReady(running, isReady);
    },
    kill: async () => {
      if (isRunning()) await running?.kill();
    },
  };
}
