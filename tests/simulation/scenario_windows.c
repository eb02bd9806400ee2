/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The input of windows: partitions of 1 to 50 parts in volume that tell of the same hours, so they
 * are hours apart while they are read. One may end early, one may be empty. Some records are later
 * than `grace` allows.
 *
 * Which of them are late is a matter of the data alone, as long as no partition that is at rest
 * wakes. So all is there at the start, or each partition gets a record more often than every two
 * seconds until its last one.
 */
#include "scenario.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TODAY_MS INT64_C(1700000000000)

enum {
    HOUR_MS = 3600000,
    SPAN_MS = 96 * HOUR_MS,
    ROUNDS = 40,
    ROUND_US = 1600000,
    LAST_RECORDS = 6,
    GROWTH_US = 8000000, /* The instances have started by then. */
    NOTICE_US = 20000000 /* Their consumers learn of a new partition so much later. */
};

void scenario_choose_windows(struct scenario *scenario)
{
    static const int32_t volumes[] = {50, 1, 20, 5};
    struct random *random = &scenario->random;
    int32_t total = scenario->records;
    scenario->levels = 1 + (int32_t)random_below(random, 2);
    scenario->backlog = random_below(random, 3) == 0;
    scenario->joined = random_below(random, 2) == 0;
    scenario->front = (enum front)(scenario->seed % FRONT_KINDS);
    scenario->combines = scenario->seed / 5 % 11 % 3 == 0 && scenario->front != FRONT_NONE &&
                         scenario->front != FRONT_ASSIGNS;
    scenario->closes = scenario->seed % 3 == 0;
    if (scenario->sorts) {
        scenario->front = scenario->seed / 10 % 4 == 0 ? FRONT_DIAMOND : FRONT_NONE;
        scenario->combines = false;
        scenario->order_ms = scenario->closes && scenario->seed / 30 % 2 == 0 ? HOUR_MS : 0;
    }
    if (scenario->seed % 40 == 37) {
        scenario->front = FRONT_LOOKUP;
        scenario->table_ends = scenario->seed / 40 % 2 == 0;
        scenario->joined = scenario->sorts = false;
        scenario->order_ms = 0;
    }
    scenario->until_end = scenario->until_end || scenario->closes;
    if (scenario->seed % 125 == 73 && scenario->partitions > 1) {
        scenario->grows = scenario->backlog = true;
        scenario->front = FRONT_NONE;
        scenario->joined = scenario->combines = scenario->closes = scenario->until_end = false;
        scenario->epilogue = EPILOGUE_NONE;
    }
    if (scenario->front != FRONT_NONE || scenario->closes) {
        scenario->epilogue = EPILOGUE_NONE;
    }
    scenario->records = 0;
    for (int32_t i = 0; i < (scenario->joined ? 2 : 1) * scenario->partitions; i++) {
        int32_t partition = i % scenario->partitions;
        struct share *share = &scenario->shares[i / scenario->partitions][partition];
        share->records =
            partition == scenario->empty_partition ? 0 : 2 + total * volumes[i % 4] / 75;
        share->span_ms = random_below(random, 3) == 0 ? SPAN_MS / 3 : SPAN_MS;
        scenario->records += share->records;
    }
}

/* Rows are in order of time in their partition, and have the time of their record. Their key
   belongs to the partition of that record, but they stand in the next one. */
static void feed_row(struct scenario *scenario, int32_t partition, int64_t timestamp_ms,
                     const char *value)
{
    char key[32];
    int number = 0;
    do {
        snprintf(key, sizeof key, "r%d", number++);
    } while (leat_key_partition(LEAT_PARTITIONER_MURMUR2, (leat_bytes){key, strlen(key)},
                                scenario->partitions) != partition);
    (void)sim_append(scenario->world->cluster, "rows", (partition + 1) % scenario->partitions,
                     bytes_of(key), bytes_of(value), timestamp_ms);
}

/* Gives the table of a lookup a record with each of the first half of a partition's records. Its
   source is then idle, and the last rows are still due unless the table ends. */
static void feed_table(struct scenario *scenario, int32_t partition, int64_t timestamp_ms,
                       const char *key)
{
    const struct share *share = &scenario->shares[0][partition];
    struct sim_cluster *cluster = scenario->world->cluster;
    if (share->fed <= share->records / 2) {
        (void)sim_append(cluster, "rows", partition, bytes_of(key), bytes_of("row"), timestamp_ms);
        scenario->latest_row_ms = larger(scenario->latest_row_ms, timestamp_ms);
    }
    if (share->fed == share->records / 2 && scenario->table_ends) {
        (void)sim_append(cluster, "rows", partition, bytes_of(key),
                         (struct bytes){&(char){LOOKUP_NO_ROW}, 1},
                         timestamp_ms + 2 * (int64_t)LOOKUP_DELAY_MS);
    }
}

