import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

import { assert } from "../../base/runtime/assert.ts";

/**
 * Systematic Reed-Solomon codes over GF(2^8), from @subspace/reed-solomon-erasure.wasm (the Rust crate reed-solomon-erasure). The
 * package's JavaScript wrapper is not used, because it frees the list of present shards a second time after `reconstruct`, which
 * corrupts the allocator after some calls.
 */
interface Exports {
  readonly memory: WebAssembly.Memory;
  readonly __wbindgen_malloc: (bytes: number) => number;
  readonly __wbindgen_free: (pointer: number, bytes: number) => void;
  readonly encode: (pointer: number, bytes: number, data: number, parity: number) => number;
  readonly reconstruct: (
    pointer: number,
    bytes: number,
    data: number,
    parity: number,
    presentPointer: number,
    presentBytes: number,
  ) => number;
}

const OK = 0;
/** Every call leaks memory, so the instance is replaced after this many calls. Creating one takes 0.2 ms. */
const CALLS_MAX = 64;

const path = createRequire(import.meta.url).resolve(
  "@subspace/reed-solomon-erasure.wasm/dist/reed_solomon_erasure_bg.wasm",
);
const compiled = new WebAssembly.Module(readFileSync(path));

let instance: Exports | undefined;
let calls = 0;

function coder(): Exports {
  if (instance === undefined || calls >= CALLS_MAX) {
    instance = new WebAssembly.Instance<Exports>(compiled).exports;
    calls = 0;
  }
  calls += 1;
  return instance;
}

interface CodeWord {
  readonly shards: Uint8Array;
  readonly total: number;
  readonly isPresent: (shard: number) => boolean;
}

/** Copies the present shards into the coder's memory, calls `work`, and copies the other shards back. */
function inPlace({ shards, total, isPresent }: CodeWord, work: (exports: Exports, pointer: number) => number): void {
  const exports = coder();
  const pointer = exports.__wbindgen_malloc(shards.length);
  const length = shards.length / total;
  const inside = new Uint8Array(exports.memory.buffer, pointer, shards.length);
  for (const [from, to] of runs(total, isPresent)) {
    inside.set(shards.subarray(from * length, to * length), from * length);
  }
  const result = work(exports, pointer);
  assert(result === OK, `Reed-Solomon coding must succeed, got ${String(result)}`);
  // The memory may have grown, which detaches every earlier view of it.
  const coded = new Uint8Array(exports.memory.buffer, pointer, shards.length);
  for (const [from, to] of runs(total, (shard) => !isPresent(shard))) {
    shards.set(coded.subarray(from * length, to * length), from * length);
  }
  exports.__wbindgen_free(pointer, shards.length);
}

/** Ranges [from, to) of neighbouring shards for which `matches` is true. */
function* runs(total: number, matches: (shard: number) => boolean): Generator<readonly [number, number]> {
  for (let from = 0; from < total; from++) {
    if (!matches(from)) continue;
    let to = from + 1;
    while (to < total && matches(to)) to++;
    yield [from, to];
    from = to;
  }
}

/** Computes the parity shards, which follow the `needed` data shards in `shards`. */
export function encodeParity(shards: Uint8Array, needed: number, total: number): void {
  if (total === needed) return;
  inPlace({ shards, total, isPresent: (shard) => shard < needed }, (exports, pointer) =>
    exports.encode(pointer, shards.length, needed, total - needed),
  );
}

/** Reconstructs the missing shards in place. At least `needed` shards must be present. */
export function completeShards(
  shards: Uint8Array,
  needed: number,
  total: number,
  isPresent: (shard: number) => boolean,
): void {
  const present = Array.from({ length: total }, (_, shard) => isPresent(shard));
  assert(present.filter(Boolean).length >= needed, "enough shards must be present");
  if (present.slice(0, needed).every(Boolean)) {
    encodeParity(shards, needed, total);
    return;
  }
  inPlace({ shards, total, isPresent }, (exports, pointer) => {
    const marks = exports.__wbindgen_malloc(total);
    new Uint8Array(exports.memory.buffer, marks, total).set(present.map(Number));
    const result = exports.reconstruct(pointer, shards.length, needed, total - needed, marks, total);
    // `reconstruct` computes only the data shards.
    return result === OK ? exports.encode(pointer, shards.length, needed, total - needed) : result;
  });
}
