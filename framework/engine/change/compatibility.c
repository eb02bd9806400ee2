/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks an edited topology file against the job's stored state, so that no node silently loses or
 * misreads its state. Each task describes its stateful nodes in the metadata of its committed
 * offsets. The check fetches these offsets, ignores the outdated ones, and compares each described
 * node with the node of that name in the file.
 *
 *   shape          a hash of the file's sub-topologies, their inputs and their stateful nodes
 *   current shape  the latest shape that a committed offset names
 *   signature      a number that stands for the meaning of a node's stored values
 *   node entry     a node's name hash, its signature and whether it has state
 *   reset          the command `topology reset`, which moves the offsets and discards the state
 *   verdict        the result for one node, such as new, kept or refused
 *   loss           a change that the file can run with, but only by giving up state or by going on
 *                  with a state that lacks records. It is refused without --accept-loss.
 */
#include "engine/change/compatibility.h"

#include "base/log.h"
#include "base/wording.h"
#include "engine/change/dependencies.h"
#include "engine/change/growth.h"
#include "engine/change/keyed_build.h"
#include "engine/change/meanings.h"
#include "engine/recovery/lost_state.h"
#include "policy/continuation.h"
#include "record/extensions/notes.h"
#include "topology/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECOMPUTE "empty the outputs and run topology reset FILE --to beginning --execute"

struct committed_offset {
    const struct broker_group_offset *offset;
    struct offset_metadata metadata;
    uint32_t topic; /* This indexes graph->topics, or is GRAPH_NONE if no task reads it. */
    bool valid;     /* The node entries describe the task's state as it is now. */
    bool unread;    /* The topic has unread records that count as state (find_unread). */
};

/* The working state of one compatibility check. */
struct check {
    struct compatibility *compatibility;
    const struct graph *graph;
    struct broker *broker;
    enum continue_from from;
    const struct plan *plan;
    struct plugin *const *plugins;
    bool keeps_state;
    struct arena arena;
    struct committed_offset *offsets;
    size_t count;
    struct job_shape current;
    bool incomplete; /* Some offset of an input does not tell what state its task has. */
    bool listed;
    char **topics; /* All topics of the broker, once they are `listed`. */
    size_t topic_count;
};

