// Keccak-256 of several inputs at a time, and matrix products over GF(2^8). It is compiled to WebAssembly with 128-bit SIMD,
// and for x86-64 with AVX2 and with AVX-512. Nothing here allocates. kernels.ts lays out the memory. Rebuild with
// `npm run build:kernels`.
#include "kernels.h"

#ifdef __wasm__
#define EXPORT(name) __attribute__((export_name(#name))) void name
#define LANES 2
#define SHUFFLE __builtin_wasm_swizzle_i8x16
#else
#ifdef __AVX512VL__
#define EXPORT(name) void name##Avx512
#else
#define EXPORT(name) void name
#endif
// AVX-512 gains from its rotations and its extra registers. Wider vectors would add little, and slow some processors down.
#define LANES 4
#define SHUFFLE __builtin_ia32_pshufb128
#endif
#define RATE 136
#define NO_PREFIX (-1)

typedef uint64_t Lanes __attribute__((vector_size(8 * LANES)));
typedef uint8_t Bytes __attribute__((vector_size(16), aligned(1), may_alias));
typedef uint64_t Halves __attribute__((vector_size(16)));
typedef uint64_t Word __attribute__((aligned(1), may_alias));
typedef struct {
  const uint8_t *bytes;
  size_t length;
} Input;

static const uint64_t ROUND[24] = {
    0x0000000000000001, 0x0000000000008082, 0x800000000000808a, 0x8000000080008000, 0x000000000000808b,
    0x0000000080000001, 0x8000000080008081, 0x8000000000008009, 0x000000000000008a, 0x0000000000000088,
    0x0000000080008009, 0x000000008000000a, 0x000000008000808b, 0x800000000000008b, 0x8000000000008089,
    0x8000000000008003, 0x8000000000008002, 0x8000000000000080, 0x000000000000800a, 0x800000008000000a,
    0x8000000080008081, 0x8000000000008080, 0x0000000080000001, 0x8000000080008008};

// Keccak-f[1600] of FIPS 202. It is a macro so that one text serves both single words and lanes.
#define ROL(x, n) ((x) << (n) | (x) >> (64 - (n)))
#define COLUMN(a, x) (a[x] ^ a[x + 5] ^ a[x + 10] ^ a[x + 15] ^ a[x + 20])
#define CHI(to, at, x0, x1, x2, x3, x4) { \
  T b0 = x0, b1 = x1, b2 = x2, b3 = x3, b4 = x4; \
  to[at] = b0 ^ (~b1 & b2); \
  to[at + 1] = b1 ^ (~b2 & b3); \
  to[at + 2] = b2 ^ (~b3 & b4); \
  to[at + 3] = b3 ^ (~b4 & b0); \
  to[at + 4] = b4 ^ (~b0 & b1); }
#define STEP(a, e, r) { \
  T c0 = COLUMN(a, 0), c1 = COLUMN(a, 1), c2 = COLUMN(a, 2), c3 = COLUMN(a, 3), c4 = COLUMN(a, 4); \
  T d0 = c4 ^ ROL(c1, 1), d1 = c0 ^ ROL(c2, 1), d2 = c1 ^ ROL(c3, 1), d3 = c2 ^ ROL(c4, 1), d4 = c3 ^ ROL(c0, 1); \
  CHI(e, 0, a[0] ^ d0, ROL(a[6] ^ d1, 44), ROL(a[12] ^ d2, 43), ROL(a[18] ^ d3, 21), ROL(a[24] ^ d4, 14)) \
  e[0] ^= ROUND[r]; \
  CHI(e, 5, ROL(a[3] ^ d3, 28), ROL(a[9] ^ d4, 20), ROL(a[10] ^ d0, 3), ROL(a[16] ^ d1, 45), ROL(a[22] ^ d2, 61)) \
  CHI(e, 10, ROL(a[1] ^ d1, 1), ROL(a[7] ^ d2, 6), ROL(a[13] ^ d3, 25), ROL(a[19] ^ d4, 8), ROL(a[20] ^ d0, 18)) \
  CHI(e, 15, ROL(a[4] ^ d4, 27), ROL(a[5] ^ d0, 36), ROL(a[11] ^ d1, 10), ROL(a[17] ^ d2, 15), ROL(a[23] ^ d3, 56)) \
  CHI(e, 20, ROL(a[2] ^ d2, 62), ROL(a[8] ^ d3, 55), ROL(a[14] ^ d4, 39), ROL(a[15] ^ d0, 41), ROL(a[21] ^ d1, 2)) }
#define PERMUTATION(name, Type) __attribute__((noinline)) static void name(Type *restrict a) { \
  typedef Type T; \
  T e[25]; \
  for (int r = 0; r < 24; r += 2) { STEP(a, e, r) STEP(e, a, r + 1) } }
PERMUTATION(permute_lanes, Lanes)
PERMUTATION(permute_one, uint64_t)

