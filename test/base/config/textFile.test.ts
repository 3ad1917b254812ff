import { openSync } from "node:fs";

import { describe, expect, it, vi } from "vitest";

import { readTextFile } from "../../../src/base/config/textFile.ts";
import { ConfigError } from "../../../src/base/runtime/configError.ts";

vi.mock("node:fs", { spy: true });

describe("a file that cannot be read", () => {
  it("is a mistake in the settings if its path is wrong", () => {
    expect(() => readTextFile(`${import.meta.filename}.missing`)).toThrow(ConfigError);
  });

  it("is a fault that may pass if the disk fails", () => {
    const cause = Object.assign(new Error("i/o error"), { code: "EIO" });
    vi.mocked(openSync).mockImplementationOnce(() => {
      throw cause;
    });
    const { filename } = import.meta;
    expect(() => readTextFile(filename)).toThrow(
      new Error(`the file ${filename} cannot be read: i/o error`, { cause }),
    );
  });
});
