/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Positions: how far a partition is written, and where it goes on. With `exactly_once` the database
 * says so; else the offsets of the sink's group do, which are committed behind the write
 * (at_least_once) or before it (at_most_once).
 */
#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "outlet/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 5000 };

/* What the metadata of an offset say: the position, the mark of the input, whether a record has had
   a time, and who committed it (for `topology lag`). */
#define METADATA "position=%" PRId64 " mark=%" PRId64 "@%" PRId64 "%s instance=%s"

static bool is_exact(const struct writer *writer)
{
    return writer->sink->delivery == CONFIG_EXACTLY_ONCE;
}

static uint32_t hash_number(uint32_t crc, int64_t number)
{
    uint8_t bytes[8]; /* little-endian */
    for (int i = 0; i < 8; i++) {
        bytes[i] = (uint8_t)((uint64_t)number >> (8 * i));
    }
    return hash_crc32c(crc, bytes, sizeof bytes);
}

int64_t position_hash(const struct broker_record *record)
{
    uint32_t crc = 0;
    const struct bytes *const parts[] = {&record->key, &record->value};
    for (int i = 0; i < 2; i++) {
        bool null = parts[i]->data == NULL;
        crc = hash_number(crc, null ? -1 : (int64_t)parts[i]->size);
        crc = null ? crc : hash_crc32c(crc, parts[i]->data, parts[i]->size);
    }
    crc = hash_number(crc, record->timestamp_ms);
    return crc == 0 ? 1 : crc;
}

/* ---- The group ---- */

/* What the group has committed of every partition of the topic. Free it. */
static enum status read_group(struct writer *writer, const char *topic,
                              struct broker_offset **offsets, size_t *count, struct error *error)
{
    struct broker_topic facts;
    enum status status = broker_topic_get(writer->options.broker, topic, &facts, error);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                                                      "topic %s does not exist any more", topic)
                                          : status;
    }
    *count = (size_t)facts.partition_count;
    *offsets = memory_allocate(*count * sizeof **offsets);
    for (size_t p = 0; p < *count; p++) {
        (*offsets)[p] = (struct broker_offset){topic, (int32_t)p, BROKER_NO_OFFSET, ""};
    }
    status = consumer_committed(writer->consumer, *offsets, *count, ANSWER_MS, error);
    if (status != STATUS_OK) {
        free(*offsets);
        *offsets = NULL;
    }
    return status;
}

/* An offset may lie behind markers, at the log's end. Its position is told apart. */
static int64_t told_position(const struct broker_offset *offset)
{
    int64_t position = 0;
    return sscanf(offset->metadata, "position=%" SCNd64, &position) == 1 ? position
                                                                         : offset->offset;
}

/* Only a source that reads its timestamps from a field needs has_time after a restart. */
static const char *time_field(const struct writer *writer, bool has_time)
{
    if (writer->source == NULL || writer->source->timestamp == NULL) {
        return "";
    }
    return has_time ? " timed=1" : " timed=0";
}

/* What nobody need write any more. */
static int64_t passed(const struct input *input)
{
    return input->claimed > input->position.offset ? input->claimed : input->position.offset;
}

int64_t position_shown(const struct input *input)
{
    int64_t position = passed(input);
    int64_t next = input->count == 0 ? input->ended : input_held(input, 0)->record.offset;
    return next > position ? next : position;
}

/* Without an answer it may still arrive, behind a newer one. Where no record may be written twice,
   another membership follows, so that the group refuses it. */
static enum status commit(struct writer *writer, const struct broker_offset *offsets, size_t count,
                          int64_t timeout_ms, struct error *error)
{
    enum status status = consumer_commit(writer->consumer, offsets, count, timeout_ms, error);
    bool once = writer->sink->delivery == CONFIG_AT_MOST_ONCE;
    writer->leaves = writer->leaves || (once && status == STATUS_RETRY);
    return status;
}

