import type * as Listen from "../../src/base/http/listen.ts";

/** A mock of `listen.ts` that does not pause between its attempts. Those have their own test, and would only make others slow. */
export function listenAtOnce(real: typeof Listen): typeof Listen {
  const setTimer = (_delayMs: number, callback: () => void) => {
    setImmediate(callback);
    return (): void => undefined;
  };
  return { ...real, listen: (app, address) => real.listen(app, address, { setTimer }) };
}
