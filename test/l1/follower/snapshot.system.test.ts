import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { mined } from "../../../src/l1/account.ts";
import { contractInterface, leasesAt, type ContractName } from "../../../src/l1/contracts.ts";
import { encodeEventFile, readEventFile, type EventFile } from "../../../src/l1/follower/eventFile.ts";
import { FinalizedState, type FinalizedStateOptions } from "../../../src/l1/follower/finalizedState.ts";
import type { EventLog } from "../../../src/l1/rpc/l1Data.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { deploy, type Deployment } from "../../relayer/support/deployment.ts";
import { startProxy, type Proxy } from "../../relayer/support/proxy.ts";
import { startAnvil, type Anvil } from "../../support/anvil.ts";
import { runCommand } from "../../support/runCommand.ts";
import { connect } from "../deployedL1.ts";

const folder = mkdtempSync(join(tmpdir(), "crema-snapshot-"));
const [bookFile, snapshotFile] = [join(folder, "addresses.json"), join(folder, "snapshot")];
const OTHER = `0x${"77".repeat(32)}`;
let anvil: Anvil;
let deployment: Deployment;
let genuine: EventFile;
/** An endpoint that has dropped everything below the snapshot's last block. */
let pruned: Proxy;

const crema = async (url: string, ...args: string[]): Promise<Record<string, unknown>> => {
  const { stdout } = await runCommand(["l1-snapshot", ...args, "--address-book", bookFile, "--l1-url", url, "--json"]);
  return JSON.parse(stdout) as Record<string, unknown>;
};
const stateOver = (url: string, options: Partial<FinalizedStateOptions> = {}): FinalizedState =>
  new FinalizedState({ client: connect(url), book: deployment.book, logger: silentLogger, ...options });

beforeAll(async () => {
  anvil = await startAnvil({ automine: true });
  deployment = await deploy(anvil, { epochLength: 100n, validators: 4, isInstalled: false, rotationInterval: 5 });
  const { book, deployer, stakeTable } = deployment;
  const tomorrow = Math.floor((await anvil.provider.getBlock("latest"))!.timestamp / 86_400) + 2;
  await mined(leasesAt(book.leases, deployer).lease(7, OTHER, 100_000, tomorrow, tomorrow + 1, 10n ** 24n));
  await deployment.register();
  await mined(stakeTable.exit(5));
  await anvil.mine(4);
  writeFileSync(bookFile, JSON.stringify(book));
  await crema(anvil.url, "create", "--out", snapshotFile);
  genuine = await readEventFile(snapshotFile, book);
  await deployment.register();
  await deployment.rotate();
  await anvil.rpc("anvil_mine", [140]);
  // This one is in the state, but not final.
  await mined(stakeTable.exit(6));
  pruned = await startProxy(anvil.url);
  pruned.lie = (method, _params, truth) =>
    method === "eth_getLogs"
      ? (truth as { blockNumber: string }[]).filter(({ blockNumber }) => BigInt(blockNumber) >= genuine.number)
      : undefined;
});
afterAll(async () => {
  await pruned.close();
  await anvil.stop();
  rmSync(folder, { recursive: true });
});

describe("ETH-20: behind an endpoint that has dropped the old events", () => {
  it("a new node gets the same view from a snapshot as from a full history, and then needs only its cache", async () => {
    await expect(stateOver(pruned.url).advance()).rejects.toThrow("l1Snapshot");
    const cacheFile = join(folder, "l1-events");
    const [full, fresh] = [stateOver(anvil.url), stateOver(pruned.url, { snapshotFile, cacheFile })];
    const restarted = stateOver(pruned.url, { snapshotFile: join(folder, "deleted"), cacheFile });
    for (const state of [full, fresh, restarted]) await state.advance();
    expect([full.stake.validators.size, full.stake.committees.length, full.leases.length]).toEqual([6, 2, 1]);
    for (const { block, stake, leases, lightClient } of [fresh, restarted]) {
      expect([block, stake, leases, lightClient]).toEqual([full.block, full.stake, full.leases, full.lightClient]);
    }
    expect(await crema(pruned.url, "check", "--in", cacheFile)).toMatchObject({ validators: 6, committees: 2 });
  });

  it("a snapshot can be continued but not made, also after an editor has saved it", async () => {
    const [out, saved] = [join(folder, "newer"), join(folder, "saved")];
    await expect(crema(pruned.url, "create", "--out", out)).rejects.toThrow("--from");
    expect(existsSync(out)).toBe(false);
    writeFileSync(saved, `\uFEFF${readFileSync(snapshotFile, "utf8").replace("\n", "\r\n")}\r\n`);
    expect(await crema(pruned.url, "create", "--out", out, "--from", saved)).toMatchObject({ committees: 2 });
    expect((await readEventFile(out, deployment.book)).logs.length).toBeGreaterThan(genuine.logs.length);
  });

  it("a snapshot that is missing or cut short is named", async () => {
    const file = join(folder, "short");
    await expect(stateOver(pruned.url, { snapshotFile: file }).advance()).rejects.toThrow(`${file}: ENOENT`);
    writeFileSync(file, readFileSync(snapshotFile).subarray(0, -10));
    await expect(crema(pruned.url, "check", "--in", file)).rejects.toThrow(`${file}: it is damaged`);
  });
});

