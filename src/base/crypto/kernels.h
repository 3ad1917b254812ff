// The functions of kernels.c.
#include <stddef.h>
#include <stdint.h>

// Where an input lies in the memory.
typedef struct {
  uint32_t start, length;
} Span;

void hashOne(const uint8_t *bytes, size_t length, uint8_t *out);
typedef void HashMany(const uint8_t *memory, const Span *spans, size_t count, int prefix, uint8_t *out);
HashMany hashMany, hashManyAvx512;
void multiply(const uint8_t *matrix, size_t rows, size_t columns, const uint8_t *in, uint8_t *out, size_t stride);
