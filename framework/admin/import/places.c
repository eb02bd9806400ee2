/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/import/places.h"

#include "broker/log_check.h"
#include "outlet/progress.h"
#include "record/topic_name.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- The last record of one partition ---- */

struct search {
    struct broker_position last; /* This is where the record was read. */
    struct fingerprint fingerprint;
    int64_t position_hash; /* Unless it is 0, it is compared in place of the fingerprint. */

    enum place_kind kind; /* This and the next are the results of check_record. */
    int64_t next_offset;
    int64_t found[2]; /* These and the next are the results of search_record. */
    size_t found_count;
};

static bool knows_record(const struct search *search)
{
    return search->position_hash != 0 || search->fingerprint.kind == FINGERPRINT_RECORD ||
           search->fingerprint.kind == FINGERPRINT_CRC;
}

static bool matches(const struct search *search, const struct broker_record *record)
{
    return search->position_hash != 0 ? position_hash(record) == search->position_hash
                                      : fingerprint_matches(search->fingerprint, record);
}

static enum status compare_record(void *self, const struct broker_record *record,
                                  struct error *error)
{
    (void)error;
    struct search *search = self;
    if (record->offset > search->last.offset) {
        search->next_offset = record->offset;
        return STATUS_NOT_FOUND;
    }
    search->kind = matches(search, record) ? PLACE_PROVED : PLACE_LOST;
    return STATUS_OK;
}

/* Compares the record at the old offset, and finds the offset of the next one. */
static enum status check_record(const struct import *import, struct search *search,
                                struct error *error)
{
    const struct log_visitor visitor = {"comparing", compare_record, search, .is_passive = true};
    search->kind = PLACE_DOUBTFUL;
    search->next_offset = search->last.offset + 1;
    return knows_record(search)
               ? admin_read_log(&import->admin, import->reader, search->last, visitor, error)
               : STATUS_OK;
}

static enum status collect_match(void *self, const struct broker_record *record,
                                 struct error *error)
{
    (void)error;
    struct search *search = self;
    if (matches(search, record)) {
        ensure(search->found_count < 2);
        search->found[search->found_count++] = record->offset;
    }
    return search->found_count < 2 ? STATUS_OK : STATUS_NOT_FOUND;
}

/* An empty `why` gets a clause unless the partition has the record exactly once. */
static enum status search_record(const struct import *import, struct search *search,
                                 struct buffer *why, struct error *error)
{
    const struct broker_position all = {search->last.topic, search->last.partition, 0};
    const struct log_visitor visitor = {"searching", collect_match, search, .is_passive = true};
    TRY(knows_record(search) ? admin_read_log(&import->admin, import->reader, all, visitor, error)
                             : STATUS_OK);
    if (search->found_count == 1 || why->size > 0) {
        return STATUS_OK;
    }
    buffer_format(why, "the last record that was read of partition %" PRId32 " is ", all.partition);
    if (search->found_count > 1) {
        buffer_format(why, "there more than once, at offsets %" PRId64 " and %" PRId64,
                      search->found[0], search->found[1]);
    } else {
        buffer_append_text(why,
                           knows_record(search) ? "at no offset there, or not yet" : "not known");
    }
    return STATUS_OK;
}

/* In another log, a match at the old offset proves nothing if the partition has a second one. */
static enum status require_one_match(const struct import *import, struct search *search,
                                     struct error *error)
{
    AUTO(buffer_finish) struct buffer unused = {0};
    TRY(search->kind == PLACE_PROVED ? search_record(import, search, &unused, error) : STATUS_OK);
    search->kind = search->found_count > 1 ? PLACE_DOUBTFUL : search->kind;
    return STATUS_OK;
}

static bool may_search(const struct import *import)
{
    return import->options.sources == NULL && import->options.given_count == 0;
}

/* ---- Positions in a database ---- */

static struct search search_of_position(const leat_position *position)
{
    return (struct search){{position->topic, position->partition, position->offset - 1},
                           .position_hash = position->hash};
}

enum status places_check_position(const struct import *import, const leat_position *position,
                                  enum place_kind *kind, struct error *error)
{
    const struct broker_partition partition = {position->topic, position->partition};
    struct search search = search_of_position(position);
    int64_t end = 0;
    TRY_PATIENTLY(&import->admin,
                  broker_log_ends(import->admin.broker, &partition, 1, &end, error));
    TRY(check_record(import, &search, error));
    TRY(import->same_broker ? STATUS_OK : require_one_match(import, &search, error));
    *kind = position->offset > end ? PLACE_LOST : search.kind;
    return STATUS_OK;
}

enum status places_search_position(const struct import *import, leat_position *position,
                                   struct buffer *why, struct error *error)
{
    struct search search = search_of_position(position);
    AUTO(buffer_finish) struct buffer clause = {0};
    TRY(may_search(import) ? search_record(import, &search, &clause, error) : STATUS_OK);
    if (search.found_count == 1) {
        position->offset = search.found[0] + 1;
    } else {
        buffer_format(why, "does not continue what its database holds, and %s",
                      may_search(import) ? buffer_text(&clause)
                                         : "nothing is searched with --sources");
    }
    return STATUS_OK;
}

