import { describe, expect, it } from "vitest";

import type { Answer } from "../../../src/node/chain/question.ts";
import { Fetcher, type FetchOptions, type Source } from "../../../src/node/sync/fetcher.ts";
import { manualClock } from "../../support/manualClock.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { settle, sourceOf, until, type ScriptedSource } from "./source.ts";

const PATIENCE_MS = 100;

const nothing = (): Answer => ({ kind: "nothing" });
const helpful = (): Answer => ({ kind: "headers", headers: [] });

function fetcherOf(sources: readonly Source[]) {
  const clock = manualClock();
  const fetcher = new Fetcher(clock, seededRandom(1n), () => sources);
  const control = new AbortController();
  const get = (changes: Partial<FetchOptions<string>> = {}): Promise<string | undefined> =>
    fetcher.get({
      question: { kind: "newest" },
      judge: (answer, { name }) => (answer.kind === "headers" ? { value: name } : "useless"),
      signal: control.signal,
      patienceMs: PATIENCE_MS,
      ...changes,
    });
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await settle();
  };
  const stop = (): void => {
    control.abort();
  };
  return { clock, fetcher, get, pass, stop };
}

const askedOnce = (sources: readonly ScriptedSource[]): number =>
  sources.filter(({ asked }) => asked.length > 0).length;

describe("fetcher", () => {
  it("asks one source first, and doubles the fan-out while none responds", async () => {
    const silent = Array.from({ length: 10 }, (_, index) => sourceOf(`silent ${String(index)}`, () => undefined));
    const { get, pass } = fetcherOf(silent);
    void get();
    const counts: number[] = [];
    for (let step = 0; step < 4; step++) {
      counts.push(askedOnce(silent));
      await pass(PATIENCE_MS);
    }
    expect(counts).toEqual([1, 3, 7, 10]);
  });

  it("returns the first useful response, and cancels the other requests", async () => {
    let isLetGo = false;
    const ask: Source["ask"] = (_, signal) => {
      signal.addEventListener("abort", () => (isLetGo = true));
      return new Promise(() => undefined);
    };
    const silent = { ...sourceOf("silent", nothing), ask };
    const { fetcher, get, pass } = fetcherOf([silent, sourceOf("helpful", helpful)]);
    const found = get({ first: () => ["silent"] });
    await settle();
    expect(fetcher.underWay).toBe(1);
    await pass(PATIENCE_MS);
    expect(await found).toBe("helpful");
    expect(isLetGo).toBe(true);
    expect(fetcher.underWay).toBe(0);
  });

  it("does not wait for members that have nothing", async () => {
    const useless = ["a", "b", "c"].map((name) => sourceOf(name, nothing));
    const { get } = fetcherOf([...useless, sourceOf("helpful", helpful)]);
    expect(await get({ first: () => ["a", "b", "c"] })).toBe("helpful");
  });

  it("blames a source for an invalid response, and asks failed sources last", async () => {
    const liar = sourceOf("liar", () => ({ kind: "payloads", payloads: [], missing: [] }));
    const { get } = fetcherOf([liar, sourceOf("helpful", helpful)]);
    const judge: FetchOptions<string>["judge"] = ({ kind }, { name }) =>
      kind === "headers" ? { value: name } : "false";
    expect(await get({ judge, first: () => ["liar"] })).toBe("helpful");
    expect(liar.blamed).toEqual(["newest"]);
    for (let times = 0; times < 20; times++) expect(await get({ judge })).toBe("helpful");
    expect(liar.asked).toHaveLength(1);
  });

  it("retries all sources with a capped backoff", async () => {
    const source = sourceOf("a", nothing);
    const { get, pass } = fetcherOf([source]);
    void get();
    const pauses: number[] = [];
    let pauseMs = 0;
    await settle();
    while (pauses.length < 7) {
      const before = source.asked.length;
      await pass(PATIENCE_MS);
      pauseMs += PATIENCE_MS;
      if (source.asked.length === before) continue;
      pauses.push(pauseMs / PATIENCE_MS);
      pauseMs = 0;
    }
    expect(pauses).toEqual([1, 2, 4, 8, 16, 16, 16]);
  });

  it("asks a newly available source after the next timeout", async () => {
    const sources: Source[] = [];
    const { get, pass } = fetcherOf(sources);
    const found = get();
    for (let times = 0; times < 50; times++) await pass(PATIENCE_MS);
    sources.push(sourceOf("late", helpful));
    await pass(PATIENCE_MS);
    expect(await found).toBe("late");
  });

  it("gives up after the maximum number of rounds", async () => {
    const sources = [sourceOf("a", nothing), sourceOf("silent", () => undefined)];
    const { clock, get } = fetcherOf(sources);
    expect(await until(get({ roundsMax: 2 }), clock, PATIENCE_MS)).toBeUndefined();
    expect(sources.map(({ asked }) => asked.length)).toEqual([2, 2]);
  });

  it("judges an answer once, however often its source was asked", async () => {
    const waiting: ((answer: Answer) => void)[] = [];
    const slow: Source = {
      name: "slow",
      ask: () => new Promise((resolve) => waiting.push(resolve)),
      blame: () => undefined,
    };
    const { get, pass } = fetcherOf([slow]);
    let judged = 0;
    void get({ judge: () => ((judged += 1), "useless") });
    for (let times = 0; times < 40; times++) await pass(PATIENCE_MS);
    expect(waiting.length).toBeGreaterThan(2);
    const answer = nothing();
    for (const resolve of waiting.splice(0)) resolve(answer);
    await settle();
    expect(judged).toBe(1);
  });

  it("stops on abort, and propagates errors from the judge", async () => {
    const { fetcher, get, stop } = fetcherOf([sourceOf("silent", () => undefined)]);
    const found = get();
    stop();
    expect(await found).toBeUndefined();
    expect(await get()).toBeUndefined();
    expect(fetcher.underWay).toBe(0);
    const other = fetcherOf([sourceOf("helpful", helpful)]);
    const failure = new Error("the disk is gone");
    await expect(other.get({ judge: () => Promise.reject(failure) })).rejects.toBe(failure);
  });
});
