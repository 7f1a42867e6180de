// Choice of the implementation, messages in pieces, and many messages at once.

#include "CSHA256.h"
#include "kinds.h"
#include "rounds.h"

#include <string.h>

#if defined(__x86_64__)
#include <cpuid.h>
#elif defined(__aarch64__) && defined(__linux__)
#include <sys/auxv.h>
#endif

const uint32_t syncpay_sha256_constants[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

const uint32_t syncpay_sha256_initial[8] = {
    0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
};

static void put32(uint8_t *bytes, uint32_t value) {
  value = __builtin_bswap32(value);
  memcpy(bytes, &value, 4);
}

void syncpay_sha256_portable(uint32_t state[8], const uint8_t *blocks, size_t count) {
  add_blocks(state, blocks, count);
}

// MARK: - Kinds

/// An implementation: for one message, for `lane_count` short messages by `lanes` or else by `pairs`,
/// for as many inner nodes of a tree by `nodes`, and for as many long messages by `each`. Only
/// `one` is never null.
struct implementation {
  compress_one *one;
  compress_lanes *lanes;
  compress_pairs *pairs;
  compress_nodes *nodes;
  compress_each *each;
  size_t lane_count;
  /// Fewer messages would cost more by `lanes` than in pairs, or one after the other.
  size_t lanes_min;
};

static struct implementation implementation(int kind) {
  switch (kind) {
#if defined(__x86_64__)
  case SYNCPAY_SHA256_X86:
    // Many are staged first: reading a block right after it was written in pieces stalls.
    return (struct implementation){
        .one = syncpay_sha256_x86_one, .pairs = syncpay_sha256_x86_pairs, .lane_count = LANES_MAX};
  case SYNCPAY_SHA256_X86_AVX512:
    return (struct implementation){
        .one = syncpay_sha256_x86_one, .lanes = syncpay_sha256_avx512_lanes,
        .pairs = syncpay_sha256_x86_pairs, .nodes = syncpay_sha256_avx512_nodes,
        .each = syncpay_sha256_avx512_each, .lane_count = 16, .lanes_min = 8};
  case SYNCPAY_SHA256_AVX2:
    return (struct implementation){
        .one = syncpay_sha256_avx2_one, .lanes = syncpay_sha256_avx2_lanes,
        .nodes = syncpay_sha256_avx2_nodes, .each = syncpay_sha256_avx2_each, .lane_count = 8,
        .lanes_min = 2};
  case SYNCPAY_SHA256_AVX512:
    return (struct implementation){
        .one = syncpay_sha256_avx2_one, .lanes = syncpay_sha256_avx512_lanes,
        .nodes = syncpay_sha256_avx512_nodes, .each = syncpay_sha256_avx512_each, .lane_count = 16,
        .lanes_min = 4};
#elif defined(__aarch64__)
  case SYNCPAY_SHA256_ARM:
    return (struct implementation){
        .one = syncpay_sha256_arm_one, .lanes = syncpay_sha256_arm_two, .lane_count = 2};
#endif
  default: return (struct implementation){.one = syncpay_sha256_portable, .lane_count = 1};
  }
}

int syncpay_sha256_is_available(int kind) {
  if (kind == SYNCPAY_SHA256_PORTABLE) return 1;
#if defined(__x86_64__)
  if (kind == SYNCPAY_SHA256_X86_AVX512)
    return syncpay_sha256_is_available(SYNCPAY_SHA256_X86)
           && syncpay_sha256_is_available(SYNCPAY_SHA256_AVX512);
  __builtin_cpu_init();
  const int has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi")
                       && __builtin_cpu_supports("bmi2");
  if (kind == SYNCPAY_SHA256_AVX2) return has_avx2;
  if (kind == SYNCPAY_SHA256_AVX512)
    return has_avx2 && __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw");
  unsigned a, b, c, d;
  return kind == SYNCPAY_SHA256_X86 && __builtin_cpu_supports("sse4.1")
         && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b >> 29 & 1);
#elif defined(__aarch64__) && defined(__linux__)
  return kind == SYNCPAY_SHA256_ARM && (getauxval(AT_HWCAP) >> 6 & 1);  // HWCAP_SHA2
#elif defined(__aarch64__) && defined(__APPLE__)
  return kind == SYNCPAY_SHA256_ARM;
#else
  return 0;
#endif
}

