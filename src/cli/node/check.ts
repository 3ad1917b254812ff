import { existsSync } from "node:fs";
import { isAbsolute, resolve } from "node:path";

import { ConfigError, redacted, type Field } from "../../base/config/configTable.ts";
import { valueAt } from "../../base/config/document.ts";
import { visible } from "../../base/config/warnings.ts";
import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { print, printNotice } from "../../base/program/terminal.ts";
import { readAddressBook } from "../../l1/deployment/addressBook.ts";
import { checkDeployment, readClusterFile } from "../../l1/deployment/clusterFile.ts";
import { openTransportKey, readKeys, readSignerAddress } from "../../node/setup/identity.ts";
import { NODE_FIELDS, readNodeConfig, type NodeConfig } from "../../node/setup/nodeConfig.ts";
import { openBls } from "../../node/setup/openBls.ts";
import { table } from "../output/report.ts";

/** `crema config`. Scripts read the settings from standard output, so everything else goes to standard error. */
export async function checkConfig(options: Flags): Promise<void> {
  const node = readNodeConfig(sourcesOf(options));
  // This comes first, because it explains why a file is not found.
  printNotice(describePaths(node));
  checkDeployment(readClusterFile(node.clusterFile), readAddressBook(node.addressBook));
  if (options["observer"] === true || (node.keyDir === null && node.signer === null)) {
    checkObserver(node, options["observer"] === true);
  } else if (node.signer !== null) {
    await openTransportKey(node);
    await readSignerAddress("signer", node.signer, node.signerSecretFile);
  } else await readKeys(node, await openBls());
  print(JSON.stringify(redacted(NODE_FIELDS, node), null, 2));
}

function checkObserver({ gateways }: NodeConfig, isCertain: boolean): void {
  const observer = "gateways is missing: an observer gets its blocks from other nodes' gateways";
  const validator = "keyDir is missing: a validator needs keys (crema keygen), and an observer needs gateways instead";
  if (gateways === null) throw new ConfigError([isCertain ? observer : validator]);
  if (!isCertain) printNotice("There is no keyDir, so these settings are for `crema observer run`.");
}

/** Says where each path leads. */
function describePaths(node: NodeConfig): string {
  const rows = Object.entries<Field<unknown>>(NODE_FIELDS).flatMap(([name, { isPath }]): [string, string][] => {
    const path = valueAt(node, [name]);
    if (isPath !== true || typeof path !== "string") return [];
    // The signer may also be host:port.
    if (name === "signer" && !isAbsolute(path)) return [];
    return [[`  ${name}`, `${visible(resolve(path))}${existsSync(path) ? "" : " (does not exist)"}`]];
  });
  return `Relative paths start at the working directory, ${process.cwd()}:\n${table(rows)}`;
}
