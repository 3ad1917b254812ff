import { redacted } from "../../base/config/configTable.ts";
import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { print } from "../../base/program/terminal.ts";
import { readAddressBook } from "../../l1/deployment/addressBook.ts";
import { checkDeployment, readClusterFile } from "../../l1/deployment/clusterFile.ts";
import { openTransportKey, readKeys, readSignerAddress } from "../../node/setup/identity.ts";
import { NODE_FIELDS, readNodeConfig } from "../../node/setup/nodeConfig.ts";
import { openBls } from "../../node/setup/openBls.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import { report, type ReportOptions } from "../output/report.ts";

/** `crema genesis`. */
export function checkGenesis(
  options: ReportOptions & { readonly clusterFile: string; readonly addressBook?: string },
): void {
  const cluster = readClusterFile(options.clusterFile);
  if (options.addressBook !== undefined) checkDeployment(cluster, readAddressBook(options.addressBook));
  const genesisHash = Genesis.hash(cluster);
  report(options, { text: genesisHash, value: { genesisHash, l1ChainId: cluster.l1ChainId, name: cluster.name } });
}

/** `crema config`. */
export async function checkConfig(options: Flags): Promise<void> {
  const node = readNodeConfig(sourcesOf(options));
  checkDeployment(readClusterFile(node.clusterFile), readAddressBook(node.addressBook));
  // Only observers have no keys.
  if (node.signer !== null) {
    await openTransportKey(node);
    await readSignerAddress("signer", node.signer, node.signerSecretFile);
  } else if (node.keyDir !== null || node.gateways === null) await readKeys(node, await openBls());
  print(JSON.stringify(redacted(NODE_FIELDS, node), null, 2));
}
