/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/prepare.h"

#include "base/log.h"
#include "base/wording.h"
#include "engine/change/groupings.h"
#include "engine/change/growth.h"
#include "engine/change/meanings.h"
#include "engine/offset_metadata.h"
#include "engine/recovery/lost_state.h"
#include "engine/setup/initial_sources.h"
#include "engine/setup/partitioners.h"
#include "engine/setup/stand_ins.h"
#include "record/topic_name.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 5000, OTHERS_SIZE = 159 };

void prepare_finish(struct prepared_topics *topics)
{
    ensure(topics->count == 0 || topics->items != NULL);
    for (size_t i = 0; i < topics->count; i++) {
        free((void *)(uintptr_t)topics->items[i].ends);
    }
    free(topics->items);
    compatibility_finish(&topics->compatibility);
    *topics = (struct prepared_topics){0};
}

/* What each role demands of a topic. A topic without a `user` is internal, and Leat creates it. */
static const struct role {
    const char *user; /* what names the topic in the file: a kind of node, or a key */
    const char *cleanup;
} roles[] = {
    [TOPIC_SOURCE] = {.user = "source"},       [TOPIC_REPARTITION] = {.cleanup = "delete"},
    [TOPIC_SINK] = {.user = "sink"},           [TOPIC_CHOSEN] = {.user = "sink"},
    [TOPIC_OUTLET] = {.cleanup = "delete"},    [TOPIC_OUTSIDE] = {.user = "source"},
    [TOPIC_DEAD_LETTER] = {.user = "the key"}, [TOPIC_CHANGELOG] = {.cleanup = "compact"},
};

/* What one call works with. */
struct survey {
    const struct program *program;
    const struct graph *graph;
    struct broker *broker;
    struct prepared_topics *topics;
    bool *regrouped;         /* It marks the nodes that groupings_check refuses. */
    struct error *missing;   /* If set, it gets the error of a missing topic that no task reads. */
    bool *deleted;           /* If set, it marks the topics that the survey takes as deleted. */
    const int32_t *counts;   /* If set, a count above 0 replaces the default of a new topic. */
    uint32_t *refused_topic; /* If set, it gets the first topic that does not fit the state. */
    bool keeps_state;
};

/* ---- Partition counts ---- */

static void raise_to(int32_t *largest, int32_t count)
{
    *largest = count > *largest ? count : *largest;
}

/* How many partitions the largest source above a node has. */
static int32_t largest_above(const struct survey *survey, uint32_t node)
{
    const struct graph *graph = survey->graph;
    AUTO_FREE int32_t *above = memory_allocate(graph->node_count * sizeof *above);
    for (uint32_t t = 0; graph->topics[t].role == TOPIC_SOURCE; t++) {
        raise_to(&above[graph->topics[t].node], survey->topics->items[t].partition_count);
    }
    for (uint32_t i = 0; graph->order[i] != node; i++) {
        const struct graph_node *from = &graph->nodes[graph->order[i]];
        for (uint32_t o = 0; o < from->output_count; o++) {
            for (uint32_t e = 0; e < from->outputs[o].edge_count; e++) {
                raise_to(&above[from->outputs[o].edges[e].node], above[graph->order[i]]);
            }
        }
    }
    return above[node];
}

uint32_t prepare_largest_input(const struct topic_facts *items,
                               const struct graph_sub_topology *part)
{
    uint32_t largest = part->inputs[0];
    for (uint32_t i = 1; i < part->input_count; i++) {
        uint32_t input = part->inputs[i];
        largest = items[input].partition_count > items[largest].partition_count ? input : largest;
    }
    return largest;
}

/* The default partition count of a repartition or of a sink's own topic. A repartition to all
   partitions comes last in graph->topics, so the topics that are read with it are known. */
static int32_t default_partitions(const struct survey *survey, const struct graph_topic *topic)
{
    ensure(topic->role == TOPIC_REPARTITION || topic->role == TOPIC_OUTLET);
    if (survey->counts != NULL && survey->counts[topic - survey->graph->topics] > 0) {
        return survey->counts[topic - survey->graph->topics];
    }
    uint32_t largest = prepare_largest_input(survey->topics->items,
                                             &survey->graph->sub_topologies[topic->sub_topology]);
    int32_t count = topic->partition == CONFIG_PARTITION_ALL
                        ? survey->topics->items[largest].partition_count
                        : 0;
    for (uint32_t t = 0; t < survey->graph->topic_count; t++) {
        if (graph_sets_partitions(survey->graph, &survey->graph->topics[t], topic)) {
            raise_to(&count, survey->topics->items[t].partition_count);
        }
    }
    return count != 0 ? count : largest_above(survey, survey->graph->nodes[topic->node].owner);
}

