/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two loops in which the JSON scanner spends most of its time: over the plain bytes of a string
 * and over digits. They take 16 bytes a step with SSE2 or NEON, which every x86-64 and AArch64 has.
 * The scalar forms serve other processors and short rests, and are the reference in tests.
 */
#ifndef LEAT_RECORD_JSON_RUNS_H
#define LEAT_RECORD_JSON_RUNS_H

#include "record/ascii.h"

#include <stdint.h>

/** The first quote, backslash, control character or byte beyond ASCII, or else `end`. */
static inline const char *json_plain_end_scalar(const char *at, const char *end)
{
    while (at < end && (signed char)*at >= ' ' && *at != '"' && *at != '\\') {
        at++;
    }
    return at;
}

/* A mask has JSON_MASK_BITS bits for each of 16 bytes, which are set where the run stops. */
#if defined(__SSE2__)
#include <emmintrin.h>
#define JSON_MASK_BITS 1

static inline uint64_t json_plain_mask(const char *at)
{
    __m128i bytes = _mm_loadu_si128((const void *)at);
    /* Flipping one bit swaps the quote with the blank. Bytes beyond ASCII are negative. */
    __m128i swapped = _mm_xor_si128(bytes, _mm_set1_epi8('"' ^ ' '));
    __m128i low = _mm_subs_epi8(swapped, _mm_set1_epi8(' ' + 1));
    return (uint32_t)_mm_movemask_epi8(
        _mm_or_si128(low, _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\'))));
}

static inline uint64_t json_digits_mask(const char *at)
{
    __m128i values = _mm_add_epi8(_mm_loadu_si128((const void *)at), _mm_set1_epi8(-'0'));
    return (uint32_t)_mm_movemask_epi8(_mm_adds_epu8(values, _mm_set1_epi8(0x80 - 10)));
}
#elif defined(__ARM_NEON) && !defined(__ARM_BIG_ENDIAN)
#include <arm_neon.h>
#define JSON_MASK_BITS 4

static inline uint64_t json_mask_of(uint8x16_t marks)
{
    return vget_lane_u64(vreinterpret_u64_u8(vshrn_n_u16(vreinterpretq_u16_u8(marks), 4)), 0);
}

static inline uint64_t json_plain_mask(const char *at)
{
    uint8x16_t bytes = vld1q_u8((const uint8_t *)at);
    uint8x16_t marks =
        vorrq_u8(vceqq_u8(bytes, vdupq_n_u8('"')), vceqq_u8(bytes, vdupq_n_u8('\\')));
    return json_mask_of(vorrq_u8(marks, vcltq_s8(vreinterpretq_s8_u8(bytes), vdupq_n_s8(' '))));
}

static inline uint64_t json_digits_mask(const char *at)
{
    uint8x16_t values = vsubq_u8(vld1q_u8((const uint8_t *)at), vdupq_n_u8('0'));
    return json_mask_of(vcgtq_u8(values, vdupq_n_u8(9)));
}
#endif

static inline const char *json_plain_end(const char *at, const char *end)
{
#ifdef JSON_MASK_BITS
    if (end - at >= 16) {
        const char *last = end - 16; /* The last step overlaps the one before it. */
        for (; at < last; at += 16) {
            uint64_t mask = json_plain_mask(at);
            if (mask != 0) {
                return at + (unsigned)__builtin_ctzll(mask) / JSON_MASK_BITS;
            }
        }
        uint64_t mask = json_plain_mask(last);
        return mask == 0 ? end : last + (unsigned)__builtin_ctzll(mask) / JSON_MASK_BITS;
    }
#endif
    return json_plain_end_scalar(at, end);
}

static inline const char *json_digits_end(const char *at, const char *end)
{
#ifdef JSON_MASK_BITS
    for (; end - at >= 16; at += 16) {
        uint64_t mask = json_digits_mask(at);
        if (mask != 0) {
            return at + (unsigned)__builtin_ctzll(mask) / JSON_MASK_BITS;
        }
    }
#endif
    return ascii_skip_digits(at, end);
}

#endif
