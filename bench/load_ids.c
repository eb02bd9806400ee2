/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The commands of bench_load for records with UUIDs as keys (workload.h). Each record of a fill has
 * a new id, except that every hundredth repeats one from about half its number. So the output shows
 * whether old state is still there.
 */
#include "load.h"

#include "base/hash.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { REPEAT_EVERY = 100, WAIT_MS = 30000 };

/* No id is repeated twice. */
static uint64_t index_of_record(uint64_t number)
{
    uint64_t round = number / REPEAT_EVERY;
    return (number + 1) % REPEAT_EVERY != 0 ? number : round / 2 * REPEAT_EVERY + round % 2;
}

void load_send_id(struct access *access, const struct workload *workload, int32_t partitions,
                  uint64_t index, bool later)
{
    static const char values[2][20] = {"{\"t\":1700000000000}", "{\"t\":1701000000000}"};
    char id[WORKLOAD_ID_SIZE];
    workload_id(workload, index, id);
    access_send(access, hash_partition(id, sizeof id, partitions), id, sizeof id, values[later],
                sizeof *values - 1);
}

int load_fill_ids(struct access *access, const struct load_options *options)
{
    int32_t partitions = access_partitions(access, options->topic);
    access_write(access, options->topic);
    for (uint64_t n = options->first; n < options->records; n++) {
        load_send_id(access, &options->workload, partitions, index_of_record(n), false);
    }
    access_flush(access);
    return 0;
}

/* Returns how many results are wrong. Those of other seeds are left to the probe that sent them. */
static uint64_t read_results(struct access *access, const struct load_options *options, bool counts,
                             uint8_t *seen)
{
    const struct workload workload = {options->workload.seed, options->records};
    bool ended[ACCESS_PARTITIONS_MAX] = {0};
    uint64_t wrong = 0;
    access_read(access, options->topic, false);
    for (int32_t left = access_partitions(access, options->topic); left > 0;) {
        struct access_record record;
        uint64_t index = 0;
        enum access_answer answer = access_next(access, WAIT_MS, &record);
        if (answer == ACCESS_NOTHING) {
            access_fail(options->topic, "its end was not reached");
        } else if (answer == ACCESS_END) {
            left -= !ended[record.partition];
            ended[record.partition] = true;
        } else if (record.key_size != WORKLOAD_ID_SIZE) {
            wrong += 1;
        } else if (workload_index_of_id(&workload, record.key, &index)) {
            seen[index] += 1;
            wrong += seen[index] != (counts ? load_count_of(record.value, record.value_size) : 1);
        }
    }
    return wrong;
}

static int verify(struct access *access, const struct load_options *options, bool counts)
{
    uint8_t *seen = calloc(options->records + 1, 1);
    if (seen == NULL) {
        access_fail("verify", "no memory");
    }
    uint64_t wrong = read_results(access, options, counts, seen);
    for (uint64_t n = 0; n < options->records; n++) {
        if (counts || index_of_record(n) == n) {
            seen[index_of_record(n)] -= 1;
        }
    }
    for (uint64_t n = 0; n < options->records; n++) {
        wrong += seen[n] != 0;
    }
    free(seen);
    printf("{\"exact\": %s, \"wrong\": %" PRIu64 "}\n", wrong == 0 ? "true" : "false", wrong);
    return wrong == 0 ? 0 : 1;
}

int load_verify_distinct_ids(struct access *access, const struct load_options *options)
{
    return verify(access, options, false);
}

int load_verify_count_ids(struct access *access, const struct load_options *options)
{
    return verify(access, options, true);
}

int load_tombstones(struct access *access, const struct load_options *options)
{
    int64_t deadline_us = load_now_us() + options->seconds * 1000000;
    uint64_t count = 0;
    access_read(access, options->topic, true);
    while (count < options->records && load_now_us() < deadline_us) {
        struct access_record record;
        count += access_next(access, 100, &record) == ACCESS_RECORD && record.value == NULL;
    }
    printf("{\"tombstones\": %" PRIu64 "}\n", count);
    return 0;
}
