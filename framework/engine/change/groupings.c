/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refuses a topology file that groups the records of a stateful node differently than before, since
 * the stored state would belong to other keys. A node's *grouping* is a hash of the settings `by`
 * and `table` that apply to it, or 0 without any. It is committed in the offset metadata of the
 * node's sources.
 *
 * The check has two steps. The offsets show whether the grouping differs. If so, the changelog
 * topics are searched for state of the node, since a node without state may change freely. A
 * *shape* (shape.h) tells which version of the file has committed an offset.
 */
#include "engine/change/groupings.h"

#include "base/log.h"
#include "base/wording.h"
#include "engine/change/key_formats.h"
#include "engine/change/shape.h"
#include "engine/environment.h"
#include "engine/offset_metadata.h"
#include "engine/stores/changelog.h"
#include "topology/plan.h"

#include <stdlib.h>
#include <string.h>

enum { POLL_TIMEOUT_MS = 5000 };

static bool is_upstream_source(const struct graph *graph, const struct graph_topic *topic,
                               uint32_t node)
{
    return topic->role == TOPIC_SOURCE && graph_reaches(graph, topic->node, node, GRAPH_ANYWHERE);
}

bool groupings_write(const struct graph *graph, const struct graph_topic *topic,
                     char metadata[BROKER_METADATA_SIZE])
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct graph_node *node = &graph->nodes[n];
        if (node->grouping != 0 && is_upstream_source(graph, topic, n) &&
            !metadata_add(metadata, METADATA_GROUPING, node->name_hash, node->grouping)) {
            return false;
        }
    }
    return true;
}

/* Returns whether the node has a store and is written in the file, not added by Leat. */
static bool is_checked(const struct graph *graph, uint32_t node)
{
    return graph->nodes[node].has_store && !graph_is_part(graph, node);
}

/* Returns whether the file has a node of this name with a store. A node without a store counts as
   removed, since it does not touch the state that is stored under its name. */
static bool has_node(const struct graph *graph, uint32_t name_hash)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (graph->nodes[n].name_hash == name_hash && is_checked(graph, n)) {
            return true;
        }
    }
    return false;
}

void groupings_read_removed(struct removed_groupings *removed, const struct graph *graph,
                            const char *metadata)
{
    static const enum metadata_entry entries[] = {METADATA_GROUPING, METADATA_REMOVED};
    removed->count = 0;
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        const char *at = metadata;
        uint32_t hash = 0;
        int64_t grouping = 0;
        while (removed->count < REMOVED_GROUPINGS &&
               metadata_next(&at, entries[i], &hash, &grouping)) {
            if (!has_node(graph, hash)) {
                removed->items[removed->count].name_hash = hash;
                removed->items[removed->count++].grouping = grouping;
            }
        }
    }
}

void groupings_write_removed(const struct removed_groupings *removed,
                             char metadata[BROKER_METADATA_SIZE])
{
    for (size_t i = 0; i < removed->count; i++) {
        (void)metadata_add(metadata, METADATA_REMOVED, removed->items[i].name_hash,
                           removed->items[i].grouping);
    }
}

/* Returns whether the node may have run after the version `shape` of the file. The offsets of older
   releases do not tell, so it is true for them. */
static bool may_have_run_since(const struct graph *graph, const struct graph_node *node,
                               struct job_shape shape, const struct broker_offset *offsets,
                               size_t count)
{
    bool found = shape.version == 0 || shape.hash == shape_hash(graph);
    for (size_t i = 0; i < count && !found; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, graph->config->application);
        found = metadata.known && shape_is_later(metadata.shape, shape) &&
                (metadata_find(offsets[i].metadata, METADATA_STATE, node->name_hash, -1) >= 0 ||
                 (metadata.has_task && !metadata.has_all_nodes));
    }
    return found;
}

/* Returns whether the offsets have groupings for the node, and none equals its present one. This
   covers a node whose sources are all new, so that only its former sources have offsets. */
static bool differs_on_former_sources(const struct graph_node *node,
                                      const struct broker_offset *offsets, size_t count)
{
    bool differs = false;
    for (size_t i = 0; i < count; i++) {
        const char *text = offsets[i].metadata;
        int64_t removed = metadata_find(text, METADATA_REMOVED, node->name_hash, -1);
        int64_t grouping = metadata_find(text, METADATA_GROUPING, node->name_hash, removed);
        if (grouping == node->grouping) {
            return false;
        }
        differs |= grouping >= 0;
    }
    return differs;
}