/* A changelog has the partition count that its inputs share. */
static enum status count_inputs(const struct survey *survey, const struct graph_sub_topology *part,
                                int32_t *partitions, struct error *error)
{
    ensure(part->stateful);
    const struct topic_facts *items = survey->topics->items;
    uint32_t largest = prepare_largest_input(survey->topics->items, part);
    *partitions = items[largest].partition_count;
    for (uint32_t i = 0; i < part->input_count; i++) {
        uint32_t input = part->inputs[i];
        int32_t count = items[input].partition_count;
        if (count != *partitions) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "sub-topology \"%s\" keeps state, so the topics it reads must have "
                             "one partition count: %s has %" PRId32 ", %s has %" PRId32
                             "; put a repartition between",
                             part->name, survey->graph->topics[largest].name, *partitions,
                             survey->graph->topics[input].name, count);
        }
    }
    return STATUS_OK;
}

/* ---- One topic ---- */

/* Names the later topics that are missing too, so that the user need not try again for each. */
static enum status missing(const struct survey *survey, const struct graph_topic *topic,
                           struct error *error)
{
    const struct config *config = survey->program->config;
    ensure(config->file != NULL && config->broker.option != NULL);
    if (leat_topic_is_remote(topic->name)) {
        return remote_topic_missing(config_find_remote(config, topic->name), error);
    }
    const struct graph_topic *end = survey->graph->topics + survey->graph->topic_count;
    AUTO(buffer_finish) struct buffer others = {0};
    for (const struct graph_topic *other = topic + 1; other < end && others.size < OTHERS_SIZE;
         other++) {
        struct broker_topic found;
        if (roles[other->role].user != NULL && other->role != TOPIC_CHOSEN &&
            broker_topic_get(survey->broker, other->name, &found, error) == STATUS_NOT_FOUND) {
            buffer_format(&others, "%s%s", others.size == 0 ? " (missing too: " : ", ",
                          other->name);
        }
    }
    buffer_append_text(&others, others.size == 0 ? "" : ")");
    return error_set(
        error, STATUS_FATAL, ERROR_NO_TOPIC,
        "topic %s of %s \"%s\" does not exist; create it with: topology topics %s "
        "create %s --partitions N%s%.*s",
        topic->name, roles[topic->role].user,
        topic->node == GRAPH_NONE ? "dead_letter" : survey->graph->nodes[topic->node].name,
        config->file, topic->name, config->broker.option, OTHERS_SIZE, buffer_text(&others));
}

enum status prepare_check_settings(const struct config *config, const struct graph_topic *topic,
                                   const struct broker_topic *found, struct error *error)
{
    const char *cleanup = roles[topic->role].cleanup;
    if (cleanup == NULL || !(found->compacted || found->deleted)) {
        return STATUS_OK; /* It is not internal, or the broker refuses to describe it. */
    }
    bool changelog = topic->role == TOPIC_CHANGELOG;
    const char *deleted = "records that are not read yet would be deleted";
    const struct {
        bool wrong;
        bool negotiable; /* The topology file may choose another value. */
        const char *name, *value, *harm;
    } needs[] = {
        {found->compacted != changelog || (changelog && found->deleted), false, "cleanup.policy",
         cleanup, "records that are still needed would be deleted"},
        {!changelog && found->append_time, !topic->timed, "message.timestamp.type", "CreateTime",
         "the broker replaces the time of each record by its own clock"},
        {!changelog && found->retention_ms >= 0, true, "retention.ms", "-1", deleted},
        {!changelog && found->retention_capped, true, "retention.bytes", "-1", deleted},
        {!changelog && found->refuses_past, true, "message.timestamp.before.max.ms", UNLIMITED_MS,
         "the broker refuses records with an old event time"},
    };
    AUTO(buffer_finish) struct buffer text = {0};
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++) {
        const char *own = internal_topic_setting(config, needs[i].name);
        bool chosen = needs[i].negotiable && own != NULL && strcmp(own, needs[i].value) != 0;
        if (needs[i].wrong && !chosen) {
            buffer_format(&text, "%s %s=%s (or else %s)", text.size == 0 ? "" : ",", needs[i].name,
                          needs[i].value, needs[i].harm);
        }
    }
    if (text.size > 0) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH, "internal topic %s needs%s. %s",
                         topic->name, buffer_text(&text),
                         config->broker.kind == CONFIG_BROKER_KAFKA
                             ? "Change it with kafka-configs.sh --alter (docs/operate/kafka.md)"
                             : "Create it that way, or leave that to Leat");
    }
    return STATUS_OK;
}

static void note_refused_topic(const struct survey *survey, const struct graph_topic *topic)
{
    if (survey->refused_topic != NULL && *survey->refused_topic == GRAPH_NONE) {
        *survey->refused_topic = (uint32_t)(topic - survey->graph->topics);
    }
}

