// Hashes many messages at once, with one message in each 32-bit lane of a vector. Included once for
// each kind of vector, which defines TARGET, NAME, WORDS, READ and WRITE.

#define LANES (sizeof(WORDS) / 4)

/// Reads one block of each lane's message.
TARGET __attribute__((always_inline)) static inline void NAME(read_block)(
    WORDS w[16], const uint8_t *blocks, size_t stride) {
  const uint8_t *rows[LANES];
  for (size_t lane = 0; lane < LANES; lane++) rows[lane] = blocks + lane * stride;
  READ(w, rows, 0);
  READ(w + 8, rows, BLOCK / 2);
}

TARGET void NAME(lanes)(
    uint8_t *const *digests, size_t used, const uint8_t *blocks, size_t stride, size_t count) {
  WORDS state[8];
  for (int i = 0; i < 8; i++) state[i] = (WORDS){0} + syncpay_sha256_initial[i];
  for (; count > 0; count--, blocks += BLOCK) {
    WORDS w[16];
    NAME(read_block)(w, blocks, stride);
    COMPRESS(WORDS, state, w);
  }
  WRITE(digests, used, state);
}

TARGET void NAME(nodes)(uint8_t *digests, uint8_t prefix, const uint8_t *children) {
  WORDS state[8], w[16];
  for (int i = 0; i < 8; i++) state[i] = (WORDS){0} + syncpay_sha256_initial[i];
  NAME(read_block)(w, children, BLOCK);
  // The prefix moves all bytes by one, and the last one into a second block with the padding.
  WORDS last[16] = {w[15] << 24 | 0x800000, [15] = (WORDS){0} + 8 * (1 + BLOCK)};
  for (int t = 15; t > 0; t--) w[t] = w[t - 1] << 24 | w[t] >> 8;
  w[0] = (uint32_t)prefix << 24 | w[0] >> 8;
  COMPRESS(WORDS, state, w);
  // Fully unrolled, so that the compiler omits all steps on words that are zero.
  COMPRESS_UNROLLED(WORDS, state, last, "clang loop unroll(full)");
  uint8_t *targets[LANES];
  for (size_t lane = 0; lane < LANES; lane++) targets[lane] = digests + 32 * lane;
  WRITE(targets, LANES, state);
}

TARGET void NAME(each)(uint32_t *const *states, const uint8_t *const *blocks, size_t count) {
  WORDS state[8];
  for (int i = 0; i < 8; i++)
    for (size_t lane = 0; lane < LANES; lane++) state[i][lane] = states[lane][i];
  for (size_t offset = 0; offset < count * BLOCK; offset += BLOCK) {
    WORDS w[16];
    READ(w, blocks, offset);
    READ(w + 8, blocks, offset + BLOCK / 2);
    COMPRESS(WORDS, state, w);
  }
  for (int i = 0; i < 8; i++)
    for (size_t lane = 0; lane < LANES; lane++) states[lane][i] = state[i][lane];
}

#undef LANES
#undef TARGET
#undef NAME
#undef WORDS
#undef READ
#undef WRITE
