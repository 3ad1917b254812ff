import { ConfigError } from "../../base/config/configTable.ts";
import { warnOfInput } from "../../base/config/warnings.ts";
import { printNotice } from "../../base/program/terminal.ts";
import { readAddressBook } from "../../l1/deployment/addressBook.ts";
import { checkDeployment, genesisDate, inspectClusterFile, quotedName } from "../../l1/deployment/clusterFile.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import { FIRST_VERSION } from "../../protocol/Rules.ts";
import { report, table, type ReportOptions } from "../output/report.ts";

interface Options extends ReportOptions {
  readonly clusterFile: string;
  readonly addressBook?: string;
  readonly strict?: boolean;
}

const DOUBTS_ADVICE =
  "`crema deploy` refuses this file for a new network. If a network already runs on it, its values must stay as read.";

/** `crema genesis`. Scripts read the hash from standard output, so everything else goes to standard error. */
export function checkGenesis(options: Options): void {
  const { cluster, doubts } = inspectClusterFile(options.clusterFile);
  // With an address book, nothing is left to decide, and scripts may read both streams together.
  const isForPeople = options.json !== true && (options.addressBook === undefined || process.stderr.isTTY);
  if (isForPeople) printNotice(`${describeCluster(cluster)}\n`);
  if (doubts.length > 0 && options.strict === true) throw new ConfigError(doubts);
  if (doubts.length > 0) for (const warning of [...doubts, DOUBTS_ADVICE]) warnOfInput(warning);
  if (options.addressBook !== undefined) checkDeployment(cluster, readAddressBook(options.addressBook));
  const genesisHash = Genesis.hash(cluster);
  report(options, { text: genesisHash, value: { genesisHash, l1ChainId: cluster.l1ChainId, name: cluster.name } });
}

/** Lists every value that is in the genesis hash, with its unit. */
function describeCluster(cluster: ClusterConfig): string {
  const { name, l1Finality, shards, limits, predecessor } = cluster;
  const escaped = quotedName(name) === JSON.stringify(name) ? "" : ` = ${quotedName(name)}`;
  const layouts = shards.map((row) => `${String(row.shards)} for up to ${String(row.members)} members`);
  const rows: Record<Exclude<keyof ClusterConfig, "limits"> | `limits.${keyof typeof limits}`, string> = {
    name: `${JSON.stringify(name)}${escaped} (part of the hash: letter case and accents count)`,
    l1ChainId: String(cluster.l1ChainId),
    genesisTimeMs: `${genesisDate(cluster.genesisTimeMs)} (${String(cluster.genesisTimeMs)} ms since 1970)`,
    epochLength: count(cluster.epochLength, "blocks"),
    protocolVersion: String(cluster.protocolVersion ?? FIRST_VERSION),
    predecessor:
      predecessor === undefined
        ? "none"
        : `block ${String(predecessor.height)} (${predecessor.block}) of genesis ${predecessor.genesisHash}`,
    deltaMs: count(cluster.deltaMs, "ms"),
    emptyBlockDelayMs: count(cluster.emptyBlockDelayMs, "ms"),
    timeoutGrowthPercent: `${String(cluster.timeoutGrowthPercent)}%`,
    timeoutMaxMs: count(cluster.timeoutMaxMs, "ms"),
    skipTimeoutMs: count(cluster.skipTimeoutMs, "ms"),
    maxClockDriftMs: count(cluster.maxClockDriftMs, "ms"),
    maxAnchorLag: count(cluster.maxAnchorLag, "L1 blocks"),
    l1Finality:
      l1Finality.mode === "finalized" ? "when L1 finalizes a block" : count(l1Finality.depth, "L1 blocks deep"),
    voteWindow: count(cluster.voteWindow, "views"),
    inlineTotalBytesMax: size(cluster.inlineTotalBytesMax),
    shards: layouts.length === 0 ? "one for each member" : layouts.join("; "),
    freeBytesPerSecond: count(cluster.freeBytesPerSecond, "bytes per second"),
    "limits.transactionBytesMax": size(limits.transactionBytesMax),
    "limits.transactionsMax": count(limits.transactionsMax, "transactions per block"),
    "limits.namespacesMax": count(limits.namespacesMax, "namespaces per block"),
    "limits.payloadBytesMax": size(limits.payloadBytesMax),
  };
  return table(Object.entries(rows));
}

function count(value: number, unit: string): string {
  return `${value.toLocaleString("en-US")} ${unit}`;
}

/** Adds a larger unit only if it is exact. */
function size(bytes: number): string {
  const [kibibytes, mebibytes] = [bytes / 1024, bytes / 1024 / 1024];
  if (bytes === 0 || !Number.isInteger(kibibytes)) return count(bytes, "bytes");
  return `${count(bytes, "bytes")} (${Number.isInteger(mebibytes) ? count(mebibytes, "MiB") : count(kibibytes, "KiB")})`;
}
