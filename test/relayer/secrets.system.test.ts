import { spawn, type ChildProcess } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { encryptKeystoreJsonSync, Wallet } from "ethers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { temporaryFolder } from "../support/temporaryFolder.ts";
import { provideDatabase } from "./support/backends.ts";

const HERE = `0x${"11".repeat(20)}`;
const BOOK = {
  chainId: 31337,
  token: HERE,
  stakeTable: HERE,
  lightClient: HERE,
  slasher: HERE,
  confirmationVerifier: HERE,
  outages: HERE,
  leases: HERE,
  swaps: HERE,
  deployedAtBlock: 0,
  genesisHash: `0x${"44".repeat(32)}`,
};
const MAIN = fileURLToPath(new URL("../../relayer/main.ts", import.meta.url));
/** Each secret appears in exactly one place in the configuration. */
const SECRETS = {
  key: "a1".repeat(32),
  redis: "redis-password-b2",
  l1: "l1-api-key-c3",
  signer: "signer-path-d4",
  password: "keystore-password-e5",
  dashboard: "dashboard-password-f6",
  admin: "admin-token-a7-long-enough",
  aws: "aws-secret-key-b8",
} as const;

describe("OPS-5: no secret is printed, however a command exits", () => {
  const folder = temporaryFolder();
  const children: ChildProcess[] = [];
  let l1: Server;
  let l1Url: string;
  beforeAll(async () => {
    // An L1 that rejects every request, as some providers do.
    l1 = createServer((_request, response) => response.writeHead(401).end('{"error":"no such project"}'));
    await new Promise<void>((resolve) => l1.listen(0, "127.0.0.1", resolve));
    const address = l1.address();
    if (address === null || typeof address === "string") throw new Error("no port");
    l1Url = `http://127.0.0.1:${String(address.port)}/v3/${SECRETS.l1}`;
  });
  afterAll(() => {
    for (const child of children) child.kill("SIGKILL");
    l1.close();
    folder.remove();
  });

  function file(name: string, text: string): string {
    const path = join(folder.path, name);
    // Written once: other commands are reading it.
    if (!existsSync(path)) writeFileSync(path, `${text}\n`, { mode: 0o600 });
    return path;
  }

  /** Runs a command until it exits, or has printed every text of `until`. Returns all of its output. */
  async function run(
    args: readonly string[],
    over: Readonly<Record<string, string>>,
    until: readonly string[] = [],
  ): Promise<string> {
    const env = {
      PATH: "/nonexistent",
      CREMA_L1_URLS: l1Url,
      CREMA_NODE_URLS: l1Url,
      CREMA_ADDRESS_BOOK: file("addresses.json", JSON.stringify(BOOK)),
      CREMA_DATA_DIR: join(folder.path, "data"),
      CREMA_ADMIN_TOKEN_FILE: file("admin", SECRETS.admin),
      CREMA_DASHBOARD: "true",
      CREMA_DASHBOARD_PASSWORD_FILE: file("dashboard", SECRETS.dashboard),
      CREMA_HTTP_PORT: "0",
      CREMA_LOG_LEVEL: "debug",
      CREMA_RELAYER_KEY: `0x${SECRETS.key}`,
      CREMA_POLL_MS: "50",
      AWS_EC2_METADATA_DISABLED: "true",
      AWS_ACCESS_KEY_ID: "AKIDEXAMPLE",
      AWS_SECRET_ACCESS_KEY: SECRETS.aws,
      ...over,
    };
    const child = spawn(process.execPath, [MAIN, ...args], { env, stdio: ["ignore", "pipe", "pipe"] });
    children.push(child);
    let output = "";
    const isDone = (): boolean => until.length > 0 && until.every((text) => output.includes(text));
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        output += chunk.toString();
        if (isDone() && !child.killed) child.kill("SIGTERM");
      });
    }
    await new Promise((resolve) => child.once("close", resolve));
    return output;
  }

  /** A keystore that is quick to decrypt. Its strength is not under test. */
  function weakKeystore(): string {
    const { address, privateKey } = new Wallet(`0x${SECRETS.key}`);
    return encryptKeystoreJsonSync({ address, privateKey }, "right", { scrypt: { N: 2 } });
  }

  const none = { CREMA_RELAYER_KEY: "" };
  const cases: readonly (readonly [string, readonly string[], () => Readonly<Record<string, string>>, RegExp])[] = [
    ["the effective settings", ["config", "print"], () => ({ REDIS_URL: `redis://:${SECRETS.redis}@x` }), /hidden/],
    ["invalid settings", ["config", "check"], () => ({ REDIS_URL: `http://:${SECRETS.redis}@x` }), /redisUrl/],
    ["an invalid key", ["run"], () => ({ CREMA_RELAYER_KEY: `0y${SECRETS.key}` }), /CREMA_RELAYER_KEY/],
    [
      "an unreachable Redis",
      ["run"],
      () => ({ CREMA_QUEUE: "redis", REDIS_URL: `redis://user:${SECRETS.redis}@127.0.0.1:1` }),
      /Redis is not responding/,
    ],
    [
      "a keystore with the wrong password",
      ["run"],
      () => ({
        ...none,
        CREMA_RELAYER_KEYSTORE: file("k.json", weakKeystore()),
        CREMA_RELAYER_KEYSTORE_PASSWORD_FILE: file("password", SECRETS.password),
      }),
      /wrong password/,
    ],
    [
      "an unreachable KMS",
      ["run"],
      () => ({ ...none, CREMA_KMS_KEY_ID: "alias/x", CREMA_KMS_REGION: "eu-central-1", CREMA_KMS_ENDPOINT: l1Url }),
      /KMS GetPublicKey/,
    ],
    ["a dry run against an L1 that refuses", ["run", "--dry-run"], () => ({}), /127\.0\.0\.1/],
  ];

  it.concurrent.each(cases)("%s", async (_title, args, over, said) => {
    const output = await run(args, over());
    expect(output).toMatch(said);
    for (const secret of Object.values(SECRETS)) expect(output).not.toContain(secret);
  });

  it.concurrent("a running relayer whose L1 rejects requests and whose signer is down", async () => {
    const over = {
      ...none,
      CREMA_QUEUE: "pglite",
      CREMA_WEB3SIGNER_URL: `http://127.0.0.1:1/${SECRETS.signer}`,
      CREMA_SIGNER_ADDRESS: `0x${"55".repeat(20)}`,
    };
    await provideDatabase(join(folder.path, "data"));
    // Each of these lines quotes an error, which is where a secret would leak.
    const output = await run(["run"], over, ['"msg":"not ready"', "cannot read the key's pending transactions"]);
    expect(output).toMatch(/"problems":.*no L1 endpoint answered.*"msg":"not ready"/);
    expect(output).not.toContain('"msg":"ready"');
    for (const secret of Object.values(SECRETS)) expect(output).not.toContain(secret);
  });
});