static enum status refuse_count(const struct survey *survey, const struct graph_topic *topic,
                                int32_t found, int32_t needed, struct error *error)
{
    if (topic->role == TOPIC_CHANGELOG) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "internal topic %s has %" PRId32 " partitions, but %" PRId32
                         " are needed: as many as the topics its sub-topology reads. Use a new "
                         "application id, or bring the partition counts together",
                         topic->name, found, needed);
    }
    const struct graph_node *nodes = survey->graph->nodes;
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "internal topic %s has %" PRId32 " partitions, but %" PRId32
        " are needed: %s of %s says so. Set it to %" PRId32 ", or use a new application id%s",
        topic->name, found, needed, wording_key("partitions"),
        wording_name(nodes[nodes[topic->node].owner].name).text, found,
        topic->role == TOPIC_REPARTITION && needed % found == 0
            ? ". To keep the state, export it with the old file, and import it with this one"
            : "");
}

/* A sum of a compacted topic's records would depend on when the broker compacts. */
static enum status check_compacted(const struct survey *survey, const struct graph_topic *topic,
                                   const struct broker_topic *found, struct error *error)
{
    const struct graph_node *adder =
        topic->role == TOPIC_SOURCE ? survey->graph->nodes[topic->node].added_up_by : NULL;
    if (adder == NULL || !found->compacted) {
        return STATUS_OK;
    }
    const struct leat_words as_table =
        wording_is_view(adder->name)
            ? wording_format("declare the PRIMARY KEY of %s", wording_origins(adder->name).text)
            : wording_format("write %s", wording_setting_on(adder->name, "table", "true").text);
    return place_error(adder->place, error,
                       "expected %s, since it adds up the compacted topic %s. To count only the "
                       "newest row of each key, %s; that needs a reset if the job has state, and "
                       "does not work with a window or ttl. To count each record, write %s",
                       wording_key("table"), topic->name, as_table.text,
                       wording_setting_on(adder->name, "table", "false").text);
}

/* Checks the partition count and the settings of a topic. `partitions` 0 allows any count. */
static enum status compare(const struct survey *survey, const struct graph_topic *topic,
                           int32_t partitions, const struct broker_topic *found,
                           struct error *error)
{
    ensure(found->partition_count > 0);
    if (topic->partition == CONFIG_PARTITION_SOURCE) {
        uint32_t input = prepare_largest_input(survey->topics->items,
                                               &survey->graph->sub_topologies[topic->sub_topology]);
        int32_t largest = survey->topics->items[input].partition_count;
        if (found->partition_count < largest) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "sink \"%s\" keeps the source's partition, but topic %s has %" PRId32
                             " partitions and its input %s has %" PRId32,
                             survey->graph->nodes[topic->node].name, topic->name,
                             found->partition_count, survey->graph->topics[input].name, largest);
        }
    }
    if (partitions != 0 && found->partition_count != partitions) {
        note_refused_topic(survey, topic);
        return refuse_count(survey, topic, found->partition_count, partitions, error);
    }
    TRY(check_compacted(survey, topic, found, error));
    return prepare_check_settings(survey->program->config, topic, found, error);
}

static enum status ask_ends(const struct survey *survey, uint32_t index, int64_t *ends,
                            struct error *error)
{
    const struct topic_facts *facts = &survey->topics->items[index];
    size_t count = (size_t)facts->partition_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    for (int32_t p = 0; p < facts->partition_count; p++) {
        partitions[p] = (struct broker_partition){survey->graph->topics[index].name, p};
    }
    return broker_log_ends(survey->broker, partitions, count, ends, error);
}

static enum status read_ends(const struct survey *survey, uint32_t index, struct error *error)
{
    struct topic_facts *facts = &survey->topics->items[index];
    ensure(facts->ends == NULL && facts->partition_count > 0);
    int64_t *ends = memory_allocate((size_t)facts->partition_count * sizeof *ends);
    facts->ends = ends;
    return ask_ends(survey, index, ends, error);
}

/* A topic that was created anew with more partitions has no offsets, and needs another cure. */
static enum status check_growth(const struct survey *survey, const struct graph_sub_topology *part,
                                int32_t partitions, struct error *error)
{
    for (uint32_t i = 0; i < part->input_count; i++) {
        const struct graph_topic *topic = &survey->graph->topics[part->inputs[i]];
        int32_t count = survey->topics->items[part->inputs[i]].partition_count;
        struct broker_offset offset = {topic->name, 0, BROKER_NO_OFFSET, ""};
        struct offset_metadata metadata;
        if (topic->role != TOPIC_SOURCE || count <= partitions) {
            continue;
        }
        const char *application = survey->program->config->application;
        TRY(broker_committed_unstable(survey->broker, application, &offset, 1, ANSWER_MS, error));
        metadata_read(&metadata, offset.metadata, application);
        if (metadata.known) {
            return growth_refuse(survey->graph, topic, partitions, count, error);
        }
    }
    return STATUS_OK;
}

/* Takes a topic with a wrong partition count as deleted, and with a repartition the changelog of
   its readers. That is no cure for the topic of a sink, whose positions would outlast it. */
