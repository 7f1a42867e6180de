// What Swift cannot say to the processor about one cache line, and to the kernel about pages.
#include <stdint.h>

// Asks for a cache line, without waiting for it. Any address is allowed.
static inline void syncpay_prefetch(const void *address) { __builtin_prefetch(address); }

// Which of eight words equal `word`: one bit for each, the lowest for the first. `words` is aligned
// to 16 bytes.
static inline uint32_t syncpay_equal_words(const void *words, uint32_t word) {
#if defined(__SSE2__)
  typedef uint32_t Words __attribute__((vector_size(16)));
  typedef float Floats __attribute__((vector_size(16)));
  const Words *halves = (const Words *)words;
  const Words wanted = {word, word, word, word};
  uint32_t low = (uint32_t)__builtin_ia32_movmskps((Floats)(halves[0] == wanted));
  uint32_t high = (uint32_t)__builtin_ia32_movmskps((Floats)(halves[1] == wanted));
  return low | high << 4;
#else
  const uint32_t *all = (const uint32_t *)words;
  uint32_t equal = 0;
  for (int index = 0; index < 8; index++) equal |= (uint32_t)(all[index] == word) << index;
  return equal;
#endif
}

// Which of sixteen bytes are from `first` to `last`: one bit for each, the lowest for the first.
static inline uint32_t syncpay_bytes_in_range(const void *bytes, uint8_t first, uint8_t last) {
  typedef uint8_t Bytes __attribute__((vector_size(16)));
  Bytes all;
  __builtin_memcpy(&all, bytes, 16);
  Bytes inside = (Bytes)((Bytes)(all - first) <= (uint8_t)(last - first));
#if defined(__SSE2__)
  typedef char Characters __attribute__((vector_size(16)));
  return (uint32_t)__builtin_ia32_pmovmskb128((Characters)inside);
#else
  uint64_t halves[2];
  __builtin_memcpy(halves, &inside, 16);
  // The product has the lowest bit of each byte in its top byte.
  for (int half = 0; half < 2; half++)
    halves[half] = (halves[half] & 0x0101010101010101) * 0x0102040810204080 >> 56;
  return (uint32_t)(halves[0] | halves[1] << 8);
#endif
}

// Whether `count` bytes, at least one, are all from `first` to `last`. Reads up to 15 bytes more.
static inline _Bool syncpay_all_in_range(const void *bytes, int64_t count, uint8_t first, uint8_t last) {
  const char *next = (const char *)bytes;
  for (; count > 16; next += 16, count -= 16)
    if (syncpay_bytes_in_range(next, first, last) != 0xffff) return 0;
  return __builtin_ctz(~syncpay_bytes_in_range(next, first, last)) >= count;
}

// Reads eight bytes, and replaces those from number `count` on by zeros. `count` is from -8 to 16.
static inline uint64_t syncpay_word_within(const void *bytes, int64_t count) {
  static const uint64_t masks[4] = {~0ull, ~0ull, 0, 0};
  uint64_t word, mask;
  __builtin_memcpy(&word, bytes, 8);
  __builtin_memcpy(&mask, (const char *)masks + 16 - count, 8);
  return word & mask;
}

// Reads a word that another thread may be changing.
static inline uint64_t syncpay_load_word(const uint64_t *word) {
  return __atomic_load_n(word, __ATOMIC_RELAXED);
}

// Sets bits of a word that other threads may be reading, but not changing.
static inline void syncpay_set_bits(uint64_t *word, uint64_t bits) {
  __atomic_store_n(word, __atomic_load_n(word, __ATOMIC_RELAXED) | bits, __ATOMIC_RELAXED);
}

// Moves a mapping to the place of a longer one, with its pages. Returns 0 if that is not possible.
// Swift cannot call mremap(2), whose arguments vary.
static inline int syncpay_move_pages(void *from, __SIZE_TYPE__ size, void *to, __SIZE_TYPE__ longer) {
#if defined(__linux__)
  extern void *mremap(void *, __SIZE_TYPE__, __SIZE_TYPE__, int, ...);
  const int may_move = 1, fixed = 2;
  return mremap(from, size, longer, may_move | fixed, to) == to;
#else
  return 0;
#endif
}
