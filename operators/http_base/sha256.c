/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/sha256.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>
#endif

enum { BLOCK_SIZE = 64, ROUNDS = 64, WORDS = 8, LONG_SIZE = 32 << 10 };

/* These are the fractions of the cube roots of the first primes (section 4.2.2). */
static const uint32_t constants[ROUNDS] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

static uint32_t rotate(uint32_t word, int bits)
{
    return word >> bits | word << (32 - bits);
}

/* The names are those of section 6.2.2. */
static void add_block(uint32_t state[WORDS], const uint8_t *block)
{
    uint32_t w[ROUNDS];
    for (int t = 0; t < 16; t++, block += 4) {
        w[t] = (uint32_t)block[0] << 24 | (uint32_t)block[1] << 16 | (uint32_t)block[2] << 8 |
               block[3];
    }
    for (int t = 16; t < ROUNDS; t++) {
        w[t] = (rotate(w[t - 2], 17) ^ rotate(w[t - 2], 19) ^ w[t - 2] >> 10) + w[t - 7] +
               (rotate(w[t - 15], 7) ^ rotate(w[t - 15], 18) ^ w[t - 15] >> 3) + w[t - 16];
    }
    uint32_t a = state[0], b = state[1], c = state[2], d = state[3];
    uint32_t e = state[4], f = state[5], g = state[6], h = state[7];
    for (int t = 0; t < ROUNDS; t++) {
        uint32_t t1 = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) +
                      constants[t] + w[t];
        uint32_t t2 =
            (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
        h = g;
        g = f;
        f = e;
        e = d + t1;
        d = c;
        c = b;
        b = a;
        a = t1 + t2;
    }
    const uint32_t result[WORDS] = {a, b, c, d, e, f, g, h};
    for (int i = 0; i < WORDS; i++) {
        state[i] += result[i];
    }
}

#if defined(__x86_64__)
/* The same with the SHA extensions, four rounds at a time. They want the state as two vectors, from
   the highest word down A, B, E, F and C, D, G, H. */
__attribute__((target("sha,ssse3"))) static void add_block_x86(uint32_t state[WORDS],
                                                               const uint8_t *block)
{
    const __m128i big_endian = _mm_set_epi8(12, 13, 14, 15, 8, 9, 10, 11, 4, 5, 6, 7, 0, 1, 2, 3);
    __m128i abef = _mm_set_epi32((int)state[0], (int)state[1], (int)state[4], (int)state[5]);
    __m128i cdgh = _mm_set_epi32((int)state[2], (int)state[3], (int)state[6], (int)state[7]);
    __m128i w[ROUNDS / 4];
#pragma GCC unroll 16
    for (size_t t = 0; t < ROUNDS / 4; t++) {
        if (t < 4) {
            w[t] = _mm_shuffle_epi8(_mm_loadu_si128((const void *)(block + 16 * t)), big_endian);
        } else {
            __m128i sum = _mm_add_epi32(_mm_sha256msg1_epu32(w[t - 4], w[t - 3]),
                                        _mm_alignr_epi8(w[t - 1], w[t - 2], 4));
            w[t] = _mm_sha256msg2_epu32(sum, w[t - 1]);
        }
        __m128i input = _mm_add_epi32(w[t], _mm_loadu_si128((const void *)(constants + 4 * t)));
        cdgh = _mm_sha256rnds2_epu32(cdgh, abef, input);
        abef = _mm_sha256rnds2_epu32(abef, cdgh, _mm_srli_si128(input, 8));
    }
    static const uint8_t places[WORDS] = {3, 2, 7, 6, 1, 0, 5, 4};
    uint32_t result[WORDS];
    _mm_storeu_si128((void *)result, abef);
    _mm_storeu_si128((void *)(result + 4), cdgh);
#pragma GCC unroll 8
    for (int i = 0; i < WORDS; i++) {
        state[i] += result[places[i]];
    }
}
#endif

typedef void block_function(uint32_t state[WORDS], const uint8_t *block);

/* A virtual machine takes microseconds for CPUID, so only a long text is worth the question. */
static block_function *choose_function(size_t size)
{
#if defined(__x86_64__)
    unsigned a = 0, b = 0, c = 0, d = 0;
    if (size >= LONG_SIZE && __get_cpuid_count(7, 0, &a, &b, &c, &d) != 0 && (b & bit_SHA) != 0) {
        return add_block_x86;
    }
#endif
    (void)size;
    return add_block;
}

void sha256_text(leat_bytes bytes, char text[SHA256_TEXT_SIZE])
{
    block_function *add = choose_function(bytes.size);
    uint32_t state[WORDS] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                             0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
    const uint8_t *data = bytes.data;
    size_t rest = bytes.size % BLOCK_SIZE;
    for (size_t at = 0; at < bytes.size - rest; at += BLOCK_SIZE) {
        add(state, data + at);
    }
    /* The message ends with a set bit, zeros, and its size in bits. */
    uint8_t last[2 * BLOCK_SIZE] = {0};
    size_t size = rest + 1 + sizeof(uint64_t) <= BLOCK_SIZE ? BLOCK_SIZE : sizeof last;
    if (rest > 0) {
        memcpy(last, data + bytes.size - rest, rest);
    }
    last[rest] = 0x80;
    for (size_t i = 0; i < sizeof(uint64_t); i++) {
        last[size - 1 - i] = (uint8_t)((uint64_t)bytes.size * 8 >> (8 * i));
    }
    for (size_t at = 0; at < size; at += BLOCK_SIZE) {
        add(state, last + at);
    }
    for (size_t i = 0; i < WORDS; i++) {
        (void)snprintf(text + 8 * i, 9, "%08" PRIx32, state[i]);
    }
}