static void assume_deletion(const struct survey *survey, uint32_t index, int32_t found,
                            int32_t needed)
{
    const struct graph_topic *topic = &survey->graph->topics[index];
    if (!graph_holds_state(topic) || needed == 0 || found == needed) {
        return;
    }
    const struct graph_sub_topology *part = &survey->graph->sub_topologies[topic->sub_topology];
    survey->deleted[index] = true;
    if (part->stateful) {
        survey->deleted[part->changelog_topic] = true;
    }
}

static bool is_deleted(const struct survey *survey, uint32_t index)
{
    return survey->deleted != NULL && survey->deleted[index];
}

/* The topics before `index` are surveyed already. A missing one gets the count that it will have.
 */
static enum status survey_topic(const struct survey *survey, uint32_t index, struct error *error)
{
    const struct graph_topic *topic = &survey->graph->topics[index];
    struct topic_facts *facts = &survey->topics->items[index];
    int32_t partitions = topic->partitions;
    struct broker_topic found;
    if (topic->role == TOPIC_CHOSEN) {
        return STATUS_OK;
    }
    enum status status = broker_topic_get(survey->broker, topic->name, &found, error);
    facts->missing = status == STATUS_NOT_FOUND;
    TRY(facts->missing ? STATUS_OK : status);
    if (facts->missing && roles[topic->role].user != NULL) {
        if (survey->missing == NULL || topic->role == TOPIC_SOURCE) {
            return missing(survey, topic, error);
        }
        if (survey->missing->status == STATUS_OK) { /* The first error names the others too. */
            (void)missing(survey, topic, survey->missing);
        }
        return STATUS_OK;
    }
    if (topic->role == TOPIC_CHANGELOG) {
        const struct graph_sub_topology *part = &survey->graph->sub_topologies[topic->sub_topology];
        bool is_gone = facts->missing || is_deleted(survey, index);
        TRY(is_gone ? STATUS_OK : check_growth(survey, part, found.partition_count, error));
        TRY(count_inputs(survey, part, &partitions, error));
    }
    if (survey->deleted != NULL && !facts->missing) {
        assume_deletion(survey, index, found.partition_count, partitions);
    }
    if (facts->missing || is_deleted(survey, index)) {
        facts->partition_count = partitions != 0 ? partitions : default_partitions(survey, topic);
        return STATUS_OK;
    }
    TRY(compare(survey, topic, partitions, &found, error));
    facts->partition_count = found.partition_count;
    facts->retention_delete_ms = found.delete_retention_ms;
    return STATUS_OK;
}

/* Another instance may have created it first, so it is compared all the same. */
static enum status create_topic(const struct survey *survey, uint32_t index, struct error *error)
{
    const struct graph_topic *topic = &survey->graph->topics[index];
    const struct topic_facts *facts = &survey->topics->items[index];
    TRY(survey_topic(survey, index,
                     error)); /* Its count may follow that of a topic just created. */
    if (facts->missing) {
        struct internal_topic wanted = {survey->program->config, topic, facts->partition_count};
        TRY(internal_topic_create(&wanted, survey->broker, error));
        TRY(survey_topic(survey, index, error));
    }
    return facts->missing ? error_set(error, STATUS_RETRY, ERROR_NO_TOPIC,
                                      "internal topic %s was created but is not there", topic->name)
                          : STATUS_OK;
}

/* ---- The group ---- */

static int32_t existing_partitions(const struct survey *survey, uint32_t index)
{
    const struct topic_facts *facts = &survey->topics->items[index];
    return facts->missing ? 0 : facts->partition_count;
}

/* Whether a changelog or this instance's folder holds state of the application. */
static enum status find_state(const struct survey *survey, struct error *error)
{
    ensure(!survey->topics->begun);
    const struct config *config = survey->program->config;
    for (uint32_t t = 0; t < survey->graph->topic_count; t++) {
        const struct graph_topic *topic = &survey->graph->topics[t];
        int32_t count =
            topic->role == TOPIC_CHANGELOG ? survey->topics->items[t].partition_count : 0;
        AUTO_FREE int64_t *ends = memory_allocate((size_t)(count + 1) * sizeof *ends);
        if (count > 0 && !survey->topics->items[t].missing && !survey->topics->begun) {
            TRY(ask_ends(survey, t, ends, error));
        }
        for (int32_t p = 0; p < count && !survey->topics->begun; p++) {
            survey->topics->begun = ends[p] > 0;
        }
        survey->topics->begun |=
            count > 0 && lost_state_has_store(
                             config, &survey->graph->sub_topologies[topic->sub_topology], count);
    }
    return STATUS_OK;
}

/* Whether a partition ever held a committed record. Its offset range does not show that, because
   aborted records have offsets too. */
