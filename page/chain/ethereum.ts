import { BrowserProvider, Network, type Provider } from "ethers";

import { RpcEndpoint } from "../../src/base/http/rpcEndpoint.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { EthereumUnreachableError, RpcBatcher } from "./rpcBatcher.ts";

/** Sends one EIP-1193 request to Ethereum. */
export type AskEthereum = (method: string, params: readonly unknown[]) => Promise<unknown>;

/** The connection used to read Ethereum. */
export type Source = "wallet" | "endpoint" | "none";

export interface Ethereum {
  readonly provider: Provider;
  readonly source: () => Source;
  /** Whether the last request failed to reach Ethereum. */
  readonly isUnreachable: () => boolean;
  useWallet(isUsed: boolean): void;
  /** Sends a request to the endpoint even if a wallet is in use. */
  readonly askEndpoint: AskEthereum;
}

const TIMEOUT_MS = 20_000;

export function createEthereum(chainId: number, l1Url: string | undefined, askWallet: AskEthereum): Ethereum {
  const askEndpoint = l1Url === undefined ? askNobody : overHttp(l1Url);
  let isWalletUsed = false;
  let isUnreachable = l1Url === undefined;
  const network = new Network("", chainId);
  const request = async ({ method, params = [] }: { method: string; params?: unknown }): Promise<unknown> => {
    try {
      const answer = await (isWalletUsed ? askWallet : askEndpoint)(method, Array.isArray(params) ? params : [params]);
      isUnreachable = false;
      return answer;
    } catch (error) {
      isUnreachable = error instanceof EthereumUnreachableError;
      throw error;
    }
  };
  return {
    provider: new BrowserProvider({ request }, network, { staticNetwork: network, cacheTimeout: -1 }),
    source: () => (isWalletUsed ? "wallet" : l1Url === undefined ? "none" : "endpoint"),
    isUnreachable: () => isUnreachable,
    useWallet: (isUsed) => {
      isWalletUsed = isUsed;
    },
    askEndpoint,
  };
}

const askNobody: AskEthereum = () => Promise.reject(new EthereumUnreachableError("there is no connection to Ethereum"));

function overHttp(url: string): AskEthereum {
  const batcher = new RpcBatcher(new RpcEndpoint({ url, timeoutMs: TIMEOUT_MS }), systemClock);
  return (method, params) => batcher.call({ method, params });
}
