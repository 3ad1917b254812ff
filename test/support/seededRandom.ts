import type { Random } from "../../src/base/runtime/random.ts";

/**
 * A reproducible generator for tests: SplitMix64 (Steele, Lea, Flood, "Fast splittable pseudorandom number
 * generators", OOPSLA 2014).
 */
export function seededRandom(seed: bigint): Random {
  const MASK = (1n << 64n) - 1n;
  let state = seed & MASK;
  function next(): bigint {
    state = (state + 0x9e3779b97f4a7c15n) & MASK;
    let word = state;
    word = ((word ^ (word >> 30n)) * 0xbf58476d1ce4e5b9n) & MASK;
    word = ((word ^ (word >> 27n)) * 0x94d049bb133111ebn) & MASK;
    return word ^ (word >> 31n);
  }
  return {
    bytes: (length) => {
      const out = new Uint8Array(length);
      for (let offset = 0; offset < length; offset += 8) {
        let word = next();
        for (let i = offset; i < Math.min(offset + 8, length); i++) {
          out[i] = Number(word & 0xffn);
          word >>= 8n;
        }
      }
      return out;
    },
    fraction: () => Number(next() >> 11n) / 2 ** 53,
  };
}
