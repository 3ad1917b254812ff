/**
 * Measures the CPU cost of a block, excluding HTTP and L1. All validators run in one process, with real TLS
 * connections, stores and synced logs.
 *
 * The result is the CPU time of all threads, divided by the number of validators. It includes forwarding transactions,
 * but not generating them. Unlike elapsed time, it hardly depends on other load on the machine.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { whole } from "../../src/cli/options.ts";
import { localClusterConfig } from "../../src/localnet/localCluster.ts";
import { percentile } from "../../src/localnet/chainWatch.ts";
import { keccakHash } from "../../src/crypto/hash.ts";
import type { Bls } from "../../src/crypto/bls.ts";
import { openPayloadFiles } from "../../src/chain/payloadFiles.ts";
import { createNativeBls } from "../../src/crypto/blsNative.ts";
import { createTlsTransport, type TlsTransport } from "../../src/network/tlsTransport.ts";
import { Core } from "../../src/node/core.ts";
import type { ClusterConfig } from "../../src/protocol/ClusterConfig.ts";
import { SEATS_MAX, type Member } from "../../src/protocol/Committee.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { Height, NamespaceId, ValidatorId } from "../../src/protocol/scalars.ts";
import type * as Transaction from "../../src/protocol/Transaction.ts";
import { sleep, systemClock } from "../../src/runtime/clock.ts";
import { silentLogger } from "../../src/runtime/logger.ts";
import { systemRandom } from "../../src/runtime/random.ts";
import { currentThread } from "../../src/runtime/workQueue.ts";
import { openDiskStore } from "../../src/storage/diskStore.ts";
import { nodeFileSystem } from "../../src/storage/nodeFileSystem.ts";
import { WriteAheadLog } from "../../src/storage/writeAheadLog.ts";
import { fixedL1 } from "../engine/support/fixedL1.ts";
import { oneKey, plainSigner } from "../engine/support/plainSigner.ts";
import { commandLine, list, positive } from "../support/commandLine.ts";
import { payloadName, payloadSize, transactionBytes } from "./payloads.ts";

const NAMESPACE = NamespaceId(901_001n);
const WARM_UP_MS = 2_000;
const EPOCH_BLOCKS = 100_000;
/** On a busy machine it runs longer, up to this many times, until it has seen enough blocks. */
const BLOCKS_MIN = 10n;
const PATIENCE = 5;
/** Payloads that wait in the mempools, so that no leader runs dry. */
const PAYLOADS_AHEAD = 3;

interface Cluster {
  readonly config: ClusterConfig;
  readonly cores: readonly Core[];
  readonly close: () => Promise<void>;
}

function configFor(payloadBytes: number): ClusterConfig {
  const limits = {
    transactionBytesMax: 128 * 1024,
    transactionsMax: 10_000,
    namespacesMax: 100,
    payloadBytesMax: Math.max(200_000, Math.ceil(payloadBytes * 1.01)),
  };
  return localClusterConfig(systemClock.wallMs(), EPOCH_BLOCKS, { limits, deltaMs: 3_000, skipTimeoutMs: 15_000 });
}

function memberAt(bls: Bls, seat: number, transport: TlsTransport): Member {
  const transportKey = Uint8Array.from(Buffer.from(transport.self, "hex"));
  const common = { weight: 65_535n, transportKey, address: transport.address ?? "" };
  return { ...common, validator: ValidatorId(BigInt(seat) + 1n), key: bls.publicKey(secretOf(seat)) };
}

function secretOf(seat: number): Uint8Array {
  return new Uint8Array(32).fill(seat + 1);
}

async function start(validators: number, payloadBytes: number): Promise<Cluster> {
  const config = configFor(payloadBytes);
  const genesis = Genesis.hash(config);
  const domain = { chainId: 31_337n, stakeTable: "0x5fbdb2315678afecb367f032d93f642f64180aa3" as const, salt: genesis };
  const directory = await mkdtemp(join(tmpdir(), "crema-cost-"));
  const bls = await createNativeBls();
  const seats = Array.from({ length: validators }, (_, seat) => seat);
  const transports = await Promise.all(
    seats.map((seat) => {
      const seed = Buffer.from(keccakHash(secretOf(seat)).slice(2), "hex");
      return createTlsTransport({ seed, genesis, listen: "/ip4/127.0.0.1/tcp/0", clock: systemClock });
    }),
  );
  const members = transports.map((transport, seat) => memberAt(bls, seat, transport));
  const closers: (() => Promise<void>)[] = [];
  const cores = await Promise.all(
    transports.map(async (transport, seat) => {
      const store = await openDiskStore(join(directory, String(seat), "blocks"));
      const payloads = await openPayloadFiles(nodeFileSystem, join(directory, String(seat), "payloads"));
      const journal = await WriteAheadLog.open(nodeFileSystem, join(directory, String(seat), "journal"));
      const common = { clock: systemClock, random: systemRandom, logger: silentLogger, l1: fixedL1(members) };
      const keys = oneKey(plainSigner(bls, secretOf(seat), domain));
      const core = new Core(
        { ...common, transport, gateways: [], store, payloads, journal, bls, thread: currentThread, keys },
        { config, domain },
      );
      closers.push(async () => {
        await core.stop();
        await transport.close();
        await journal.close();
        await payloads.close();
        await store.close();
      });
      return core;
    }),
  );
  await Promise.all(cores.map((core) => core.start()));
  const close = async (): Promise<void> => {
    await Promise.all(closers.map((closer) => closer()));
    await rm(directory, { recursive: true });
  };
  return { config, cores, close };
}