/* Returns whether the node's grouping differs from the committed one. One offset that agrees
   normally means no change: the run that wrote it passed this check, and may have ended before it
   wrote the others. Grouping 0 is an exception, because it has no entry, and so also agrees with a
   source that never fed the node. */
static bool has_changed(const struct graph *graph, uint32_t index,
                        const struct broker_offset *offsets, size_t count)
{
    const struct graph_node *node = &graph->nodes[index];
    bool agrees = false;
    bool differs = false;
    struct job_shape latest = {0}; /* This is the latest shape among the offsets that differ. */
    for (size_t i = 0; i < count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, graph->config->application);
        if (!metadata.known ||
            !is_upstream_source(graph, &graph->topics[graph_find_input(graph, offsets[i].topic)],
                                index)) {
            continue;
        }
        if (groupings_find(offsets[i].metadata, node) == node->grouping) {
            agrees = true;
        } else {
            differs = true;
            latest = shape_is_later(metadata.shape, latest) ? metadata.shape : latest;
        }
    }
    if (differs && agrees) {
        return node->grouping == 0 && !may_have_run_since(graph, node, latest, offsets, count);
    }
    return differs || (!agrees && differs_on_former_sources(node, offsets, count));
}

/* Returns whether the last file has committed the node's grouping for one of its sources. An
   earlier offset tells nothing, since the node may have read other sources in between. */
static bool has_read_a_source(const struct graph *graph, uint32_t node,
                              const struct broker_offset *offsets, size_t count)
{
    struct job_shape latest = {0}, of_source = {0};
    bool has_read = false;
    for (size_t i = 0; i < count; i++) {
        const struct graph_topic *topic = &graph->topics[graph_find_input(graph, offsets[i].topic)];
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, graph->config->application);
        latest = shape_is_later(metadata.shape, latest) ? metadata.shape : latest;
        if (is_upstream_source(graph, topic, node) &&
            metadata_find(offsets[i].metadata, METADATA_GROUPING, graph->nodes[node].name_hash,
                          -1) >= 0) {
            has_read = true;
            of_source = shape_is_later(metadata.shape, of_source) ? metadata.shape : of_source;
        }
    }
    return has_read && (!shape_is_later(latest, of_source) || latest.hash == shape_hash(graph));
}

static bool names_node(const char *metadata, const struct graph_node *node)
{
    return metadata_find(metadata, METADATA_GROUPING, node->name_hash, -1) >= 0 ||
           metadata_find(metadata, METADATA_REMOVED, node->name_hash, -1) >= 0 ||
           metadata_find(metadata, METADATA_STATE, node->name_hash, -1) >= 0;
}

/* Sets `*differs` if the last file that knew the node had another grouping for it. This covers a
   node whose former sources are no longer in the file. The offsets of earlier shapes do not count,
   since a reset may have followed them. The grouping of a removed node also counts as another one
   if a tool has replaced the offsets that had it. */
static enum status compare_with_last_file(const struct graph *graph, const struct graph_node *node,
                                          struct broker *broker, bool *differs, struct error *error)
{
    const char *application = graph->config->application;
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    TRY(broker_group_offsets(broker, application, &arena, &offsets, &count, error));
    struct job_shape latest = {0}, of_any_file = {0};
    bool is_known = false;
    for (size_t i = 0; i < count; i++) {
        const char *text = offsets[i].metadata;
        struct offset_metadata metadata;
        metadata_read(&metadata, text, application);
        of_any_file = shape_is_later(metadata.shape, of_any_file) ? metadata.shape : of_any_file;
        if ((metadata.reset || names_node(text, node)) && shape_is_later(metadata.shape, latest)) {
            latest = metadata.shape;
            *differs = is_known = false;
        }
        if (latest.version > 0 && !shape_is_later(latest, metadata.shape)) {
            int64_t removed = metadata_find(text, METADATA_REMOVED, node->name_hash, -1);
            int64_t grouping = metadata_find(text, METADATA_GROUPING, node->name_hash, removed);
            *differs |= grouping >= 0 && grouping != node->grouping;
            is_known |= grouping >= 0 || metadata.reset;
        }
    }
    *differs |= latest.version > 0 && !is_known && shape_is_later(of_any_file, latest);
    return STATUS_OK;
}

/* ---- The search for state ---- */

/* Returns whether the topic is any changelog of the application. The old changelog may be named
   after a node that the file no longer has. Names of nodes have no hyphen, which tells the topics
   of "shop" from those of "shop-eu". */