static enum status was_written(struct broker *broker, const char *topic, int32_t partition,
                               bool *written, struct error *error)
{
    struct consumer_assignment all = {.topic = topic, .partition = partition};
    int64_t end = 0;
    TRY(broker_log_range(broker, topic, partition, &all.offset, &end, error));
    *written = all.offset > 0;
    if (*written || end == 0) {
        return STATUS_OK;
    }
    struct consumer *reader = NULL;
    struct consumer_event event = {.kind = CONSUMER_END};
    TRY(consumer_open(broker, &(struct consumer_options){0}, &reader, error));
    enum status status = consumer_assign(reader, &all, 1, error);
    if (status == STATUS_OK) {
        status = consumer_poll(reader, ANSWER_MS, &event, error);
    }
    *written = status == STATUS_OK && event.kind == CONSUMER_RECORD;
    if (*written) {
        consumer_release(reader, &event.record);
    }
    consumer_close(reader);
    TRY(status);
    return event.kind == CONSUMER_NOTHING
               ? error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                           "topic %s partition %" PRId32 " cannot be read now", topic, partition)
               : STATUS_OK;
}

/* Whether a topic is a repartition, or the changelog of a state that reads only those. The
   hand-over writes to the changelog alone. */
static bool is_behind_repartition(const struct graph *graph, uint32_t topic)
{
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        if (sub->stateful && sub->changelog_topic == topic) {
            return graph->topics[sub->inputs[0]].role == TOPIC_REPARTITION;
        }
    }
    return graph->topics[topic].role == TOPIC_REPARTITION;
}

/* A transaction that wrote to such a topic has committed offsets too. So if the group has none of
   Leat's offsets, it has lost them. */
static enum status find_lost_offsets(const struct survey *survey, struct error *error)
{
    ensure(!survey->topics->begun);
    for (uint32_t t = 0; t < survey->graph->topic_count; t++) {
        const struct graph_topic *topic = &survey->graph->topics[t];
        int32_t count =
            is_behind_repartition(survey->graph, t) ? existing_partitions(survey, t) : 0;
        for (int32_t p = 0; p < count && !survey->topics->offsets_lost; p++) {
            TRY(was_written(survey->broker, topic->name, p, &survey->topics->offsets_lost, error));
        }
    }
    return STATUS_OK;
}

/* A task with state finds its offsets in its commit marker. A task without state would read its
   input again, and every state downstream would count those records twice. */
static enum status refuse_lost_offsets(const struct survey *survey, struct error *error)
{
    ensure(survey->topics->offsets_lost);
    const struct graph *graph = survey->graph;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        uint32_t i = 0;
        while (i < sub->input_count && survey->topics->items[sub->inputs[i]].committed) {
            i++;
        }
        if (i < sub->input_count && !sub->stateful && graph_feeds_state(graph, s)) {
            return error_set(
                error, STATUS_FATAL, ERROR_MISMATCH,
                "the group \"%s\" has lost its offsets of topic %s: reading it again would count "
                "its records twice. Nothing was processed. (Kafka deletes the offsets of a group "
                "that did not run for 7 days: offsets.retention.minutes.) To go on: set them with "
                "a tool of Kafka, then run --continue-from offsets; or run under another %s (all "
                "input again)",
                survey->program->config->application, graph->topics[sub->inputs[i]].name,
                wording_key("application"));
        }
    }
    return STATUS_OK;
}

/* Finds which inputs have committed offsets, and whether they are Leat's. */
static enum status read_offsets(const struct survey *survey, bool stable, struct error *error)
{
    struct prepared_topics *topics = survey->topics;
    ensure(!topics->begun);
    AUTO_FREE struct broker_offset *offsets = NULL;
    size_t count = 0;
    for (uint32_t s = 0; s < survey->graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &survey->graph->sub_topologies[s];
        for (uint32_t i = 0; i < sub->input_count; i++) {
            const char *name = survey->graph->topics[sub->inputs[i]].name;
            for (int32_t p = 0; p < existing_partitions(survey, sub->inputs[i]); p++) {
                offsets = memory_resize(offsets, (count + 1) * sizeof *offsets);
                offsets[count++] = (struct broker_offset){name, p, BROKER_NO_OFFSET, ""};
            }
        }
    }
    const char *application = survey->program->config->application;
    if (count > 0) { /* Otherwise only database sinks read. */
        TRY((stable ? broker_committed_stable : broker_committed_unstable)(
            survey->broker, application, offsets, count, ANSWER_MS, error));
    }
    topics->foreign = (struct foreign_offset){0};
    for (size_t i = 0; i < count; i++) {
        if (offsets[i].offset == BROKER_NO_OFFSET) {
            continue;
        }
        uint32_t topic = graph_find_input(survey->graph, offsets[i].topic);
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, application);
        TRY(metadata.importing ? metadata_refuse_import(error) : STATUS_OK);
        topics->items[topic].committed = true;
        topics->items[topic].has_own_offset |= metadata.known || metadata.reset;
        topics->begun |= topics->items[topic].has_own_offset;
        topics->has_run |= metadata.known;
        if (topics->foreign.topic == NULL && !metadata.known && !metadata.reset) {
            topics->foreign =
                (struct foreign_offset){offsets[i].topic, offsets[i].partition, offsets[i].offset};
        }
        if (metadata.known && partitioners_check(survey->graph, &survey->graph->topics[topic],
                                                 &offsets[i], survey->broker, error) != STATUS_OK) {
            note_refused_topic(survey, &survey->graph->topics[topic]);
            return error->status;
        }
    }
    return groupings_check(survey->graph, offsets, count, survey->broker, survey->regrouped,
                           survey->keeps_state ? &topics->uses_keep_state : NULL, error);
}

