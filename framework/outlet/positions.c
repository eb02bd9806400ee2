/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/positions.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "outlet/past_topics.h"
#include "policy/continuation.h"
#include "policy/start.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What this writer has seen of one topic. */
struct seen {
    /* A position was found or stored. --continue-from does not apply to one that goes missing
       afterwards. */
    bool settled;
    int32_t lowest; /* If `settled`, the lowest partition that is known to have had a position. */
};

struct positions {
    const struct sink *sink;
    bool doubt;
    bool unanswered;    /* Some commit has got no answer. */
    struct seen seen[]; /* by topic of the sink */
};

struct positions *positions_create(const struct sink *sink)
{
    struct positions *positions = memory_allocate(
        sizeof *positions + sink->options.outlet->topic_count * sizeof(struct seen));
    positions->sink = sink;
    return positions;
}

/* ---- The group's offsets ---- */

enum status positions_commit(struct positions *positions, const struct progress *items,
                             size_t count, int64_t timeout_ms, struct error *error)
{
    const struct sink *sink = positions->sink;
    /* W10: the commit without an answer could arrive after this one, and undo it. */
    if (positions->doubt && sink_has_intents(sink)) {
        return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                         "an earlier commit has got no answer");
    }
    bool dated = sink->source != NULL && sink->source->timestamp != NULL;
    struct broker_offset *offsets = memory_allocate(count * sizeof *offsets);
    for (size_t i = 0; i < count; i++) {
        struct progress item = items[i];
        item.has_time = dated ? item.has_time != 0 : -1;
        progress_write(&item, sink->options.graph->config->instance, &offsets[i]);
    }
    enum status status = consumer_commit(sink->consumer, offsets, count, timeout_ms, error);
    free(offsets);
    positions->unanswered |= status == STATUS_RETRY;
    bool rejoins = sink->config->delivery == CONFIG_AT_MOST_ONCE || sink_has_intents(sink);
    positions->doubt |= rejoins && status == STATUS_RETRY;
    return status;
}

enum status positions_commit_one(struct positions *positions, const leat_position *position,
                                 bool has_time, struct log_note note, struct error *error)
{
    const struct progress item = {position->topic,  position->partition, position->offset,
                                  position->offset, .mark = -1,          .has_time = has_time,
                                  .note = note};
    return positions_commit(positions, &item, 1, positions->sink->config->timeout_ms, error);
}

bool positions_may_go_back(const struct positions *positions)
{
    return positions->unanswered;
}

bool positions_take_doubt(struct positions *positions)
{
    bool doubt = positions->doubt;
    positions->doubt = false;
    return doubt;
}

enum status positions_fetch(const struct sink *sink, struct progress *items, size_t count,
                            struct error *error)
{
    struct broker_offset *offsets = memory_allocate(count * sizeof *offsets);
    for (size_t i = 0; i < count; i++) {
        offsets[i] =
            (struct broker_offset){items[i].topic, items[i].partition, BROKER_NO_OFFSET, ""};
    }
    enum status status =
        consumer_committed(sink->consumer, offsets, count, POSITIONS_TIMEOUT_MS, error);
    for (size_t i = 0; i < count; i++) {
        progress_read(&items[i], &offsets[i]);
    }
    free(offsets);
    return status;
}

/* ---- One position ---- */

enum status positions_get(struct positions *positions, leat_position *position, struct error *error)
{
    if (sink_is_transactional(positions->sink)) {
        return outlet_position(positions->sink->outlet, position, error);
    }
    struct progress found = {position->topic, position->partition};
    enum status status = positions_fetch(positions->sink, &found, 1, error);
    position->offset = found.offset == BROKER_NO_OFFSET ? -1 : found.position;
    position->hash = 0;
    return status;
}

/* Moves a position without records. If another writer was faster, its position stands. */
static enum status store(struct positions *positions, const leat_position *from, int64_t offset,
                         struct error *error)
{
    leat_batch batch = {.from = *from, .to = {from->topic, from->partition, .offset = offset}};
    if (!sink_is_transactional(positions->sink)) {
        return positions_commit_one(positions, &batch.to, from->offset > 0, (struct log_note){0},
                                    error);
    }
    enum status status = outlet_write(positions->sink->outlet, &batch, error);
    return status == STATUS_ABORT ? STATUS_OK : status;
}

/* W13: V stays. An open intent stays if the position is still below its end, and the log, which
   ends at `end`, still reaches it. Else a new V must let the records win over what is stored. */
