// SHA-256 on x86-64: with the SHA instructions (Intel Software Developer's Manual, volume 1, §5.15),
// and with one message in each 32-bit lane of AVX2 or AVX-512 registers.

#if defined(__x86_64__)

#include "kinds.h"
#include "rounds.h"

#include <immintrin.h>
#include <string.h>

// MARK: - SHA instructions

#define SHA __attribute__((target("sha,sse4.1")))
#define SHA_INLINE SHA __attribute__((always_inline)) static inline

/// A state in the order that the instructions need, highest word first.
struct x86_state {
  __m128i abef, cdgh;
};

SHA_INLINE struct x86_state load(const uint32_t s[8]) {
  return (struct x86_state){
      _mm_set_epi32(s[0], s[1], s[4], s[5]), _mm_set_epi32(s[2], s[3], s[6], s[7])};
}

SHA_INLINE void store(uint32_t s[8], struct x86_state state) {
  uint32_t abef[4], cdgh[4];
  _mm_storeu_si128((__m128i *)abef, state.abef);
  _mm_storeu_si128((__m128i *)cdgh, state.cdgh);
  s[0] = abef[3], s[1] = abef[2], s[4] = abef[1], s[5] = abef[0];
  s[2] = cdgh[3], s[3] = cdgh[2], s[6] = cdgh[1], s[7] = cdgh[0];
}

/// Adds one block to each of `lanes` states. Independent messages overlap in the processor.
SHA_INLINE void add_block(struct x86_state *states, const uint8_t *const *blocks, const int lanes) {
  const __m128i swap = _mm_set_epi64x(0x0c0d0e0f08090a0b, 0x0405060700010203);
  struct x86_state s[3];
  __m128i w[3][4];
#pragma clang loop unroll(full)
  for (int lane = 0; lane < lanes; lane++) {
    s[lane] = states[lane];
#pragma clang loop unroll(full)
    for (int i = 0; i < 4; i++)
      w[lane][i] = _mm_shuffle_epi8(
          _mm_loadu_si128((const __m128i *)(blocks[lane] + 16 * i)), swap);
  }
  // Four rounds each. Register `i & 3` holds the four words for them, then those for 16 rounds later.
#pragma clang loop unroll(full)
  for (int i = 0; i < 16; i++) {
    const __m128i k = _mm_loadu_si128((const __m128i *)(syncpay_sha256_constants + 4 * i));
#pragma clang loop unroll(full)
    for (int lane = 0; lane < lanes; lane++) {
      __m128i *m = w[lane];
      __m128i sum = _mm_add_epi32(m[i & 3], k);
      s[lane].cdgh = _mm_sha256rnds2_epu32(s[lane].cdgh, s[lane].abef, sum);
      sum = _mm_shuffle_epi32(sum, 0x0e);
      s[lane].abef = _mm_sha256rnds2_epu32(s[lane].abef, s[lane].cdgh, sum);
      if (i < 12) {
        __m128i next = _mm_sha256msg1_epu32(m[i & 3], m[(i + 1) & 3]);
        next = _mm_add_epi32(next, _mm_alignr_epi8(m[(i + 3) & 3], m[(i + 2) & 3], 4));
        m[i & 3] = _mm_sha256msg2_epu32(next, m[(i + 3) & 3]);
      }
    }
  }
#pragma clang loop unroll(full)
  for (int lane = 0; lane < lanes; lane++) {
    states[lane].abef = _mm_add_epi32(states[lane].abef, s[lane].abef);
    states[lane].cdgh = _mm_add_epi32(states[lane].cdgh, s[lane].cdgh);
  }
}

SHA void syncpay_sha256_x86_one(uint32_t state[8], const uint8_t *blocks, size_t count) {
  struct x86_state s = load(state);
  for (; count > 0; count--, blocks += BLOCK) add_block(&s, &blocks, 1);
  store(state, s);
}