enum status positions_publish(struct writer *writer, struct error *error)
{
    struct broker_offset *offsets = memory_allocate((writer->input_count + 1) * sizeof *offsets);
    for (size_t i = 0; i < writer->input_count; i++) {
        const struct input *input = &writer->inputs[i];
        offsets[i] =
            (struct broker_offset){input->topic, input->partition, position_shown(input), ""};
        (void)snprintf(offsets[i].metadata, sizeof offsets[i].metadata, METADATA, passed(input),
                       input->mark, input->mark_ms, time_field(writer, input->has_time),
                       writer->config->instance);
    }
    enum status status = STATUS_OK;
    if (writer->input_count > 0) {
        status = commit(writer, offsets, writer->input_count, ANSWER_MS, error);
    }
    free(offsets);
    return status;
}

void positions_leave(struct writer *writer)
{
    struct error error;
    for (size_t i = 0; i < writer->input_count; i++) {
        writer->inputs[i].claimed = writer->inputs[i].position.offset;
    }
    if (writer->reading && positions_publish(writer, &error) != STATUS_OK) {
        log_debug("outlet", "the group was not told: %s", error.text);
    }
}

/* Commits one position before or behind a write: then it is the truth. A mark follows with the next
   positions_publish. */
static enum status claim(struct writer *writer, const leat_position *position, bool has_time,
                         struct error *error)
{
    struct broker_offset offset = {position->topic, position->partition, position->offset, ""};
    (void)snprintf(offset.metadata, sizeof offset.metadata, METADATA, position->offset, INT64_C(-1),
                   INT64_C(0), time_field(writer, has_time), writer->config->instance);
    return commit(writer, &offset, 1, writer->sink->timeout_ms, error);
}

/* ---- The first position ---- */

static enum status store(struct writer *writer, const leat_position *from, int64_t offset,
                         struct error *error)
{
    leat_batch batch = {.from = *from, .to = *from};
    batch.to.offset = offset;
    batch.to.hash = 0;
    enum status status = is_exact(writer) ? outlet_write(writer->outlet, &batch, error)
                                          : claim(writer, &batch.to, from->offset > 0, error);
    return status == STATUS_ABORT && is_exact(writer) ? STATUS_OK : status; /* another did it */
}

static enum status gone(const struct writer *writer, const char *topic, struct error *error)
{
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "sink \"%s\": the database has no position of topic %s, but records of it were "
        "written before. If the tables hold what they held, run --continue-from "
        "offsets; if they are empty, run --continue-from empty",
        writer->sink->name, topic);
}

/* Where a partition begins that was never written. */
static enum status first_offset(const struct writer *writer, const char *topic, int32_t partition,
                                bool later, int64_t *offset, struct error *error)
{
    enum config_start start =
        writer->source == NULL || later ? CONFIG_START_EARLIEST : writer->source->start;
    int64_t end = 0;
    if (start == CONFIG_START_STOP) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "sink \"%s\": topic %s has no position and \"start\" of source \"%s\" is "
                         "\"stop\"; say \"earliest\" or \"latest\" once",
                         writer->sink->name, topic, writer->source->name);
    }
    enum status status =
        broker_log_range(writer->options.broker, topic, partition, offset, &end, error);
    *offset = start == CONFIG_START_LATEST ? end : *offset;
    return status;
}

/* Of a partition that has a position in the group or in the database, or offset -1. */
static enum status ask(struct writer *writer, leat_position *position, struct error *error)
{
    if (is_exact(writer)) {
        return outlet_position(writer->outlet, position, error);
    }
    struct broker_offset offset = {position->topic, position->partition, BROKER_NO_OFFSET, ""};
    enum status status = consumer_committed(writer->consumer, &offset, 1, ANSWER_MS, error);
    position->offset = offset.offset == BROKER_NO_OFFSET ? -1 : told_position(&offset);
    position->hash = 0;
    return status;
}

/* Whether a position of the topic was there, or was made. One that is missing later was lost since.
 */
static bool *settled(const struct writer *writer, const char *topic)
{
    const struct graph_outlet *outlet = writer->options.outlet;
    uint32_t i = 0;
    while (i < outlet->topic_count &&
           strcmp(writer->options.graph->topics[outlet->topic + i].name, topic) != 0) {
        i++;
    }
    ensure(i < outlet->topic_count);
    return &writer->settled[i];
}