static enum status store_with_intent(struct positions *positions, const leat_position *from,
                                     int64_t offset, int64_t end, struct error *error)
{
    struct progress group = {from->topic, from->partition};
    TRY(positions_fetch(positions->sink, &group, 1, error));
    bool stays = offset < group.intent && group.intent <= end;
    const struct progress moved = {from->topic,
                                   from->partition,
                                   offset,
                                   offset,
                                   .mark = -1,
                                   .has_time = from->offset > 0,
                                   .version = group.version,
                                   .intent = stays ? group.intent : 0,
                                   .revision = group.revision};
    return positions_commit(positions, &moved, 1, positions->sink->config->timeout_ms, error);
}

static enum status move(struct positions *positions, leat_position *position, int64_t offset,
                        int64_t end, struct error *error)
{
    TRY(sink_has_intents(positions->sink)
            ? store_with_intent(positions, position, offset, end, error)
            : store(positions, position, offset, error));
    return positions_get(positions, position, error);
}

/* ---- The first position ---- */

static struct seen *seen_of(struct positions *positions, const char *topic)
{
    const struct writer_options *options = &positions->sink->options;
    uint32_t i = 0;
    while (strcmp(options->graph->topics[options->outlet->topic + i].name, topic) != 0) {
        i++;
        ensure(i < options->outlet->topic_count);
    }
    return &positions->seen[i];
}

/* A partition that was added later is read from its start, whatever `start` says. */
static enum status store_first(struct positions *positions, const leat_position *none, bool added,
                               struct error *error)
{
    const struct sink *sink = positions->sink;
    const struct partition_reader reader = {none->topic, none->partition,
                                            added ? NULL : sink->source, sink->config->name};
    int64_t first = 0, end = 0, offset = 0;
    TRY(broker_log_range(sink->options.broker, none->topic, none->partition, &first, &end, error));
    TRY(start_in_range(&reader, first, end, &offset, error));
    TRY(store(positions, none, offset, error));
    /* A new instance cannot tell a new sink from a lost position, so this is no warning. */
    if (!added && sink->source != NULL && first < end) {
        log_info("outlet",
                 "no position in topic %s partition %" PRId32
                 ", as the sink is new or renamed, or its offsets have expired: by %s it %s the "
                 "records before offset %" PRId64 " sink=%s",
                 none->topic, none->partition, wording_key("start"),
                 offset == end ? "skips" : "also writes", end, sink->config->name);
    }
    return STATUS_OK;
}

static bool has_any_offset(const struct progress *group, int32_t count)
{
    bool found = false;
    for (int32_t p = 0; p < count; p++) {
        found |= group[p].offset != BROKER_NO_OFFSET;
    }
    return found;
}

/* Stores a first position for each partition of the topic. Partition 0 comes last, so its position
   proves that the others have one. `group` holds what the group has committed. */
static enum status begin_topic(struct positions *positions, const struct progress *group,
                               int32_t count, struct error *error)
{
    const struct sink *sink = positions->sink;
    bool known = group[0].offset != BROKER_NO_OFFSET;
    struct seen *seen = seen_of(positions, group->topic);
    enum writer_go_on go_on = seen->settled ? WRITER_STOP : sink->options.go_on;
    if (sink_is_transactional(sink) && known && go_on == WRITER_STOP) {
        return error_set(
            error, STATUS_FATAL, ERROR_MISMATCH,
            "sink \"%s\": the database has no position of topic %s, but records of it were "
            "written before. If the tables hold what they held, run --continue-from "
            "offsets; if they are empty, run --continue-from empty",
            sink->config->name, group->topic);
    }
    if (sink_is_transactional(sink) && known) {
        continuation_note_use(sink->options.continuation);
    }
    if (!seen->settled && !has_any_offset(group, count)) {
        TRY(past_topics_check(sink, group->topic, count, error));
    }
    /* Offsets that vanish under a run belong to a topic that was recreated, so no record is old.
       Partition 0 may also lack one because its writer died while it stored the first ones. */
    bool vanished =
        seen->settled && (seen->lowest >= count || group[seen->lowest].offset == BROKER_NO_OFFSET);
    if (vanished) {
        seen->lowest = 0; /* If this try stores only some positions, the next decides alike. */
    }
    bool recreated = vanished && sink->source != NULL &&
                     sink->source->start == CONFIG_START_LATEST && !sink_is_transactional(sink);
    bool added = recreated || (known && go_on != WRITER_FROM_START);
    for (int32_t p = count; p-- > 0;) {
        const leat_position none = {.topic = group->topic, .partition = p, .offset = -1};
        bool kept = group[p].offset != BROKER_NO_OFFSET &&
                    (!sink_is_transactional(sink) || (known && go_on == WRITER_FROM_OFFSETS));
        if (!kept) {
            TRY(store_first(positions, &none, added, error));
        } else if (sink_is_transactional(sink)) {
            TRY(store(positions, &none, group[p].position, error));
        }
    }
    past_topics_add(sink, group->topic); /* It may have been recreated during this run. */
    return STATUS_OK;
}

