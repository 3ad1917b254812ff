import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { runStages, type Stage, type Step } from "./lanes.ts";
import { until } from "./support/until.ts";

/** A mistake here would let `npm test` pass although tests have failed. */
describe("the runner behind npm test", () => {
  let cwd: string;
  beforeEach(() => {
    cwd = mkdtempSync(join(tmpdir(), "crema-lanes-"));
  });
  afterEach(() => rmSync(cwd, { recursive: true }));

  const step = (name: string, script = ""): Step => ({ name, args: ["-e", script] });

  async function run(stages: readonly Stage[], signal = new AbortController().signal) {
    const printed: string[] = [];
    const print = (text: string): void => void printed.push(text);
    const exitCode = await runStages(stages, { cwd, env: {}, signal, print, show: print });
    return { exitCode, printed: printed.join("\n") };
  }

  it("runs lanes side by side, and passes if every step does", async () => {
    const waits = step("waits", "setInterval(() => fs.existsSync('flag') && process.exit(), 5)");
    expect(await run([[[waits], [step("raises", "fs.writeFileSync('flag', '')")]]])).toMatchObject({ exitCode: 0 });
  });

  it.each(["process.exit(3)", "process.kill(process.pid, 'SIGKILL')"])(
    "fails, shows the output and carries on after a step in the background ends with %s",
    async (end) => {
      const { exitCode, printed } = await run([[[], [step("one", `fs.writeSync(2, 'why'); ${end}`), step("two")]]]);
      expect(exitCode).toBe(1);
      expect(printed).toMatch(/--- one\nwhy\n+FAILED +one .*\npassed +two/);
    },
  );

  it("ends with the names of the failed tests, even if their step was shown as it ran", async () => {
    const failing = step("shown", "console.log(' FAIL  a.test.ts > adds\\nthe reason'); process.exitCode = 1");
    const { printed } = await run([[[failing], [step("hidden", "console.log('fine')")]]]);
    expect(printed).toMatch(/the reason\n+--- hidden\nfine\n[^]*the reason\n FAIL {2}a.test.ts > adds\n+FAILED +shown/);
  });

  it("skips what depends on a build that failed", async () => {
    const build = { ...step("build", "process.exit(1)"), isBuild: true };
    const { exitCode, printed } = await run([[[build, step("after")], [step("beside")]], [[step("later")]]]);
    expect(exitCode).toBe(1);
    expect(printed).toMatch(/skipped +after\npassed +beside .*\nskipped +later/);
  });

  it("stops the running step when it is interrupted, and starts no other", async () => {
    const interruption = new AbortController();
    const endless = step("endless", "fs.writeFileSync('started', ''); setInterval(() => {}, 1000)");
    const running = run([[[endless, step("next", "fs.writeFileSync('next', '')")]]], interruption.signal);
    await until("the step has started", () => existsSync(join(cwd, "started")));
    interruption.abort();
    expect((await running).exitCode).toBe(130);
    expect(existsSync(join(cwd, "next"))).toBe(false);
  });
});
