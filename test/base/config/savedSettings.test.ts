import { mkdirSync } from "node:fs";
import { join } from "node:path";

import { Command, Option } from "commander";
import { describe, expect, it } from "vitest";

import { readRelayerConfig } from "../../../relayer/config.ts";
import { readConfig } from "../../../src/base/config/configTable.ts";
import { JSON_DEPTH_MAX, parseJsonDocument } from "../../../src/base/config/jsonDocument.ts";
import { choosePath, expandHome } from "../../../src/base/config/paths.ts";
import { readTextFile, TEXT_FILE_BYTES_MAX } from "../../../src/base/config/textFile.ts";
import { tidyInputs } from "../../../src/base/program/inputs.ts";
import { addSettings, httpUrl } from "../../../src/base/program/options.ts";
import { NODE_FIELDS, readNodeConfig, type NodeConfig } from "../../../src/node/setup/nodeConfig.ts";
import { SIDECAR_FIELDS } from "../../../src/opstack/sidecar/config.ts";
import { captured, inputFile, scratchFolder, scratchHome } from "../../support/inputFiles.ts";
import { SAVED_AS } from "../../support/savedText.ts";

const NEEDED = { dataDir: "data", clusterFile: "c.yaml", addressBook: "a.json", l1Urls: "http://127.0.0.1:1" };
const YAML = "dataDir: data # café\nclusterFile: c.yaml\naddressBook: a.json\nl1Urls: [http://127.0.0.1:1]\n";
const VARIABLES = `# a node
export CREMA_DATA_DIR="data"
CREMA_CLUSTER_FILE='c.yaml' # a comment
CREMA_ADDRESS_BOOK = a.json

CREMA_L1_URLS=http://127.0.0.1:1
CREMA_GATEWAYS=
PATH_OF_ANOTHER_PROGRAM=1
`;
const CLEAN = readNodeConfig({ flags: NEEDED, env: {} });

const fromFile = (content: string | Uint8Array): NodeConfig =>
  readNodeConfig({ flags: {}, env: {}, file: inputFile("node.yaml", content) });

describe("a settings file", () => {
  it.each(Object.entries(SAVED_AS))("gives the same result in %s, as YAML, JSON or variables", (_, save) => {
    for (const text of [YAML, JSON.stringify(NEEDED, null, "\t"), VARIABLES])
      expect(fromFile(save(text))).toEqual(CLEAN);
  });

  it("may have any letter case in names, words and schemes", () => {
    const text = `${YAML}APIPORT: 81\nlogLevel: WARN\narchive: Yes\npayloadRetentionHeights: 20_000\ngateways: HTTP://a/Key`;
    const changes = { apiPort: 81, logLevel: "warn", archive: true, payloadRetentionHeights: 20_000 };
    expect(fromFile(text)).toEqual({ ...CLEAN, ...changes, gateways: ["http://a/Key"] });
  });

  it.each([
    ["apiPort: 1\napiPort: 2", "node.yaml, line 6: apiPort is a duplicate of line 5"],
    ["apiPort: 1\nApiPort: 2", "line 6: ApiPort is a duplicate of line 5"],
    ["gateways:", "node.yaml, line 5) has no value"],
    ["keyDir: ~", 'write "~" for the home directory'],
    ["l1Url: http://a", "line 5) is not a setting; did you mean l1Urls?"],
    ["api-port: 1", "did you mean apiPort?"],
    ["constructor: 1", "is not a setting"],
    ["apiPort: 8.080", 'line 5) is "8.080": expected a whole number from 0 to 65535, in plain digits'],
    ["apiPort: 1,5", "in plain digits"],
    ["apiPort: 1e3", "in plain digits"],
    ["gateways: localhost:8080", "expected an address such as https://"],
    ["\tapiPort: 1", "neither YAML nor JSON: line 5: "],
  ])("with %j is refused with the line and the cause", (lines, message) => {
    expect(() => fromFile(`${YAML}${lines}\n`)).toThrow(message);
  });

  it.each([
    ["CREMA_DATA_DIR=other", "line 9: CREMA_DATA_DIR is a duplicate of line 2"],
    ['CREMA_KEY_DIR="keys', "line 9: the value of CREMA_KEY_DIR must end with its closing quote"],
    ["CREMA_KEY_DIR=$HOME/keys", "line 9: the value of CREMA_KEY_DIR has a $"],
    ["keyDir=keys", "line 9: write `keyDir: …`, or CREMA_KEY_DIR=…"],
    ["keys", "line 9: expected NAME=value"],
  ])("of variables with %j is refused with the line and the cause", (line, message) => {
    expect(() => fromFile(`${VARIABLES}${line}\n`)).toThrow(message);
  });

  it("is still accepted with a Latin-1 comment or a leading zero, but with a warning", () => {
    const errors = captured("stderr");
    expect(fromFile(Buffer.from(`${YAML}apiPort: 010\n`, "latin1"))).toEqual({ ...CLEAN, apiPort: 10 });
    expect(errors()).toMatch(/line 1 has an invalid byte.*\n.*line 5\) is 010, which is read as decimal/);
  });

  it("has a maximum size", () => {
    expect(readTextFile(inputFile("max", Buffer.alloc(TEXT_FILE_BYTES_MAX, "x")))).toHaveLength(TEXT_FILE_BYTES_MAX);
    expect(() => readTextFile(inputFile("over", Buffer.alloc(TEXT_FILE_BYTES_MAX + 1, "x")))).toThrow("longer than");
  });
});

