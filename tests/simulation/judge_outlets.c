/* SPDX-License-Identifier: Apache-2.0 */
/* What the simulated database holds: at every moment the records below each position, each once and
 * in order, but for those that it refuses. Of these a dead letter is there first. */
#include "judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct look {
    struct scenario *scenario;
    const struct sim_written *written;
    size_t next;   /* row */
    bool lettered; /* the letter that is sought was found */
    int64_t offset;
};

static leat_bytes view(struct bytes bytes)
{
    return (leat_bytes){bytes.data, bytes.size};
}

static uint64_t content_of(const struct broker_record *record)
{
    return sim_outlet_content(view(record->key), view(record->value));
}

/* ---- Dead letters ---- */

static bool header_is(const struct broker_record *record, const char *name, const char *text)
{
    for (uint32_t i = 0; i < record->header_count; i++) {
        const struct header *header = &record->headers[i];
        if (strcmp(header->name, name) == 0) {
            return header->value.size == strlen(text) &&
                   memcmp(header->value.data, text, header->value.size) == 0;
        }
    }
    return false;
}

bool judge_letter_of_outlet(const struct broker_record *letter)
{
    return header_is(letter, "leat.error.operator", "database");
}

static bool find_letter(void *context, const struct broker_record *letter)
{
    struct look *look = context;
    char partition[24];
    char offset[24];
    (void)snprintf(partition, sizeof partition, "%" PRId32, look->written->partition);
    (void)snprintf(offset, sizeof offset, "%" PRId64, look->offset);
    look->lettered = header_is(letter, "leat.error.node", look->written->sink) &&
                     header_is(letter, "leat.error.topic", look->written->topic) &&
                     header_is(letter, "leat.error.partition", partition) &&
                     header_is(letter, "leat.error.offset", offset);
    return !look->lettered;
}

static bool has_letter(struct look *look, int64_t offset)
{
    struct sim_cluster *cluster = look->scenario->world->cluster;
    look->offset = offset;
    look->lettered = false;
    for (int32_t p = 0; p < sim_partition_count(cluster, "dead") && !look->lettered; p++) {
        sim_read_committed(cluster, "dead", p, find_letter, look);
    }
    return look->lettered;
}

/* ---- Rows ---- */

static void fail(const struct look *look, int64_t offset, const char *what)
{
    scenario_fail(look->scenario, "sink %s: %s/%d at offset %" PRId64 ": %s", look->written->sink,
                  look->written->topic, (int)look->written->partition, offset, what);
}

static bool check_record(void *context, const struct broker_record *record)
{
    struct look *look = context;
    const struct sim_written *written = look->written;
    uint64_t content = content_of(record);
    if (record->offset >= written->position) {
        return false;
    }
    if (!sim_outlet_takes(content)) {
        if (look->scenario->letters && !has_letter(look, record->offset)) {
            fail(look, record->offset, "is left out, and there is no dead letter of it");
        }
        return true;
    }
    if (look->next == written->count || written->rows[look->next].offset != record->offset ||
        written->rows[look->next].content != content) {
        fail(look, record->offset, "is not the next row");
        return false;
    }
    look->next++;
    return true;
}

static void check_count(const struct look *look)
{
    if (look->next < look->written->count) {
        fail(look, look->written->rows[look->next].offset, "is a row too many");
    }
}

/* ---- Under batch intents ---- */

/* The rows from `count` on are one part of a batch. Each other row belongs to the same batch, with
   the same end and version, or to one that lies wholly before or after it, in offsets and versions
   alike. So a destination that keeps the promises of a plugin holds each record once. */
static void judge_part(const struct look *look, size_t count)
{
    const struct sim_written *written = look->written;
    const struct sim_row *part = &written->rows[count];
    if (part->version <= written->rewound_version) {
        fail(look, part->offset, "has a version from before the rewind");
    }
    for (size_t i = 0; i < count; i++) {
        const struct sim_row *row = &written->rows[i];
        bool same = row->version == part->version && row->end == part->end;
        bool before = row->end <= part->offset && row->version + 2 <= part->version;
        bool after = part->end <= row->offset && part->version + 2 <= row->version;
        if (!same && !before && !after) {
            bool apart = row->end <= part->offset || part->end <= row->offset;
            fail(look, part->offset,
                 apart ? "the versions do not rise with the batches" : "two batches overlap");
            return;
        }
    }
}

