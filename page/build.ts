import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { outdatedPages, OUTPUT, PAGE, type Page } from "./built.ts";

/**
 * Bundles each page into a single file that visitors can save and check against a release by its hash. The verification code
 * comes last, so that browsers can render the page before it has downloaded.
 */

/** bls-eth-wasm ships no licence text. This one comes from herumi/mcl, the same author's library that it is built on. */
const BLS_LICENSE = readFileSync(join(PAGE, "bls-eth-wasm.LICENSE"), "utf8");

async function bundle(entry: string): Promise<string> {
  // Imported lazily, so that an up-to-date build exits quickly.
  const [{ build }, { genuineCode }] = await Promise.all([
    import("vite"),
    import("../src/l1/deployment/contractCode.ts"),
  ]);
  const result = await build({
    configFile: false,
    root: PAGE,
    logLevel: "warn",
    resolve: {
      alias: [
        // The page must also work without WebAssembly. Headers are short, so portable code is fast enough.
        { find: "./kernelsBinary.ts", replacement: join(PAGE, "chain", "withoutKernels.ts") },
        { find: "@adraffy/ens-normalize", replacement: join(PAGE, "chain", "withoutNames.ts") },
      ],
    },
    define: { GENUINE_CODE: JSON.stringify(genuineCode()) },
    oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
    build: {
      write: false,
      license: true,
      target: "es2022",
      modulePreload: false,
      chunkSizeWarningLimit: 2_000,
      rolldownOptions: { input: join(PAGE, entry), output: { format: "iife", codeSplitting: false } },
    },
  });
  const outputs = Array.isArray(result) ? result : [result];
  const [chunk, licenses] = outputs.flatMap((each) => ("output" in each ? each.output : []));
  if (chunk?.type !== "chunk" || licenses?.type !== "asset") throw new Error(`${entry} was not built`);
  // People share the page as a single file, so it must include the licences of its libraries. Browsers drop carriage returns
  // before they hash a script.
  const notices = String(licenses.source)
    .replace(/^## bls-eth-wasm .*/m, (title) => `${title}\n\n${BLS_LICENSE}`)
    .replaceAll("*/", "* /")
    .replaceAll("\r", "");
  // Escape anything that could close the enclosing script element.
  return `${chunk.code}/*\n${notices}*/`.replaceAll(/<(?=\/script|!--)/gi, "\\x3c");
}

const sourceOf = (text: string): string => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;

async function buildPage({ file, entry, worker: workerEntry }: Page): Promise<void> {
  const [page, worker] = await Promise.all([bundle(entry), workerEntry === undefined ? "" : bundle(workerEntry)]);
  const style = ["style.css", "explorer.css", "staking.css"]
    .map((name) => readFileSync(join(PAGE, name), "utf8"))
    .join("")
    .replaceAll(/\/\*.*?\*\/|\s+/gs, " ");
  const policy = [
    "default-src 'none'",
    // The worker inherits this policy, and verifies signatures in WebAssembly.
    `script-src ${sourceOf(page)}${workerEntry === undefined ? "" : " 'wasm-unsafe-eval'"}`,
    `style-src ${sourceOf(style)}`,
    ...(workerEntry === undefined ? [] : ["worker-src blob:"]),
    "img-src data:",
    // The node narrows this down with an HTTP header. A saved page does so once it knows its endpoints.
    "connect-src http: https: ws: wss:",
    "base-uri 'none'",
    "form-action 'none'",
  ].join("; ");
  const parts = new Map([
    [/POLICY/, policy],
    [/\s*\/\* STYLE \*\/\s*/, style],
    [/\s*\/\* PAGE \*\/\s*/, page],
    [/\s*WORKER\s*(?=<)/, worker],
  ]);
  let html = readFileSync(join(PAGE, "index.html"), "utf8");
  for (const [place, text] of parts) html = html.replace(place, () => text);
  mkdirSync(OUTPUT, { recursive: true });
  writeFileSync(join(OUTPUT, file), html);
}

await Promise.all(outdatedPages().map(buildPage));
