// The steps of SHA-256 (FIPS 180-4 §6.2.2), for single words and for vectors of words.

#ifndef SYNCPAY_SHA256_ROUNDS_H
#define SYNCPAY_SHA256_ROUNDS_H

#include "kinds.h"

#include <string.h>

#define ROTATE(value, count) ((value) >> (count) | (value) << (32 - (count)))

/// Replaces word `t - 16` of the message schedule by word `t`. `w` has the newest 16 words.
#define EXPAND(w, t)                                                                          \
  do {                                                                                        \
    const __typeof__(w[0]) x = w[((t) - 15) & 15], y = w[((t) - 2) & 15];                     \
    w[(t) & 15] += w[((t) - 7) & 15] + (ROTATE(x, 7) ^ ROTATE(x, 18) ^ x >> 3)                \
                   + (ROTATE(y, 17) ^ ROTATE(y, 19) ^ y >> 10);                               \
  } while (0)

/// Adds one block to `state`. `sum` is evaluated once for each round `t`, in order: the round's word
/// of the message schedule plus its constant. `unrolling` is the pragma for the loop.
#define ROUNDS(type, state, t, sum, unrolling)                                                \
  do {                                                                                        \
    type a = state[0], b = state[1], c = state[2], d = state[3];                              \
    type e = state[4], f = state[5], g = state[6], h = state[7];                              \
    _Pragma(unrolling) for (int t = 0; t < 64; t++) {                                         \
      const type first =                                                                      \
          h + (sum) + (g ^ (e & (f ^ g))) + (ROTATE(e, 6) ^ ROTATE(e, 11) ^ ROTATE(e, 25));   \
      const type second =                                                                     \
          (b ^ ((a ^ b) & (b ^ c))) + (ROTATE(a, 2) ^ ROTATE(a, 13) ^ ROTATE(a, 22));         \
      h = g, g = f, f = e, e = d + first;                                                     \
      d = c, c = b, b = a, a = first + second;                                                \
    }                                                                                         \
    state[0] += a, state[1] += b, state[2] += c, state[3] += d;                               \
    state[4] += e, state[5] += f, state[6] += g, state[7] += h;                               \
  } while (0)

/// The usual unrolling: the code of 16 rounds fits into the processor's cache of instructions.
#define BY_SIXTEEN "clang loop unroll_count(16)"

/// Like `ROUNDS`, for the block whose 16 words are in `w`. Overwrites them.
#define COMPRESS_UNROLLED(type, state, w, unrolling)                                          \
  ROUNDS(type, state, t, ({                                                                   \
           if (t >= 16) EXPAND(w, t);                                                         \
           w[t & 15] + syncpay_sha256_constants[t];                                           \
         }), unrolling)

#define COMPRESS(type, state, w) COMPRESS_UNROLLED(type, state, w, BY_SIXTEEN)

/// Adds `count` blocks to a state, with the instructions that the calling function may use.
__attribute__((always_inline)) static inline void add_blocks(
    uint32_t state[8], const uint8_t *blocks, size_t count) {
  for (; count > 0; count--, blocks += BLOCK) {
    uint32_t w[16];
    memcpy(w, blocks, BLOCK);
    for (int t = 0; t < 16; t++) w[t] = __builtin_bswap32(w[t]);
    COMPRESS(uint32_t, state, w);
  }
}

#endif
