import fastify, { type FastifyInstance } from "fastify";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { readRelayerConfig } from "../../relayer/config.ts";
import { standalone, toIntent } from "../../relayer/duties/drafts.ts";
import { isAuthorized } from "../../relayer/http/auth.ts";
import { addDashboard, PAGE_JOBS_MAX } from "../../relayer/http/dashboard.ts";
import { openQueue, queueName, type IntentQueue } from "../../relayer/queue.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { campaignSize } from "../support/campaignSize.ts";
import { openForTest, presentBackends, type OpenedBackend } from "./support/backends.ts";

const SIGNER = "0x00000000000000000000000000000000000000Aa";
const QUEUE = queueName(SIGNER);
const intent = toIntent(1n, standalone("advance-7", SIGNER, "0x01", "advance"));
const PASSWORD = "correct horse battery staple";
const basic = (password: string): string => `Basic ${Buffer.from(`anyone:${password}`).toString("base64")}`;

const all = presentBackends().filter((kind) => kind !== "private-redis");

describe.each(campaignSize({ short: all.slice(0, 1), full: all }))("the dashboard on %s", (kind) => {
  let opened: OpenedBackend;
  let queue: IntentQueue;
  let app: FastifyInstance;
  beforeAll(async () => {
    opened = await openForTest(kind);
    queue = await openQueue(opened.backend, QUEUE, systemClock, silentLogger);
    app = fastify();
    addDashboard(app, { backend: opened.backend, queues: [QUEUE], password: PASSWORD });
    await app.ready();
  });
  afterAll(async () => {
    await app.close();
    await queue.close();
    await opened.close();
  });

  const get = (url: string, authorization = basic(PASSWORD)) => app.inject({ url, headers: { authorization } });

  it("shows the board and the jobs to a user with the password", async () => {
    const page = await get("/dashboard/");
    expect([page.statusCode, page.headers["x-frame-options"]]).toEqual([200, "DENY"]);
    expect(page.body).toContain("Crema relayer");
    const base = /<base href="([^"]+)"/.exec(page.body)?.[1] ?? "";
    const script = /src="([^"]+\.js)"/.exec(page.body)?.[1] ?? "";
    expect((await get(new URL(script, `http://x${base}`).pathname)).statusCode).toBe(200);

    await queue.put(intent);
    const answer = await get(`/dashboard/api/queues?activeQueue=${QUEUE}&status=waiting`, `Bearer ${PASSWORD}`);
    expect(answer.statusCode).toBe(200);
    const shown: unknown = answer.json();
    expect(shown).toMatchObject({
      queues: [{ name: QUEUE, readOnlyMode: true, counts: { waiting: 1 }, jobs: [{ id: intent.id, name: "advance" }] }],
    });
  });

  it("shows nothing without the password", async () => {
    const paths = ["/dashboard", "/dashboard/", "/dashboard/api/queues", "/dashboard/static/js/x.js"];
    for (const path of paths) {
      for (const header of ["", basic("wrong"), basic(""), "Bearer", `Bearer ${PASSWORD}x`, "Basic !!"]) {
        const answer = await get(path, header);
        expect([path, answer.statusCode]).toEqual([path, 401]);
        expect(answer.headers["www-authenticate"]).toContain("Basic");
        expect(answer.body).toBe('{"error":"the dashboard password is required"}');
      }
    }
  });

  it("changes nothing", async () => {
    await queue.put(intent);
    const before = await queue.counts();
    for (const action of [
      "empty",
      "pause",
      "retry/failed",
      "clean/wait",
      "obliterate",
      "add",
      `${intent.id}/promote`,
    ]) {
      const url = `/dashboard/api/queues/${QUEUE}/${action}`;
      const answer = await app.inject({ method: "PUT", url, headers: { authorization: basic(PASSWORD) } });
      expect([action, answer.statusCode >= 400]).toEqual([action, true]);
      const posted = await app.inject({ method: "POST", url, headers: { authorization: basic(PASSWORD) } });
      expect([action, posted.statusCode >= 400]).toEqual([action, true]);
    }
    expect(await queue.counts()).toEqual(before);
  });

  it("limits the number of jobs per page", async () => {
    const page = (jobs: number) => get(`/dashboard/api/queues?activeQueue=${QUEUE}&jobsPerPage=${String(jobs)}`);
    expect((await page(PAGE_JOBS_MAX)).statusCode).toBe(200);
    expect((await page(PAGE_JOBS_MAX + 1)).statusCode).toBe(400);
    expect((await page(-1)).statusCode).toBe(400);
  });
});

describe("access to the dashboard", () => {
  it.each([
    ["the password as Bearer", `Bearer ${PASSWORD}`, true],
    ["a lower-case scheme", `bearer ${PASSWORD}`, true],
    ["the password as Basic", basic(PASSWORD), true],
    ["another scheme", `Digest ${PASSWORD}`, false],
    ["nothing", undefined, false],
    ["a scheme alone", "Basic", false],
    ["Basic without a user", `Basic ${Buffer.from(PASSWORD).toString("base64")}`, false],
    ["an oversized header", `Bearer ${"x".repeat(2000)}`, false],
  ])("%s", (_title, header, expected) => {
    expect(isAuthorized(header, PASSWORD)).toBe(expected);
  });

  const ENV = {
    CREMA_L1_URLS: "http://127.0.0.1:8545",
    CREMA_NODE_URLS: "http://127.0.0.1:8080",
    CREMA_ADDRESS_BOOK: "book.json",
    CREMA_RELAYER_KEY_FILE: "key",
    CREMA_DASHBOARD: "true",
  };
  it.each([
    ["127.0.0.1", "", true],
    ["::1", "", true],
    ["localhost", "", true],
    ["0.0.0.0", "", false],
    ["::", "", false],
    ["192.0.2.1", "", false],
    ["127.example.org", "", false],
    ["0.0.0.0", "password", true],
  ])("a dashboard on %s with password file %j: %s", (host, file, isTaken) => {
    const env = { ...ENV, CREMA_HTTP_HOST: host, CREMA_DASHBOARD_PASSWORD_FILE: file };
    const read = (): unknown => readRelayerConfig({ flags: {}, env });
    if (isTaken) expect(read).not.toThrow();
    else expect(read).toThrow("needs dashboardPasswordFile");
  });
});
