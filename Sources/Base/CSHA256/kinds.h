// What the implementations share. Not visible to Swift.

#ifndef SYNCPAY_SHA256_KINDS_H
#define SYNCPAY_SHA256_KINDS_H

#include <stddef.h>
#include <stdint.h>

#define BLOCK 64

/// Most messages that an implementation hashes at once.
#define LANES_MAX 16

/// The first 32 bits of the fractional parts of the cube roots of the first 64 primes (FIPS 180-4
/// §4.2.2).
extern const uint32_t syncpay_sha256_constants[64];

/// The initial state (FIPS 180-4 §5.3.3).
extern const uint32_t syncpay_sha256_initial[8];

/// Adds `count` blocks of 64 bytes to a state.
typedef void compress_one(uint32_t state[8], const uint8_t *blocks, size_t count);

/// Hashes one padded message per lane. Lane `i` has `count` blocks at `blocks + i * stride`. The
/// digest of each of the first `used` lanes is written to `digests[i]`.
typedef void compress_lanes(
    uint8_t *const *digests, size_t used, const uint8_t *blocks, size_t stride, size_t count);

/// Hashes `2 * pair_count` padded messages, two at a time. Message `i` has `count` blocks at
/// `blocks + i * stride`; its digest is written to `digests[i]`. Meanwhile adds up to `other_count`
/// blocks to the state of another message, and returns how many.
typedef size_t compress_pairs(
    uint8_t *const *digests, size_t pair_count, const uint8_t *blocks, size_t stride, size_t count,
    uint32_t other[8], const uint8_t *other_blocks, size_t other_count);

/// Hashes one message of 65 bytes per lane: `prefix`, and the 64 bytes at `children + 64 * i`.
/// Reads all messages before it writes the digests, one after the other.
typedef void compress_nodes(uint8_t *digests, uint8_t prefix, const uint8_t *children);

/// Adds `count` blocks to one state per lane. Those of `states[i]` are at `blocks[i]`.
typedef void compress_each(uint32_t *const *states, const uint8_t *const *blocks, size_t count);

compress_one syncpay_sha256_portable;

#if defined(__x86_64__)
compress_one syncpay_sha256_x86_one;
compress_pairs syncpay_sha256_x86_pairs;
compress_one syncpay_sha256_avx2_one;
compress_lanes syncpay_sha256_avx2_lanes, syncpay_sha256_avx512_lanes;
compress_nodes syncpay_sha256_avx2_nodes, syncpay_sha256_avx512_nodes;
compress_each syncpay_sha256_avx2_each, syncpay_sha256_avx512_each;
/// Executes one instruction of 512 bits.
void syncpay_sha256_avx512_touch(void);
#elif defined(__aarch64__)
compress_one syncpay_sha256_arm_one;
compress_lanes syncpay_sha256_arm_two;
#endif

#endif