SHA_INLINE void put_digest(uint8_t *digest, struct x86_state state) {
  const __m128i reverse = _mm_set_epi64x(0x0001020304050607, 0x08090a0b0c0d0e0f);
  __m128i *halves = (__m128i *)digest;
  _mm_storeu_si128(halves, _mm_shuffle_epi8(_mm_unpackhi_epi64(state.cdgh, state.abef), reverse));
  _mm_storeu_si128(
      halves + 1, _mm_shuffle_epi8(_mm_unpacklo_epi64(state.cdgh, state.abef), reverse));
}

SHA size_t syncpay_sha256_x86_pairs(
    uint8_t *const *digests, size_t pair_count, const uint8_t *blocks, size_t stride, size_t count,
    uint32_t other[8], const uint8_t *other_blocks, size_t other_count) {
  const struct x86_state initial = load(syncpay_sha256_initial);
  struct x86_state s[3] = {initial, initial, other_count > 0 ? load(other) : initial};
  size_t added = 0;
  for (; pair_count > 0; pair_count--, blocks += 2 * stride, digests += 2) {
    s[0] = s[1] = initial;
    for (size_t i = 0; i < count; i++) {
      const uint8_t *all[3] = {blocks + BLOCK * i, blocks + stride + BLOCK * i, NULL};
      if (added < other_count) {
        all[2] = other_blocks + BLOCK * added++;
        add_block(s, all, 3);
      } else {
        add_block(s, all, 2);
      }
    }
    put_digest(digests[0], s[0]);
    put_digest(digests[1], s[1]);
  }
  if (added > 0) store(other, s[2]);
  return added;
}

// MARK: - One message in each lane

typedef uint32_t words8 __attribute__((vector_size(32)));
typedef uint32_t words16 __attribute__((vector_size(64)));

/// Transposes the matrices of four by four words in eight registers of `bits` bits: one in each 128
/// bits of the first four registers, and of the last four.
#define TRANSPOSE_FOURS(bits, a)                                                              \
  do {                                                                                        \
    __m##bits##i b[8];                                                                        \
    for (int i = 0; i < 8; i += 2) {                                                          \
      b[i] = _mm##bits##_unpacklo_epi32(a[i], a[i + 1]);                                      \
      b[i + 1] = _mm##bits##_unpackhi_epi32(a[i], a[i + 1]);                                  \
    }                                                                                         \
    for (int i = 0; i < 8; i += 4) {                                                          \
      a[i] = _mm##bits##_unpacklo_epi64(b[i], b[i + 2]);                                      \
      a[i + 1] = _mm##bits##_unpackhi_epi64(b[i], b[i + 2]);                                  \
      a[i + 2] = _mm##bits##_unpacklo_epi64(b[i + 1], b[i + 3]);                              \
      a[i + 3] = _mm##bits##_unpackhi_epi64(b[i + 1], b[i + 3]);                              \
    }                                                                                         \
  } while (0)

/// Reads 32 bytes of each of eight messages: `words[t]` gets word `t` of all messages.
__attribute__((target("avx2"), always_inline)) static inline void read_rows(
    words8 words[8], const uint8_t *const *rows, size_t offset) {
  const __m256i swap = _mm256_broadcastsi128_si256(
      _mm_set_epi64x(0x0c0d0e0f08090a0b, 0x0405060700010203));
  __m256i a[8];
  for (int i = 0; i < 8; i++)
    a[i] = _mm256_shuffle_epi8(_mm256_loadu_si256((const __m256i *)(rows[i] + offset)), swap);
  // Transposes the matrix of eight messages by eight words.
  TRANSPOSE_FOURS(256, a);
  for (int i = 0; i < 4; i++) {
    words[i] = (words8)_mm256_permute2x128_si256(a[i], a[i + 4], 0x20);
    words[i + 4] = (words8)_mm256_permute2x128_si256(a[i], a[i + 4], 0x31);
  }
}

/// As `read_rows`, for messages that are `stride` bytes apart.
__attribute__((target("avx2"), always_inline)) static inline void read_eight(
    words8 words[8], const uint8_t *bytes, size_t stride) {
  const uint8_t *rows[8];
  for (int i = 0; i < 8; i++) rows[i] = bytes + (size_t)i * stride;
  read_rows(words, rows, 0);
}

