// Hashes many messages at once, with one message in each 32-bit lane of a vector. Included once for
// each kind of vector, which defines TARGET, NAME, WORDS, READ and WRITE.

TARGET void NAME(
    uint8_t *const *digests, size_t used, const uint8_t *blocks, size_t stride, size_t count) {
  WORDS state[8];
  for (int i = 0; i < 8; i++) state[i] = (WORDS){0} + syncpay_sha256_initial[i];
  for (; count > 0; count--, blocks += BLOCK) {
    WORDS w[16];
    READ(w, blocks, stride);
    READ(w + 8, blocks + BLOCK / 2, stride);
    COMPRESS(WORDS, state, w);
  }
  WRITE(digests, used, state);
}

#undef TARGET
#undef NAME
#undef WORDS
#undef READ
#undef WRITE
