import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { describe, expect, it } from "vitest";
import { parse as parseYaml } from "yaml";

import { deploy, writeVerificationFiles } from "../../deploy/actions.ts";
import { inspectParameters, readParameters } from "../../deploy/parameters.ts";
import { checkConfig } from "../../src/cli/node/check.ts";
import { checkGenesis } from "../../src/cli/node/genesis.ts";
import { readSettingsFile } from "../../src/cli/opStack/settings.ts";
import { readAddressBook } from "../../src/l1/deployment/addressBook.ts";
import { checkDeployment, inspectClusterFile, readClusterFile } from "../../src/l1/deployment/clusterFile.ts";
import * as ClusterConfig from "../../src/protocol/ClusterConfig.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { NetworkFileError, readNetworkFile } from "../../src/sdk/networkFile.ts";
import { captured, inputFile, scratchHome } from "../support/inputFiles.ts";
import { SAVED_AS } from "../support/savedText.ts";

const CLUSTER = `name: café
l1ChainId: 1
genesisTimeMs: 1798272000000
freeBytesPerSecond: 800000
epochLength: 1000
deltaMs: 500
emptyBlockDelayMs: 400
timeoutGrowthPercent: 150
timeoutMaxMs: 10000
skipTimeoutMs: 5000
maxClockDriftMs: 2000
maxAnchorLag: 96
l1Finality: { mode: finalized }
voteWindow: 64
inlineTotalBytesMax: 786432
shards: []
limits: { transactionBytesMax: 131072, transactionsMax: 10000, namespacesMax: 100, payloadBytesMax: 4194304 }
`;
const PARAMETERS = `{
  token: "development", // anyone's
  leases: { capacity: 3200000, pricePerGigabyte: 50 },
  stakeTable: { unbonding: 60, rotationInterval: 5, bond: 10, minSeatStake: 100, minFirstStake: 400,
    launchPenalty: 0.1, rampDuration: 31536000 },
  lightClient: { ringInterval: 5 },
}
`;

/** How the release read a cluster file. */
const releasedHash = (text: string): string => Genesis.hash(ClusterConfig.parse(parseYaml(text)));
const clusterWith = (line: string): string => CLUSTER.replace(new RegExp(`^${line.split(":")[0]!}:.*`, "m"), line);
const priced = (price: string): string => inputFile("p.json5", PARAMETERS.replace("byte: 50", `byte: ${price}`));
const pretty = (value: object): string => JSON.stringify(value, null, 2);

const CONTRACTS = "stakeTable lightClient slasher confirmationVerifier outages leases swaps token".split(" ");
const BOOK = {
  chainId: 1,
  ...Object.fromEntries(CONTRACTS.map((name) => [name, `0x${"ab".repeat(20)}`])),
  deployedAtBlock: 1,
  genesisHash: releasedHash(CLUSTER),
};
const NETWORK = { l1Url: "http://l1.example", nodeUrls: ["http://node.example"], epochLength: 10, ...BOOK };

describe("the files of a network", () => {
  it.each(Object.entries(SAVED_AS))("give the same result in %s", (_, save) => {
    const errors = captured("stderr");
    expect(Genesis.hash(readClusterFile(inputFile("c.yaml", save(CLUSTER))))).toBe(BOOK.genesisHash);
    expect(readAddressBook(inputFile("a.json", save(pretty(BOOK))))).toEqual(BOOK);
    expect(readNetworkFile(inputFile("n.json", save(pretty(NETWORK))))).toEqual(NETWORK);
    expect(readParameters(inputFile("p.json5", save(PARAMETERS)))).toEqual(readParameters(priced("50")));
    expect(readSettingsFile(inputFile("s.yaml", save("signatures: 2\n")))).toEqual({ signatures: 2 });
    expect(errors()).toBe("");
  });

  it("give the same result in any letter case, and under ~", () => {
    const upper = (text: string): string =>
      text
        .toUpperCase()
        .replace("CAFÉ", "café")
        .replaceAll(/\w+\.EXAMPLE/g, (host) => host.toLowerCase());
    writeFileSync(join(scratchHome(), "n.json"), upper(pretty(NETWORK)));
    expect(readNetworkFile("~/n.json")).toEqual(NETWORK);
    expect(Genesis.hash(readClusterFile(inputFile("c.yaml", upper(CLUSTER))))).toBe(BOOK.genesisHash);
    expect(readParameters(inputFile("p.json5", upper(PARAMETERS)))).toEqual(readParameters(priced("50")));
    const settings = inputFile("s.yaml", "Order: Committee\nCheckers: { Paris: 0XAB }\n");
    expect(readSettingsFile(settings)).toEqual({ order: "committee", checkers: { Paris: "0xab" } });
  });
});

