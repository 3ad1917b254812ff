/**
 * Builds blocks from random transactions on a real execution client, without op-node, and checks each as a checker does:
 *
 *   OP_NODE=… OP_GETH=… node test/opstack/real/orderFuzz.ts --blocks 40
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { parseEther, toQuantity, Wallet } from "ethers";
import { z } from "zod";

import { createLayout } from "../../../localnet/layout.ts";
import { findBinaries } from "../../../localnet/opStack/binaries.ts";
import { genesisFile } from "../../../localnet/opStack/genesis.ts";
import { createNodeSet, PORTS_PER_SET } from "../../../localnet/opStack/nodeSet.ts";
import { freePorts } from "../../../localnet/ports.ts";
import { createProcesses } from "../../../localnet/processes.ts";
import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { Writer } from "../../../src/base/codec/writer.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { engineHeaders } from "../../../src/base/http/engineToken.ts";
import { createRpc } from "../../../src/base/http/rpcClient.ts";
import { whole } from "../../../src/base/program/options.ts";
import { readEngineSecret } from "../../../src/base/program/secrets.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { attributesDeposit } from "../../../src/opstack/checks/deposits.ts";
import { isDeposit } from "../../../src/opstack/checks/derivation.ts";
import { recoverSenders } from "../../../src/opstack/ordering/accounts.ts";
import { BlockBuilder } from "../../../src/opstack/ordering/blockBuilder.ts";
import { NamespaceWindow } from "../../../src/opstack/ordering/namespaceWindow.ts";
import { checkOrder } from "../../../src/opstack/ordering/order.ts";
import { pendingFor } from "../../../src/opstack/ordering/pending.ts";
import { termsOf } from "../../../src/opstack/ordering/terms.ts";
import { readUserTransaction } from "../../../src/opstack/ordering/userTransaction.ts";
import { parsePayload } from "../../../src/opstack/payload.ts";
import { commandLine } from "../../support/commandLine.ts";
import { seededRandom } from "../../support/seededRandom.ts";

const { blocks, seed } = commandLine("order-fuzz", "builds blocks in the committee's order on a real op-geth")
  .option("--blocks <n>", "how many", whole(1, 100_000), 40)
  .option("--seed <n>", "seed for the random transactions", whole(0, 1_000_000), 1)
  .parse()
  .opts<{ readonly blocks: number; readonly seed: number }>();

const CHAIN = 901_001;
const L1_HASH = toHash(`0x${"11".repeat(32)}`);
const CREMA_BLOCKS_PER_SECOND = 4;
/** Loops until its gas is used up. */
const ENDLESS = "0x5b600056";
const GWEI = 1_000_000_000n;

const random = seededRandom(BigInt(seed));
const below = (limit: number): number => Math.floor(random.fraction() * limit);
const newWallet = (): Wallet => new Wallet(toHex(random.bytes(32)));
const { signal } = new AbortController();
const [users, poor] = [Array.from({ length: 12 }, newWallet), newWallet()];
const nonces = new Map<Wallet, number>();

/** Transfers, contracts, gaps, repetitions, other chains, high gas limits, and senders who cannot pay. */
async function someTransaction(): Promise<Uint8Array> {
  const from = below(30) === 0 ? poor : users[below(users.length)]!;
  const kind = below(12);
  const next = nonces.get(from) ?? 0;
  const nonce = kind === 0 ? next + 1 : kind === 1 ? Math.max(0, next - 1) : next;
  if (kind > 2) nonces.set(from, next + 1);
  const price = { gasPrice: 20n * GWEI };
  const fees = kind % 3 === 2 ? { maxFeePerGas: 20n * GWEI, maxPriorityFeePerGas: 1n } : price;
  const raw = await from.signTransaction({
    type: kind % 3,
    chainId: kind === 2 ? 1 : CHAIN,
    nonce,
    ...fees,
    value: kind === 3 ? parseEther("900000") : 1n,
    gasLimit: kind === 4 ? 15_000_000 : kind === 5 ? 2_000_000 + below(2_000_000) : 60_000,
    to: kind === 5 ? null : users[below(users.length)]!.address,
    data: kind === 5 ? ENDLESS : kind === 6 ? toHex(random.bytes(below(400))) : "0x",
  });
  return fromHex(raw);
}

