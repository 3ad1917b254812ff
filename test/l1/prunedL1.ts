import { createServer } from "node:http";
import { text } from "node:stream/consumers";

import type { Reply } from "./fakeL1.ts";

/** How an endpoint answers for what it has dropped. */
export interface Pruning {
  /** `partial` returns the newer events of a range, and `empty` returns none if the range starts too early. */
  readonly logs?: "partial" | "empty" | NonNullable<Reply["error"]>;
  /** `hollow` returns a block without its transactions. */
  readonly blocks?: "null" | "hollow" | NonNullable<Reply["error"]>;
  /** The number of blocks whose state is kept. */
  readonly states?: number;
}

/** A proxy in front of a real L1 node, which imitates one that has dropped the history before block `oldest`. */
export interface PrunedL1 {
  readonly url: string;
  oldest: number;
  pruning: Pruning;
  /** Can change any other response. */
  behave: (method: string, params: readonly unknown[], result: unknown) => Reply | undefined;
  readonly asked: { readonly method: string; readonly params: readonly unknown[] }[];
  /** The most requests that were open at the same time. */
  mostAtOnce: number;
  close(): void;
}

/** The methods that read state, with the index of the parameter that names the block. */
const STATE: Readonly<Record<string, number>> = {
  eth_call: 1,
  eth_getBalance: 1,
  eth_getCode: 1,
  eth_getStorageAt: 2,
  eth_getTransactionCount: 1,
};

interface Request {
  readonly id: number;
  readonly method: string;
  readonly params?: readonly unknown[];
}

export async function startPrunedL1(upstream: string): Promise<PrunedL1> {
  async function forward(method: string, params: readonly unknown[]): Promise<Reply> {
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
    const response = await fetch(upstream, { method: "POST", headers: { "content-type": "application/json" }, body });
    const { result, error } = (await response.json()) as Reply;
    return error === undefined ? { result } : { error };
  }

  async function numberOf(tag: unknown): Promise<number> {
    if (String(tag).startsWith("0x")) return Number(tag);
    return Number(((await forward("eth_getBlockByNumber", [tag, false])).result as { number: string }).number);
  }

  async function answer(method: string, params: readonly unknown[]): Promise<Reply> {
    const { logs, blocks, states } = proxy.pruning;
    const isOld = (number: unknown): boolean => Number(number) < proxy.oldest;
    const tag = params[STATE[method] ?? -1] ?? "latest";
    if (states !== undefined && tag !== "latest" && tag !== "pending") {
      const isDropped = (await numberOf(tag)) <= (await numberOf("latest")) - states;
      if (isDropped) return { error: { code: -32000, message: "historical state 5c1f is not available" } };
    }
    const truth = await forward(method, params);
    if (method === "eth_getLogs" && logs !== undefined && isOld((params[0] as { fromBlock: string }).fromBlock)) {
      if (typeof logs !== "string") return { error: logs };
      const all = logs === "empty" ? [] : (truth.result as { blockNumber: string }[]);
      return { result: all.filter(({ blockNumber }) => !isOld(blockNumber)) };
    }
    if (blocks !== undefined && /^eth_get(BlockBy|TransactionBy|TransactionReceipt)/.test(method)) {
      const found = truth.result as { number?: string; blockNumber?: string | null } | null;
      if (isOld(found?.number ?? found?.blockNumber ?? Infinity)) {
        if (typeof blocks !== "string") return { error: blocks };
        return { result: blocks === "hollow" && method.includes("Block") ? { ...found, transactions: [] } : null };
      }
    }
    return proxy.behave(method, params, truth.result) ?? truth;
  }

  let open = 0;
  async function serve({ id, method, params = [] }: Request): Promise<object> {
    proxy.asked.push({ method, params });
    proxy.mostAtOnce = Math.max(proxy.mostAtOnce, ++open);
    try {
      return { jsonrpc: "2.0", id, ...(await answer(method, params)) };
    } finally {
      open -= 1;
    }
  }

  const server = createServer((request, response) => {
    response.setHeader("access-control-allow-origin", "*").setHeader("access-control-allow-headers", "*");
    text(request)
      .then(async (body) => {
        const given = JSON.parse(body === "" ? "[]" : body) as Request | Request[];
        response.end(JSON.stringify(await (Array.isArray(given) ? Promise.all(given.map(serve)) : serve(given))));
      })
      .catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const proxy: PrunedL1 = {
    url: `http://127.0.0.1:${String((server.address() as { port: number }).port)}`,
    oldest: 0,
    pruning: {},
    behave: () => undefined,
    asked: [],
    mostAtOnce: 0,
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  };
  return proxy;
}
