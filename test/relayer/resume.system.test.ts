import * as z from "zod";
import { afterEach, describe, expect, it } from "vitest";

import * as Wire from "../../src/protocol/api/wire.ts";
import { until } from "../support/until.ts";
import { createWorld, type World } from "./support/world.ts";

const DAY_SECONDS = 86_400;

describe("HOUSE-5: the end of an outage", () => {
  let world: World;
  afterEach(() => world.close());

  it("after a fork, the resume is proposed and applied after its delay, and posting continues", async () => {
    world = await createWorld();
    const { chain, lightClient, anvil } = world;
    chain.grow(3);
    const other = chain.branch();
    chain.grow(2);
    const fork = await world.serve(other);
    const first = await world.run({ nodeUrls: [world.node.url, fork.url] });
    // Without a checkpoint, the resume would need the genesis header, which the test chain does not have.
    await world.untilPosted(5n);
    other.grow(1);
    await world.untilFrozen();
    await first.stop();
    // A committee created after the freeze signs the resume.
    await world.rotate();
    const signed = z.encode(Wire.resume, chain.signResume(5n, world.signers(2n)));
    const node = await world.serve({
      newest: () => chain.newest(),
      handovers: (after) => chain.handovers(after),
      at: (height) => chain.at(height),
      historyPath: (height, size) => chain.historyPath(height, size),
      resume: () => signed,
    });
    await world.run({ nodeUrls: [node.url] });
    await until("proposed", async () => (await lightClient.pendingResume()).epoch === 5n);
    chain.grow(3);
    await anvil.skip(Math.round(4.1 * DAY_SECONDS));
    await world.untilPosted(8n);
    const [, epochShift, committee] = await lightClient.state();
    expect([await lightClient.isFrozen(), epochShift, committee]).toEqual([false, 5n, 2n]);
  });
});
