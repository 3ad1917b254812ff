/** A source of random bytes. */
export interface Random {
  /** `length` fresh bytes. */
  bytes(length: number): Uint8Array;
  /** A number in [0, 1). */
  fraction(): number;
}

/** Web Crypto fills at most this many bytes in one call. */
const WEB_CRYPTO_BYTES_MAX = 65_536;

/** The machine's cryptographic generator. */
export const systemRandom: Random = {
  bytes: (length) => {
    const out = new Uint8Array(length);
    for (let at = 0; at < length; at += WEB_CRYPTO_BYTES_MAX) {
      globalThis.crypto.getRandomValues(out.subarray(at, at + WEB_CRYPTO_BYTES_MAX));
    }
    return out;
  },
  fraction: () => {
    const [word = 0] = globalThis.crypto.getRandomValues(new Uint32Array(1));
    return word / 2 ** 32;
  },
};
