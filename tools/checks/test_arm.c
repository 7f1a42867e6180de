// For tools/checks/test_arm.sh: prints hashes with their messages, and checks the other C code.

#include "CSHA256.h"
#include "CSipHash.h"
#include "shim.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { COUNT = 1001, LENGTH_MAX = 400 };

static uint8_t bytes[COUNT * LENGTH_MAX], leaves[COUNT * 32], nodes[COUNT * 16];

static void print(const uint8_t *digest, const char *prefix, const uint8_t *message, size_t count) {
  for (int i = 0; i < 32; i++) printf("%02x", digest[i]);
  printf(" %s", prefix);
  for (size_t i = 0; i < count; i++) printf("%02x", message[i]);
  printf("\n");
}

static void hash(int kind) {
  // Every length once, then random ones.
  uint32_t ends[COUNT], end = 0;
  for (int i = 0; i < COUNT; i++) ends[i] = end += i < LENGTH_MAX ? i : rand() % LENGTH_MAX;
  struct syncpay_sha256 list = syncpay_sha256_begin();
  syncpay_sha256_many(kind, 0, bytes, ends, COUNT, leaves, &list);
  for (uint32_t i = 0, start = 0; i < COUNT; start = ends[i++])
    print(leaves + 32 * i, "00", bytes + start, ends[i] - start);
  uint8_t digest[32];
  syncpay_sha256_finish(kind, &list, digest);
  print(digest, "", leaves, sizeof leaves);
  syncpay_sha256_pairs(kind, 1, leaves, COUNT / 2, nodes);
  for (int i = 0; i < COUNT / 2; i++) print(nodes + 32 * i, "01", leaves + 64 * i, 64);
}

/// Key and message are the bytes 0 to 15, as in the test vectors of SipHash's authors.
static void check_siphash(void) {
  uint64_t first[9], second[9];
  for (int i = 0; i < 9; i++) first[i] = 0x0706050403020100, second[i] = 0x0f0e0d0c0b0a0908;
  syncpay_siphash_many(first[0], second[0], first, second, 9);
  for (int i = 0; i < 9; i++) assert(first[i] == 0x3f2acc7f57c29bdb);
}

int main(void) {
  check_siphash();
  for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = rand();
  assert(syncpay_sha256_best() == SYNCPAY_SHA256_ARM);
  hash(SYNCPAY_SHA256_ARM);
  hash(SYNCPAY_SHA256_PORTABLE);
  for (const uint8_t *next = bytes; next < bytes + 10000; next++) {
    uint32_t expected = 0;
    for (int i = 0; i < 16; i++) expected |= (next[i] >= 0x20 && next[i] <= 0x7e) << i;
    assert(syncpay_bytes_in_range(next, 0x20, 0x7e) == expected);
  }
}
