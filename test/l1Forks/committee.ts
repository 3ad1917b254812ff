/** `npm run test:committee -- --geth <path>`: the relayer, with its default settings, installs a committee of new keys on geth. */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

import { Command, Option } from "commander";
import {
  dataLength,
  MaxUint256,
  parseEther,
  type TransactionReceipt,
  type TransactionRequest,
  type Wallet,
} from "ethers";

import { deployContracts } from "../../localnet/deployment.ts";
import { gethChain, startGeth } from "../../localnet/geth.ts";
import { requireFork } from "../../localnet/l1Fork.ts";
import { openChain } from "../../localnet/l1Node.ts";
import { createLayout, writeCluster, writeSecret, type Layout } from "../../localnet/layout.ts";
import { EPOCH_BLOCKS, L1_BLOCK_SECONDS, L1_CHAIN_ID, localClusterConfig } from "../../localnet/localCluster.ts";
import { L1_FORKS, type L1Fork } from "../../localnet/options.ts";
import { freePorts } from "../../localnet/ports.ts";
import { createProcesses, describeExit, type Managed, type Processes } from "../../localnet/processes.ts";
import { createStakers } from "../../localnet/stakers.ts";
import { ROOT } from "../../localnet/tools.ts";
import { fromHex, toHex } from "../../src/base/codec/hex.ts";
import { PUBLIC_KEY_BYTES } from "../../src/base/crypto/bls.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { whole } from "../../src/base/program/options.ts";
import { runProgram } from "../../src/base/program/runProgram.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { mined } from "../../src/l1/account.ts";
import { contractInterface, developmentTokenAt, stakeTableAt } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import { signatureWords } from "../../src/protocol/lightclient/l1Proofs.ts";
import * as Registration from "../../src/protocol/Registration.ts";

interface Options {
  readonly geth: string;
  readonly l1Fork: L1Fork;
  readonly keys: number;
}

const STAKE = parseEther("200");
const CALLS_PER_BLOCK = 20n;
const INSTALL_MS_MAX = 180_000;
const POLL_MS = 500;

function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** Sends calls without waiting for each block. An estimate would miss the calls before it, so each gets a share of a block. */
async function sendAll(wallet: Wallet, calls: readonly Promise<TransactionRequest>[]): Promise<void> {
  const requests = await Promise.all(calls);
  const first = await wallet.populateTransaction(expectPresent(requests[0], "a call"));
  const block = expectPresent((await wallet.provider?.getBlock("latest")) ?? undefined, "the newest block");
  const terms = { ...first, gasLimit: block.gasLimit / CALLS_PER_BLOCK };
  const sent = [];
  for (const [index, request] of requests.entries()) {
    sent.push(await wallet.sendTransaction({ ...terms, ...request, nonce: Number(first.nonce) + index }));
  }
  for (const each of sent) await mined(Promise.resolve(each));
}

async function seatValidators(operator: Wallet, book: AddressBook, count: number): Promise<void> {
  const [token, table] = [developmentTokenAt(book.token, operator), stakeTableAt(book.stakeTable, operator)];
  await mined(token.approve(book.stakeTable, MaxUint256));
  const bls = await createNativeBls();
  const domain = { chainId: BigInt(book.chainId), stakeTable: book.stakeTable };
  const ids = Array.from({ length: count }, (_, index) => index + 1);
  const registrations = ids.map((id) => {
    const secretKey = new Uint8Array(32).fill(id, 1);
    const proof = Registration.provePossession(bls, secretKey, toHex(fromHex(operator.address)), domain);
    return table.register.populateTransaction(toHex(bls.publicKey(secretKey)), signatureWords(proof), 0, "0x");
  });
  await sendAll(operator, registrations);
  await sendAll(
    operator,
    ids.map((id) => table.delegate.populateTransaction(id, STAKE, 0)),
  );
  await sendAll(
    operator,
    ids.map((id) => table.takeSeat.populateTransaction(id)),
  );
}

/** Sets only what has no default, and the port. No validator runs, because `install` needs only L1. */
async function startRelayer(processes: Processes, layout: Layout, l1Url: string, account: Wallet): Promise<Managed> {
  const [port = 0, nodePort = 0] = await freePorts(2);
  writeSecret(layout.relayerKeyFile, account.privateKey);
  return processes.start({
    name: "relayer",
    command: process.execPath,
    args: [join(ROOT, "relayer", "main.ts"), "run"],
    env: {
      CREMA_L1_URLS: l1Url,
      CREMA_ADDRESS_BOOK: layout.addressBook,
      CREMA_NODE_URLS: `http://127.0.0.1:${String(nodePort)}`,
      CREMA_DATA_DIR: layout.relayerDir,
      CREMA_RELAYER_KEY_FILE: layout.relayerKeyFile,
      CREMA_HTTP_PORT: String(port),
    },
    cwd: ROOT,
    logFile: join(layout.logs, "relayer.log"),
  });
}

