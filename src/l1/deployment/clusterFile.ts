import { ConfigError, parseConfigFile } from "../../base/config/configTable.ts";
import * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import type { AddressBook } from "./addressBook.ts";

/** Reads the cluster config. Throws `ConfigError`. */
export function readClusterFile(path: string): ClusterConfig.ClusterConfig {
  try {
    return ClusterConfig.parse(parseConfigFile(path));
  } catch (error) {
    if (error instanceof ConfigError) throw new ConfigError(error.problems.map((problem) => `clusterFile: ${problem}`));
    if (!(error instanceof ClusterConfig.ClusterConfigError)) throw error;
    throw new ConfigError(error.problems.map((problem) => `clusterFile ${path}: ${problem}`));
  }
}

/** Checks that the contracts were deployed for this cluster config. Throws `ConfigError`. */
export function checkDeployment(cluster: ClusterConfig.ClusterConfig, book: AddressBook): void {
  const problems: string[] = [];
  if (book.chainId !== cluster.l1ChainId) {
    problems.push(
      `the contracts are on chain ${String(book.chainId)}, but the cluster config specifies chain ${String(cluster.l1ChainId)}`,
    );
  }
  const genesis = Genesis.hash(cluster);
  if (book.genesisHash !== genesis) {
    problems.push(
      `the contracts were deployed for genesis ${book.genesisHash}, but the cluster config has genesis ${genesis}`,
    );
  }
  if (problems.length > 0) throw new ConfigError(problems);
}