/* What the group had committed before any member of this process claims, so that all of its tasks
   get the same answer. */
static enum status read_group(const struct survey *survey, struct error *error)
{
    struct prepared_topics *topics = survey->topics;
    TRY(read_offsets(survey, false, error));
    if (!topics->begun) {
        TRY(find_lost_offsets(survey, error));
    }
    if (topics->offsets_lost) {
        /* Another instance may have just begun, and its commit can reach the topic first. */
        TRY(read_offsets(survey, true, error));
        topics->offsets_lost = !topics->begun;
    }
    if (topics->offsets_lost) {
        TRY(refuse_lost_offsets(survey, error));
    }
    return topics->foreign.topic != NULL && !topics->begun ? find_state(survey, error) : STATUS_OK;
}

/* ---- A reset ----
 *
 * A reset marks the inputs of a state. If a new repartition has taken the place of a source
 * (growth.h), only its own mark reaches the state: the task that now reads the source drops that
 * topic's mark with its claim.
 */

static bool has_no_offsets(const struct survey *survey, const struct graph_sub_topology *sub)
{
    for (uint32_t i = 0; i < sub->input_count; i++) {
        if (survey->topics->items[sub->inputs[i]].committed) {
            return false;
        }
    }
    return true;
}

static bool has_changelog(const struct survey *survey, const struct graph_sub_topology *sub)
{
    return sub->stateful && !survey->topics->items[sub->changelog_topic].missing;
}

static enum status read_first_offset(const struct survey *survey, uint32_t topic,
                                     struct offset_metadata *metadata, struct error *error)
{
    const char *application = survey->program->config->application;
    struct broker_offset offset = {survey->graph->topics[topic].name, 0, BROKER_NO_OFFSET, ""};
    if (!survey->topics->items[topic].missing) {
        TRY(broker_committed_unstable(survey->broker, application, &offset, 1, ANSWER_MS, error));
    }
    metadata_read(metadata, offset.metadata, application);
    return STATUS_OK;
}

static enum status check_reset(const struct survey *survey, const struct graph_sub_topology *sub,
                               uint32_t source, struct error *error)
{
    struct offset_metadata metadata;
    bool written = false;
    TRY(read_first_offset(survey, source, &metadata, error));
    TRY(metadata.reset ? was_written(survey->broker, sub->changelog, 0, &written, error)
                       : STATUS_OK);
    if (!written) {
        return STATUS_OK;
    }
    TRY(read_first_offset(survey, sub->inputs[0], &metadata, error));
    if (metadata.known) {
        return STATUS_OK; /* Another instance has just begun. */
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "topic %s was reset with a file in which the state in %s had other inputs, so "
                     "that state would stay. To go on: topology reset with this file. Nothing was "
                     "processed.",
                     survey->graph->topics[source].name, sub->changelog);
}

static enum status check_resets(const struct survey *survey, struct error *error)
{
    const struct graph *graph = survey->graph;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        bool unmarked = has_changelog(survey, sub) && has_no_offsets(survey, sub);
        for (uint32_t t = 0; unmarked && graph->topics[t].role == TOPIC_SOURCE; t++) {
            bool feeds = false;
            for (uint32_t i = 0; i < sub->input_count; i++) {
                feeds = feeds || growth_feeds_repartition(graph, t, sub->inputs[i]);
            }
            TRY(feeds ? check_reset(survey, sub, t, error) : STATUS_OK);
        }
    }
    return STATUS_OK;
}

static enum status survey_topics(const struct survey *survey, struct error *error)
{
    survey->topics->count = survey->graph->topic_count;
    survey->topics->items = memory_allocate(survey->topics->count * sizeof *survey->topics->items);
    for (uint32_t t = 0; t < survey->graph->topic_count; t++) {
        TRY(survey_topic(survey, t, error));
    }
    return STATUS_OK;
}

/* A state whose changelog is gone needs the mark too, since an instance may still have its store.
   Without the right to survey or create topics, check_resets and the self-check guard the run. */
