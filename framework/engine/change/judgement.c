/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/judgement.h"

#include "base/log.h"
#include "engine/change/growth.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A committed offset. */
struct witness {
    const struct broker_group_offset *offset;
    struct offset_metadata metadata;
    uint32_t topic; /* Its index in the graph; GRAPH_NONE: the file does not read it. */
    bool counts;    /* Its entries describe the state of its task as it is now. */
    bool unread;    /* It is of a repartition that has unread records. */
};

struct hearing {
    struct judgement *judgement;
    const struct graph *graph;
    struct broker *broker;
    enum continue_from from;
    struct arena arena;
    struct witness *witnesses;
    size_t count;
    struct job_shape current;
    bool incomplete; /* Some offset of an input does not tell what state its task has. */
    bool listed;
    char **topics; /* All of the broker, once they are `listed`. */
    size_t topic_count;
};

static void hearing_finish(struct hearing *hearing)
{
    for (size_t i = 0; i < hearing->topic_count; i++) {
        free(hearing->topics[i]);
    }
    free((void *)hearing->topics);
    arena_finish(&hearing->arena);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared here */
#define EACH_WITNESS(name, hearing)                                                                \
    for (struct witness *name = (hearing)->witnesses;                                              \
         name < (hearing)->witnesses + (hearing)->count; name++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- The shape ---- */

/* The offsets of an older release name no shape. A new input is the one change that they show. */
static bool has_new_input(const struct hearing *hearing)
{
    const struct graph *graph = hearing->graph;
    AUTO_FREE bool *committed = memory_allocate(graph->topic_count * sizeof *committed);
    bool some = false;
    bool all = true;
    EACH_WITNESS(witness, hearing)
    {
        if (witness->topic != GRAPH_NONE) {
            some = committed[witness->topic] = true;
        }
    }
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        all = all && (committed[t] || !graph_is_input(&graph->topics[t]));
    }
    return some && !all;
}

static enum status read_offsets(struct hearing *hearing, struct error *error)
{
    const char *application = hearing->graph->config->application;
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    arena_init(&hearing->arena, 0);
    if (hearing->graph->sub_topology_count > 0) { /* Otherwise no worker joins the group. */
        TRY(broker_group_offsets(hearing->broker, application, &hearing->arena, &offsets, &count,
                                 error));
    }
    hearing->witnesses = arena_take(&hearing->arena, count * sizeof *hearing->witnesses);
    hearing->count = count;
    for (size_t i = 0; i < count; i++) {
        struct witness *witness = &hearing->witnesses[i];
        *witness = (struct witness){.offset = &offsets[i],
                                    .topic = graph_find_input(hearing->graph, offsets[i].topic)};
        metadata_read(&witness->metadata, offsets[i].metadata, application);
        if (shape_is_later(witness->metadata.shape, hearing->current)) {
            hearing->current = witness->metadata.shape;
        }
    }
    struct job_shape current = hearing->current;
    bool is_current = current.version > 0 && current.hash == shape_hash(hearing->graph);
    hearing->judgement->version = current.version + !is_current;
    hearing->judgement->same_shape = current.version > 0 ? is_current : !has_new_input(hearing);
    return STATUS_OK;
}

enum status judgement_compare_shape(struct judgement *judgement, const struct graph *graph,
                                    struct broker *broker, struct error *error)
{
    AUTO(hearing_finish) struct hearing hearing = {judgement, graph, broker};
    return read_offsets(&hearing, error);
}

enum status judgement_mark_reset(const struct graph *graph, struct broker *broker,
                                 char mark[BROKER_METADATA_SIZE], struct error *error)
{
    struct judgement unused = {0};
    AUTO(hearing_finish) struct hearing hearing = {&unused, graph, broker};
    TRY(read_offsets(&hearing, error));
    metadata_write_reset(mark, (struct job_shape){shape_hash(graph), hearing.current.version + 1});
    return STATUS_OK;
}

/* ---- Which offsets count ---- */

static uint32_t reader_of(const struct hearing *hearing, const struct witness *witness)
{
    return witness->topic == GRAPH_NONE ? GRAPH_NONE
                                        : hearing->graph->topics[witness->topic].sub_topology;
}

static bool of_one_task(const struct witness *witness, const struct witness *other)
{
    return other->metadata.has_task && other->metadata.task_hash == witness->metadata.task_hash &&
           other->offset->partition == witness->offset->partition;
}

/* An input that comes back has the entries of its time. Its task may have committed later ones on
   its other inputs, or be about to empty its state after a reset. */
static bool is_outdated(const struct hearing *hearing, const struct witness *witness)
{
    if (!shape_is_later(hearing->current, witness->metadata.shape)) {
        return false;
    }
    if (witness->topic == GRAPH_NONE) {
        return true;
    }
    EACH_WITNESS(other, hearing)
    {
        bool sibling = other->offset->partition == witness->offset->partition &&
                       reader_of(hearing, other) == reader_of(hearing, witness);
        if (((sibling && other->metadata.reset) || of_one_task(witness, other)) &&
            shape_is_later(other->metadata.shape, witness->metadata.shape)) {
            return true;
        }
    }
    return false;
}

static void choose_witnesses(struct hearing *hearing)
{
    EACH_WITNESS(witness, hearing)
    {
        const struct offset_metadata *metadata = &witness->metadata;
        bool tells = metadata->has_all_nodes ||
                     (metadata->stateless && metadata->shape.version > 0 && !metadata->has_task);
        bool matters = witness->topic != GRAPH_NONE || hearing->current.version == 0;
        hearing->incomplete = hearing->incomplete || (matters && metadata->known && !tells);
        witness->counts = metadata->has_task && !is_outdated(hearing, witness);
    }
}

/* The NAME of a topic "<application>-NAME<suffix>", or null. Names of nodes have no hyphen. */
static struct bytes internal_name(const struct hearing *hearing, const char *topic,
                                  const char *suffix)
{
    const char *application = hearing->graph->config->application;
    size_t size = strlen(application);
    if (strncmp(topic, application, size) != 0 || topic[size] != '-') {
        return (struct bytes){0};
    }
    const char *name = topic + size + 1;
    size = strcspn(name, "-");
    return strcmp(name + size, suffix) == 0 ? (struct bytes){name, size} : (struct bytes){0};
}

static bool has_empty_node(const struct witness *witness)
{
    const char *text = witness->offset->metadata;
    for (struct node_note note; shape_next_note(&text, &note);) {
        if (!note.has_state) {
            return true;
        }
    }
    return false;
}

/* Records in a repartition may have the layout of their node's signature, as partials do. While an
   older release has committed too, it may have written them. */
static enum status find_unread(struct hearing *hearing, struct error *error)
{
    struct arena *arena = &hearing->arena;
    struct broker_partition *asked = arena_take(arena, hearing->count * sizeof *asked);
    int64_t *ends = arena_take(arena, hearing->count * sizeof *ends);
    size_t count = 0;
    EACH_WITNESS(witness, hearing)
    {
        const struct broker_group_offset *offset = witness->offset;
        witness->unread = witness->counts && !hearing->incomplete && has_empty_node(witness) &&
                          internal_name(hearing, offset->topic, "-repartition").data != NULL;
        if (witness->unread) {
            asked[count++] = (struct broker_partition){offset->topic, offset->partition};
        }
    }
    enum status status =
        count == 0 ? STATUS_OK : broker_log_ends(hearing->broker, asked, count, ends, error);
    bool deleted =
        status == STATUS_NOT_FOUND || (status != STATUS_OK && error->code == ERROR_NO_TOPIC);
    TRY(deleted ? STATUS_OK : status);
    EACH_WITNESS(witness, hearing)
    {
        witness->unread = witness->unread && !deleted && *ends++ > witness->offset->offset;
    }
    return STATUS_OK;
}

/* ---- Verdicts ---- */

static struct node_change *find_change(struct judgement *judgement, uint32_t name_hash)
{
    for (size_t i = 0; i < judgement->change_count; i++) {
        if (judgement->changes[i].name_hash == name_hash) {
            return &judgement->changes[i];
        }
    }
    judgement->changes = memory_resize(judgement->changes,
                                       (judgement->change_count + 1) * sizeof *judgement->changes);
    struct node_change *change = &judgement->changes[judgement->change_count++];
    *change = (struct node_change){.name_hash = name_hash};
    return change;
}

__attribute__((format(printf, 3, 4))) static void
give(struct node_change *change, enum change_verdict verdict, const char *format, ...)
{
    if (verdict > change->verdict) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(change->text, sizeof change->text, format, arguments);
        va_end(arguments);
        change->verdict = verdict;
    }
}

