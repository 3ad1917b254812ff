import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { describeStatus } from "../../relayer/describeStatus.ts";
import { until } from "../support/until.ts";
import { createWorld, RELAYER_KEY, type World } from "./support/world.ts";
import type { RelayerProcess } from "./support/relayerProcess.ts";

const MAIN = fileURLToPath(new URL("../../relayer/main.ts", import.meta.url));

describe("operation of a running relayer", () => {
  let world: World;
  let relayer: RelayerProcess;
  let http: string;
  beforeAll(async () => {
    world = await createWorld();
    world.chain.grow(3);
    relayer = world.start({
      env: {
        CREMA_L1_SNAPSHOT: "none.snapshot",
        CREMA_DASHBOARD: "true",
        CREMA_HTTP_URL: "https://ops.example/crema/",
      },
      npm: true,
    });
    http = await relayer.url();
    await world.untilPosted(3n);
  });
  afterAll(async () => {
    await relayer.stop();
    await world.close();
  });

  /** One command with the settings of the running relayer. */
  async function command(args: readonly string[], url = "", key = RELAYER_KEY): Promise<{ readonly out: string }> {
    const env = {
      PATH: process.env["PATH"] ?? "",
      CREMA_L1_URLS: world.anvil.url,
      CREMA_NODE_URLS: world.node.url,
      CREMA_ADDRESS_BOOK: join(world.dataDir, "addresses.json"),
      CREMA_DATA_DIR: world.dataDir,
      CREMA_RELAYER_KEY: key,
      CREMA_HTTP_URL: url,
      CREMA_HTTP_PORT: new URL(http).port,
    };
    const child = spawn(process.execPath, [MAIN, ...args], { env, stdio: ["ignore", "pipe", "inherit"] });
    let out = "";
    child.stdout.on("data", (chunk: Buffer) => (out += chunk.toString("utf8")));
    await new Promise((resolve) => child.once("close", resolve));
    return { out };
  }

  it("health, readiness and metrics", async () => {
    expect((await fetch(`${http}/healthz`)).status).toBe(200);
    await until("ready and active", async () => (await (await fetch(`${http}/readyz`)).text()).includes('"active"'));
    const metrics = async (): Promise<string> => (await fetch(`${http}/metrics`)).text();
    await until("the metrics show height 3", async () => (await metrics()).includes("crema_relayer_l1_height 3"));
    expect(await metrics()).toContain('crema_relayer_signed_total{purpose="send"} 1');
    expect(await metrics()).toMatch(/^crema_relayer_pending_transactions (\d)$[^]*^crema_relayer_nonce_gap \1$/m);
    expect(await relayer.line("ready")).toMatchObject({ http });
  });

  it("tries the snapshot in l1Snapshot, and carries on without it if L1 has all events", () => {
    expect(relayer.lines).toContainEqual(expect.objectContaining({ file: "none.snapshot" }));
  });

  it("retry and drain need the token, and no secret is in the log", async () => {
    expect((await fetch(`${http}/admin/drain`, { method: "POST" })).status).toBe(401);
    const wrong = { authorization: "Bearer wrong" };
    expect((await fetch(`${http}/admin/retry`, { method: "POST", headers: wrong })).status).toBe(401);
    const token = readFileSync(join(world.dataDir, "admin.token"), "utf8").trim();
    const log = JSON.stringify(relayer.lines);
    expect(log).not.toContain(token);
    expect(log).not.toContain(RELAYER_KEY.slice(2));
  });

  it("status, drain and retry as commands", async () => {
    const status = await command(["status"]);
    expect(JSON.parse(status.out)).toMatchObject({
      address: world.relayerAddress,
      ready: true,
      problems: [],
      role: "active",
      l1: { height: "3" },
    });
    expect(JSON.parse((await command(["drain"])).out)).toEqual({ draining: true });
    world.chain.grow(2);
    await relayer.untilDrained();
    expect(await world.l1Height()).toBe(3n);
    expect(JSON.parse((await command(["drain", "--off"])).out)).toEqual({ draining: false });
    await world.untilPosted(5n);
    expect(JSON.parse((await command(["retry"])).out)).toEqual({ retried: 0 });
  });

  it("behind a proxy with a path prefix, commands and the dashboard's links keep the prefix", async () => {
    expect(JSON.parse((await command(["retry"], `${http}/crema`)).out)).toEqual({ retried: 0 });
    expect(JSON.parse((await command(["retry"], `${http}/other`)).out)).toMatchObject({ statusCode: 404 });
    const headers = { authorization: `Bearer ${readFileSync(join(world.dataDir, "admin.token"), "utf8").trim()}` };
    for (const path of ["/dashboard/", "/crema/dashboard/"]) {
      expect(await (await fetch(`${http}${path}`, { headers })).text()).toContain('<base href="/crema/dashboard/"');
    }
    expect((await fetch(`${http}/crema/dashboard/api/queues`, { headers })).status).toBe(200);
    expect((await fetch(`${http}/crema/dashboard/api/queues`)).status).toBe(401);
    expect((await fetch(`${http}/crema/admin/retry`, { method: "POST" })).status).toBe(401);
  });

  it("a dry run says what would be sent, and sends nothing", async () => {
    await command(["drain"]);
    world.chain.grow(2);
    const nonce = await world.nonce();
    const { out } = await command(["run", "--dry-run"]);
    expect(JSON.parse(out)).toMatchObject({
      calls: expect.arrayContaining([{ call: `advance-${String(world.chain.height)}`, l1: "accepts" }]) as unknown,
    });
    expect(await world.nonce()).toBe(nonce);
    await command(["drain", "--off"]);
  });

  it("a dry run does not say that L1 accepts the calls of an account without ether", async () => {
    await command(["drain"]);
    world.chain.grow(2);
    const { out } = await command(["run", "--dry-run"], "", `0x${"42".repeat(32)}`);
    expect(out).toContain('"l1": "unfunded: the account cannot pay the fee"');
    expect(out).not.toContain('"accepts"');
    await command(["drain", "--off"]);
  });

  it("the status can be put into words", async () => {
    const { out } = await command(["status", "--json"]);
    expect(describeStatus(JSON.parse(out))).toMatch(
      /^The relayer is .*\n\nOn L1, it is active\.\n {2}posted block {2}\d+/s,
    );
  });

  it("SIGTERM to npm shuts the relayer down cleanly", async () => {
    expect(await relayer.stop()).toBe(0);
    expect(relayer.lines.at(-1)).toMatchObject({ msg: "stopped" });
    await expect(fetch(`${http}/healthz`)).rejects.toThrow("fetch failed");
  });
});