describe("variables", () => {
  it("lose the CR, quotes, byte order mark and `export` that an environment file leaves in them", () => {
    const env = {
      "\uFEFFCREMA_DATA_DIR": "data\r",
      "export CREMA_CLUSTER_FILE": '"c.yaml"\r',
      CREMA_ADDRESS_BOOK: "'a.json' ",
      CREMA_L1_URLS: "http://127.0.0.1:1\r",
      CREMA_API_PORT: "\r",
    };
    expect(readNodeConfig({ flags: {}, env })).toEqual(CLEAN);
  });

  it("keep the quotes of a shell command", () => {
    const env = { CREMA_OP_RESTART_COMMAND: '"/opt/op node/restart"\r' };
    const { restartCommand } = SIDECAR_FIELDS;
    expect(readConfig({ restartCommand }, [], { flags: {}, env })).toEqual({
      restartCommand: '"/opt/op node/restart"',
    });
  });

  it("follow the same rules in the relayer, and in the entries of a list", () => {
    const home = scratchHome();
    const env = {
      CREMA_L1_URLS: "http://a",
      CREMA_NODE_URLS: "http://b",
      CREMA_ADDRESS_BOOK: "~/a.json",
      CREMA_RELAYER_KEY_FILE: "~/key\r",
      CREMA_L1_FINALITY: "TAG",
      CREMA_SIGNER_ADDRESS: `0X${"AB".repeat(20)}`,
      REDIS_URL: '"REDIS://:Secret@c"',
      CREMA_REMOTE_CLIENTS: `'[{"AddressBook": "~/r.json", "urls": "http://d"}]'`,
    };
    expect(readRelayerConfig({ flags: {}, env })).toMatchObject({
      addressBook: join(home, "a.json"),
      keyFile: join(home, "key"),
      l1Finality: { kind: "tag" },
      signerAddress: `0x${"ab".repeat(20)}`,
      redisUrl: "redis://:Secret@c",
      remoteClients: [{ addressBook: join(home, "r.json") }],
    });
  });
});

describe("the options of a command", () => {
  function parse(args: readonly string[], env: Record<string, string>): { options: object; warnings: string[] } {
    const [program, warnings] = [new Command().exitOverride(), new Array<string>()];
    let options = {};
    const act = (given: object): void => void (options = given);
    addSettings(program.command("run"), NODE_FIELDS).action(act);
    program
      .command("stake")
      .option("--out <file>")
      .option("--name <text>")
      .addOption(new Option("--wallet <kind>").choices(["browser"]))
      .addOption(new Option("--l1-url <url>").env("CREMA_L1_URL").argParser(httpUrl))
      .action(act);
    tidyInputs(program, env, (message) => warnings.push(message));
    program.parse(args, { from: "user" });
    return { options, warnings };
  }

  it("follow the rules of settings, but text stays text", () => {
    const home = scratchHome();
    const url = '"HTTP://a"\r';
    const args = ["stake", "--out=~/out", "--name", "~", "--wallet", "Browser", "--l1-url", url];
    const options = { out: join(home, "out"), name: "~", wallet: "browser", l1Url: "http://a" };
    expect(parse(args, { CREMA_L1_URL: url })).toEqual({ options, warnings: [] });
  });

  it.each(["CREMA_API_PROT", "CREMA_APIPORT", "crema_api_port", "CREMA_PORT"])("warn of the variable %s", (name) => {
    const warning = `this command ignores the variable ${name}; did you mean CREMA_API_PORT?`;
    expect(parse(["run"], { [name]: "1" }).warnings).toEqual([warning]);
  });

  it("do not warn of the variables of other commands and programs", () => {
    const env = { CREMA_L1_URL: "http://a", CREMA_API_PORT: "1", CREMA_CAMPAIGNS: "full", API_PROT: "1" };
    expect(parse(["run"], env).warnings).toEqual([]);
  });
});

