/** What the commands of `npm run deploy` do. */
import { existsSync } from "node:fs";

import { parseEther, type Signer } from "ethers";

import { fromHex, toHex } from "../src/base/codec/hex.ts";
import { warnOfInput } from "../src/base/config/warnings.ts";
import { setExitCode } from "../src/base/program/exit.ts";
import { busy, print } from "../src/base/program/terminal.ts";
import { EXIT_FAILURE } from "../src/base/runtime/exitCode.ts";
import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import { connectTo, mined, openWallet } from "../src/l1/account.ts";
import { developmentTokenAt } from "../src/l1/contracts.ts";
import { readAddressBook, readRemoteBook } from "../src/l1/deployment/addressBook.ts";
import { inspectClusterFile } from "../src/l1/deployment/clusterFile.ts";
import { LEASES_NUMBER_MAX, readLeasesBook } from "../src/l1/deployment/leasesBook.ts";
import type { L1Client } from "../src/l1/rpc/l1Client.ts";
import { checkLeases, checkNetwork, checkRemote, type Finding } from "./check.ts";
import { attendanceOf, constructions, remoteConstructions, type Settings } from "./constructions.ts";
import { deployLeases, deployNetwork, deployRemote, DeploymentError } from "./deployment.ts";
import { leasesConstruction } from "./furtherLeases.ts";
import { inspectParameters, readParameters } from "./parameters.ts";
import { writeSources } from "./sources.ts";

interface Options {
  readonly parameters: string;
  readonly cluster: string;
  readonly addressBook: string;
}
interface L1Options extends Options {
  readonly l1Url: string;
}
interface DeployOptions extends L1Options {
  readonly accountKeyFile?: string;
  readonly accountPasswordFile?: string;
}

interface RemoteOptions extends Options {
  readonly remoteUrl: string;
  readonly remoteBook: string;
  readonly accountKeyFile?: string;
  readonly accountPasswordFile?: string;
}

interface LeasesOptions extends DeployOptions {
  readonly leasesBook: string;
}

interface MintOptions extends DeployOptions {
  readonly recipient: string;
  readonly amount: bigint;
}

export async function deploy(options: DeployOptions): Promise<void> {
  const planFile = planOf(options.addressBook, "--address-book");
  const settings = readSettings(options, { isNewNetwork: !existsSync(planFile) });
  await withL1(options, settings, async (client) => {
    const book = await deployNetwork(client, await openSigner(client, options), settings, planFile, print);
    finish(options.addressBook, book, await checkNetwork(client.provider, book, settings));
  });
}

/** Deploys the network's light client on another chain. */
export async function deployOnRemoteChain(
  options: RemoteOptions & { readonly chainId: bigint; readonly l1Block: string },
): Promise<void> {
  const settings = readSettings(options);
  const book = readAddressBook(options.addressBook);
  const planFile = planOf(options.remoteBook, "--remote-book");
  const l1Block = toHex(fromHex(options.l1Block));
  await withChain(options.remoteUrl, options.chainId, async (client) => {
    const signer = await openSigner(client, options);
    const remoteBook = await deployRemote(client, signer, { book, settings, l1Block }, planFile, print);
    finish(options.remoteBook, remoteBook, await checkRemote(client.provider, remoteBook, book, settings));
  });
}

export async function checkOnRemoteChain(options: RemoteOptions): Promise<void> {
  const settings = readSettings(options);
  const remoteBook = readRemoteBook(options.remoteBook);
  const book = readAddressBook(options.addressBook);
  await withChain(options.remoteUrl, BigInt(remoteBook.chainId), async ({ provider }) => {
    reportAll(await checkRemote(provider, remoteBook, book, settings));
  });
}

/** Deploys a further `Leases` contract. Nodes honour it once their rules name it. */
export async function deployFurtherLeases(options: LeasesOptions & { readonly number: bigint }): Promise<void> {
  if (options.number < 1n || options.number > LEASES_NUMBER_MAX) {
    throw new DeploymentError(
      `--number must be from 1 to ${String(LEASES_NUMBER_MAX)}: the first contract is number 0`,
    );
  }
  const settings = { ...readSettings(options), parameters: readParameters(options.parameters) };
  const plan = { book: readAddressBook(options.addressBook), settings, number: Number(options.number) };
  const planFile = planOf(options.leasesBook, "--leases-book");
  await withL1(options, settings, async (client) => {
    const added = await deployLeases(client, await openSigner(client, options), plan, planFile, print);
    finish(options.leasesBook, added, await checkLeases(client.provider, added, plan.book, settings));
  });
}

export async function checkFurtherLeases(options: LeasesOptions): Promise<void> {
  const settings = readSettings(options);
  const [book, added] = [readAddressBook(options.addressBook), readLeasesBook(options.leasesBook)];
  await withL1(options, settings, async ({ provider }) => {
    reportAll(await checkLeases(provider, added, book, settings));
  });
}

