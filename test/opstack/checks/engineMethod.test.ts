import { expect, it } from "vitest";
import { z } from "zod";

import { RpcRefusedError, type Rpc } from "../../../src/base/http/rpcClient.ts";
import { EngineMethod } from "../../../src/opstack/checks/engineMethod.ts";

/** A client that lists these versions. `answers` has a status or an error code for each of them. */
function client(listed: readonly number[] | undefined, answers: Record<number, string | number>) {
  const asked: number[] = [];
  const engine: Rpc = {
    call: (method) => {
      const version = Number(/V(\d+)$/.exec(method)?.[1]);
      if (!Number.isNaN(version)) asked.push(version);
      const methods = listed?.map((each) => `engine_newPayloadV${String(each)}`);
      const answer = (Number.isNaN(version) ? methods : answers[version]) ?? -32601;
      return typeof answer === "number"
        ? Promise.reject(new RpcRefusedError(method, answer, "refused", undefined))
        : Promise.resolve(answer);
    },
  };
  const method = new EngineMethod(engine, "engine_newPayload");
  const call = (era: number): Promise<string> =>
    method.call({ era, params: () => [], schema: z.string(), isProof: (status) => status === "VALID" }, {});
  return { asked, call };
}

it("finds a version that did not exist when this was written, and keeps it", async () => {
  const { asked, call } = client([2, 3, 4, 11, 10], { 11: -38005, 10: "VALID" });
  expect([await call(1), await call(1)]).toEqual(["VALID", "VALID"]);
  expect(asked).toEqual([11, 10, 10]);
});

it("starts with the newest version after a fork, because op-reth would call the block invalid through the old one", async () => {
  const answers: Record<number, string | number> = { 4: -32602, 3: "VALID" };
  const { call } = client([3, 4], answers);
  expect(await call(1)).toBe("VALID");
  Object.assign(answers, { 4: "VALID", 3: "INVALID" });
  expect(await call(2)).toBe("VALID");
});

it("does not keep a version to which a malformed block has led it", async () => {
  const answers: Record<number, string | number> = { 4: -32602, 3: "INVALID" };
  const { call } = client([3, 4], answers);
  expect(await call(1)).toBe("INVALID");
  answers[4] = "VALID";
  expect(await call(1)).toBe("VALID");
});

it("works with a client that lists no methods, and reports why every version failed", async () => {
  expect(await client(undefined, { 3: "VALID" }).call(1)).toBe("VALID");
  await expect(client([3, 4], { 4: -32602, 3: -38005 }).call(1)).rejects.toThrow(/V4: refused.*V3: refused/);
  const { asked, call } = client([3, 4], { 4: -32000, 3: "INVALID" });
  await expect(call(1)).rejects.toThrow("-32000");
  expect(asked).toEqual([4]);
});
