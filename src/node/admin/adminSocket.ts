import { once } from "node:events";
import { chmod, rm } from "node:fs/promises";
import type { Server } from "node:http";

import type { FastifyInstance, FastifyReply } from "fastify";
import * as z from "zod";

import { toJson } from "../../base/codec/json.ts";
import { createServer } from "../../base/http/server.ts";
import { codeOf } from "../../base/runtime/errors.ts";
import type { ResumeRefusal, ResumeRequest } from "../../protocol/api/resume.ts";
import type { UpgradeRefusal } from "../../protocol/api/upgrades.ts";
import {
  AdminError,
  adminSocketPath,
  HEALTH_PATH,
  MEMBERS_PATH,
  RESUME_PATH,
  resumeRequestBody,
  RETIREMENT_PATH,
  retirementAnswerBody,
  retirementRequestBody,
  upgradeRequestBody,
  UPGRADES_PATH,
  upgradesBody,
  WARNINGS_PATH,
  type HealthAtHeight,
  type Members,
  type RetirementAnswer,
  type RetirementRequest,
  type UpgradeReport,
  type UpgradeRequest,
} from "./adminMessages.ts";

/** The maximum size of a request body. */
export const ADMIN_BODY_BYTES_MAX = 4_096;
/** The longest socket path that all platforms support. */
const SOCKET_PATH_BYTES_MAX = 103;

/** What an operator can ask a running node to do. */
export interface AdminCommands {
  signResume(request: ResumeRequest): Promise<ResumeRefusal | undefined>;
  health(): HealthAtHeight;
  /** Failures that do not keep the node from being ready. */
  warnings?(): readonly string[];
  members(): Members;
  readonly upgrades?: UpgradeCommands;
  readonly signRetirement?: (request: RetirementRequest) => Promise<RetirementAnswer>;
}

export interface UpgradeCommands {
  report(): UpgradeReport;
  sign(request: UpgradeRequest): Promise<UpgradeRefusal | undefined>;
}

/** RESUME-9: operators control their node through a socket in its directory, which only the node's own user can open. */
export async function openAdminSocket(dataDir: string, commands: AdminCommands): Promise<{ close(): Promise<void> }> {
  const path = adminSocketPath(dataDir);
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) throw new AdminError(`the socket path is too long: ${path}`);
  await rm(path, { force: true });
  const app = createServer({ exposure: "local", bodyBytesMax: ADMIN_BODY_BYTES_MAX });
  addCommands(app, commands);
  // Fastify closes the connections only of a server that it has started itself.
  app.addHook("preClose", (done) => {
    app.server.closeAllConnections();
    done();
  });
  await app.ready();
  await listenPrivately(app.server, path);
  await chmod(path, 0o600);
  return { close: () => app.close() };
}

/**
 * The umask gives the socket its final permissions at creation, so other users never get a chance to connect. Fastify's own
 * `listen` binds later, so the umask would apply to other files in the meantime.
 */
async function listenPrivately(server: Server, path: string): Promise<void> {
  const before = process.umask(0o177);
  try {
    server.listen(path);
  } finally {
    process.umask(before);
  }
  await once(server, "listening");
}

function addCommands(app: FastifyInstance, commands: AdminCommands): void {
  // Commands send JSON without naming its type.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", { parseAs: "string" }, (_request, body, done) => {
    done(null, body);
  });
  app.setNotFoundHandler((_request, reply) => send(reply, 404, {}));
  // No command has a body that large.
  app.setErrorHandler((error, _request, reply) =>
    codeOf(error) === "FST_ERR_CTP_BODY_TOO_LARGE" ? send(reply, 404, {}) : reply.code(500).send(),
  );

  app.get(HEALTH_PATH, (_request, reply) => send(reply, 200, commands.health()));
  app.get(WARNINGS_PATH, (_request, reply) => send(reply, 200, commands.warnings?.() ?? []));
  app.get(MEMBERS_PATH, (_request, reply) => send(reply, 200, commands.members()));
  app.post(RESUME_PATH, async ({ body }, reply) => {
    const request = resumeRequestBody.safeParse(parse(String(body)));
    if (!request.success) return send(reply, 400, { reason: z.prettifyError(request.error) });
    return send(reply, 200, { refusal: (await commands.signResume(request.data)) ?? null });
  });
  if (commands.upgrades !== undefined) addUpgrades(app, commands.upgrades);
  const { signRetirement } = commands;
  if (signRetirement === undefined) return;
  app.post(RETIREMENT_PATH, async ({ body }, reply) => {
    const request = retirementRequestBody.safeParse(parse(String(body)));
    if (!request.success) return send(reply, 400, { reason: z.prettifyError(request.error) });
    return send(reply, 200, z.encode(retirementAnswerBody, await signRetirement(request.data)));
  });
}

function addUpgrades(app: FastifyInstance, upgrades: UpgradeCommands): void {
  app.get(UPGRADES_PATH, (_request, reply) => send(reply, 200, z.encode(upgradesBody, upgrades.report())));
  app.post(UPGRADES_PATH, async ({ body }, reply) => {
    const request = upgradeRequestBody.safeParse(parse(String(body)));
    if (!request.success) return send(reply, 400, { reason: z.prettifyError(request.error) });
    return send(reply, 200, { refusal: (await upgrades.sign(request.data)) ?? null });
  });
}

function send(reply: FastifyReply, status: number, body: object): FastifyReply {
  return reply.code(status).type("application/json").send(toJson(body));
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
