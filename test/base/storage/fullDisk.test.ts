import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, it, onTestFinished } from "vitest";

const WRITER = fileURLToPath(new URL("fullDisk.ts", import.meta.url));

it.runIf(process.platform === "linux").each(["store", "outbox"])(
  "DISK-2, OUT-2: writes made after a full disk survive a restart (%s)",
  (kind) => {
    const folder = mkdtempSync(join(tmpdir(), "crema-full-disk-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const output = execFileSync(process.execPath, [WRITER, kind, folder], { encoding: "utf8" });
    const keys = ["a: before", "d: after", "e: after"];
    expect(JSON.parse(output)).toEqual({ written: keys, kept: keys });
  },
);
