import { Wallet } from "ethers";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { RpcRefusedError, type RpcClient } from "../../../src/base/http/rpcClient.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { openEscrowChain, type EscrowChain } from "../../../src/marketMaker/escrowChain.ts";
import { MarketMaker } from "../../../src/marketMaker/marketMaker.ts";
import { SwapRecords } from "../../../src/marketMaker/records.ts";
import { createTakerServer } from "../../../src/marketMaker/server.ts";
import { createApi, type Api } from "../../../src/node/gateway/http/server.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import { IndexTree } from "../../../src/protocol/lightclient/indexTree.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import {
  confirmedTransaction,
  createClient,
  endSwap,
  Height,
  legState,
  lockSwap,
  NamespaceId,
  pinnedCommittees,
  publishSecret,
  quoteSwap,
  Statement,
  swapOutcome,
  type Client,
  type Confirmation,
  type SwapChain,
} from "../../../src/sdk/index.ts";
import { addressOf, withGasMargin } from "../../../src/sdk/swaps/contract.ts";
import type { Swaps } from "../../../types/ethers-contracts/index.js";
import { deployOtherChain } from "../../contracts/support/otherChain.ts";
import { accountsOf, TOKENS } from "../../contracts/support/world.ts";
import { memoryNode, type MemoryNode } from "../../node/gateway/http/memoryNode.ts";
import { certificateOnL1, deployContracts, type Contracts } from "../../protocol/lightclient/contracts.ts";
import * as Toy from "../../protocol/rollup/toyRollup.ts";
import { bls, Chain, config, EPOCH_LENGTH, GENESIS_MS } from "../../support/chain.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { clock, network as local, TRUST_SECONDS } from "../cluster.ts";

/** These tests run the real escrow, light client and SDK on hand-built Crema blocks. */
let contracts: Contracts;
let escrow: Swaps;
let node: MemoryNode;
let api: Api;
let client: Client;
const network = { ...local, epochLength: BigInt(EPOCH_LENGTH) };

beforeAll(async () => {
  contracts = await deployContracts([[1, 1, 1, 1]], new Date(GENESIS_MS));
  const { ethers, domain, committees, lightClient, world } = contracts;
  escrow = await ethers.deployContract("Swaps", [lightClient.target]);
  await world.token.approve(escrow.target, 1_000n * TOKENS);
  node = memoryNode(new Chain(committees, domain));
  api = await createApi({ queries: node.queries, config, clock: systemClock, logger: silentLogger });
  client = await createClient({
    endpoints: [await api.listen({ host: "127.0.0.1", port: 0 })],
    clock,
    bls,
    limits: { pollMs: 20 },
    network: { ...network, l1ChainId: domain.chainId, stakeTable: domain.stakeTable },
    committees: pinnedCommittees(
      committees.map(({ committee }) => committee),
      TRUST_SECONDS,
    ),
  });
}, 120_000);
afterAll(() => api.close());

/** Locks one leg of a swap with the given secret. */
async function lock(secret: string, until: bigint) {
  const { ethers, domain, world } = contracts;
  const [payer, payee] = await accountsOf(ethers);
  const common = { chainId: domain.chainId, escrow: escrow.target, token: world.token.target, amount: TOKENS };
  const leg = { ...common, payer: payer.address, payee: payee.address };
  const key = keccakHash(new TextEncoder().encode(secret));
  const terms = { legs: [leg, leg] as [typeof leg, typeof leg], key, until: Height(until) };
  await escrow.lock(terms, 0);
  return { terms, paid: () => world.token.balanceOf(payee.address) };
}

