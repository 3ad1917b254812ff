import { request as httpRequest, type IncomingMessage } from "node:http";

import * as z from "zod";

import {
  AdminError,
  adminSocketPath,
  HEALTH_PATH,
  healthBody,
  MEMBERS_PATH,
  membersBody,
  RESUME_PATH,
  RETIREMENT_PATH,
  retirementAnswerBody,
  retirementRequestBody,
  signingAnswerBody,
  upgradeRequestBody,
  UPGRADES_PATH,
  upgradesBody,
  WARNINGS_PATH,
  type HealthAtHeight,
  type Members,
  type resumeRequestBody,
  type RetirementAnswer,
  type RetirementRequest,
  type UpgradeReport,
  type UpgradeRequest,
} from "./adminMessages.ts";

/** How long a command waits for the node. */
const ADMIN_TIMEOUT_MS = 30_000;
/** Enough for the most rules that a committee can sign. */
const ANSWER_BYTES_MAX = 1024 * 1024;

/** Asks the node that uses `dataDir` to sign a resume. Resolves to null on success, or else to the refusal. */
export async function requestResumeSignature(
  dataDir: string,
  request: z.input<typeof resumeRequestBody>,
): Promise<Readonly<Record<string, unknown>> | null> {
  return signingAnswerBody.parse(await ask(dataDir, "POST", RESUME_PATH, JSON.stringify(request))).refusal;
}

/** Asks the node to sign rules, or only to check them. Resolves to null on success, or else to the refusal. */
export async function requestUpgradeSignature(
  dataDir: string,
  request: UpgradeRequest,
): Promise<Readonly<Record<string, unknown>> | null> {
  const body = JSON.stringify(z.encode(upgradeRequestBody, request));
  return signingAnswerBody.parse(await ask(dataDir, "POST", UPGRADES_PATH, body)).refusal;
}

/** Asks the node to sign that the deployment ends, or only to check that. */
export async function requestRetirementSignature(
  dataDir: string,
  request: RetirementRequest,
): Promise<RetirementAnswer> {
  const body = JSON.stringify(z.encode(retirementRequestBody, request));
  const outdated = {
    kind: "refused",
    reason: "the node runs the first release, which cannot retire: upgrade it first",
  };
  return retirementAnswerBody.parse(await ask(dataDir, "POST", RETIREMENT_PATH, body, outdated));
}

export async function requestUpgrades(dataDir: string): Promise<UpgradeReport> {
  const answer = await ask(dataDir, "GET", UPGRADES_PATH, "", null);
  if (answer === null)
    throw new AdminError("the node runs the first release, which cannot change rules: upgrade it first");
  return upgradesBody.parse(answer);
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

/** `fetch` cannot reach a Unix socket. */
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
  const text = (await read(message)) ?? "";
  if (message.statusCode === 404 && ifUnknown !== undefined) return ifUnknown;
  if (message.statusCode !== 200) throw new AdminError(`the node refused the request: ${text}`);
  return JSON.parse(text);
}

/** Reads the body, or returns undefined if it exceeds the limit. */
async function read(message: IncomingMessage): Promise<string | undefined> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of message) {
    if (!(part instanceof Uint8Array)) continue;
    bytes += part.length;
    if (bytes > ANSWER_BYTES_MAX) return undefined;
    parts.push(part);
  }
  return Buffer.concat(parts).toString("utf8");
}
