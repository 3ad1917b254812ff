// Gives Node the functions of kernels.c, with the arguments that they have in WebAssembly. An addon has no sandbox, so every
// range is checked here. This file is compiled without AVX2, because it must also run on processors that lack it.
// It also exports controls of the allocator and the page cache, which JavaScript cannot reach otherwise.
#include <cpuid.h>

#include "kernels.h"

// The part of Node-API that is used. Its ABI is stable, so one binary serves every version of Node.
typedef void *Env, *Value, *Call;
int napi_get_cb_info(Env, Call, size_t *count, Value *arguments, Value *receiver, void **data);
int napi_get_value_int32(Env, Value, int32_t *);
int napi_create_arraybuffer(Env, size_t, void **bytes, Value *);
int napi_create_reference(Env, Value, uint32_t count, void **);
int napi_create_function(Env, const char *name, size_t length, Value (*)(Env, Call), void *data, Value *);
int napi_set_named_property(Env, Value object, const char *name, Value);
int napi_throw_range_error(Env, const char *code, const char *message);

// Four of the longest inputs, and a piece. Pages that are never touched cost nothing.
#define MEMORY_BYTES (17 * 1024 * 1024)
#define ARGUMENTS_MAX 6

// Reads `count` integers, and returns the memory. Null if an argument is not a number.
static uint8_t *read_call(Env env, Call call, size_t count, int64_t *integers) {
  Value values[ARGUMENTS_MAX];
  size_t given = count;
  void *memory;
  if (napi_get_cb_info(env, call, &given, values, NULL, &memory)) return NULL;
  for (size_t i = 0; i < count; i++) {
    int32_t integer;
    if (napi_get_value_int32(env, values[i], &integer)) return NULL;
    integers[i] = integer;
  }
  return memory;
}

static int fits(int64_t start, int64_t length) { return start >= 0 && length >= 0 && start + length <= MEMORY_BYTES; }

static Value refuse(Env env) {
  napi_throw_range_error(env, NULL, "the arguments of a kernel must lie within its memory");
  return NULL;
}

static Value call_hash_one(Env env, Call call) {
  int64_t a[3];
  uint8_t *memory = read_call(env, call, 3, a);
  if (!memory || !fits(a[0], a[1]) || !fits(a[2], 32)) return refuse(env);
  hashOne(memory + a[0], a[1], memory + a[2]);
  return NULL;
}

static Value call_in_lanes(Env env, Call call, HashMany *hash) {
  int64_t a[5];
  uint8_t *memory = read_call(env, call, 5, a);
  if (!memory) return refuse(env);
  const int64_t spans_at = a[1], count = a[2], out = a[4];
  // A hash must not overwrite a span after that was checked.
  if (a[0] != 0 || spans_at % 4 || !fits(spans_at, 8 * count) || out < 0 || out + 32 * count > spans_at) return refuse(env);
  const Span *spans = (const Span *)(memory + spans_at);
  for (int64_t i = 0; i < count; i++) if (!fits(spans[i].start, spans[i].length)) return refuse(env);
  hash(memory, spans, count, a[3], memory + out);
  return NULL;
}

static Value call_hash_many(Env env, Call call) { return call_in_lanes(env, call, hashMany); }
static Value call_hash_many_avx512(Env env, Call call) { return call_in_lanes(env, call, hashManyAvx512); }

static Value call_multiply(Env env, Call call) {
  int64_t a[6];
  uint8_t *memory = read_call(env, call, 6, a);
  if (!memory) return refuse(env);
  const int64_t rows = a[1], columns = a[2], stride = a[5];
  if (rows < 0 || columns < 0 || stride < 0 || stride % 64) return refuse(env);
  if (!fits(a[0], rows * columns) || !fits(a[3], columns * stride) || !fits(a[4], rows * stride)) return refuse(env);
  multiply(memory + a[0], rows, columns, memory + a[3], memory + a[4], stride);
  return NULL;
}

// Only glibc has this function, so the reference is weak.
__attribute__((weak, visibility("default"))) int malloc_trim(size_t keep);

static Value call_trim(Env env, Call call) {
  malloc_trim(0);
  return NULL;
}

__attribute__((weak, visibility("default"))) int mallopt(int parameter, int value);
#define M_TRIM_THRESHOLD (-1)
#define M_MMAP_THRESHOLD (-3)

static Value call_keep_free_pages(Env env, Call call) {
  mallopt(M_MMAP_THRESHOLD, 16 * 1024 * 1024);
  mallopt(M_TRIM_THRESHOLD, 128 * 1024 * 1024);
  return NULL;
}

__attribute__((weak, visibility("default"))) int posix_fadvise(int descriptor, int64_t start, int64_t length, int advice);
#define POSIX_FADV_DONTNEED 4

// It is only advice, so a failure does not matter. A length of zero would mean the rest of the file.
static Value call_drop_from_cache(Env env, Call call) {
  int64_t a[3] = {0};
  read_call(env, call, 3, a);
  if (a[1] >= 0 && a[2] > 0) posix_fadvise(a[0], a[1], a[2], POSIX_FADV_DONTNEED);
  return NULL;
}

// The processor must have the instructions, and the operating system must save their registers.
static int supports(unsigned instructions, unsigned registers) {
  unsigned a, b, c, d, saved;
  const unsigned basic = bit_OSXSAVE | bit_AVX, extended = bit_AVX2 | bit_BMI | bit_BMI2 | instructions;
  if (!__get_cpuid(1, &a, &b, &c, &d) || (c & basic) != basic) return 0;
  __asm__ volatile("xgetbv" : "=a"(saved), "=d"(d) : "c"(0));
  return (saved & registers) == registers && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & extended) == extended;
}

static int has_avx2(void) { return supports(0, 0x06); }
static int has_avx512(void) { return supports(bit_AVX512F | bit_AVX512VL, 0xe6); }

static int add(Env env, Value exports, const char *name, Value (*function)(Env, Call), void *memory) {
  Value value;
  return napi_create_function(env, name, SIZE_MAX, function, memory, &value) || napi_set_named_property(env, exports, name, value);
}

// `buffer` is set last, so the exports have none unless they can be used.
__attribute__((visibility("default"))) Value napi_register_module_v1(Env env, Value exports) {
  void *memory, *kept;
  Value buffer;
  if (malloc_trim && add(env, exports, "trim", call_trim, NULL)) return exports;
  if (malloc_trim && mallopt && add(env, exports, "keepFreePages", call_keep_free_pages, NULL)) return exports;
  if (posix_fadvise && add(env, exports, "dropFromCache", call_drop_from_cache, NULL)) return exports;
  if (!has_avx2() || napi_create_arraybuffer(env, MEMORY_BYTES, &memory, &buffer)) return exports;
  if (napi_create_reference(env, buffer, 1, &kept) || add(env, exports, "hashOne", call_hash_one, memory)) return exports;
  if (add(env, exports, "hashMany", call_hash_many, memory) || add(env, exports, "multiply", call_multiply, memory)) return exports;
  if (has_avx512() && add(env, exports, "hashManyAvx512", call_hash_many_avx512, memory)) return exports;
  napi_set_named_property(env, exports, "buffer", buffer);
  return exports;
}