static bool is_changelog(const char *topic, const char *application)
{
    size_t size = strlen(application);
    if (strncmp(topic, application, size) != 0 || topic[size] != '-') {
        return false;
    }
    const char *end = strchr(topic + size + 1, '-');
    return end != NULL && strcmp(end, "-changelog") == 0;
}

/* Returns whether a changelog record puts a value into a store of the node. */
static bool is_state_of(const struct broker_record *record, const char *node)
{
    const char *table = NULL;
    struct bytes key;
    size_t size = strlen(node);
    return record->value.data != NULL && changelog_split(record->key, &table, &key) &&
           strncmp(table, node, size) == 0 && table[size] == '/';
}

/* Reads a partition of a changelog until it finds state of the node. */
static enum status search_partition(struct consumer *reader,
                                    const struct consumer_assignment *partition, const char *node,
                                    bool *found, struct error *error)
{
    TRY(consumer_assign(reader, partition, 1, error));
    while (!*found) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        TRY(consumer_poll(reader, POLL_TIMEOUT_MS, &event, error));
        if (event.kind == CONSUMER_END) {
            break;
        }
        if (event.kind != CONSUMER_RECORD) {
            return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                             "topic %s partition %d cannot be read now", partition->topic,
                             (int)partition->partition);
        }
        *found = is_state_of(&event.record, node);
        consumer_release(reader, &event.record);
    }
    return STATUS_OK;
}

/* Reads the partitions of a changelog until it finds state of the node. */
static enum status search_changelog(struct broker *broker, struct consumer *reader,
                                    const char *topic, const char *node, bool *found,
                                    struct error *error)
{
    struct broker_topic facts;
    TRY(broker_topic_get(broker, topic, &facts, error));
    for (int32_t p = 0; p < facts.partition_count && !*found; p++) {
        struct consumer_assignment partition = {.topic = topic, .partition = p};
        int64_t end = 0;
        TRY(broker_log_range(broker, topic, p, &partition.offset, &end, error));
        if (partition.offset < end) {
            TRY(search_partition(reader, &partition, node, found, error));
        }
    }
    return STATUS_OK;
}

static enum status refuse_key_format(const struct graph_node *node, const struct graph_node *source,
                                     const char *topic, struct error *error)
{
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "%s has state in %s, but %s of source \"%s\" has changed, so records would not find it. "
        "Nothing was "
        "processed. Undo that, or if no stored key changes, run once with --keep-state. To "
        "compute all again, empty the outputs and run topology reset FILE --to beginning --execute",
        wording_node(node->name).text, topic, wording_key("key_format"), source->name);
}

/* Fails if the topic is a changelog with state of the node. `recoded` is NULL, unless the cause is
   the key format of that source. */
static enum status refuse_state(const struct graph *graph, const struct graph_node *node,
                                const struct graph_node *recoded, struct broker *broker,
                                struct consumer *reader, const char *topic, struct error *error)
{
    bool found = false;
    if (!is_changelog(topic, graph->config->application)) {
        return STATUS_OK;
    }
    log_info("topics", "%s is new or has other keys; looking for its state in topic=%s",
             wording_is_sql() ? wording_node(node->name).text
                              : wording_format("node %s", node->name).text,
             topic);
    TRY(search_changelog(broker, reader, topic, node->name, &found, error));
    if (!found) {
        return STATUS_OK;
    }
    if (recoded != NULL) {
        return refuse_key_format(node, recoded, topic, error);
    }
    AUTO(buffer_finish) struct buffer keys = {0};
    plan_append_former_keys(graph, (uint32_t)(node - graph->nodes), &keys);
    if (keys.size > 0) {
        return error_set(
            error, STATUS_FATAL, ERROR_MISMATCH,
            "%s has state of other groups in %s: Leat sets %s for the updates of a "
            "table, and %s after a new key. Nothing was processed. To go on as before, "
            "write %s, and undo any change of these two keys. To correct the results, "
            "empty the outputs and run topology reset FILE --to beginning --execute",
            wording_node(node->name).text, topic, wording_key("table"), wording_key("by"),
            buffer_text(&keys));
    }
    if (node->place->view != NULL && graph_is_join(graph, node)) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "%s has state in %s, but the equalities of its join or SET joins changed. "
                         "Nothing was processed. Undo that. To compute all rows again, empty the "
                         "outputs and run topology reset FILE --to beginning --execute",
                         wording_node(node->name).text, topic);
    }
    if (node->place->view != NULL) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "%s has state in %s, but its groups, its keys or their names changed. "
                         "Nothing was processed. Undo that and only append aggregates, or rename "
                         "the view \"%s\" to start it empty with --accept-loss. To compute all "
                         "rows again, empty the "
                         "outputs and run topology reset FILE --to beginning --execute",
                         wording_node(node->name).text, topic, node->place->view);
    }
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "%s has state in %s, but %s or %s was added, removed or changed since, on it or on a node "
        "that feeds it: that state is of other groups. Nothing was processed. To go on: undo the "
        "change; or run topology reset FILE --to beginning --execute (without --execute it tells "
        "what would be lost); or give the node a new name to start it empty with --accept-loss",
        wording_node(node->name).text, topic, wording_key("by"), wording_key("table"));
}

