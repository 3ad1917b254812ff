import { existsSync } from "node:fs";
import { createRequire } from "node:module";

import type { Command } from "commander";
import { describe, expect, it } from "vitest";

import { createDeployCommand } from "../../deploy/program.ts";
import { createLocalnetCommand } from "../../localnet/program.ts";
import { createRelayerCommand } from "../../relayer/program.ts";
import { programFile, PROGRAMS, readVersion } from "../../src/base/program/installation.ts";
import { explainMissingPart, MissingPartError } from "../../src/base/program/missingPart.ts";
import { isNodeNewEnough } from "../../src/base/program/newerNode.ts";
import { EXIT_CONFIG, exitCodeOf } from "../../src/base/runtime/exitCode.ts";
import { createProgram } from "../../src/cli/program.ts";
import { runCommand } from "../support/runCommand.ts";

describe("the version", () => {
  const programs = [createProgram, createLocalnetCommand, createRelayerCommand, createDeployCommand];

  it.each(programs.flatMap((create) => ["--version", "-V"].map((flag) => ({ create, flag }))))(
    "$create prints it for $flag",
    ({ create, flag }) => {
      let output = "";
      const command: Command = create().configureOutput({ writeOut: (text) => (output += text) });
      expect(() => command.exitOverride().parse([flag], { from: "user" })).toThrow(readVersion());
      expect(output).toMatch(/^\d+\.\d+\.\d+\S*\n$/);
    },
  );

  it("is also a command", async () => {
    expect((await runCommand(["version"])).stdout).toBe(`${readVersion()}\n`);
  });

  it("does not take a subcommand's value that starts with -V", () => {
    const { operands, unknown } = createProgram().exitOverride().parseOptions(["validator", "--name", "-Very fast-"]);
    expect([...operands, ...unknown]).toEqual(["validator", "--name", "-Very fast-"]);
  });
});

it("a Node is new enough if its SQLite can return bigints", () => {
  const versions = ["20.20.2", "22.17.1", "22.18.0", "23.11.1", "24.3.0", "24.4.0", "26.0.0"];
  expect(versions.filter((version) => isNodeNewEnough(version))).toEqual(["22.18.0", "24.4.0", "26.0.0"]);
});

it("every program that is started by its path exists", () => {
  expect(PROGRAMS.filter((name) => !existsSync(programFile(name)))).toEqual([]);
});

describe("a module that Node cannot find", () => {
  function failureToResolve(name: string): unknown {
    try {
      return createRequire(import.meta.url).resolve(name);
    } catch (error) {
      return error;
    }
  }

  it("is a missing part if it is in a package", () => {
    const error = explainMissingPart(failureToResolve("@crema/absent/dist/file.wasm"));
    expect(error).toEqual(new MissingPartError("@crema/absent"));
    expect(exitCodeOf(error)).toBe(EXIT_CONFIG);
  });

  it("stays as it is if it is one of our own files", () => {
    const error = failureToResolve("./absent.js");
    expect(explainMissingPart(error)).toBe(error);
  });
});
