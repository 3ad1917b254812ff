import { randomBytes } from "node:crypto";
import { join } from "node:path";

import { HASH_BYTES, unpackHashes } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { NO_PLACE } from "../../src/node/chain/payloadFiles.ts";
import { Archive } from "../../src/node/gateway/archive.ts";
import { Height, NamespaceId, NO_COMMITTEE } from "../../src/protocol/scalars.ts";
import { genesis } from "../support/chain.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

const NAMESPACE = NamespaceId(901_001n);
const BLOCK_TRANSACTIONS = 1_000;
const SAMPLES = 20_000;
const ROUNDS = 5;

/** Fills the gateway's index on disk, and measures the CPU time of adding and of finding a transaction. */
export async function measureLookups(transactions: number): Promise<Record<string, number>> {
  const folder = temporaryFolder();
  const archive = Archive.open(join(folder.path, "index.sqlite"));
  try {
    const blocks = Math.ceil(transactions / BLOCK_TRANSACTIONS);
    const present = [];
    let [indexMicros, longestBlockMs] = [0, 0];
    for (let height = 0; height < blocks; height++) {
      const leaves = randomBytes(HASH_BYTES * BLOCK_TRANSACTIONS);
      const share = Math.floor(((height + 1) * SAMPLES) / blocks) - Math.floor((height * SAMPLES) / blocks);
      present.push(...unpackHashes(leaves.subarray(0, HASH_BYTES * share)));
      const header = { ...genesis, height: Height(BigInt(height)), nextCommittee: NO_COMMITTEE };
      const contents = [{ namespace: NAMESPACE, leaves, bytes: 0 }];
      const [cpu, startedMs] = [process.cpuUsage(), performance.now()];
      await archive.append([{ header, place: NO_PLACE, contents }], []);
      longestBlockMs = Math.max(longestBlockMs, performance.now() - startedMs);
      await archive.idle();
      indexMicros += microsSince(cpu);
    }
    const absent = unpackHashes(randomBytes(HASH_BYTES * SAMPLES));
    const hitMicros = best(present, (hash) => expectPresent(archive.placeOf(NAMESPACE, hash), "an indexed hash"));
    const missMicros = best(absent, (hash) => archive.placeOf(NAMESPACE, hash));
    const figures = { indexMicros: indexMicros / (blocks * BLOCK_TRANSACTIONS), hitMicros, missMicros, longestBlockMs };
    const rounded = Object.entries(figures).map(([name, value]) => [name, Math.round(100 * value) / 100] as const);
    return { ...archive.sizes, ...Object.fromEntries(rounded) };
  } finally {
    archive.close();
    folder.remove();
  }
}

function best<T>(items: readonly T[], use: (item: T) => unknown): number {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const cpu = process.cpuUsage();
    for (const item of items) use(item);
    return microsSince(cpu) / items.length;
  });
  return Math.min(...rounds);
}

function microsSince(start: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(start);
  return user + system;
}