enum status prepare_reset(const struct program *program, struct broker *broker, struct error *error)
{
    AUTO(prepare_finish) struct prepared_topics topics = {0};
    struct error missing = {0};
    const struct survey survey = {program, program->graph, broker, &topics, .missing = &missing};
    if (survey_topics(&survey, error) != STATUS_OK) {
        return error->code == ERROR_DENIED ? STATUS_OK : error->status;
    }
    for (uint32_t t = 0; t < survey.graph->topic_count; t++) {
        const struct graph_topic *topic = &survey.graph->topics[t];
        if (topic->role != TOPIC_REPARTITION || !topics.items[t].missing) {
            continue;
        }
        const struct graph_sub_topology *sub = &survey.graph->sub_topologies[topic->sub_topology];
        if (sub->stateful && create_topic(&survey, t, error) != STATUS_OK &&
            (error->code != ERROR_DENIED || has_changelog(&survey, sub))) {
            return error->status;
        }
    }
    return STATUS_OK;
}

/* ---- All checks ---- */

/* These checks do not depend on offsets or state, so they give the same answer after a reset. */
static enum status check_topics_as_they_are(const struct survey *survey, struct error *error)
{
    TRY(survey_topics(survey, error));
    TRY(stand_ins_check_counts(survey->program->config, survey->broker, error));
    bool needs_transactions = survey->graph->sub_topology_count > 0;
    return needs_transactions ? broker_check_cluster(survey->broker, error) : STATUS_OK;
}

/* Adds to the error of a wrong partition count which topics to delete. A deletion cannot be undone,
   so it is advised only if all checks pass without those topics. */
static void advise_deletion(const struct survey *survey, struct error *error)
{
    const struct graph *graph = survey->graph;
    AUTO(prepare_finish) struct prepared_topics topics = {0};
    AUTO_FREE bool *deleted = memory_allocate(graph->topic_count * sizeof *deleted);
    struct error missing = {0};
    struct error next = {0};
    const struct survey trial = {
        survey->program, graph, survey->broker, &topics, .missing = &missing, .deleted = deleted};
    bool helps = check_topics_as_they_are(&trial, &next) == STATUS_OK;
    AUTO(buffer_finish) struct buffer names = {0};
    const char *last = NULL;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (!deleted[t] || topics.items[t].missing) {
            continue;
        }
        if (last != NULL) {
            buffer_format(&names, "%s%s", names.size == 0 ? "" : ", ", last);
        }
        last = graph->topics[t].name;
    }
    struct error cause = *error;
    enum { SENTENCE_SIZE = 80 };
    if (last != NULL && helps &&
        strlen(cause.text) + names.size + strlen(last) + SENTENCE_SIZE >= sizeof cause.text) {
        log_warn("topics", "to give up the state, delete these topics: %s%s%s", buffer_text(&names),
                 names.size == 0 ? "" : ", ", last);
        (void)error_set(error, cause.status, cause.code,
                        "%s. Or give up the state: stop the job, delete the topics that the "
                        "warning names, and run topology reset",
                        cause.text);
    } else if (last != NULL && helps) {
        (void)error_set(error, cause.status, cause.code,
                        "%s. Or give up the state: stop the job, delete %s%s%s, and run topology "
                        "reset",
                        cause.text, buffer_text(&names), names.size == 0 ? "" : " and ", last);
    } else if (last != NULL) {
        (void)error_set(error, cause.status, cause.code, "%s. The file fails another check too: %s",
                        cause.text, next.text);
    }
}

static enum status check_topics(const struct survey *survey, struct error *error)
{
    enum status status = check_topics_as_they_are(survey, error);
    if (status == STATUS_FATAL && error->code == ERROR_MISMATCH) {
        advise_deletion(survey, error);
    }
    return status;
}

enum status prepare_check_reset(const struct program *program, struct broker *broker,
                                struct error *missing, struct error *error)
{
    AUTO(prepare_finish) struct prepared_topics topics = {0};
    const struct survey survey = {program, program->graph, broker, &topics, .missing = missing};
    return check_topics(&survey, error);
}

enum status prepare_check_import(const struct program *program, struct broker *broker,
                                 const int32_t *counts, struct prepared_topics *topics,
                                 struct error *missing, struct error *error)
{
    const struct graph *graph = program->graph;
    AUTO_FREE bool *deleted = memory_allocate(graph->topic_count * sizeof *deleted);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        deleted[t] = graph_holds_state(&graph->topics[t]);
    }
    const struct survey survey = {
        program, graph, broker, topics, .missing = missing, .deleted = deleted, .counts = counts};
    prepare_finish(topics);
    return check_topics_as_they_are(&survey, error);
}

/* Replaces the error if an import was interrupted, since that may have left topics of any kind. */
static enum status blame_import(const struct survey *survey, struct error *error)
{
    const char *application = survey->program->config->application;
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    struct error ignored;
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    if (error->code != ERROR_MISMATCH ||
        broker_group_offsets(survey->broker, application, &arena, &offsets, &count, &ignored) !=
            STATUS_OK) {
        return error->status;
    }
    for (size_t i = 0; i < count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, application);
        TRY(metadata.importing ? metadata_refuse_import(error) : STATUS_OK);
    }
    return error->status;
}