describe("an address book", () => {
  it("may be network.json or a saved /v1/network", () => {
    expect(readAddressBook(inputFile("n.json", pretty({ ...NETWORK, name: "mine" })))).toEqual(BOOK);
    expect(readAddressBook(inputFile("v1.json", JSON.stringify({ ...BOOK, epochLength: "10" })))).toEqual(BOOK);
  });

  it.each([
    ['"chainId": 1,', '"chainId": null,', "a.json, line 2: chainId has no value"],
    ['"chainId": 1,', '"chainId": 9007199254740993,', "line 2: chainId is 9007199254740993: "],
    ['"chainId": 1,', "", "a.json: chainId is missing"],
    ['"0xabab', '"abab', "line 3: stakeTable: expected 0x and 20 bytes"],
  ])("with %s as %j is refused", (from, to, message) => {
    expect(() => readAddressBook(inputFile("a.json", pretty(BOOK).replace(from, to)))).toThrow(message);
  });

  it.each([
    ['"chainId": 1,', '"chainId": 2,\n"chainId": 1,', "line 3: chainId is a duplicate of line 2"],
    ['"chainId": 1,', '"chainId": 1.000,', "line 2: chainId is written as 1.000 and read as 1"],
    ['"0xabab', '"0xAbab', "line 3: stakeTable has an invalid checksum"],
  ])("with %s as %j is read as the release read it, with a warning", (from, to, message) => {
    const errors = captured("stderr");
    expect(readAddressBook(inputFile("a.json", pretty(BOOK).replace(from, to)))).toEqual(BOOK);
    expect(errors()).toContain(message);
  });
});

describe("network.json", () => {
  const withNodes = (...nodeUrls: string[]): string => inputFile("n.json", pretty({ ...NETWORK, nodeUrls }));

  it("loses a node whose URL has no scheme, with a warning, and is refused if no node is left", () => {
    const errors = captured("stderr");
    expect(readNetworkFile(withNodes("localhost:28600", "http://node.example"))).toEqual(NETWORK);
    expect(errors()).toContain("line 4: nodeUrls.0 cannot be used: expected a URL that starts with http://");
    expect(() => readNetworkFile(withNodes("localhost:28600"))).toThrow(NetworkFileError);
    expect(() => readNetworkFile(withNodes("10.0.0.1:28600"))).toThrow("line 4: nodeUrls.0: expected a URL");
  });
});

describe("a cluster file", () => {
  it.each([
    ["freeBytesPerSecond: 800.000", "line 4: freeBytesPerSecond is written as 800.000 and read as 800, but the point"],
    ["freeBytesPerSecond: 010", "line 4: freeBytesPerSecond is written as 010 and read as 10, but a leading zero"],
    ["freeBytesPerSecond: 1000.00000000000000001", "and read as 1000, which rounds it"],
    ["genesisTimeMs: 1.79827E+12", "spreadsheets round numbers"],
    ["genesisTimeMs: 1798272000", "line 3: genesisTimeMs is 1798272000, which is 1970-01-21T19:31:12.000Z: it seems"],
    ["genesisTimeMs: 9000000000000000", "beyond the calendar"],
    ["name: cafe\u0301", "line 1: name has accents as separate characters"],
    ["name: main\u200bnet", "line 1: name has an invisible character"],
  ])("with %j keeps the release's hash, with a warning", (line, message) => {
    const errors = captured("stderr");
    const text = clusterWith(line);
    expect(Genesis.hash(readClusterFile(inputFile("c.yaml", text)))).toBe(releasedHash(text));
    expect(errors()).toContain(message);
  });

  it("keeps the release's hash if its name has a Latin-1 byte or a stray CR", () => {
    for (const bytes of [Buffer.from(CLUSTER, "latin1"), Buffer.from(clusterWith('name: "a\rb"'))]) {
      const { cluster, doubts } = inspectClusterFile(inputFile("c.yaml", bytes), () => undefined);
      expect([Genesis.hash(cluster), doubts.length]).toEqual([releasedHash(bytes.toString()), 1]);
    }
  });

  it("may have a name with joined emoji", () => {
    expect(inspectClusterFile(inputFile("c.yaml", clusterWith("name: 👩\u200d💻"))).doubts).toEqual([]);
  });

  it.each(["8e5", "800000.0", "0xC3500"])("may write an exact number as %s", (number) => {
    const { cluster, doubts } = inspectClusterFile(inputFile("c.yaml", clusterWith(`freeBytesPerSecond: ${number}`)));
    expect([cluster.freeBytesPerSecond, doubts]).toEqual([800_000, []]);
  });

  it.each([
    ["freeBytesPerSecond: 1,5", "line 4: freeBytesPerSecond is 1,5: expected plain digits"],
    ["freeBytesPerSecond: 1.5", "line 4: freeBytesPerSecond is 1.5: expected a whole number"],
    ["freeBytesPerSecond: 9007199254740993", "line 4: freeBytesPerSecond is 9007199254740993: "],
    ["genesisTimeMs:", "line 3: genesisTimeMs has no value"],
    ["shards: []\nshard: []", "line 17: shard is not a setting; did you mean shards?"],
    ["shards: []\nshards: []", "line 17: shards is a duplicate of line 16"],
  ])("with %j is refused", (line, message) => {
    expect(() => readClusterFile(inputFile("c.yaml", clusterWith(line)))).toThrow(message);
  });

  it.each(["Café", "cafe\u0301"])("named %s is told which spelling the contracts have", (name) => {
    const { cluster } = inspectClusterFile(inputFile("c.yaml", clusterWith(`name: ${name}`)));
    const book = readAddressBook(inputFile("a.json", pretty(BOOK)));
    expect(() => checkDeployment(cluster, book)).toThrow('only the name differs: write name: "caf\\u00e9"');
  });
});

