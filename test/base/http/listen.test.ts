import fastify, { type FastifyInstance } from "fastify";
import { describe, expect, it, onTestFinished } from "vitest";

import { listen, LISTEN_RETRIES_MAX, type Listener } from "../../../src/base/http/listen.ts";
import type { Clock } from "../../../src/base/runtime/clock.ts";
import { ConfigError } from "../../../src/base/runtime/configError.ts";

const ADDRESS = { what: "the API", host: "127.0.0.1", port: 0, settings: "apiHost, apiPort" };

function server(): FastifyInstance {
  const app = fastify();
  onTestFinished(() => app.close());
  return app;
}

/** A clock whose timers fire as soon as `meanwhile` is done. */
function clockThatRuns(meanwhile: () => unknown): Pick<Clock, "setTimer"> {
  return {
    setTimer: (_delayMs, callback) => {
      void Promise.resolve(meanwhile()).then(callback);
      return () => undefined;
    },
  };
}

function failingWith(code: string): Listener<string> {
  return { listen: () => Promise.reject(Object.assign(new Error(`listen ${code}`), { code })) };
}

describe("listening", () => {
  it("takes over the port of a predecessor that is exiting", async () => {
    const predecessor = server();
    const url = await listen(predecessor, ADDRESS);
    const successor = server().get("/", () => "successor");
    const clock = clockThatRuns(() => predecessor.close());
    expect(await listen(successor, { ...ADDRESS, port: Number(new URL(url).port) }, clock)).toBe(url);
    expect(await (await fetch(url)).text()).toBe("successor");
  });

  it("reports a port that stays taken as a configuration error", async () => {
    const { port } = new URL(await listen(server(), ADDRESS));
    let waits = 0;
    const clock = clockThatRuns(() => waits++);
    const listening = listen(server(), { ...ADDRESS, port: Number(port) }, clock);
    await expect(listening).rejects.toThrow(ConfigError);
    await expect(listening).rejects.toThrow(
      `the API cannot listen at 127.0.0.1:${port} (apiHost, apiPort): the port is in use`,
    );
    expect(waits).toBe(LISTEN_RETRIES_MAX);
  });

  it.each([
    ["EACCES", true],
    ["EADDRNOTAVAIL", false],
    ["ENOTFOUND", false],
    ["EAI_AGAIN", false],
    ["EMFILE", false],
  ])("names the settings after %s (configuration error: %s)", async (code, isLasting) => {
    const error = await listen(failingWith(code), ADDRESS).catch((thrown: unknown) => thrown);
    expect(error instanceof ConfigError).toBe(isLasting);
    expect(String(error)).toMatch(new RegExp(`\\(apiHost, apiPort\\): .*${code}`));
  });
});
