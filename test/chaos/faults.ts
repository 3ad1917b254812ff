import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { formatEther, Transaction } from "ethers";
import { Redis } from "ioredis";

import type { Random } from "../../src/base/runtime/random.ts";
import type { Proxy, RpcError } from "../relayer/support/proxy.ts";
import type { World } from "../relayer/support/world.ts";
import type { Miner } from "./miner.ts";
import type { RedisPair } from "./redisPair.ts";
import type { Replica } from "./replica.ts";

/** The system that faults are injected into. */
export interface Stage {
  readonly world: World;
  readonly miner: Miner;
  readonly redis: RedisPair;
  readonly replicas: readonly Replica[];
  /** The endpoints of L1, all in front of one node. */
  readonly proxies: readonly Proxy[];
  readonly random: Random;
}

export interface Fault {
  readonly name: string;
  /** The fault's relative probability. */
  readonly weight: number;
  /** The resource that the fault occupies. Two faults on the same resource never overlap. */
  readonly resource: string;
  /** Whether only honest endpoints can outvote it. A relayer has to believe its only endpoint. */
  readonly needsMajority?: boolean;
  run(stage: Stage): Promise<void>;
}

const GWEI = 1_000_000_000n;
/** The deepest reorg. It never reaches finalized blocks, which are 8 deep on this L1. */
export const REORG_DEPTH_MAX = 6;

function between(random: Random, low: number, high: number): number {
  return low + Math.floor(random.fraction() * (high - low + 1));
}

const killOf = (index: number): Fault => ({
  name: "kill",
  weight: 4,
  resource: `replica ${String(index)}`,
  run: async ({ replicas, random }) => {
    await replicas[index]?.kill(between(random, 0, 3_000));
  },
});

/** A restart after a crash; `keep` says whether the append-only file survived it. */
const redisRestart = (name: string, keep: boolean): Fault => ({
  name,
  weight: 2,
  resource: "redis",
  run: async ({ redis, random }) => {
    const awayMs = between(random, 100, 4_000);
    const { server, folder } = redis.master;
    await server.kill();
    if (!keep) await rm(join(folder, "appendonlydir"), { recursive: true, force: true });
    await delay(awayMs);
    await server.start();
  },
});

const redisFlush: Fault = {
  name: "redisFlush",
  weight: 1,
  resource: "redis",
  run: async ({ redis }) => {
    const connection = new Redis(redis.master.server.url);
    await connection.flushall();
    connection.disconnect();
  },
};

const redisFailover: Fault = {
  name: "redisFailover",
  weight: 2,
  resource: "redis",
  run: ({ redis }) => redis.failOver(),
};

const l1Reorg: Fault = {
  name: "l1Reorg",
  weight: 3,
  resource: "l1",
  run: ({ miner, random }) => miner.reorg(between(random, 1, REORG_DEPTH_MAX)),
};

const l1Away: Fault = {
  name: "l1Away",
  weight: 1,
  resource: "l1",
  run: async ({ world, random }) => {
    world.anvil.freeze();
    await delay(between(random, 2_000, 8_000));
    world.anvil.thaw();
  },
};

const mempoolDropped: Fault = {
  name: "mempoolDropped",
  weight: 3,
  resource: "l1",
  run: async ({ world }) => {
    await world.anvil.rpc("anvil_dropAllTransactions");
  },
};

const gasSpike: Fault = {
  name: "gasSpike",
  weight: 1,
  resource: "l1",
  run: async ({ world, random }) => {
    const baseFee = BigInt(between(random, 60, 200)) * GWEI;
    await world.anvil.rpc("anvil_setNextBlockBaseFeePerGas", [`0x${baseFee.toString(16)}`]);
  },
};

const inverted: Readonly<Record<string, string>> = { "0x1": "0x0", "0x0": "0x1" };

/** A temporary misbehaviour of some endpoints. */
interface Way {
  readonly name: string;
  /** Use "one" if more than one faulty endpoint out of three would form a wrong majority. */
  readonly who: "one" | "all";
  readonly needsMajority?: boolean;
  readonly begin: (proxy: Proxy) => void;
}

const refuseAll = (code: number, message: string) => (): RpcError => ({ code, message });

const refuseTo =
  (method: string, code: number, message: string) =>
  (asked: string): RpcError | undefined =>
    asked === method ? { code, message } : undefined;

