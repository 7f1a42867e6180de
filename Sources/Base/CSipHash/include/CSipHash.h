// SipHash-2-4 (Aumasson and Bernstein, "SipHash: a fast short-input PRF", INDOCRYPT 2012) of many
// messages at once, one in each lane of the processor's vectors.

#ifndef SYNCPAY_CSIPHASH_H
#define SYNCPAY_CSIPHASH_H

#include <stddef.h>
#include <stdint.h>

/// Hashes `count` messages of 16 bytes. Message `i` is the little-endian words `first[i]` and
/// `second[i]`. Its hash replaces `first[i]`.
void syncpay_siphash_many(
    uint64_t key0, uint64_t key1, uint64_t *_Nullable first, const uint64_t *_Nullable second,
    size_t count);

#endif