/* Stores a first position for each partition of the topic, that of partition 0 last: it says that
   the others are there, and who finds it alone knows that a partition was added later. `offsets`
   are those of the group; it is told of partition 0 only when that one is stored. */
static enum status begin_topic(struct writer *writer, const char *topic,
                               const struct broker_offset *offsets, size_t count,
                               struct error *error)
{
    ensure(offsets != NULL);
    enum status status = STATUS_OK;
    ensure(offsets != NULL && count > 0);
    bool known = offsets[0].offset != BROKER_NO_OFFSET;
    enum writer_go_on go_on = *settled(writer, topic) ? WRITER_STOP : writer->options.go_on;
    if (is_exact(writer) && known && go_on == WRITER_STOP) {
        status = gone(writer, topic, error);
    }
    for (size_t p = count; p-- > 0 && status == STATUS_OK;) {
        leat_position from = {.topic = topic, .partition = (int32_t)p, .offset = -1};
        int64_t offset = told_position(&offsets[p]);
        bool kept = offsets[p].offset != BROKER_NO_OFFSET &&
                    (!is_exact(writer) || (known && go_on == WRITER_FROM_OFFSETS));
        if (!kept) {
            bool later = known && go_on != WRITER_FROM_START;
            status = first_offset(writer, topic, (int32_t)p, later, &offset, error);
        }
        if (status == STATUS_OK && (is_exact(writer) || !kept)) {
            status = store(writer, &from, offset, error);
        }
    }
    return status;
}

/* The database takes a first position only where none is; the group takes any. So with the group's,
   whoever has partition 0 does it for all. */
static bool may_begin(const struct writer *writer, const char *topic)
{
    for (size_t i = 0; i < writer->input_count && !is_exact(writer); i++) {
        const struct input *input = &writer->inputs[i];
        if (input->partition == 0 && strcmp(input->topic, topic) == 0) {
            return true;
        }
    }
    return is_exact(writer);
}

/* Partition 0 has a position. This one was added later, unless both got theirs a moment ago. */
static enum status begin_added(struct writer *writer, leat_position *added, struct error *error)
{
    int64_t offset = 0;
    enum status status = ask(writer, added, error);
    if (status != STATUS_OK || added->offset >= 0) {
        return status;
    }
    status = first_offset(writer, added->topic, added->partition, true, &offset, error);
    return status == STATUS_OK ? store(writer, added, offset, error) : status;
}

static enum status find_position(struct writer *writer, leat_position *position,
                                 struct error *error)
{
    enum status status = ask(writer, position, error);
    if (status != STATUS_OK || position->offset >= 0) {
        return status;
    }
    /* The group first: whoever told it of partition 0 had stored that position before. */
    struct broker_offset *offsets = NULL;
    size_t count = 0;
    leat_position zero = {.topic = position->topic};
    status = read_group(writer, position->topic, &offsets, &count, error);
    status = status == STATUS_OK ? ask(writer, &zero, error) : status;
    if (status == STATUS_OK && zero.offset < 0) {
        status = may_begin(writer, position->topic)
                     ? begin_topic(writer, position->topic, offsets, count, error)
                     : STATUS_OK;
    } else if (status == STATUS_OK) {
        status = begin_added(writer, position, error);
    }
    free(offsets);
    status = status == STATUS_OK ? ask(writer, position, error) : status;
    return status == STATUS_OK && position->offset < 0
               ? error_set(error, STATUS_RETRY, ERROR_OTHER,
                           "sink \"%s\": the first position of topic %s is not there yet",
                           writer->sink->name, position->topic)
               : status;
}

/* ---- Where an input goes on ---- */

