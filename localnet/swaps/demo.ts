import { createReadStream, existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import type { Wallet } from "ethers";

import { cremaCommand, IS_PACKAGE, programFile } from "../../src/base/program/installation.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { writeSecret } from "../layout.ts";
import type { Processes } from "../processes.ts";
import type { Progress } from "../progress.ts";
import { createService, type Service } from "../service.ts";
import { ROOT } from "../tools.ts";
import type { LocalChain } from "./chain.ts";
import type { Market } from "./market.ts";
import type { TakerSettings } from "./taker.ts";
import type { TradedChain } from "./trade.ts";

const REST_MS = 5_000;
const POLL_MS = 200;

function describe({ name, chainId, rpcUrl, token, book }: LocalChain): TradedChain {
  return { name, chainId, rpcUrl, token, book };
}

export interface TakerOptions {
  readonly name: string;
  readonly account: Wallet;
  /** The pause between two swaps. */
  readonly restMs: number;
  /** Called at each start. If it returns false, the taker only settles existing swaps. */
  readonly isTrading: () => boolean;
}

/** Creates a taker that runs in its own process. */
export function createTaker(
  processes: Processes,
  { network, chains, marketMaker }: Market,
  { name, account, restMs, isTrading }: TakerOptions,
): Service {
  const { dataDir, networkFile, logs } = network.layout;
  const keyFile = join(dataDir, `${name}.key`);
  writeSecret(keyFile, account.privateKey);
  const [first, second] = chains;
  const settings = (): TakerSettings => ({
    networkFile,
    marketMaker: marketMaker.url,
    chains: [describe(first), describe(second)],
    keyFile,
    swapsFile: join(dataDir, `${name}-swaps.json`),
    restMs,
    isTrading: isTrading(),
  });
  return createService(
    processes,
    name,
    () => ({
      command: process.execPath,
      args: [programFile("localnet/swaps/taker"), JSON.stringify(settings())],
      env: {},
      cwd: ROOT,
      logFile: join(logs, `${name}.log`),
    }),
    () => Promise.resolve(true),
  );
}

/** Starts a taker that swaps tokens between the two chains, and prints its progress. */
export async function runSwaps(
  market: Market,
  {
    processes,
    progress,
    signal,
  }: { readonly processes: Processes; readonly progress: Progress; readonly signal: AbortSignal },
): Promise<void> {
  const [account] = market.takers;
  if (account === undefined) return;
  const taker = createTaker(processes, market, { name: "taker", account, restMs: REST_MS, isTrading: () => true });
  await taker.start();
  const { chains, marketMaker } = market;
  const pidOf = (service: Service): string => String(service.process()?.pid);
  const note = [
    "Two chains are running with one-second blocks. Crema confirms each block before users see it.",
    ...chains.map(
      ({ name, chainId, rpcUrl, sequencer }) =>
        `  ${name}       RPC ${rpcUrl}, chain id ${String(chainId)}, sequencer process ${pidOf(sequencer)}`,
    ),
    `  market maker  ${marketMaker.url}, process ${pidOf(marketMaker.service)}`,
    `  taker         process ${pidOf(taker)}`,
    "The taker swaps tokens between the chains with the market maker. Kill any of these processes with kill -9: either both legs of a",
    "swap are paid, or both are refunded.",
    ...prepareCommands(market),
  ];
  progress.note(note.join("\n"));
  const logFile = taker.process()?.spec.logFile ?? "";
  void followLines(logFile, signal, (line) => {
    progress.event("swap", line);
  });
}

/** Writes the files with which users can run their own taker and market maker, and returns the instructions. */
function prepareCommands({ network, chains, marketMaker, takers: [, taker, maker] }: Market): readonly string[] {
  if (taker === undefined || maker === undefined) return [];
  const { dataDir, networkFile } = network.layout;
  const [takerFile, makerDir] = [join(dataDir, "my-taker.json"), join(dataDir, "my-maker")];
  const settings = {
    networkFile,
    marketMaker: marketMaker.url,
    key: taker.privateKey,
    chains: chains.map(({ chainId, rpcUrl, token, book }) => ({ chainId, rpcUrl, token, escrow: book.swaps })),
  };
  writeSecret(takerFile, JSON.stringify(settings, null, 2));
  writeSecret(`${makerDir}.key`, maker.privateKey);
  const swap = IS_PACKAGE
    ? `${process.execPath} ${programFile("scripts/swap")}`
    : "node_modules/.bin/node scripts/swap.ts";
  return [
    "To make a swap yourself:",
    `  ${swap} ${takerFile}`,
    "To run your own market maker, and swap with it:",
    `  ${cremaCommand()} market-maker run --config ${marketMaker.configFile} --key-file ${makerDir}.key --data-dir ${makerDir} --http-port 7340 --status-port 7341`,
    `  ${swap} ${takerFile} http://127.0.0.1:7340`,
  ];
}

/** Calls `onLine` with each line that is appended to the file. */
async function followLines(file: string, signal: AbortSignal, onLine: (line: string) => void): Promise<void> {
  let [start, rest] = [0, ""];
  while (!signal.aborted) {
    if (existsSync(file) && statSync(file).size > start) {
      const added = await text(createReadStream(file, { start }));
      start += Buffer.byteLength(added);
      const lines = (rest + added).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) onLine(line);
    }
    await sleep(systemClock, POLL_MS);
  }
}
