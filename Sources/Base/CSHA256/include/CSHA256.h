// SHA-256 (FIPS 180-4) without allocation, for one message in pieces or for many short messages.
//
// Each function takes the kind of implementation. All kinds give the same digests.

#ifndef SYNCPAY_CSHA256_H
#define SYNCPAY_CSHA256_H

#include <stddef.h>
#include <stdint.h>

/// An implementation of SHA-256.
enum syncpay_sha256_kind {
  /// Portable C.
  SYNCPAY_SHA256_PORTABLE = 0,
  /// The SHA instructions of x86-64 processors; two messages at once.
  SYNCPAY_SHA256_X86 = 1,
  /// AVX2 and BMI2: eight messages at once, or the message schedules of eight blocks.
  SYNCPAY_SHA256_AVX2 = 2,
  /// AVX-512: sixteen messages at once. One message alone is hashed as with AVX2.
  SYNCPAY_SHA256_AVX512 = 3,
  /// The SHA instructions of ARMv8 processors; two messages at once.
  SYNCPAY_SHA256_ARM = 4,
  /// AVX-512 for sixteen messages at once, and the SHA instructions of x86-64 for few.
  SYNCPAY_SHA256_X86_AVX512 = 5,
};

/// Number of kinds.
#define SYNCPAY_SHA256_KIND_COUNT 6

/// Whether this processor can run a kind.
int syncpay_sha256_is_available(int kind);

/// The fastest kind that this processor can run.
int syncpay_sha256_best(void);

/// The state of a message that is hashed in pieces.
struct syncpay_sha256 {
  uint32_t state[8];
  /// Bytes so far. The last `byte_count % 64` of them are in `tail`.
  uint64_t byte_count;
  uint8_t tail[64];
};

/// The state of an empty message.
struct syncpay_sha256 syncpay_sha256_begin(void);

/// Appends `count` bytes to the message.
void syncpay_sha256_update(
    int kind, struct syncpay_sha256 *_Nonnull message, const void *_Nullable bytes, size_t count);

/// Most messages of `syncpay_sha256_update_each`.
#define SYNCPAY_SHA256_EACH_MAX 16

/// Number of messages with which `syncpay_sha256_update_each` is fastest; 1 if it is no faster than
/// one update after the other.
size_t syncpay_sha256_each_count(int kind);

/// Keeps the processor's vector units at full speed while the thread does other work. After 0.7 ms
/// without AVX-512, Ice Lake runs it at a quarter of its speed for 0.1 to 0.3 ms.
void syncpay_sha256_keep_warm(int kind);

/// Appends to each of `count` messages. Message `i` gets the bytes from `ends[i - 1]` (0 for the
/// first message) to `ends[i]`.
void syncpay_sha256_update_each(
    int kind, struct syncpay_sha256 *_Nonnull messages, const void *_Nullable bytes,
    const size_t *_Nonnull ends, size_t count);

/// Writes the digest of the message so far, 32 bytes.
void syncpay_sha256_finish(
    int kind, const struct syncpay_sha256 *_Nonnull message, void *_Nonnull digest);

/// Writes the digests of `count` messages, 32 bytes each. Message `i` is the byte `prefix`, followed
/// by the bytes from `ends[i - 1]` (0 for the first message) to `ends[i]`.
///
/// Also appends the digests to the message `list`, if there is one, in order. Where the processor
/// can, it does so while it hashes further messages.
void syncpay_sha256_many(
    int kind, uint8_t prefix, const void *_Nonnull bytes, const uint32_t *_Nonnull ends,
    size_t count, void *_Nonnull digests, struct syncpay_sha256 *_Nullable list);

/// Writes the digests of `count` messages, 32 bytes each. Message `i` is the byte `prefix`, followed
/// by the 64 bytes at `64 * i`. `digests` may begin where `bytes` begins.
void syncpay_sha256_pairs(
    int kind, uint8_t prefix, const void *_Nonnull bytes, size_t count, void *_Nonnull digests);

#endif