static enum status take_lost(struct writer *writer, struct input *input, int64_t start, int64_t end,
                             struct error *error)
{
    const struct config_source *source = writer->source;
    int64_t offset = input->position.offset;
    if (source == NULL || source->on_offset_lost == CONFIG_LOST_STOP) {
        char remedy[400];
        if (source == NULL) { /* the topic is that of this sink alone */
            (void)snprintf(remedy, sizeof remedy,
                           "say in the database: UPDATE leat_position SET next_offset = %" PRId64
                           ", last_hash = 0 WHERE topic = '%s' AND topic_partition = %" PRId32,
                           start, input->topic, input->partition);
        } else {
            (void)snprintf(remedy, sizeof remedy,
                           "set \"on_offset_lost\" of source \"%s\" to \"earliest\" or \"latest\"",
                           source->name);
        }
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "sink \"%s\": topic %s partition %" PRId32 ": the next offset %" PRId64
                         " is not in the log (%" PRId64 " to %" PRId64
                         "): records were deleted before they were written. To go on without them "
                         "%s",
                         writer->sink->name, input->topic, input->partition, offset, start, end,
                         remedy);
    }
    bool earliest = source->on_offset_lost == CONFIG_LOST_EARLIEST;
    log_warn("outlet",
             "offset %" PRId64 " of topic %s partition %" PRId32 " is lost, going on at %s sink=%s",
             offset, input->topic, input->partition, earliest ? "the start" : "the end",
             writer->sink->name);
    enum status status = store(writer, &input->position, earliest ? start : end, error);
    return status == STATUS_OK ? ask(writer, &input->position, error) : status;
}

/* The log begins behind the position. Nothing is lost if a writer has seen that no record lay
   between, only markers and what was aborted. */
static enum status pass_markers(struct writer *writer, struct input *input, int64_t start,
                                struct error *error)
{
    struct broker_offset told = {input->topic, input->partition, BROKER_NO_OFFSET, ""};
    enum status status = consumer_committed(writer->consumer, &told, 1, ANSWER_MS, error);
    if (status != STATUS_OK || told.offset < start ||
        told_position(&told) > input->position.offset) {
        return status;
    }
    status = store(writer, &input->position, start, error);
    return status == STATUS_OK ? ask(writer, &input->position, error) : status;
}

/* From one record before the position on, so that it can be compared. */
static enum status place_input(struct writer *writer, struct input *input,
                               struct consumer_assignment *assignment, struct error *error)
{
    int64_t start = 0;
    int64_t end = 0;
    input->position = (leat_position){.topic = input->topic, .partition = input->partition};
    enum status status = find_position(writer, &input->position, error);
    if (status == STATUS_OK) {
        status = broker_log_range(writer->options.broker, input->topic, input->partition, &start,
                                  &end, error);
    }
    if (status == STATUS_OK && input->position.offset < start) {
        status = pass_markers(writer, input, start, error);
    }
    if (status == STATUS_OK && (input->position.offset < start || input->position.offset > end)) {
        status = take_lost(writer, input, start, end, error);
    }
    *settled(writer, input->topic) = *settled(writer, input->topic) || status == STATUS_OK;
    int64_t offset = input->position.offset;
    input->unproved = input->position.hash != 0 && offset > start;
    /* Unless the group knows better (take_told), any earlier record counts as having had a time. */
    input->has_time = input->unproved || (offset > start && !is_exact(writer));
    input->claimed = offset;
    input->before = SIZE_MAX;
    input->ended = -1;
    input->asked_us = clock_monotonic_us(writer->options.clock);
    recorder_heartbeat(writer->options.recorder, input->asked_us);
    *assignment = (struct consumer_assignment){
        .topic = input->topic,
        .partition = input->partition,
        .slot = (uint32_t)(input - writer->inputs),
        .offset = offset - (input->unproved ? 1 : 0),
    };
    return status;
}

/* What the group has committed of each input; free it. */
static enum status read_inputs(struct writer *writer, struct broker_offset **offsets,
                               struct error *error)
{
    ensure(writer->input_count > 0);
    *offsets = memory_allocate(writer->input_count * sizeof **offsets);
    for (size_t i = 0; i < writer->input_count; i++) {
        (*offsets)[i] = (struct broker_offset){writer->inputs[i].topic, writer->inputs[i].partition,
                                               BROKER_NO_OFFSET, ""};
    }
    return consumer_committed(writer->consumer, *offsets, writer->input_count, ANSWER_MS, error);
}

