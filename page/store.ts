import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

import { systemClock, type CancelTimer } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { every } from "../src/base/runtime/every.ts";
import { setNewest } from "../src/base/runtime/keepNewest.ts";
import type { FailureKind } from "./chain/worker.ts";

/** An observable value shared between components. */
export interface Store<T> {
  get(): T;
  set(value: T): void;
  subscribe(listener: () => void): () => void;
}

export function createStore<T>(initial: T): Store<T> {
  let value = initial;
  const listeners = new Set<() => void>();
  return {
    get: () => value,
    set: (next) => {
      value = next;
      for (const listener of [...listeners]) listener();
    },
    subscribe: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
}

export function useStore<T>(store: Store<T>): T {
  const [, redraw] = useState({});
  // `useEffect` would subscribe too late, and miss changes made in the meantime.
  useLayoutEffect(
    () =>
      store.subscribe(() => {
        redraw({});
      }),
    [store],
  );
  return store.get();
}

/** A failed request. */
export class Failure extends Error {
  override readonly name = "Failure";
  readonly kind: FailureKind;

  constructor(kind: FailureKind, message: string) {
    super(message);
    this.kind = kind;
  }
}

export function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  return new Failure("other", messageOf(error));
}

/** A query's latest result, and the error if the last refresh failed. */
export interface Query<T> {
  readonly value: T | undefined;
  readonly failure: Failure | undefined;
  readonly refetch: () => void;
}

/** Cached results, so that a revisited screen renders immediately. */
const remembered = new Map<string, unknown>();
const REMEMBERED_MAX = 64;

/**
 * Fetches when `key` changes, then polls every `everyMs` while the page is visible. Each key must always have the same result
 * type. While paused, it fetches only if it has no result yet.
 */
export function useQuery<T>(key: string, ask: () => Promise<T>, everyMs?: number, isPaused = false): Query<T> {
  const [state, setState] = useState<{ key: string; value?: T; failure?: Failure }>({ key });
  const [turn, setTurn] = useState(0);
  const question = useRef(ask);
  question.current = ask;
  useEffect(() => {
    if (isPaused && state.key === key && state.value !== undefined) return undefined;
    let cancel: CancelTimer | undefined;
    let isOver = false;
    let isFirst = true;
    const run = async (): Promise<void> => {
      if (isFirst || !document.hidden) {
        isFirst = false;
        try {
          const value = await question.current();
          setNewest(remembered, key, value, REMEMBERED_MAX);
          if (!isOver) setState({ key, value });
        } catch (error) {
          if (!isOver)
            setState((before) => ({ ...(before.key === key ? before : { key }), failure: failureOf(error) }));
        }
      }
      if (!isOver && !isPaused && everyMs !== undefined) cancel = systemClock.setTimer(everyMs, () => void run());
    };
    void run();
    return () => {
      isOver = true;
      cancel?.();
    };
  }, [key, everyMs, isPaused, turn]);
  const isOld = state.key !== key;
  return {
    value: isOld || state.value === undefined ? (remembered.get(key) as T | undefined) : state.value,
    failure: isOld ? undefined : state.failure,
    refetch: () => {
      setTurn((before) => before + 1);
    },
  };
}

/** The current time, updated every `everyMs` unless paused. */
export function useNow(everyMs = 1_000, isPaused = false): number {
  const [now, setNow] = useState(() => systemClock.wallMs());
  useEffect(() => {
    if (isPaused) return undefined;
    return every(systemClock, everyMs, () => setNow(systemClock.wallMs()));
  }, [everyMs, isPaused]);
  return now;
}

/** The part of the URL after `#/`. */
export function pathOf(hash: string): string {
  return hash.replace(/^#\/?/, "");
}

/** The current route, split into segments. */
export function useRoute(): readonly string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const change = (): void => {
      setHash(location.hash);
    };
    addEventListener("hashchange", change);
    return () => {
      removeEventListener("hashchange", change);
    };
  }, []);
  return pathOf(hash).split("/");
}
