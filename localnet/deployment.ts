import { join } from "node:path";

import type { Settings } from "../deploy/constructions.ts";
import { deployNetwork } from "../deploy/deployment.ts";
import { readParameters } from "../deploy/parameters.ts";
import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import { readClusterFile } from "../src/l1/deployment/clusterFile.ts";
import type { L1Client } from "../src/l1/rpc/l1Client.ts";
import type { Layout } from "./layout.ts";
import { ROOT } from "./tools.ts";

const PARAMETERS = join(ROOT, "deploy", "parameters", "local.json5");

/** Returns the deployment settings for a local network. */
export function contractSettings({ clusterFile }: Pick<Layout, "clusterFile">): Settings {
  return { parameters: readParameters(PARAMETERS), cluster: readClusterFile(clusterFile) };
}

/** Deploys the contracts from L1's first account and writes the address book. `say` receives progress messages. */
export async function deployContracts(
  layout: Layout,
  l1: L1Client,
  say?: (text: string) => void,
): Promise<AddressBook> {
  const { addressBook } = layout;
  const signer = await l1.provider.getSigner(0);
  const book = await deployNetwork(l1, signer, contractSettings(layout), `${addressBook}.plan`, say);
  writeFileDurably(addressBook, `${JSON.stringify(book, null, 2)}\n`);
  return book;
}
