import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer, type AddressInfo, type Server } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { EXIT_CONFIG } from "../../src/base/runtime/exitCode.ts";
import { provideDatabase } from "../relayer/support/backends.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const ADDRESS = `0x${"12".repeat(20)}`;
const BOOK = {
  chainId: 1,
  deployedAtBlock: 0,
  genesisHash: `0x${"34".repeat(32)}`,
  token: ADDRESS,
  stakeTable: ADDRESS,
  lightClient: ADDRESS,
  slasher: ADDRESS,
  confirmationVerifier: ADDRESS,
  outages: ADDRESS,
  leases: ADDRESS,
  swaps: ADDRESS,
};
const KEY = `0x${"56".repeat(32)}`;

describe("a configuration error exits with a code that prevents a restart", () => {
  const folder = temporaryFolder();
  const file = (name: string, content: string): string => {
    const path = join(folder.path, name);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  };
  /** A port that is in use. */
  let taken: Server;
  beforeAll(async () => {
    file("addresses.json", JSON.stringify(BOOK));
    file("short", "short");
    await provideDatabase(folder.path);
    taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve));
  });
  afterAll(() => {
    taken.close();
    folder.remove();
  });

  async function run(program: string, args: readonly string[], env: Readonly<Record<string, string>> = {}) {
    const child = spawn(process.execPath, [join(ROOT, program), ...args], {
      cwd: folder.path,
      env: { PATH: process.env["PATH"] ?? "", ...env },
      stdio: ["ignore", "ignore", "pipe"],
    });
    let error = "";
    child.stderr.on("data", (chunk: Buffer) => (error += chunk.toString("utf8")));
    const code = await new Promise<number | null>((resolve) => child.once("close", resolve));
    return { code, error };
  }

  const settings = {
    CREMA_L1_URLS: "http://127.0.0.1:1",
    CREMA_NODE_URLS: "http://127.0.0.1:1",
    CREMA_ADDRESS_BOOK: "addresses.json",
    CREMA_DATA_DIR: ".",
    CREMA_RELAYER_KEY: KEY,
    CREMA_QUEUE: "pglite",
    CREMA_HTTP_PORT: "0",
  };
  it.each([
    ["an option that does not exist", "run --redis", "unknown option", {}],
    ["a setting that is wrong", "run", "pollMs", { CREMA_POLL_MS: "soon" }],
    ["a port in use", "run --http-port taken", "EADDRINUSE", {}],
    // `config check` must reject anything that would stop `run`.
    ["no contracts", "config check", "none.json cannot be read", { CREMA_ADDRESS_BOOK: "none.json" }],
    [
      "a missing key file",
      "config check",
      "none.key cannot be read",
      { CREMA_RELAYER_KEY: "", CREMA_RELAYER_KEY_FILE: "none.key" },
    ],
    [
      "no contracts on another chain",
      "config check",
      "base.json cannot be read",
      { CREMA_REMOTE_CLIENTS: '[{"addressBook":"base.json","urls":"http://127.0.0.1:1"}]' },
    ],
    ["an invalid key", "config check", "does not contain a private key", { CREMA_RELAYER_KEY: "0x12" }],
    ["a token that can be guessed", "config check", "fewer than 16", { CREMA_ADMIN_TOKEN_FILE: "short" }],
  ])("relayer: %s", async (_what, line, message, env) => {
    const port = String((taken.address() as AddressInfo).port);
    const { code, error } = await run("relayer/main.ts", line.replace("taken", port).split(" "), {
      ...settings,
      ...env,
    });
    expect([code, error]).toEqual([EXIT_CONFIG, expect.stringContaining(message)]);
    expect(error).not.toMatch(/^ +at /m);
  });

  it("relayer: L1 is not the chain that the contracts are on", async () => {
    const l1 = createHttpServer((_request, response) => response.end('{"jsonrpc":"2.0","id":1,"result":"0x2"}'));
    await new Promise<void>((resolve) => l1.listen(0, "127.0.0.1", resolve));
    const url = `http://127.0.0.1:${String((l1.address() as AddressInfo).port)}`;
    const { code, error } = await run("relayer/main.ts", ["run"], { ...settings, CREMA_L1_URLS: url });
    l1.close();
    expect([code, error]).toEqual([EXIT_CONFIG, expect.stringContaining("serves chain 2, expected chain 1")]);
  });

  it("relayer: an unreachable Redis is not a configuration error", async () => {
    const env = { ...settings, CREMA_QUEUE: "redis", REDIS_URL: "redis://127.0.0.1:1" };
    const { code, error } = await run("relayer/main.ts", ["run"], env);
    expect([code, error]).toEqual([1, expect.stringMatching(/^Redis is not responding: .*\n$/)]);
  });

  it("relayer: missing AWS credentials may still arrive, so they are not a configuration error", async () => {
    const kms = {
      CREMA_KMS_KEY_ID: "alias/x",
      CREMA_KMS_REGION: "eu-central-1",
      CREMA_KMS_ENDPOINT: "http://127.0.0.1:1",
    };
    const aws = { AWS_EC2_METADATA_DISABLED: "true", HOME: folder.path };
    const { code, error } = await run("relayer/main.ts", ["run"], {
      ...settings,
      ...kms,
      ...aws,
      CREMA_RELAYER_KEY: "",
    });
    expect([code, error]).toEqual([1, expect.stringMatching(/^KMS GetPublicKey: CredentialsProviderError: .*\n$/)]);
  });

  it("relayer: a signer or an L1 that cannot serve another chain is a warning", async () => {
    const answers: Readonly<Record<string, unknown>> = {
      eth_chainId: "0x1",
      eth_blockNumber: "0x200",
      eth_accounts: [ADDRESS],
    };
    const server = createHttpServer((request, response) => {
      void json(request).then((body) => {
        const { id, method } = body as { id: unknown; method: string };
        const error = { code: -32602, message: "distance to target block exceeds maximum proof window" };
        response.end(
          JSON.stringify({ jsonrpc: "2.0", id, ...(method in answers ? { result: answers[method] } : { error }) }),
        );
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const url = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
    const addressBook = file(
      "other.json",
      JSON.stringify({
        chainId: 10,
        deployedAtBlock: 0,
        l1Block: ADDRESS,
        lightClient: ADDRESS,
        confirmationVerifier: ADDRESS,
        swaps: ADDRESS,
      }),
    );
    const { code, error } = await run("relayer/main.ts", ["config", "check"], {
      ...settings,
      CREMA_L1_URLS: url,
      CREMA_RELAYER_KEY: "",
      CREMA_WEB3SIGNER_URL: url,
      CREMA_SIGNER_ADDRESS: ADDRESS,
      CREMA_REMOTE_CLIENTS: JSON.stringify([{ addressBook, urls: url }]),
    });
    server.close();
    expect([code, error]).toEqual([
      0,
      expect.stringMatching(/no web3signerUrl.*\n.*chain 1, not 10.*\n.*--rpc.eth-proof-window/),
    ]);
  });

  it("relayer: unquoted hexadecimal in a YAML file is read verbatim", async () => {
    const env = { ...settings, CREMA_RELAYER_KEY: "" };
    const config = file("relayer.yaml", `key: ${KEY}\nsignerAddress: ${ADDRESS}\n`);
    expect(await run("relayer/main.ts", ["config", "check", "--config", config], env)).toEqual({ code: 0, error: "" });
  });

  it.each([
    ["an option that does not exist", ["--redis"], "unknown option"],
    ["settings that are missing", [], "dataDir is missing"],
  ])("validator: %s", async (_what, options, message) => {
    const { code, error } = await run("src/cli/main.ts", ["run", ...options]);
    expect([code, error]).toEqual([EXIT_CONFIG, expect.stringContaining(message)]);
  });

  it.each(["crema-relayer", "crema-signer", "crema-validator"])(
    "%s.service does not restart on that exit code",
    (unit) => {
      const text = readFileSync(join(ROOT, `ops/systemd/${unit}.service`), "utf8");
      expect(text).toContain(`\nRestartPreventExitStatus=${String(EXIT_CONFIG)}\n`);
    },
  );
});
