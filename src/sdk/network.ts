import { fromHex, toHex } from "../base/codec/hex.ts";
import { toHash } from "../base/crypto/hash.ts";
import type { Client, ClientOptions } from "./client.ts";
import { createClient } from "./createClient.ts";
import { l1Committees } from "./l1/l1Committees.ts";
import { ethersProvider, l1Provider, type L1Reader } from "./l1/l1Provider.ts";

/** The contents of `network.json`. This file decides which contracts are trusted, so get it from the network's operators. */
export interface NetworkDescription {
  /** L1's chain id. */
  readonly chainId: number;
  readonly l1Url: string;
  readonly nodeUrls: readonly string[];
  readonly genesisHash: string;
  readonly epochLength: number;
  readonly stakeTable: string;
  readonly lightClient: string;
}

export interface NetworkClientOptions extends Partial<ClientOptions> {
  /** Overrides the description's `l1Url`. */
  readonly l1?: L1Reader;
}

const FIELDS = [
  "chainId",
  "l1Url",
  "nodeUrls",
  "genesisHash",
  "epochLength",
  "stakeTable",
  "lightClient",
] as const satisfies readonly (keyof NetworkDescription)[];

/** Creates a client from a network description. `options` take precedence. */
export async function clientFromNetwork(
  network: NetworkDescription,
  { l1, ...options }: NetworkClientOptions = {},
): Promise<Client> {
  // The compiler does not check JSON files, and `addresses.json` is easily mistaken for `network.json`.
  const missing = FIELDS.filter((field) => !(field in network));
  if (missing.length > 0) throw new TypeError(`the network description is missing ${missing.join(", ")}`);
  const { l1Url, nodeUrls, epochLength, stakeTable, lightClient } = network;
  const l1ChainId = BigInt(network.chainId);
  const provider = l1 ? ethersProvider(l1, l1ChainId) : l1Provider({ urls: [l1Url], chainId: l1ChainId });
  return createClient({
    endpoints: nodeUrls,
    network: {
      genesisHash: toHash(network.genesisHash),
      l1ChainId,
      stakeTable: toHex(fromHex(stakeTable)),
      epochLength: BigInt(epochLength),
    },
    committees: l1Committees({ provider, stakeTable, lightClient }),
    ...options,
  });
}