void positions_guess(struct writer *writer)
{
    struct broker_offset *offsets = NULL;
    struct error ignored;
    enum status status = read_inputs(writer, &offsets, &ignored);
    for (size_t i = 0; i < writer->input_count && status == STATUS_OK; i++) {
        atomic_store(&writer->inputs[i].place->committed, offsets[i].offset);
    }
    free(offsets);
}

/* The mark goes on, unless the database went back behind it: then it gets again what was written
   since. */
static void take_told(const struct writer *writer, struct input *input,
                      const struct broker_offset *told)
{
    int64_t back = told_position(told) - input->position.offset;
    if (told->offset != BROKER_NO_OFFSET && back > 0) {
        log_warn("outlet",
                 "the database went back: %" PRId64 " records of topic %s partition %" PRId32
                 " are written again sink=%s",
                 back, input->topic, input->partition, writer->sink->name);
    }
    const char *timed = strstr(told->metadata, " timed=");
    if (timed != NULL && back == 0) {
        input->has_time = timed[strlen(" timed=")] == '1';
    }
    if (sscanf(told->metadata, "position=%*d mark=%" SCNd64 "@%" SCNd64, &input->mark,
               &input->mark_ms) != 2 ||
        input->mark > input->position.offset) {
        input->mark = -1;
    }
}

static enum status ask_group(struct writer *writer, struct error *error)
{
    struct broker_offset *offsets = NULL;
    enum status status = read_inputs(writer, &offsets, error);
    for (size_t i = 0; i < writer->input_count && status == STATUS_OK; i++) {
        take_told(writer, &writer->inputs[i], &offsets[i]);
        input_resume(writer, &writer->inputs[i]);
    }
    free(offsets);
    return status;
}

enum status positions_find(struct writer *writer, struct error *error)
{
    ensure(writer->owned && !writer->reading);
    struct consumer_assignment *all = memory_allocate((writer->input_count + 1) * sizeof *all);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < writer->input_count && status == STATUS_OK; i++) {
        status = place_input(writer, &writer->inputs[i], &all[i], error);
    }
    if (status == STATUS_OK && writer->input_count > 0) {
        status = ask_group(writer, error);
    }
    if (status == STATUS_OK) {
        status = consumer_assign(writer->consumer, all, writer->input_count, error);
    }
    free(all);
    writer->reading = status == STATUS_OK;
    writer->uncommitted = writer->reading;
    return status;
}

/* ---- While it writes ---- */

enum status positions_check(struct writer *writer, struct input *input, struct error *error)
{
    ensure(is_exact(writer));
    leat_position found = input->position;
    enum status status = ask(writer, &found, error);
    if (status != STATUS_OK) {
        return status;
    }
    input->asked_us = clock_monotonic_us(writer->options.clock);
    size_t passed = 0;
    while (passed < input->count && input_held(input, passed)->record.offset < found.offset) {
        passed++;
    }
    bool same = found.offset == input->position.offset && found.hash == input->position.hash;
    bool further = passed > 0 && passed < input->count && found.offset > input->position.offset;
    if (!same && !further) {
        return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                         "the position of topic %s partition %" PRId32 " was moved", input->topic,
                         input->partition);
    }
    if (further) {
        input_drop(writer, input, passed);
        input->position = found;
    }
    return STATUS_OK;
}

enum status positions_probe(struct writer *writer, const struct input *input, struct error *error)
{
    if (writer->sink->delivery != CONFIG_AT_MOST_ONCE ||
        writer->options.plugin->outlet.position == NULL) {
        return STATUS_OK;
    }
    /* The first call finds a connection that the server has closed, and the second one connects.
       Other errors are left to the write, which needs no position. */
    leat_position unused = input->position;
    for (int tries = 0; tries < 2; tries++) {
        if (outlet_position(writer->outlet, &unused, error) != STATUS_RETRY) {
            return STATUS_OK;
        }
    }
    return STATUS_RETRY;
}