static void check_finish(struct check *check)
{
    texts_free(check->topics, check->topic_count);
    arena_finish(&check->arena);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared here */
#define FOR_EACH_COMMITTED(name, check)                                                            \
    for (struct committed_offset *name = (check)->offsets;                                         \
         name < (check)->offsets + (check)->count; name++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- The shape ---- */

/* Returns whether some inputs have committed offsets and others have none. Older releases of Leat
   committed no shape, so a new input is the only change that their offsets can reveal. */
static bool has_new_input(const struct check *check)
{
    const struct graph *graph = check->graph;
    AUTO_FREE bool *has_offset = memory_allocate(graph->topic_count * sizeof *has_offset);
    bool some = false;
    bool all = true;
    FOR_EACH_COMMITTED (committed, check) {
        if (committed->topic != GRAPH_NONE) {
            some = has_offset[committed->topic] = true;
        }
    }
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        all = all && (has_offset[t] || !graph_is_input(&graph->topics[t]));
    }
    return some && !all;
}

/* Finds the current shape among the offsets, and compares the file's shape with it. */
static void take_offsets(struct check *check, const struct broker_group_offset *offsets,
                         size_t count, const char *application)
{
    check->offsets = arena_take(&check->arena, count * sizeof *check->offsets);
    check->count = count;
    for (size_t i = 0; i < count; i++) {
        struct committed_offset *committed = &check->offsets[i];
        *committed = (struct committed_offset){
            .offset = &offsets[i], .topic = graph_find_input(check->graph, offsets[i].topic)};
        metadata_read(&committed->metadata, offsets[i].metadata, application);
        if (shape_is_later(committed->metadata.shape, check->current)) {
            check->current = committed->metadata.shape;
        }
    }
    struct job_shape current = check->current;
    bool is_current = current.version > 0 && current.hash == shape_hash(check->graph);
    check->compatibility->version = current.version + !is_current;
    check->compatibility->same_shape = current.version > 0 ? is_current : !has_new_input(check);
}

/* Fetches the group's offsets, and takes them. */
static enum status read_offsets(struct check *check, struct error *error)
{
    const char *application = check->graph->config->application;
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    arena_init(&check->arena, 0);
    if (check->graph->sub_topology_count > 0) { /* Otherwise no worker joins the group. */
        TRY(broker_group_offsets(check->broker, application, &check->arena, &offsets, &count,
                                 error));
    }
    take_offsets(check, offsets, count, application);
    return STATUS_OK;
}

enum status compatibility_compare_shape(struct compatibility *compatibility,
                                        const struct graph *graph, struct broker *broker,
                                        struct error *error)
{
    AUTO(check_finish) struct check check = {compatibility, graph, broker};
    return read_offsets(&check, error);
}

enum status compatibility_mark_reset(const struct graph *graph, struct broker *broker,
                                     char mark[BROKER_METADATA_SIZE], struct error *error)
{
    struct compatibility unused = {0};
    AUTO(check_finish) struct check check = {&unused, graph, broker};
    TRY(read_offsets(&check, error));
    metadata_write_reset(mark, (struct job_shape){shape_hash(graph), check.current.version + 1});
    return STATUS_OK;
}

/* ---- Which offsets are valid ---- */

/* Returns the sub-topology that reads the offset's topic, or GRAPH_NONE. */
static uint32_t reader_of(const struct check *check, const struct committed_offset *committed)
{
    return committed->topic == GRAPH_NONE ? GRAPH_NONE
                                          : check->graph->topics[committed->topic].sub_topology;
}

/* Returns whether one task has committed both offsets. */
static bool is_same_task(const struct committed_offset *committed,
                         const struct committed_offset *other)
{
    return other->metadata.has_task && other->metadata.task_hash == committed->metadata.task_hash &&
           other->offset->partition == committed->offset->partition;
}

/* Returns whether the offset no longer describes its task. An input that was removed and added
   again still has its old entries. Its task may have committed later ones on other inputs, or be
   about to empty its state after a reset. */
static bool is_outdated(const struct check *check, const struct committed_offset *committed)
{
    if (!shape_is_later(check->current, committed->metadata.shape)) {
        return false;
    }
    if (committed->topic == GRAPH_NONE) {
        return true;
    }
    FOR_EACH_COMMITTED (other, check) {
        bool sibling = other->offset->partition == committed->offset->partition &&
                       reader_of(check, other) == reader_of(check, committed);
        if (((sibling && other->metadata.reset) || is_same_task(committed, other)) &&
            shape_is_later(other->metadata.shape, committed->metadata.shape)) {
            return true;
        }
    }
    return false;
}

/* Returns whether a tool has replaced all offsets of the file's inputs. Nothing then tells whether
   those of other topics are of the last file that ran. */
static bool has_only_foreign_inputs(const struct check *check)
{
    bool has_foreign = false;
    FOR_EACH_COMMITTED (committed, check) {
        if (committed->topic != GRAPH_NONE) {
            if (committed->metadata.known || committed->metadata.reset) {
                return false;
            }
            has_foreign = true;
        }
    }
    return has_foreign;
}

/* Marks the offsets that still describe their task's state. Sets `incomplete` if an offset may not
   list all stateful nodes of its task. */
static void mark_valid_offsets(struct check *check)
{
    bool may_be_stale = has_only_foreign_inputs(check) && check->from != CONTINUE_NOTHING;
    FOR_EACH_COMMITTED (committed, check) {
        const struct offset_metadata *metadata = &committed->metadata;
        bool describes_state =
            metadata->has_all_nodes ||
            (metadata->stateless && metadata->shape.version > 0 && !metadata->has_task);
        bool matters = committed->topic != GRAPH_NONE || check->current.version == 0;
        check->incomplete = check->incomplete || (matters && metadata->known && !describes_state);
        committed->valid = metadata->has_task && !may_be_stale && !is_outdated(check, committed);
    }
}

/* Returns the NAME of a topic "<application>-NAME<suffix>", or null. Names of nodes have no
   hyphen. */
static struct bytes internal_name(const struct check *check, const char *topic, const char *suffix)
{
    const char *application = check->graph->config->application;
    size_t size = strlen(application);
    if (strncmp(topic, application, size) != 0 || topic[size] != '-') {
        return (struct bytes){0};
    }
    const char *name = topic + size + 1;
    size = strcspn(name, "-");
    return strcmp(name + size, suffix) == 0 ? (struct bytes){name, size} : (struct bytes){0};
}

/* Returns whether the offset names a stateful node that has no state yet. */
static bool has_empty_node(const struct committed_offset *committed)
{
    const char *text = committed->offset->metadata;
    for (struct node_entry entry; shape_next_entry(&text, &entry);) {
        if (!entry.has_state) {
            return true;
        }
    }
    return false;
}

/* Marks the offsets of repartition topics that have unread records for a node without state. Such
   records count as state, since their layout may depend on the node's signature, as that of partial
   aggregates does. Nothing is marked if `incomplete` is set, because an older release of Leat may
   have written the records. */
static enum status find_unread(struct check *check, struct error *error)
{
    struct arena *arena = &check->arena;
    struct broker_partition *asked = arena_take(arena, check->count * sizeof *asked);
    int64_t *ends = arena_take(arena, check->count * sizeof *ends);
    size_t count = 0;
    FOR_EACH_COMMITTED (committed, check) {
        const struct broker_group_offset *offset = committed->offset;
        committed->unread = committed->valid && !check->incomplete && has_empty_node(committed) &&
                            internal_name(check, offset->topic, "-repartition").data != NULL;
        if (committed->unread) {
            asked[count++] = (struct broker_partition){offset->topic, offset->partition};
        }
    }
    enum status status =
        count == 0 ? STATUS_OK : broker_log_ends(check->broker, asked, count, ends, error);
    bool deleted =
        status == STATUS_NOT_FOUND || (status != STATUS_OK && error->code == ERROR_NO_TOPIC);
    TRY(deleted ? STATUS_OK : status);
    FOR_EACH_COMMITTED (committed, check) {
        committed->unread = committed->unread && !deleted && *ends++ > committed->offset->offset;
    }
    return STATUS_OK;
}

/* ---- Verdicts ---- */

/* Returns the node's element of compatibility->changes, and adds one if there is none. */
static struct node_change *find_change(struct compatibility *compatibility, uint32_t name_hash)
{
    for (size_t i = 0; i < compatibility->change_count; i++) {
        if (compatibility->changes[i].name_hash == name_hash) {
            return &compatibility->changes[i];
        }
    }
    compatibility->changes = memory_resize(
        compatibility->changes, (compatibility->change_count + 1) * sizeof *compatibility->changes);
    struct node_change *change = &compatibility->changes[compatibility->change_count++];
    *change = (struct node_change){.name_hash = name_hash};
    return change;
}

/* Returns the first element with this name, or NULL. */
static struct node_change *find_named(const struct compatibility *compatibility, const char *name)
{
    for (size_t i = 0; name != NULL && i < compatibility->change_count; i++) {
        if (compatibility->changes[i].node != NULL &&
            strcmp(compatibility->changes[i].node, name) == 0) {
            return &compatibility->changes[i];
        }
    }
    return NULL;
}

/* Sets the verdict and its text, unless the node has one that is at least as severe. */
__attribute__((format(printf, 3, 4))) static void
raise_verdict(struct node_change *change, enum change_verdict verdict, const char *format, ...)
{
    if (verdict > change->verdict) {
        change->verdict = verdict;
        change->loss_fix = verdict == VERDICT_REFUSED ? NULL : change->loss_fix;
        va_list arguments;
        va_start(arguments, format);
        if (change->loss_fix == NULL) {
            (void)vsnprintf(change->text, sizeof change->text, format, arguments);
        }
        va_end(arguments);
    }
}

/* Gives the node a loss, unless it is refused or has one. */
__attribute__((format(printf, 3, 4))) static void set_loss(struct node_change *change,
                                                           const char *fix, const char *format, ...)
{
    if (change->verdict != VERDICT_REFUSED && change->loss_fix == NULL) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(change->text, sizeof change->text, format, arguments);
        va_end(arguments);
        change->loss_fix = fix;
    }
}

