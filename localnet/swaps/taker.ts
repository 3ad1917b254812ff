/**
 * A taker that swaps back and forth between two chains: `node taker.ts <settings as JSON>`. It saves each swap to a file
 * before locking tokens, and settles the saved swaps after a crash. The demo shows its output to the user.
 */
import { existsSync, readFileSync } from "node:fs";

import { formatEther, parseEther, Wallet } from "ethers";
import * as z from "zod";

import { print } from "../../src/base/program/terminal.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import { isAborted } from "../../src/base/runtime/timeLimit.ts";
import { writeFileDurably } from "../../src/base/storage/durableFile.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../src/sdk/networkFile.ts";
import { swapId, type Swap } from "../../src/sdk/swaps/contract.ts";
import { parseSwap, swapToJson } from "../../src/sdk/swaps/quote.ts";
import { lockSwap } from "../../src/sdk/swaps/taker.ts";
import { readSecret } from "../layout.ts";
import { runDemoProgram } from "./demoProgram.ts";
import { finish, quote, takerChain, tradedChain, type Taker } from "./trade.ts";

const settingsSchema = z.object({
  networkFile: z.string(),
  marketMaker: z.url(),
  chains: z.tuple([tradedChain, tradedChain]),
  keyFile: z.string(),
  /** The file that stores the terms of open swaps. */
  swapsFile: z.string(),
  /** If false, the taker only settles existing swaps. */
  isTrading: z.boolean(),
  /** The pause between two swaps. */
  restMs: z.int().nonnegative(),
});
export type TakerSettings = z.input<typeof settingsSchema>;

const AMOUNT = parseEther("100");
/** The taker stops trading while this many swaps are open. */
const OPEN_MAX = 20;

await runDemoProgram(
  { name: "taker", logLevel: "error", schema: settingsSchema },
  async (settings, _logger, signal) => {
    const { networkFile, marketMaker, keyFile, swapsFile, isTrading, restMs } = settings;
    const account = new Wallet(readSecret(keyFile));
    const [first, second] = [takerChain(settings.chains[0], account), takerChain(settings.chains[1], account)];
    const epochLength = BigInt(readNetworkFile(networkFile).epochLength);
    const client = await clientFromNetworkFile(networkFile);
    const warn = (reason: string): void => {
      print(`The taker is retrying: ${reason}`);
    };
    const taker: Taker = { client, epochLength, marketMaker, warn };
    const open = new Map<string, Swap>();

    function save(): void {
      writeFileDurably(swapsFile, `${JSON.stringify([...open.values()].map(swapToJson))}\n`);
    }

    /** Follows a swap until it is settled. `signedMs` is when the taker signed, and is unknown after a crash. */
    async function follow(id: string, swap: Swap, signedMs?: number): Promise<void> {
      const after = (): string =>
        signedMs === undefined
          ? ""
          : ` ${String(Math.round(systemClock.monotonicMs() - signedMs))} ms after the signature`;
      const chains = swap.legs[0].chainId === first.chainId ? ([first, second] as const) : ([second, first] as const);
      const onDecided = (isPaid: boolean): void => {
        print(
          isPaid
            ? `Swap ${id}: the secret is final${after()}, so both legs will be paid.`
            : `Swap ${id}: the secret was not published in time, so the locked tokens will be refunded.`,
        );
      };
      await finish(taker, chains, swap, onDecided, signal);
      print(`Swap ${id}: settled on both chains${after()}.`);
      open.delete(swapId(swap));
      save();
    }

    async function trade([pays, gets]: Parameters<typeof quote>[1]): Promise<void> {
      const swap = await quote(taker, [pays, gets], AMOUNT, signal);
      const id = swapId(swap).slice(0, 8);
      open.set(swapId(swap), swap);
      save();
      const [paid, got] = swap.legs.map(({ amount }) => formatEther(amount));
      print(
        `Swap ${id}: the market maker has locked ${String(got)} tokens on ${gets.name}; the taker locks ${String(paid)} on ${pays.name}.`,
      );
      const signedMs = systemClock.monotonicMs();
      const following = follow(id, swap, signedMs);
      following.catch(() => undefined);
      await lockSwap(client, [pays, gets], swap, { signal });
      await following;
    }

    if (existsSync(swapsFile)) {
      for (const saved of z.array(z.unknown()).parse(JSON.parse(readFileSync(swapsFile, "utf8")))) {
        const swap = parseSwap(saved);
        if (swap === undefined) throw new Error(`${swapsFile} contains an invalid swap`);
        open.set(swapId(swap), swap);
        print(`Swap ${swapId(swap).slice(0, 8)}: the taker has restarted and will settle it.`);
        follow(swapId(swap).slice(0, 8), swap).catch(() => undefined);
      }
    }
    for (let number = 0; !isAborted(signal); number++) {
      try {
        if (isTrading && open.size < OPEN_MAX) await trade(number % 2 === 0 ? [first, second] : [second, first]);
      } catch (error) {
        if (!isAborted(signal)) print(`The swap failed: ${messageOf(error)}`);
      }
      await sleep(systemClock, restMs);
    }
  },
);
