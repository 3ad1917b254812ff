import { chmodSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { describe, expect, it, onTestFinished, vi } from "vitest";

import { readSecretFile, SECRET_FILE_BYTES_MAX, SecretFileError } from "../../../src/base/program/secretFile.ts";

vi.mock("node:fs", { spy: true });

function fileWith(text: string, mode: number): string {
  const directory = mkdtempSync(join(tmpdir(), "crema-secret-"));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  const path = join(directory, "secret");
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

describe("secret files", () => {
  it.each([0o600, 0o400])("reads a file that only its owner can read (mode %i)", (mode) => {
    expect(readSecretFile(fileWith("secret\n", mode))).toBe("secret\n");
  });

  it.each([0o640, 0o604, 0o620])("refuses a file that others have access to (mode %i)", (mode) => {
    const path = fileWith("secret", mode);
    expect(() => readSecretFile(path)).toThrow(`chmod 600 ${path}`);
  });

  it("warns instead if it has a logger, and only about an exposed file", () => {
    const warn = vi.fn();
    const path = fileWith("secret", 0o644);
    expect(readSecretFile(fileWith("secret", 0o600), { ifExposed: { warn } })).toBe("secret");
    expect(readSecretFile(path, { ifExposed: { warn } })).toBe("secret");
    expect(warn.mock.calls).toEqual([[expect.stringContaining(`chmod 600 ${path}`)]]);
    expect(readSecretFile(path, { ifExposed: "accept" })).toBe("secret");
  });

  it("limits the size", () => {
    expect(readSecretFile(fileWith("x".repeat(SECRET_FILE_BYTES_MAX), 0o600))).toHaveLength(SECRET_FILE_BYTES_MAX);
    expect(() => readSecretFile(fileWith("x".repeat(SECRET_FILE_BYTES_MAX + 1), 0o600))).toThrow("is longer than");
  });

  it("blames the setting for a wrong path", () => {
    const path = fileWith("secret", 0o600);
    for (const wrong of [`${path}x`, `${path}/x`, dirname(path)]) {
      expect(() => readSecretFile(wrong)).toThrow(SecretFileError);
    }
  });

  it.each(["EMFILE", "EIO"])("does not blame the setting for %s, which may pass", (code) => {
    const path = fileWith("secret", 0o600);
    vi.mocked(openSync).mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code });
    });
    expect(() => readSecretFile(path)).toThrow(new Error(`${path} cannot be read: ${code}`));
    expect(readSecretFile(path)).toBe("secret");
  });
});