/* Returns the sub-topology whose name has this hash, or NULL. */
static const struct graph_sub_topology *find_sub_topology(const struct graph *graph, uint32_t hash)
{
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        if (shape_name_hash(graph->sub_topologies[s].name) == hash) {
            return &graph->sub_topologies[s];
        }
    }
    return NULL;
}

/* Sets `*name` to the name of the stateful sub-topology with this name hash. If the file has none,
   the name is taken from the broker's changelog topics. `*name` is NULL if the changelog was
   deleted. */
static enum status find_changelog(struct check *check, uint32_t hash, const char **name,
                                  struct error *error)
{
    const struct graph_sub_topology *sub = find_sub_topology(check->graph, hash);
    *name = sub != NULL && sub->stateful ? sub->name : NULL;
    if (*name == NULL && !check->listed) {
        TRY(broker_topic_list(check->broker, &check->topics, &check->topic_count, error));
        check->listed = true;
    }
    for (size_t i = 0; i < check->topic_count && *name == NULL; i++) {
        struct bytes found = internal_name(check, check->topics[i], "-changelog");
        char text[BROKER_TOPIC_SIZE];
        (void)snprintf(text, sizeof text, "%.*s", (int)found.size,
                       found.data == NULL ? "" : (const char *)found.data);
        if (found.data != NULL && shape_name_hash(text) == hash) {
            *name = arena_copy(&check->arena, text, found.size + 1);
        }
    }
    return STATUS_OK;
}

/* Refuses a node whose state is in the changelog of `old`, which is no longer its sub-topology.
   With --continue-from the user has chosen to go on without that state. */
static void check_move(const struct check *check, const struct committed_offset *committed,
                       const char *old, struct node_change *change)
{
    const struct graph *graph = check->graph;
    uint32_t reader = reader_of(check, committed);
    const struct graph_sub_topology *sub =
        reader == GRAPH_NONE ? NULL : &graph->sub_topologies[reader];
    uint32_t old_input = graph_find(graph, old);
    bool stays = sub != NULL && shape_find_node(graph, sub, change->name_hash) != NULL;
    bool added = stays && old_input != GRAPH_NONE && graph->nodes[old_input].topic != GRAPH_NONE &&
                 graph->topics[graph->nodes[old_input].topic].sub_topology == reader;
    const char *kind = stays && graph->nodes[graph_find(graph, sub->name)].kind == GRAPH_SOURCE
                           ? "source"
                           : "repartition";
    AUTO(buffer_finish) struct buffer keys = {0};
    plan_append_former_keys(
        graph, change->node == NULL ? GRAPH_NONE : graph_find(graph, change->node), &keys);
    if (check->from == CONTINUE_OFFSETS || check->from == CONTINUE_EMPTY) {
        check->compatibility->uses_continue_from = true;
        raise_verdict(change, VERDICT_UNUSED, "it goes on without its state in %s-%s-changelog",
                      graph->config->application, old);
    } else if (!stays && keys.size > 0) {
        raise_verdict(
            change, VERDICT_REFUSED,
            "its state is in %s-%s-changelog, but Leat repartitions after a new key. To go "
            "on as before, write %s. To correct the results, empty the outputs and run topology "
            "reset FILE --to beginning --execute",
            graph->config->application, old, buffer_text(&keys));
    } else if (added) {
        raise_verdict(change, VERDICT_REFUSED,
                      "its state is named after \"%s\"; give %s \"%s\" a name that sorts after it",
                      old, kind, sub->name);
    } else if (stays && old_input == GRAPH_NONE) {
        raise_verdict(change, VERDICT_REFUSED,
                      "its state is named after \"%s\"; give %s \"%s\" that name again, "
                      "and any other a name "
                      "that sorts after it",
                      old, kind, sub->name);
    } else {
        raise_verdict(change, VERDICT_REFUSED,
                      "its state is in %s-%s-changelog; undo the change, which may be upstream; "
                      "or empty the outputs and run topology reset FILE --to beginning --execute; "
                      "or give the node a new name and run once with --accept-loss",
                      graph->config->application, old);
    }
}

/* Gives the verdict that follows from the build of a keyed operator that has written the state. */
static void check_build(const struct graph_node *node, const char *metadata,
                        struct node_change *change)
{
    AUTO(buffer_finish) struct buffer text = {0};
    enum change_verdict verdict = keyed_build_compare(node, metadata, &text);
    if (verdict == change->verdict && *change->text == 0) {
        change->verdict = VERDICT_NEW; /* Only some tasks may have something to say. */
    }
    raise_verdict(change, verdict, "%s", buffer_text(&text));
}