static enum status check_all(const struct survey *survey, enum continue_from from,
                             struct error *error)
{
    enum status status = check_topics(survey, error);
    TRY(status == STATUS_FATAL ? blame_import(survey, error) : status);
    TRY(read_group(survey, error));
    TRY(initial_sources_check(survey->graph, survey->broker, survey->topics->items, error));
    return from == CONTINUE_NOTHING ? check_resets(survey, error) : STATUS_OK;
}

static enum status check_meanings(const struct survey *survey, struct error *error)
{
    const struct plan *plan = survey->program->plan;
    bool are_old = survey->topics->compatibility.has_old_meanings;
    if (survey->graph->sub_topology_count == 0) {
        TRY(meanings_of_sinks(survey->graph, survey->broker, &are_old, error));
    }
    if (!are_old) {
        return STATUS_OK;
    }
    /* A task commits the mark of today's meanings before it opens its nodes. */
    TRY(plan->has_failed_node ? program_check(survey->program, error) : STATUS_OK);
    TRY(plan->ask_sinks == NULL ? STATUS_OK : plan->ask_sinks(survey->program, error));
    survey->topics->uses_keep_state |= plan->changed_meanings.count > 0;
    return survey->keeps_state ? STATUS_OK : meanings_refuse(plan, error);
}

/* The file is judged after a mismatch too, so that `check --online` can show all verdicts. */
enum status prepare_survey(const struct program *program, struct broker *broker,
                           struct change_options options, struct prepared_topics *topics,
                           struct error *error)
{
    ensure(program->graph != NULL && broker != NULL);
    AUTO_FREE bool *regrouped = memory_allocate(program->graph->node_count * sizeof *regrouped);
    uint32_t refused_topic = GRAPH_NONE;
    const struct survey survey = {program,
                                  program->graph,
                                  broker,
                                  topics,
                                  regrouped,
                                  .refused_topic = &refused_topic,
                                  .keeps_state = options.keeps_state};
    struct compatibility *compatibility = &topics->compatibility;
    prepare_finish(topics);
    TRY(stand_ins_check_offsets(survey.graph, broker, error));
    enum status status = check_all(&survey, options.from, error);
    if (status == STATUS_OK) {
        TRY(compatibility_check(compatibility, program, broker, topics->items, options, error));
        TRY(check_meanings(&survey, error));
        topics->uses_keep_state |= compatibility->uses_keep_state;
        return compatibility_enforce(compatibility, error);
    }
    struct error ignored;
    if (error->code != ERROR_MISMATCH ||
        compatibility_check(compatibility, program, broker, topics->items, options, &ignored) !=
            STATUS_OK) {
        return status;
    }
    bool has_cause = false;
    for (uint32_t n = 0; n < survey.graph->node_count; n++) {
        const struct graph_node *node = &survey.graph->nodes[n];
        if (regrouped[n]) {
            has_cause = true;
            compatibility_refuse(
                compatibility, node,
                node->place->view == NULL
                    ? GROUPINGS_CHANGED
                    : "its groups, its keys or their names changed; see the error");
        }
    }
    if (has_cause) {
        TRY(check_meanings(&survey, error)); /* The compiler of SQL may have changed a `by`. */
    } else {
        compatibility_refuse_readers(compatibility, survey.graph, refused_topic);
    }
    return status;
}

enum status prepare_check_offsets(const struct prepared_topics *topics, struct error *error)
{
    const struct foreign_offset *foreign = &topics->foreign;
    if (foreign->topic == NULL || !topics->begun) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "offset %" PRId64 " of topic %s partition %" PRId32
                     " was not committed by Leat, but by a tool or by another consumer in its "
                     "group, so a run would stop. To accept these offsets: run --continue-from "
                     "offsets. To compute all again: topology reset FILE --to beginning",
                     foreign->offset, foreign->topic, foreign->partition);
}

enum status prepare_check_creation(const struct program *program, struct broker *broker,
                                   const struct prepared_topics *topics, struct error *error)
{
    for (uint32_t t = 0; t < program->graph->topic_count; t++) {
        struct internal_topic wanted = {program->config, &program->graph->topics[t],
                                        topics->items[t].partition_count, .only_checks = true};
        TRY(topics->items[t].missing ? internal_topic_create(&wanted, broker, error) : STATUS_OK);
    }
    return STATUS_OK;
}

enum status prepare_create(const struct program *program, struct broker *broker, bool ends,
                           struct prepared_topics *topics, struct error *error)
{
    const struct survey survey = {program, program->graph, broker, topics};
    TRY(stand_ins_create(program->config, broker, error));
    for (uint32_t t = 0; t < survey.graph->topic_count; t++) {
        if (topics->items[t].missing) {
            TRY(create_topic(&survey, t, error));
        }
        if (ends && survey.graph->topics[t].role == TOPIC_SOURCE) {
            TRY(read_ends(&survey, t, error));
        }
    }
    return STATUS_OK;
}