/* Decides by partition 0 whether the topic is new or only this partition. */
static enum status begin(struct positions *positions, leat_position *position, bool leads,
                         struct progress *group, int32_t count, struct error *error)
{
    /* The group is asked first: whoever committed partition 0 had stored that position before. */
    TRY(positions_fetch(positions->sink, group, (size_t)count, error));
    leat_position zero = {.topic = position->topic};
    TRY(positions_get(positions, &zero, error));
    if (zero.offset < 0) {
        /* The database takes a first position only where none is, but the group takes any. So only
           one writer may commit the first offsets. */
        bool may = leads || sink_is_transactional(positions->sink);
        return may ? begin_topic(positions, group, count, error) : STATUS_OK;
    }
    /* Both partitions may have got their positions a moment ago. */
    TRY(positions_get(positions, position, error));
    return position->offset >= 0 ? STATUS_OK : store_first(positions, position, true, error);
}

static enum status find_position(struct positions *positions, leat_position *position, bool leads,
                                 struct error *error)
{
    TRY(positions_get(positions, position, error));
    if (position->offset >= 0) {
        return STATUS_OK;
    }
    struct broker_topic facts;
    enum status status =
        broker_topic_get(positions->sink->options.broker, position->topic, &facts, error);
    if (status == STATUS_NOT_FOUND) {
        return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC, "topic %s does not exist any more",
                         position->topic);
    }
    TRY(status);
    struct progress *group = memory_allocate((size_t)facts.partition_count * sizeof *group);
    for (int32_t p = 0; p < facts.partition_count; p++) {
        group[p] = (struct progress){position->topic, p};
    }
    status = begin(positions, position, leads, group, facts.partition_count, error);
    free(group);
    TRY(status);
    TRY(positions_get(positions, position, error));
    if (position->offset >= 0) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_RETRY, ERROR_OTHER,
                     "sink \"%s\": the first position of topic %s is not there yet; if that lasts, "
                     "restart the instance that has partition 0",
                     positions->sink->config->name, position->topic);
}

/* ---- A position outside the log ---- */

/* The log begins behind the position. Nothing is lost if a writer has seen that only transaction
   markers and aborted records lay between the two. */
static enum status pass_markers(struct positions *positions, leat_position *position, int64_t start,
                                int64_t end, struct error *error)
{
    struct progress group = {position->topic, position->partition};
    TRY(positions_fetch(positions->sink, &group, 1, error));
    bool seen = group.offset >= start && group.position <= position->offset;
    return seen ? move(positions, position, start, end, error) : STATUS_OK;
}

void positions_spell_move(const struct sink *sink, const leat_position *position, bool all,
                          char *text, size_t size)
{
    const char *application = sink->options.graph->config->application;
    const struct plugin *plugin = sink->options.plugin;
    if (sink->advice != NULL) {
        sink->advice->spell_move(application, sink->config->name, position, text, size);
        size_t used = strlen(text);
        (void)snprintf(text + used, size - used, "%s",
                       all ? ", and the same for each other partition" : "");
        return;
    }
    const char *table = outlet_declares(plugin, "upsert") && outlet_declares(plugin, "table")
                            ? parameters_string(sink->options.parameters, "table")
                            : "leat_position";
    char partition[320] = "";
    if (!all) {
        (void)snprintf(partition, sizeof partition,
                       "topic = '%s' AND topic_partition = %" PRId32 " AND ", position->topic,
                       position->partition);
    }
    (void)snprintf(text, size,
                   "UPDATE %s SET next_offset = %" PRId64
                   ", last_hash = 0 WHERE %sapplication = '%s' AND sink = '%s'",
                   table, position->offset, partition, application, sink->config->name);
}

