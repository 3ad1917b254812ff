import { Wallet } from "ethers";
import * as z from "zod";

import { systemClock } from "../../base/runtime/clock.ts";
import { Endpoints } from "../../l1/rpc/endpoints.ts";
import { RpcProvider } from "../../l1/rpc/rpcProvider.ts";
import type { Eip1193Provider } from "./l1Provider.ts";

export interface AccountProviderOptions {
  /** HTTP JSON-RPC URL of a node on the chain. */
  readonly url: string;
  readonly chainId: bigint;
  /** Private key of the account, with 0x. */
  readonly key: string;
}

const TIMEOUT_MS = 30_000;

const transactionSchema = z.object({
  to: z.string(),
  data: z.string().default("0x"),
  value: z.string().default("0x0"),
  gas: z.string().nullable().default(null),
});
const typedDataSchema = z.object({
  domain: z.looseObject({}),
  types: z.record(z.string(), z.array(z.object({ name: z.string(), type: z.string() }))),
  message: z.record(z.string(), z.unknown()),
});

/** Creates an EIP-1193 provider for programs without a wallet. It signs locally and forwards all other requests to the node. */
export function accountProvider({ url, chainId, key }: AccountProviderOptions): Eip1193Provider {
  const endpoints = new Endpoints({ urls: [url], chainId, timeoutMs: TIMEOUT_MS, clock: systemClock });
  const provider = new RpcProvider(endpoints, chainId);
  const wallet = new Wallet(key, provider);
  return {
    request: async ({ method, params }): Promise<unknown> => {
      const list: readonly unknown[] = Array.isArray(params) ? params : [];
      switch (method) {
        case "eth_accounts":
        case "eth_requestAccounts":
          return [wallet.address];
        case "eth_sendTransaction": {
          const { gas, ...transaction } = transactionSchema.parse(list[0]);
          return (await wallet.sendTransaction({ ...transaction, gasLimit: gas })).hash;
        }
        case "eth_signTypedData_v4": {
          const { domain, types, message } = typedDataSchema.parse(JSON.parse(String(list[1])));
          // ethers adds the domain type itself.
          const own = Object.fromEntries(Object.entries(types).filter(([name]) => name !== "EIP712Domain"));
          return wallet.signTypedData(domain, own, message);
        }
        default:
          return provider.send(method, [...list]);
      }
    },
  };
}
