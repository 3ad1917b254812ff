import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { Command } from "commander";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";

import { TABLE } from "../../relayer/config.ts";
import { createProgram } from "../../src/cli/program.ts";
import { MARKET_MAKER_FIELDS } from "../../src/marketMaker/config.ts";
import { NODE_FIELDS } from "../../src/node/setup/nodeConfig.ts";
import { SIGNER_PROCESS_FIELDS } from "../../src/node/setup/signerConfig.ts";
import { SIGNER_FIELDS } from "../../src/opstack/bond/config.ts";
import { SIDECAR_FIELDS } from "../../src/opstack/sidecar/config.ts";
import * as ClusterConfig from "../../src/protocol/ClusterConfig.ts";

interface CompilerOutput {
  readonly errors?: readonly { readonly severity: string; readonly formattedMessage: string }[];
}

/** solc ships without type definitions. */
const solc = createRequire(import.meta.url)("solc") as {
  compile(input: string, callbacks: { import: (path: string) => object }): string;
};

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const DOCUMENTS = [
  ...["README.md", "relayer/README.md", "docs/integration.md", "docs/op-stack.md"],
  ...["docs/operating", "docs/op-stack", "docs/runbook"].flatMap((folder) =>
    readdirSync(join(ROOT, folder)).map((name) => `${folder}/${name}`),
  ),
];
const texts = DOCUMENTS.map((path) => ({ path, text: read(path).replace(/ \\\n\s*/g, " ") }));

/** Finds a program's command lines in the documents, up to the end of the line or code span. */
function written(program: string, start: string): { readonly path: string; readonly words: readonly string[] }[] {
  const found = texts.flatMap(({ path, text }) =>
    [...text.matchAll(new RegExp(`(?:${start}) ([^\\n\`#|]+)`, "gm"))].map(([, line = ""]) => ({
      path,
      words: line.trim().split(/\s+/),
    })),
  );
  if (found.length === 0) throw new Error(`no document runs ${program}, so the pattern must be out of date`);
  return found;
}

/** Resolves a command line to its subcommand. */
function commandOf(words: readonly string[]): { readonly command: Command; readonly left: readonly string[] } {
  let command = createProgram();
  const left = [...words];
  for (let next = left[0]; next !== undefined; next = left[0]) {
    const below = command.commands.find((each) => each.name() === next);
    if (below === undefined) break;
    command = below;
    left.shift();
  }
  return { command, left };
}

