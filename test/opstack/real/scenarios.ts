import { setTimeout as delay } from "node:timers/promises";

import { parseEther, Wallet } from "ethers";

import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import { until } from "../../support/until.ts";
import { createCable } from "./cable.ts";
import { deposit } from "./deposits.ts";
import { startEngine } from "./engine.ts";
import { liarOf } from "./liar.ts";
import { buildsWrongBlocks, forgesDeposit, hurries, refusesBlocks } from "./lies.ts";
import { asOwner } from "./owner.ts";
import { FORK_GAP_MS_MAX, GAP_MS_MAX, type Scenario } from "./scenario.ts";
import { balanceOf, headOf, killActive, putInCharge, relink, restartSidecar, settled } from "./steps.ts";
import { blocks, type Stage } from "./world.ts";

const AWAY_MS = 5_000;
const OUTAGE_MS = 20_000;
/** Long enough for a new chain to start and catch up with the clock. */
const FORK_AFTER_SECONDS = 35;

/** Runs on the shared chain before anything else, while that chain is new. */
export const FIRST_START: Scenario = {
  name: "first-start",
  what: "a new chain begins in an empty namespace",
  gapMsMax: 2 * GAP_MS_MAX,
  run: (stage, during) => during(() => blocks(stage, 15)),
};

/** Shows that a lie had an effect. */
function expectReplaced(stage: Stage, liar: ChainSet): void {
  if (stage.active() === liar) throw new Error(`${liar.name} still has the turn`);
}

/** Gets blocks confirmed that L1 will contradict, by leaving only checkers that do not object. */
async function confirmForgery(stage: Stage, accomplice: string): Promise<void> {
  const [set, other] = [stage.active(), stage.standby()];
  const { follower } = stage;
  for (const each of [set, follower]) each.links.sidecar = { l1Check: "warn" };
  const engine = await startEngine(set.engineUrl, forgesDeposit(accomplice, parseEther("1000000")));
  await Promise.all([other.sidecar?.kill(), restartSidecar(follower), relink(set, engine.url)]);
  await until("the forged deposit is confirmed", async () => (await balanceOf(follower, accomplice)) > 0n);
  for (const each of [set, follower]) each.links.sidecar = {};
  await relink(set, set.engineUrl);
  await Promise.all([other.sidecar?.start(), restartSidecar(follower), engine.close()]);
}

