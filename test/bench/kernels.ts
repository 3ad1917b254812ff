/** CPU time of hashing, trees and erasure coding in one process. Each figure is the best of several rounds. */
import { randomBytes } from "node:crypto";

import { Command } from "commander";

import { keccak256 } from "../../src/base/crypto/hash.ts";
import { kernels } from "../../src/base/crypto/kernels.ts";
import { preferNativeKernels } from "../../src/base/crypto/kernelsNative.ts";
import * as Merkle from "../../src/base/crypto/merkle.ts";
import { completeShards, encodeParity } from "../../src/protocol/dispersal/reedSolomon.ts";

const MEGABYTE = 1_000_000;
const LEAVES = 4_000;
const ROUNDS = 5;
const CALLS = 10;

const { portable = false } = new Command("kernels")
  .option("--json", "print JSON, which is also the default")
  .option("--portable", "use WebAssembly, as the SDK does")
  .parse()
  .opts<{ portable?: boolean }>();
if (!portable) preferNativeKernels();

/** The CPU time of one call in microseconds, divided by `per`. */
function cpuTime(per: number, work: () => unknown): number {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const before = process.cpuUsage();
    for (let call = 0; call < CALLS; call++) work();
    const { user, system } = process.cpuUsage(before);
    return (user + system) / CALLS / per;
  });
  return Number(Math.min(...rounds).toPrecision(3));
}

const inputsOf = (count: number, length: number): Uint8Array[] =>
  Array.from({ length: count }, () => new Uint8Array(randomBytes(length)));

function coding(needed: number, total: number): object {
  const shards = new Uint8Array(randomBytes(Math.ceil(MEGABYTE / needed) * total));
  return {
    needed,
    total,
    encodeMsPerMb: cpuTime(1_000, () => encodeParity(shards, needed, total)),
    rebuildMsPerMb: cpuTime(1_000, () => completeShards(shards, needed, total, (shard) => shard >= total - needed)),
  };
}

const long = inputsOf(40, MEGABYTE / 40);
const short = inputsOf(LEAVES, 251);
const leaves = Merkle.leafHashes(short);
console.log(
  JSON.stringify({
    hasKernels: kernels !== undefined,
    kind: kernels?.kind,
    keccakMsPerMb: {
      singly: cpuTime(1_000, () => long.map((input) => keccak256(input))),
      together: cpuTime(1_000, () => Merkle.leafHashes(long)),
    },
    leafOf251BytesUs: {
      singly: cpuTime(LEAVES, () => short.map(Merkle.leafHash)),
      together: cpuTime(LEAVES, () => Merkle.leafHashes(short)),
    },
    treeNodeUs: cpuTime(LEAVES - 1, () => Merkle.packedTree(leaves)),
    coding: [coding(3, 4), coding(14, 20), coding(67, 100)],
  }),
);
