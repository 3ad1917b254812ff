import type { Command } from "commander";

import { redacted } from "../config/configTable.ts";
import { readAddressBook } from "../l1/deployment/addressBook.ts";
import { checkDeployment, readClusterFile } from "../l1/deployment/clusterFile.ts";
import { openTransportKey, readKeys, readSignerAddress } from "../node/setup/identity.ts";
import { NODE_FIELDS, readNodeConfig } from "../node/setup/nodeConfig.ts";
import { openBls } from "../node/setup/openBls.ts";
import { addSettings, sourcesOf } from "../program/options.ts";
import { print } from "../program/terminal.ts";
import * as Genesis from "../protocol/Genesis.ts";
import { addJsonOption, report, type ReportOptions } from "./report.ts";

/** `crema genesis` and `crema config` check configuration files. */
export function addChecks(program: Command): void {
  addJsonOption(program.command("genesis"))
    .description("check a cluster config and print its genesis hash")
    .requiredOption("--cluster-file <file>", "cluster config")
    .option("--address-book <file>", "also check that these contracts belong to it")
    .action((options: ReportOptions & { readonly clusterFile: string; readonly addressBook?: string }) => {
      const cluster = readClusterFile(options.clusterFile);
      if (options.addressBook !== undefined) checkDeployment(cluster, readAddressBook(options.addressBook));
      const genesisHash = Genesis.hash(cluster);
      report(options, { text: genesisHash, value: { genesisHash, l1ChainId: cluster.l1ChainId, name: cluster.name } });
    });
  const config = program.command("config").description("check a node's configuration and print it without secrets");
  addSettings(config, NODE_FIELDS).action(async (options: Record<string, string>) => {
    const node = readNodeConfig(sourcesOf(options));
    checkDeployment(readClusterFile(node.clusterFile), readAddressBook(node.addressBook));
    // Only observers have no keys.
    if (node.signer !== null) {
      await openTransportKey(node);
      await readSignerAddress("signer", node.signer, node.signerSecretFile);
    } else if (node.keyDir !== null || node.gateways === null) await readKeys(node, await openBls());
    print(JSON.stringify(redacted(NODE_FIELDS, node), null, 2));
  });
}