int syncpay_sha256_best(void) {
#if defined(__x86_64__)
  // On Intel's Ice Lake, sixteen lanes are twice as fast as the SHA instructions. AMD's SHA
  // instructions are faster than Intel's, and the lanes have not been measured against them.
  if (syncpay_sha256_is_available(SYNCPAY_SHA256_X86_AVX512) && __builtin_cpu_is("intel"))
    return SYNCPAY_SHA256_X86_AVX512;
#endif
  static const int order[] = {
      SYNCPAY_SHA256_X86, SYNCPAY_SHA256_ARM, SYNCPAY_SHA256_AVX512, SYNCPAY_SHA256_AVX2};
  for (int i = 0; i < 4; i++)
    if (syncpay_sha256_is_available(order[i])) return order[i];
  return SYNCPAY_SHA256_PORTABLE;
}

// MARK: - One message

struct syncpay_sha256 syncpay_sha256_begin(void) {
  struct syncpay_sha256 message;
  memcpy(message.state, syncpay_sha256_initial, 32);
  message.byte_count = 0;
  memset(message.tail, 0, BLOCK);
  return message;
}

void syncpay_sha256_update(
    int kind, struct syncpay_sha256 *message, const void *bytes, size_t count) {
  if (count == 0) return;
  compress_one *compress = implementation(kind).one;
  const uint8_t *rest = bytes;
  size_t used = message->byte_count % BLOCK;
  message->byte_count += count;
  if (used > 0) {
    size_t taken = count < BLOCK - used ? count : BLOCK - used;
    memcpy(message->tail + used, rest, taken);
    rest += taken;
    count -= taken;
    if (used + taken < BLOCK) return;
    compress(message->state, message->tail, 1);
  }
  if (count >= BLOCK) compress(message->state, rest, count / BLOCK);
  memcpy(message->tail, rest + count / BLOCK * BLOCK, count % BLOCK);
}

/// Appends the padding of a message of `byte_count` bytes (FIPS 180-4 §5.1.1), the last `used` of
/// which are at the start of `blocks`. Returns the number of blocks.
static size_t pad(uint8_t *blocks, size_t used, uint64_t byte_count) {
  size_t count = (used + 9 + BLOCK - 1) / BLOCK;
  uint8_t *end = blocks + count * BLOCK;
  blocks[used] = 0x80;
  memset(blocks + used + 1, 0, count * BLOCK - 8 - used - 1);
  put32(end - 8, (uint32_t)(byte_count >> 29));
  put32(end - 4, (uint32_t)(byte_count << 3));
  return count;
}

static void put_digest(uint8_t *digest, const uint32_t state[8]) {
  for (int i = 0; i < 8; i++) put32(digest + 4 * i, state[i]);
}

void syncpay_sha256_finish(int kind, const struct syncpay_sha256 *message, void *digest) {
  uint8_t blocks[2 * BLOCK];
  uint32_t state[8];
  size_t used = message->byte_count % BLOCK;
  memcpy(blocks, message->tail, used);
  memcpy(state, message->state, 32);
  implementation(kind).one(state, blocks, pad(blocks, used, message->byte_count));
  put_digest(digest, state);
}

// MARK: - Several long messages

size_t syncpay_sha256_each_count(int kind) {
  const struct implementation with = implementation(kind);
  return with.each ? with.lane_count : 1;
}

void syncpay_sha256_keep_warm(int kind) {
#if defined(__x86_64__)
  if (kind == SYNCPAY_SHA256_AVX512 || kind == SYNCPAY_SHA256_X86_AVX512)
    syncpay_sha256_avx512_touch();
#else
  (void)kind;
#endif
}

