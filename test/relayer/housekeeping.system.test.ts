import { afterEach, describe, expect, it } from "vitest";

import { keyHash } from "../../src/base/crypto/bls.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { leasesAt, lightClientAt, outagesAt } from "../../src/l1/contracts.ts";
import { installArguments, type KeyFile } from "../../src/l1/lightClient/installation.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import * as Header from "../../src/protocol/Header.ts";
import { until } from "../support/until.ts";
import { firstCommittee } from "./support/deployment.ts";
import { createWorld, type World } from "./support/world.ts";

const DAY_SECONDS = 86_400;

describe("housekeeping", () => {
  let world: World;
  /** Seconds that L1's clock is ahead. */
  let ahead = 0;
  afterEach(() => world.close());

  async function pass(days: number): Promise<void> {
    ahead += days * DAY_SECONDS;
    await world.anvil.skip(days * DAY_SECONDS);
  }

  it("HOUSE-1, HOUSE-2: makes committee 1 as soon as L1 allows, installs it and posts", async () => {
    world = await createWorld({ validators: 0, rotationInterval: 1_000_000, blockTime: 1 });
    const { deployment, lightClient, chain } = world;
    for (let i = 0; i < 3; i++) await deployment.register();
    const relayer = await world.run({ env: { CREMA_ROTATE: "true" } });
    await relayer.rounds();
    expect(await deployment.stakeTable.committeeCount()).toBe(0n);
    await deployment.register();
    await until("committee 1", async () => (await deployment.stakeTable.committeeCount()) === 1n);
    const { commitment } = await deployment.stakeTable.committee(1n);
    await until("its keys", async () => BigInt(await lightClient.fileOf(commitment)) !== 0n);
    chain.grow(2);
    await world.untilPosted(2n);
    expect(await deployment.stakeTable.committeeCount()).toBe(1n);
  });

  it("HOUSE-1: replaces a file that refers to far more files than necessary", async () => {
    world = await createWorld({ validators: 9, isInstalled: false });
    const { stakeTable, book, deployer, validators } = world.deployment;
    const lightClient = lightClientAt(book.lightClient, deployer);
    const committee = await firstCommittee(stakeTable, validators);
    // Somebody writes each key to a file of its own, which the light client allows.
    const files: KeyFile[] = [];
    for (const member of committee.members) {
      const alone = { createdAt: 1n, members: [member] };
      await (await lightClient.install(...installArguments(alone, []))).wait();
      const commitment = Committee.commitment(alone);
      files.push({ commitment, account: "", keys: [keyHash(member.key)], sources: 0 });
    }
    await (await lightClient.install(...installArguments(committee, files))).wait();
    const wasteful = await lightClient.fileOf(Committee.commitment(committee));
    await world.run();
    await until("another file", async () => (await lightClient.fileOf(Committee.commitment(committee))) !== wasteful);
    world.chain.grow(2);
    await world.untilPosted(2n);
    expect(await world.nonce()).toBe(2);
  });

  it("HOUSE-6, HOUSE-7: records an outage, and pays the committee for the whole days after it", async () => {
    ahead = 0;
    world = await createWorld({ nowMs: () => Date.now() + ahead * 1_000 });
    const { anvil, chain, deployment } = world;
    const outages = outagesAt(deployment.book.outages, anvil.provider);
    const leases = leasesAt(deployment.book.leases, deployment.deployer);
    const today = BigInt(Math.floor(Date.now() / 1_000 / DAY_SECONDS));
    const key = `0x${"07".repeat(32)}`;
    await (await leases.lease(1n, key, 10_000n, today + 2n, today + 5n, 10n ** 22n)).wait();
    const paidBefore = await leases.paidUpTo();
    const assets = async (): Promise<bigint> => (await deployment.stakeTable.validator(1)).assets;
    const assetsBefore = await assets();
    chain.grow(2);
    const relayer = await world.run();
    await world.untilPosted(2n);
    await pass(3);
    const last = Header.hash(expectPresent(chain.newest(), "a block").header);
    await until("the outage on L1", async () => (await outages.l1NumberAfter(last)) > 0n);
    chain.grow(1);
    await world.untilPosted(3n);
    // LEASE-12: the days of the outage are refunded, so there is nothing to pay yet.
    await relayer.rounds();
    expect(await leases.paidUpTo()).toBe(paidBefore);
    for (let height = 4n; height <= 7n; height++) {
      await pass(0.75);
      chain.grow(1);
      await world.untilPosted(height);
    }
    await until("the committee is paid", async () => (await leases.paidUpTo()) >= today + 5n);
    expect(await assets()).toBeGreaterThan(assetsBefore);
  });

  it("HOUSE-8: settles a slash when no other can raise its penalty", async () => {
    world = await createWorld();
    const { anvil, deployment } = world;
    const { slasher } = deployment.book;
    const [validator] = deployment.validators;
    const { id, key } = expectPresent(validator, "a validator");
    // Impersonate the slasher, so that no evidence is needed.
    await anvil.rpc("anvil_impersonateAccount", [slasher]);
    await anvil.rpc("anvil_setBalance", [slasher, "0xde0b6b3a7640000"]);
    const data = deployment.stakeTable.interface.encodeFunctionData("slash", [keyHash(key), deployment.book.token]);
    const hash = await anvil.rpc("eth_sendTransaction", [{ from: slasher, to: deployment.book.stakeTable, data }]);
    // On a busy machine, the block could otherwise be mined after the clock has moved.
    await until("the slash is mined", () => anvil.provider.getTransactionReceipt(String(hash)));
    await pass(20);
    await anvil.mine(2);
    const relayer = await world.run();
    await relayer.rounds();
    expect((await deployment.stakeTable.validator(id)).settled).toBe(false);
    await pass(1);
    await until("settled", async () => (await deployment.stakeTable.validator(id)).settled);
  });
});