const WAYS: readonly Way[] = [
  {
    name: "endpointLies",
    who: "one",
    needsMajority: true,
    begin: (proxy) => {
      proxy.lie = (method, _params, truth) => {
        if (method === "eth_blockNumber") return "0xfffffff";
        if (method === "eth_getTransactionCount") return "0x3e8";
        if (method === "eth_maxPriorityFeePerGas") return "0xffffffffffffff";
        const isReceipt = method === "eth_getTransactionReceipt" && typeof truth === "object" && truth !== null;
        if (!isReceipt || !("status" in truth) || typeof truth.status !== "string") return undefined;
        return { ...truth, status: inverted[truth.status] };
      };
    },
  },
  {
    name: "endpointLags",
    who: "one",
    begin: (proxy) => {
      proxy.lie = (method, _params, truth) => {
        if (method === "eth_blockNumber" && typeof truth === "string") return `0x${(Number(truth) - 6).toString(16)}`;
        return method === "eth_getTransactionReceipt" ? null : undefined;
      };
    },
  },
  { name: "endpointLimitsRate", who: "one", begin: (proxy) => (proxy.status = 429) },
  { name: "endpointFails", who: "one", begin: (proxy) => (proxy.status = 503) },
  {
    name: "endpointOutOfService",
    who: "one",
    begin: (proxy) => {
      proxy.status = 403;
      proxy.refuse = refuseAll(-32_600, "App is inactive");
    },
  },
  {
    name: "emptyLogs",
    who: "one",
    needsMajority: true,
    begin: (proxy) => {
      proxy.lie = (method) => (method === "eth_getLogs" ? [] : undefined);
    },
  },
  {
    name: "missingReceipts",
    who: "all",
    begin: (proxy) => {
      proxy.refuse = refuseTo("eth_getTransactionReceipt", -32_000, "transaction indexing is in progress");
    },
  },
  {
    name: "fullPool",
    who: "all",
    begin: (proxy) => {
      proxy.refuse = refuseTo("eth_sendRawTransaction", -32_000, "txpool is full");
    },
  },
  {
    name: "feeCap",
    who: "all",
    begin: (proxy) => {
      proxy.refuse = (method, [raw]) => {
        if (method !== "eth_sendRawTransaction" || typeof raw !== "string") return undefined;
        const { gasLimit, maxFeePerGas } = Transaction.from(raw);
        const ether = Number(formatEther(gasLimit * (maxFeePerGas ?? 0n)));
        if (ether <= FEE_CAP_ETHER) return undefined;
        const cost = `tx fee (${ether.toFixed(2)} ether) exceeds the configured cap (${FEE_CAP_ETHER.toFixed(2)} ether)`;
        return { code: -32_000, message: cost };
      };
    },
  },
];

/** The nodes' transaction cost cap during the fee cap fault. An `advance` reaches it at about 30 gwei. */
const FEE_CAP_ETHER = 0.01;

const endpointFault = ({ name, who, needsMajority = false, begin }: Way): Fault => ({
  name,
  weight: 1,
  resource: "endpoints",
  needsMajority,
  run: async ({ proxies, random }) => {
    const one = between(random, 0, proxies.length - 1);
    const chosen = who === "all" ? proxies : proxies.slice(one, one + 1);
    const forMs = between(random, 1_000, 6_000);
    for (const proxy of chosen) begin(proxy);
    await delay(forMs);
    for (const proxy of chosen) Object.assign(proxy, HONEST);
  },
});

const HONEST: Pick<Proxy, "lie" | "refuse" | "status"> = {
  lie: () => undefined,
  refuse: () => undefined,
  status: undefined,
};

export const FAULTS: readonly Fault[] = [
  killOf(0),
  killOf(1),
  redisRestart("redisRestart", true),
  redisRestart("redisRestartEmpty", false),
  redisFlush,
  redisFailover,
  l1Reorg,
  l1Away,
  mempoolDropped,
  gasSpike,
  ...WAYS.map(endpointFault),
];

/** Picks a random fault by weight. */
export function drawFault(random: Random, faults = FAULTS): Fault {
  let rest = random.fraction() * faults.reduce((sum, { weight }) => sum + weight, 0);
  for (const fault of faults) {
    rest -= fault.weight;
    if (rest < 0) return fault;
  }
  return l1Reorg;
}