/* Gives the verdict that follows from the signature of a node's stored state. */
static void check_signature(const struct check *check, const struct graph_node *node,
                            uint32_t stored, const char *metadata, struct node_change *change)
{
    const struct graph_signature *signature = shape_signature(check->graph, node);
    if (signature->keyed) {
        return; /* check_build covers this signature. */
    }
    switch (shape_match(signature, stored)) {
    case SIGNATURE_SAME:
        raise_verdict(change, VERDICT_KEPT, "%s", "");
        break;
    case SIGNATURE_OLDER:
        raise_verdict(change, VERDICT_EXTENDED,
                      "%s from now on; the old file cannot read this state afterwards",
                      node->time_use.lookups != 0 ? "it keeps the versions of its rows"
                                                  : "new columns count");
        break;
    case SIGNATURE_OTHER:
        if (shape_may_keep(check->graph, node, stored, metadata)) {
            check->compatibility->uses_keep_state |= check->keeps_state;
            raise_verdict(change, check->keeps_state ? VERDICT_KEPT : VERDICT_REFUSED, "%s",
                          check->keeps_state
                              ? ""
                              : "an expression of its state has changed; undo that, or run once "
                                "with --keep-state if it still means the same. To compute all "
                                "results again, " RECOMPUTE);
            break;
        }
        if (check->keeps_state && check->compatibility->has_old_meanings &&
            signature->outline != 0) {
            raise_verdict(
                change, VERDICT_REFUSED,
                "its parameters changed, and the offsets of 0.6.0 do not tell how. If you "
                "have only edited expressions, run once with --keep-state before the edit "
                "and while no input waits, and once after it. To compute all results "
                "again, " RECOMPUTE);
            break;
        }
        if (node->place->view != NULL && graph_is_join(check->graph, node)) {
            raise_verdict(change, VERDICT_REFUSED,
                          "the kind or the condition of its join changed, which its state cannot "
                          "follow; undo that. To compute all rows again, " RECOMPUTE);
            break;
        }
        if (node->place->view != NULL) {
            raise_verdict(change, VERDICT_REFUSED,
                          "its aggregates, their types, its window or its ranks changed, which its "
                          "state cannot follow; undo that (only an aggregate that is appended "
                          "after all others keeps the state), or rename the view \"%s\" to start "
                          "it empty with --accept-loss. To compute all rows again, " RECOMPUTE,
                          node->place->view);
            break;
        }
        /* Only a hash of the old values is stored, so the one that differs is not known. */
        raise_verdict(change, VERDICT_REFUSED,
                      "its parameters changed; restore them, or give the node a new name to start "
                      "it empty with --accept-loss. The change is in \"use\" or in %s%s. To "
                      "compute all results "
                      "again with this file, run topology reset FILE --to beginning --execute",
                      signature->parameters == NULL ? "" : "one of these: ",
                      signature->parameters == NULL ? "\"params\"" : signature->parameters);
        break;
    }
}

/* The offsets of 0.6.0 have no premise, so then the operator compares it (task_shape.c). */
static void check_premise(const struct graph_node *node, const char *metadata,
                          struct node_change *change)
{
    int64_t premise = node->signature.premise;
    if (premise != 0 &&
        metadata_find(metadata, METADATA_PREMISE, node->name_hash, premise) != premise) {
        set_loss(change, "undo that", "%s", node->signature.premise_loss);
    }
}

/* State that an earlier start has left unused is no loss. Then the file has run before, or the
   entry has a mark. */
static void check_removal(const struct check *check, const struct committed_offset *committed,
                          const char *old, struct node_change *change)
{
    const char *application = check->graph->config->application;
    raise_verdict(
        change, VERDICT_UNUSED,
        "a node that the file no longer has left state in %s-%s-changelog, which stays unused",
        application, old);
    if (!check->compatibility->same_shape &&
        metadata_find(committed->offset->metadata, METADATA_UNUSED, change->name_hash, 0) == 0) {
        set_loss(change, "bring it back under its old name",
                 "a %s that has state in %s-%s-changelog was removed or renamed, so that state is "
                 "given up, and a renamed one starts empty",
                 wording_either("node", "view, operator or step of a query"), application, old);
    }
}

/* Gives a verdict on the state that `entry` describes. Its node has stayed in its sub-topology, has
   moved, or is gone. */
static enum status check_state(struct check *check, const struct committed_offset *committed,
                               struct node_entry entry, struct error *error)
{
    const struct graph *graph = check->graph;
    const struct graph_sub_topology *sub = find_sub_topology(graph, committed->metadata.task_hash);
    const struct graph_node *node = sub == NULL ? NULL : shape_find_entry(graph, sub, entry);
    const char *old = NULL;
    if (node != NULL) {
        struct node_change *own = find_change(check->compatibility, node->name_hash);
        check_signature(check, node, entry.signature, committed->offset->metadata, own);
        if (node->signature.plugin != NULL) {
            check_build(node, committed->offset->metadata, own);
        }
        if (entry.has_state) {
            check_premise(node, committed->offset->metadata, own);
        }
        return STATUS_OK;
    }
    TRY(find_changelog(check, committed->metadata.task_hash, &old, error));
    struct node_change *change =
        old == NULL ? NULL : find_change(check->compatibility, entry.name_hash);
    if (change != NULL && change->node != NULL) {
        check_move(check, committed, old, change);
    } else if (change != NULL) {
        check_removal(check, committed, old, change);
    }
    return STATUS_OK;
}

/* Refuses the node, if it has state, for an error that another check gives. `topic` may be NULL. */
static void refuse_state(struct compatibility *compatibility, const struct graph_node *node,
                         const char *topic)
{
    struct node_change *change =
        shape_is_stateful(node) ? find_named(compatibility, node->name) : NULL;
    if (change != NULL && change->verdict >= VERDICT_KEPT && change->verdict != VERDICT_REFUSED) {
        change->has_own_error = true;
        raise_verdict(change, VERDICT_REFUSED, "it cannot go on with its state; see the error%s%s",
                      topic == NULL ? "" : " on topic ", topic == NULL ? "" : topic);
    }
}

/* ---- A state that has lost all of its inputs ---- */

/* Returns whether the sub-topology reads `topic`, directly or through a repartition. */
static bool reaches_task(const struct graph *graph, const struct graph_sub_topology *sub,
                         uint32_t topic)
{
    for (uint32_t i = 0; i < sub->input_count; i++) {
        if (sub->inputs[i] == topic || growth_feeds_repartition(graph, topic, sub->inputs[i])) {
            return true;
        }
    }
    return false;
}