/** The attributes that op-node would request, with a small L1 data fee. */
function wanted(number: number, timestamp: number): object {
  const l1 = new Writer().fixed(fromHex("0x440a5e20"), 4).u32(10).u32(10);
  l1.u64(BigInt(number))
    .u64(BigInt(timestamp - 20))
    .u64(5n);
  l1.fixed(new Uint8Array(24), 24).u64(30n * GWEI);
  l1.fixed(new Uint8Array(24), 24).u64(1n).fixed(fromHex(L1_HASH), 32).fixed(new Uint8Array(32), 32);
  return {
    timestamp: toQuantity(timestamp),
    prevRandao: L1_HASH,
    gasLimit: toQuantity(30_000_000),
    withdrawals: [],
    suggestedFeeRecipient: "0x4200000000000000000000000000000000000011",
    parentBeaconBlockRoot: `0x${"00".repeat(32)}`,
    transactions: [attributesDeposit(L1_HASH, BigInt(number), l1.finish())],
  };
}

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
  const l1Origin = { number: 5, hash: L1_HASH, timestamp: begin };
  const spec = { chainId: CHAIN, l1ChainId: 1, blockSeconds: 1, l1Origin, batcher: poor.address, fjord: 0 };
  writeFileSync(set.genesisFile, JSON.stringify(genesisFile({ ...spec, funded: users.map(({ address }) => address) })));
  await set.reset();
  await set.services.geth.start();
  const geth = createRpc({ url: set.engineUrl, headers: engineHeaders(readEngineSecret(set.jwtFile), systemClock) });
  const { hash: genesis } = z
    .object({ hash: z.string() })
    .parse(await geth.call("eth_getBlockByNumber", ["0x0", false]));

  const [own, checkers] = [new NamespaceWindow(0n), new NamespaceWindow(0n)];
  let refusals = 0;
  const logger = { ...silentLogger, error: () => (refusals += 1) };
  const builder = new BlockBuilder({ engine: geth, reader: { windowFor: () => Promise.resolve(own) }, logger });
  const checker = { engine: geth, reader: { windowFor: () => Promise.resolve(checkers) } };
  let [head, height, transactions, fullest, slowestMs] = [genesis, 0n, 0, 0n, 0];

  async function extendNamespace(timestampMs: bigint): Promise<void> {
    height += 1n;
    const entries = await Promise.all(Array.from({ length: below(40) }, someTransaction));
    const signed = entries.flatMap((entry) => readUserTransaction(entry, BigInt(CHAIN)) ?? []);
    const senders = await recoverSenders(geth, signed, signal);
    const place = { height, timestampMs };
    const candidates = signed.map((each, index) => ({
      ...each,
      sender: expectPresent(senders[index], "a sender"),
      ...place,
    }));
    for (const window of [own, checkers]) window.add(timestampMs, candidates);
  }

  for (let number = 1; number <= blocks; number++) {
    const timestamp = begin + number;
    for (const user of users) {
      nonces.set(user, Number(await geth.call("eth_getTransactionCount", [user.address, "latest"])));
    }
    for (let part = 0; part < CREMA_BLOCKS_PER_SECOND; part++) {
      await extendNamespace(BigInt(timestamp * 1_000 - 1_500 + (part * 1_000) / CREMA_BLOCKS_PER_SECOND));
    }
    const state = { headBlockHash: head, safeBlockHash: genesis, finalizedBlockHash: genesis };
    const update = { method: "engine_forkchoiceUpdatedV3", params: [state, wanted(number, timestamp)] };
    const { payloadId } = z.object({ payloadId: z.string() }).parse(await builder.begin(update, signal));
    const fromMs = performance.now();
    const envelope = await builder.fetch({ method: "engine_getPayloadV3", params: [payloadId] }, signal);
    slowestMs = Math.max(slowestMs, performance.now() - fromMs);

    const payload = expectPresent(parsePayload(envelope), "a payload");
    const { executionPayload, parentBeaconBlockRoot } = z
      .object({ executionPayload: z.unknown(), parentBeaconBlockRoot: z.string() })
      .parse(envelope);
    const executed = await geth.call("engine_newPayloadV3", [executionPayload, [], parentBeaconBlockRoot]);
    const { status } = z.object({ status: z.string() }).parse(executed);
    const terms = expectPresent(termsOf(payload), "the block's terms");
    const taken = payload.fields.executionPayload.transactions.filter((each) => !isDeposit(each));
    const pending = await pendingFor(checker, payload.parent, terms, signal);
    const verdict = checkOrder({ ...pending, terms, transactions: taken, mayBeEmpty: false });
    if (status !== "VALID" || verdict.kind !== "valid") {
      throw new Error(`block ${String(number)} with seed ${String(seed)}: ${status}, ${JSON.stringify(verdict)}`);
    }
    transactions += taken.length;
    if (terms.gasUsed > fullest) fullest = terms.gasUsed;
    head = payload.hash;
    await geth.call("engine_forkchoiceUpdatedV3", [{ ...state, headBlockHash: head }, null]);
  }
  return { blocks, transactions, refusals, mostGasUsed: Number(fullest), slowestMs: Math.round(slowestMs) };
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