/* Fails if any changelog of the application has state of the node. */
static enum status check_node(const struct graph *graph, const struct graph_node *node,
                              const struct graph_node *recoded, struct broker *broker,
                              struct error *error)
{
    const struct consumer_options plain = {.group = NULL};
    struct consumer *reader = NULL;
    char **topics = NULL;
    size_t count = 0;
    TRY(broker_topic_list(broker, &topics, &count, error));
    enum status status = consumer_open(broker, &plain, &reader, error);
    for (size_t i = 0; i < count; i++) {
        if (status == STATUS_OK) {
            status = refuse_state(graph, node, recoded, broker, reader, topics[i], error);
        }
        free(topics[i]);
    }
    free(topics);
    consumer_close(reader);
    return status;
}

/* Returns whether all offsets of the node's tasks have the mark of a reset, which empties its
 * state.    An import leaves such marks beside sources that have none. */
static bool is_reset(const struct graph *graph, const struct graph_node *node,
                     const struct broker_offset *offsets, size_t count)
{
    bool found = false;
    for (size_t i = 0; i < count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, graph->config->application);
        if (graph->topics[graph_find_input(graph, offsets[i].topic)].sub_topology ==
            node->sub_topology) {
            if (!metadata.reset) {
                return false;
            }
            found = true;
        }
    }
    return found;
}

int64_t groupings_find(const char *metadata, const struct graph_node *node)
{
    int64_t removed = metadata_find(metadata, METADATA_REMOVED, node->name_hash, 0);
    return metadata_find(metadata, METADATA_GROUPING, node->name_hash, removed);
}

/* `table` adds 1 to the hash of `by`. With another `table`, or with a `by` on one side alone, the
   state lies in other stores or tasks. */
bool groupings_may_keep(const struct graph_node *node, int64_t stored)
{
    return stored > 1 && node->grouping > 1 && llabs(stored - node->grouping) != 1;
}

static bool may_keep(const struct graph *graph, uint32_t index, const struct broker_offset *offsets,
                     size_t count)
{
    bool found = false;
    for (size_t i = 0; i < count; i++) {
        int64_t stored = groupings_find(offsets[i].metadata, &graph->nodes[index]);
        if (stored != 0 && !groupings_may_keep(&graph->nodes[index], stored)) {
            return false;
        }
        found |= stored != 0;
    }
    return found;
}

enum status groupings_check(const struct graph *graph, const struct broker_offset *offsets,
                            size_t count, struct broker *broker, bool *refused, bool *kept,
                            struct error *error)
{
    enum status status = STATUS_OK;
    struct error later;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (!is_checked(graph, n)) {
            continue;
        }
        bool changed = has_changed(graph, n, offsets, count);
        if (!changed && graph->nodes[n].grouping != 0 &&
            !has_read_a_source(graph, n, offsets, count)) {
            TRY(compare_with_last_file(graph, &graph->nodes[n], broker, &changed, error));
        }
        bool is_keepable = changed && may_keep(graph, n, offsets, count);
        const struct graph_node *recoded =
            changed ? NULL : key_formats_find_changed(graph, n, offsets, count);
        if ((is_keepable || recoded != NULL) && kept != NULL) {
            *kept = true;
            continue;
        }
        struct error *own = status == STATUS_OK ? error : &later;
        if ((changed || recoded != NULL) && !is_reset(graph, &graph->nodes[n], offsets, count) &&
            check_node(graph, &graph->nodes[n], recoded, broker, own) != STATUS_OK) {
            status = error->status;
            if (own->code != ERROR_MISMATCH) {
                break;
            }
            refused[n] = true;
            if (is_keepable) {
                log_info("topics",
                         "if the keys of %s are the same as before, byte for byte, run once with "
                         "--keep-state",
                         wording_node(graph->nodes[n].name).text);
            }
        }
    }
    return status;
}