describe("ETH-20: a forged snapshot", () => {
  type Forgery = (events: EventFile) => Partial<EventFile>;
  const topicOf = (contract: ContractName, name: string): string =>
    contractInterface(contract).getEvent(name)!.topicHash;
  const without =
    (contract: ContractName, name: string): Forgery =>
    ({ logs }) => ({ logs: logs.filter(({ topics }) => topics[0] !== topicOf(contract, name)) });
  /** Changes the first event with this name. */
  const changing =
    (contract: ContractName, name: string, change: (values: unknown[], log: EventLog) => Partial<EventLog>): Forgery =>
    ({ logs }) => {
      const at = logs.findIndex(({ topics }) => topics[0] === topicOf(contract, name));
      const abi = contractInterface(contract);
      const values = abi.parseLog(logs[at]!)!.args.toArray();
      const more = change(values, logs[at]!);
      return { logs: logs.with(at, { ...logs[at]!, ...abi.encodeEventLog(name, values), ...more }) };
    };
  const setting = (contract: ContractName, name: string, index: number, value: unknown): Forgery =>
    changing(contract, name, (values) => ((values[index] = value), {}));
  const adding =
    (contract: "StakeTable" | "L1LightClient", name: string, values: readonly unknown[]): Forgery =>
    ({ logs }) => {
      const address = contract === "StakeTable" ? deployment.book.stakeTable : deployment.book.lightClient;
      return {
        logs: [...logs, { ...logs.at(-1)!, address, ...contractInterface(contract).encodeEventLog(name, values) }],
      };
    };
  const key = new Uint8Array(96).fill(9);
  const heavier = changing("StakeTable", "CommitteeCreated", (values) => {
    values[3] = String(values[3]).replace(/^(0x.{8})ffff/, "$10001");
    return {};
  });

  it.each<readonly [string, Forgery, string]>([
    ["another weight", heavier, "committee 1 does not match"],
    ["another key for a member", setting("StakeTable", "KeyChanged", 2, key), "committee 1 does not match"],
    [
      "a later committee time",
      changing("StakeTable", "CommitteeCreated", () => ({ blockTime: 1n << 40n })),
      "committee 1",
    ],
    ["another committee block", changing("StakeTable", "CommitteeCreated", () => ({ blockNumber: 1n })), "block of"],
    ["other randomness", setting("StakeTable", "CommitteeCreated", 1, 5n), "randomness of committee 1"],
    [
      "another operator",
      setting("StakeTable", "ValidatorRegistered", 1, OTHER.slice(0, 42)),
      "operator of validator 1",
    ],
    ["an extra key", adding("StakeTable", "KeyChanged", [5, keccakHash(key), key]), "key of validator 5"],
    ["no exit", without("StakeTable", "ValidatorExited"), "status of validator 5"],
    ["no lease", without("Leases", "Leased"), "lease 1 is missing"],
    ["a larger lease", setting("Leases", "Leased", 4, 200_000), "rate leased"],
    ["a freeze", adding("L1LightClient", "LightClientFroze", [1]), "freeze"],
    ["a resume", adding("L1LightClient", "ResumeApplied", [1, 1, OTHER]), "resume in epoch 1"],
    ["a higher checkpoint", () => ({ height: Height(50n) }), "latest checkpoint"],
    ["another last block", () => ({ hash: keccakHash(key) }), "replaced block"],
  ])("with %s is refused", async (name, forge, named) => {
    const file = join(folder, name);
    writeFileSync(file, encodeEventFile(deployment.book, { ...genuine, ...forge(genuine) }));
    await expect(crema(pruned.url, "check", "--in", file)).rejects.toThrow(named);
  });

  it("never reaches a node's view or cache, and an endpoint with the history is used instead", async () => {
    const options = { snapshotFile: join(folder, "forged"), cacheFile: join(folder, "cache of forged") };
    writeFileSync(options.snapshotFile, encodeEventFile(deployment.book, { ...genuine, ...heavier(genuine) }));
    const state = stateOver(pruned.url, options);
    await expect(state.advance()).rejects.toThrow(`${options.snapshotFile}: committee 1 does not match`);
    expect([state.block, state.stake.committees, existsSync(options.cacheFile)]).toEqual([undefined, [], false]);
    const full = stateOver(anvil.url, options);
    await full.advance();
    expect(full.stake.committees[0]?.members[0]?.weight).toBe(65_535n);
  });

  it("cannot move a lease that has ended to days whose rate is not on L1 yet", async () => {
    await anvil.rpc("evm_increaseTime", [5 * 86_400]);
    await anvil.mine(4);
    const moved = changing("Leases", "Leased", (values) => (values.splice(5, 2, 100_000n, 200_000n), {}));
    const file = join(folder, "moved lease");
    writeFileSync(file, encodeEventFile(deployment.book, { ...genuine, ...moved(genuine) }));
    await expect(crema(pruned.url, "check", "--in", file)).rejects.toThrow("lease 1 ends later");
  });
});
