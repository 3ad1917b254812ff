import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { replaceOwnFile, writeFileDurably } from "../../../src/base/storage/durableFile.ts";

vi.mock("node:fs", async (original) => {
  const real = await original<typeof fs>();
  return { ...real, writeFileSync: vi.fn(real.writeFileSync), linkSync: vi.fn(real.linkSync) };
});

let folder: string;
let file: string;
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), "crema-durable-"));
  file = join(folder, "file");
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

describe("writeFileDurably", () => {
  it("replaces the file behind a link, and keeps its permissions", () => {
    writeFileDurably(file, "old", { mode: 0o600 });
    fs.symlinkSync(file, join(folder, "link"));
    writeFileDurably(join(folder, "link"), "new");
    expect(fs.readFileSync(file, "utf8")).toBe("new");
    expect(fs.statSync(file).mode & 0o777).toBe(0o600);
    expect(fs.readdirSync(folder)).toEqual(["file", "link"]);
  });

  it("keeps the old file if the disk fills up, and names the file", () => {
    writeFileDurably(file, "old");
    vi.mocked(fs.writeFileSync).mockImplementationOnce((path) => {
      fs.appendFileSync(path, "n");
      throw Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
    });
    expect(() => writeFileDurably(file, "new")).toThrow(`no space left on device, write '${file}'`);
    expect(fs.readFileSync(file, "utf8")).toBe("old");
    expect(fs.readdirSync(folder)).toEqual(["file"]);
  });

  it.each([true, false])("never replaces a file in exclusive mode (hard links: %s)", (hasLinks) => {
    function write(text: string): void {
      if (!hasLinks) {
        vi.mocked(fs.linkSync).mockImplementationOnce(() => {
          throw Object.assign(new Error("EPERM"), { code: "EPERM" });
        });
      }
      writeFileDurably(file, text, { exclusive: true });
    }
    write("first");
    expect(() => write("second")).toThrow(/EEXIST/);
    expect(fs.readFileSync(file, "utf8")).toBe("first");
    expect(fs.readdirSync(folder)).toEqual(["file"]);
  });

  it("writes to a named pipe instead of replacing it", () => {
    execFileSync("mkfifo", [file]);
    const reader = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    writeFileDurably(file, "text");
    expect(fs.readFileSync(reader, "utf8")).toBe("text");
    fs.closeSync(reader);
  });
});

describe("replaceOwnFile", () => {
  it("replaces a link instead of following it, and clears what a crash left behind", async () => {
    const other = join(folder, "other");
    fs.writeFileSync(other, "other");
    fs.symlinkSync(other, file);
    fs.writeFileSync(`${file}.new`, "half", { mode: 0o644 });
    await replaceOwnFile(file, "new");
    expect([file, other].map((path) => fs.readFileSync(path, "utf8"))).toEqual(["new", "other"]);
    expect(fs.lstatSync(file).mode & 0o777).toBe(0o600);
    expect(fs.readdirSync(folder)).toEqual(["file", "other"]);
  });
});