static const struct graph_sub_topology *find_sub_topology(const struct graph *graph, uint32_t hash)
{
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        if (shape_name_hash(graph->sub_topologies[s].name) == hash) {
            return &graph->sub_topologies[s];
        }
    }
    return NULL;
}

/* Offsets hold only a hash of the sub-topology's name, so the topics tell the name. `*name` is NULL
   if the changelog was deleted. */
static enum status find_changelog(struct hearing *hearing, uint32_t hash, const char **name,
                                  struct error *error)
{
    const struct graph_sub_topology *sub = find_sub_topology(hearing->graph, hash);
    *name = sub != NULL && sub->stateful ? sub->name : NULL;
    if (*name == NULL && !hearing->listed) {
        TRY(broker_topic_list(hearing->broker, &hearing->topics, &hearing->topic_count, error));
        hearing->listed = true;
    }
    for (size_t i = 0; i < hearing->topic_count && *name == NULL; i++) {
        struct bytes found = internal_name(hearing, hearing->topics[i], "-changelog");
        char text[BROKER_TOPIC_SIZE];
        (void)snprintf(text, sizeof text, "%.*s", (int)found.size,
                       found.data == NULL ? "" : (const char *)found.data);
        if (found.data != NULL && shape_name_hash(text) == hash) {
            *name = arena_copy(&hearing->arena, text, found.size + 1);
        }
    }
    return STATUS_OK;
}

