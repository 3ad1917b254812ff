/** Wakes up waiters when something changes. */
export interface Notifier {
  notify(): void;
  /** Resolves at the next notification, or when the signal aborts. */
  wait(signal: AbortSignal): Promise<void>;
}

export function createNotifier(): Notifier {
  const waiting = new Set<() => void>();
  return {
    notify: () => {
      for (const wake of [...waiting]) wake();
    },
    wait: (signal) =>
      new Promise((resolve) => {
        const wake = (): void => {
          waiting.delete(wake);
          signal.removeEventListener("abort", wake);
          resolve();
        };
        if (signal.aborted) resolve();
        else {
          waiting.add(wake);
          signal.addEventListener("abort", wake, { once: true });
        }
      }),
  };
}
