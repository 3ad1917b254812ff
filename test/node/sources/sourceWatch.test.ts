import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";

import { describe, expect, it, onTestFinished } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { silentLogger, type LogFields } from "../../../src/base/runtime/logger.ts";
import { encodeAnswer } from "../../../src/node/chain/question.ts";
import { SourceWatch } from "../../../src/node/sources/sourceWatch.ts";
import { config } from "../../support/chain.ts";
import { manualClock } from "../../support/manualClock.ts";
import { runCommand } from "../../support/runCommand.ts";

const never = new AbortController().signal;

async function serving(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
}

/** A proxy that publishes a gateway under `/crema/`, for those who know the key. */
function proxy(genesisHash: string = ZERO_HASH): RequestListener {
  return ({ url }, response) => {
    if (url === "/crema/v1/status?key=secret") response.end(JSON.stringify({ genesisHash, height: "7" }));
    else if (url === "/crema/v1/questions?key=secret") response.end(encodeAnswer({ kind: "nothing" }));
    else response.writeHead(404).end("no");
  };
}

function watching(...urls: string[]) {
  const clock = manualClock(Date.now());
  const logged: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields?: LogFields) => void logged.push(fields) };
  const watch = new SourceWatch({ urls, genesis: ZERO_HASH, limits: config.limits, clock, logger });
  onTestFinished(() => watch.close());
  const ask = () => Promise.all(watch.sources.map((source) => source.ask({ kind: "newest" }, never)));
  return { clock, watch, logged, ask };
}

describe("the URL of a gateway may have a path and a query", () => {
  it.each(["/crema?key=secret", "/crema/?key=secret"])("for a node's source: %s", async (rest) => {
    const { watch, ask, logged } = watching((await serving(proxy())) + rest);
    await watch.probe();
    expect(await ask()).toEqual([{ kind: "nothing" }]);
    expect([watch.states()[0]?.fault, logged]).toEqual([undefined, []]);
  });

  it("for `crema status`", async () => {
    const url = await serving(proxy());
    const { stdout } = await runCommand(["status", "--json", "--api-url", `${url}/crema?key=secret`]);
    expect(JSON.parse(stdout)).toMatchObject({ height: "7" });
  });

  it("`crema status` says what answered instead of a node", async () => {
    const status = (url: string) => runCommand(["status", "--api-url", url]);
    await expect(status(await serving(proxy()))).rejects.toThrow("responded with HTTP 404: check the path");
    const page = await serving((_, response) => void response.end("<html>"));
    await expect(status(page)).rejects.toThrow("did not respond with the status of a node");
  });
});

describe("a failing source of blocks is named, with the cause", () => {
  it.each<readonly [string, RequestListener]>([
    ["responds with HTTP 404", (_, response) => void response.writeHead(404).end()],
    ["responds with HTTP 502", (_, response) => void response.writeHead(502).end()],
    ["follows no redirects", (_, response) => void response.writeHead(308, { location: "/new" }).end()],
    ["not a gateway's", (_, response) => void response.end("<html>")],
    ["cannot be reached", ({ socket }) => void socket.destroy()],
    ["serves another network", proxy(`0x${"12".repeat(32)}`)],
  ])("%s", async (fault, listener) => {
    const url = await serving(listener);
    const { watch, ask, logged } = watching(`${url}/crema?key=secret`);
    await watch.probe();
    await ask();
    await ask();
    expect(watch.states()[0]?.fault).toContain(fault);
    expect(logged).toEqual([{ gateway: url, fault: watch.states()[0]?.fault }]);
  });

  it("a gateway that hangs", async () => {
    const { clock, watch } = watching(await serving(() => undefined));
    const probing = watch.probe();
    clock.advance(10_000);
    await probing;
    expect(watch.states()[0]?.fault).toBe("does not respond");
  });

  it("two gateways on one host are told apart", async () => {
    const url = await serving(proxy());
    const { watch, ask } = watching(`${url}/crema?key=secret`, `${url}/other`);
    await ask();
    expect(watch.states().map(({ name, fault }) => [name, fault !== undefined])).toEqual([
      [`${url}#1`, false],
      [`${url}#2`, true],
    ]);
  });
});
