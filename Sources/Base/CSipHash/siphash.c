#include "CSipHash.h"

#include <string.h>

#define LANES 8
#define INLINE __attribute__((always_inline)) static inline
#define ROTATE(value, count) ((value) << (count) | (value) >> (64 - (count)))

typedef uint64_t words __attribute__((vector_size(8 * LANES)));

INLINE void rounds(words v[4], int count) {
  for (int round = 0; round < count; round++) {
    v[0] += v[1], v[1] = ROTATE(v[1], 13) ^ v[0], v[0] = ROTATE(v[0], 32);
    v[2] += v[3], v[3] = ROTATE(v[3], 16) ^ v[2];
    v[0] += v[3], v[3] = ROTATE(v[3], 21) ^ v[0];
    v[2] += v[1], v[1] = ROTATE(v[1], 17) ^ v[2], v[2] = ROTATE(v[2], 32);
  }
}

/// Hashes up to `LANES` messages.
INLINE void hash_lanes(
    uint64_t key0, uint64_t key1, uint64_t *first, const uint64_t *second, size_t count) {
  const words zero = {0};
  words v[4] = {
      zero + (key0 ^ 0x736f6d6570736575), zero + (key1 ^ 0x646f72616e646f6d),
      zero + (key0 ^ 0x6c7967656e657261), zero + (key1 ^ 0x7465646279746573)};
  // The last word has the message's length in its top byte.
  words message[3] = {zero, zero, zero + ((uint64_t)16 << 56)};
  memcpy(&message[0], first, 8 * count);
  memcpy(&message[1], second, 8 * count);
  for (int i = 0; i < 3; i++) {
    v[3] ^= message[i];
    rounds(v, 2);
    v[0] ^= message[i];
  }
  v[2] ^= 0xff;
  rounds(v, 4);
  const words hashes = v[0] ^ v[1] ^ v[2] ^ v[3];
  memcpy(first, &hashes, 8 * count);
}

INLINE void hash_all(
    uint64_t key0, uint64_t key1, uint64_t *first, const uint64_t *second, size_t count) {
  for (; count >= LANES; count -= LANES, first += LANES, second += LANES)
    hash_lanes(key0, key1, first, second, LANES);
  if (count > 0) hash_lanes(key0, key1, first, second, count);
}

#if defined(__x86_64__)
__attribute__((target("avx2"))) static void hash_all_avx2(
    uint64_t key0, uint64_t key1, uint64_t *first, const uint64_t *second, size_t count) {
  hash_all(key0, key1, first, second, count);
}

/// A rotation is one instruction instead of three.
__attribute__((target("avx512f"))) static void hash_all_avx512(
    uint64_t key0, uint64_t key1, uint64_t *first, const uint64_t *second, size_t count) {
  hash_all(key0, key1, first, second, count);
}
#endif

void syncpay_siphash_many(
    uint64_t key0, uint64_t key1, uint64_t *first, const uint64_t *second, size_t count) {
#if defined(__x86_64__)
  if (count >= 8 * LANES && __builtin_cpu_supports("avx512f")) {
    hash_all_avx512(key0, key1, first, second, count);
    return;
  }
  if (__builtin_cpu_supports("avx2")) {
    hash_all_avx2(key0, key1, first, second, count);
    return;
  }
#endif
  hash_all(key0, key1, first, second, count);
}