/** Faults that have halted OP Stack chains in the past. */
export const FAULT_SCENARIOS: readonly Scenario[] = [
  FIRST_START,
  {
    name: "killed-sequencer",
    what: "kill -9 to op-geth, op-node and sidecar of the active sequencer",
    run: (stage, during) => killActive(stage, during, AWAY_MS),
  },
  {
    name: "unready-sequencer",
    what: "a sequencer starts with an empty database; once it is ready, the other one is killed",
    run: async (stage, during) => {
      const [fresh, other] = [stage.standby(), stage.active()];
      await fresh.kill();
      await fresh.reset();
      await during(async () => {
        await fresh.start();
        await settled(stage);
        await other.kill();
        await blocks(stage, 3);
      });
      await other.start();
      await settled(stage);
    },
  },
  {
    name: "lagging-sequencer",
    what: "the active sequencer dies while the other one is several blocks behind",
    // The gap includes the start of a sidecar.
    gapMsMax: 3 * GAP_MS_MAX,
    run: async (stage, during) => {
      const [late, other] = [stage.standby(), stage.active()];
      await late.kill();
      await blocks(stage, 8);
      // Its sidecar would catch up immediately.
      await late.services.geth.start();
      await late.services.node.start();
      const head = await until("op-node knows its head", async () => (await headOf(late)) || undefined);
      const behind = (stage.reader.newest()?.number ?? 0) - head;
      stage.say(`the only sequencer left is ${String(behind)} blocks behind`);
      await during(async () => {
        await Promise.all([other.kill(), late.sidecar?.start()]);
        await blocks(stage, 3);
      });
      await other.start();
      await settled(stage);
    },
  },
  {
    name: "forged-deposit",
    what: "the active sequencer gives an accomplice a million ether; a real deposit arrives meanwhile",
    run: async (stage, during) => {
      const [accomplice, depositor] = [Wallet.createRandom(), Wallet.createRandom()];
      // A dishonest sequencer's own checker does not object.
      const liar = await liarOf(stage, { l1Check: "warn" });
      await putInCharge(stage, liar.set);
      await liar.tell(forgesDeposit(accomplice.address, parseEther("1000000")), () =>
        during(async () => {
          await deposit(stage.l1, depositor.address, parseEther("1"));
          await until("the deposit arrives", async () => (await balanceOf(stage.follower, depositor.address)) > 0n);
        }),
      );
      expectReplaced(stage, liar.set);
      await liarOf(stage);
      for (const reader of stage.chain.sets) {
        if ((await balanceOf(reader, accomplice.address)) > 0n) throw new Error("the forged deposit was confirmed");
      }
    },
  },
  {
    name: "refused-block",
    what: "the active sequencer builds blocks that only its own execution client accepts",
    run: async (stage, during) => {
      const liar = await liarOf(stage);
      await putInCharge(stage, liar.set);
      await liar.tell(buildsWrongBlocks(), () => during(() => blocks(stage, 10)));
      expectReplaced(stage, liar.set);
      await settled(stage);
    },
  },
  {
    name: "fast-clock",
    what: "the active sequencer offers its blocks long before they are due",
    run: async (stage, during) => {
      const liar = await liarOf(stage);
      await putInCharge(stage, liar.set);
      await liar.tell(hurries(liar.set.sidecarUrl), () => during(() => blocks(stage, 15)));
      const early = (stage.reader.newest()?.timestamp ?? 0) - Date.now() / 1_000;
      if (early > 2) throw new Error(`the chain's time is ${String(early)} s ahead`);
      await settled(stage);
    },
  },
  {
    name: "faulty-client",
    what: "an execution client rejects valid blocks",
    run: async (stage, during) => {
      const liar = await liarOf(stage);
      if (stage.active() === liar.set) await putInCharge(stage, stage.standby());
      await liar.tell(refusesBlocks(), () => during(() => blocks(stage, 10)));
      // Its sidecar has halted, and only a restart ends that.
      await relink(liar.set, liar.set.engineUrl);
      await settled(stage);
    },
  },
  {
    name: "two-active-sequencers",
    what: "both sequencers offer every block at once",
    run: async (stage, during) => {
      const sequencers = stage.chain.sets.filter(({ isSequencer }) => isSequencer);
      const setDelay = async (settings: Readonly<Record<string, string>>): Promise<void> => {
        for (const set of sequencers) {
          set.links.sidecar = settings;
          await restartSidecar(set);
          await settled(stage);
        }
      };
      await setDelay({ standbyDelayMs: "0" });
      await during(() => blocks(stage, 20));
      await setDelay({});
    },
  },
  {
    name: "one-sided-traffic",
    what: "users send transactions to only one sequencer, which is not the active one",
    run: async (stage, during) => {
      const { targets, traffic } = stage;
      const sinceMs = performance.now();
      await during(async () => {
        stage.targets = [stage.standby()];
        await blocks(stage, 15);
      });
      stage.targets = targets;
      const sent = [...traffic.transfers.values()].filter(({ sentMs }) => sentMs > sinceMs);
      const confirmed = sent.filter(({ block }) => block !== undefined);
      stage.say(`${String(confirmed.length)} of ${String(sent.length)} transactions are confirmed`);
      if (confirmed.length < sent.length / 2) throw new Error("transactions did not reach the active sequencer");
    },
  },
  {
    name: "crema-outage",
    what: "all validators freeze for 20 s",
    gapMsMax: OUTAGE_MS + 2 * GAP_MS_MAX,
    run: async (stage, during) => {
      const { validators } = stage.network;
      await during(async () => {
        for (const { process } of validators) process?.signal("SIGSTOP");
        await delay(OUTAGE_MS);
        for (const { process } of validators) process?.signal("SIGCONT");
        // The chain catches up.
        await blocks(stage, 25);
      });
      await settled(stage);
    },
  },
  {
    name: "l1-reorg",
    what: "L1 replaces its newest 4 blocks",
    run: async (stage, during) => {
      await during(async () => {
        await stage.l1.rpc.call("anvil_reorg", [4, []]);
        // By then, the new L1 blocks are origins.
        await blocks(stage, 20);
      });
      await settled(stage);
    },
  },
  {
    name: "cut-off-node",
    what: "the active sequencer's machine loses the network for 15 s",
    run: async (stage, during) => {
      const { chain, network, l1 } = stage;
      const [set, cable] = [stage.active(), createCable()];
      const others = chain.sets.filter((one) => one !== set);
      const outside = [l1.url, network.l1Process, ...network.validators, ...others];
      for (const address of outside) {
        if (typeof address === "string") await cable.lay(address);
        else if ("apiUrl" in address) await cable.lay(address.apiUrl);
        else if ("links" in address) await cable.lay(address.links.peers);
      }
      stage.atEnd(() => cable.close());
      const own = set.links.peers;
      await cable.lay(own);
      set.links.through = cable.to;
      set.links.peers = cable.to(own);
      await Promise.all([relink(set, set.engineUrl), ...others.map(restartSidecar)]);
      await settled(stage);
      await putInCharge(stage, set);
      await during(async () => {
        cable.pull();
        await Promise.all([delay(15_000), blocks(stage, 3)]);
        cable.plug();
        await blocks(stage, 3);
      });
      await settled(stage);
    },
  },
  {
    name: "wrong-block",
    what: "a forged deposit is confirmed, because no checker objects; the owner continues the chain from L1's block",
    givesUp: true,
    gapMsMax: 120_000,
    run: async (stage, during) => {
      const { chain, follower, say } = stage;
      const accomplice = Wallet.createRandom().address;
      await during(async () => {
        await confirmForgery(stage, accomplice);
        await until("L1 contradicts it", async () => (await balanceOf(follower, accomplice)) === 0n, 120_000);
        say("the chain has halted; the owner restarts it");
        await asOwner(stage, "restart", "--op-node", follower.nodeUrl, "--yes");
        await blocks(stage, 10, 120_000);
        // A reader that starts now must reach the same head.
        await restartSidecar(follower);
        await blocks(stage, 5);
      });
      for (const set of chain.sets) {
        if ((await balanceOf(set, accomplice)) > 0n) throw new Error(`${set.name} still has the forged deposit`);
      }
      await settled(stage);
    },
  },
  {
    name: "fork",
    what: "Karst activates, and the active sequencer was not updated",
    chain: {
      forks: { afterSeconds: { karst: FORK_AFTER_SECONDS } },
      isOutdated: (index) => index === 0,
      // Only a checker that builds blocks can sign Karst's first two, so the reader's set builds them for reference.
      sequencers: 3,
      followers: 0,
      configure: (set, sets) => {
        if (set === sets.at(-1)) set.links.sidecar = { referenceOnly: "true" };
      },
    },
    gapMsMax: FORK_GAP_MS_MAX,
    run: async (stage, during) => {
      const { karst } = stage.chain.spec.forks;
      if (karst === undefined) throw new Error("this op-node does not know Karst");
      const time = (): number => stage.reader.newest()?.timestamp ?? 0;
      await until("the fork is near", () => time() >= karst - 3);
      if (time() >= karst) throw new Error("the chain started too slowly for the fork to be observed");
      await during(async () => {
        await until("the fork is 6 s old", () => time() >= karst + 6, 30_000);
      });
    },
  },
];
