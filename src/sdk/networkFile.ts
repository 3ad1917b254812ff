import { readFileSync } from "node:fs";

import * as z from "zod";

import { createNativeBls } from "../base/crypto/blsNative.ts";
import { messageOf } from "../base/runtime/errors.ts";
import { SetupError } from "../base/runtime/exitCode.ts";
import { addressBookIn, type AddressBook } from "../l1/deployment/addressBook.ts";
import type { LenientClient } from "./client.ts";
import { clientFromNetwork, type NetworkClientOptions } from "./network.ts";

/** These need Node, so they are not in the SDK's index, which also works in browsers. */
export { createNativeBls };
export { LeaseFileError, readLeaseFile } from "./leaseFile.ts";

const schema = z.object({
  l1Url: z.url(),
  nodeUrls: z.array(z.url()).min(1).readonly(),
  relayerUrl: z.url().optional(),
  epochLength: z.int().positive(),
});

/** The `network.json` of a local network, with the addresses of L1, nodes, relayer and contracts. */
export interface NetworkFile extends AddressBook {
  readonly l1Url: string;
  readonly nodeUrls: readonly string[];
  readonly relayerUrl?: string | undefined;
  readonly epochLength: number;
}

export class NetworkFileError extends SetupError {
  override readonly name = "NetworkFileError";
}

/** Throws `NetworkFileError` if the file cannot be read or is not valid. Unknown fields are ignored. */
export function readNetworkFile(path: string): NetworkFile {
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(path, "utf8"));
  } catch (error) {
    throw new NetworkFileError(`${path} cannot be read: ${messageOf(error)}`);
  }
  const parsed = schema.safeParse(value);
  if (!parsed.success) {
    const problems = parsed.error.issues.map(({ path: field, message }) => `${field.join(".")}: ${message}`);
    throw new NetworkFileError(`${path} does not describe a network: ${problems.join("; ")}`);
  }
  const { l1Url, nodeUrls, relayerUrl, epochLength } = parsed.data;
  return { l1Url, nodeUrls, relayerUrl, epochLength, ...addressBookIn(value, path) };
}

/**
 * Creates a client from a network file. `options` take precedence. Signatures are verified with the native library if it is
 * available.
 */
export async function clientFromNetworkFile(path: string, options: NetworkClientOptions = {}): Promise<LenientClient> {
  const network = readNetworkFile(path);
  const bls = options.bls ?? (await createNativeBls().catch(() => undefined));
  return clientFromNetwork(network, { ...options, ...(bls && { bls }) });
}