describe("swaps", () => {
  it("SWAP-1: proves to the escrow that the secret was published, or that it was missing or late", async () => {
    await node.finalize();
    // Give the light client its first checkpoint.
    const first = expectPresent(node.chain.finalizations.get(1n), "a final block");
    await contracts.lightClient.advance(first.header, certificateOnL1(first));
    const [published, missing] = [await lock("published", 5n), await lock("missing", 5n)];
    const late = await lock("late", 5n);
    const tree = new IndexTree(Height(0n));
    const publish = async (text: string, isCertified = true): Promise<void> => {
      const transaction = Transaction.plain(HandoverIndex.LISTED, new TextEncoder().encode(text));
      await node.queries.submit(transaction);
      const { header, payload } = await node.finalize(isCertified);
      tree.add(header.height, HandoverIndex.listed(payload));
    };
    await publish("junk");
    // The next block's certificate finalizes this block.
    await publish("published", false);
    await publish("more junk");

    const outcome = await swapOutcome(client, network, published.terms);
    expect(outcome).toMatchObject({ call: "release", isPaid: true });
    if (outcome.call === "release") await escrow.release(published.terms, 0, outcome.proof);
    expect(await published.paid()).toBe(TOKENS);

    const waiting = swapOutcome(client, network, missing.terms);
    await node.finalize();
    await publish("late");
    while (node.chain.tip.header.height < EPOCH_LENGTH - 1) await node.finalize();
    await node.queries.submit(tree.transaction);
    await node.finalize();
    for (const [{ terms }, decided] of [
      [missing, await waiting],
      [late, await swapOutcome(client, network, late.terms)],
    ] as const) {
      expect(decided).toMatchObject({ call: "close", isPaid: false });
      if (decided.call === "close") await escrow.close(terms, 0, decided.proof);
    }
    expect(await contracts.world.token.balanceOf(escrow.target)).toBe(0n);
    expect(await published.paid()).toBe(TOKENS);
  });

  it("leaves enough gas for a lock if another swap empties the escrow after the estimate", async () => {
    const [, payee] = await accountsOf(contracts.ethers);
    const { terms } = await lock("first", 5n);
    const second = { ...terms, until: 6n };
    const gasLimit = withGasMargin(await escrow.lock.estimateGas(second, 0));
    await escrow.connect(payee).giveBack(terms, 0);
    await escrow.lock(second, 0, { gasLimit });
    expect(await contracts.world.token.balanceOf(escrow.target)).toBe(TOKENS);
  });

  it("SWAP-1: publishes a secret only between the last handover and the swap's expiry", async () => {
    const secret = new TextEncoder().encode("in the next epoch");
    const terms = { key: keccakHash(secret), until: Height(node.chain.tip.header.height + BigInt(EPOCH_LENGTH) + 3n) };
    const above = ((terms.until - 1n) / BigInt(EPOCH_LENGTH)) * BigInt(EPOCH_LENGTH);
    const publishing = publishSecret(client, network, terms, secret);
    const hasPublished = async (): Promise<boolean> => (await client.status()).mempool.transactions > 0;
    expect(await hasPublished()).toBe(false);
    while (node.chain.tip.header.height < above) await node.finalize();
    await expect.poll(hasPublished).toBe(true);
    await node.finalize();
    expect(await publishing).toBe(true);
    expect((await swapOutcome(client, network, terms)).call).toBe("release");
    while (node.chain.tip.header.height < terms.until) await node.finalize();
    const late = new TextEncoder().encode("too late");
    expect(await publishSecret(client, network, { ...terms, key: keccakHash(late) }, late)).toBe(false);
    expect(
      (await client.transaction(HandoverIndex.LISTED, Transaction.hash(Transaction.plain(HandoverIndex.LISTED, late))))
        .kind,
    ).toBe("unknown");
  });
});

