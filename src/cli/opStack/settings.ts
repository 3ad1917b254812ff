import { readFileSync } from "node:fs";

import { parse as parseYaml } from "yaml";
import * as z from "zod";

import { ConfigError } from "../../base/config/configTable.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import * as Settings from "../../opstack/chain/settings.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { queryOpNode, type ChainView } from "./opNode.ts";
import { ORDERERS } from "./orderers.ts";
import { openNetwork, ownerOf, publish, readDraft, surveyNow, type PublishOptions } from "./publish.ts";

interface Options extends PublishOptions {
  readonly in?: string;
  readonly file?: string;
  readonly opNode?: string;
  readonly chainId?: bigint;
  readonly checker?: readonly string[];
  readonly removeChecker?: readonly string[];
  readonly signatures?: number;
  readonly order?: (typeof ORDERERS)[number];
}

/** The settings file. YAML is read as text, because an unquoted `0x…` would become a number. */
const fileSchema = z.strictObject({
  signatures: z.coerce.number().optional(),
  checkers: z.record(z.string(), z.string()).optional(),
  forks: z.record(z.string(), z.coerce.number()).optional(),
  order: z.enum(ORDERERS).optional(),
  continueFrom: z.strictObject({ number: z.coerce.number(), hash: z.string() }).optional(),
});
type FileSettings = z.output<typeof fileSchema>;

/** `crema op-sidecar settings`. */
export async function changeSettings(options: Options): Promise<void> {
  await (options.in === undefined ? prepare(options) : publish(readDraft(options.in), options));
}

async function prepare(options: Options): Promise<void> {
  const node = options.opNode === undefined ? undefined : await queryOpNode(options.opNode);
  const namespace = node?.namespace ?? (options.chainId === undefined ? undefined : NamespaceId(options.chainId));
  if (namespace === undefined) throw new ConfigError(["pass --op-node or --chain-id"]);
  const owner = await ownerOf(options);
  const { client, genesis } = await openNetwork(options);
  const chain = { genesis, namespace, owner };
  const present = (await surveyNow(client, chain)).settings?.settings;
  const settings = changed(present, requestedBy(options), node);
  await publish({ chain, present, settings, notes: [], signature: undefined }, options);
}

/** Options take precedence over the file. */
function requestedBy({
  file,
  checker = [],
  removeChecker = [],
  signatures,
  order,
}: Options): FileSettings & { removed: readonly string[] } {
  const requested = file === undefined ? {} : readSettingsFile(file);
  const added = checker.map((each): [string, string] => {
    const at = each.lastIndexOf("=");
    if (at < 1) throw new ConfigError([`checker must be name=key, not ${each}`]);
    return [each.slice(0, at), each.slice(at + 1)];
  });
  return {
    ...requested,
    checkers: { ...requested.checkers, ...Object.fromEntries(added) },
    removed: removeChecker,
    ...(signatures !== undefined && { signatures }),
    ...(order !== undefined && { order }),
  };
}

function readSettingsFile(path: string): FileSettings {
  let value: unknown;
  try {
    value = parseYaml(readFileSync(path, "utf8"), { schema: "failsafe" });
  } catch (error) {
    throw new ConfigError([`${path} cannot be used: ${messageOf(error)}`]);
  }
  const parsed = fileSchema.safeParse(value);
  if (parsed.success) return parsed.data;
  throw new ConfigError(parsed.error.issues.map((issue) => `${path}: ${issue.path.join(".")}: ${issue.message}`));
}

/** New settings never inherit the current `continueFrom`, because it would take effect again. */
export function changed(
  present: Settings.Settings | undefined,
  { removed, ...requested }: FileSettings & { removed: readonly string[] },
  node: Pick<ChainView, "forks" | "heads"> | undefined,
): Settings.Settings {
  const keys = new Map(present?.checkers.map(({ name, key }) => [name, key]));
  for (const [name, key] of Object.entries(requested.checkers ?? {})) keys.set(name, key);
  const unknown = removed.filter((name) => !keys.delete(name));
  if (unknown.length > 0) throw new ConfigError(unknown.map((name) => `there is no checker ${name}`));
  const head = node?.heads.unsafe;
  const first =
    present === undefined && head !== undefined ? { number: Number(head.number), hash: head.hash } : undefined;
  const continueFrom = requested.continueFrom ?? first;
  if (present === undefined && continueFrom === undefined) {
    throw new ConfigError([
      "the first settings must specify the block to continue from: pass --op-node, or set continueFrom in the file",
    ]);
  }
  const order = requested.order ?? present?.order;
  return Settings.parse({
    serial: (present?.serial ?? 0) + 1,
    signatures: requested.signatures ?? present?.signatures ?? Math.min(2, keys.size),
    checkers: [...keys].map(([name, key]) => ({ name, key })),
    forks: requested.forks ?? node?.forks ?? present?.forks ?? {},
    ...(order === "committee" && { order }),
    ...(continueFrom && { continueFrom }),
  });
}