/** Transactions made before the clock starts: their bytes differ only in a counter, which costs next to nothing. */
function transactionSource(bytes: number): () => Transaction.Transaction {
  const body = systemRandom.bytes(bytes);
  let next = 0;
  return () => {
    const envelope = new Uint8Array(bytes);
    envelope.set(body);
    new DataView(envelope.buffer).setUint32(1, next++);
    envelope[0] = 0;
    return { namespace: NAMESPACE, envelope };
  };
}

async function load(core: Core, payloadBytes: number, share: number, signal: AbortSignal): Promise<void> {
  const bytes = transactionBytes(payloadBytes);
  const source = transactionSource(bytes);
  while (!signal.aborted) {
    if (core.status().mempool.bytes < PAYLOADS_AHEAD * payloadBytes) {
      for (let given = 0; given < share; given += bytes) await core.submit(source());
    }
    await sleep(systemClock, 10);
  }
}

async function measure(validators: number, payload: string, seconds: number): Promise<object> {
  const payloadBytes = payloadSize(payload);
  const { cores, close } = await start(validators, payloadBytes);
  const [first] = cores;
  if (first === undefined) throw new Error("at least one validator");
  const control = new AbortController();
  const share = Math.ceil(payloadBytes / validators);
  const loads = payloadBytes === 0 ? [] : cores.map((core) => load(core, payloadBytes, share, control.signal));
  await sleep(systemClock, WARM_UP_MS);
  const from = first.status().height;
  const latencies: number[] = [];
  let seen = from;
  const stop = first.subscribe((height) => {
    for (; seen < height; seen = Height(seen + 1n)) {
      void first.chain?.blockAt(Height(seen + 1n)).then((block) => {
        if (block !== undefined) latencies.push(Math.max(0, systemClock.wallMs() - Number(block.header.timestamp)));
      });
    }
  });
  const startedAt = systemClock.monotonicMs();
  const before = process.cpuUsage();
  let rssBytesMax = 0;
  const isOver = (): boolean => {
    const ranMs = systemClock.monotonicMs() - startedAt;
    const enough = seen - from >= BLOCKS_MIN || ranMs >= PATIENCE * seconds * 1_000;
    return ranMs >= seconds * 1_000 && enough;
  };
  while (!isOver()) {
    await sleep(systemClock, 250);
    rssBytesMax = Math.max(rssBytesMax, process.memoryUsage.rss());
  }
  const { user, system } = process.cpuUsage(before);
  const elapsed = (systemClock.monotonicMs() - startedAt) / 1_000;
  stop();
  const to = first.status().height;
  let bytes = 0;
  for (let height = from + 1n; height <= to; height++)
    bytes += (await first.chain?.blockAt(Height(height)))?.place.length ?? 0;
  control.abort();
  await Promise.all(loads);
  await close();
  const blocks = Number(to - from);
  const cpuSeconds = (user + system) / 1e6 / validators;
  return {
    validators,
    payload,
    blocks,
    blocksPerSecond: rounded(blocks / elapsed),
    finalityMs: { p50: percentile(latencies, 0.5), p99: percentile(latencies, 0.99) },
    megabytesPerSecond: rounded(bytes / 1e6 / elapsed),
    cpuSecondsPerBlock: rounded(cpuSeconds / Math.max(1, blocks)),
    cpuSecondsPerMegabyte: bytes === 0 ? null : rounded(cpuSeconds / (bytes / 1e6)),
    rssBytesMax,
  };
}

function rounded(value: number): number {
  return Math.round(value * 10_000) / 10_000;
}

interface Options {
  readonly validators: readonly number[];
  readonly payload: readonly string[];
  readonly seconds: number;
}

const options = commandLine("bench cost", "measures the CPU time of a validator for a block")
  .option("--validators <n,…>", "committee sizes to measure, in order", list(whole(1, SEATS_MAX)), [4, 7, 10])
  .option("--payload <size,…>", "size of a full block: 0, 100k, 1m or 4m", list(payloadName), ["0", "100k", "1m"])
  .option("--seconds <n>", "duration of each measurement", positive, 10)
  .parse()
  .opts<Options>();
const costs: object[] = [];
for (const validators of options.validators) {
  for (const payload of options.payload) costs.push(await measure(validators, payload, options.seconds));
}
console.log(JSON.stringify({ costs }));
process.exit(0);
