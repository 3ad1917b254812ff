import { setTimeout as sleep } from "node:timers/promises";

const PATIENCE_MS = 120_000;
const POLL_MS = 250;

/** Repeats `attempt` until it stops throwing. If it never does, the error gives its last reason. */
export async function until<T>(
  what: string,
  attempt: () => T | Promise<T>,
  patienceMs = PATIENCE_MS,
  isHopeless: () => boolean = () => false,
): Promise<T> {
  const deadlineMs = performance.now() + patienceMs;
  for (;;) {
    try {
      return await attempt();
    } catch (cause) {
      if (isHopeless() || performance.now() > deadlineMs) throw new Error(`gave up waiting until ${what}`, { cause });
    }
    await sleep(POLL_MS);
  }
}
