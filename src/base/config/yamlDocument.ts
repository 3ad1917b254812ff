import { isMap, isNode, isScalar, isSeq, LineCounter, parseDocument, type SchemaOptions } from "yaml";

import { ConfigError } from "../runtime/configError.ts";
import { messageOf } from "../runtime/errors.ts";
import type { Document, KeyPath, Spot } from "./document.ts";
import { readTextFile } from "./textFile.ts";

export const CONFIG_FILE_BYTES_MAX = 256 * 1024;

/** Reads every value as text, because an unquoted 0x… would lose its leading zeros as a number. */
export const AS_TEXT: SchemaOptions = { schema: "failsafe", customTags: ["null"] };

/** Parses YAML, which includes JSON. Throws `ConfigError`. */
export function parseYamlDocument(text: string, origin: string, options: SchemaOptions = {}): Document {
  if (text.length > CONFIG_FILE_BYTES_MAX) {
    throw new ConfigError([`the file ${origin} is longer than ${String(CONFIG_FILE_BYTES_MAX)} bytes`]);
  }
  const lineCounter = new LineCounter();
  const parsed = parseDocument(text, { ...options, lineCounter, prettyErrors: false, uniqueKeys: false });
  const lineOf = (offset: number): number => lineCounter.linePos(offset).line;
  const [error] = parsed.errors;
  if (error !== undefined) {
    // Some messages end in a quote from the file, which may be a secret.
    const cause = error.code === "MULTIPLE_DOCS" ? "--- starts a second document" : error.message.replace(/: .*/s, "");
    throw new ConfigError([
      `the file ${origin} is neither YAML nor JSON: line ${String(lineOf(error.pos[0]))}: ${cause}`,
    ]);
  }

  const spots: Spot[] = [];
  const duplicates: string[] = [];
  const startOf = (node: unknown): number => lineOf((isNode(node) ? node.range?.[0] : undefined) ?? 0);
  const visit = (node: unknown, path: KeyPath, line: number): void => {
    spots.push({ path, line, written: isScalar(node) ? text.slice(node.range?.[0], node.range?.[1]) : undefined });
    if (isSeq(node)) node.items.forEach((item, index) => visit(item, [...path, index], startOf(item)));
    if (!isMap(node)) return;
    const lines = new Map<string, number>();
    for (const { key, value } of node.items) {
      const [name, at] = [String(key), startOf(key)];
      const earlier = lines.get(name);
      if (earlier !== undefined) duplicates.push(duplicate(origin, [...path, name].join("."), at, earlier));
      lines.set(name, at);
      visit(value, [...path, name], at);
    }
  };
  visit(parsed.contents, [], 1);
  if (duplicates.length > 0) throw new ConfigError(duplicates);
  try {
    return { origin, value: parsed.toJS(), spots, doubts: [] };
  } catch (thrown) {
    throw new ConfigError([`the file ${origin} is neither YAML nor JSON: ${messageOf(thrown)}`]);
  }
}

export function duplicate(origin: string, name: string, line: number, earlier: number): string {
  return `${origin}, line ${String(line)}: ${name} is a duplicate of line ${String(earlier)}: remove one`;
}

/** Reads a YAML or JSON file whose lines are of no interest. Throws `ConfigError`. */
export function readYamlFile(path: string): unknown {
  return parseYamlDocument(readTextFile(path), path).value;
}
