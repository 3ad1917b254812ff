import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";

import JSON5 from "json5";
import { parse as parseYaml } from "yaml";

import type { Installation, ProgramName } from "../installation.ts";
import { Program } from "../program.ts";
import { Surface } from "./surface.ts";

/** The settings that are lists, with the keys of an entry. */
type Lists = Readonly<Record<string, readonly string[]>>;

interface Service {
  readonly program: ProgramName;
  readonly command: readonly string[];
  /** The settings that have no flag, with their environment variables. */
  readonly secrets?: Readonly<Record<string, string>>;
  readonly lists?: Lists;
}

/** The release's commands that read a settings file. */
const SERVICES: readonly Service[] = [
  { program: "crema", command: ["run"] },
  ...["observer", "signer", "op-sidecar", "op-order", "op-tags", "op-signer"].map((name): Service => ({
    program: "crema",
    command: [name, "run"],
  })),
  {
    program: "crema",
    command: ["market-maker", "run"],
    lists: {
      chains: "name rpcUrl escrow maxFeeGwei".split(" "),
      pairs: "name paysChain paysToken getsChain getsToken price spreadBasisPoints amountMin amountMax lockedMax".split(
        " ",
      ),
    },
  },
  {
    program: "relayer",
    command: ["run"],
    secrets: { key: "CREMA_RELAYER_KEY", redisUrl: "REDIS_URL" },
    lists: { remoteClients: "addressBook urls postEverySeconds feeCeilingGwei minTipGwei liftFrozenAt".split(" ") },
  },
];

/** Every file has this key, so the program never starts. Its complaint also shows that we still understand its messages. */
const TYPO = "noSuchSetting";

/** Resolves to the problems that a service finds in these settings. It lists all of them at once. */
type Trial = (settings: object, env?: Readonly<Record<string, string>>) => Promise<readonly string[]>;

/** The keys that each service accepts in its settings file and those that it requires, and the keys of the templates. */
export async function settingsOf(version: Installation, releasedCommands: Surface, folder: string): Promise<Surface> {
  const surface = new Surface();
  for (const service of SERVICES) {
    const path = [service.program, ...service.command].join(" ");
    const trial = trialOf(version, service, folder);
    await addFile(surface, path, trial, namesOf(path, releasedCommands), service.secrets ?? {});
    if (service.lists !== undefined) await addLists(surface, path, trial, service.lists);
  }
  addTemplate(surface, version, "cluster.yaml", parseYaml);
  addTemplate(surface, version, "mainnet.json5", JSON5.parse);
  return surface;
}

/** A file with every key shows which are unknown, and an empty one shows which are required. */
async function addFile(
  surface: Surface,
  path: string,
  trial: Trial,
  flagged: readonly string[],
  secrets: Readonly<Record<string, string>>,
): Promise<void> {
  const names = [...flagged, ...Object.keys(secrets)];
  // A service that reads a variable names it when its value is invalid.
  const invalid = Object.fromEntries(Object.values(secrets).map((variable) => [variable, "?".repeat(100)]));
  const [full, empty] = await Promise.all([trial(filled(names)), trial({}, invalid)]);
  surface.add(
    `the settings of ${path}`,
    "file",
    empty.flatMap((line) => /^(\w+) is missing/.exec(line)?.[1] ?? []),
  );
  const unknown = full.flatMap((line) => /^(\w+) \(.*\) is not a setting/.exec(line)?.[1] ?? []);
  for (const name of names) if (!unknown.includes(name)) surface.add(`${path}: ${name}`, "setting");
  for (const variable of Object.keys(invalid)) {
    if (empty.some((line) => line.includes(`(${variable})`))) surface.add(`${path}: $${variable}`, "variable");
  }
}

/** The same for the entries of lists. */
async function addLists(surface: Surface, path: string, trial: Trial, lists: Lists): Promise<void> {
  const withEntries = (entryOf: (keys: readonly string[]) => object): Promise<readonly string[]> =>
    trial(Object.fromEntries(Object.entries(lists).map(([name, keys]) => [name, [entryOf(keys)]])));
  const problems = await Promise.all([withEntries(filled), withEntries(() => ({}))]);
  for (const [name, keys] of Object.entries(lists)) {
    const [full = "", empty = ""] = problems.map((lines) => lines.find((line) => line.startsWith(`${name} (`)));
    surface.add(`${path}: an entry of ${name}`, "list entry", empty.match(/\w+(?= is missing)/g) ?? []);
    const known = keys.filter((key) => !full.includes(` ${key} is not a setting`));
    for (const key of known) surface.add(`${path}: ${name}[].${key}`, "setting");
  }
}

/** A flag that also has an environment variable is a setting: `--data-dir` is `dataDir` in the file. */
function namesOf(path: string, commands: Surface): readonly string[] {
  const flags = [...commands.entries.keys()].flatMap(
    (name) => new RegExp(`^${path} --(\\S+) from `).exec(name)?.[1] ?? [],
  );
  return flags.map((flag) => flag.replace(/-(.)/g, (_dash, letter: string) => letter.toUpperCase()));
}

function filled(names: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(names.map((name) => [name, "1"]));
}

function trialOf(version: Installation, { program, command }: Service, folder: string): Trial {
  return async (settings, env = {}) => {
    const file = join(folder, `settings-${randomUUID()}.json`);
    writeFileSync(file, JSON.stringify({ ...settings, [TYPO]: "1" }));
    const started = new Program(version, program, [...command, "--config", file], { env });
    await started.ended();
    const problems = [...started.output.matchAll(/^ +- (.*)$/gm)].map(([, line]) => line!);
    const isUnderstood = problems.some((line) => line.startsWith(TYPO) && line.includes("is not a setting"));
    assert(
      isUnderstood,
      `${command.join(" ")} of ${version.name} did not refuse an unknown setting:\n${started.output}`,
    );
    return problems;
  };
}

/** The keys of a file that deployers copy and edit. */
function addTemplate(surface: Surface, version: Installation, name: string, parse: (text: string) => unknown): void {
  const addKeys = (prefix: string, value: unknown): void => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return;
    for (const [key, inner] of Object.entries(value)) {
      surface.add(`${prefix}${key}`, "key");
      addKeys(`${prefix}${key}.`, inner);
    }
  };
  for (const path of version.files) if (basename(path) === name) addKeys(`${name}: `, parse(version.read(path)));
}
