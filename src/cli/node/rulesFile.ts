import { stringify } from "yaml";

import { checkDocument, subjectOf, valueAt } from "../../base/config/document.ts";
import { doubtAboutNumber } from "../../base/config/numbers.ts";
import { readTextFile } from "../../base/config/textFile.ts";
import { parseYamlDocument } from "../../base/config/yamlDocument.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import { ruleDate } from "../../node/health/ruleDate.ts";
import * as Rules from "../../protocol/Rules.ts";

/** Reads a rules file. Doubtful numbers are refused, because a signature cannot be taken back. Throws `ConfigError`. */
export function readRulesFile(path: string): Rules.Rules {
  const document = parseYamlDocument(readTextFile(path), path);
  const version = valueAt(document.value, ["version"]);
  // A later version has settings that this one would report as typos.
  if (typeof version === "number" && version > Rules.VERSION_MAX) {
    throw new ConfigError([`${subjectOf(document, ["version"])}: ${unsupported(version, Rules.VERSION_MAX)}`]);
  }
  const file = checkDocument(document, Rules.schema);
  const doubts = document.spots.flatMap(({ path: key, written }) => {
    const value = valueAt(document.value, key);
    const doubt = typeof value === "number" && written !== undefined && doubtAboutNumber(written, String(value));
    return typeof doubt === "string" ? [`${subjectOf(document, key)} ${doubt}`] : [];
  });
  if (doubts.length > 0) throw new ConfigError(doubts);
  return Rules.fromFile(file);
}

export function unsupported(version: number, versionMax: number): string {
  return `the rules need protocol version ${version}, and this release runs up to version ${versionMax}, so upgrade it first`;
}

/** The text of a rules file. */
export function writeRulesFile(rules: Rules.Rules): string {
  const yaml = stringify(Rules.toFile(rules)).replace(
    /^(?:notBeforeMs|expiresMs): (\d+)$/gm,
    (line, ms: string) => `${line} # ${ruleDate(Number(ms))}`,
  );
  return `# Change what you need, and give the same file to every operator. Limits can only grow.\n${yaml.trimEnd()}`;
}
