import { join } from "node:path";

import { MaxUint256, parseEther, toQuantity, type Wallet } from "ethers";

import { deployRemote } from "../../deploy/deployment.ts";
import { fromHex, toHex, type Hex } from "../../src/base/codec/hex.ts";
import { createRpc } from "../../src/base/http/rpcClient.ts";
import { programFile } from "../../src/base/program/installation.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { writeFileDurably } from "../../src/base/storage/durableFile.ts";
import { mined } from "../../src/l1/account.ts";
import { developmentTokenAt } from "../../src/l1/contracts.ts";
import type { AddressBook, RemoteBook } from "../../src/l1/deployment/addressBook.ts";
import { readCompiled } from "../../src/l1/deployment/contractCode.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import { startAnvil, stateFile, type LocalL1 } from "../anvil.ts";
import { contractSettings } from "../deployment.ts";
import { openChain } from "../l1Node.ts";
import type { Layout } from "../layout.ts";
import { freePorts } from "../ports.ts";
import type { Processes } from "../processes.ts";
import { createService, type Service } from "../service.ts";
import { ROOT } from "../tools.ts";
import { createL1Block, L1_BLOCK } from "./l1Block.ts";
import type { SequencerSettings } from "./sequencer.ts";

/** A chain with the swap contracts. Users see its blocks only after Crema has confirmed them. */
export interface LocalChain {
  readonly name: string;
  readonly chainId: number;
  /** The sequencer's private node, which also serves unconfirmed blocks. */
  readonly node: LocalL1;
  /** The public endpoint, which serves confirmed blocks. */
  readonly rpcUrl: string;
  readonly sequencer: Service;
  readonly book: RemoteBook;
  readonly bookFile: string;
  /** The traded token. Anyone can mint it. */
  readonly token: Hex;
}

export interface ChainOptions {
  readonly name: string;
  readonly chainId: number;
  readonly processes: Processes;
  readonly layout: Layout;
  /** The network's contracts on L1. */
  readonly l1Book: AddressBook;
  /** Accounts that are funded with ether and tokens, and that give the escrow an unlimited allowance. */
  readonly traders: readonly Wallet[];
  /** The relayer's account, which is funded with ether. */
  readonly relayer: string;
  /** Whether the node survives a kill. This requires a dump of the whole chain after each block, which slows down as it grows. */
  readonly isDurable: boolean;
}

const ETHER = toQuantity(parseEther("1000"));
const TOKENS = parseEther("1000000");
const REQUEST_MS = 1_000;

/** Starts the chain's node and deploys the contracts. After that, only the sequencer produces blocks. */
export async function createChain(options: ChainOptions): Promise<LocalChain> {
  const { name, chainId, processes, layout, l1Book, traders } = options;
  const [nodePort = 0, port = 0] = await freePorts(2);
  const { dataDir } = layout;
  const node = await startAnvil(processes, { name, dataDir, chainId, port: nodePort, isSequenced: true });
  const rpc = createRpc({ url: node.url });
  await createL1Block(rpc);
  for (const account of [options.relayer, ...traders.map(({ address }) => address)]) {
    await rpc.call("anvil_setBalance", [account, ETHER]);
  }
  const client = openChain(node.url, chainId);
  const bookFile = join(dataDir, `${name}.json`);
  const network = { book: l1Book, settings: contractSettings(layout), l1Block: toHex(fromHex(L1_BLOCK)) };
  const book = await deployRemote(client, await client.provider.getSigner(0), network, `${bookFile}.plan`);
  writeFileDurably(bookFile, `${JSON.stringify(book, null, 2)}\n`);
  const token = await deployToken(client, book, traders);
  client.close();
  await rpc.call("evm_setAutomine", [false]);
  const rpcUrl = `http://127.0.0.1:${String(port)}`;
  const settings: SequencerSettings = {
    networkFile: layout.networkFile,
    chainId,
    nodeUrl: node.url,
    port,
    stateFile: options.isDurable ? stateFile(dataDir, name) : null,
  };
  const sequencer = createService(
    processes,
    `${name}-sequencer`,
    () => ({
      command: process.execPath,
      args: [programFile("localnet/swaps/sequencer"), JSON.stringify(settings)],
      env: {},
      cwd: ROOT,
      logFile: join(layout.logs, `${name}-sequencer.log`),
    }),
    async () => {
      await createRpc({ url: rpcUrl }).call("eth_blockNumber", [], { timeoutMs: REQUEST_MS });
      return true;
    },
  );
  return { name, chainId, node, rpcUrl, sequencer, book, bookFile, token };
}

async function deployToken({ provider }: L1Client, { swaps }: RemoteBook, traders: readonly Wallet[]): Promise<Hex> {
  const bank = await provider.getSigner(0);
  const { contractAddress } = await mined(bank.sendTransaction({ data: readCompiled("DevelopmentToken").bytecode }));
  const address = expectPresent(contractAddress, "the address of a new contract");
  for (const trader of traders) {
    await mined(developmentTokenAt(address, bank).mint(trader.address, TOKENS));
    await mined(developmentTokenAt(address, trader.connect(provider)).approve(swaps, MaxUint256));
  }
  return toHex(fromHex(address));
}
