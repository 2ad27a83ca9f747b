/*
 * Computes zlib's CRC-32. Every member checksums every byte of its log and snapshots, and the zlib inside Node does not
 * use carry-less multiplication on x86-64.
 */
#include "io.h"

#include <zlib.h>

#ifdef __x86_64__
#include <immintrin.h>

enum { LANES = 4, BLOCK_BYTES = LANES * sizeof(__m128i) };

/*
 * Folds whole blocks into one block with the same remainder, whose CRC zlib then computes (Gopal et al., "Fast CRC
 * Computation for Generic Polynomials Using PCLMULQDQ Instruction").
 */
[[gnu::target("pclmul")]] static uLong fold(uint32_t seed, const uint8_t *bytes, size_t blocks) {
  /* x^480 and x^544 modulo the polynomial, bit-reflected. They move the halves of a lane forward by one block. */
  const __m128i shift = _mm_set_epi64x(0x1c6e41596, 0x154442bd4);
  const __m128i_u *next = (const __m128i_u *)bytes;
  __m128i lanes[LANES];
  for (size_t at = 0; at < LANES; at++) lanes[at] = _mm_loadu_si128(next++);
  lanes[0] = _mm_xor_si128(lanes[0], _mm_cvtsi32_si128((int)~seed));
  while (--blocks > 0) {
#pragma GCC unroll 4
    for (size_t at = 0; at < LANES; at++) {
      __m128i low = _mm_clmulepi64_si128(lanes[at], shift, 0x00);
      __m128i high = _mm_clmulepi64_si128(lanes[at], shift, 0x11);
      lanes[at] = _mm_xor_si128(_mm_xor_si128(low, high), _mm_loadu_si128(next++));
    }
  }
  /* zlib inverts its seed, so this one starts from zero. */
  return crc32_z(UINT32_MAX, (const uint8_t *)lanes, BLOCK_BYTES);
}
#endif

uint32_t checksum(uint32_t seed, const uint8_t *bytes, size_t length) {
#ifdef __x86_64__
  size_t blocks = length / BLOCK_BYTES;
  if (blocks > 1 && __builtin_cpu_supports("pclmul")) {
    return (uint32_t)crc32_z(fold(seed, bytes, blocks), bytes + blocks * BLOCK_BYTES, length % BLOCK_BYTES);
  }
#endif
  return (uint32_t)crc32_z(seed, bytes, length);
}