/// Adds whole blocks to the first messages that lack one, as many as the shortest of them lacks.
/// Returns false, and adds nothing, if these messages are too few.
static int advance_each(
    const struct implementation *with, struct syncpay_sha256 *messages, const uint8_t **rests,
    size_t *counts, size_t count) {
  uint32_t *states[LANES_MAX], unused[8] = {0};
  const uint8_t *blocks[LANES_MAX];
  size_t used = 0, step = SIZE_MAX, end = 0;
  for (; end < count && used < with->lane_count; end++) {
    if (counts[end] < BLOCK) continue;
    states[used] = messages[end].state;
    blocks[used++] = rests[end];
    if (counts[end] < step) step = counts[end] / BLOCK * BLOCK;
  }
  if (used < with->lanes_min) return 0;
  for (; used < with->lane_count; used++) states[used] = unused, blocks[used] = blocks[0];
  with->each(states, blocks, step / BLOCK);
  for (size_t i = 0; i < end; i++) {
    if (counts[i] < BLOCK) continue;
    messages[i].byte_count += step;
    rests[i] += step;
    counts[i] -= step;
  }
  return 1;
}

void syncpay_sha256_update_each(
    int kind, struct syncpay_sha256 *messages, const void *bytes, const size_t *ends, size_t count) {
  if (bytes == NULL) return;
  const struct implementation with = implementation(kind);
  const uint8_t *rests[SYNCPAY_SHA256_EACH_MAX];
  size_t counts[SYNCPAY_SHA256_EACH_MAX];
  for (size_t i = 0, start = 0; i < count; start = ends[i], i++) {
    // First the bytes that fill the block that the message has begun.
    size_t filling = (BLOCK - messages[i].byte_count % BLOCK) % BLOCK;
    if (filling > ends[i] - start) filling = ends[i] - start;
    syncpay_sha256_update(kind, &messages[i], (const uint8_t *)bytes + start, filling);
    rests[i] = (const uint8_t *)bytes + start + filling;
    counts[i] = ends[i] - start - filling;
  }
  while (with.each && advance_each(&with, messages, rests, counts, count)) {}
  for (size_t i = 0; i < count; i++) syncpay_sha256_update(kind, &messages[i], rests[i], counts[i]);
}

// MARK: - Many messages

/// Most blocks of a message that is hashed beside others. Longer ones are hashed alone.
#define STAGED_BLOCKS_MAX 8
#define STRIDE (STAGED_BLOCKS_MAX * BLOCK)

/// Padded messages with the same number of blocks, which wait until all lanes are used.
struct stage {
  uint8_t blocks[LANES_MAX * STRIDE];
  uint8_t *digests[LANES_MAX];
  size_t used;
};

/// Blocks of a message that may be added while others are hashed.
struct listed {
  struct syncpay_sha256 *message;
  const uint8_t *blocks;
  size_t block_count;
};

/// Hashes the staged messages. Adds as many of the listed blocks as cost little beside them, and
/// removes them from `listed`.
static void run(
    const struct implementation *with, struct stage *stage, size_t block_count,
    struct listed *listed) {
  size_t done = 0;
  if (with->lanes && stage->used >= with->lanes_min) {
    with->lanes(stage->digests, stage->used, stage->blocks, STRIDE, block_count);
    done = stage->used;
  } else if (with->pairs) {
    done = stage->used / 2 * 2;
    size_t added = with->pairs(
        stage->digests, done / 2, stage->blocks, STRIDE, block_count, listed->message->state,
        listed->blocks, listed->block_count);
    listed->message->byte_count += added * BLOCK;
    listed->blocks += added * BLOCK;
    listed->block_count -= added;
  }
  for (; done < stage->used; done++) {
    uint32_t state[8];
    memcpy(state, syncpay_sha256_initial, 32);
    with->one(state, stage->blocks + done * STRIDE, block_count);
    put_digest(stage->digests[done], state);
  }
  stage->used = 0;
}

/// Writes `prefix`, a message and their padding, `block_count` blocks. Copies of fixed sizes need
/// no calls.
static void stage_message(
    uint8_t *blocks, size_t block_count, uint8_t prefix, const uint8_t *message, size_t length) {
  uint8_t *end = blocks + block_count * BLOCK;
  // Padding has at most 72 bytes.
  if (block_count > 1) memset(end - BLOCK - 8, 0, 8);
  memset(end - BLOCK, 0, BLOCK);
  blocks[0] = prefix;
  if (length >= 32) {
    for (size_t i = 0; i < STRIDE - 32; i += 32) {
      if (i + 32 >= length) break;
      memcpy(blocks + 1 + i, message + i, 32);
    }
    memcpy(blocks + 1 + length - 32, message + length - 32, 32);
  } else {
    memcpy(blocks + 1, message, length);
  }
  blocks[1 + length] = 0x80;
  put32(end - 4, (uint32_t)(1 + length) << 3);
}