describe("a market maker", () => {
  /** Two escrows on one chain stand in for two chains. */
  async function openMarket() {
    const { ethers, lightClient, world, domain } = contracts;
    const [, , taker] = await accountsOf(ethers);
    const wallet = new Wallet(Wallet.createRandom().privateKey);
    await world.token.mint(wallet.address, 100n * TOKENS);
    await world.token.mint(taker.address, 100n * TOKENS);
    await taker.sendTransaction({ to: wallet.address, value: 10n ** 18n });
    const rpc = hardhatRpc(ethers.provider);
    const south = await ethers.deployContract("Swaps", [lightClient.target]);
    const token = await world.token.getAddress();
    const chains = new Map<string, EscrowChain>();
    for (const [name, deployed] of Object.entries({ north: escrow, south })) {
      const chain = await openEscrowChain({
        name,
        rpc,
        wallet,
        clock: systemClock,
        logger: silentLogger,
        escrow: addressOf(await deployed.getAddress()),
        maxFee: 10n ** 12n,
      });
      await chain.look([]);
      await chain.prepare(addressOf(token), name === "south");
      chains.set(name, chain);
    }
    const provider = {
      request: ({ method, params }: Parameters<SwapChain["provider"]["request"]>[0]) =>
        rpc.call(method, params as unknown[]),
    };
    const common = { provider, chainId: domain.chainId, account: taker.address };
    const sides = {
      north: { ...common, escrow: await escrow.getAddress() },
      south: { ...common, escrow: await south.getAddress() },
    };
    return { chains, wallet, taker, sides, token };
  }

  it("completes a swap with a taker, and recovers its tokens if the taker does not lock", async () => {
    const { chains, wallet, taker, sides, token } = await openMarket();
    vi.useFakeTimers({ toFake: ["Date"] });
    const blocks = growing(node);
    const maker = new MarketMaker(
      {
        client,
        chains,
        epochLength: network.epochLength,
        account: addressOf(wallet.address),
        records: new SwapRecords(createMemoryStore()),
        prices: { priceOf: () => 10n ** 18n },
        clock: systemClock,
        random: systemRandom,
        logger: silentLogger,
        observer: silentObserver,
      },
      { ...SETTINGS, pairs: [{ ...PAIR, paysToken: addressOf(token), getsToken: addressOf(token) }] },
    );
    await maker.start();
    const server = await createTakerServer({
      offer: (request) => maker.offer(request),
      pairs: [],
      priceOf: () => undefined,
      logger: silentLogger,
    });
    const url = await server.listen({ host: "127.0.0.1", port: 0 });
    const control = new AbortController();
    const looking = (async () => {
      while (!control.signal.aborted) {
        for (const chain of chains.values()) await maker.look(chain);
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    })();
    try {
      const { north, south } = sides;
      const balance = async (account: string) => contracts.world.token.balanceOf(account);
      const request = {
        pays: { chain: north, token, amount: TOKENS },
        gets: { chain: south, token, amount: TOKENS / 2n },
      };
      const options = { blocksMin: 1, pollMs: 10 };
      await blocks.grow();
      const before = await balance(taker.address);
      const swap = await quoteSwap(client, url, request, options);
      await lockSwap(client, [north, south], swap, options);
      const outcome = await swapOutcome(client, network, swap);
      expect(outcome.isPaid).toBe(true);
      await vi.waitFor(async () => expect(await legState(south, swap, 1)).toBe("released"), 60_000);
      await endSwap(north, swap, outcome, options);
      expect(await balance(taker.address)).toBe(before - TOKENS / 10n);

      const abandoned = await quoteSwap(client, url, request, options);
      while (node.chain.tip.header.height < abandoned.until + network.epochLength) await blocks.grow();
      await vi.waitFor(() => expect(maker.open).toEqual([]), 60_000);
      expect(await legState(south, abandoned, 1)).toBe("refunded");
    } finally {
      control.abort();
      await looking;
      maker.stop();
      blocks.stop();
      await server.close();
      vi.useRealTimers();
    }
  });
});

it("a contract learns from a fresh confirmation which block another chain's sequencer has signed", async () => {
  const otherChain = await deployOtherChain(contracts.world, await contracts.lightClient.getAddress());
  const [chainId, bond, sequencer] = [NamespaceId(4242n), Toy.BOND, Toy.SEQUENCER.address];
  const block = { number: 7n, hash: keccakHash(Uint8Array.of(7)) };
  const { l1ChainId } = network;
  const { height } = node.chain.tip.header;
  const submit = async (namespace: NamespaceId, data: Uint8Array) => {
    const transaction = Transaction.plain(namespace, data);
    await node.queries.submit(transaction);
    await node.finalize();
    return client.waitForFinality(namespace, Transaction.hash(transaction));
  };
  const refused = async (confirmation: Confirmation, error: string): Promise<void> => {
    const { selector } = expectPresent(otherChain.interface.getError(error), "an error of the contract");
    expect(await otherChain.learn(confirmedTransaction(confirmation)).catch(String)).toContain(selector);
  };
  const byStranger = await submit(chainId, Toy.statement(block, { by: Toy.STRANGER }));
  await refused(byStranger, "SequencerStatementNotSigned");
  await refused(await submit(chainId, Uint8Array.of(7)), "SequencerStatementMalformed");
  await refused(await submit(NamespaceId(4243n), Toy.statement(block)), "ConfirmationWrongNamespace");
  await submit(chainId, Toy.statement(block));

  const isSigned = Statement.signedBy(sequencer, Statement.domainOf(l1ChainId, bond));
  for await (const { transactions } of client.follow(chainId, { from: height, skipsEmpty: true })) {
    for (const { data, hash } of transactions) {
      const statement = Statement.decode(data);
      if (statement === undefined || !isSigned(statement)) continue;
      const confirmation = await client.waitForFinality(chainId, hash);
      await otherChain.learn(confirmedTransaction(confirmation));
    }
    if ((await otherChain.blockHash(block.number)) === block.hash) break;
  }
});

const PAIR = {
  name: "same",
  paysChain: "north",
  getsChain: "south",
  price: null,
  spreadBasisPoints: 1_000,
  amountMin: 0n,
  amountMax: 10n ** 30n,
  lockedMax: 10n ** 30n,
};
const SETTINGS = {
  blocks: 8,
  quoteAgeMaxMs: 60_000,
  takers: [],
  openMax: 10,
  openPerStrangerMax: 1,
  abandonedPerHourMax: 2,
};
const silentObserver = {
  offered: () => undefined,
  refused: () => undefined,
  ended: () => undefined,
  failed: () => undefined,
};

/** A JSON-RPC node over Hardhat's chain. */
function hardhatRpc(provider: { send(method: string, params: unknown[]): Promise<unknown> }): RpcClient {
  const call = async (method: string, params: readonly unknown[]): Promise<unknown> => {
    try {
      return await provider.send(method, [...params]);
    } catch (error) {
      const data = typeof error === "object" && error !== null && "data" in error ? error.data : undefined;
      throw new RpcRefusedError(method, 3, String(error), data);
    }
  };
  return {
    call,
    callAll: (method, params) => Promise.all(params.map((each) => call(method, each))),
    forward: () => Promise.reject(new Error("not implemented")),
  };
}

/** Finalizes a block on demand or whenever a transaction is pending, and adds the index to every handover. */
function growing(node: MemoryNode) {
  const { chain, queries } = node;
  const length = BigInt(EPOCH_LENGTH);
  let tail = Promise.resolve();
  const block = async (): Promise<void> => {
    const made = node.finalize();
    if ((chain.tip.header.height + 1n) % length === 0n) {
      // A transaction that arrived now would be missing from the index.
      node.refuse({ kind: "overloaded", retryAfterMs: 10 });
      await made;
      const above = Height(chain.tip.header.height + 1n - length);
      const tree = new IndexTree(above);
      for (const { header, payload } of chain.blocks.slice(Number(above) + 1)) {
        tree.add(header.height, HandoverIndex.listed(payload));
      }
      node.refuse(undefined);
      const submitted = queries.submit(tree.transaction);
      await Promise.all([submitted, node.finalize()]);
    }
    await made;
    vi.setSystemTime(Number(chain.tip.header.timestamp));
  };
  const grow = (): Promise<void> => (tail = tail.then(block));
  const timer = setInterval(() => {
    void queries.status().then(({ mempool }) => (mempool.transactions > 0 ? grow() : undefined));
  }, 20);
  return {
    grow,
    stop: () => {
      clearInterval(timer);
    },
  };
}
