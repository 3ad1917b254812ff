/**
 * Builds blocks from random transactions on a real execution client, without op-node, and checks each as a checker does:
 *
 *   OP_NODE=… OP_GETH=… node test/opstack/real/orderFuzz.ts --blocks 40
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { parseEther, toQuantity, Wallet, type TransactionRequest } from "ethers";
import { z } from "zod";

import { createLayout } from "../../../localnet/layout.ts";
import { findBinaries } from "../../../localnet/opStack/binaries.ts";
import { scheduleOf } from "../../../localnet/opStack/forks.ts";
import { genesisFile, rollupFile } from "../../../localnet/opStack/genesis.ts";
import { createNodeSet, PORTS_PER_SET } from "../../../localnet/opStack/nodeSet.ts";
import { freePorts } from "../../../localnet/ports.ts";
import { createProcesses } from "../../../localnet/processes.ts";
import { fromHex, toHex, type Hex } from "../../../src/base/codec/hex.ts";
import { Writer } from "../../../src/base/codec/writer.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { engineHeaders } from "../../../src/base/http/engineToken.ts";
import { callFor, createRpc } from "../../../src/base/http/rpcClient.ts";
import { whole } from "../../../src/base/program/options.ts";
import { readEngineSecret } from "../../../src/base/program/secrets.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { attributesDeposit } from "../../../src/opstack/checks/deposits.ts";
import { recoverSigners } from "../../../src/opstack/ordering/accounts.ts";
import { BlockBuilder } from "../../../src/opstack/ordering/blockBuilder.ts";
import { createOrderCheck } from "../../../src/opstack/ordering/createOrderCheck.ts";
import { createValidator } from "../../../src/opstack/ordering/engineCalls.ts";
import { NamespaceWindow } from "../../../src/opstack/ordering/namespaceWindow.ts";
import { usageOf } from "../../../src/opstack/ordering/terms.ts";
import { readUserTransaction } from "../../../src/opstack/ordering/userTransaction.ts";
import { parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import { commandLine } from "../../support/commandLine.ts";
import { seededRandom } from "../../support/seededRandom.ts";

const { blocks, seed, junk } = commandLine("order-fuzz", "builds blocks in the committee's order on a real client")
  .option("--blocks <n>", "how many", whole(1, 100_000), 40)
  .option("--seed <n>", "seed for the random transactions", whole(0, 1_000_000), 1)
  .option("--junk <n>", "funded accounts that send junk, from the middle of the run on", whole(0, 20_000), 60)
  .parse()
  .opts<{ readonly blocks: number; readonly seed: number; readonly junk: number }>();

const CHAIN = 901_001;
const GAS_LIMIT = 40_000_000;
const L1_HASH = toHash(`0x${"11".repeat(32)}`);
const CREMA_BLOCKS_PER_SECOND = 4;
/** Loops until its gas is used up. */
const ENDLESS = "0x5b600056";
const FEE = 20_000_000_000n;

const random = seededRandom(BigInt(seed));
const below = (limit: number): number => Math.floor(random.fraction() * limit);
const newWallet = (): Wallet => new Wallet(toHex(random.bytes(32)));
const { signal } = new AbortController();
const [users, flooders] = [Array.from({ length: 24 }, newWallet), Array.from({ length: junk }, newWallet)];
const [poor, steady] = [newWallet(), newWallet()];
const nonces = new Map<Wallet, number>();
const anyUser = (): Wallet => users[below(users.length)]!;

function sign(from: Wallet, nonce: number, changes: TransactionRequest = {}): Promise<string> {
  const fees = (changes.type ?? 2) >= 2 ? { maxFeePerGas: FEE, maxPriorityFeePerGas: 1n } : { gasPrice: FEE };
  const transfer = { type: 2, chainId: CHAIN, nonce, to: poor.address, gasLimit: 60_000 };
  return from.signTransaction({ ...transfer, ...fees, ...changes });
}

function withData(bytes: number): TransactionRequest {
  return { data: toHex(random.bytes(bytes)), gasLimit: 21_000 + 40 * bytes };
}

/** What no block can hold: too little gas, more than Karst's cap, no authorization, and more than the whole DA footprint. */
const JUNK: readonly (() => TransactionRequest)[] = [
  () => ({ gasLimit: 20_999 }),
  () => ({ gasLimit: 2 ** 24 + 1 }),
  () => ({ type: 4, authorizationList: [] }),
  () => withData(125_000),
];