void judge_commit(void *context, const struct sim_written *written, int64_t position, size_t count)
{
    if (((const struct scenario *)context)->intents) {
        judge_part(&(struct look){.scenario = context, .written = written}, count);
        return;
    }
    if (written->position < 0) {
        return; /* judged at the end */
    }
    struct look look = {.scenario = context, .written = written};
    look.next = position < 0 ? 0 : count; /* a first position may be that of older rows */
    sim_read(look.scenario->world->cluster, written->topic, written->partition,
             position < 0 ? 0 : position, check_record, &look);
    check_count(&look);
}

/* ---- Where the group holds the positions ---- */

static bool check_loose(void *context, const struct broker_record *record)
{
    struct look *look = context;
    const struct sim_written *written = look->written;
    uint64_t content = content_of(record);
    size_t times = 0;
    for (size_t i = 0; i < written->count; i++) {
        times += written->rows[i].offset == record->offset && written->rows[i].content == content;
    }
    if (look->scenario->delivery == CONFIG_AT_MOST_ONCE) {
        if (times > 1) {
            fail(look, record->offset, "was written more than once");
        }
    } else if (sim_outlet_takes(content) && times == 0) {
        fail(look, record->offset, "was never written");
    } else if (!sim_outlet_takes(content) && look->scenario->letters &&
               !has_letter(look, record->offset)) {
        fail(look, record->offset, "is left out, and there is no dead letter of it");
    }
    return true;
}

/* ---- The end ---- */

static bool is_loose(const struct scenario *scenario, const char *sink)
{
    return scenario->intents ||
           (scenario->delivery != CONFIG_EXACTLY_ONCE && strcmp(sink, "table") == 0);
}

static bool note_offset(void *context, const struct broker_record *record)
{
    *(int64_t *)context = record->offset;
    return true;
}

static bool visit(struct scenario *scenario,
                  bool (*each)(struct scenario *, const char *sink, const char *topic, int32_t))
{
    const struct graph *graph = scenario->graph;
    bool all = true;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        for (uint32_t t = 0; t < outlet->topic_count; t++) {
            const char *topic = graph->topics[outlet->topic + t].name;
            int32_t partitions = sim_partition_count(scenario->world->cluster, topic);
            for (int32_t p = 0; p < partitions; p++) {
                all = each(scenario, graph->nodes[outlet->node].name, topic, p) && all;
            }
        }
    }
    return all;
}

static bool is_written(struct scenario *scenario, const char *sink, const char *topic,
                       int32_t partition)
{
    const struct sim_written *written = sim_outlet_written("app", sink, topic, partition);
    int64_t last = -1;
    sim_read_history(scenario->world->cluster, topic, partition, note_offset, &last);
    if (is_loose(scenario, sink)) {
        char group[80];
        (void)snprintf(group, sizeof group, "app/%s", sink);
        return sim_group_offset(scenario->world->cluster, group, topic, partition) > last;
    }
    return last < 0 || (written != NULL && written->position > last);
}

bool scenario_written(struct scenario *scenario)
{
    return visit(scenario, is_written);
}

static bool check_all(struct scenario *scenario, const char *sink, const char *topic,
                      int32_t partition)
{
    const struct sim_written *written = sim_outlet_written("app", sink, topic, partition);
    struct look look = {.scenario = scenario, .written = written};
    if (scenario->intents) { /* What the log has lost may be missing. */
        struct sim_written none = {.partition = partition};
        (void)snprintf(none.sink, sizeof none.sink, "%s", sink);
        (void)snprintf(none.topic, sizeof none.topic, "%s", topic);
        look.written = written != NULL ? written : &none;
        sim_read(scenario->world->cluster, topic, partition, 0, check_loose, &look);
        return true;
    }
    if (written == NULL && is_loose(scenario, sink)) {
        return true; /* of a partition without records */
    }
    if (written == NULL) {
        scenario_fail(scenario, "sink %s: no position of %s/%d", sink, topic, (int)partition);
        return false;
    }
    if (is_loose(scenario, sink)) {
        sim_read_history(scenario->world->cluster, topic, partition, check_loose, &look);
        return true;
    }
    sim_read_history(scenario->world->cluster, topic, partition, check_record, &look);
    check_count(&look);
    return true;
}

void judge_outlets(struct scenario *scenario)
{
    (void)visit(scenario, check_all);
}
