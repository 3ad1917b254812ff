import { setImmediate } from "node:timers/promises";

import { describe, expect, it } from "vitest";

import { ProblemError } from "../../../src/sdk/errors.ts";
import { BACKOFF_MS_MAX, CALM_MS, GROWTH_MS, SubmissionWindow } from "../../../src/sdk/transactions/window.ts";
import { manualClock } from "../../support/manualClock.ts";

const RETRY_AFTER_MS = 1_000;

function setUp() {
  const clock = manualClock();
  const window = new SubmissionWindow(clock);
  const sent = new Map<string, PromiseWithResolvers<void>>();
  const failures: string[] = [];
  return {
    sent: () => [...sent.keys()].join(""),
    failures,
    /** Starts one submission for each letter. */
    submit: async (names: string, deadlineMs = Infinity, signal = new AbortController().signal) => {
      for (const name of names) {
        const answer: PromiseWithResolvers<void> = Promise.withResolvers();
        const send = (): Promise<void> => {
          sent.set(name, answer);
          return answer.promise;
        };
        window.run(send, deadlineMs, signal).catch((error: unknown) => {
          failures.push(`${name} ${error instanceof Error ? error.name : ""}`);
        });
      }
      await setImmediate();
    },
    answer: async (name: string, code?: string, retryAfterMs = RETRY_AFTER_MS) => {
      if (code === undefined) sent.get(name)?.resolve();
      else
        sent
          .get(name)
          ?.reject(
            new ProblemError("", { type: "", title: "", status: 429, code, detail: "", values: {} }, {}, retryAfterMs),
          );
      await setImmediate();
    },
    advance: async (ms: number) => {
      clock.advance(ms);
      await setImmediate();
    },
  };
}

describe("SDK-13: after a busy response, the client", () => {
  it("sends one waiting submission for each that is confirmed, in order", async () => {
    const { submit, answer, sent } = setUp();
    await submit("abc");
    await answer("c", "overloaded");
    await submit("def");
    expect(sent()).toBe("abc");
    await answer("a");
    expect(sent()).toBe("abcd");
    await answer("d");
    expect(sent()).toBe("abcde");
  });

  it("sends nothing until the retry time if it was rate limited, and then more and more", async () => {
    const { submit, answer, advance, sent } = setUp();
    await submit("ab");
    await answer("b", "rate-limited");
    await submit("cde");
    await answer("a");
    await advance(RETRY_AFTER_MS - 1);
    expect(sent()).toBe("ab");
    await advance(1);
    expect(sent()).toBe("abc");
    await advance(GROWTH_MS);
    expect(sent()).toBe("abcd");
  });

  it("rejects submissions that cannot be sent in time or are aborted, and gives their turn to others", async () => {
    const { submit, answer, advance, sent, failures } = setUp();
    const control = new AbortController();
    await submit("a");
    await answer("a", "overloaded");
    await submit("b", RETRY_AFTER_MS - 1);
    await submit("c", Infinity, control.signal);
    await submit("d");
    await submit("e", RETRY_AFTER_MS + 1);
    control.abort();
    await advance(RETRY_AFTER_MS + GROWTH_MS);
    expect([sent(), failures]).toEqual(["ad", ["a ProblemError", "b BusyError", "c BusyError", "e BusyError"]]);
  });

  it("keeps the stricter of two responses, but never waits longer than the maximum", async () => {
    const { submit, answer, advance, sent } = setUp();
    await submit("abc");
    await answer("a", "rate-limited", 100 * BACKOFF_MS_MAX);
    await answer("b", "overloaded", 1);
    await answer("c");
    await submit("d");
    await advance(BACKOFF_MS_MAX - 1);
    expect(sent()).toBe("abc");
    await advance(1);
    expect(sent()).toBe("abcd");
  });

  it("lifts the limit once the load is gone", async () => {
    const { submit, answer, advance, sent } = setUp();
    await submit("a");
    await answer("a", "overloaded");
    await advance(RETRY_AFTER_MS + CALM_MS);
    await submit("bcd");
    expect(sent()).toBe("abcd");
  });
});