/* The node's state is in the changelog of the sub-topology `old`, which is no longer its own. With
   --continue-from the user has chosen to go on without that state. */
static void judge_move(const struct hearing *hearing, const struct witness *witness,
                       const char *old, struct node_change *change)
{
    const struct graph *graph = hearing->graph;
    uint32_t reader = reader_of(hearing, witness);
    const struct graph_sub_topology *sub =
        reader == GRAPH_NONE ? NULL : &graph->sub_topologies[reader];
    uint32_t holder = graph_find(graph, old);
    bool stays = sub != NULL && shape_find_node(graph, sub, change->name_hash) != NULL;
    bool added = stays && holder != GRAPH_NONE && graph->nodes[holder].topic != GRAPH_NONE &&
                 graph->topics[graph->nodes[holder].topic].sub_topology == reader;
    const char *kind = stays && graph->nodes[graph_find(graph, sub->name)].kind == GRAPH_SOURCE
                           ? "source"
                           : "repartition";
    if (hearing->from == CONTINUE_OFFSETS || hearing->from == CONTINUE_EMPTY) {
        give(change, VERDICT_UNUSED, "it goes on without its state in %s-%s-changelog",
             graph->config->application, old);
    } else if (added) {
        give(change, VERDICT_REFUSED,
             "its state is named after \"%s\"; give %s \"%s\" a name that sorts after it", old,
             kind, sub->name);
    } else if (stays && holder == GRAPH_NONE) {
        give(
            change, VERDICT_REFUSED,
            "its state is named after \"%s\"; give %s \"%s\" that name again, and any other a name "
            "that sorts after it",
            old, kind, sub->name);
    } else {
        give(change, VERDICT_REFUSED,
             "its state is in %s-%s-changelog; undo the change, or give the node a new name",
             graph->config->application, old);
    }
}