// The block at offset `at` of prefix, input and padding. It is assembled in `spare` unless it lies within the input.
static inline const Word *block_of(Input in, int prefix, size_t at, uint8_t *spare) {
  size_t shift = prefix != NO_PREFIX, left = in.length + shift - at;
  if (at >= shift && left >= RATE) return (const Word *)(in.bytes + at - shift);
  size_t end = left < RATE ? left : RATE, i = 0;
  for (int w = 0; w < RATE / 8; w++) ((Word *)spare)[w] = 0;
  if (at < shift) spare[i++] = prefix;
  for (; i + 8 <= end; i += 8) *(Word *)(spare + i) = *(const Word *)(in.bytes + at + i - shift);
  for (; i < end; i++) spare[i] = in.bytes[at + i - shift];
  if (left < RATE) {
    spare[left] = 0x01;
    spare[RATE - 1] |= 0x80;
  }
  return (const Word *)spare;
}

static inline int has_block(Input in, int prefix, size_t at) { return at <= in.length + (prefix != NO_PREFIX); }

// Absorbs the blocks from `at` on, and writes the hash.
static void finish(uint64_t *state, Input in, int prefix, size_t at, uint8_t *out) {
  uint8_t spare[RATE];
  for (; has_block(in, prefix, at); at += RATE) {
    const Word *block = block_of(in, prefix, at, spare);
    for (int w = 0; w < RATE / 8; w++) state[w] ^= block[w];
    permute_one(state);
  }
  for (int w = 0; w < 4; w++) ((Word *)out)[w] = state[w];
}

EXPORT(hashOne)(const uint8_t *bytes, size_t length, uint8_t *out) {
  uint64_t state[25] = {0};
  finish(state, (Input){bytes, length}, NO_PREFIX, 0, out);
}

// Hashes each input after the prefix. A lane that has finished takes the next input, so lengths may differ.
EXPORT(hashMany)(const uint8_t *memory, const Span *spans, size_t count, int prefix, uint8_t *out) {
  Lanes state[25] = {0};
  uint8_t spare[LANES][RATE] = {0};
  size_t job[LANES], at[LANES] = {0}, next = LANES, left = count;
  for (int l = 0; l < LANES; l++) job[l] = l;
#define INPUT(l) ((Input){memory + spans[job[l]].start, spans[job[l]].length})
  // Two busy lanes are already faster than plain words.
  while (left > 1) {
    const Word *block[LANES];
    for (int l = 0; l < LANES; l++) {
      block[l] = job[l] < count ? block_of(INPUT(l), prefix, at[l], spare[l]) : (const Word *)spare[l];
    }
    for (int w = 0; w < RATE / 8; w++) {
      Lanes words;
      for (int l = 0; l < LANES; l++) words[l] = block[l][w];
      state[w] ^= words;
    }
    permute_lanes(state);
    Lanes keep = ~(Lanes){0};
    size_t before = left;
    for (int l = 0; l < LANES; l++) {
      at[l] += RATE;
      if (job[l] >= count || has_block(INPUT(l), prefix, at[l])) continue;
      for (int w = 0; w < 4; w++) ((Word *)(out + 32 * job[l]))[w] = state[w][l];
      keep[l] = 0;
      at[l] = 0;
      job[l] = next++;
      left--;
    }
    if (left < before) for (int w = 0; w < 25; w++) state[w] &= keep;
  }
  for (int l = 0; l < LANES; l++) {
    if (job[l] >= count) continue;
    uint64_t one[25];
    for (int w = 0; w < 25; w++) one[w] = state[w][l];
    finish(one, INPUT(l), prefix, at[l], out + 32 * job[l]);
  }
}

// For each factor, its products with the 16 low nibbles and with the 16 high ones, modulo 0x11d.
static uint8_t nibbles[256][32];

static uint8_t product(int a, int b) {
  int sum = 0;
  for (; b; b >>= 1, a = a << 1 ^ (a & 0x80 ? 0x11d : 0)) if (b & 1) sum ^= a;
  return sum;
}

static void prepare_nibbles(void) {
  for (int factor = 0; factor < 256; factor++) {
    for (int i = 0; i < 16; i++) {
      nibbles[factor][i] = product(factor, i);
      nibbles[factor][16 + i] = product(factor, i << 4);
    }
  }
}

// Output r is the sum over c of matrix[r][c] times input c. Both lie `stride` bytes apart, which is a multiple of 64.
EXPORT(multiply)(const uint8_t *matrix, size_t rows, size_t columns, const uint8_t *in, uint8_t *out, size_t stride) {
  if (!nibbles[255][31]) prepare_nibbles();
  for (size_t at = 0; at < stride; at += 64) {
    for (size_t r = 0; r < rows; r++) {
      Bytes sum[4] = {0};
      for (size_t c = 0; c < columns; c++) {
        const uint8_t *table = nibbles[matrix[r * columns + c]];
        const Bytes low = *(const Bytes *)table, high = *(const Bytes *)(table + 16);
        for (int i = 0; i < 4; i++) {
          const Bytes x = *(const Bytes *)(in + c * stride + at + 16 * i);
          sum[i] ^= (Bytes)SHUFFLE(low, x & 15) ^ (Bytes)SHUFFLE(high, (Bytes)((Halves)x >> 4) & 15);
        }
      }
      for (int i = 0; i < 4; i++) *(Bytes *)(out + r * stride + at + 16 * i) = sum[i];
    }
  }
}
