/**
 * Measures how long an empty node takes to sync a long chain.
 *
 * Four validators start from a pregenerated chain, because producing it through consensus would take hours. A fifth
 * validator, which is registered on L1, then starts with an empty disk. The clock runs until it has caught up and has
 * verified, stored and indexed every block. Finally, its chain is compared with the others' block by block.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import * as z from "zod";

import { createLayout } from "../../localnet/layout.ts";
import { bringUp, type LocalNetwork } from "../../localnet/network.ts";
import { BLOCKS_MAX } from "../../localnet/options.ts";
import { createProcesses } from "../../localnet/processes.ts";
import { createProgress } from "../../localnet/progress.ts";
import { heightOf } from "../../localnet/scenario.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { whole } from "../../src/base/program/options.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { L1Follower } from "../../src/l1/follower/l1Follower.ts";
import { networkDecoder } from "../../src/node/setup/peerAddress.ts";
import { openValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import { blockPage } from "../../src/protocol/api/views.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { CommitteeId } from "../../src/protocol/scalars.ts";
import { commandLine } from "../support/commandLine.ts";
import { chainAgeMs, writeLongChain } from "./longChain.ts";
import { LIES, startLyingGateway } from "./lyingGateway.ts";

const EPOCH_BLOCKS = 1_000;
const VALIDATORS = 4;
const POLL_MS = 100;
const TIMEOUT_MS = 600_000;
const PAGE = 100;
const CLOCK_TICKS_PER_SECOND = 100;
const PAYLOAD_BYTES_MAX = 1_000_000;
const PAGE_BYTES = 4_096;
const LIARS_MAX = 16;

interface Options {
  readonly blocks: number;
  readonly payload: number;
  readonly liars: number;
  readonly dataDir?: string;
}

const options = commandLine("bench join", "measures how long a new node takes to be in sync with a long chain")
  .option("--blocks <n>", "length of the chain", whole(1, BLOCKS_MAX), 10_000)
  .option("--payload <bytes>", "size of each block", whole(1, PAYLOAD_BYTES_MAX), 1_024)
  .option("--liars <n>", "number of dishonest gateways, in addition to the honest ones", whole(0, LIARS_MAX), 0)
  .option("--data-dir <directory>", "keep everything here instead of in a temporary directory")
  .parse()
  .opts<Options>();
const { blocks, payload: payloadBytes, liars, dataDir } = options;

type Prepared = Pick<LocalNetwork, "layout" | "cluster" | "book" | "l1" | "validators">;

/** Generates the chain once, and copies it to every validator. */
async function fill({ layout, cluster, book, l1, validators }: Prepared): Promise<void> {
  const follower = new L1Follower({
    client: l1,
    book,
    decodeNetwork: networkDecoder(book),
    pollMs: POLL_MS,
    clock: systemClock,
    logger: silentLogger,
  });
  while (follower.committee(CommitteeId(1n)) === undefined) await follower.refresh();
  const bls = await createNativeBls();
  const secretKeys: Uint8Array[] = [];
  for (const { name } of validators) {
    const directory = layout.nodeDir(name);
    const password = readFileSync(join(directory, "password"), "utf8").trim();
    secretKeys.push((await openValidatorKeys(nodeFileSystem, join(directory, "keys"), password, bls)).voting.secretKey);
  }
  const [first, ...others] = validators.map(({ name }) => join(layout.nodeDir(name), "chain"));
  const path = expectPresent(first, "a validator");
  await writeLongChain(path, {
    blocks,
    payloadBytes,
    config: cluster,
    secretKeys,
    domain: { chainId: BigInt(cluster.l1ChainId), stakeTable: book.stakeTable, salt: Genesis.hash(cluster) },
    committee: expectPresent(follower.committee(CommitteeId(1n)), "committee 1"),
    anchor: expectPresent(follower.finalized(), "a finalized L1 block"),
  });
  for (const other of others) cpSync(path, other, { recursive: true });
}

async function hashAt(apiUrl: string, from: number): Promise<readonly string[]> {
  const answer: unknown = await (await fetch(`${apiUrl}/v1/blocks?from=${String(from)}&limit=${String(PAGE)}`)).json();
  return blockPage.parse(answer).blocks.map(({ hash }) => hash);
}