enum status positions_move(struct writer *writer, struct input *input, leat_batch *batch,
                           struct error *error)
{
    if (is_exact(writer)) {
        return outlet_write(writer->outlet, batch, error);
    }
    const leat_position to = batch->to;
    bool behind = writer->sink->delivery == CONFIG_AT_LEAST_ONCE;
    enum status status = STATUS_OK;
    if (!behind && to.offset > input->claimed) {
        status = claim(writer, &to, input->has_time, error);
        if (status != STATUS_OK) {
            return status == STATUS_ABORT || status == STATUS_RETRY ? STATUS_ABORT : status;
        }
        input->claimed = to.offset;
    }
    batch->from.offset = batch->to.offset = LEAT_NOT_KEPT;
    if (batch->count > 0) {
        status = outlet_write(writer->outlet, batch, error);
    }
    batch->to = to;
    if (!behind && status == STATUS_FATAL && batch->bad >= batch->count) {
        input->position.offset = to.offset; /* any may be written, so none is given back */
    }
    bool all = batch->written == 0 ||
               batch->written >= batch->count; /* else positions_publish tells how far it came */
    return status == STATUS_OK && behind && all ? claim(writer, &to, input->has_time, error)
                                                : status;
}

/* ---- The end ---- */

static enum status read_ends(struct writer *writer, struct error *error)
{
    const struct graph *graph = writer->options.graph;
    const struct graph_outlet *outlet = writer->options.outlet;
    enum status status = STATUS_OK;
    ensure(writer->ends == NULL && writer->end_count == 0);
    for (uint32_t t = 0; t < outlet->topic_count && status == STATUS_OK; t++) {
        const char *topic = graph->topics[outlet->topic + t].name;
        struct broker_topic facts = {0};
        status = broker_topic_get(writer->options.broker, topic, &facts, error);
        writer->ends =
            memory_resize(writer->ends, (writer->end_count + (size_t)facts.partition_count + 1) *
                                            sizeof *writer->ends);
        for (int32_t p = 0; p < facts.partition_count && status == STATUS_OK; p++) {
            int64_t start = 0;
            struct broker_offset *end = &writer->ends[writer->end_count++];
            *end = (struct broker_offset){.topic = topic, .partition = p};
            status =
                broker_log_range(writer->options.broker, topic, p, &start, &end->offset, error);
        }
    }
    if (status != STATUS_OK) {
        free(writer->ends);
        writer->ends = NULL;
        writer->end_count = 0;
    }
    return status;
}

bool positions_pending(const struct writer *writer)
{
    for (size_t i = 0; i < writer->input_count; i++) {
        const struct input *input = &writer->inputs[i];
        if (input->unproved) {
            return true;
        }
        for (size_t e = 0; e < writer->end_count && input->count > 0; e++) {
            const struct broker_offset *end = &writer->ends[e];
            if (end->partition == input->partition && strcmp(end->topic, input->topic) == 0 &&
                input_held(input, 0)->record.offset < end->offset) {
                return true;
            }
        }
    }
    return false;
}

/* The database decides. Where only markers follow, the group tells that no record does. */
enum status positions_ended(struct writer *writer, bool *ended, struct error *error)
{
    enum status status = writer->ends == NULL ? read_ends(writer, error) : STATUS_OK;
    *ended = false;
    if (status != STATUS_OK || writer->end_count == 0 || positions_pending(writer)) {
        return status;
    }
    struct broker_offset *offsets = memory_copy(writer->ends, writer->end_count * sizeof *offsets);
    status = consumer_committed(writer->consumer, offsets, writer->end_count, ANSWER_MS, error);
    *ended = status == STATUS_OK;
    for (size_t i = 0; i < writer->end_count && *ended; i++) {
        leat_position position = {.topic = offsets[i].topic, .partition = offsets[i].partition};
        status = ask(writer, &position, error);
        int64_t end = writer->ends[i].offset;
        *ended = status == STATUS_OK &&
                 (position.offset >= end ||
                  (offsets[i].offset >= end && position.offset >= told_position(&offsets[i])));
    }
    free(offsets);
    return status;
}
