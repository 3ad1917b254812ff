import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { AbiCoder, concat, hexlify, id, parseUnits, toBeHex, toQuantity, Wallet, zeroPadValue } from "ethers";
import { z } from "zod";

import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import { L1_ADDRESSES } from "../../../localnet/opStack/genesis.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { POSTED_BYTES_MAX } from "../../../src/opstack/sidecar/delivery.ts";
import { readSidecarStatus } from "../../../src/opstack/statusDocument.ts";
import { until } from "../../support/until.ts";
import { asOwner, tryAsOwner } from "./owner.ts";
import { LARGE_BLOCKS, type During, type Scenario } from "./scenario.ts";
import { balanceOf, forceBlock, headOf, restartNode, sendData, settled } from "./steps.ts";
import { blocks, TRANSACTION_BYTES_MAX, type Stage } from "./world.ts";

/** The most that a transaction pool and the deposit contract take, with some room. */
const DATA_BYTES = 119_000;
/** Longer than Crema takes to confirm an entry. */
const IN_FLIGHT_MS = 3_000;
const MEGABYTE = 1_000_000;
const blockSchema = z.object({ hash: z.string(), size: z.string().transform(Number) });
const statusSchema = z.object({ status: z.string(), head: z.object({ number: z.string() }).optional() });

async function blockOf({ rpc }: ChainSet, number: number): Promise<z.output<typeof blockSchema>> {
  return blockSchema.parse(await rpc.call("eth_getBlockByNumber", [toQuantity(number), false]));
}

function statusOf({ sidecarUrl: url }: ChainSet): Promise<z.output<typeof statusSchema>> {
  return readSidecarStatus({ url, timeoutMs: 5_000, fetch }, statusSchema);
}

/** The size of the largest block that the follower gets while `send` runs. */
async function largestDuring({ follower }: Stage, send: () => Promise<unknown>): Promise<number> {
  const newest = async (): Promise<number> => Number(await follower.rpc.call("eth_blockNumber", []));
  const from = await newest();
  await send();
  const numbers = Array.from({ length: (await newest()) - from }, (_, index) => from + 1 + index);
  return Math.max(...(await Promise.all(numbers.map(async (each) => (await blockOf(follower, each)).size))));
}

/** Two deposits of random data in one L1 block. No builder flag applies to them. */
async function depositData({ l1, follower }: Stage): Promise<void> {
  const to = Wallet.createRandom().address;
  const [from] = z.array(z.string()).parse(await l1.rpc.call("eth_accounts", []));
  const [account, value] = [zeroPadValue(to, 32), toBeHex(1n, 32)];
  const topics = [id("TransactionDeposited(address,address,uint256,bytes)"), account, account, toBeHex(0, 32)];
  const height = await l1.rpc.call("eth_blockNumber", []);
  await until("L1 starts a new block", async () => (await l1.rpc.call("eth_blockNumber", [])) !== height);
  for (let count = 0; count < 2; count++) {
    const opaque = concat([value, value, toBeHex(5_000_000, 8), "0x00", systemRandom.bytes(DATA_BYTES)]);
    const data = concat([...topics, AbiCoder.defaultAbiCoder().encode(["bytes"], [opaque])]);
    await l1.rpc.call("eth_sendTransaction", [{ from, to: L1_ADDRESSES.deposits, data, gas: toQuantity(6_000_000) }]);
  }
  await until("the deposits arrive", async () => (await balanceOf(follower, to)) === 2n, 90_000);
}

/** Sends enough zeros to every sequencer for one block that op-node's RPC server does not take. */
async function sendZeros(stage: Stage): Promise<void> {
  const { spare, chain, follower, targets } = stage;
  const first = Number(await follower.rpc.call("eth_getTransactionCount", [spare.address, "latest"]));
  const count = Math.ceil(POSTED_BYTES_MAX / 2 / DATA_BYTES) + 1;
  const fees = { maxFeePerGas: parseUnits("100", "gwei"), maxPriorityFeePerGas: 1_000_000 };
  const terms = {
    type: 2,
    chainId: chain.spec.chainId,
    to: spare.address,
    gasLimit: 21_000 + 10 * DATA_BYTES,
    ...fees,
  };
  const data = hexlify(new Uint8Array(DATA_BYTES));
  // The first nonce comes last, so that they all become executable at once.
  for (let nonce = first + count - 1; nonce >= first; nonce--) {
    const signed = await spare.signTransaction({ ...terms, nonce, data });
    // That leaves the sequencers most of a block time to execute them.
    if (nonce === first) await blocks(stage, 1);
    // A sequencer may already have it from the other one.
    await Promise.allSettled(targets.map(({ rpc }) => rpc.call("eth_sendRawTransaction", [signed])));
  }
  const nonce = async (): Promise<number> =>
    Number(await follower.rpc.call("eth_getTransactionCount", [spare.address, "latest"]));
  await until("the follower has the zeros", async () => (await nonce()) === first + count, 60_000);
}

