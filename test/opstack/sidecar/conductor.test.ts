import { readFileSync } from "node:fs";

import { expect, test } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { createConductor, type ConductorPorts } from "../../../src/opstack/sidecar/conductor.ts";
import { createMetrics } from "../../../src/opstack/sidecar/metrics.ts";
import { NotConfirmedError } from "../../../src/opstack/sidecar/sidecar.ts";

interface Recorded {
  readonly request: { readonly method: string; readonly params?: readonly unknown[] };
  readonly response: { readonly error?: { readonly message: string } };
}

const recorded = ["conductor-calls.jsonl", "conductor-calls-karst.jsonl"]
  .flatMap((name) =>
    readFileSync(new URL(`../recorded/${name}`, import.meta.url), "utf8")
      .trim()
      .split("\n"),
  )
  .map((line) => JSON.parse(line) as Recorded);

type Changes = Partial<ConductorPorts["sidecar"] & ConductorPorts["status"]>;

function conductor({ commit = () => Promise.resolve(), ...status }: Changes) {
  return createConductor({
    sidecar: { commit },
    status: {
      mayStart: () => true,
      isReady: () => true,
      isHelpless: () => false,
      report: () => ({ status: "fine" }),
      ...status,
    },
    metrics: createMetrics(),
    logger: silentLogger,
  });
}

test("recorded op-node calls get the recorded responses", async () => {
  for (const { request, response } of recorded) {
    const error = response.error?.message;
    const app = conductor({
      commit: () => (error === undefined ? Promise.resolve() : Promise.reject(new NotConfirmedError(error))),
    });
    const answer = await app.inject({ method: "POST", url: "/", payload: request });
    expect(answer.json()).toEqual(response);
  }
});

test("op-node may start its sequencer only when the sidecar is ready", async () => {
  const app = conductor({ mayStart: () => false });
  const answer = await app.inject({ method: "POST", url: "/", payload: { id: 1, method: "conductor_leader" } });
  expect(answer.json()).toMatchObject({ result: false });
});

test.for([
  ["no call at all", "[]", -32_600],
  ["an unknown method", '{"id":1,"method":"conductor_transferLeader"}', -32_601],
  ["a commit without a block", '{"id":1,"method":"conductor_commitUnsafePayload","params":[{}]}', -32_602],
] as const)("%s is a client error", async ([, payload, code]) => {
  const headers = { "content-type": "application/json" };
  const answer = await conductor({}).inject({ method: "POST", url: "/", headers, payload });
  expect(answer.json()).toMatchObject({ error: { code } });
});

test("the status routes report the sidecar's health", async () => {
  const answer = await conductor({ isReady: () => false }).inject("/readyz");
  expect(answer.statusCode).toBe(503);
  expect(answer.json()).toMatchObject({ ready: false, status: "fine" });
  expect((await conductor({ isReady: () => false }).inject("/healthz")).statusCode).toBe(200);
  expect((await conductor({ isHelpless: () => true }).inject("/healthz")).statusCode).toBe(503);
});
