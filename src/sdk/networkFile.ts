import * as z from "zod";

import { record } from "../base/codec/arguments.ts";
import { checkDocument, failingAs, subjectOf, type Document, type KeyPath } from "../base/config/document.ts";
import { isUrl } from "../base/config/fieldParsers.ts";
import { parseJsonDocument } from "../base/config/jsonDocument.ts";
import { lowerScheme } from "../base/config/spelling.ts";
import { readTextFile } from "../base/config/textFile.ts";
import { warnOfInput } from "../base/config/warnings.ts";
import { createNativeBls } from "../base/crypto/blsNative.ts";
import { ConfigError } from "../base/runtime/configError.ts";
import { SetupError } from "../base/runtime/exitCode.ts";
import { addressBookIn, type AddressBook } from "../l1/deployment/addressBook.ts";
import { filePath } from "./arguments/filePath.ts";
import type { LenientClient } from "./client.ts";
import { clientFromNetwork, type NetworkClientOptions } from "./network.ts";

/** These need Node, so they are not in the SDK's index, which also works in browsers. */
export { createNativeBls };
export { LeaseFileError, readLeaseFile } from "./leaseFile.ts";

const URL_EXPECTED = "expected a URL that starts with http:// or https://";
const url = z.url(URL_EXPECTED).transform(lowerScheme);

const schema = z.object({
  l1Url: url,
  nodeUrls: z.array(url).min(1).readonly(),
  relayerUrl: url.optional(),
  // `/v1/network` has it in quotes, and people add `nodeUrls` to a copy of that.
  epochLength: z.preprocess(
    (value) => (typeof value === "string" && /^[1-9]\d*$/.test(value) ? Number(value) : value),
    z.int().positive(),
  ),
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
export function readNetworkFile(file: string | URL): NetworkFile {
  const path = filePath(file, "path");
  return failingAs(NetworkFileError, () => {
    const document = parseJsonDocument(readTextFile(path), path);
    const { l1Url, nodeUrls, relayerUrl, epochLength } = checkDocument(document, schema);
    const book = addressBookIn(document);
    // The first release accepted `localhost:8080`, and worked as long as it did not need that URL.
    for (const [name, value] of Object.entries({ l1Url, relayerUrl })) {
      if (value !== undefined && !isUrl(value, "http")) warnOfInput(notHttp(document, [name]));
    }
    return { l1Url, nodeUrls: usableNodeUrls(document, nodeUrls), relayerUrl, epochLength, ...book };
  });
}

function usableNodeUrls(document: Document, urls: readonly string[]): readonly string[] {
  const problems = urls.flatMap((each, index) => (isUrl(each, "http") ? [] : [notHttp(document, ["nodeUrls", index])]));
  if (problems.length === urls.length) throw new ConfigError(problems);
  for (const problem of problems) warnOfInput(`${problem}; only the other nodes are used`);
  return urls.filter((each) => isUrl(each, "http"));
}

function notHttp(document: Document, path: KeyPath): string {
  return `${subjectOf(document, path)} cannot be used: ${URL_EXPECTED}`;
}

/**
 * Creates a client from a network file. `options` take precedence. Signatures are verified with the native library if it is
 * available.
 */
export async function clientFromNetworkFile(
  path: string | URL,
  options: NetworkClientOptions = {},
): Promise<LenientClient> {
  record({})(options, "options");
  const network = readNetworkFile(path);
  const bls = options.bls ?? (await createNativeBls().catch(() => undefined));
  return clientFromNetwork(network, { ...options, ...(bls && { bls }) });
}
