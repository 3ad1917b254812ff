import type { Bls } from "../../src/base/crypto/bls.ts";
import type { Clock } from "../../src/base/runtime/clock.ts";
import type { Thread } from "../../src/base/runtime/workQueue.ts";

/** CPU costs on one core of an ordinary server, measured with the native library. */
const MESSAGE_MS = 0.05;
const BYTE_MS = 5 / 1_000_000;
const SIGN_MS = 0.7;
const VERIFY_MS = 1.8;
const VERIFY_MORE_MS = 0.01;

/** The thread of a simulated process. Its work consumes virtual time, so the simulation can model overload. */
export class ModelledThread implements Thread {
  readonly #clock: Clock;
  #spentMs = 0;
  #freeAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  spend(ms: number): void {
    this.#spentMs += ms;
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#clock.monotonicMs()) + ms;
  }

  run(bytes: number, work: () => void): number {
    const before = this.#spentMs;
    this.spend(MESSAGE_MS + bytes * BYTE_MS);
    work();
    return this.#spentMs - before;
  }

  whenFree(next: () => void): void {
    this.#clock.setTimer(Math.max(0, this.#freeAtMs - this.#clock.monotonicMs()), next);
  }
}

/** `bls`, with the cost of the real scheme. */
export function metered(bls: Bls, thread: ModelledThread): Bls {
  const check = <T>(keys: number, work: () => T): T => {
    thread.spend(VERIFY_MS + keys * VERIFY_MORE_MS);
    return work();
  };
  return {
    ...bls,
    sign: (secretKey, digest) => {
      thread.spend(SIGN_MS);
      return bls.sign(secretKey, digest);
    },
    verify: (key, digest, signature) => check(1, () => bls.verify(key, digest, signature)),
    verifyAggregate: (keys, digest, signature) =>
      check(keys.length, () => bls.verifyAggregate(keys, digest, signature)),
    verifiedSum: (keys, digest, signatures) => check(keys.length, () => bls.verifiedSum(keys, digest, signatures)),
  };
}
