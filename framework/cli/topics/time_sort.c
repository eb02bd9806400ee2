/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/time_sort.h"

#include "base/bounds.h"
#include "base/clock.h"
#include "base/log.h"
#include "cli/spool/external_sort.h"
#include "topology/source_time.h"

#include <inttypes.h>

struct time_sort {
    const struct config_source *source;
    struct topic_format *format;
    enum time_order order;
    int64_t now_ms;
    struct external_sort *records;
    struct buffer latest; /* int64_t: the largest time so far; with TIME_MERGED of each input */
    struct buffer scratch;
    uint64_t count, moved;
    int64_t disorder_ms;
};

struct time_sort *time_sort_create(const struct config_source *source, struct topic_format *format,
                                   enum time_order order)
{
    const struct time_sort sort = {.source = source,
                                   .format = format,
                                   .order = order,
                                   .now_ms = clock_wall_ms(clock_system()),
                                   .records = external_sort_create()};
    return memory_copy(&sort, sizeof sort);
}

void time_sort_destroy(struct time_sort *sort)
{
    if (sort != NULL) {
        external_sort_destroy(sort->records);
        buffer_finish(&sort->latest);
        buffer_finish(&sort->scratch);
        free(sort);
    }
}

enum status time_sort_view(struct time_sort *sort, const struct record_input *record,
                           leat_record *view, int64_t *time_ms, struct error *error)
{
    *time_ms = -1;
    *view = (leat_record){.key = {record->key.data, record->key.size},
                          .value = {record->value.data, record->value.size},
                          .headers = (const leat_header *)(const void *)record->headers,
                          .header_count = record->header_count,
                          .timestamp_ms = record->timestamp_ms};
    TRY(sort->format == NULL ? STATUS_OK : topic_format_read(sort->format, view, error));
    const struct source_reading reading = {.now_ms = sort->now_ms, .has_time = true};
    struct error ignored; /* The run reports it, by the job's policy. */
    if (source_time(sort->source, reading, view, &ignored) == STATUS_OK &&
        source_time_counts(sort->source, view)) {
        *time_ms = view->timestamp_ms;
    }
    return STATUS_OK;
}

static int64_t *latest_of(struct time_sort *sort, uint32_t input)
{
    size_t index = sort->order == TIME_MERGED ? input : 0;
    while (sort->latest.size <= index * sizeof(int64_t)) {
        buffer_append(&sort->latest, &(int64_t){0}, sizeof(int64_t));
    }
    return (int64_t *)(void *)sort->latest.data + index;
}

enum status time_sort_add(struct time_sort *sort, const struct spooled_record *record,
                          struct error *error)
{
    int64_t time_ms = -1;
    if (sort->order != TIME_UNSORTED) {
        leat_record view;
        enum status status = time_sort_view(sort, &record->record, &view, &time_ms, error);
        TRY(status == STATUS_BAD_RECORD ? STATUS_OK : status);
    }
    int64_t *latest_ms = latest_of(sort, record->input);
    *latest_ms = larger(*latest_ms, time_ms);
    time_ms = time_ms < 0 || sort->order != TIME_SORTED ? *latest_ms : time_ms;
    sort->count += 1;
    sort->moved += time_ms < *latest_ms;
    sort->disorder_ms = larger(sort->disorder_ms, *latest_ms - time_ms);
    uint8_t key[sizeof(uint64_t)];
    put_u64(key, (uint64_t)time_ms);
    return external_sort_add(sort->records, (struct bytes){key, sizeof key},
                             spooled_record_encode(record, &sort->scratch), error);
}

enum status time_sort_end(struct time_sort *sort, const char *component, const char *name,
                          struct error *error)
{
    if (sort->moved > 0) {
        char disorder[DURATION_TEXT_SIZE];
        value_print_duration(sort->disorder_ms, disorder);
        log_info(component,
                 "%s: sorted by time, since %" PRIu64 " of %" PRIu64 " records were out of order "
                 "by up to %s; a live run on that order would need \"grace\": \"%s\" on windows "
                 "and joins, and the same \"order\" on other nodes that depend on time",
                 name, sort->moved, sort->count, disorder, disorder);
    }
    return external_sort_spill(sort->records, error);
}

uint64_t time_sort_count(const struct time_sort *sort)
{
    return sort->count;
}

enum status time_sort_next(struct time_sort *sort, struct spooled_record *record,
                           struct error *error)
{
    struct bytes encoded;
    TRY(external_sort_next(sort->records, &encoded, error));
    *record = spooled_record_decode(encoded, &sort->scratch);
    return STATUS_OK;
}