describe("a path", () => {
  const setUp = () => {
    const places = { home: scratchFolder(), workingDirectory: scratchFolder() };
    const warnings: string[] = [];
    return { places, warnings, warn: (message: string) => void warnings.push(message) };
  };

  it("starts in the home directory only if it starts with ~/", () => {
    const { places, warnings, warn } = setUp();
    const paths = ["~", "~/a", "~a", "./~/a", "a/~", "a"].map((path) => expandHome(path, warn, places));
    expect([paths, warnings]).toEqual([[places.home, join(places.home, "a"), "~a", "./~/a", "a/~", "a"], []]);
  });

  it("stays with the data that the release put under ./~, until both places exist", () => {
    const { places, warnings, warn } = setUp();
    const [old, meant] = [join(places.workingDirectory, "~/data"), join(places.home, "data")];
    mkdirSync(old, { recursive: true });
    expect(expandHome("~/data", warn, places)).toBe(old);
    expect(warnings.join()).toContain(`mv '${old}' '${meant}'`);
    mkdirSync(meant);
    expect(() => expandHome("~/data", warn, places)).toThrow("both exist");
  });

  it("stays with the data that the release put in a folder whose name ends in CR", () => {
    const { places, warnings, warn } = setUp();
    const old = join(places.workingDirectory, "data\r");
    expect(choosePath("data\r", "data", warn, places)).toBe("data");
    mkdirSync(old);
    const env = { CREMA_DATA_DIR: old };
    expect(readNodeConfig({ flags: { ...NEEDED, dataDir: undefined }, env, warn }).dataDir).toBe(old);
    expect(warnings.join()).toContain("data'$'\\r'''");
  });
});

describe("JSON", () => {
  it.each([
    ["", "it is empty"],
    ['{\n"a": 1,\n}', "line 2: remove the comma before }"],
    ['{\n"a": 1\n"b": 2}', "line 3: expected a comma"],
    ['{\n"a": ,\n"b": 2}', "line 2: a value is missing"],
    ['{\n"a": 1,5}', "line 2: a number cannot contain a comma"],
    ['{\n"a": 010}', "line 2: a number cannot start with 0"],
    ['{\n"a": "b,\n"c": 1}', "line 2: the closing quote is missing"],
    ['{\n// a\n"a": 1}', "line 2: JSON has no comments"],
    ["{\n“a”: 1}", "line 2: expected a name in straight double quotes"],
    ['{\n\u00a0"a": 1}', "line 2: there is a special space"],
    ['{\n"a": [1', "line 2: the file ends too early"],
    ["{}\n{}", "line 2: there is more text"],
  ])("%j is refused with the line and the cause", (text, message) => {
    expect(() => parseJsonDocument(text, "a.json")).toThrow(`a.json is not JSON: ${message}`);
  });

  it("is never quoted in an error, because it may be a key", () => {
    expect(() => parseJsonDocument("0xsecret", "a.json")).toThrow(/^(?!.*secret).*is not JSON/s);
  });

  it("has a maximum depth", () => {
    const nested = (depth: number): string => `${"[".repeat(depth)}1${"]".repeat(depth)}`;
    expect(JSON.stringify(parseJsonDocument(nested(JSON_DEPTH_MAX), "a").value)).toBe(nested(JSON_DEPTH_MAX));
    expect(() => parseJsonDocument(nested(JSON_DEPTH_MAX + 1), "a")).toThrow("levels");
  });
});
