import { existsSync, readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

import type { Hex } from "../../../src/base/codec/hex.ts";
import { RpcRefusedError, type Rpc } from "../../../src/base/http/rpcClient.ts";

/** A mutable payload in op-node's format. */
export interface Envelope {
  parentBeaconBlockRoot: string;
  executionPayload: Record<string, unknown> & { transactions: Hex[]; timestamp: Hex; gasLimit: Hex; blockNumber: Hex };
}

export type Node = "op-node" | "op-geth" | "l1";

/** Blocks from a real chain, with its nodes' responses. Each line of the file is a response or a payload. */
export interface Recording {
  readonly rollup: Record<string, unknown>;
  payload(number: number): Envelope;
  readonly numbers: readonly number[];
  /** A node that replays the recorded responses, unless `change` overrides them. */
  node(name: Node, change?: Change): Rpc;
}

/** May return `recorded`, a changed copy, or throw. */
export type Change = (method: string, params: readonly unknown[], recorded: unknown) => unknown;

interface Answer {
  readonly to: Node;
  readonly method: string;
  readonly params: readonly unknown[];
  readonly result: unknown;
}

/** Like op-geth, this refuses a version of `engine_newPayload` that does not suit the block. Every block is valid. */
function engineAnswer(method: string, [block]: readonly unknown[]): unknown {
  if (method === "engine_exchangeCapabilities")
    return [2, 3, 4, 5].map((version) => `engine_newPayloadV${String(version)}`);
  if (!method.startsWith("engine_newPayload")) return undefined;
  const isIsthmus = typeof block === "object" && block !== null && "withdrawalsRoot" in block;
  if (!method.endsWith(isIsthmus ? "V4" : "V3"))
    throw new RpcRefusedError(method, -38005, "Unsupported fork", undefined);
  return { status: "VALID", latestValidHash: null, validationError: null };
}

/** A recording with upgrade transactions is compressed. */
function textOf(name: string): string {
  const file = (suffix: string): URL => new URL(`../recorded/${name}${suffix}`, import.meta.url);
  if (existsSync(file(".jsonl"))) return readFileSync(file(".jsonl"), "utf8");
  return brotliDecompressSync(readFileSync(file(".jsonl.br"))).toString("utf8");
}

export function readRecording(name: string): Recording {
  const lines = textOf(name)
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Answer | { payload: Envelope });
  const key = (to: string, method: string, params: readonly unknown[]): string => JSON.stringify([to, method, params]);
  const answers = new Map(
    lines.flatMap((line) => ("payload" in line ? [] : [[key(line.to, line.method, line.params), line.result]])),
  );
  const payloads = new Map(
    lines.flatMap((line) =>
      "payload" in line ? [[Number(line.payload.executionPayload.blockNumber), line.payload]] : [],
    ),
  );
  return {
    rollup: answers.get(key("op-node", "optimism_rollupConfig", [])) as Record<string, unknown>,
    payload: (number) => structuredClone(payloads.get(number)!),
    numbers: [...payloads.keys()],
    node: (to, change = (_method, _params, recorded) => recorded) => ({
      call: async (method, params) => {
        const recorded = engineAnswer(method, params) ?? structuredClone(answers.get(key(to, method, params)));
        const answer = await change(method, params, recorded);
        if (answer === undefined) throw new Error(`${to} has no answer to ${method} ${JSON.stringify(params)}`);
        return answer;
      },
    }),
  };
}
