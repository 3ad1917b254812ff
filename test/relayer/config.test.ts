import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { readRelayerConfig, warningsAbout } from "../../relayer/config.ts";
import { temporaryFolder, type TemporaryFolder } from "../support/temporaryFolder.ts";

const REQUIRED = {
  CREMA_L1_URLS: "http://127.0.0.1:8545",
  CREMA_NODE_URLS: "http://127.0.0.1:8080",
  CREMA_ADDRESS_BOOK: "book.json",
  CREMA_RELAYER_KEY_FILE: "key",
};

describe("configuration", () => {
  let folder: TemporaryFolder;
  beforeEach(() => (folder = temporaryFolder()));
  afterEach(() => {
    folder.remove();
  });

  it("OUTAGE-1: warns if checkpoints would be more than six hours apart", () => {
    const warningsAt = (seconds: number) =>
      warningsAbout(
        readRelayerConfig({
          flags: {},
          env: { ...REQUIRED, CREMA_POST_EVERY_SECONDS: String(seconds), CREMA_POST_DEADLINE_SECONDS: "30000" },
        }),
      );
    expect(warningsAt(6 * 3_600)).toEqual([]);
    expect(warningsAt(6 * 3_600 + 1).join()).toContain("can count as an outage");
  });

  it("flags override the environment, then the file, then the defaults", () => {
    const file = join(folder.path, "relayer.yaml");
    writeFileSync(file, "postEveryBlocks: 5\npollMs: 300\ngasMarginPercent: 20\n");
    const env = { ...REQUIRED, CREMA_POST_EVERY_BLOCKS: "6", CREMA_POLL_MS: "400" };
    const config = readRelayerConfig({ flags: { postEveryBlocks: "7" }, env, file });
    expect([config.postEveryBlocks, config.pollMs, config.gasMarginPercent, config.queue]).toEqual([
      7,
      400,
      20,
      "auto",
    ]);
  });

  it("parses gwei amounts exactly", () => {
    const config = readRelayerConfig({
      flags: {},
      env: { ...REQUIRED, CREMA_MIN_TIP_GWEI: "0.000000001", CREMA_FEE_CEILING_GWEI: "2.5" },
    });
    expect([config.minTipGwei, config.feeCeilingGwei]).toEqual([1n, 2_500_000_000n]);
  });

  it("prints gwei amounts in gwei", () => {
    const main = join(import.meta.dirname, "../../relayer/main.ts");
    const env = { ...REQUIRED, CREMA_FEE_CEILING_GWEI: "2.5" };
    const printed = execFileSync(process.execPath, [main, "config", "print"], { env, encoding: "utf8" });
    expect(JSON.parse(printed)).toMatchObject({ feeCeilingGwei: "2.5" });
  });

  it.each([
    ["no key", { CREMA_RELAYER_KEY_FILE: "" }, "exactly one key is needed"],
    ["two keys", { CREMA_RELAYER_KEY: `0x${"11".repeat(32)}` }, "exactly one key is needed"],
    ["no addresses", { CREMA_ADDRESS_BOOK: "" }, "addressBook is missing"],
    ["an urgent ceiling below the normal one", { CREMA_URGENT_FEE_CEILING_GWEI: "1" }, "urgentFeeCeilingGwei"],
    ["a deadline shorter than the posting interval", { CREMA_POST_DEADLINE_SECONDS: "1" }, "postDeadlineSeconds"],
    ["queue redis without an address", { CREMA_QUEUE: "redis" }, "queue redis needs redisUrl"],
    ["a bad address", { CREMA_L1_URLS: "ftp://x" }, "l1Urls"],
    ["nine endpoints", { CREMA_L1_URLS: Array(9).fill("http://x").join(",") }, "at most 8"],
  ])("rejects %s with an explanation", (_title, over, sentence) => {
    expect(() => readRelayerConfig({ flags: {}, env: { ...REQUIRED, ...over } })).toThrow(sentence);
  });

  it("accepts eight endpoints", () => {
    const env = { ...REQUIRED, CREMA_L1_URLS: Array(8).fill("http://x").join(",") };
    expect(readRelayerConfig({ flags: {}, env }).l1Urls).toHaveLength(8);
  });

  it("does not print an invalid secret", () => {
    const env = { ...REQUIRED, REDIS_URL: "http://user:hunter2@x" };
    expect(() => readRelayerConfig({ flags: {}, env })).toThrow(/\(hidden\)/);
    expect(() => readRelayerConfig({ flags: {}, env })).not.toThrow(/hunter2/);
  });

  it("light clients on other chains are a list in the file, each with its own settings", () => {
    const file = join(folder.path, "relayer.yaml");
    const entry = "  - addressBook: base.json\n    urls: [http://a, http://b]\n";
    writeFileSync(file, `remoteClients:\n${entry}${entry}    postEverySeconds: 60\n`);
    const { remoteClients } = readRelayerConfig({ flags: {}, env: REQUIRED, file });
    const first = { addressBook: "base.json", urls: ["http://a", "http://b"], postEverySeconds: 3_600 };
    expect(remoteClients).toMatchObject([first, { ...first, postEverySeconds: 60 }]);
    expect(readRelayerConfig({ flags: {}, env: REQUIRED }).remoteClients).toEqual([]);
  });

  it.each([
    ["an entry without an address", [{ addressBook: "x" }], "in entry 1, urls is missing"],
    ["an unknown setting", [{ addressBook: "x", urls: "http://a", url: "y" }], "url is not a setting"],
    ["too many", Array(33).fill({ addressBook: "x", urls: "http://a" }), "at most 32 entries"],
    ["a text", "x", "expected a list of entries"],
  ])("remoteClients rejects %s", (_title, clients, sentence) => {
    const env = { ...REQUIRED, CREMA_REMOTE_CLIENTS: JSON.stringify(clients) };
    expect(() => readRelayerConfig({ flags: {}, env })).toThrow(sentence);
  });
});