/* ---- Exported offsets ---- */

/* The comparison of one topic with an exported one. */
struct comparison {
    const struct import *import;
    const char *topic;
    const struct exported_input *exported;
    struct places *places;
    int32_t count;         /* Both topics have so many partitions. */
    bool is_beyond_search; /* A partition is missing, or retention has passed the offset. */
};

static enum status ask_ranges(const struct admin *admin, const char *topic, struct places *places,
                              struct error *error)
{
    TRY(admin_count_partitions(admin, topic, &places->count, error));
    size_t count = (size_t)places->count;
    AUTO_FREE struct broker_partition *partitions =
        memory_allocate((count + 1) * sizeof *partitions);
    AUTO_FREE int64_t *starts = memory_allocate((2 * count + 1) * sizeof *starts);
    int64_t *ends = starts + count;
    places->items = memory_allocate((count + 1) * sizeof *places->items);
    for (int32_t p = 0; p < places->count; p++) {
        partitions[p] = (struct broker_partition){topic, p};
    }
    TRY_PATIENTLY(admin, broker_log_ranges(admin->broker, partitions, count, starts, ends, error));
    for (size_t p = 0; p < count; p++) {
        places->items[p] = (struct partition_place){PLACE_AT_START, starts[p], starts[p], ends[p]};
    }
    return STATUS_OK;
}

/* Only the first reason is kept. */
__attribute__((format(printf, 2, 3))) static void note_reason(struct places *places,
                                                              const char *format, ...)
{
    char text[256];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    buffer_append_text(&places->why, places->why.size == 0 ? text : "");
}

/* Returns whether the partition has its exported offset, and else marks it as lost. */
static bool check_range(const struct comparison *comparison, int32_t partition)
{
    struct partition_place *place = &comparison->places->items[partition];
    int64_t offset = comparison->exported->offsets[partition].offset;
    if (offset >= place->start && offset <= place->end) {
        return true;
    }
    place->kind = PLACE_LOST;
    note_reason(comparison->places,
                "lacks the exported offset %" PRId64 " of partition %" PRId32
                ", which reaches from %" PRId64 " to %" PRId64,
                offset, partition, place->start, place->end);
    return false;
}

/* An embedded broker has no id, so one that is read as another cluster counts as the same. */
static bool is_same_log(const struct comparison *comparison)
{
    const struct exported_input *exported = comparison->exported;
    uint32_t noted = 0;
    for (int32_t p = 0; p < exported->partition_count && noted == 0; p++) {
        noted = exported->offsets[p].note.identity.cluster;
    }
    if (strcmp(leat_topic_bare(comparison->topic), leat_topic_bare(exported->topic)) != 0) {
        return false;
    }
    if (strchr(comparison->topic, '/') == NULL && strchr(exported->topic, '/') == NULL) {
        return comparison->import->same_broker;
    }
    return noted ==
           broker_log_identity(comparison->import->admin.broker, comparison->topic).cluster;
}

static enum status compare_same_log(struct comparison *comparison, struct error *error)
{
    const struct admin *admin = &comparison->import->admin;
    struct places *places = comparison->places;
    AUTO_FREE struct log_probe *probes =
        memory_allocate((size_t)(comparison->count + 1) * sizeof *probes);
    size_t count = 0;
    for (int32_t p = 0; p < comparison->count; p++) {
        const struct exported_offset *old = &comparison->exported->offsets[p];
        struct partition_place *place = &places->items[p];
        comparison->is_beyond_search |= old->offset >= 0 && old->offset < place->start;
        if (old->offset >= 0 && check_range(comparison, p)) {
            *place = (struct partition_place){PLACE_PROVED, old->offset, place->start, place->end,
                                              old->note};
            probes[count++] = (struct log_probe){comparison->topic, p, old->offset, &place->note,
                                                 .awaited = true};
        }
    }
    struct log_check *check = log_check_create(admin->broker, admin->clock, ADMIN_PATIENCE_MS);
    log_check_compare(check, probes, count);
    log_check_destroy(check);
    for (const struct log_probe *probe = probes; probe < probes + count; probe++) {
        if (probe->verdict == LOG_CHANGED) {
            places->items[probe->partition].kind = PLACE_LOST;
            note_reason(places,
                        "has other records than the exported job has read: partition %" PRId32
                        " %s",
                        probe->partition, probe->proof);
        } else if (probe->note->overdue) {
            return error_set(error, STATUS_FATAL, ERROR_TIMED_OUT,
                             "topic %s partition %" PRId32
                             " cannot be compared with the export now; try again",
                             probe->topic, probe->partition);
        }
    }
    return STATUS_OK;
}