/* Sets `lost_input` if the offset's task no longer reads any topic that its state was made from.
   The task's recovery would find the same when it compares state and offsets, but other tasks may
   have run by then. */
static void check_inputs(const struct check *check, const struct committed_offset *committed,
                         const struct topic_facts *topics)
{
    const struct graph *graph = check->graph;
    const struct graph_sub_topology *sub = find_sub_topology(graph, committed->metadata.task_hash);
    if (sub == NULL || !sub->stateful || topics[sub->changelog_topic].missing ||
        check->from != CONTINUE_NOTHING || reaches_task(graph, sub, committed->topic)) {
        return;
    }
    FOR_EACH_COMMITTED (other, check) {
        if (other->valid && is_same_task(committed, other) &&
            reaches_task(graph, sub, other->topic)) {
            return;
        }
    }
    for (uint32_t i = 0; i < sub->node_count; i++) {
        refuse_state(check->compatibility, &graph->nodes[sub->nodes[i]], committed->offset->topic);
    }
    (void)error_set(&check->compatibility->lost_input, STATUS_FATAL, ERROR_MISMATCH,
                    "the state in %s holds topic %s, which sub-topology \"%s\" no longer reads. To "
                    "go on: undo the change; or run --continue-from offsets (keep the state) or "
                    "empty (drop it). Nothing was processed.",
                    sub->changelog, committed->offset->topic, sub->name);
}

/* ---- A new join whose table the job has read before ---- */

/* Returns whether the file of this shape had the node, even if the node's task never committed. */
static bool was_in_file(const struct check *check, const struct graph_node *node,
                        struct job_shape shape)
{
    FOR_EACH_COMMITTED (committed, check) {
        const struct job_shape other = committed->metadata.shape;
        if (other.hash == shape.hash && other.version == shape.version &&
            metadata_find(committed->offset->metadata, METADATA_FEEDS, node->name_hash, 0) == 1) {
            return true;
        }
    }
    return false;
}

/* Returns whether a valid offset has an entry of the node. */
static bool has_run(const struct check *check, const struct graph_node *node)
{
    FOR_EACH_COMMITTED (committed, check) {
        if (committed->valid &&
            metadata_find(committed->offset->metadata, METADATA_STATE, node->name_hash, -1) >= 0) {
            return true;
        }
    }
    return false;
}

/* Gives a new node a loss if the job has already read a source of its table, which the node `table`
   feeds. Those rows are not read again, so the node would miss them. */
static void check_table(const struct check *check, uint32_t table, const struct graph_node *node)
{
    const struct graph *graph = check->graph;
    struct node_change *change = find_change(check->compatibility, node->name_hash);
    if (change->verdict != VERDICT_NEW || check->compatibility->same_shape ||
        has_run(check, node)) {
        return;
    }
    FOR_EACH_COMMITTED (committed, check) {
        const struct graph_topic *topic =
            committed->topic == GRAPH_NONE ? NULL : &graph->topics[committed->topic];
        if (topic != NULL && topic->role == TOPIC_SOURCE && committed->metadata.known &&
            committed->offset->offset > 0 && !was_in_file(check, node, committed->metadata.shape) &&
            (topic->node == table || graph_reaches(graph, topic->node, table, GRAPH_ANYWHERE))) {
            set_loss(change, "take it out again",
                     "it is new, so its table lacks the rows of topic %s that the job has read "
                     "before, until they are written again",
                     topic->name);
            return;
        }
    }
}

static bool needs_whole_table(const struct check *check, const struct graph_edge *edge)
{
    const struct graph_node *node = &check->graph->nodes[edge->node];
    const struct plan_input *inputs = check->plan->nodes[edge->node].inputs;
    return shape_is_stateful(node) &&
           (edge->lookup || (node->flags & NODE_HAS_PRIMARY_KEY) != 0 ||
            (!graph_is_part(check->graph, edge->node) && inputs[edge->input].is_table_port &&
             check->plugins[node->config_index]->input_count > 1));
}

static void check_tables(const struct check *check)
{
    const struct graph *graph = check->graph;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        for (uint32_t o = 0; o < graph->nodes[n].output_count; o++) {
            const struct graph_output *output = &graph->nodes[n].outputs[o];
            for (uint32_t e = 0; e < output->edge_count; e++) {
                if (needs_whole_table(check, &output->edges[e])) {
                    check_table(check, n, &graph->nodes[output->edges[e].node]);
                }
            }
        }
    }
}

/* ---- A node that returns ---- */

/* Returns whether the job has read records before this offset that lead to the node. */
static bool has_fed(const struct check *check, const struct committed_offset *committed,
                    uint32_t node)
{
    const struct graph *graph = check->graph;
    return committed->topic != GRAPH_NONE && committed->metadata.known &&
           committed->offset->offset > 0 &&
           graph_reaches(graph, graph->topics[committed->topic].node, node, GRAPH_ANYWHERE);
}

/* Returns whether a task without state, and other than the node's, has committed the offset. The
   recovery of the node's task then needs --accept-loss (recovery/file_change.c). */
static bool has_left_task(const struct check *check, const struct committed_offset *committed,
                          uint32_t node)
{
    const struct graph *graph = check->graph;
    const struct offset_metadata *metadata = &committed->metadata;
    return reader_of(check, committed) == graph->nodes[node].sub_topology && metadata->stateless &&
           !metadata->has_task;
}

