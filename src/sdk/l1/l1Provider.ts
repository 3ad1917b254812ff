import { BrowserProvider, Network, type Provider } from "ethers";

import { systemClock } from "../../base/runtime/clock.ts";
import { Endpoints } from "../../l1/rpc/endpoints.ts";
import { L1WrongChainError } from "../../l1/rpc/l1Errors.ts";
import { RpcProvider } from "../../l1/rpc/rpcProvider.ts";

/** Browser wallets and viem clients implement this interface. */
export interface Eip1193Provider {
  request(request: { readonly method: string; readonly params?: unknown }): Promise<unknown>;
}

export type L1Reader = Provider | Eip1193Provider;

export interface L1ProviderOptions {
  /** HTTP JSON-RPC URLs of L1 nodes, in order of preference. They may contain a user name and password. */
  readonly urls: readonly string[];
  readonly chainId: bigint;
  /** Timeout for one request to one endpoint. The default is 30 s. */
  readonly timeoutMs?: number;
  /** How long a request waits while all endpoints are rate-limiting. The default is a minute. */
  readonly patienceMs?: number;
}

/** An ethers provider over several L1 endpoints. If one fails, the next one is used. */
export function l1Provider({ urls, chainId, timeoutMs = 30_000, patienceMs = 60_000 }: L1ProviderOptions): Provider {
  return new RpcProvider(new Endpoints({ urls, chainId, timeoutMs, patienceMs, clock: systemClock }), chainId);
}

/** Converts any reader to an ethers provider. With a `chainId`, requests fail while a wallet is on another chain. */
export function ethersProvider(reader: L1Reader, chainId?: bigint): Provider {
  if (!("request" in reader)) return reader;
  const checked = chainId === undefined ? reader : onChain(reader, chainId);
  // Without a static network, ethers keeps polling for the chain id until the provider responds.
  const network = new Network("L1", chainId ?? 0n);
  // A cached response could be out of date.
  return new BrowserProvider(checked, network, { staticNetwork: true, cacheTimeout: -1 });
}

/** Checks the chain before every request, because a wallet's user can switch it at any time. */
function onChain(reader: Eip1193Provider, chainId: bigint): Eip1193Provider {
  return {
    request: async (request) => {
      const actual = BigInt(String(await reader.request({ method: "eth_chainId", params: [] })));
      if (actual !== chainId) throw new L1WrongChainError(chainId, actual, "of the wallet");
      return reader.request(request);
    },
  };
}
