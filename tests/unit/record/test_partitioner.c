/* SPDX-License-Identifier: Apache-2.0 */
/* The partitioners against librdkafka's own functions. */
#include "base/random.h"
#include "record/partitioner.h"

#include <criterion/criterion.h>
#include <librdkafka/rdkafka.h>

static void expect_librdkafka(const void *key, size_t size)
{
    static const int32_t counts[] = {1, 2, 3, 7, 12, 64, 10000, INT32_MAX};
    leat_bytes bytes = {key, size};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        int32_t n = counts[i];
        bool same = leat_key_partition(LEAT_PARTITIONER_MURMUR2, bytes, n) ==
                        rd_kafka_msg_partitioner_murmur2(NULL, key, size, n, NULL, NULL) &&
                    leat_key_partition(LEAT_PARTITIONER_CRC32, bytes, n) ==
                        rd_kafka_msg_partitioner_consistent(NULL, key, size, n, NULL, NULL) &&
                    leat_key_partition(LEAT_PARTITIONER_FNV1A, bytes, n) ==
                        rd_kafka_msg_partitioner_fnv1a(NULL, key, size, n, NULL, NULL);
        cr_assert(same, "a key of %zu bytes among %d partitions", size, n);
    }
}

Test(partitioner, agrees_with_librdkafka_on_keys_of_any_size_and_alignment)
{
    struct random random;
    uint8_t bytes[80];
    random_init(&random, 1);
    for (size_t round = 0; round < 2000; round++) {
        for (size_t i = 0; i < sizeof bytes; i++) {
            bytes[i] = (uint8_t)random_below(&random, 256);
        }
        expect_librdkafka(bytes + round % 7, round % 71);
    }
}

Test(partitioner, agrees_with_librdkafka_on_empty_and_null_keys)
{
    expect_librdkafka("", 0);
    expect_librdkafka(NULL, 0);
}
