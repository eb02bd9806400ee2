/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/time_sort.h"

#include "base/bounds.h"
#include "base/clock.h"
#include "base/log.h"
#include "cli/spool/external_sort.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <string.h>

/* Records are sorted by their time, and then by their number. */
enum { SORT_PLACE_SIZE = 2 * sizeof(uint64_t) };

struct time_sort {
    const struct config_source *source;
    struct topic_format *format;
    enum time_order order;
    int64_t now_ms;
    struct external_sort *records;
    /* Once a record must not be overtaken by others of its key, all with a key pass this sort
       first. A value is the place, a byte that is 1 for such a record, and the record. */
    struct external_sort *by_key;
    struct buffer keyed;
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
        external_sort_destroy(sort->by_key);
        buffer_finish(&sort->keyed);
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
        !source_is_deletion(sort->source, view)) {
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

static enum status add_by_key(struct time_sort *sort, const struct spooled_record *record,
                              struct bytes place, bool keeps_order, struct error *error)
{
    const struct bytes encoded = spooled_record_encode(record, &sort->scratch);
    sort->by_key = sort->by_key != NULL ? sort->by_key : external_sort_create();
    sort->keyed.size = 0;
    buffer_append(&sort->keyed, place.data, place.size);
    buffer_append(&sort->keyed, &(uint8_t){keeps_order}, 1);
    buffer_append(&sort->keyed, encoded.data, encoded.size);
    return external_sort_add(sort->by_key, record->record.key,
                             (struct bytes){sort->keyed.data, sort->keyed.size}, error);
}

enum status time_sort_add(struct time_sort *sort, const struct spooled_record *record,
                          struct error *error)
{
    bool sorts = sort->order == TIME_SORTED || sort->order == TIME_SORTED_ROWS;
    bool keeps_order = sort->order == TIME_SORTED_ROWS;
    int64_t time_ms = -1;
    if (sort->order != TIME_UNSORTED) {
        leat_record view;
        enum status status = time_sort_view(sort, &record->record, &view, &time_ms, error);
        TRY(status == STATUS_BAD_RECORD ? STATUS_OK : status);
        keeps_order |= sorts && source_is_deletion(sort->source, &view);
    }
    int64_t *latest_ms = latest_of(sort, record->input);
    *latest_ms = larger(*latest_ms, time_ms);
    time_ms = time_ms < 0 || !sorts ? *latest_ms : time_ms;
    sort->count += 1;
    sort->moved += time_ms < *latest_ms;
    sort->disorder_ms = larger(sort->disorder_ms, *latest_ms - time_ms);
    uint8_t place[SORT_PLACE_SIZE];
    put_u64(place, (uint64_t)time_ms);
    put_u64(place + sizeof(uint64_t), sort->count);
    if (record->record.key.data != NULL && (keeps_order || sort->by_key != NULL)) {
        return add_by_key(sort, record, (struct bytes){place, sizeof place}, keeps_order, error);
    }
    return external_sort_add(sort->records, (struct bytes){place, sizeof place},
                             spooled_record_encode(record, &sort->scratch), error);
}

/* Moves each record behind those of its key that it must not overtake, and sorts it by time. */
static enum status end_by_key(struct time_sort *sort, struct error *error)
{
    AUTO(buffer_finish) struct buffer last_key = {0};
    int64_t least_ms = 0;
    struct bytes value;
    enum status status = STATUS_OK;
    while ((status = external_sort_next(sort->by_key, &value, error)) == STATUS_OK) {
        const uint8_t *head = value.data;
        const struct bytes encoded = {head + SORT_PLACE_SIZE + 1, value.size - SORT_PLACE_SIZE - 1};
        const struct bytes key = spooled_record_decode(encoded, &sort->scratch).record.key;
        if (!bytes_equal(key, (struct bytes){last_key.data, last_key.size})) {
            last_key.size = 0;
            buffer_append(&last_key, key.data, key.size);
            least_ms = 0;
        }
        int64_t time_ms = larger((int64_t)get_u64(head), least_ms);
        least_ms = head[SORT_PLACE_SIZE] == 1 ? time_ms : least_ms;
        uint8_t place[SORT_PLACE_SIZE];
        memcpy(place, head, sizeof place);
        put_u64(place, (uint64_t)time_ms);
        TRY(external_sort_add(sort->records, (struct bytes){place, sizeof place}, encoded, error));
    }
    external_sort_destroy(sort->by_key);
    sort->by_key = NULL;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status time_sort_end(struct time_sort *sort, const char *component, const char *name,
                          int64_t tolerated_ms, struct error *error)
{
    TRY(sort->by_key == NULL ? STATUS_OK : end_by_key(sort, error));
    if (sort->moved > 0) {
        char disorder[DURATION_TEXT_SIZE];
        value_print_duration(sort->disorder_ms, disorder);
        AUTO_FREE char *need =
            sort->source->row.columns.count > 0
                ? memory_format("INTERVAL '%" PRId64 "' SECOND in the WATERMARK of source \"%s\"",
                                (sort->disorder_ms + 999) / 1000, sort->source->name)
                : memory_format("\"grace\": \"%s\" on windows and joins, and the same \"order\" on "
                                "other nodes that depend on time",
                                disorder);
        bool lacks = sort->disorder_ms > tolerated_ms;
        log_info(component,
                 "%s: sorted by time, since %" PRIu64 " of %" PRIu64 " records were out of order "
                 "by up to %s%s%s",
                 name, sort->moved, sort->count, disorder,
                 lacks ? "; a live run on that order would need " : "", lacks ? need : "");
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
