import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { fromHex } from "../../../src/base/codec/hex.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { sleep, systemClock, type Clock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { stakeTableAt } from "../../../src/l1/contracts.ts";
import { L1Follower } from "../../../src/l1/follower/l1Follower.ts";
import { LINKED_BLOCKS } from "../../../src/l1/follower/linkedBlocks.ts";
import type { L1Client } from "../../../src/l1/rpc/l1Client.ts";
import { isL1Unavailable } from "../../../src/l1/rpc/l1Errors.ts";
import { L1UnavailableError } from "../../../src/l1/rpc/l1Errors.ts";
import { networkDecoder } from "../../../src/node/setup/peerAddress.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import { CommitteeId } from "../../../src/protocol/scalars.ts";
import { manualClock } from "../../support/manualClock.ts";
import { connect, startDeployedL1, type DeployedL1 } from "../deployedL1.ts";

/** `finalized` is two blocks below the newest on this chain. */
const FINALITY_BLOCKS = 2;
let l1: DeployedL1;

function follow(client: L1Client = l1.client, clock: Clock = systemClock): L1Follower {
  return new L1Follower({
    client,
    book: l1.book,
    decodeNetwork: networkDecoder(l1.book),
    pollMs: 1_000_000,
    clock,
    logger: silentLogger,
  });
}

beforeAll(async () => {
  l1 = await startDeployedL1();
});

afterAll(async () => {
  await l1.close();
});