static void judge_signature(const struct graph_signature *signature, uint32_t stored,
                            struct node_change *change)
{
    switch (shape_match(signature, stored)) {
    case SIGNATURE_SAME:
        give(change, VERDICT_KEPT, "%s", "");
        break;
    case SIGNATURE_OLDER:
        give(change, VERDICT_EXTENDED,
             "new columns count from now on; the old file cannot read this state afterwards");
        break;
    case SIGNATURE_OTHER:
        give(change, VERDICT_REFUSED, SHAPE_PARAMETERS_CHANGED);
        break;
    }
}

static enum status judge_state(struct hearing *hearing, const struct witness *witness,
                               struct node_note note, struct error *error)
{
    const struct graph *graph = hearing->graph;
    const struct graph_sub_topology *sub = find_sub_topology(graph, witness->metadata.task_hash);
    const struct graph_node *node =
        sub == NULL ? NULL : shape_find_node(graph, sub, note.name_hash);
    const char *old = NULL;
    if (node != NULL) {
        judge_signature(shape_signature(graph, node), note.signature,
                        find_change(hearing->judgement, note.name_hash));
        return STATUS_OK;
    }
    TRY(find_changelog(hearing, witness->metadata.task_hash, &old, error));
    struct node_change *change =
        old == NULL ? NULL : find_change(hearing->judgement, note.name_hash);
    if (change != NULL && change->node != NULL) {
        judge_move(hearing, witness, old, change);
    } else if (change != NULL) {
        give(change, VERDICT_UNUSED,
             "a node that the file no longer has left state in %s-%s-changelog, which stays unused",
             graph->config->application, old);
    }
    return STATUS_OK;
}

/* ---- A state that has lost all of its inputs ---- */

static bool reaches_task(const struct graph *graph, const struct graph_sub_topology *sub,
                         uint32_t topic)
{
    for (uint32_t i = 0; i < sub->input_count; i++) {
        if (sub->inputs[i] == topic || growth_regroups(graph, topic, sub->inputs[i])) {
            return true;
        }
    }
    return false;
}

/* R8 would find the same, but only after other tasks have run. */
static void judge_inputs(const struct hearing *hearing, const struct witness *witness,
                         const struct topic_facts *topics)
{
    const struct graph *graph = hearing->graph;
    const struct graph_sub_topology *sub = find_sub_topology(graph, witness->metadata.task_hash);
    if (sub == NULL || !sub->stateful || topics[sub->changelog_topic].missing ||
        hearing->from != CONTINUE_NOTHING || reaches_task(graph, sub, witness->topic)) {
        return;
    }
    EACH_WITNESS(other, hearing)
    {
        if (other->counts && of_one_task(witness, other) &&
            reaches_task(graph, sub, other->topic)) {
            return;
        }
    }
    (void)error_set(&hearing->judgement->lost_input, STATUS_FATAL, ERROR_MISMATCH,
                    "the state in %s holds topic %s, which sub-topology \"%s\" no longer reads. To "
                    "go on: undo the change; or run --continue-from offsets (keep the state) or "
                    "empty (drop it). Nothing was processed.",
                    sub->changelog, witness->offset->topic, sub->name);
}

/* ---- A new node whose lookup table the job has read before ---- */

static bool has_run(const struct hearing *hearing, const struct graph_node *node)
{
    EACH_WITNESS(witness, hearing)
    {
        if (witness->counts &&
            metadata_find(witness->offset->metadata, METADATA_STATE, node->name_hash, -1) >= 0) {
            return true;
        }
    }
    return false;
}