describe("the documents match the code", () => {
  const commands = written("crema", "npm run crema --|^ *(?:npx )?crema");

  it.each(commands)("$path: crema $words", ({ words }) => {
    const { command, left } = commandOf(words);
    expect(command.commands.length, "a command, not a group of them").toBe(0);
    const flags = left.filter((word) => word.startsWith("--")).map((word) => word.replace(/=.*/, ""));
    const known = command.options.map((option) => option.long);
    expect(flags.filter((flag) => !known.includes(flag))).toEqual([]);
    const isShort = words.includes("…") || words.some((word) => /^\$(ON|NETWORK)$/.test(word)) || flags.length === 0;
    // The documents set some options for all commands through environment variables.
    const missing = command.options.filter(
      ({ mandatory, envVar, long }) => mandatory && envVar === undefined && !flags.includes(long ?? ""),
    );
    if (!isShort) expect(missing.map((option) => option.long)).toEqual([]);
  });

  it.each(written("relayer", "npm run relayer --|^ *(?:npx )?crema relayer"))("$path: relayer $words", ({ words }) => {
    expect(words.join(" ")).toMatch(/^(run|config check|config print|status|retry|drain|advance)\b/);
  });

  it("configuration examples use only existing settings", () => {
    const programs = {
      validator: NODE_FIELDS,
      relayer: TABLE,
      sidecar: SIDECAR_FIELDS,
      signer: SIGNER_FIELDS,
      remote: SIGNER_PROCESS_FIELDS,
      marketMaker: MARKET_MAKER_FIELDS,
    };
    const tables: Readonly<Record<string, object>> = programs;
    const blocks = texts.flatMap(({ text }) => [...text.matchAll(/```yaml\n\s*# (\w+)\n([\s\S]*?)```/g)]);
    expect(blocks.map(([, whose]) => whose).sort()).toEqual(Object.keys(programs).sort());
    for (const [, whose = "", text = ""] of blocks) {
      const given: unknown = parse(text);
      const names = typeof given === "object" && given !== null ? Object.keys(given) : [];
      expect(names.length).toBeGreaterThan(5);
      expect(names.filter((name) => !(name in (tables[whose] ?? {})))).toEqual([]);
    }
  });

  it("the example cluster config is complete except for the time", () => {
    const given = parse(read("deploy/cluster.yaml")) as object;
    expect(() => ClusterConfig.parse(given)).toThrow(/^cluster config: genesisTimeMs: [^;]+$/);
    expect(ClusterConfig.parse({ ...given, genesisTimeMs: 1 }).l1ChainId).toBe(1);
  });

  it("the integration guide's code matches the checked scripts", () => {
    const scripts = ["scripts/confirm.ts", "scripts/swap.ts", "src/sdk/networkFile.ts"].map(read).join("\n");
    const lines = new Set(scripts.split("\n").map((line) => line.trim()));
    const all = [...read("docs/integration.md").matchAll(/```ts\n([\s\S]*?)```/g)].map(([, block = ""]) => block);
    // `npm run test:package` runs the others.
    const blocks = all.filter((block) => !block.includes('from "crema'));
    expect(blocks).not.toEqual([]);
    expect(blocks.flatMap((block) => block.split("\n").filter((line) => !lines.has(line.trim())))).toEqual([]);
  });

  it("the cross-chain guide quotes a contract and code that tests run", () => {
    const guide = read("docs/act-on-another-chain.md");
    const quoted = (language: string): string => guide.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
    expect(quoted("solidity")).toBe(read("contracts/examples/OtherChain.sol").replaceAll('"../', '"crema/contracts/'));
    const tested = new Set(
      read("test/sdk/swaps/swap.test.ts")
        .split("\n")
        .map((line) => line.trim()),
    );
    const lines = quoted("ts").split("\n");
    expect(lines.length).toBeGreaterThan(5);
    expect(lines.filter((line) => !tested.has(line.trim()))).toEqual([]);
  });

  it("the guide for L1 quotes the contract that tests run", () => {
    const contract = read("contracts/examples/Inbox.sol").replaceAll('"../', '"crema/contracts/');
    expect(read("docs/verify-on-l1.md")).toContain(contract);
  });

  it("Solidity in documents compiles", () => {
    const found = [
      "README.md",
      ...readdirSync(join(ROOT, "docs"), { recursive: true, encoding: "utf8" }).map((path) => `docs/${path}`),
    ]
      .filter((path) => path.endsWith(".md"))
      .flatMap((path) =>
        [...read(path).matchAll(/```solidity\n([\s\S]*?)```/g)].map(([, content = ""], i) => [
          `${path}/${i}.sol`,
          { content },
        ]),
      );
    expect(found.length).toBeGreaterThan(0);
    const input = {
      language: "Solidity",
      sources: Object.fromEntries(found) as object,
      settings: { evmVersion: "osaka", outputSelection: { "*": { "*": ["abi"] } } },
    };
    const resolve = (path: string): object => ({
      contents: read(path.startsWith("crema/") ? path.slice("crema/".length) : `node_modules/${path}`),
    });
    const { errors = [] } = JSON.parse(solc.compile(JSON.stringify(input), { import: resolve })) as CompilerOutput;
    expect(errors.filter(({ severity }) => severity === "error").map((error) => error.formattedMessage)).toEqual([]);
  });
});
