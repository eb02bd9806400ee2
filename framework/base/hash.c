/* SPDX-License-Identifier: Apache-2.0 */
#include "base/hash.h"

#include "base/status.h"
#include "record/partitioner.h"

#include <string.h>
#if defined(__aarch64__)
#include <sys/auxv.h>
#endif

int32_t hash_partition(const void *key, size_t size, int32_t partition_count)
{
    ensure(key != NULL || size == 0);
    ensure(partition_count > 0);
    return leat_key_partition(LEAT_PARTITIONER_MURMUR2, (leat_bytes){key, size}, partition_count);
}

static uint32_t crc32c_bytewise(uint32_t crc, const uint8_t *at, size_t size)
{
    ensure(at != NULL || size == 0);
    for (; size > 0; at++, size--) {
        crc ^= *at;
        for (int bit = 0; bit < 8; bit++) {
            crc = (crc >> 1) ^ (0x82f63b78u & (0u - (crc & 1u)));
        }
    }
    return crc;
}

#if defined(__x86_64__)
__attribute__((target("sse4.2"))) static uint32_t crc32c_sse42(uint32_t crc, const uint8_t *at,
                                                               size_t size)
{
    uint64_t wide = crc;
    for (; size >= 8; at += 8, size -= 8) {
        uint64_t chunk;
        memcpy(&chunk, at, 8);
        wide = __builtin_ia32_crc32di(wide, chunk);
    }
    crc = (uint32_t)wide;
    for (; size > 0; at++, size--) {
        crc = __builtin_ia32_crc32qi(crc, *at);
    }
    return crc;
}
#elif defined(__aarch64__)
/* The instructions are optional in ARMv8.0, and the compilers enable their intrinsics in different
   ways. The assembler takes this form from all of them. */
static uint32_t crc32c_armv8(uint32_t crc, const uint8_t *at, size_t size)
{
    for (; size >= 8; at += 8, size -= 8) {
        uint64_t chunk;
        memcpy(&chunk, at, 8);
        __asm__(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(chunk));
    }
    for (; size > 0; at++, size--) {
        __asm__(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"((uint32_t)*at));
    }
    return crc;
}
#endif

uint32_t hash_crc32c(uint32_t crc, const void *data, size_t size)
{
    ensure(data != NULL || size == 0);
#if defined(__x86_64__)
    if (__builtin_cpu_supports("sse4.2")) {
        return ~crc32c_sse42(~crc, data, size);
    }
#elif defined(__aarch64__)
    if ((getauxval(AT_HWCAP) & HWCAP_CRC32) != 0) {
        return ~crc32c_armv8(~crc, data, size);
    }
#endif
    return ~crc32c_bytewise(~crc, data, size);
}

/* Reads up to 7 bytes as a number. The loads overlap, which is faster than a memcpy of any size. */
static uint64_t read_tail(const uint8_t *at, size_t size)
{
    if (size >= 4) {
        uint32_t low, high;
        memcpy(&low, at, 4);
        memcpy(&high, at + size - 4, 4);
        return low | (uint64_t)high << 8 * (size - 4);
    }
    return size == 0 ? 0
                     : at[0] | (uint64_t)at[size / 2] << 8 * (size / 2) |
                           (uint64_t)at[size - 1] << 8 * (size - 1);
}

uint64_t hash_table(const void *data, size_t size)
{
    ensure(data != NULL || size == 0);
    const uint8_t *at = data;
    uint64_t h = 0x9e3779b97f4a7c15u ^ (size * 0xff51afd7ed558ccdu);
    for (; size >= 8; at += 8, size -= 8) {
        uint64_t chunk;
        memcpy(&chunk, at, 8);
        h = (h ^ chunk) * 0x9fb21c651e98df25u;
        h ^= h >> 32;
    }
    h = (h ^ read_tail(at, size)) * 0xd6e8feb86659fd93u;
    h ^= h >> 32;
    h *= 0xd6e8feb86659fd93u;
    return h ^ (h >> 29);
}
