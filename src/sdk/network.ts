import { address, optional, record, uint256, type BytesLike, type IntegerLike } from "../base/codec/arguments.ts";
import * as Options from "./arguments/options.ts";
import { contract, hash, url, urls } from "./arguments/values.ts";
import type { ClientOptions, LenientClient } from "./client.ts";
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
  /** The address of `Leases`. Without it, the client does not look for the end or the renewals of a lease on L1. */
  readonly leases?: string;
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

/** A description as a program may write it, or as a node's `/v1/network` has its values. */
type Description = Omit<NetworkDescription, "chainId" | "epochLength" | "genesisHash"> & {
  readonly chainId: IntegerLike;
  readonly epochLength: IntegerLike;
  readonly genesisHash: BytesLike;
};

const networkOptions = record<NetworkClientOptions>({ l1: optional(Options.l1Reader) });

/** Creates a client from a network description. `options` take precedence. */
export async function clientFromNetwork(
  network: Description,
  given: NetworkClientOptions = {},
): Promise<LenientClient> {
  record({}, "the contents of network.json (for a path, use clientFromNetworkFile)")(network, "network");
  const { l1, ...options } = networkOptions(given, "options");
  // The compiler does not check JSON files, and `addresses.json` is easily mistaken for `network.json`.
  const missing = FIELDS.filter((field) => !(field in network));
  if (missing.length > 0) throw new TypeError(`the network description is missing ${missing.join(", ")}`);
  const stakeTable = address(network.stakeTable, "network.stakeTable");
  const lightClient = contract(network.lightClient, "network.lightClient");
  const l1ChainId = uint256(network.chainId, "network.chainId");
  const provider = l1
    ? ethersProvider(l1, l1ChainId)
    : l1Provider({ urls: [url(network.l1Url, "network.l1Url")], chainId: l1ChainId });
  return createClient({
    endpoints: options.endpoints ?? urls(network.nodeUrls, "network.nodeUrls"),
    network: {
      genesisHash: hash(network.genesisHash, "network.genesisHash"),
      l1ChainId,
      stakeTable,
      epochLength: Options.epochLength(network.epochLength, "network.epochLength"),
    },
    committees: l1Committees({ provider, stakeTable, lightClient }),
    ...(network.leases !== undefined && { leaseSource: { provider, contract: network.leases } }),
    ...options,
  });
}