/* `offset` is the one that the log lacks. */
static enum status pass_lost(struct positions *positions, leat_position *position, int64_t offset,
                             int64_t start, int64_t end, struct error *error)
{
    const struct partition_reader reader = {position->topic, position->partition,
                                            positions->sink->source, positions->sink->config->name};
    char remedy[440] = "To go on without them say in the database: ";
    const leat_position wanted = {
        .topic = position->topic, .partition = position->partition, .offset = start};
    if (sink_is_transactional(positions->sink)) {
        positions_spell_move(positions->sink, &wanted, false, remedy + strlen(remedy),
                             sizeof remedy - strlen(remedy));
    } else {
        (void)snprintf(remedy, sizeof remedy,
                       "To go on without them run: topology reset FILE --sink %s --to beginning "
                       "--execute",
                       positions->sink->config->name);
    }
    TRY(start_after_loss(&reader, start, end, remedy, &offset, error));
    return move(positions, position, offset, end, error);
}

enum status positions_pass_change(struct positions *positions, leat_position position,
                                  const char *proof, struct error *error)
{
    const struct sink *sink = positions->sink;
    struct progress group = {position.topic, position.partition};
    TRY(positions_fetch(sink, &group, 1, error));
    if (group.offset == BROKER_NO_OFFSET) { /* begin_topic and W2 deal with a new topic. */
        return error_set(error, STATUS_ABORT, ERROR_NO_TOPIC,
                         "the offset of topic %s partition %" PRId32 " is gone", position.topic,
                         position.partition);
    }
    const struct partition_reader reader = {position.topic, position.partition, sink->source,
                                            sink->config->name};
    int64_t start = 0;
    int64_t end = 0;
    int64_t offset = position.offset;
    TRY(broker_log_range(sink->options.broker, position.topic, position.partition, &start, &end,
                         error));
    TRY(start_after_change(&reader, start, end, proof, &offset, error));
    TRY(move(positions, &position, offset, -1, error)); /* An open intent is of the old log. */
    if (sink_is_transactional(sink)) { /* The group's note would prove the change again. */
        TRY(positions_commit_one(positions, &position, false, (struct log_note){0}, error));
    }
    return error_set(error, STATUS_ABORT, ERROR_OFFSET_LOST,
                     "the position of topic %s partition %" PRId32 " was moved", position.topic,
                     position.partition);
}

enum status positions_resume(struct positions *positions, leat_position *position, bool leads,
                             int64_t *start, struct error *error)
{
    int64_t end = 0;
    TRY(find_position(positions, position, leads, error));
    /* The log is asked last. A successor's intent may lie beyond an end that was read earlier. */
    struct progress committed = {position->topic, position->partition};
    if (sink_has_intents(positions->sink)) {
        TRY(positions_fetch(positions->sink, &committed, 1, error));
    }
    TRY(broker_log_range(positions->sink->options.broker, position->topic, position->partition,
                         start, &end, error));
    if (committed.intent > end) { /* The log ends within the open batch. */
        TRY(pass_lost(positions, position, committed.intent, *start, end, error));
    }
    if (position->offset < *start) {
        TRY(pass_markers(positions, position, *start, end, error));
    }
    if (position->offset < *start || position->offset > end) {
        TRY(pass_lost(positions, position, position->offset, *start, end, error));
    }
    struct seen *seen = seen_of(positions, position->topic);
    if (!seen->settled) {
        past_topics_add(positions->sink, position->topic);
    }
    if (!seen->settled || position->partition < seen->lowest) {
        *seen = (struct seen){.settled = true, .lowest = position->partition};
    }
    return STATUS_OK;
}

/* ---- The end ---- */

/* The position decides. If only markers follow it, the group's offset lies behind them. */
enum status positions_reached(struct positions *positions, const struct progress *ends,
                              size_t count, bool *reached, struct error *error)
{
    struct progress *group = memory_copy(ends, count * sizeof *group);
    enum status status = positions_fetch(positions->sink, group, count, error);
    *reached = status == STATUS_OK;
    for (size_t i = 0; i < count && *reached; i++) {
        leat_position position = {.topic = ends[i].topic, .partition = ends[i].partition};
        status = positions_get(positions, &position, error);
        *reached = status == STATUS_OK &&
                   (position.offset >= ends[i].offset ||
                    (group[i].offset >= ends[i].offset && position.offset >= group[i].position));
    }
    free(group);
    return status;
}