/* The node would find no row for most keys, and say no more than that. */
static void judge_table(const struct hearing *hearing, uint32_t table,
                        const struct graph_node *node)
{
    const struct graph *graph = hearing->graph;
    struct node_change *change = find_change(hearing->judgement, node->name_hash);
    if (change->verdict != VERDICT_NEW || has_run(hearing, node)) {
        return;
    }
    EACH_WITNESS(witness, hearing)
    {
        const struct graph_topic *topic =
            witness->topic == GRAPH_NONE ? NULL : &graph->topics[witness->topic];
        if (topic != NULL && topic->role == TOPIC_SOURCE && witness->metadata.known &&
            witness->offset->offset > 0 &&
            (topic->node == table || graph_reaches(graph, topic->node, table, GRAPH_ANYWHERE))) {
            (void)snprintf(change->text, sizeof change->text,
                           "its table lacks the rows of topic %s that the job has read before; "
                           "write them again, or use topology reset",
                           topic->name);
            return;
        }
    }
}

static void judge_tables(const struct hearing *hearing)
{
    const struct graph *graph = hearing->graph;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        for (uint32_t o = 0; o < graph->nodes[n].output_count; o++) {
            const struct graph_output *output = &graph->nodes[n].outputs[o];
            for (uint32_t e = 0; e < output->edge_count; e++) {
                const struct graph_node *node = &graph->nodes[output->edges[e].node];
                if (output->edges[e].lookup && shape_is_stateful(node)) {
                    judge_table(hearing, n, node);
                }
            }
        }
    }
}

enum status judgement_make(struct judgement *judgement, const struct graph *graph,
                           struct broker *broker, const struct topic_facts *topics,
                           enum continue_from from, struct error *error)
{
    AUTO(hearing_finish) struct hearing hearing = {judgement, graph, broker, from};
    judgement_finish(judgement);
    TRY(read_offsets(&hearing, error));
    choose_witnesses(&hearing);
    TRY(find_unread(&hearing, error));
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (shape_is_stateful(&graph->nodes[n])) {
            struct node_change *change = find_change(judgement, graph->nodes[n].name_hash);
            change->node = graph->nodes[n].name;
            change->verdict = hearing.incomplete ? VERDICT_UNKNOWN : VERDICT_NEW;
        }
    }
    EACH_WITNESS(witness, &hearing)
    {
        const char *text = witness->counts ? witness->offset->metadata : "";
        for (struct node_note note; shape_next_note(&text, &note);) {
            TRY(note.has_state || witness->unread ? judge_state(&hearing, witness, note, error)
                                                  : STATUS_OK);
        }
        if (witness->counts) {
            judge_inputs(&hearing, witness, topics);
        }
    }
    judge_tables(&hearing);
    judgement->made = true;
    return STATUS_OK;
}

void judgement_finish(struct judgement *judgement)
{
    free(judgement->changes);
    *judgement = (struct judgement){0};
}

/* ---- What follows ---- */

void judgement_refuse(struct judgement *judgement, const struct graph_node *node, const char *text)
{
    struct node_change *change = find_change(judgement, node->name_hash);
    change->verdict = VERDICT_NEW;
    give(change, VERDICT_REFUSED, "%s", text);
}

enum status judgement_enforce(const struct judgement *judgement, struct error *error)
{
    for (size_t i = 0; i < judgement->change_count; i++) {
        const struct node_change *change = &judgement->changes[i];
        if (change->verdict == VERDICT_REFUSED) {
            return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                             "node \"%s\": %s. Nothing was processed.", change->node, change->text);
        }
    }
    if (judgement->lost_input.status != STATUS_OK) {
        *error = judgement->lost_input;
    }
    return judgement->lost_input.status;
}

void judgement_warn(const struct judgement *judgement)
{
    for (size_t i = 0; i < judgement->change_count; i++) {
        const struct node_change *change = &judgement->changes[i];
        if (change->node == NULL) {
            log_warn("runtime", "%s", change->text);
        } else if (*change->text != 0) {
            log_warn("runtime", "node \"%s\": %s", change->node, change->text);
        }
    }
}

const char *judgement_verdict_name(enum change_verdict verdict)
{
    static const char *const names[] = {"new", "unknown", "kept", "extended", "unused", "refused"};
    return names[verdict];
}