describe("deployment parameters", () => {
  it.each([
    ["0.0000004", "line 3: leases.pricePerGigabyte is written as 0.0000004 and read as 0, which rounds it"],
    ["0.0000014", "and read as 0.000001, which rounds it: an amount has at most 6 decimal places"],
    ["123456789012345.678", "which rounds it"],
    ["1.500", "the point may separate thousands: write 1500 or 1.5"],
    ["1,5", "line 3: write numbers with a decimal point"],
    ["010", "line 3: a number cannot start with 0"],
    ["", "line 3: a value is missing"],
    ["1, pricePerGigabyte: 2", "line 3: leases.pricePerGigabyte is a duplicate of line 3"],
  ])("with the price %j are refused", (price, message) => {
    expect(() => readParameters(priced(price))).toThrow(message);
  });

  it("are exact", () => {
    const prices = ["0.000001", "1e3", "0.125", "1.1250"].map(
      (each) => readParameters(priced(each)).leases.pricePerGigabyte,
    );
    expect(prices).toEqual([10n ** 12n, 10n ** 21n, 125n * 10n ** 15n, 1125n * 10n ** 15n]);
  });

  it("stop a new deployment if they are in doubt, but not the commands for one that exists", async () => {
    const [errors, output] = [captured("stderr"), captured("stdout")];
    const [parameters, cluster] = [priced("0.0000014"), inputFile("c.yaml", clusterWith("genesisTimeMs: 1798272000"))];
    const addressBook = `${cluster}.json`;
    const deploying = deploy({ parameters, cluster, addressBook, l1Url: "http://127.0.0.1:1" });
    await expect(deploying).rejects.toThrow(/nothing was deployed.*\n.*pricePerGigabyte.*\n.*genesisTimeMs/);
    expect(existsSync(`${addressBook}.plan`)).toBe(false);

    expect(inspectParameters(parameters).parameters.leases.pricePerGigabyte).toBe(10n ** 12n);
    writeFileSync(addressBook, pretty(BOOK));
    writeVerificationFiles({ parameters, cluster, addressBook, out: `${cluster}.out` });
    expect(output()).toContain("wrote the verification files");
    expect(errors()).toContain("The network was deployed with the value as read");
  });
});

describe("crema genesis", () => {
  it("prints only the hash for scripts, and what it understood for people", () => {
    const [errors, output] = [captured("stderr"), captured("stdout")];
    checkGenesis({ clusterFile: inputFile("c.yaml", CLUSTER) });
    expect(output()).toBe(`${BOOK.genesisHash}\n`);
    expect(errors()).toMatch(/name +"café" = "caf\\u00e9" \(part of the hash/);
    expect(errors()).toMatch(/genesisTimeMs +2026-12-26T08:00:00.000Z/);
    expect(errors()).toMatch(/freeBytesPerSecond +800,000 bytes per second/);
    expect(errors()).toMatch(/transactionBytesMax +131,072 bytes \(128 KiB\)/);
  });

  it("warns of a doubtful value, and refuses it with --strict", () => {
    const [errors, output] = [captured("stderr"), captured("stdout")];
    const clusterFile = inputFile("c.yaml", clusterWith("freeBytesPerSecond: 800.000"));
    expect(() => checkGenesis({ clusterFile, strict: true })).toThrow("write 800000 or 800");
    checkGenesis({ clusterFile });
    expect(output()).toBe(`${releasedHash(readFileSync(clusterFile, "utf8"))}\n`);
    expect(errors()).toMatch(/warning: .*line 4: freeBytesPerSecond is written as 800.000/);
  });
});

describe("crema config", () => {
  const settings = (): Record<string, string> => ({
    clusterFile: inputFile("c.yaml", CLUSTER),
    addressBook: inputFile("n.json", pretty(NETWORK)),
    l1Urls: "http://127.0.0.1:1",
    dataDir: "no-such-data",
  });

  it("checks an observer's settings, and says where the paths lead", async () => {
    const [errors, output, home] = [captured("stderr"), captured("stdout"), scratchHome()];
    await checkConfig({ ...settings(), gateways: "http://node.example", l1Snapshot: "~/events" });
    expect(JSON.parse(output())).toMatchObject({ dataDir: "no-such-data", l1Snapshot: join(home, "events") });
    expect(errors()).toContain(`${resolve("no-such-data")} (does not exist)`);
  });

  it("says what a validator and an observer lack", async () => {
    captured("stderr");
    await expect(checkConfig(settings())).rejects.toThrow(/keyDir is missing.*an observer needs gateways/);
    await expect(checkConfig({ ...settings(), observer: true })).rejects.toThrow("gateways is missing");
  });
});