/** Transfers, contracts, data, delegations, gaps, repetitions, other chains, and senders who cannot pay. */
async function someTransaction(): Promise<string> {
  const from = below(30) === 0 ? poor : anyUser();
  const kind = below(16);
  const next = nonces.get(from) ?? 0;
  const nonce = kind === 0 ? next + 1 : kind === 1 ? Math.max(0, next - 1) : next;
  if (kind > 2) nonces.set(from, next + 1);
  if (kind === 2) return sign(from, nonce, { chainId: 1 });
  if (kind === 3) return sign(from, nonce, { value: parseEther("900000") });
  if (kind === 4) return sign(from, nonce, { gasLimit: 15_000_000 });
  if (kind === 5) return sign(from, nonce, { to: null, data: ENDLESS, gasLimit: 1_000_000 + below(3_000_000) });
  if (kind === 6) return sign(from, nonce, withData(below(4) === 0 ? below(70_000) : below(400)));
  if (kind === 7 && below(8) === 0) return sign(from, nonce, JUNK[below(JUNK.length)]!());
  if (kind !== 8) return sign(from, nonce, { type: kind % 3 });
  // This uses up another user's nonce in the middle of a block.
  const authority = anyUser();
  const request = { address: poor.address, chainId: CHAIN, nonce: nonces.get(authority) ?? 0 };
  return sign(from, nonce, { type: 4, gasLimit: 100_000, authorizationList: [authority.authorizeSync(request)] });
}

/** The attributes that op-node would request since Jovian. */
function wanted(number: number, timestamp: number): object {
  const l1 = new Writer().fixed(fromHex("0x3db6be2b"), 4).u32(10).u32(10);
  l1.u64(BigInt(number))
    .u64(BigInt(timestamp - 20))
    .u64(5n);
  l1.fixed(new Uint8Array(24), 24).u64(FEE);
  l1.fixed(new Uint8Array(24), 24).u64(1n).fixed(fromHex(L1_HASH), 32).fixed(new Uint8Array(32), 32);
  l1.u32(0).u64(0n).u16(DA_SCALAR);
  return {
    timestamp: toQuantity(timestamp),
    prevRandao: L1_HASH,
    gasLimit: toQuantity(GAS_LIMIT),
    withdrawals: [],
    suggestedFeeRecipient: "0x4200000000000000000000000000000000000011",
    parentBeaconBlockRoot: `0x${"00".repeat(32)}`,
    eip1559Params: "0x000000fa00000002",
    minBaseFee: 1,
    transactions: [attributesDeposit(L1_HASH, BigInt(number), l1.finish())],
  };
}

const DA_SCALAR = 400;
/** op-reth reads the DA scalar from the `L1Block` contract, and op-geth from the deposit. */
const L1_BLOCK = {
  "0x4200000000000000000000000000000000000015": {
    balance: "0x0",
    nonce: "0x1",
    storage: { [`0x${"8".padStart(64, "0")}`]: `0x${(BigInt(DA_SCALAR) << 96n).toString(16).padStart(64, "0")}` },
  },
};

const [processes, layout] = [createProcesses(), createLayout(undefined)];
const binaries = findBinaries(process.env);