static struct search search_of(const struct comparison *comparison, int32_t partition)
{
    const struct exported_offset *exported = &comparison->exported->offsets[partition];
    const struct fingerprint last = exported->note.last;
    return (struct search){
        {comparison->topic, partition, last.offset}, last, exported->record_hash};
}

/* The job's own commit shows the place in a copy of a whole broker. A mirror's tool that copies
   offsets translates them, so it gives the same one only where that is right. */
static bool is_committed_here(const struct comparison *comparison, int32_t partition)
{
    const struct exported_offset *exported = &comparison->exported->offsets[partition];
    for (size_t i = 0; i < comparison->import->present_count; i++) {
        const struct broker_group_offset *present = &comparison->import->present[i];
        if (present->partition == partition && strcmp(present->topic, comparison->topic) == 0) {
            return present->offset == exported->offset && *exported->metadata != 0 &&
                   strcmp(present->metadata, exported->metadata) == 0;
        }
    }
    return false;
}

/* A mirror lacks the transaction markers that the exported offset has passed, so its next record
   may lie before that offset. */
static enum status compare_other_log(const struct comparison *comparison, int32_t partition,
                                     struct error *error)
{
    struct partition_place *place = &comparison->places->items[partition];
    struct search search = search_of(comparison, partition);
    int64_t offset = comparison->exported->offsets[partition].offset;
    if (offset < 0 || offset == place->start) {
        return STATUS_OK;
    }
    TRY(check_record(comparison->import, &search, error));
    TRY(is_committed_here(comparison, partition)
            ? STATUS_OK
            : require_one_match(comparison->import, &search, error));
    place->kind = search.kind;
    place->offset = smaller(offset, search.next_offset);
    if (search.kind != PLACE_PROVED && check_range(comparison, partition)) {
        note_reason(comparison->places,
                    "%s the exported job has read before offset %" PRId64 " of partition %" PRId32,
                    search.kind == PLACE_LOST ? "has other records than"
                    : search.found_count > 1  ? "has several records like the one that"
                                              : "lacks the record that",
                    offset, partition);
    }
    return STATUS_OK;
}

/* The topic is no exact copy, so a further partition with records may have copies of those that
   were read. */
static enum status search_all(const struct comparison *comparison, struct error *error)
{
    struct places *places = comparison->places;
    AUTO(buffer_finish) struct buffer why = {0};
    for (int32_t p = 0; p < places->count; p++) {
        struct partition_place *place = &places->items[p];
        if (p < comparison->count && comparison->exported->offsets[p].offset > 0) {
            struct search search = search_of(comparison, p);
            TRY(search_record(comparison->import, &search, &why, error));
            *place = (struct partition_place){search.found_count == 1 ? PLACE_PROVED : PLACE_LOST,
                                              search.found[0] + 1, place->start, place->end};
        } else if (place->kind == PLACE_LOST || (p >= comparison->count && place->end > 0)) {
            place->kind = PLACE_LOST;
            if (why.size == 0) {
                buffer_format(&why,
                              "the job has read no record of partition %" PRId32
                              " that could prove a place",
                              p);
            }
        }
    }
    if (why.size == 0) {
        places->why.size = 0;
    } else {
        buffer_format(&places->why, ", and %s", buffer_text(&why));
    }
    return STATUS_OK;
}

enum status places_find(struct places *places, const struct import *import, const char *topic,
                        const struct exported_input *exported, struct error *error)
{
    ensure(places->items == NULL && places->why.size == 0);
    TRY(ask_ranges(&import->admin, topic, places, error));
    if (exported == NULL) {
        return STATUS_OK;
    }
    struct comparison comparison = {import, topic, exported, places,
                                    (int32_t)smaller(places->count, exported->partition_count)};
    bool is_same = is_same_log(&comparison);
    TRY(is_same ? compare_same_log(&comparison, error) : STATUS_OK);
    for (int32_t p = 0; p < exported->partition_count; p++) {
        if (p < comparison.count) {
            TRY(is_same ? STATUS_OK : compare_other_log(&comparison, p, error));
            places->is_other |= places->items[p].kind == PLACE_LOST;
        } else if (exported->offsets[p].offset > 0) {
            note_reason(places, "has no partition %" PRId32, p);
            places->is_other = comparison.is_beyond_search = true;
        }
    }
    return places->why.size > 0 && may_search(import) && !comparison.is_beyond_search
               ? search_all(&comparison, error)
               : STATUS_OK;
}

void places_finish(struct places *places)
{
    free(places->items);
    buffer_finish(&places->why);
}

int64_t places_given(const struct import *import, const char *topic, int32_t partition)
{
    for (size_t i = 0; i < import->options.given_count; i++) {
        const struct broker_position *given = &import->options.given[i];
        if (given->partition == partition && strcmp(given->topic, topic) == 0) {
            return given->offset;
        }
    }
    return BROKER_NO_OFFSET;
}
