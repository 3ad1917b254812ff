import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { ContractFactory, Wallet, type BaseContract } from "ethers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { checkRemote } from "../../deploy/check.ts";
import { deployRemote } from "../../deploy/deployment.ts";
import { encodeFreeze } from "../../relayer/duties/encode.ts";
import { fromHex, toHex } from "../../src/base/codec/hex.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { lightClientAt, type L1LightClient } from "../../src/l1/contracts.ts";
import { createL1Client } from "../../src/l1/rpc/l1Client.ts";
import type { L1BlockDouble } from "../../types/ethers-contracts/index.js";
import { FIRST_KEY, startAnvil, type Anvil } from "../support/anvil.ts";
import { until } from "../support/until.ts";
import { settingsOf } from "./support/deployment.ts";
import { createWorld, EPOCH_LENGTH, type World } from "./support/world.ts";

const CHAIN_ID = 31_338;
const DERIVATION_POLL_MS = 100;
const DOUBLE = new URL("../../artifacts/contracts/test/L1BlockDouble.sol/L1BlockDouble.json", import.meta.url);

/** Deploys the chain's view of L1, which a real OP Stack chain gets from derivation. */
async function deployL1Block(signer: Wallet): Promise<BaseContract & L1BlockDouble> {
  const { abi, bytecode } = JSON.parse(readFileSync(DOUBLE, "utf8")) as { abi: []; bytecode: string };
  const deployed = await new ContractFactory(abi, bytecode, signer).deploy();
  await deployed.waitForDeployment();
  return deployed as BaseContract & L1BlockDouble;
}

/** Another chain, with a light client of the world's network. */
interface Remote {
  readonly anvil: Anvil;
  readonly l1Block: BaseContract & L1BlockDouble;
  /** Sends from its own account, because the view of L1 is updated concurrently. */
  readonly client: L1LightClient;
  readonly addressBook: string;
}

async function startRemote(world: World, chainId: number): Promise<Remote> {
  const anvil = await startAnvil({ automine: true, chainId });
  const signer = new Wallet(FIRST_KEY, anvil.provider);
  const l1Block = await deployL1Block(signer);
  const connection = createL1Client({
    urls: [anvil.url],
    chainId: BigInt(chainId),
    finality: { kind: "tag" },
    timeoutMs: 5_000,
    clock: systemClock,
    logger: silentLogger,
  });
  const { book } = world.deployment;
  const settings = settingsOf({ epochLength: EPOCH_LENGTH, rotationInterval: 1 });
  const network = { book, settings, l1Block: toHex(fromHex(await l1Block.getAddress())) };
  const addressBook = join(world.dataDir, `${String(chainId)}.json`);
  const made = await deployRemote(connection, signer, network, `${addressBook}.plan`);
  if (chainId === CHAIN_ID) {
    // DEPLOY-3: the remote contracts also pass the deployment check.
    const findings = await checkRemote(anvil.provider, made, book, settings);
    expect(findings.length).toBeGreaterThan(10);
    expect(findings.filter(({ found, expected }) => found !== expected)).toEqual([]);
  }
  connection.close();
  writeFileSync(addressBook, JSON.stringify(made));
  const stranger = Wallet.createRandom(anvil.provider);
  for (const account of [world.relayerAddress, stranger.address]) await anvil.fund(account);
  return { anvil, l1Block, addressBook, client: lightClientAt(made.lightClient, stranger) };
}

describe("light clients on other chains", () => {
  let world: World;
  let remotes: readonly [Remote, Remote];
  let isOver = false;
  let derivation: Promise<void>;

  beforeAll(async () => {
    world = await createWorld();
    remotes = await Promise.all([startRemote(world, CHAIN_ID), startRemote(world, CHAIN_ID + 1)]);
    // Accounts were funded between blocks, so the last header does not match the state.
    await world.anvil.mine();
    derivation = (async () => {
      for (let seen = ""; !isOver;) {
        await sleep(systemClock, DERIVATION_POLL_MS);
        const hash = (await world.anvil.provider.getBlock("latest"))?.hash ?? "";
        if (hash !== seen) await Promise.all(remotes.map(async ({ l1Block }) => (await l1Block.set(hash)).wait()));
        seen = hash;
      }
    })();
  });
  afterAll(async () => {
    isOver = true;
    await derivation;
    await world.close();
    await Promise.all(remotes.map(({ anvil }) => anvil.stop()));
  });

  it("HOUSE-9, HOUSE-10, FORK-3: get L1's state, catch up on missed committees, and share a freeze", async () => {
    const { chain } = world;
    chain.grow(3);
    const settings = remotes.map(({ addressBook, anvil }) => {
      return { addressBook, urls: [anvil.url], postEverySeconds: "1", feeCeilingGwei: "100" };
    });
    const env = { CREMA_REMOTE_CLIENTS: JSON.stringify(settings) };
    const untilAt = async (height: bigint): Promise<void> => {
      for (const { client } of remotes) {
        await until(`block ${String(height)} there`, async () => (await client.state()).height === height);
      }
    };
    const first = await world.run({ env });
    await untilAt(3n);
    await first.stop();

    for (const committee of [2n, 3n]) {
      await world.rotate();
      chain.grow(Number(EPOCH_LENGTH), world.signers(committee));
    }
    const relayer = await world.run({ env });
    await untilAt(23n);

    const height = `crema_relayer_remote_height{chain="${String(CHAIN_ID)}"}`;
    await until("the newest block in the metrics", async () => (await relayer.metric(height)) === 23);
    const { otherChains } = JSON.parse(await relayer.get("/status")) as {
      otherChains: Record<string, { l1: object; costPerDay: { ether: string; transactions: number } }>;
    };
    const shown = expectPresent(otherChains[String(CHAIN_ID)], "the other chain");
    expect(shown.l1).toMatchObject({ committee: "3", height: "23" });
    expect(Number(shown.costPerDay.ether)).toBeGreaterThan(0);
    expect(shown.costPerDay.transactions).toBeGreaterThanOrEqual(7);

    // No node knows of this fork.
    const lower = expectPresent(chain.newest(), "a block");
    const header = { ...lower.header, timestamp: lower.header.timestamp + 1n };
    const data = encodeFreeze({ lower, higher: { header, certificate: chain.certify(header) }, proof: undefined });
    const [{ client }, other] = remotes;
    await client.runner?.sendTransaction?.({ to: client.target, data });
    await world.untilFrozen();
    await until("the freeze on the other chain", () => other.client.isFrozen());
  });
});
