import { existsSync } from "node:fs";
import { join } from "node:path";

import { Linter } from "eslint";
import tseslint from "typescript-eslint";
import { describe, expect, it } from "vitest";

import { BANS } from "../scripts/lint/bans.ts";
import { BAN_CONFIGS, BRANDING, OUTERMOST, PRODUCTION, PURE } from "../scripts/lint/config.ts";

const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  "spread-literal": ["f({ ...{ a, b } })"],
  exit: ["process.exit(1)", "process.exitCode = 1"],
  signals: ['process.on("SIGTERM", stop)', "process.once(name, stop)"],
  arguments: ["await command.parseAsync()", 'import { parseArgs } from "node:util"'],
  "secret-file": ["readFileSync(config.keyFile)", "await readFile(passwordPath)", "mode & 0o077"],
  store: ["new ClassicLevel(path)"],
  server: ['import fastify from "fastify"', 'import { createServer } from "node:http"'],
  "health-routes": ['app.get("/healthz", () => ({ ok: true }))'],
  "json-rpc": ['f({ jsonrpc: "2.0", id: 1, method, params })', "new JsonRpcProvider(url)"],
  fetch: ["await fetch(url)", "await fetch(url, { method })"],
  "join-url": ['new URL("/v1/status", base)', "`${config.nodeUrl}/v1/status`"],
  backoff: ["FIRST_MS * 2 ** failures", "pauseMs = Math.min(2 * pauseMs, MAX_MS)", "pauseMs *= 2"],
  timeout: ["AbortSignal.timeout(5)", "Promise.race([work(), sleep(clock, 5)])"],
  timers: ["setTimeout(f, 5)", 'import { setTimeout } from "node:timers/promises"'],
  time: ["Date.now()", "performance.now()", "new Date()"],
  serial: ["last = last.then(work)", "this.queue = this.queue.then(work)"],
  "to-json": ['JSON.stringify(a, (_, b) => (typeof b === "bigint" ? String(b) : b))'],
  "message-of": ["e instanceof Error ? e.message : String(e)"],
  "hex-schema": ["z.string().regex(/^0x[0-9a-f]{64}$/)"],
};

const ROOT = join(import.meta.dirname, "..");
const PARSER = { files: ["**/*.ts"], languageOptions: { parser: tseslint.parser } };

function brokenBy(code: string, path: string): (string | null)[] {
  return new Linter({ cwd: ROOT }).verify(code, [PARSER, ...BAN_CONFIGS], path).map(({ ruleId }) => ruleId);
}

describe("lint", () => {
  it.each(Object.keys(BANS))("refuses the alternatives of the ban %s", (name) => {
    expect(EXAMPLES[name]).toBeDefined();
    for (const code of EXAMPLES[name]!) expect(brokenBy(code, "relayer/new.ts"), code).toEqual([`crema/${name}`]);
  });

  it("lets a mechanism's own file do what is banned, and bans only spread literals in tests", () => {
    expect(brokenBy("process.exit(1)", "src/base/program/exit.ts")).toEqual([]);
    expect(brokenBy("fetch(url); f({ ...{ a } })", "test/new.test.ts")).toEqual(["crema/spread-literal"]);
  });

  it("names only paths that exist, because a stale one would switch a rule off", () => {
    const named = Object.values(BANS).flatMap(({ except, message }) => [
      ...except,
      ...(message.match(/src\S+\.ts/g) ?? []),
    ]);
    const paths = [...named, ...PRODUCTION, ...PURE, ...BRANDING, ...OUTERMOST];
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });
});
