import { readConfig, type Sources, type Table, type Values } from "../../base/config/configTable.ts";
import { httpUrl, list, oneOf, port, text } from "../../base/config/fieldParsers.ts";
import { SHARED_FIELDS } from "../../base/program/sharedSettings.ts";
import { BLOCK_TAGS } from "./blockTags.ts";

/** Settings of `crema op-tags run`. Each can be set by flag, environment variable or configuration file. */
export const TAGS_FIELDS = {
  gethUrl: {
    env: "CREMA_OP_GETH_URL",
    description: "public RPC URL of op-reth or op-geth (--http.port)",
    parse: httpUrl,
  },
  sidecarUrl: {
    env: "CREMA_OP_SIDECAR_URL",
    description: "URL of the sidecar that runs next to the execution client and reports the confirmed block",
    parse: httpUrl,
  },
  tags: {
    env: "CREMA_OP_TAGS",
    description: "block tags that resolve to the confirmed block (latest, safe, finalized, pending); none by default",
    parse: list(oneOf(BLOCK_TAGS), BLOCK_TAGS.length),
    default: "",
  },
  host: {
    env: "CREMA_OP_TAGS_HOST",
    description: "listen address for users",
    parse: text(255),
    default: "127.0.0.1",
  },
  port: { env: "CREMA_OP_TAGS_PORT", description: "listen port for users", parse: port, default: "8547" },
  logLevel: SHARED_FIELDS.logLevel,
} as const satisfies Table;

export type TagsConfig = Values<typeof TAGS_FIELDS>;

export function readTagsConfig(from: Sources): TagsConfig {
  return readConfig(TAGS_FIELDS, [], from);
}
