import { randomBytes } from "node:crypto";

import type { FastifyInstance } from "fastify";

import { listen } from "../../base/http/listen.ts";
import { pageOf, type Page } from "../../base/http/page.ts";
import { createServer } from "../../base/http/server.ts";
import { pageMessage } from "../../protocol/api/walletMessages.ts";
import type { WalletSession } from "./session.ts";

const HOST = "127.0.0.1";
const TOKEN_BYTES = 16;
const PAGES_MAX = 16;
const REQUESTS_MAX = 10_000;
const BODY_BYTES_MAX = 32_768;
/** How long a disconnected page waits before reconnecting. */
const RETRY_MS = 1_000;

const FORBIDDEN = "This page is served by a command on your computer. Open the URL that the command printed.";

export interface PageServer {
  readonly port: number;
  readonly url: string;
  /** A single-use URL for the browser's command line, which other users of this machine can read. */
  readonly singleUseUrl: string;
  close(): void;
}

/** Serves a session's page to local browsers that know its secret URL. Other websites cannot use it. */
export async function servePage(session: WalletSession, page: Page): Promise<PageServer> {
  const app = createServer({ exposure: "local", bodyBytesMax: BODY_BYTES_MAX });
  const [token, singleUseToken] = [randomBytes(TOKEN_BYTES).toString("hex"), randomBytes(TOKEN_BYTES).toString("hex")];
  let origin = "";
  app.addHook("onRequest", ({ headers }, reply, done) => {
    void reply.header("connection", "close");
    // A different host indicates DNS rebinding, and a different origin indicates a cross-site request.
    if (`http://${headers.host ?? ""}` === origin && (headers.origin ?? origin) === origin) done();
    else void reply.code(403).send(FORBIDDEN);
  });
  app.setNotFoundHandler((_request, reply) => reply.code(404).send(FORBIDDEN));

  let isOpened = false;
  app.get(`/${singleUseToken}`, (_request, reply) => {
    if (isOpened) return reply.code(403).send(FORBIDDEN);
    isOpened = true;
    return reply.redirect(`/${token}`, 303);
  });
  await app.register(
    (routes, _options, done) => {
      addRoutes(routes, session, page);
      done();
    },
    { prefix: `/${token}` },
  );
  origin = await listen(app, { what: "the wallet page", host: HOST, port: 0, settings: "--wallet" });
  return {
    port: Number(new URL(origin).port),
    url: `${origin}/${token}`,
    singleUseUrl: `${origin}/${singleUseToken}`,
    close: () => void app.close(),
  };
}

function addRoutes(app: FastifyInstance, session: WalletSession, page: Page): void {
  let requests = 0;
  app.addHook("onRequest", (_request, reply, done) => {
    requests += 1;
    if (requests <= REQUESTS_MAX) done();
    else void reply.code(429).send("Too many requests. Run the command again.");
  });
  app.get("/", (request, reply) => {
    const { headers, body, isCurrent } = pageOf(page, request.headers, undefined);
    return isCurrent ? reply.code(304).headers(headers).send() : reply.headers(headers).send(body);
  });
  app.get("/view", (_request, reply) => {
    if (session.pages >= PAGES_MAX) return reply.code(429).send("This page is open in too many tabs.");
    reply.hijack();
    const { raw } = reply;
    raw.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store", connection: "close" });
    raw.write(`retry: ${String(RETRY_MS)}\n`);
    const leave = session.show((view) => {
      raw.write(`data: ${JSON.stringify(view)}\n\n`);
      if (view.isOver) raw.end();
    });
    raw.once("close", leave);
    return reply;
  });
  app.post("/messages", (request, reply) => {
    const message = pageMessage.safeParse(request.body);
    if (!message.success) return reply.code(400).send(message.error.message);
    if (session.receive(message.data)) return reply.code(204).send();
    return reply.code(410).send("The command is no longer waiting for this request.");
  });
}
