import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { Wallet, type Provider } from "ethers";

import { toHex } from "../src/base/codec/hex.ts";
import type { Bls } from "../src/base/crypto/bls.ts";
import { urlBelow } from "../src/base/http/httpAddress.ts";
import { expectPresent } from "../src/base/runtime/assert.ts";
import { systemRandom } from "../src/base/runtime/random.ts";
import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import { nodeFileSystem } from "../src/base/storage/nodeFileSystem.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import { parseRegistrationFile, signRegistration, type RegistrationFile } from "../src/node/setup/registration.ts";
import { createValidatorKeys } from "../src/node/signer/validatorKeys.ts";
import { readSecret, writeSecret, type Layout } from "./layout.ts";
import { L1_CHAIN_ID } from "./localCluster.ts";
import type { Managed, Processes } from "./processes.ts";
import { INSTALLED } from "./programs.ts";
import { respondsAt, untilReady } from "./ready.ts";
import { ROOT } from "./tools.ts";

/** One validator of the local network: its files, its account, and its process while it runs. */
export interface LocalValidator {
  readonly name: string;
  readonly operator: Wallet;
  readonly registration: RegistrationFile;
  readonly apiUrl: string;
  readonly configFile: string;
  process: Managed | undefined;
}

export interface ValidatorSetup {
  readonly layout: Layout;
  readonly book: AddressBook;
  readonly bls: Bls;
  readonly l1Url: string;
  readonly l1PollMs?: number | undefined;
}

const HOST = "127.0.0.1";
/** File names within the validator's directory. */
const CONFIG_FILE = "node.json";
const REGISTRATION_FILE = "registration.json";
const OPERATOR_FILE = "operator.key";
const PASSWORD_BYTES = 16;
/** The local L1 produces a block every second. */
const L1_POLL_MS = 300;

/**
 * Payloads live outside the heap but count against its limits. With these flags, they rarely cause a full collection
 * (docs/operating/validator.md). Every command that starts a validator should use them.
 */
const HEAP_FLAGS = ["--initial-old-space-size=256", "--max-semi-space-size=8"];

/** Creates a validator's keys, signing record, registration and configuration. */
export async function prepareValidator(
  setup: ValidatorSetup,
  name: string,
  operator: Wallet,
  ports: { readonly listen: number; readonly api: number },
  /** The gateways to fetch blocks from while the validator has no seat. */
  gateways: readonly string[],
): Promise<LocalValidator> {
  const { layout, book } = setup;
  const dataDir = layout.nodeDir(name);
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const keyDir = join(dataDir, "keys");
  const keyPasswordFile = join(dataDir, "password");
  const password = toHex(systemRandom.bytes(PASSWORD_BYTES));
  writeSecret(keyPasswordFile, password);
  const keys = await createValidatorKeys({
    fileSystem: nodeFileSystem,
    directory: keyDir,
    password,
    genesis: book.genesisHash,
    random: systemRandom,
    bls: setup.bls,
    // A development network should start in seconds, and scrypt would take 256 MiB and a second per key.
    derivation: "pbkdf2",
  });
  const registration = signRegistration(setup.bls, {
    keys,
    operator: `0x${operator.address.slice(2).toLowerCase()}`,
    l1ChainId: L1_CHAIN_ID,
    stakeTable: book.stakeTable,
    address: `/ip4/${HOST}/tcp/${String(ports.listen)}`,
  });
  const configFile = join(dataDir, CONFIG_FILE);
  const config = {
    dataDir,
    clusterFile: layout.clusterFile,
    addressBook: layout.addressBook,
    l1Urls: setup.l1Url,
    l1PollMs: setup.l1PollMs ?? L1_POLL_MS,
    keyDir,
    keyPasswordFile,
    listenHost: HOST,
    listenPort: ports.listen,
    apiHost: HOST,
    apiPort: ports.api,
    browserL1Url: setup.l1Url,
    gateways: [...gateways],
  };
  writeFileDurably(configFile, `${JSON.stringify(config, null, 2)}\n`);
  writeFileDurably(join(dataDir, REGISTRATION_FILE), JSON.stringify(registration));
  writeSecret(join(dataDir, OPERATOR_FILE), operator.privateKey);
  return { name, operator, registration, apiUrl: apiUrlAt(ports.api), configFile, process: undefined };
}

export function apiUrlAt(port: number): string {
  return `http://${HOST}:${String(port)}`;
}

/** Loads a validator that an earlier run created. */
export function openValidator(layout: Layout, name: string, apiUrl: string, l1: Provider): LocalValidator {
  const dataDir = layout.nodeDir(name);
  const registrationFile = join(dataDir, REGISTRATION_FILE);
  return {
    name,
    apiUrl,
    configFile: join(dataDir, CONFIG_FILE),
    process: undefined,
    operator: new Wallet(readSecret(join(dataDir, OPERATOR_FILE)), l1),
    registration: parseRegistrationFile(readFileSync(registrationFile, "utf8"), registrationFile),
  };
}

/** Starts the validator's process. Use `untilValidatorReady` to wait for its API. */
export function startValidator(
  processes: Processes,
  layout: Layout,
  validator: LocalValidator,
  programs = INSTALLED,
): void {
  validator.process = processes.start({
    name: validator.name,
    command: process.execPath,
    args: [...HEAP_FLAGS, programs.crema, "run", "--config", validator.configFile],
    env: {},
    cwd: ROOT,
    logFile: join(layout.logs, `${validator.name}.log`),
  });
}

/** Waits until the validator's API responds. If its process exits first, throws with the end of its log. */
export function untilValidatorReady({ name, process: started, apiUrl }: LocalValidator): Promise<void> {
  return untilReady(expectPresent(started, `the process of ${name}`), respondsAt(urlBelow(apiUrl, "/v1/status")));
}
