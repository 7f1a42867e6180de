// SHA-256 with the SHA instructions of ARMv8 (Arm Architecture Reference Manual, A64, "SHA256H").

#if defined(__aarch64__)

#include "kinds.h"

#include <arm_neon.h>

#define SHA __attribute__((target("sha2")))

/// Adds one block to each of `lanes` states. Independent messages overlap in the processor.
SHA __attribute__((always_inline)) static inline void add_block(
    uint32x4_t states[][2], const uint8_t *const *blocks, const int lanes) {
  uint32x4_t s[2][2], w[2][4];
#pragma clang loop unroll(full)
  for (int lane = 0; lane < lanes; lane++) {
    s[lane][0] = states[lane][0], s[lane][1] = states[lane][1];
#pragma clang loop unroll(full)
    for (int i = 0; i < 4; i++)
      w[lane][i] = vreinterpretq_u32_u8(vrev32q_u8(vld1q_u8(blocks[lane] + 16 * i)));
  }
#pragma clang loop unroll(full)
  for (int i = 0; i < 16; i++) {
    const uint32x4_t k = vld1q_u32(syncpay_sha256_constants + 4 * i);
#pragma clang loop unroll(full)
    for (int lane = 0; lane < lanes; lane++) {
      uint32x4_t *m = w[lane];
      const uint32x4_t sum = vaddq_u32(m[i & 3], k), before = s[lane][0];
      s[lane][0] = vsha256hq_u32(before, s[lane][1], sum);
      s[lane][1] = vsha256h2q_u32(s[lane][1], before, sum);
      if (i < 12)
        m[i & 3] = vsha256su1q_u32(
            vsha256su0q_u32(m[i & 3], m[(i + 1) & 3]), m[(i + 2) & 3], m[(i + 3) & 3]);
    }
  }
#pragma clang loop unroll(full)
  for (int lane = 0; lane < lanes; lane++) {
    states[lane][0] = vaddq_u32(states[lane][0], s[lane][0]);
    states[lane][1] = vaddq_u32(states[lane][1], s[lane][1]);
  }
}

SHA void syncpay_sha256_arm_one(uint32_t state[8], const uint8_t *blocks, size_t count) {
  uint32x4_t s[1][2] = {{vld1q_u32(state), vld1q_u32(state + 4)}};
  for (; count > 0; count--, blocks += BLOCK) add_block(s, &blocks, 1);
  vst1q_u32(state, s[0][0]);
  vst1q_u32(state + 4, s[0][1]);
}

SHA void syncpay_sha256_arm_two(
    uint8_t *const *digests, size_t used, const uint8_t *blocks, size_t stride, size_t count) {
  const uint32x4_t low = vld1q_u32(syncpay_sha256_initial);
  const uint32x4_t high = vld1q_u32(syncpay_sha256_initial + 4);
  uint32x4_t s[2][2] = {{low, high}, {low, high}};
  for (size_t i = 0; i < count; i++) {
    const uint8_t *both[2] = {blocks + BLOCK * i, blocks + stride + BLOCK * i};
    add_block(s, both, 2);
  }
  for (size_t lane = 0; lane < used; lane++)
    for (int half = 0; half < 2; half++)
      vst1q_u8(digests[lane] + 16 * half, vrev32q_u8(vreinterpretq_u8_u32(s[lane][half])));
}

#endif
