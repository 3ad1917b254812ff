import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { requestHealth, askForMembers, requestResumeSignature } from "../../../src/node/admin/adminClient.ts";
import { AdminError, adminSocketPath } from "../../../src/node/admin/adminMessages.ts";
import { ADMIN_BODY_BYTES_MAX, openAdminSocket } from "../../../src/node/admin/adminSocket.ts";
import type { ResumeRefusal, ResumeRequest } from "../../../src/protocol/api/resume.ts";
import { CommitteeId, Height } from "../../../src/protocol/scalars.ts";

const problem = { code: "stale", message: "It is old.", remedy: "Wait.", isLasting: false };
const health = { height: Height(7n), duty: "observer", isVoting: false, problems: [problem] } as const;
const members = [
  { address: "/dns4/validator.example/tcp/7000", connected: true },
  { address: null, connected: false },
];
let directory: string;
let asked: ResumeRequest[];
let refusal: ResumeRefusal | undefined;
let socket: { close(): Promise<void> };

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "crema-admin-"));
  asked = [];
  refusal = undefined;
  // Simulate the stale file that a killed process leaves behind.
  writeFileSync(adminSocketPath(directory), "");
  socket = await openAdminSocket(directory, {
    signResume: (given) => {
      asked.push(given);
      return Promise.resolve(refusal);
    },
    health: () => health,
    members: () => members,
  });
});
afterEach(async () => {
  await socket.close();
  rmSync(directory, { recursive: true, force: true });
});

const block = `0x${"ab".repeat(32)}`;

function post(path: string, body: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const sent = request({ socketPath: adminSocketPath(directory), path, method: "POST" }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    });
    sent.once("error", reject);
    sent.end(body);
  });
}

describe("admin socket", () => {
  it("RESUME-9: is accessible only to its owner, and passes the operator's decision to the node", async () => {
    expect(statSync(adminSocketPath(directory)).mode & 0o777).toBe(0o600);
    expect(await requestResumeSignature(directory, { epoch: "20", block, committee: "9" })).toBeNull();
    expect(asked).toEqual([{ epoch: 20n, block, committee: 9n }]);
  });

  it("RESUME-9: returns the reason and the values if the node refuses to sign", async () => {
    refusal = { code: "unknown-committee", committee: CommitteeId(9n) };
    const answer = await requestResumeSignature(directory, { epoch: "20", block, committee: "9" });
    expect(answer).toEqual({ code: "unknown-committee", committee: "9" });
  });

  it("RESUME-9: rejects malformed, oversized and unknown requests before they reach the node", async () => {
    await expect(requestResumeSignature(directory, { epoch: "x", block, committee: "9" })).rejects.toThrow(AdminError);
    const fitting = JSON.stringify({ epoch: "20", block, committee: "9" });
    expect(await post("/resume", "not JSON")).toBe(400);
    expect(await post("/resume", fitting.padEnd(ADMIN_BODY_BYTES_MAX + 1))).toBe(404);
    expect(await post("/other", fitting)).toBe(404);
    expect(asked).toEqual([]);
    expect(await post("/resume", fitting.padEnd(ADMIN_BODY_BYTES_MAX))).toBe(200);
    expect(asked).toHaveLength(1);
  });

  it("shows the node's health and its peers", async () => {
    expect(await requestHealth(directory)).toEqual(health);
    expect(await askForMembers(directory)).toEqual(members);
  });

  it("RESUME-9: reports an unreachable node", async () => {
    await socket.close();
    await expect(requestResumeSignature(directory, { epoch: "20", block, committee: "9" })).rejects.toThrow(
      "cannot reach a node",
    );
    await expect(requestHealth(directory)).rejects.toThrow("cannot reach a node");
    const deep = join(directory, "d".repeat(120));
    const commands = {
      signResume: () => Promise.resolve(undefined),
      health: () => health,
      members: () => members,
    };
    await expect(openAdminSocket(deep, commands)).rejects.toThrow(AdminError);
  });
});