static void hash_alone(
    int kind, uint8_t prefix, const uint8_t *bytes, size_t count, uint8_t *digest) {
  struct syncpay_sha256 message = syncpay_sha256_begin();
  syncpay_sha256_update(kind, &message, &prefix, 1);
  syncpay_sha256_update(kind, &message, bytes, count);
  syncpay_sha256_finish(kind, &message, digest);
}

void syncpay_sha256_many(
    int kind, uint8_t prefix, const void *bytes, const uint32_t *ends, size_t count, void *digests,
    struct syncpay_sha256 *list) {
  struct implementation with = implementation(kind);
  struct stage stages[STAGED_BLOCKS_MAX];
  for (int i = 0; i < STAGED_BLOCKS_MAX; i++) stages[i].used = 0;
  uint8_t *all = digests;
  // The list gets whole blocks of digests, after those that fill the block that it has begun.
  size_t filling = list ? (BLOCK - list->byte_count % BLOCK) % BLOCK : 0;
  struct syncpay_sha256 unused = syncpay_sha256_begin();
  struct listed listed = {list ? list : &unused, all, 0};
  int is_filled = 0;
  uint32_t start = 0;
  for (size_t i = 0; i < count; start = ends[i], i++) {
    const uint8_t *message = (const uint8_t *)bytes + start;
    uint8_t *digest = all + 32 * i;
    size_t length = ends[i] - start;
    size_t block_count = (length + 1 + 9 + BLOCK - 1) / BLOCK;
    if (block_count > STAGED_BLOCKS_MAX) {
      hash_alone(kind, prefix, message, length, digest);
      continue;
    }
    struct stage *stage = &stages[block_count - 1];
    uint8_t *blocks = stage->blocks + stage->used * STRIDE;
    stage_message(blocks, block_count, prefix, message, length);
    stage->digests[stage->used++] = digest;
    if (stage->used < with.lane_count) continue;
    if (with.pairs && !with.lanes && list) {
      // All digests before that of the first message that still waits are complete.
      const uint8_t *complete = digest;
      for (size_t j = 0; j < STAGED_BLOCKS_MAX; j++)
        if (stages[j].used > 0 && stages[j].digests[0] < complete) complete = stages[j].digests[0];
      if (!is_filled && (size_t)(complete - all) >= filling) {
        syncpay_sha256_update(kind, list, all, filling);
        listed.blocks += filling;
        is_filled = 1;
      }
      if (is_filled) listed.block_count = (size_t)(complete - listed.blocks) / BLOCK;
    }
    run(&with, stage, block_count, &listed);
  }
  listed.block_count = 0;
  for (size_t i = 0; i < STAGED_BLOCKS_MAX; i++)
    if (stages[i].used > 0) run(&with, &stages[i], i + 1, &listed);
  if (list == NULL) return;
  syncpay_sha256_update(kind, list, listed.blocks, (size_t)(all + 32 * count - listed.blocks));
}

void syncpay_sha256_pairs(
    int kind, uint8_t prefix, const void *bytes, size_t count, void *digests) {
  struct implementation with = implementation(kind);
  struct stage stage;
  struct syncpay_sha256 unused = syncpay_sha256_begin();
  struct listed none = {&unused, bytes, 0};
  stage.used = 0;
  size_t i = 0;
  for (; with.nodes && count - i >= with.lane_count; i += with.lane_count)
    with.nodes((uint8_t *)digests + 32 * i, prefix, (const uint8_t *)bytes + 64 * i);
  for (size_t lane = 0; lane < with.lane_count && lane < count - i; lane++) {
    uint8_t *blocks = stage.blocks + lane * STRIDE;
    blocks[0] = prefix;
    pad(blocks, 65, 65);
  }
  for (; i < count; i++) {
    memcpy(stage.blocks + stage.used * STRIDE + 1, (const uint8_t *)bytes + 64 * i, 64);
    stage.digests[stage.used++] = (uint8_t *)digests + 32 * i;
    if (stage.used == with.lane_count) run(&with, &stage, 2, &none);
  }
  if (stage.used > 0) run(&with, &stage, 2, &none);
}