/** Waits until the light client has a file with the keys, and returns the transaction that wrote it. */
async function untilInstalled(
  { provider }: L1Client,
  book: AddressBook,
  relayer: Managed,
): Promise<TransactionReceipt> {
  const topics = [
    expectPresent(contractInterface("L1LightClient").getEvent("CommitteeInstalled"), "the event").topicHash,
  ];
  const deadlineMs = systemClock.monotonicMs() + INSTALL_MS_MAX;
  while (systemClock.monotonicMs() < deadlineMs) {
    if (relayer.exit() !== undefined) throw new Error(describeExit(relayer));
    const [log] = await provider.getLogs({ address: book.lightClient, topics, fromBlock: book.deployedAtBlock });
    if (log !== undefined) return log.getTransactionReceipt();
    await sleep(systemClock, POLL_MS);
  }
  const lines = readFileSync(relayer.spec.logFile, "utf8").trimEnd().split("\n");
  throw new Error(`the relayer did not install the committee in time:\n${lines.slice(-10).join("\n")}`);
}

async function gasUpTo({ provider }: L1Client, last: number): Promise<number> {
  let gas = 0n;
  for (let number = 1; number <= last; number++) {
    const hashes = (await provider.getBlock(number))?.transactions ?? [];
    for (const hash of hashes) gas += (await provider.getTransactionReceipt(hash))?.gasUsed ?? 0n;
  }
  return Number(gas);
}

async function run({ geth, l1Fork, keys }: Options, processes: Processes, layout: Layout): Promise<object> {
  const [port = 0] = await freePorts(1);
  const where = { dataDir: layout.dataDir, chainId: L1_CHAIN_ID, port };
  const { url } = await startGeth(processes, { ...where, binary: geth, fork: l1Fork, blockSeconds: L1_BLOCK_SECONDS });
  const l1 = openChain(url, L1_CHAIN_ID);
  await requireFork(l1.provider, l1Fork);
  writeCluster(layout, localClusterConfig(systemClock.wallMs(), EPOCH_BLOCKS));
  const book = await deployContracts(layout, l1, say);
  const deploymentGas = await gasUpTo(l1, await l1.provider.getBlockNumber());
  const stakers = await createStakers(l1.provider, book);
  const [operator, account] = [await stakers.fundedWallet(), await stakers.fundedWallet()];
  const table = stakeTableAt(book.stakeTable, l1.provider);
  const tokens = BigInt(keys) * (STAKE + (await table.BOND()));
  await mined(developmentTokenAt(book.token, await l1.provider.getSigner(0)).mint(operator.address, tokens));
  say(`registering ${String(keys)} validators`);
  await seatValidators(operator, book, keys);
  await stakers.rotate();
  say("waiting for L1 to finalize the committee, and for the relayer to install it");
  const receipt = await untilInstalled(l1, book, await startRelayer(processes, layout, url, account));
  const { gasLimit, data } = await receipt.getTransaction();
  if (receipt.from !== account.address) throw new Error(`${receipt.from} installed the committee, not the relayer`);
  const written = String(contractInterface("L1LightClient").decodeFunctionData("install", data).getValue("newKeys"));
  const newKeys = dataLength(written) / PUBLIC_KEY_BYTES;
  if (newKeys !== keys) throw new Error(`the relayer wrote ${String(newKeys)} keys instead of ${String(keys)}`);
  const l1Client = await gethChain(l1).clientVersion();
  l1.close();
  return {
    l1Client,
    l1Fork,
    newKeys,
    transaction: receipt.hash,
    gasUsed: Number(receipt.gasUsed),
    gasLimit: Number(gasLimit),
    deploymentGas,
  };
}

const command = new Command("npm run test:committee --")
  .description("has the relayer install a committee of new keys on geth, and prints the result as JSON")
  .requiredOption("--geth <path>", "the geth binary")
  .addOption(new Option("--l1-fork <name>", "the fork that geth runs").choices(L1_FORKS).default("amsterdam"))
  .option("--keys <n>", "the size of the committee", whole(4, 100), 100)
  .action(async (options: Options) => {
    const [processes, layout] = [createProcesses(), createLayout(undefined)];
    say(`Logs are in ${layout.logs}, and are kept if the run fails.`);
    const report = await run(options, processes, layout).finally(() => processes.stopAll());
    rmSync(layout.dataDir, { recursive: true, force: true });
    process.stdout.write(`${JSON.stringify(report)}\n`);
  });
await runProgram(command);
