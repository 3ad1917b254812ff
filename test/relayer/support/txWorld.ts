import { Wallet } from "ethers";
import { z } from "zod";

import { localSigner } from "../../../relayer/keys/localSigner.ts";
import { classifyRevert } from "../../../relayer/l1/contractErrors.ts";
import { TxChain } from "../../../relayer/l1/txChain.ts";
import type { Chain } from "../../../relayer/tx/chain.ts";
import { intentId, type Intent } from "../../../relayer/tx/intent.ts";
import { localLock } from "../../../relayer/tx/keyLock.ts";
import { openLevelStore, type LevelStore } from "../../../relayer/tx/levelStore.ts";
import { Outbox } from "../../../relayer/tx/outbox.ts";
import type { Signer } from "../../../relayer/tx/signer.ts";
import { TxManager, type TxLimits, type TxObserver } from "../../../relayer/tx/txManager.ts";
import { quantity } from "../../../src/base/codec/schemas.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger, type Logger } from "../../../src/base/runtime/logger.ts";
import { createL1Client } from "../../../src/l1/rpc/l1Client.ts";
import { CHAIN_ID, startAnvil, type Anvil } from "../../support/anvil.ts";
import { manualClock, type ManualClock } from "../../support/manualClock.ts";
import { temporaryFolder } from "../../support/temporaryFolder.ts";

const GWEI = 1_000_000_000n;
export const TARGET = "0x00000000000000000000000000000000000000aa";
/** Code that reverts with an error, and code that reverts without data. */
export const REFUSING = "0x63deadbeef6000526004601cfd";
export const SILENT = "0x60006000fd";

export const LIMITS: TxLimits = {
  fees: {
    minTipPerGas: GWEI / 100n,
    maxTipPerGas: 5n * GWEI,
    bumpPercent: 15n,
    ceilingPerGas: 100n * GWEI,
    urgentCeilingPerGas: 500n * GWEI,
  },
  times: { bumpAfterMs: 48_000, rebroadcastAfterMs: 25_000, lostAfterBlocks: 2, lostAfterMs: 60_000 },
  maxInFlight: 1,
  gasMarginPercent: 25n,
  retryAfterMs: 1_000,
};

/** One key, with a manually mined L1 and a manually ticked transaction manager. */
export interface TxWorld {
  readonly anvil: Anvil;
  readonly clock: ManualClock;
  readonly wallet: Wallet;
  readonly chain: Chain;
  manager: TxManager;
  outbox: Outbox;
  readonly events: string[];
  /** Builds a call that succeeds. `name` makes it unique. */
  intent(name: string, over?: Partial<Intent>): Intent;
  /** Forgets everything in memory and opens the outbox again, as a restart does. */
  restart(over?: Partial<{ chain: Chain; signer: Signer; limits: TxLimits; logger: Logger }>): Promise<void>;
  pool(): Promise<readonly PoolEntry[]>;
  close(): Promise<void>;
}

export interface PoolEntry {
  readonly nonce: number;
  readonly hash: string;
  readonly input: string;
  readonly maxFeePerGas: bigint;
}

/** Starts the node that the worlds of one test file share. */
export function startTxL1(): Promise<Anvil> {
  return startAnvil({ automine: false });
}

/** When the world is closed, the node is back in the state in which the world found it. */
export async function createTxWorld(anvil: Anvil): Promise<TxWorld> {
  const folder = temporaryFolder();
  const revert = await anvil.snapshot();
  const wallet = new Wallet(`0x${"11".repeat(32)}`);
  await anvil.fund(wallet.address);
  await anvil.mine();
  const clock = manualClock(systemClock.wallMs());
  const client = createL1Client({
    urls: [anvil.url],
    chainId: BigInt(CHAIN_ID),
    finality: { kind: "tag" },
    timeoutMs: 2_000,
    agreement: true,
    clock: systemClock,
    logger: silentLogger,
  });
  const chain = new TxChain(client);
  const events: string[] = [];
  let store: LevelStore = await openLevelStore(folder.path);

  async function build(over: Partial<{ chain: Chain; signer: Signer; limits: TxLimits; logger: Logger }> = {}) {
    const outbox = await Outbox.open([store]);
    const manager = new TxManager(
      {
        chain: over.chain ?? chain,
        signer: over.signer ?? localSigner(wallet),
        outbox,
        lock: localLock,
        clock,
        logger: over.logger ?? silentLogger,
        observer: observe(events),
        classify: (data) => classifyRevert([], data),
      },
      over.limits ?? LIMITS,
    );
    return { outbox, manager };
  }

  const world: TxWorld = {
    ...(await build()),
    anvil,
    clock,
    wallet,
    chain,
    events,
    intent: (name, over = {}) => {
      const data = `0x${Buffer.from(name).toString("hex")}`;
      const plain = {
        group: "",
        rank: 0n,
        priority: 0,
        to: TARGET,
        data,
        gasMax: 1_000_000n,
        urgentAtMs: Number.MAX_SAFE_INTEGER,
      };
      return { label: name, id: intentId(BigInt(CHAIN_ID), name, TARGET, data), ...plain, ...over };
    },
    restart: async (over) => {
      await store.close();
      store = await openLevelStore(folder.path);
      Object.assign(world, await build(over));
    },
    pool: () => readPool(anvil, wallet.address),
    close: async () => {
      await store.close();
      client.close();
      await revert();
      folder.remove();
    },
  };
  return world;
}

function observe(events: string[]): TxObserver {
  return {
    signed: (purpose) => void events.push(`signed ${purpose}`),
    broadcast: (outcome) => void events.push(`broadcast ${outcome}`),
    mined: (mined) => void events.push(mined.succeeded ? "mined" : "reverted"),
    reorged: () => void events.push("reorged"),
    lost: () => void events.push("lost"),
    held: () => void events.push("held"),
    updated: () => undefined,
  };
}

const poolSchema = z.record(
  z.string(),
  z.record(
    z.string(),
    z.record(z.string(), z.object({ nonce: quantity, hash: z.string(), input: z.string(), maxFeePerGas: quantity })),
  ),
);

async function readPool(anvil: Anvil, address: string): Promise<readonly PoolEntry[]> {
  const sections = Object.values(poolSchema.parse(await anvil.rpc("txpool_content")));
  const accounts = sections.flatMap((section) => Object.entries(section));
  const ours = accounts.filter(([account]) => account.toLowerCase() === address.toLowerCase());
  return ours.flatMap(([, entries]) =>
    Object.values(entries).map((entry) => ({ ...entry, nonce: Number(entry.nonce) })),
  );
}
