import { StoreCorruptError, type Store } from "./store.ts";

export interface StoreWatcher {
  /** Called once, for the first damage. */
  readonly onDamage: (error: StoreCorruptError) => void;
  /** Called when the store is closed, unless an operation has failed. */
  readonly onCleanClose: () => void;
}

/**
 * Makes sure that damage is acted on, whoever finds it. A reader may only pass the error on to its own client, so every
 * later write fails with the same error.
 */
export function watchedStore(store: Store, watcher: StoreWatcher): Store {
  let damage: StoreCorruptError | undefined;
  let hasFailed = false;

  function note(error: unknown): void {
    hasFailed = true;
    if (!(error instanceof StoreCorruptError) || damage !== undefined) return;
    damage = error;
    watcher.onDamage(error);
  }

  function fail(error: unknown): never {
    note(error);
    throw error;
  }

  return {
    get: (key) => store.get(key).catch(fail),
    batch: (operations, options) =>
      damage === undefined ? store.batch(operations, options).catch(fail) : Promise.reject(damage),
    range: async function* (range) {
      try {
        yield* store.range(range);
      } catch (error) {
        fail(error);
      }
    },
    reportDamage: note,
    close: async () => {
      // Closing interrupts the reads in progress, which is not a failure of the store.
      const isClean = !hasFailed;
      await store.close();
      if (isClean) watcher.onCleanClose();
    },
  };
}
