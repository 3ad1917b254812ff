import {
  JsonRpcApiProvider,
  keccak256,
  Network,
  type JsonRpcError,
  type JsonRpcPayload,
  type JsonRpcResult,
} from "ethers";

import type { Endpoints } from "./endpoints.ts";

const POLLING_INTERVAL_MS = 500;

/** An ethers provider that sends its requests through `Endpoints`. */
export class RpcProvider extends JsonRpcApiProvider {
  readonly #endpoints: Endpoints;

  constructor(endpoints: Endpoints, chainId: bigint, pollingIntervalMs = POLLING_INTERVAL_MS) {
    const network = Network.from(chainId);
    // Leaves out the network's plug-ins, which would use gas stations and name services that a private chain does not have.
    super(new Network(network.name, chainId), {
      staticNetwork: true,
      batchMaxCount: 1,
      // Disable the cache, which could return stale responses.
      cacheTimeout: -1,
      pollingInterval: pollingIntervalMs,
    });
    this.#endpoints = endpoints;
    this._start();
  }

  override _send(payload: JsonRpcPayload | JsonRpcPayload[]): Promise<(JsonRpcResult | JsonRpcError)[]> {
    return Promise.all((Array.isArray(payload) ? payload : [payload]).map((request) => this.#answer(request)));
  }

  async #answer({ id, method, params }: JsonRpcPayload): Promise<JsonRpcResult | JsonRpcError> {
    const list: readonly unknown[] = Array.isArray(params) ? params : [params];
    const { result, error } = await this.#endpoints.ask(method, list);
    if (error?.fault === "known" || error?.fault === "nonce-used") {
      // If an endpoint accepted the transaction but failed to respond, the next attempt finds it pending or mined.
      const hash = keccak256(String(list[0]));
      if (error.fault === "known" || (await this.#isKnown(hash))) return { id, result: hash };
    }
    return error === undefined ? { id, result } : { id, error };
  }

  async #isKnown(hash: string): Promise<boolean> {
    const { result } = await this.#endpoints.ask("eth_getTransactionByHash", [hash]);
    return result !== undefined && result !== null;
  }
}