/* A shipped join with a lookup table keeps nothing of the other records that it has missed. */
static bool has_fed_state(const struct check *check, const struct committed_offset *committed,
                          uint32_t node)
{
    const struct graph *graph = check->graph;
    const struct graph_time_use *use = &graph->nodes[node].time_use;
    if (!has_fed(check, committed, node) || !use->shipped || use->lookups == 0 ||
        has_left_task(check, committed, node)) {
        return has_fed(check, committed, node);
    }
    uint32_t source = graph->topics[committed->topic].node;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        for (uint32_t o = 0; o < graph->nodes[n].output_count; o++) {
            const struct graph_output *output = &graph->nodes[n].outputs[o];
            for (uint32_t e = 0; e < output->edge_count; e++) {
                if (output->edges[e].node == node && output->edges[e].lookup &&
                    (n == source || graph_reaches(graph, source, n, GRAPH_ANYWHERE))) {
                    return true;
                }
            }
        }
    }
    return false;
}

/* Returns the last file that ran the node, or version 0. `in_task` leaves out the files that had it
   in another task, and so with another state. */
static struct job_shape find_last_run(const struct check *check, uint32_t node, bool in_task)
{
    const struct graph *graph = check->graph;
    uint32_t hash = graph->nodes[node].name_hash;
    struct job_shape last_run = {0};
    FOR_EACH_COMMITTED (committed, check) {
        const char *text = committed->offset->metadata;
        const struct graph_sub_topology *sub =
            find_sub_topology(graph, committed->metadata.task_hash);
        if (metadata_find(text, METADATA_STATE, hash, -1) >= 0 &&
            metadata_find(text, METADATA_UNUSED, hash, 0) == 0 &&
            (!in_task || (sub != NULL && shape_find_node(graph, sub, hash) != NULL)) &&
            shape_is_later(committed->metadata.shape, last_run)) {
            last_run = committed->metadata.shape;
        }
    }
    return last_run;
}

/* Returns whether a file after `last_run` may have had the node with another state. */
static bool may_have_moved(const struct check *check, uint32_t node, struct job_shape last_run)
{
    bool may = shape_is_later(find_last_run(check, node, false), last_run);
    FOR_EACH_COMMITTED (committed, check) {
        may |= committed->metadata.reset && shape_is_later(committed->metadata.shape, last_run);
    }
    return may;
}

/* Returns whether a file without the node has read an input of the node since its last run. */
static bool was_left_out(const struct check *check, uint32_t node)
{
    struct job_shape last_run = find_last_run(check, node, true);
    last_run = last_run.version > 0 ? last_run : find_last_run(check, node, false);
    bool has_stayed = !may_have_moved(check, node, last_run), has_read = false;
    FOR_EACH_COMMITTED (committed, check) {
        const struct job_shape shape = committed->metadata.shape;
        has_read |= shape_is_later(shape, last_run) && has_fed_state(check, committed, node) &&
                    !(has_stayed && was_in_file(check, &check->graph->nodes[node], shape));
    }
    return has_read && !check->incomplete && !check->compatibility->same_shape;
}

/* Gives a loss to each node that would go on with the state from before its removal. */
static void check_returns(const struct check *check)
{
    struct compatibility *compatibility = check->compatibility;
    for (size_t i = 0; i < compatibility->change_count; i++) {
        struct node_change *change = &compatibility->changes[i];
        if (change->verdict >= VERDICT_KEPT && change->verdict < VERDICT_STALE &&
            was_left_out(check, graph_find(check->graph, change->node))) {
            set_loss(change, "take it out again",
                     "its state has missed the records that were read while the file lacked it, "
                     "so its results may be too low");
            change->verdict = VERDICT_STALE;
        }
    }
}

/* ---- State that no longer answers its query in SQL ---- */

static bool has_read_input(const struct check *check, uint32_t node)
{
    FOR_EACH_COMMITTED (committed, check) {
        if (has_fed(check, committed, node)) {
            return true;
        }
    }
    return false;
}

static enum staleness compare_query(const struct check *check, const struct sql_dependent *node,
                                    bool has_state, struct buffer *text)
{
    AUTO(buffer_finish) struct buffer texts = {0};
    FOR_EACH_COMMITTED (committed, check) {
        const char *metadata = committed->offset->metadata;
        if (committed->metadata.known && !is_outdated(check, committed)) {
            buffer_append(&texts, (const void *)&metadata, sizeof metadata);
        }
    }
    enum staleness staleness =
        dependencies_compare(node, (const char *const *)(void *)texts.data,
                             texts.size / sizeof(const char *), has_state, text);
    bool is_accepted =
        check->keeps_state && (staleness == STALE_CHANGED || staleness == STALE_EARLIER);
    check->compatibility->uses_keep_state |= is_accepted;
    return is_accepted ? STALE_NOT : staleness;
}

static bool is_query_recorded(const struct check *check, const struct sql_dependent *node)
{
    FOR_EACH_COMMITTED (committed, check) {
        if (committed->metadata.known && !is_outdated(check, committed) &&
            dependencies_are_recorded(node, committed->offset->metadata)) {
            return true;
        }
    }
    return false;
}

static void check_stored_rows(const struct check *check, const struct sql_dependent *dependent,
                              uint32_t index)
{
    const struct graph_node *node = &check->graph->nodes[index];
    struct node_change *change = find_change(check->compatibility, node->name_hash);
    AUTO(buffer_finish) struct buffer text = {0};
    bool has_state = change->verdict >= VERDICT_KEPT;
    enum staleness staleness = compare_query(check, dependent, has_state, &text);
    check->compatibility->lacks_queries |= has_state && !is_query_recorded(check, dependent);
    if (change->loss_fix != NULL) {
        return;
    }
    if (change->verdict == VERDICT_EXTENDED && node->place->view != NULL &&
        staleness < STALE_CHANGED) {
        (void)snprintf(change->text, sizeof change->text,
                       "%s%s; the old file cannot read this state afterwards%s", buffer_text(&text),
                       staleness == STALE_NOT ? "a DECIMAL is wider, or an aggregate is appended"
                       : staleness == STALE_MISSING
                           ? ", and lacks each stored row until that changes"
                           : "; new columns count from now on",
                       staleness == STALE_NOT ? "" : ". To compute all rows again, " RECOMPUTE);
    } else if (change->verdict == VERDICT_NEW && !check->compatibility->same_shape &&
               !has_run(check, node) && *change->text == 0) {
        change->is_told = true;
        (void)snprintf(
            change->text, sizeof change->text,
            "it lacks the records that the job has read before; to compute all rows, " RECOMPUTE);
    } else if (staleness >= STALE_EARLIER) {
        change->is_told = staleness == STALE_EARLIER && change->verdict < VERDICT_STALE;
        raise_verdict(change, VERDICT_STALE,
                      "%s, so what it has stored does not answer the query; the edit applies only "
                      "to later records. To compute all rows again, " RECOMPUTE "%s",
                      buffer_text(&text),
                      change->verdict == VERDICT_EXTENDED
                          ? ". The old file cannot read this state afterwards"
                          : "");
    }
}