bool scenario_is_last_time(int64_t timestamp_ms)
{
    return timestamp_ms > TODAY_MS - SPAN_MS - CHAIN_TICK_MS;
}

static void feed_one(struct scenario *scenario, int32_t topic, int32_t partition)
{
    struct share *share = &scenario->shares[topic][partition];
    struct sim *sim = scenario->world->sim;
    int64_t ordered_ms = TODAY_MS - 2 * SPAN_MS + share->span_ms * share->fed / share->records;
    int64_t timestamp_ms =
        ordered_ms - sim_between(sim, 0, sim_chance(sim, 1000) ? 3 * HOUR_MS : HOUR_MS / 10);
    if (scenario->sorts && share->records - share->fed <= LAST_RECORDS) {
        timestamp_ms =
            TODAY_MS - SPAN_MS; /* These lie at the last watermark, and wait for idle inputs. */
    }
    timestamp_ms -= scenario->sorts ? timestamp_ms % CHAIN_TICK_MS : 0;
    int key_number = (int)sim_below(sim, (uint64_t)scenario->keys);
    char key[32];
    char value[32];
    snprintf(key, sizeof key, "k%d/%d", key_number, key_number % 3);
    snprintf(value, sizeof value, "%d-%06d%s", (int)partition, (int)scenario->fed,
             scenario->slow_records && scenario->fed % CHAIN_SLOW_EVERY == CHAIN_SLOW_EVERY / 2
                 ? "&"
             : scenario->bad_records && sim_chance(sim, 800) ? "!"
                                                             : "");
    const char *name = topic == 0 ? "in" : "in2";
    struct sim_cluster *cluster = scenario->world->cluster;
    if (scenario->front == FRONT_TOMBSTONES) {
        snprintf(value, sizeof value, "{\"t\":%" PRId64 ",\"n\":%d}", timestamp_ms,
                 (int)scenario->fed);
    }
    if (scenario->front == FRONT_REGROUPED && topic == 0 && share->fed % FRONT_ROW_EVERY == 0) {
        timestamp_ms = ordered_ms;
        feed_row(scenario, partition, timestamp_ms, value);
    }
    (void)sim_append(cluster, name, partition, bytes_of(key), bytes_of(value),
                     timestamp_ms + (scenario->front == FRONT_ASSIGNS ? FRONT_ARRIVAL_MS : 0));
    if (share->fed % 16 == 1 && scenario->front == FRONT_TOMBSTONES) {
        (void)sim_append(cluster, name, partition, bytes_of(key), (struct bytes){0}, TODAY_MS);
    }
    if (scenario->front == FRONT_LOOKUP) {
        feed_table(scenario, partition, ordered_ms, key);
    } else if (share->fed % 16 == 1 && front_has_table(scenario->front) &&
               scenario->front != FRONT_REGROUPED) {
        (void)sim_append(cluster, "rows", partition, bytes_of(key), bytes_of("row"), TODAY_MS);
    }
    scenario->latest_ms = timestamp_ms > scenario->latest_ms ? timestamp_ms : scenario->latest_ms;
    share->fed++;
    scenario->fed++;
}

static void notice_growth(void *cluster, uint64_t number)
{
    (void)number;
    sim_group_rebalance(cluster, "app");
}

void scenario_feed_windows(void *subject, uint64_t number)
{
    struct scenario *scenario = subject;
    struct sim *sim = scenario->world->sim;
    if (scenario->grows && sim_now_us(sim) < GROWTH_US) {
        sim_at(sim, GROWTH_US, scenario_feed_windows, subject, number);
        return;
    }
    if (scenario->grows) {
        sim_topic_grow(scenario->world->cluster, "in", scenario->partitions);
        sim_at(sim, GROWTH_US + NOTICE_US, notice_growth, scenario->world->cluster, 0);
    }
    for (int32_t i = 0; i < 2 * scenario->partitions; i++) {
        int32_t topic = i / scenario->partitions;
        int32_t partition = i % scenario->partitions;
        const struct share *share = &scenario->shares[topic][partition];
        int32_t count = scenario->backlog ? share->records : (share->records + ROUNDS - 1) / ROUNDS;
        for (; count > 0 && share->fed < share->records; count--) {
            feed_one(scenario, topic, partition);
        }
    }
    if (scenario->fed < scenario->records) {
        sim_at(sim, sim_now_us(sim) + sim_between(sim, 1, ROUND_US), scenario_feed_windows, subject,
               number);
    }
}
