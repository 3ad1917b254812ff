import type { Hash } from "../../base/crypto/hash.ts";
import { Endpoints, type EndpointsOptions } from "./endpoints.ts";
import { parseBlock, type L1Block, type L1Log } from "./l1Data.ts";
import { L1DataError, L1UnavailableError } from "./l1Errors.ts";
import { readLogs, type LogQuery } from "./l1Logs.ts";
import { RangeSize, type Page } from "./ranges.ts";
import { REPEAT_DELAYS_MS } from "./repeater.ts";
import { RpcProvider } from "./rpcProvider.ts";

/** Which L1 blocks count as final: those up to the `finalized` tag or, on development chains, below a certain depth. */
export type FinalityRule = { readonly kind: "tag" } | { readonly kind: "depth"; readonly blocks: number };

export interface L1ClientOptions extends EndpointsOptions {
  readonly finality: FinalityRule;
  /** How often ethers looks for new blocks while it waits for a transaction. */
  readonly pollingIntervalMs?: number;
}

/** Reads L1. Every call throws `L1UnavailableError` if no endpoint responds. */
export interface L1Client {
  readonly chainId: bigint;
  readonly endpoints: Endpoints;
  /** For contract bindings (`contracts.ts`). */
  readonly provider: RpcProvider;
  latestBlock(): Promise<L1Block>;
  /** The newest final block. Undefined while the chain is too young to have one. */
  finalizedBlock(): Promise<L1Block | undefined>;
  /** The newest block that L1 is unlikely to replace. */
  safeBlock(): Promise<L1Block | undefined>;
  blockByNumber(number: bigint): Promise<L1Block | undefined>;
  blockByHash(hash: Hash): Promise<L1Block | undefined>;
  logs(query: LogQuery): AsyncGenerator<Page<readonly L1Log[]>, void, undefined>;
  close(): void;
}

/** Enough for eight simultaneous requests if an endpoint allows one per second. */
const PATIENCE_MS = 10_000;

export function createL1Client(options: L1ClientOptions): L1Client {
  const { chainId, finality } = options;
  const endpoints = new Endpoints({ patienceMs: PATIENCE_MS, repeatDelaysMs: REPEAT_DELAYS_MS, ...options });
  const provider = new RpcProvider(endpoints, chainId, options.pollingIntervalMs);
  const size = new RangeSize();

  async function tagged(tag: "latest" | "safe" | "finalized"): Promise<L1Block | undefined> {
    const found = await endpoints.newest("eth_getBlockByNumber", [tag, false], (result) => parseBlock(result).number);
    return found === undefined ? undefined : parseBlock(found);
  }

  async function latestBlock(): Promise<L1Block> {
    const block = await tagged("latest");
    if (block === undefined) throw new L1UnavailableError("eth_getBlockByNumber", []);
    return block;
  }

  /** ETH-7: rejects a response that contains a different block. */
  function readBlock(method: string, id: string, isIt: (block: L1Block) => boolean): Promise<L1Block | undefined> {
    return endpoints.read(method, [id, false], (result) => {
      if (result === null) return undefined;
      const block = parseBlock(result);
      if (isIt(block)) return block;
      throw new L1DataError(`requested L1 block ${id}, but received ${block.hash}`);
    });
  }

  const blockByNumber = (number: bigint): Promise<L1Block | undefined> =>
    readBlock("eth_getBlockByNumber", `0x${number.toString(16)}`, (block) => block.number === number);

  async function settled(tag: "safe" | "finalized"): Promise<L1Block | undefined> {
    if (finality.kind === "tag") return tagged(tag);
    const depth = tag === "safe" ? Math.ceil(finality.blocks / 2) : finality.blocks;
    const number = (await latestBlock()).number - BigInt(depth);
    return number < 0n ? undefined : blockByNumber(number);
  }

  return {
    chainId,
    endpoints,
    provider,
    latestBlock,
    blockByNumber,
    finalizedBlock: () => settled("finalized"),
    safeBlock: () => settled("safe"),
    blockByHash: (hash) => readBlock("eth_getBlockByHash", hash, (block) => block.hash === hash),
    logs: (query) => readLogs(endpoints, size, query),
    close: () => {
      provider.destroy();
    },
  };
}