/* A verdict upstream tells the same, with the same fix. */
static void check_written_rows(const struct check *check, const struct sql_dependent *view,
                               uint32_t index)
{
    struct compatibility *compatibility = check->compatibility;
    for (size_t i = 0; i < compatibility->change_count; i++) {
        const struct node_change *change = &compatibility->changes[i];
        if (change->node != NULL && change->verdict >= VERDICT_STALE && !change->is_told &&
            graph_reaches(check->graph, graph_find(check->graph, change->node), index,
                          GRAPH_ANYWHERE)) {
            return;
        }
    }
    AUTO(buffer_finish) struct buffer text = {0};
    if (compare_query(check, view, true, &text) > STALE_APPENDED) {
        text_list_add(
            &compatibility->warnings,
            memory_format("view \"%s\": %s, so each row that it has written stays stale until that "
                          "row changes; to write all rows again, " RECOMPUTE,
                          view->name, buffer_text(&text)));
    }
}

/* Checks the nodes with state first, and then the views that write a table. */
static void check_queries(const struct check *check)
{
    const struct graph *graph = check->graph;
    for (int of_views = 0; of_views < 2; of_views++) {
        for (const struct sql_dependent *dependent = sql_first_dependent(graph->config->sql);
             dependent != NULL; dependent = dependent->next) {
            uint32_t index = graph_find(graph, dependent->name);
            if (index == GRAPH_NONE || !has_read_input(check, index)) {
                continue;
            }
            const struct graph_node *node = &graph->nodes[index];
            if (!of_views && shape_is_stateful(node)) {
                check_stored_rows(check, dependent, index);
            } else if (of_views && !shape_is_stateful(node) && node->place->view != NULL) {
                check_written_rows(check, dependent, index);
            }
        }
    }
}

/* ---- All nodes ---- */

/* A part with state, such as the rows of an aggregate over a table, has the name of its node and
 * follows it. The two get one verdict, the more severe one. */
static void merge_parts(struct compatibility *compatibility)
{
    size_t count = compatibility->change_count;
    compatibility->change_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct node_change change = compatibility->changes[i];
        struct node_change *owner = find_named(compatibility, change.node);
        if (owner == NULL) {
            compatibility->changes[compatibility->change_count++] = change;
        } else if (change.verdict > owner->verdict &&
                   (owner->loss_fix == NULL || change.verdict == VERDICT_REFUSED)) {
            change.name_hash = owner->name_hash;
            *owner = change;
        }
    }
}

/* Gives each stateful node its verdict. A verdict begins as new or unknown, and each committed node
   entry can only make it more severe. */
static enum status check_nodes(struct check *check, const struct topic_facts *topics,
                               struct error *error)
{
    const struct graph *graph = check->graph;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (shape_is_stateful(&graph->nodes[n])) {
            struct node_change *change =
                find_change(check->compatibility, graph->nodes[n].name_hash);
            change->node = graph->nodes[n].name;
            change->verdict = check->incomplete ? VERDICT_UNKNOWN : VERDICT_NEW;
        }
    }
    FOR_EACH_COMMITTED (committed, check) {
        const char *text = committed->valid ? committed->offset->metadata : "";
        for (struct node_entry entry; shape_next_entry(&text, &entry);) {
            TRY(entry.has_state || committed->unread ? check_state(check, committed, entry, error)
                                                     : STATUS_OK);
        }
    }
    FOR_EACH_COMMITTED (committed, check) {
        if (committed->valid && topics != NULL) {
            check_inputs(check, committed, topics);
        }
    }
    check_tables(check);
    merge_parts(check->compatibility);
    check_returns(check);
    check_queries(check);
    check->compatibility->made = true;
    return STATUS_OK;
}

/* A local store may still have the lost state, and R8 then offers to go on with it. */
static enum status check_lost_state(const struct check *check, const struct topic_facts *topics,
                                    struct error *error)
{
    struct compatibility *compatibility = check->compatibility;
    if (check->count == 0 || topics == NULL) {
        return STATUS_OK;
    }
    const struct lost_state_search search = {check->graph, check->broker, topics,
                                             check->offsets[0].offset, check->count};
    for (uint32_t s = 0; s < check->graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &check->graph->sub_topologies[s];
        enum status status = lost_state_check(&search, sub, error);
        if (status == STATUS_OK || error->code != ERROR_MISMATCH) {
            TRY(status);
        } else if (check->from == CONTINUE_EMPTY || check->from == CONTINUE_OFFSETS) {
            log_warn("recovery", "continuing from %s, although the state in %s is lost",
                     continue_from_name(check->from), sub->changelog);
            compatibility->uses_continue_from = true;
        } else if (lost_state_has_store(check->graph->config, sub,
                                        topics[sub->changelog_topic].partition_count)) {
            compatibility->state_lost = true;
        } else {
            compatibility->lost_input = *error;
        }
    }
    return STATUS_OK;
}

