import { checkDocument, subjectOf, valueAt, type Document } from "../../base/config/document.ts";
import { doubtAboutNumber } from "../../base/config/numbers.ts";
import { readBytes, textOf } from "../../base/config/textFile.ts";
import { warnOfInput, type Warn } from "../../base/config/warnings.ts";
import { parseYamlDocument } from "../../base/config/yamlDocument.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import type { AddressBook } from "./addressBook.ts";

/** From 2001 to 2286, a time in milliseconds has 13 digits. */
const TIME_DIGITS = 13;

export interface ClusterFile {
  readonly cluster: ClusterConfig.ClusterConfig;
  /** The values that may not be what their author meant. They are used as read, because they are in the hash. */
  readonly doubts: readonly string[];
}

/** Reads the cluster config of a network that exists, so doubtful values only cause warnings. Throws `ConfigError`. */
export function readClusterFile(path: string, warn: Warn = warnOfInput): ClusterConfig.ClusterConfig {
  const { cluster, doubts } = inspectClusterFile(path, warn);
  for (const doubt of doubts) warn(`${doubt}. If the network already runs on this file, its values must stay as read.`);
  return cluster;
}

/** Reads a cluster config, and leaves it to the caller to act on the doubts. Throws `ConfigError`. */
export function inspectClusterFile(path: string, warn: Warn = warnOfInput): ClusterFile {
  try {
    const bytes = readBytes(path, warn);
    const text = textOf(bytes, path, warn);
    const document = asReleased(bytes.toString("utf8"), path) ?? parseYamlDocument(text, path);
    const cluster = ClusterConfig.parse(checkDocument(document, ClusterConfig.schema));
    return { cluster, doubts: doubtsAbout(document, cluster) };
  } catch (error) {
    if (error instanceof ConfigError) throw new ConfigError(error.problems.map((problem) => `clusterFile: ${problem}`));
    if (!(error instanceof ClusterConfig.ClusterConfigError)) throw error;
    throw new ConfigError(error.problems.map((problem) => `clusterFile ${path}: ${problem}`));
  }
}

/** A file that the first release accepted keeps its hash, even if a stray CR became part of the name. */
function asReleased(text: string, path: string): Document | undefined {
  try {
    const document = parseYamlDocument(text, path);
    return ClusterConfig.schema.safeParse(document.value).success ? document : undefined;
  } catch (error) {
    if (error instanceof ConfigError) return undefined;
    throw error;
  }
}

function doubtsAbout(document: Document, { name, genesisTimeMs }: ClusterConfig.ClusterConfig): readonly string[] {
  const numbers = document.spots.map(({ path, written }) => {
    const value = valueAt(document.value, path);
    const isNumber = typeof value === "number" && written !== undefined;
    return { path, doubt: isNumber ? doubtAboutNumber(written, String(value)) : undefined };
  });
  const others = [
    { path: ["name"], doubt: doubtAboutName(name) },
    { path: ["genesisTimeMs"], doubt: doubtAboutTime(genesisTimeMs) },
  ];
  return [...others, ...numbers].flatMap(({ path, doubt }) =>
    doubt === undefined ? [] : [`${subjectOf(document, path)} ${doubt}`],
  );
}

function doubtAboutName(name: string): string | undefined {
  const risk = "so the same name typed again gives another genesis hash";
  if (name.includes("\uFFFD")) return `has a character that was lost in a wrong encoding, ${risk}`;
  if (name !== name.normalize("NFC")) return `has accents as separate characters (Unicode NFD, not NFC), ${risk}`;
  // Joiners are part of the spelling in emoji and in some scripts.
  const shown = name.replaceAll(/(?<=[^ -~])[\u200C\u200D](?=[^ -~])/g, "");
  const isHidden = name !== name.trim() || /[\p{Cc}\p{Cf}]|(?! )\p{Z}/u.test(shown);
  return isHidden ? `has an invisible character, or a space at one end, ${risk}` : undefined;
}

function doubtAboutTime(ms: number): string | undefined {
  const digits = String(ms).length;
  if (digits === TIME_DIGITS) return undefined;
  const advice =
    digits === TIME_DIGITS - 3
      ? `it seems to be in seconds, so write ${String(ms)}000 for ${genesisDate(1_000 * ms)}`
      : `expected milliseconds since 1970, which have ${String(TIME_DIGITS)} digits`;
  return `is ${String(ms)}, which is ${genesisDate(ms)}: ${advice}`;
}

export function genesisDate(ms: number): string {
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? "beyond the calendar" : date.toISOString();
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
      ...respellingOf(cluster, book),
    );
  }
  if (problems.length > 0) throw new ConfigError(problems);
}

/** Two hashes do not say what differs. A name that was typed again is the likeliest cause, and the hardest to see. */
function respellingOf(cluster: ClusterConfig.ClusterConfig, book: AddressBook): readonly string[] {
  const given = cluster.name.trim();
  const lower = given.toLowerCase();
  const cases = [given, lower, given.toUpperCase(), lower.replaceAll(/(?<=^| )./gu, (first) => first.toUpperCase())];
  const name = cases
    .flatMap((each) => [each.normalize("NFC"), each.normalize("NFD")])
    .find((each) => Genesis.hash({ ...cluster, name: each }) === book.genesisHash);
  if (name === undefined) return [];
  return [`only the name differs: write name: ${quotedName(name)}, because letter case and the form of accents count`];
}

/** Quotes a name for YAML, with escapes that show what looks alike but hashes differently. */
export function quotedName(name: string): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(name).replaceAll(/[^ -~]/g, escape);
}