/// The reverse of `read_eight`: writes the digests of eight states. `state[t]` has word `t` of all.
__attribute__((target("avx2"), always_inline)) static inline void write_eight(
    uint8_t *const *digests, size_t count, const words8 state[8]) {
  words8 rows[8];
  read_eight(rows, (const uint8_t *)state, sizeof(words8));
  for (size_t i = 0; i < 8; i++)
    if (i < count) memcpy(digests[i], &rows[i], 32);
}

#define TARGET __attribute__((target("avx2")))
#define NAME(name) syncpay_sha256_avx2_##name
#define WORDS words8
#define READ read_rows
#define WRITE write_eight
#include "lanes.h"

#define AVX512 __attribute__((target("avx512f,avx512bw")))
#define AVX512_INLINE AVX512 __attribute__((always_inline)) static inline

/// Transposes two matrices of eight by eight words, one in each half of the registers, and reverses
/// the bytes of each word.
AVX512_INLINE void transpose_halves(words16 target[8], const words16 source[8]) {
  const __m512i swap = _mm512_broadcast_i32x4(
      _mm_set_epi64x(0x0c0d0e0f08090a0b, 0x0405060700010203));
  __m512i a[8];
  for (int i = 0; i < 8; i++) a[i] = _mm512_shuffle_epi8((__m512i)source[i], swap);
  TRANSPOSE_FOURS(512, a);
  for (int i = 0; i < 4; i++) {
    target[i] = (words16)__builtin_shufflevector(a[i], a[i + 4], 0, 1, 8, 9, 4, 5, 12, 13);
    target[i + 4] = (words16)__builtin_shufflevector(a[i], a[i + 4], 2, 3, 10, 11, 6, 7, 14, 15);
  }
}

/// As `read_rows`, for sixteen messages.
AVX512_INLINE void read_sixteen(words16 words[8], const uint8_t *const *rows, size_t offset) {
  words16 both[8];
  for (int i = 0; i < 8; i++)
    both[i] = (words16)_mm512_inserti64x4(
        _mm512_castsi256_si512(_mm256_loadu_si256((const __m256i *)(rows[i] + offset))),
        _mm256_loadu_si256((const __m256i *)(rows[i + 8] + offset)), 1);
  transpose_halves(words, both);
}

/// As `write_eight`, for sixteen states.
AVX512_INLINE void write_sixteen(uint8_t *const *digests, size_t count, const words16 state[8]) {
  words16 both[8];
  transpose_halves(both, state);
  for (size_t i = 0; i < 16; i++)
    if (i < count) memcpy(digests[i], (const uint8_t *)&both[i % 8] + i / 8 * 32, 32);
}

#define TARGET AVX512
#define NAME(name) syncpay_sha256_avx512_##name
#define WORDS words16
#define READ read_sixteen
#define WRITE write_sixteen
#include "lanes.h"

AVX512 void syncpay_sha256_avx512_touch(void) {
  __m512i words = _mm512_setzero_si512();
  __asm__ volatile("vprold $1, %0, %0" : "+v"(words));
}

// MARK: - One message without SHA instructions

/// The rounds of a block depend on the block before, but its message schedule (FIPS 180-4 §6.2.2,
/// step 1) does not. So the schedules of eight blocks are computed at once, one in each lane. BMI2
/// rotates a word without copying it first.
__attribute__((target("avx2,bmi,bmi2"))) void syncpay_sha256_avx2_one(
    uint32_t state[8], const uint8_t *blocks, size_t count) {
  for (; count >= 8; count -= 8, blocks += 8 * BLOCK) {
    words8 w[16], sums[64];
    read_eight(w, blocks, BLOCK);
    read_eight(w + 8, blocks + BLOCK / 2, BLOCK);
#pragma clang loop unroll(full)
    for (int t = 0; t < 64; t++) {
      if (t >= 16) EXPAND(w, t);
      sums[t] = w[t & 15] + syncpay_sha256_constants[t];
    }
#pragma clang loop unroll(disable)
    for (int lane = 0; lane < 8; lane++) {
      const uint32_t *sum = (const uint32_t *)sums + lane;
      ROUNDS(uint32_t, state, t, sum[8 * t], BY_SIXTEEN);
    }
  }
  add_blocks(state, blocks, count);
}

#endif
