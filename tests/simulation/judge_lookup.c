/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the oracle says of chain_lookup.c. The join itself sees a record that overtakes its row.
 * What is left is that no record comes twice or passes a row that is still owed, and that none
 * waits longer than the table asks for.
 */
#include "judge.h"

#include <stdlib.h>
#include <string.h>

struct lookups {
    int *counts; /* of the results, by the number in a record's value */
    int64_t until_ms, record_time_ms;
    int64_t owed_ms; /* The time of a row that has not come, or INT64_MAX. */
    int missing, doubled, early;
};

static int *count_of(const struct lookups *lookups, const struct broker_record *record)
{
    char text[JUDGE_TEXT_SIZE];
    judge_copy(text, record->value);
    return &lookups->counts[strtol(strchr(text, '-') + 1, NULL, 10)];
}

static bool note_result(void *context, const struct broker_record *record)
{
    struct lookups *lookups = context;
    lookups->doubled += ++*count_of(lookups, record) > 1;
    lookups->early += record->timestamp_ms >= lookups->owed_ms;
    return true;
}

static bool expect_result(void *context, const struct broker_record *record)
{
    struct lookups *lookups = context;
    lookups->record_time_ms = larger(lookups->record_time_ms, record->timestamp_ms);
    lookups->missing +=
        lookups->record_time_ms < lookups->until_ms && *count_of(lookups, record) == 0;
    return true;
}

/* A table that owes no row keeps records back only by its delay. With one level a join waits only
   for the rows of its own task, which need not have the last one. */
static struct lookups count_lookups(const struct scenario *scenario)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    bool passed = scenario->closes || scenario->table_ends;
    struct lookups lookups = {
        .counts = memory_allocate((size_t)scenario->records * sizeof *lookups.counts),
        .owed_ms = passed || scenario->levels == 1 ? INT64_MAX : scenario->latest_row_ms,
        .until_ms = (passed ? scenario->latest_ms : scenario->latest_row_ms) - LOOKUP_DELAY_MS - 1};
    for (int32_t i = 0; i < scenario->partitions; i++) {
        sim_read_history(cluster, "out", i, note_result, &lookups);
    }
    for (int32_t i = 0; i < scenario->partitions; i++) {
        lookups.record_time_ms = 0;
        sim_read_history(cluster, "in", i, expect_result, &lookups);
    }
    free(lookups.counts);
    return lookups;
}

bool scenario_looked_up(const struct scenario *scenario)
{
    return count_lookups(scenario).missing == 0;
}

void judge_lookup(struct judge *judge)
{
    const struct lookups lookups = count_lookups(judge->scenario);
    if (lookups.missing > 0 || lookups.doubled > 0 || lookups.early > 0) {
        judge_fail(judge, "%d records still wait for their table, %d came twice, and %d too early",
                   lookups.missing, lookups.doubled, lookups.early);
    }
}
