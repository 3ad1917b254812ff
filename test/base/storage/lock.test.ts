import { spawn } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { afterAll, describe, expect, it, onTestFinished } from "vitest";

import { lockPath } from "../../../src/base/storage/lock.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";

const root = fs.mkdtempSync(join(tmpdir(), "crema-lock-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

async function usedLock(): Promise<string> {
  const directory = fs.mkdtempSync(join(root, "data-"));
  const unlock = await nodeFileSystem.lock(directory);
  await unlock();
  return join(directory, "lock");
}

function otherProcess(...args: string[]): (path: string) => Promise<unknown> {
  const child = spawn(process.execPath, [join(import.meta.dirname, "locker.ts"), ...args]);
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return async (path) => {
    child.stdin.write(`${path}\n`);
    const line: unknown = (await lines.next()).value;
    return line;
  };
}

function manifest(lock: string): string {
  return join(lock, fs.readFileSync(join(lock, "CURRENT"), "utf8").trim());
}

function replace(path: string, make: (path: string) => unknown): void {
  fs.rmSync(path, { recursive: true });
  make(path);
}

const DAMAGE: Record<string, (lock: string) => void> = {
  "an empty CURRENT": (lock) => fs.truncateSync(join(lock, "CURRENT")),
  "garbage in CURRENT": (lock) => fs.writeFileSync(join(lock, "CURRENT"), "garbage\n"),
  "a missing CURRENT": (lock) => fs.rmSync(join(lock, "CURRENT")),
  "a folder in place of CURRENT": (lock) => replace(join(lock, "CURRENT"), fs.mkdirSync),
  "an empty MANIFEST": (lock) => fs.truncateSync(manifest(lock)),
  "garbage in MANIFEST": (lock) => fs.writeFileSync(manifest(lock), "garbage".repeat(20)),
  "a missing MANIFEST": (lock) => fs.rmSync(manifest(lock)),
  "a missing LOCK": (lock) => fs.rmSync(join(lock, "LOCK")),
  "a folder in place of LOCK": (lock) =>
    replace(join(lock, "LOCK"), (path) => fs.mkdirSync(join(path, "inner"), { recursive: true })),
  "a file in place of the folder": (lock) => replace(lock, (path) => fs.writeFileSync(path, "")),
  "a broken link in place of the folder": (lock) => replace(lock, (path) => fs.symlinkSync("nowhere/else", path)),
};

describe("a lock", () => {
  it.each(Object.entries(DAMAGE))("survives %s", async (_, damage) => {
    const lock = await usedLock();
    damage(lock);
    const unlock = await nodeFileSystem.lock(join(lock, ".."));
    await expect(lockPath(lock)).rejects.toMatchObject({ fault: "locked" });
    await unlock();
  });

  it("replaces a file that it may not read, unless that is the locked file", async () => {
    const tryLock = otherProcess("unprivileged");
    for (const [name, answer] of Object.entries({ CURRENT: "held", LOCK: "denied" })) {
      const lock = await usedLock();
      for (const path of [root, join(lock, ".."), lock, join(lock, "LOCK")]) fs.chmodSync(path, 0o777);
      fs.chmodSync(join(lock, name), 0);
      expect(await tryLock(lock), name).toBe(answer);
    }
  });

  it("goes to exactly one of the processes that repair it at the same time", async () => {
    const others = [otherProcess(), otherProcess(), otherProcess()];
    for (const [name, damage] of Object.entries(DAMAGE)) {
      const lock = await usedLock();
      damage(lock);
      const answers = await Promise.all(others.map((tryLock) => tryLock(lock)));
      expect(answers.sort(), name).toEqual(["held", "locked", "locked"]);
    }
  });

  it("excludes version 0.1.0 in both directions, even after damage or a second attempt by its holder", async () => {
    const tryOldLock = otherProcess("plain");
    const theirs = await usedLock();
    expect(await tryOldLock(theirs)).toBe("held");
    fs.truncateSync(join(theirs, "CURRENT"));
    await expect(lockPath(theirs)).rejects.toMatchObject({ fault: "locked" });

    const ours = await usedLock();
    const unlock = await lockPath(ours);
    fs.symlinkSync(ours, `${ours}-alias`);
    for (const path of [ours, `${ours}-alias`]) await expect(lockPath(path)).rejects.toMatchObject({ fault: "locked" });
    expect(await tryOldLock(ours)).toBe("refused");
    await unlock();
    expect(await tryOldLock(ours)).toBe("held");
  });
});
