import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { campaignSize } from "../support/campaignSize.ts";
import { until } from "../support/until.ts";
import { presentBackends, provideDatabase } from "./support/backends.ts";
import type { Order } from "./support/crashingRelayer.ts";
import type { RelayerProcess } from "./support/relayerProcess.ts";
import { createWorld, type World } from "./support/world.ts";

const CRASHING = fileURLToPath(new URL("support/crashingRelayer.ts", import.meta.url));

/** The points between consecutive steps of a transaction, in order. */
const POINTS = [
  "after the preflight",
  "before intent is persisted",
  "after intent is persisted",
  "after the nonce is assigned",
  "after signing",
  "before signed is persisted",
  "after signed is persisted",
  "after the broadcast",
  "before mined is persisted",
  "after mined is persisted",
  "after finalized is persisted",
] as const;

// The queue hardly affects a transaction. So the short run takes the back end that starts fastest through all points,
// and the full run splits the points between the back ends.
const embedded = presentBackends().filter((kind) => kind !== "redis");
const kinds = campaignSize({ short: embedded.slice(0, 1), full: embedded });

/** The relayer answers with the number of its transactions in each state. */
async function tell(relayer: RelayerProcess, order: Order): Promise<unknown> {
  await relayer.ready();
  relayer.child.send(order);
  const answer: unknown[] = await once(relayer.child, "message");
  return answer[0];
}

describe.each(kinds)("JOB-4: kill -9 of the relayer on %s", (kind) => {
  let world: World;
  let mining: NodeJS.Timeout;
  let heir: RelayerProcess | undefined;
  beforeAll(async () => {
    world = await createWorld({ automine: false });
    if (kind === "pglite") await provideDatabase(world.dataDir);
    // Mine five blocks a second. Each wait below needs only a few of them.
    mining = setInterval(() => void world.anvil.mine().catch(() => undefined), 200);
  });
  afterAll(async () => {
    clearInterval(mining);
    await world.close();
  });

  const start = (): RelayerProcess =>
    world.start({ script: CRASHING, env: { CREMA_QUEUE: kind, CREMA_LOCK_TTL_MS: "1000" } });

  // The process that recovers from one crash is the one that crashes next, so the state on disk accumulates.
  it.each(POINTS.filter((_, index) => kinds[index % kinds.length] === kind))(
    "CRASH-1: %s: posted once, nothing stuck",
    async (point) => {
      const [nonce, height] = [await world.nonce(), world.chain.height];
      const dying = (heir ??= start());
      await tell(dying, { kind: "crash", point });
      world.chain.grow(1);
      expect(await dying.end()).toBe("SIGKILL");
      const next = (heir = start());
      await next.ready();
      await world.untilPosted(height + 1n);
      await until("every transaction is final", async () =>
        isDeepStrictEqual(await tell(next, { kind: "count transactions" }), { final: nonce + 1 }),
      );
      expect(await world.nonce()).toBe(nonce + 1);
    },
  );
});