async function run(): Promise<object> {
  const [rpc = 0, engine = 0, p2p = 0, node = 0, sidecar = 0, peers = 0] = await freePorts(PORTS_PER_SET);
  const dataDir = join(layout.dataDir, "chain");
  mkdirSync(dataDir, { recursive: true });
  const set = createNodeSet({
    name: "fuzz",
    isSequencer: true,
    ports: { rpc, engine, p2p, node, sidecar, peers },
    binaries,
    processes,
    dataDir,
    logs: layout.logs,
    chainId: CHAIN,
    l1Url: "http://127.0.0.1:1",
    l1Depth: 1,
    hasSidecar: false,
    peers: () => [],
  });
  const begin = Math.floor(Date.now() / 1_000) - 2 * blocks;
  const spec = {
    chainId: CHAIN,
    l1ChainId: 1,
    blockSeconds: 1,
    l1Origin: { number: 5, hash: L1_HASH, timestamp: begin },
    batcher: poor.address,
    funded: [steady, ...users, ...flooders].map(({ address }) => address),
    forks: scheduleOf({ newest: "karst", afterSeconds: {} }, begin),
    gasLimit: GAS_LIMIT,
  };
  const file = z.looseObject({ alloc: z.record(z.string(), z.unknown()) }).parse(genesisFile(spec));
  writeFileSync(set.genesisFile, JSON.stringify({ ...file, alloc: { ...file.alloc, ...L1_BLOCK } }));
  await set.reset();
  await set.services.geth.start();
  const client = createRpc({ url: set.engineUrl, headers: engineHeaders(readEngineSecret(set.jwtFile), systemClock) });
  const hashOf = async (tag: string): Promise<string> =>
    (await callFor(client, z.object({ hash: z.string() }), "eth_getBlockByNumber", [tag, false])).hash;
  const genesis = await hashOf("0x0");

  const [own, checkers] = [new NamespaceWindow(0n), new NamespaceWindow(0n)];
  const totals = { transactions: 0, delegations: 0, floodedBlocks: 0, omissionsCaught: 0 };
  const most = { gasUsed: 0, daFootprint: 0, buildMs: 0, checkMs: 0 };
  const logger = { ...silentLogger, warn: () => (totals.floodedBlocks += 1) };
  const readerOf = (window: NamespaceWindow) => ({ windowFor: () => Promise.resolve(window) });
  const builder = new BlockBuilder({ engine: client, reader: readerOf(own), clock: systemClock, logger });
  const order = createOrderCheck({ engine: client, reader: readerOf(checkers), rollup: rollupFile(spec, genesis) });
  const isValid = createValidator(client);
  let [head, height] = [genesis, 0n];

  async function extendNamespace(timestampMs: bigint, entries: readonly string[]): Promise<void> {
    height += 1n;
    const signed = entries.flatMap((entry) => readUserTransaction(fromHex(entry), BigInt(CHAIN)) ?? []);
    const senders = await recoverSigners(client, signed, signal);
    const candidates = signed.map((each, index) => {
      return { ...each, sender: expectPresent(senders[index], "a sender"), height, timestampMs };
    });
    for (const window of [own, checkers]) window.add(timestampMs, candidates);
  }

  async function build(attributes: object): Promise<Payload> {
    const state = { headBlockHash: head, safeBlockHash: genesis, finalizedBlockHash: genesis };
    const update = { method: "engine_forkchoiceUpdatedV3", params: [state, attributes] };
    const { payloadId } = z.object({ payloadId: z.string() }).parse(await builder.begin(update, signal));
    const envelope = await builder.fetch({ method: "engine_getPayloadV5", params: [payloadId] }, signal);
    return expectPresent(parsePayload(envelope), "a payload");
  }

  async function timed<T>(name: "buildMs" | "checkMs", work: () => Promise<T>): Promise<T> {
    const fromMs = performance.now();
    const result = await work();
    most[name] = Math.max(most[name], Math.round(performance.now() - fromMs));
    return result;
  }

  /** A checker must refuse the block that ends just before a transaction that is due. */
  async function censor(attributes: object, transactions: readonly Hex[], victim: string): Promise<void> {
    const place = transactions.findIndex((each) => each === victim);
    if (place === -1) return;
    const shorter = await build({ ...attributes, noTxPool: true, transactions: transactions.slice(0, place) });
    const verdict = await order.check(shorter, signal);
    if (verdict.kind !== "invalid") throw new Error(`an omission was judged ${JSON.stringify(verdict)}`);
    totals.omissionsCaught += 1;
  }

  for (let number = 1; number <= blocks; number++) {
    const timestamp = begin + number;
    for (const user of [steady, ...users]) {
      nonces.set(user, Number(await set.rpc.call("eth_getTransactionCount", [user.address, "latest"])));
    }
    const flood = number === Math.ceil(blocks / 2) ? flooders : [];
    const first = await Promise.all(flood.map((from, index) => sign(from, 0, JUNK[index % (JUNK.length - 1)]!())));
    const transfer = await sign(steady, nonces.get(steady) ?? 0, { gasLimit: 21_000 });
    for (let part = 0; part < CREMA_BLOCKS_PER_SECOND; part++) {
      const entries = await Promise.all(Array.from({ length: below(16) }, someTransaction));
      const timestampMs = BigInt(timestamp * 1_000 - 1_500 + (part * 1_000) / CREMA_BLOCKS_PER_SECOND);
      await extendNamespace(timestampMs, part === 0 ? [...first, ...entries, transfer] : entries);
    }
    const attributes = wanted(number, timestamp);
    const payload = await timed("buildMs", () => build(attributes));
    const { transactions } = payload.fields.executionPayload;
    const isExecuted = await isValid(payload, signal);
    const verdict = await timed("checkMs", () => order.check(payload, signal));
    const { gasUsed, blobGasUsed } = usageOf(payload);
    const isStarved =
      !transactions.some((each) => each === transfer) &&
      2 * Number(gasUsed > blobGasUsed ? gasUsed : blobGasUsed) <= GAS_LIMIT;
    await censor(attributes, transactions, transfer);
    const hasMoved = (await hashOf("latest")) !== head;
    if (!isExecuted || verdict.kind !== "valid" || isStarved || hasMoved) {
      const found = JSON.stringify({ isExecuted, verdict, isStarved, hasMoved });
      throw new Error(`block ${String(number)} with seed ${String(seed)}: ${found}`);
    }
    totals.transactions += transactions.length - 1;
    totals.delegations += transactions.filter((each) => each.startsWith("0x04")).length;
    most.gasUsed = Math.max(most.gasUsed, Number(gasUsed));
    most.daFootprint = Math.max(most.daFootprint, Number(blobGasUsed));
    head = payload.hash;
    const state = { headBlockHash: head, safeBlockHash: genesis, finalizedBlockHash: genesis };
    await builder.begin({ method: "engine_forkchoiceUpdatedV3", params: [state, null] }, signal);
  }
  return { blocks, ...totals, most, head };
}

try {
  console.log(JSON.stringify(await run()));
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await processes.stopAll();
  rmSync(layout.dataDir, { recursive: true, force: true });
}
process.exit();