describe("L1 follower against real contracts on a real node", () => {
  it("ETH-2: shows registrations and committees only once they are L1-finalized, then exactly as L1 has them", async () => {
    const follower = follow();
    const made = [];
    for (const port of [7001, 7002, 7003, 7004]) made.push(await l1.validator(port));
    await l1.stakers.delegate([made[0]?.id ?? 0n]);
    await l1.stakers.rotate();
    expect(await follower.refresh()).toBe(true);
    expect(follower.committee(CommitteeId(1n))).toBeUndefined();
    await l1.chain.mine(FINALITY_BLOCKS);
    await follower.refresh();
    const committee = follower.committee(CommitteeId(1n));
    expect(committee?.members.map(({ validator }) => validator)).toEqual(made.map(({ id }) => id));
    for (const [index, { registration }] of made.entries()) {
      expect(committee?.members[index]).toMatchObject({
        key: fromHex(registration.key),
        address: `/ip4/127.0.0.1/tcp/${String(7001 + index)}`,
        transportKey: fromHex(registration.network).subarray(0, 32),
      });
      expect(follower.validatorOfKey(toHash(registration.keyHash))?.status).toBe("active");
    }
    // The first has twice as much stake as each of the others.
    expect(committee?.members.map(({ weight }) => weight)).toEqual([65_535n, 32_767n, 32_767n, 32_767n]);
    if (committee === undefined) throw new Error("there is no committee");
    const { commitment } = await stakeTableAt(l1.book.stakeTable, l1.client.provider).committee(1n);
    expect(Committee.commitment(committee)).toBe(commitment);
  });

  it("ETH-7: anchors are finalized blocks, with the hashes that L1 has for them", async () => {
    const follower = follow();
    await follower.refresh();
    const finalized = follower.finalized();
    if (finalized === undefined) throw new Error("nothing is final");
    expect(finalized.hash).toBe((await l1.client.blockByNumber(finalized.number))?.hash);
    expect(follower.hashAt(finalized.number)).toBe(finalized.hash);
    expect(follower.hashAt(finalized.number + 1n)).toBeUndefined();
    const older = finalized.number - 5n;
    expect(follower.hashAt(older)).toBe((await l1.client.blockByNumber(older))?.hash);
    const created = follower.createdAt(CommitteeId(1n)) ?? 0n;
    expect(follower.newestCommitteeAt(created)).toBe(1n);
    expect(follower.newestCommitteeAt(created - 1n)).toBeUndefined();
    expect(follower.newestCommitteeAt(finalized.number + 1n)).toBeUndefined();
    expect(follower.lightClient()).toBe("live");
  });

  it("ETH-14: knows nothing of the light client before it has read L1", async () => {
    const follower = follow();
    expect([follower.lightClient(), follower.checkpoint(), follower.resumes()]).toEqual(["unknown", undefined, []]);
    await follower.refresh();
    expect(follower.lightClient()).toBe("live");
    expect(follower.checkpoint()).toEqual({ height: 0n, committee: 0n });
    expect(follower.resumes()).toEqual([]);
  });

  it("ETH-5: reports when L1 goes down and recovers, and keeps its state", async () => {
    const away = { now: false };
    const flaky: L1Client = {
      ...l1.client,
      finalizedBlock: () => {
        if (away.now) return Promise.reject(new L1UnavailableError("eth_getBlockByNumber", []));
        return l1.client.finalizedBlock();
      },
    };
    const follower = follow(flaky);
    const news: boolean[] = [];
    follower.onChange(() => news.push(follower.reachable()));
    expect(await follower.refresh()).toBe(true);
    const known = follower.finalized();
    away.now = true;
    expect(await follower.refresh()).toBe(false);
    expect(await follower.refresh()).toBe(false);
    expect(follower.finalized()).toEqual(known);
    away.now = false;
    expect(await follower.refresh()).toBe(true);
    expect(news).toEqual([true, false, true]);
  });

  it("ETH-7: a hash far below the finalized block is fetched when it is needed", async () => {
    const older = (await l1.client.latestBlock()).number;
    await l1.chain.mine(Number(LINKED_BLOCKS) + FINALITY_BLOCKS);
    const follower = follow();
    await follower.refresh();
    expect(follower.hashAt(older)).toBeUndefined();
    await follower.refresh();
    expect(follower.hashAt(older)).toBe((await l1.client.blockByNumber(older))?.hash);
  });

  it("keeps to its polling interval while L1 is down, even if an old block is wanted", async () => {
    await l1.chain.mine(Number(LINKED_BLOCKS) + FINALITY_BLOCKS);
    let requests = 0;
    const clock = manualClock();
    const follower = follow(
      {
        ...l1.client,
        finalizedBlock: async () => {
          requests += 1;
          if (requests === 1) return l1.client.finalizedBlock();
          await sleep(systemClock, 0);
          throw new L1UnavailableError("eth_getBlockByNumber", []);
        },
      },
      clock,
    );
    await follower.refresh();
    expect(follower.hashAt(1n)).toBeUndefined();
    follower.start();
    await expect.poll(() => clock.timers(), { message: "it waits for the next poll" }).toBe(1);
    await follower.stop();
    expect(requests).toBe(2);
  });

  it("polls until it is stopped, and then sends no more requests", async () => {
    const follower = new L1Follower({
      client: l1.client,
      book: l1.book,
      decodeNetwork: networkDecoder(l1.book),
      pollMs: 10,
      clock: systemClock,
      logger: silentLogger,
    });
    const changed = new Promise<void>((resolve) => follower.onChange(resolve));
    follower.start();
    await changed;
    const before = follower.finalized()?.number ?? 0n;
    await l1.chain.mine(3);
    await new Promise<void>((resolve) => {
      follower.onChange(() => {
        if ((follower.finalized()?.number ?? 0n) >= before + 3n) resolve();
      });
    });
    await follower.stop();
    const last = follower.finalized()?.number;
    await l1.chain.mine(3);
    expect(follower.finalized()?.number).toBe(last);
  });

  it("ETH-16: distinguishes trusted committees from those that L1 no longer trusts", async () => {
    const follower = follow();
    expect(follower.isTrusted(CommitteeId(1n))).toBe(true);
    await follower.refresh();
    expect(follower.isTrusted(CommitteeId(1n))).toBe(true);
    const days = 30 * 24 * 60 * 60;
    await l1.client.provider.send("evm_increaseTime", [days]);
    await l1.chain.mine(1);
    await l1.stakers.rotate();
    await l1.chain.mine(FINALITY_BLOCKS);
    await follower.refresh();
    expect([1n, 2n].map((id) => follower.isTrusted(CommitteeId(id)))).toEqual([false, true]);
  });

  it("every request to a stopped node fails as 'unavailable'", async () => {
    const gone = connect("http://127.0.0.1:9");
    const error = await gone.finalizedBlock().catch((caught: unknown) => caught);
    expect(isL1Unavailable(error)).toBe(true);
    gone.close();
  });
});