/** Returns the path of the plan file, which stores the first nonce so that an interrupted deployment can resume. */
function planOf(bookFile: string, option: string): string {
  const planFile = `${bookFile}.plan`;
  if (!existsSync(bookFile) || existsSync(planFile)) return planFile;
  throw new DeploymentError(
    `${bookFile} belongs to an existing deployment: pass a different ${option} to start a new one`,
  );
}

function finish(bookFile: string, book: object, findings: readonly Finding[]): void {
  const differences = findings.filter(isDifference);
  if (differences.length > 0) {
    report(differences);
    throw new DeploymentError("the deployed contracts do not match this build and its parameters: do not use them");
  }
  writeFileDurably(bookFile, `${JSON.stringify(book, null, 2)}\n`);
  print(`deployed and checked: ${bookFile}`);
}

export async function check(options: L1Options): Promise<void> {
  const settings = readSettings(options);
  const book = readAddressBook(options.addressBook);
  await withL1(options, settings, async ({ provider }) => {
    reportAll(await checkNetwork(provider, book, settings));
  });
}

function reportAll(findings: readonly Finding[]): void {
  const differences = findings.filter(isDifference);
  report(findings.filter((finding) => !isDifference(finding)));
  report(differences);
  print(`${String(findings.length)} values compared, ${String(differences.length)} differ`);
  if (differences.length > 0) setExitCode(EXIT_FAILURE);
}

/** Mints development tokens, so that test accounts can stake. */
export async function mint({ recipient, amount, ...options }: MintOptions): Promise<void> {
  const settings = readSettings(options);
  const { token } = readAddressBook(options.addressBook);
  if (settings.parameters.token !== "development") {
    throw new DeploymentError("only a network with a development token can mint tokens");
  }
  await withL1(options, settings, async (client) => {
    const minter = developmentTokenAt(token, await openSigner(client, options));
    await mined(minter.mint(recipient, parseEther(String(amount))), Infinity);
    print(`minted ${String(amount)} tokens for ${recipient}`);
  });
}

/** Writes the files that block explorers need. */
export function writeVerificationFiles(
  options: Options & { readonly out: string; readonly remoteBook?: string; readonly leasesBook?: string },
): void {
  const [book, settings] = [readAddressBook(options.addressBook), readSettings(options)];
  const { remoteBook, leasesBook } = options;
  if (remoteBook !== undefined) {
    writeSources(options.out, remoteConstructions(readRemoteBook(remoteBook), book, settings));
  } else {
    const added = leasesBook === undefined ? undefined : readLeasesBook(leasesBook);
    const contracts = added ? [leasesConstruction(added, book, settings)] : constructions(book, settings);
    const args = [book.stakeTable, book.lightClient];
    // Which `Attendance` a further contract uses is only known on L1.
    const attendance = { name: "Attendance", ...(added ? {} : { address: attendanceOf(book.slasher), args }) } as const;
    writeSources(options.out, [...contracts, attendance]);
  }
  print(`wrote the verification files to ${options.out}`);
}

function isDifference({ found, expected }: Finding): boolean {
  return found !== expected;
}

function report(findings: readonly Finding[]): void {
  for (const finding of findings) {
    const { subject, found, expected } = finding;
    const end = isDifference(finding) ? `${found}, expected ${expected}` : found;
    print(`${isDifference(finding) ? "DIFFERS" : "ok     "} ${subject.padEnd(32)} ${end}`);
  }
}

/** Nothing can be changed after deployment, so a doubtful value is refused before it, and only reported afterwards. */
function readSettings(options: Options, { isNewNetwork } = { isNewNetwork: false }): Settings {
  const [first, second] = [inspectParameters(options.parameters), inspectClusterFile(options.cluster)];
  const doubts = [...first.doubts, ...second.doubts];
  if (isNewNetwork && doubts.length > 0) {
    const list = doubts.map((doubt) => `\n  - ${doubt}`).join("");
    throw new DeploymentError(`nothing was deployed, because these values could never be corrected:${list}`);
  }
  for (const doubt of doubts) warnOfInput(`${doubt}. The network was deployed with the value as read.`);
  return { parameters: first.parameters, cluster: second.cluster };
}

function withL1({ l1Url }: L1Options, { cluster }: Settings, work: (client: L1Client) => Promise<void>): Promise<void> {
  return withChain(l1Url, BigInt(cluster.l1ChainId), work);
}

async function withChain(url: string, chainId: bigint, work: (client: L1Client) => Promise<void>): Promise<void> {
  const client = connectTo(url, chainId);
  try {
    await busy("Waiting for the chain", work(client), {});
  } finally {
    client.close();
  }
}

/** Without a key file, this uses the L1 node's first unlocked account, which development nodes provide. */
async function openSigner(
  { provider }: L1Client,
  options: Pick<DeployOptions, "accountKeyFile" | "accountPasswordFile">,
): Promise<Signer> {
  const { accountKeyFile, accountPasswordFile } = options;
  if (accountKeyFile !== undefined) {
    return (await openWallet(accountKeyFile, accountPasswordFile)).connect(provider);
  }
  const [account] = await provider.listAccounts();
  if (account === undefined) throw new DeploymentError("the L1 node has no unlocked account: pass --account-key-file");
  return account;
}
