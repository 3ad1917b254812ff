import { afterEach, describe, expect, it } from "vitest";

import { until } from "../support/until.ts";
import { createWorld, type World } from "./support/world.ts";

describe("handovers", () => {
  let world: World;
  afterEach(() => world.close());

  it("POST-1: the first post installs committee 1, and handovers that keep the committee are skipped", async () => {
    world = await createWorld();
    world.chain.grow(34);
    await world.run();
    await world.untilPosted(34n);
    expect((await world.lightClient.state()).committee).toBe(1n);
    expect(await world.nonce()).toBe(1);
  });

  it("POST-1: committee changes are posted first and in order, and the rest of their epochs is skipped", async () => {
    world = await createWorld();
    await world.rotate();
    await world.rotate();
    // Committee 1 signs epoch 1 and hands over to committee 3, which signs epochs 2 and 3. Nothing is on L1 yet.
    world.chain.grow(5);
    world.chain.grow(5, world.signers(3n));
    world.chain.grow(13);
    await world.run();
    await world.untilPosted(23n);
    const posted = await world.posted();
    expect(posted).toEqual([0n, 10n, 23n]);
    expect((await world.lightClient.state()).committee).toBe(3n);
  });

  it("POST-1: when 10,000 blocks behind, posts only the committee changes and the newest block", async () => {
    world = await createWorld();
    const { chain } = world;
    for (const committee of [2n, 3n]) {
      await world.rotate();
      chain.grow(4_990);
      chain.grow(10, world.signers(committee));
    }
    chain.grow(7);
    const relayer = await world.run();
    await world.untilPosted(10_007n);
    expect(await world.posted()).toEqual([0n, 5_000n, 10_000n, 10_007n]);
    // Three posts, after the keys of committees 2 and 3.
    expect(await world.nonce()).toBe(5);
    await until("nothing is left to send", async () => {
      const { planned, pending } = (await relayer.status()).transactions;
      return planned === undefined && pending === undefined;
    });
    expect(await world.nonce()).toBe(5);
  });

  it("POST-2: the policy sets the time between posts, and does not delay a handover", async () => {
    world = await createWorld();
    await world.rotate();
    const relayer = await world.run({
      env: {
        CREMA_POST_EVERY_BLOCKS: "1000",
        CREMA_POST_EVERY_SECONDS: "100000",
        CREMA_POST_DEADLINE_SECONDS: "100000",
      },
    });
    world.chain.grow(2);
    await world.untilPosted(2n);
    world.chain.grow(3);
    world.chain.grow(5, world.signers(2n));
    await world.untilPosted(10n);
    world.chain.grow(3);
    await relayer.rounds();
    expect(await world.l1Height()).toBe(10n);
  });
});