/* One marked offset is enough, since the run that wrote it has passed the check. */
static bool has_old_meanings(const struct check *check)
{
    bool has_run = false;
    FOR_EACH_COMMITTED (committed, check) {
        if (committed->metadata.known && !is_outdated(check, committed)) {
            if (meanings_are_marked(committed->offset->metadata)) {
                return false;
            }
            has_run = true;
        }
    }
    return has_run;
}

enum status compatibility_check(struct compatibility *compatibility, const struct program *program,
                                struct broker *broker, const struct topic_facts *topics,
                                struct change_options options, struct error *error)
{
    AUTO(check_finish)
    struct check check = {compatibility,    program->graph,     broker, options.from, program->plan,
                          program->plugins, options.keeps_state};
    compatibility_finish(compatibility);
    TRY(read_offsets(&check, error));
    mark_valid_offsets(&check);
    compatibility->has_old_meanings = has_old_meanings(&check);
    TRY(find_unread(&check, error));
    TRY(check_lost_state(&check, topics, error));
    return check_nodes(&check, topics, error);
}

enum status compatibility_check_export(struct compatibility *compatibility,
                                       const struct program *program,
                                       const struct exported_group *group, struct error *error)
{
    const struct graph *graph = program->graph;
    AUTO(check_finish)
    struct check check = {compatibility,
                          graph,
                          .plan = program->plan,
                          .plugins = program->plugins,
                          .keeps_state = group->keeps_state,
                          .listed = true};
    compatibility_finish(compatibility);
    arena_init(&check.arena, 0);
    check.topics = (char **)memory_allocate((group->state_count + 1) * sizeof *check.topics);
    for (; check.topic_count < group->state_count; check.topic_count++) {
        check.topics[check.topic_count] = memory_format(
            "%s-%s-changelog", graph->config->application, group->states[check.topic_count]);
    }
    take_offsets(&check, group->offsets, group->count, group->application);
    mark_valid_offsets(&check);
    FOR_EACH_COMMITTED (committed, &check) {
        for (size_t i = 0; i < group->unread_count; i++) {
            committed->unread |= strcmp(group->unread_topics[i], committed->offset->topic) == 0;
        }
    }
    return check_nodes(&check, NULL, error);
}

void compatibility_finish(struct compatibility *compatibility)
{
    text_list_finish(&compatibility->warnings);
    free(compatibility->changes);
    *compatibility = (struct compatibility){0};
}

/* ---- Acting on the verdicts ---- */

void compatibility_refuse(struct compatibility *compatibility, const struct graph_node *node,
                          const char *text)
{
    struct node_change *change = find_change(compatibility, node->name_hash);
    change->verdict = VERDICT_NEW;
    raise_verdict(change, VERDICT_REFUSED, "%s", text);
}

void compatibility_refuse_readers(struct compatibility *compatibility, const struct graph *graph,
                                  uint32_t topic)
{
    const struct graph_topic *cause = topic == GRAPH_NONE ? NULL : &graph->topics[topic];
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (cause == NULL || graph->nodes[n].sub_topology == cause->sub_topology ||
            (cause->role == TOPIC_REPARTITION &&
             graph_reaches(graph, cause->node, n, GRAPH_ANYWHERE))) {
            refuse_state(compatibility, &graph->nodes[n], cause == NULL ? NULL : cause->name);
        }
    }
}

enum status compatibility_enforce(const struct compatibility *compatibility, struct error *error)
{
    for (size_t i = 0; i < compatibility->change_count; i++) {
        const struct node_change *change = &compatibility->changes[i];
        if (change->verdict == VERDICT_REFUSED && !change->has_own_error) {
            log_info("runtime",
                     "to discard the state and compute everything again with this file, run: "
                     "topology reset FILE --to beginning --execute (without --execute "
                     "it tells what would be lost)");
            return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                             "%s: %s. Nothing was processed.", wording_node(change->node).text,
                             change->text);
        }
    }
    if (compatibility->lost_input.status != STATUS_OK) {
        *error = compatibility->lost_input;
    }
    return compatibility->lost_input.status;
}

char *compatibility_describe(const struct node_change *change)
{
    return change->node == NULL
               ? memory_text(change->text)
               : memory_format("%s: %s", wording_node(change->node).text, change->text);
}

enum status compatibility_refuse_losses(struct compatibility *compatibility, struct error *error)
{
    enum status status = STATUS_OK;
    for (size_t i = 0; i < compatibility->change_count; i++) {
        struct node_change *change = &compatibility->changes[i];
        if (change->loss_fix == NULL) {
            continue;
        }
        AUTO_FREE char *loss = compatibility_describe(change);
        change->verdict = VERDICT_REFUSED;
        if (status != STATUS_OK) {
            log_warn("runtime", "--accept-loss would accept this too: %s", loss);
            continue;
        }
        status = error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                           "%s. To go on: %s; or run once with --accept-loss; or, to compute all "
                           "results again, " RECOMPUTE ". Nothing was processed.",
                           loss, change->loss_fix);
    }
    return status;
}

void compatibility_warn(const struct compatibility *compatibility,
                        struct continuation *continuation)
{
    for (size_t i = 0; i < compatibility->change_count; i++) {
        const struct node_change *change = &compatibility->changes[i];
        if (change->loss_fix != NULL) {
            AUTO_FREE char *loss = compatibility_describe(change);
            continuation_note_loss(continuation, loss);
        } else if (change->node == NULL) {
            log_warn("runtime", "%s", change->text);
        } else if (*change->text != 0) {
            log_write(change->is_told ? LOG_INFO : LOG_WARN, "runtime", "%s: %s",
                      wording_node(change->node).text, change->text);
        }
    }
    for (size_t i = 0; i < compatibility->warnings.count; i++) {
        log_warn("runtime", "%s", compatibility->warnings.items[i]);
    }
}

const char *compatibility_verdict_name(enum change_verdict verdict)
{
    static const char *const names[] = {"new",       "unknown", "kept",   "extended",
                                        "converted", "stale",   "unused", "refused"};
    return names[verdict];
}
