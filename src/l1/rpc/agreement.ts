import type { RpcAnswer } from "./rpcRequest.ts";

/** EP-2: how many endpoints must agree, and whether they do. */

/** With three or more endpoints, a majority must agree. With two, one is enough, so that either can fail. */
export function quorumOf(configured: number): number {
  return configured <= 2 ? 1 : Math.floor(configured / 2) + 1;
}

/** Returns the index of the first response that a quorum agrees on. */
export function agreedValue(answers: readonly string[], quorum: number): number | undefined {
  const counts = new Map<string, number>();
  for (const answer of answers) counts.set(answer, (counts.get(answer) ?? 0) + 1);
  const index = answers.findIndex((answer) => (counts.get(answer) ?? 0) >= quorum);
  return index === -1 ? undefined : index;
}

/** Normalizes a response for comparison, because nodes add different fields and word their errors differently. */
export function comparisonKey({ result, error }: RpcAnswer): string {
  if (error !== undefined) return `error ${error.data ?? ""}`;
  return JSON.stringify(result, (_name, value: unknown) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    const fields = new Map<string, unknown>(Object.entries(value));
    const names = IDENTITY.filter((name) => fields.has(name));
    return (names.length === 0 ? [...fields.keys()].sort() : names).map((name) => [name, fields.get(name)]);
  });
}

/** The fields that identify a block, a transaction, a receipt or a log. */
const IDENTITY = ["hash", "blockHash", "transactionHash", "logIndex", "status", "data"] as const;
