import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";

import {
  createProcesses,
  describeExit,
  PROCESSES_MAX,
  ProcessError,
  type Managed,
  type ProcessSpec,
} from "../../localnet/processes.ts";

const directory = mkdtempSync(join(tmpdir(), "crema-processes-"));
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

function script(name: string, text: string): ProcessSpec {
  const logFile = join(directory, `${name}.log`);
  return { name, command: process.execPath, args: ["-e", text], env: {}, cwd: directory, logFile };
}

const LASTING = "console.log('up'); setInterval(() => {}, 1000);";
/** A script that prints its child's pid and ignores SIGTERM. */
const STUBBORN_PARENT = `
  const { spawn } = require("node:child_process");
  process.on("SIGTERM", () => {});
  const child = spawn(process.execPath, ["-e", "process.on('SIGTERM', () => {}); setInterval(() => {}, 1000)"]);
  console.log("child " + child.pid);
  setInterval(() => {}, 1000);`;

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function logOf(managed: Managed): string {
  return readFileSync(managed.spec.logFile, "utf8");
}

describe("process groups of the local network", () => {
  it("a killed process can be restarted through the same handle", async () => {
    const processes = createProcesses();
    const ended: Managed[] = [];
    processes.onUnexpectedExit((managed) => ended.push(managed));
    const managed = processes.start(script("again", LASTING));
    const first = managed.pid;
    process.kill(first, "SIGKILL");
    await managed.exited;
    expect(ended).toEqual([managed]);
    managed.restart();
    expect([managed.exit(), managed.pid === first, isAlive(managed.pid)]).toEqual([undefined, false, true]);
    expect(await processes.stopAll()).toEqual([]);
    expect(isAlive(managed.pid)).toBe(false);
  });

  it("stopAll stops every process and reports which ones had to be killed", async () => {
    const processes = createProcesses();
    const started = ["a", "b", "c"].map((name) => processes.start(script(name, LASTING)));
    for (const managed of started) await expect.poll(() => logOf(managed)).toContain("up");
    expect(await processes.stopAll()).toEqual([]);
    expect(started.map(({ pid }) => isAlive(pid))).toEqual([false, false, false]);
    expect(processes.unexpected).toEqual([]);
  });

  it("a process that exits by itself is not reported as killed, even if the time is up when that is noticed", async () => {
    const processes = createProcesses();
    const slow = processes.start(script("slow", `process.on("SIGTERM", () => process.exit(0)); ${LASTING}`));
    await expect.poll(() => logOf(slow)).toContain("up");
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const stopping = slow.stop();
    // This blocks the event loop until the child is a zombie, as a stalled machine would.
    const state = (): string => execFileSync("ps", ["-o", "stat=", "-p", String(slow.pid)], { encoding: "utf8" });
    while (!state().trim().startsWith("Z"));
    vi.runOnlyPendingTimers();
    expect(await stopping).toBe(true);
    await processes.stopAll();
  });

  it("no process can start once stopAll has begun", async () => {
    const processes = createProcesses();
    const stopping = processes.stopAll();
    expect(() => processes.start(script("late", LASTING))).toThrow("the network is stopping");
    await stopping;
  });

  it("kill terminates a process and its children, even if they ignore SIGTERM", async () => {
    const processes = createProcesses();
    const parent = processes.start(script("stubborn", STUBBORN_PARENT));
    await expect.poll(() => logOf(parent)).toMatch(/child \d+/);
    const child = Number(/child (\d+)/.exec(logOf(parent))?.[1]);
    await parent.kill();
    await expect.poll(() => isAlive(child)).toBe(false);
    expect(isAlive(parent.pid)).toBe(false);
    await processes.stopAll();
  });

  it("an unexpected exit is reported, with the code and the last output", async () => {
    const processes = createProcesses();
    const seen: string[] = [];
    processes.onUnexpectedExit((managed) => seen.push(managed.spec.name));
    const failing = processes.start(script("failing", "console.error('no room left'); process.exit(7)"));
    await failing.exited;
    expect(seen).toEqual(["failing"]);
    expect(describeExit(failing)).toContain("exited with code 7");
    expect(describeExit(failing)).toContain("no room left");
    await processes.stopAll();
  });

  it("rejects a missing command and a duplicate name", async () => {
    const processes = createProcesses();
    expect(() => processes.start({ ...script("none", ""), command: join(directory, "absent") })).toThrow(ProcessError);
    processes.start(script("twice", LASTING));
    expect(() => processes.start(script("twice", LASTING))).toThrow("already running");
    await processes.stopAll();
  });

  it(`allows at most ${String(PROCESSES_MAX)} processes at once`, async () => {
    const processes = createProcesses();
    const sleeper = (index: number): ProcessSpec => ({
      ...script(`s${String(index)}`, ""),
      command: "sleep",
      args: ["60"],
    });
    for (let index = 0; index < PROCESSES_MAX; index++) processes.start(sleeper(index));
    expect(() => processes.start(sleeper(PROCESSES_MAX))).toThrow(ProcessError);
    expect(await processes.stopAll()).toEqual([]);
  });

  it("no child survives if the parent is killed without warning", async () => {
    const source = fileURLToPath(new URL("../../localnet/processes.ts", import.meta.url));
    const starter = join(directory, "starter.ts");
    const spec = JSON.stringify(script("orphan", STUBBORN_PARENT));
    writeFileSync(
      starter,
      `import { createProcesses } from ${JSON.stringify(source)};
       const managed = createProcesses().start(${spec});
       console.log("started " + managed.pid);
       setInterval(() => {}, 1000);`,
    );
    const parent = spawn(process.execPath, [starter], { stdio: ["ignore", "pipe", "inherit"] });
    let output = "";
    parent.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
    await expect.poll(() => output).toMatch(/started \d+/);
    const orphan = Number(/started (\d+)/.exec(output)?.[1]);
    const log = join(directory, "orphan.log");
    await expect.poll(() => readFileSync(log, "utf8")).toMatch(/child \d+/);
    const grandchild = Number(/child (\d+)/.exec(readFileSync(log, "utf8"))?.[1]);
    expect([isAlive(orphan), isAlive(grandchild)]).toEqual([true, true]);
    parent.kill("SIGKILL");
    await expect.poll(() => !isAlive(orphan) && !isAlive(grandchild)).toBe(true);
  });
});
