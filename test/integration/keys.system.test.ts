import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import type { Layout } from "../../localnet/layout.ts";
import { L1_CHAIN_ID } from "../../localnet/localCluster.ts";
import type { LocalNetwork } from "../../localnet/network.ts";
import { freePorts } from "../../localnet/ports.ts";
import { createProcesses, type Processes } from "../../localnet/processes.ts";
import { heightOf } from "../../localnet/scenario.ts";
import { ROOT } from "../../localnet/tools.ts";
import type { LocalValidator } from "../../localnet/validators.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { stakeTableAt } from "../../src/l1/contracts.ts";
import { requestHealth } from "../../src/node/admin/adminClient.ts";
import { signRegistration, type RegistrationFile } from "../../src/node/setup/registration.ts";
import {
  addTransportKey,
  addVotingKey,
  openValidatorKeys,
  TRANSPORT_KEY_NAME,
} from "../../src/node/signer/validatorKeys.ts";
import { runCommand } from "../support/runCommand.ts";
import { until } from "../support/until.ts";
import { startTestNetwork, TIMEOUT_MS, type TestNetwork } from "./testNetwork.ts";

const bls = await createNativeBls();

const directoryOf = (layout: Layout, { name }: LocalValidator): string => layout.nodeDir(name);

/** Moves a validator's voting key to a remote signer before startup. Returns the settings for a second node. */
async function separateSigner(
  processes: Processes,
  layout: Layout,
  validator: LocalValidator,
): Promise<LocalValidator> {
  const dataDir = directoryOf(layout, validator);
  const settings = JSON.parse(readFileSync(validator.configFile, "utf8")) as Record<string, unknown>;
  const { clusterFile, addressBook, keyDir, keyPasswordFile } = settings;
  const signerFile = join(dataDir, "signer.json");
  const signer = join(layout.dataDir, "signer.sock");
  writeFileSync(signerFile, JSON.stringify({ listen: signer, keyDir, keyPasswordFile, clusterFile, addressBook }));
  const nodeKeys = join(dataDir, "node-keys");
  mkdirSync(nodeKeys, { mode: 0o700 });
  cpSync(join(String(keyDir), TRANSPORT_KEY_NAME), join(nodeKeys, TRANSPORT_KEY_NAME));
  const own = { ...settings, signer, keyDir: nodeKeys };
  writeFileSync(validator.configFile, JSON.stringify(own));
  const second = { ...validator, name: `${validator.name}-second`, configFile: join(dataDir, "second.json") };
  mkdirSync(layout.nodeDir(second.name));
  const [listenPort, apiPort] = await freePorts(2);
  writeFileSync(
    second.configFile,
    JSON.stringify({ ...own, listenPort, apiPort, dataDir: layout.nodeDir(second.name) }),
  );
  processes.start({
    name: "signer",
    command: process.execPath,
    env: {},
    cwd: ROOT,
    logFile: join(layout.logs, "signer.log"),
    args: [join(ROOT, "src", "cli", "main.ts"), "signer", "run", "--config", signerFile],
  });
  return { ...second, apiUrl: `http://127.0.0.1:${String(apiPort)}` };
}

/** Creates a key as `crema keys replace` does, and a registration for it. */
async function replaceKey(
  { layout, book }: LocalNetwork,
  validator: LocalValidator,
  add: typeof addVotingKey | typeof addTransportKey,
): Promise<RegistrationFile> {
  const { keyDir, listenPort } = JSON.parse(readFileSync(validator.configFile, "utf8")) as {
    keyDir: string;
    listenPort: number;
  };
  const password = readFileSync(join(directoryOf(layout, validator), "password"), "utf8").trim();
  await add({
    fileSystem: nodeFileSystem,
    directory: keyDir,
    password,
    genesis: book.genesisHash,
    bls,
    random: systemRandom,
    derivation: "pbkdf2",
  });
  return signRegistration(bls, {
    keys: await openValidatorKeys(nodeFileSystem, keyDir, password, bls),
    operator: validator.registration.operator,
    l1ChainId: L1_CHAIN_ID,
    stakeTable: book.stakeTable,
    address: `/ip4/127.0.0.1/tcp/${String(listenPort)}`,
  });
}