/**
 * Stops all sidecars, and lets one sequencer build a few blocks without a conductor. It then gets its conductor back. Returns the
 * number of the last confirmed block.
 */
async function goOnAlone({ chain }: Stage, lone: ChainSet, meanwhile?: () => Promise<void>): Promise<number> {
  await Promise.all(chain.sets.map(async (set) => (set === lone ? undefined : set.sidecar?.kill())));
  // A block that is on its way would be lost, unless the lone sequencer gets it first.
  await until(`${lone.name} has the last confirmed block`, async () => {
    const head = await headOf(lone);
    await delay(IN_FLIGHT_MS);
    return Number((await statusOf(lone)).head?.number) === head;
  });
  await lone.sidecar?.kill();
  const before = await headOf(lone);
  lone.links.hasConductor = false;
  await restartNode(lone);
  await until(`${lone.name} builds alone`, async () => (await headOf(lone)) >= before + 8);
  await meanwhile?.();
  lone.links.hasConductor = true;
  await restartNode(lone);
  return before;
}

/** Starts these sidecars, and fails if they confirm a block instead of giving the expected reason. */
async function requireWait(sets: readonly ChainSet[], standby: ChainSet, reason: RegExp, last: number): Promise<void> {
  await Promise.all(sets.map(async ({ sidecar }) => sidecar?.start()));
  await until(`${standby.name} says ${String(reason)}`, async () => reason.test((await statusOf(standby)).status));
  await delay(2_000);
  if (Number((await statusOf(standby)).head?.number) !== last)
    throw new Error("blocks were confirmed before the owner's return");
}

/** Runs the owner's command, and fails unless every set ends up with the lone sequencer's blocks. */
async function comeBack(stage: Stage, during: During, lone: ChainSet, ...command: readonly string[]): Promise<void> {
  const number = await headOf(lone);
  const { hash } = await blockOf(lone, number);
  await asOwner(stage, ...command, "--op-node", lone.nodeUrl, "--yes");
  await until("the chain goes on", () => (stage.reader.newest()?.number ?? 0) > number + 2, 60_000);
  await during(() => blocks(stage, 3));
  await settled(stage);
  for (const set of stage.chain.sets) {
    if ((await blockOf(set, number)).hash !== hash) throw new Error(`${set.name} has another block ${number}`);
  }
}

/** Blocks that take several entries, and leaving and returning to Crema. */
export const CHAIN_SCENARIOS: readonly Scenario[] = [
  {
    name: "oversized-block",
    what: "blocks with 1 MB of random data, with two large deposits, and with more data than op-node's RPC server takes",
    chain: LARGE_BLOCKS,
    gapMsMax: 20_000,
    run: async (stage, during) => {
      await blocks(stage, 3);
      await settled(stage);
      const force = (what: string, bytes: number, send: () => Promise<unknown>): Promise<void> =>
        during(() => forceBlock(stage, what, bytes, () => largestDuring(stage, send)));
      await force("deposits", TRANSACTION_BYTES_MAX, () => depositData(stage));
      await force("random data", MEGABYTE, () =>
        sendData(stage, stage.spare, Math.ceil(MEGABYTE / DATA_BYTES), DATA_BYTES),
      );
      // Without batches, the follower cannot get the block from L1.
      await stage.chain.batcher?.kill();
      await force("zeros", POSTED_BYTES_MAX / 2, () => sendZeros(stage));
      await stage.chain.batcher?.start();
      await settled(stage);
    },
  },
  {
    name: "leave-and-return",
    what: "one sequencer goes on without Crema and without a batch, once after `leave`, and once without a word",
    run: async (stage, during) => {
      const { chain, layout, follower } = stage;
      const [lone, standby] = [stage.active(), stage.standby()];
      const owner = ["--op-node", lone.nodeUrl, "--yes"];
      await chain.batcher?.kill();

      await asOwner(stage, "leave", ...owner, "--sidecar", ...chain.sets.map(({ sidecarUrl }) => sidecarUrl));
      const last = await goOnAlone(stage, lone, async () => {
        const { isOk, output } = await tryAsOwner(stage, "return", ...owner);
        if (isOk || !output.includes("head has moved")) throw new Error("`return` accepted a moving head");
      });
      await requireWait([standby, follower], standby, /has left Crema/, last);
      await lone.sidecar?.start();
      await comeBack(stage, during, lone, "return");

      const draft = join(layout.dataDir, "stale-restart.json");
      await asOwner(stage, "restart", "--op-node", follower.nodeUrl, "--yes", "--out", draft);
      await blocks(stage, 2);
      const { isOk, output } = await tryAsOwner(stage, "settings", "--in", draft);
      if (isOk || !output.includes("head has moved")) throw new Error("a stale restart was published");

      await requireWait(chain.sets, standby, /built without Crema/, await goOnAlone(stage, lone));
      await comeBack(stage, during, lone, "restart", "--from", String(await headOf(lone)));
      await chain.batcher?.start();
    },
  },
];
