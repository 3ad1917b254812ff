import { REMOTE_TABLE, TABLE } from "../../relayer/config.ts";
import { FieldError, type RecordTable, type Table } from "../../src/base/config/configTable.ts";
import { CHAIN_FIELDS, MARKET_MAKER_FIELDS, PAIR_FIELDS } from "../../src/marketMaker/config.ts";
import { NODE_FIELDS } from "../../src/node/setup/nodeConfig.ts";
import { SIGNER_PROCESS_FIELDS } from "../../src/node/setup/signerConfig.ts";
import { SIGNER_FIELDS } from "../../src/opstack/bond/config.ts";
import { ORDERING_FIELDS } from "../../src/opstack/ordering/config.ts";
import { SIDECAR_FIELDS } from "../../src/opstack/sidecar/config.ts";
import { TAGS_FIELDS } from "../../src/opstack/tags/config.ts";
import { code, page, table } from "./markdown.ts";

export const SERVICES: Readonly<Record<string, Table>> = {
  Node: NODE_FIELDS,
  "Remote signer": SIGNER_PROCESS_FIELDS,
  Relayer: TABLE,
  "op-sidecar": SIDECAR_FIELDS,
  "op-order": ORDERING_FIELDS,
  "op-tags": TAGS_FIELDS,
  "op-signer": SIGNER_FIELDS,
  "Market maker": MARKET_MAKER_FIELDS,
};

/** The settings that are lists, with the settings of their entries. */
const LISTS: Readonly<Record<string, RecordTable>> = {
  remoteClients: REMOTE_TABLE,
  chains: CHAIN_FIELDS,
  pairs: PAIR_FIELDS,
};

/** A parser states its range only when it refuses a value. */
function accepted({ parse, isPath }: RecordTable[string]): string {
  if (isPath === true) return "a path";
  try {
    parse("?");
    return "text";
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    return error.message.replace(/^expected /, "");
  }
}

function defaultOf(field: RecordTable[string]): string {
  if (field.default === undefined) return "**required**";
  return field.default === "" ? "" : code(field.default);
}

function entrySection(list: string, entry: RecordTable): string[] {
  const rows = Object.entries(entry).map(([key, field]) => [
    code(key),
    defaultOf(field),
    field.description,
    accepted(field),
  ]);
  return [`### Each entry of ${code(list)}`, table(["setting", "default", "meaning", "accepts"], rows)];
}

export function settingsPage(): string {
  return page("Settings", [
    "A service takes each setting from its flag, its variable, the file of `--config` or its default, in that order. The flag of `apiPort` is `--api-port`. The relayer's `key` and `redisUrl` have no flag, because they are secrets. [Files](../operating/files.md) says how values are read.",
    "The settings that a whole network shares are described in [cluster.yaml](../../deploy/cluster.yaml) and [the contracts' parameters](../../deploy/parameters/mainnet.json5).",
    ...Object.entries(SERVICES).flatMap(([name, fields]) => [
      `## ${name}`,
      table(
        ["setting", "variable", "default", "meaning", "accepts"],
        Object.entries(fields).map(([key, field]) => [
          code(key),
          code(field.env),
          defaultOf(field),
          field.description,
          accepted(field),
        ]),
      ),
      ...Object.entries(LISTS).flatMap(([list, entry]) => (list in fields ? entrySection(list, entry) : [])),
    ]),
  ]);
}