/** Counts the votes signed for a node since it started. Returns zero while its gateway is unavailable. */
async function signatures({ apiUrl }: LocalValidator): Promise<number> {
  const text = await fetch(`${apiUrl}/metrics`).then(
    (response) => response.text(),
    () => "",
  );
  return Number(/^crema_signatures_total\{outcome="signed"\} (\d+)$/m.exec(text)?.[1] ?? 0);
}

describe("keys of running validators", () => {
  let second: LocalValidator | undefined;
  let network: TestNetwork;
  beforeAll(async () => {
    const processes = createProcesses();
    network = await startTestNetwork({
      processes,
      isRelayed: false,
      onPrepared: async ({ layout, validators }) => {
        second = await separateSigner(processes, layout, expectPresent(validators[3], "four validators"));
      },
    });
  }, TIMEOUT_MS);
  afterAll(async () => {
    await network.close();
  });

  it(
    "KEYS-5, SIGN-10: blocks keep finalizing through key rotation and failover to a second node",
    async () => {
      const { layout, book, stakers, processes } = network;
      const standby = expectPresent(second, "a second node");
      const [watched, voting, transport, first] = network.validators;
      if (watched === undefined || voting === undefined || transport === undefined || first === undefined) return;
      const dutyOf = async (validator: LocalValidator): Promise<string> => {
        const { duty, problems } = await requestHealth(directoryOf(layout, validator));
        return problems.length === 0 ? duty : "none";
      };
      const untilDuty = (validator: LocalValidator, duty: string): Promise<boolean> =>
        until(`${validator.name} is ${duty}`, async () => (await dutyOf(validator)) === duty);
      await network.startValidator(standby);
      await untilDuty(standby, "standby");

      const table = (validator: LocalValidator) => stakeTableAt(book.stakeTable, validator.operator);
      const next = await replaceKey(network, voting, addVotingKey);
      await (await table(voting).setKey(2, next.key, [...next.possession])).wait();
      const named = await replaceKey(network, transport, addTransportKey);
      await (await table(transport).announce(3, named.network)).wait();
      const successor = join(directoryOf(layout, transport), "keys", "transport-next.json");
      await until("the transport key is replaced", () => !existsSync(successor));
      await until("a committee has the new voting key", async () => {
        await stakers.rotate();
        const { keyHash } = await table(voting).validator(2);
        return (await table(voting).keySeatedAt(keyHash)) !== 0n;
      });
      const committee = await stakers.newestCommittee();
      const reader = await network.client(0);
      await until("the new committee signs", async () => (await reader.status()).committee >= committee);
      // From here on, the old voting key has no seat.
      for (const validator of [voting, transport]) {
        await untilDuty(validator, "member");
        const before = await signatures(validator);
        await until(`${validator.name} votes`, async () => (await signatures(validator)) > before + 5);
      }

      expect([await dutyOf(first), await dutyOf(standby)]).toEqual(["member", "standby"]);
      await first.process?.kill();
      await until("the second node votes", async () => (await signatures(standby)) > 0);
      await untilDuty(standby, "member");
      const height = await heightOf(watched.apiUrl);
      await until("blocks go on", async () => (await heightOf(watched.apiUrl)) > height);
      expect(processes.unexpected).toEqual([]);
    },
    TIMEOUT_MS,
  );

  it(
    "a validator votes again after its keys are exported and imported elsewhere",
    async () => {
      const { layout, validators } = network;
      const validator = expectPresent(validators[1], "a validator");
      const settings = JSON.parse(readFileSync(validator.configFile, "utf8")) as Record<string, unknown>;
      const [file, keyDir] = [join(layout.dataDir, "validator.json"), join(layout.dataDir, "moved-keys")];
      const common = ["--key-password-file", String(settings["keyPasswordFile"]), "--cluster-file", layout.clusterFile];
      await validator.process?.stop();
      await runCommand(["keys", "export", "--key-dir", String(settings["keyDir"]), ...common, "--out", file]);
      await runCommand(["keys", "import", "--key-dir", keyDir, ...common, "--in", file]);
      writeFileSync(validator.configFile, JSON.stringify({ ...settings, keyDir }));
      await network.startValidator(validator);
      await until("it votes again", async () => (await signatures(validator)) > 5);
    },
    TIMEOUT_MS,
  );
});