/** Counts the blocks on which two nodes disagree. Anything but zero is a serious bug. */
async function differences(first: string, second: string, height: number): Promise<number> {
  let count = 0;
  for (let from = 0; from <= height; from += PAGE) {
    const [theirs, mine] = await Promise.all([hashAt(first, from), hashAt(second, from)]);
    for (let index = 0; index < PAGE && from + index <= height; index++) if (theirs[index] !== mine[index]) count++;
  }
  return count;
}

/** CPU time and resident memory of a process (proc(5)). */
function usage(pid: number): { readonly cpuSeconds: number; readonly rssBytes: number } {
  const stat = readFileSync(`/proc/${String(pid)}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const pages = Number(readFileSync(`/proc/${String(pid)}/statm`, "utf8").split(" ")[1]);
  const ticks = Number(fields[11]) + Number(fields[12]);
  return { cpuSeconds: ticks / CLOCK_TICKS_PER_SECOND, rssBytes: pages * PAGE_BYTES };
}

const gatewaysSchema = z.looseObject({ gateways: z.array(z.string()) });

/** Puts lying gateways in front of the honest ones in a node's settings. */
async function addLiars(settings: string, honest: string): Promise<void> {
  const known = gatewaysSchema.parse(JSON.parse(readFileSync(settings, "utf8")));
  const started = Array.from({ length: liars }, (_, index) => {
    return startLyingGateway(honest, expectPresent(LIES[index % LIES.length], "a lie"));
  });
  const urls = (await Promise.all(started)).map(({ url }) => url);
  writeFileSync(settings, JSON.stringify({ ...known, gateways: [...urls, ...known.gateways] }));
}

async function measure(network: LocalNetwork) {
  const fifth = await network.prepareNext();
  await network.stakers.register(fifth.operator, fifth.registration);
  const other = expectPresent(network.validators[0], "a validator").apiUrl;
  await addLiars(join(network.layout.nodeDir(fifth.name), "node.json"), other);
  const startedMs = systemClock.monotonicMs();
  const elapsed = (): number => Math.round(systemClock.monotonicMs() - startedMs) / 1_000;
  await network.startValidator(fifth);
  const readySeconds = elapsed();
  let rssBytesMax = 0;
  let chainSeconds: number | undefined;
  for (;;) {
    const [theirs, mine] = await Promise.all([heightOf(other), heightOf(fifth.apiUrl)]);
    const { rssBytes, cpuSeconds } = usage(expectPresent(fifth.process, "the fifth process").pid);
    rssBytesMax = Math.max(rssBytesMax, rssBytes);
    if (chainSeconds === undefined && mine >= BigInt(blocks)) chainSeconds = elapsed();
    if (theirs > BigInt(blocks) && mine >= theirs) {
      const seconds = elapsed();
      const differing = await differences(other, fifth.apiUrl, Number(mine));
      return {
        blocks,
        payloadBytes,
        liars,
        height: Number(mine),
        readySeconds,
        chainSeconds,
        seconds,
        blocksPerSecond: Math.round(blocks / (chainSeconds ?? seconds)),
        cpuSeconds,
        rssBytesMax,
        differing,
        inSync: differing === 0,
      };
    }
    if (systemClock.monotonicMs() - startedMs > TIMEOUT_MS) {
      throw new Error(`at height ${String(mine)} of ${String(theirs)} after ${String(TIMEOUT_MS)} ms`);
    }
    await sleep(systemClock, POLL_MS);
  }
}

const processes = createProcesses();
const control = new AbortController();
for (const name of ["SIGINT", "SIGTERM"] as const) process.on(name, () => control.abort(new Error(name)));
try {
  const network = await bringUp({
    options: {
      blocks: undefined,
      json: true,
      chaos: false,
      validators: VALIDATORS,
      timeoutSeconds: 3_600,
      dataDir,
    },
    layout: createLayout(dataDir),
    epochLength: EPOCH_BLOCKS,
    processes,
    progress: createProgress(true),
    signal: control.signal,
    isRelayed: false,
    clusterChanges: { genesisTimeMs: systemClock.wallMs() - chainAgeMs(blocks) },
    onPrepared: fill,
  });
  const result = await measure(network);
  await processes.stopAll();
  console.log(JSON.stringify(result));
  process.exit(result.inSync ? 0 : 1);
} catch (error) {
  await processes.stopAll();
  console.error(error);
  process.exit(1);
}
