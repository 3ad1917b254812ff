import { kernels } from "../../base/crypto/kernels.ts";
import { assert } from "../../base/runtime/assert.ts";

/**
 * A systematic Reed-Solomon code over GF(2^8) modulo 0x11d. Shard i is the value at i of the polynomial through the data
 * shards, so Lagrange interpolation yields any shard from any k others, without inverting a matrix.
 */

const ORDER = 255;
const EXP = new Uint8Array(ORDER);
const LOG = new Uint8Array(ORDER + 1);
for (let i = 0, x = 1; i < ORDER; i++, x = (x << 1) ^ (x & 0x80 ? 0x11d : 0)) {
  EXP[i] = x;
  LOG[x] = i;
}

const log = (x: number): number => LOG[x] ?? 0;
const exp = (power: number): number => EXP[power % ORDER] ?? 0;

/** Row r has the weights of the shards `from` in the shard `to[r]`. */
function lagrangeWeights(from: readonly number[], to: readonly number[]): Uint8Array {
  const logOfProduct = (x: number): number =>
    from.reduce((sum, other) => (other === x ? sum : sum + log(x ^ other)), 0) % ORDER;
  const denominators = from.map(logOfProduct);
  const matrix = new Uint8Array(from.length * to.length);
  for (const [row, x] of to.entries()) {
    const numerator = logOfProduct(x) + 2 * ORDER;
    for (const [column, known] of from.entries()) {
      matrix[row * from.length + column] = exp(numerator - log(x ^ known) - (denominators[column] ?? 0));
    }
  }
  return matrix;
}

/** What `Kernels.multiply` does, for platforms without the kernels. */
export function multiplyPlainly(
  matrix: Uint8Array,
  inputs: readonly Uint8Array[],
  outputs: readonly Uint8Array[],
): void {
  const products = new Uint8Array(ORDER + 1);
  for (const [row, output] of outputs.entries()) {
    output.fill(0);
    for (const [column, input] of inputs.entries()) {
      const weight = matrix[row * inputs.length + column] ?? 0;
      if (weight === 0) continue;
      for (let x = 1; x <= ORDER; x++) products[x] = exp(log(weight) + log(x));
      for (let at = 0; at < output.length; at++) output[at] = (output[at] ?? 0) ^ (products[input[at] ?? 0] ?? 0);
    }
  }
}

/** Computes the parity shards, which follow the `needed` data shards in `shards`. */
export function encodeParity(shards: Uint8Array, needed: number, total: number): void {
  completeShards(shards, needed, total, (shard) => shard < needed);
}

/** Reconstructs the missing shards in place. At least `needed` shards must be present. */
export function completeShards(
  shards: Uint8Array,
  needed: number,
  total: number,
  isPresent: (shard: number) => boolean,
): void {
  const length = shards.length / total;
  assert(needed > 0 && total <= ORDER + 1 && Number.isInteger(length), "shards must be equally long, and fit GF(2^8)");
  const all = Array.from({ length: total }, (_, shard) => shard);
  const from = all.filter((shard) => isPresent(shard)).slice(0, needed);
  const to = all.filter((shard) => !isPresent(shard));
  assert(from.length === needed, "enough shards must be present");
  const bytesOf = (shard: number): Uint8Array => shards.subarray(shard * length, (shard + 1) * length);
  const matrix = lagrangeWeights(from, to);
  if (kernels === undefined) multiplyPlainly(matrix, from.map(bytesOf), to.map(bytesOf));
  else kernels.multiply(matrix, from.map(bytesOf), to.map(bytesOf));
}
