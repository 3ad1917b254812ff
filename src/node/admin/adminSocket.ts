import { chmod, rm } from "node:fs/promises";
import { createServer, request as httpRequest, type IncomingMessage, type Server } from "node:http";
import { join } from "node:path";

import * as z from "zod";

import { DUTIES } from "../../api/health.ts";
import type { ResumeRefusal, ResumeRequest } from "../../api/resume.ts";
import * as Scalar from "../../api/scalars.ts";

/** The maximum size of a request body. */
export const ADMIN_BODY_BYTES_MAX = 4_096;
/** How long a command waits for the node. */
const ADMIN_TIMEOUT_MS = 30_000;
/** The longest socket path that all platforms support. */
const SOCKET_PATH_BYTES_MAX = 103;
const RESUME_PATH = "/resume";
const HEALTH_PATH = "/health";
/** A route of its own, because older commands reject unknown fields in the health. */
const WARNINGS_PATH = "/warnings";
const MEMBERS_PATH = "/members";
/** Enough for the addresses of three committees. */
const ANSWER_BYTES_MAX = 256 * 1024;

const requestBody = z.strictObject({ epoch: Scalar.epoch, block: Scalar.hash, committee: Scalar.committeeId });
const answerBody = z.object({ refusal: z.record(z.string(), z.json()).nullable() });
const healthBody = z.object({
  height: Scalar.height,
  duty: z.enum(DUTIES),
  validator: Scalar.validatorId.exactOptional(),
  isVoting: z.boolean(),
  problems: z
    .array(z.object({ code: z.string(), message: z.string(), remedy: z.string(), isLasting: z.boolean() }))
    .readonly(),
});

const membersBody = z.array(z.object({ address: z.string().nullable(), connected: z.boolean() }));

/** The addresses of the other members, from L1. */
export type Members = z.output<typeof membersBody>;

/** The health of a node, and the height of its newest final block. */
export type HealthAtHeight = z.output<typeof healthBody>;

/** What an operator can ask a running node to do. */
export interface AdminCommands {
  signResume(request: ResumeRequest): Promise<ResumeRefusal | undefined>;
  health(): HealthAtHeight;
  /** Failures that do not keep the node from being ready. */
  warnings?(): readonly string[];
  members(): Members;
}

/** The node is unreachable or rejected the request. */
export class AdminError extends Error {
  override readonly name = "AdminError";
}

export function adminSocketPath(dataDir: string): string {
  return join(dataDir, "admin.sock");
}

/** RESUME-9: operators control their node through a socket in its directory, which only the node's own user can open. */
export async function openAdminSocket(dataDir: string, commands: AdminCommands): Promise<{ close(): Promise<void> }> {
  const path = adminSocketPath(dataDir);
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) throw new AdminError(`the socket path is too long: ${path}`);
  await rm(path, { force: true });
  const server = createServer({ requestTimeout: ADMIN_TIMEOUT_MS }, (request, response) => {
    answer(request, commands).then(
      ({ status, body }) => response.writeHead(status, { "content-type": "application/json" }).end(body),
      () => response.writeHead(500).end(),
    );
  });
  await listen(server, path);
  await chmod(path, 0o600);
  return {
    close: () =>
      new Promise((resolve) => {
        server.close(() => {
          resolve();
        });
        server.closeAllConnections();
      }),
  };
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    // The umask gives the socket its final permissions at creation, so other users never get a chance to connect.
    const before = process.umask(0o177);
    server.listen(path, resolve);
    process.umask(before);
  });
}

async function answer(
  request: IncomingMessage,
  commands: AdminCommands,
): Promise<{ readonly status: number; readonly body: string }> {
  const text = await read(request);
  if (request.method === "GET" && request.url === HEALTH_PATH) {
    return { status: 200, body: toText(commands.health()) };
  }
  if (request.method === "GET" && request.url === WARNINGS_PATH) {
    return { status: 200, body: JSON.stringify(commands.warnings?.() ?? []) };
  }
  if (request.method === "GET" && request.url === MEMBERS_PATH) {
    return { status: 200, body: JSON.stringify(commands.members()) };
  }
  if (request.method !== "POST" || request.url !== RESUME_PATH || text === undefined)
    return { status: 404, body: "{}" };
  const parsed = requestBody.safeParse(parse(text));
  if (!parsed.success) return { status: 400, body: JSON.stringify({ reason: z.prettifyError(parsed.error) }) };
  const refusal = (await commands.signResume(parsed.data)) ?? null;
  return { status: 200, body: toText({ refusal }) };
}

function toText(answer: object): string {
  return JSON.stringify(answer, (_, value: unknown) => (typeof value === "bigint" ? value.toString() : value));
}

/** Reads the body, or returns undefined if it exceeds `bytesMax`. */
async function read(message: IncomingMessage, bytesMax = ADMIN_BODY_BYTES_MAX): Promise<string | undefined> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of message) {
    if (!(part instanceof Uint8Array)) continue;
    bytes += part.length;
    if (bytes > bytesMax) return undefined;
    parts.push(part);
  }
  return Buffer.concat(parts).toString("utf8");
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Asks the node that uses `dataDir` to sign a resume. Resolves to null on success, or else to the refusal. */
export async function requestResumeSignature(
  dataDir: string,
  request: z.input<typeof requestBody>,
): Promise<Readonly<Record<string, unknown>> | null> {
  return answerBody.parse(await ask(dataDir, "POST", RESUME_PATH, JSON.stringify(request))).refusal;
}

export async function requestHealth(dataDir: string): Promise<HealthAtHeight> {
  return healthBody.parse(await ask(dataDir, "GET", HEALTH_PATH, ""));
}

export async function requestWarnings(dataDir: string): Promise<readonly string[]> {
  // A node from before an upgrade does not have the route.
  return z.array(z.string()).parse(await ask(dataDir, "GET", WARNINGS_PATH, "", []));
}

export async function askForMembers(dataDir: string): Promise<Members> {
  return membersBody.parse(await ask(dataDir, "GET", MEMBERS_PATH, ""));
}

async function ask(dataDir: string, method: string, path: string, body: string, ifUnknown?: unknown): Promise<unknown> {
  const socketPath = adminSocketPath(dataDir);
  const message = await new Promise<IncomingMessage>((resolve, reject) => {
    const asked = httpRequest({ socketPath, path, method, timeout: ADMIN_TIMEOUT_MS }, resolve);
    asked.once("error", (error) => {
      const remedy = "start the node and wait 30 seconds, or pass the data directory of a running node";
      reject(new AdminError(`cannot reach a node at ${socketPath} (${error.message}): ${remedy}`));
    });
    // Node.js reports the timeout but does not abort the request.
    asked.once("timeout", () => asked.destroy(new Error("timed out")));
    asked.end(body);
  });
  const text = (await read(message, ANSWER_BYTES_MAX)) ?? "";
  if (message.statusCode === 404 && ifUnknown !== undefined) return ifUnknown;
  if (message.statusCode !== 200) throw new AdminError(`the node refused the request: ${text}`);
  return JSON.parse(text);
}
