/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/reconcile.h"

#include "base/log.h"
#include "base/wording.h"
#include "engine/change/stored_keys.h"
#include "engine/change/task_shape.h"
#include "engine/keys/key_watch.h"
#include "engine/recovery/chosen_offset.h"
#include "engine/recovery/empty_totals.h"
#include "engine/recovery/file_change.h"
#include "engine/recovery/replacement.h"
#include "engine/stores/audit.h"
#include "engine/time/watermark.h"
#include "policy/continuation.h"
#include "task/stores/store_format.h"
#include "task/time/sorting.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WHY_SIZE = 320 };

struct reconciler {
    struct environment *env;
    struct fence *fence;
    struct assigned_task *assigned;
    struct local_store *store;
    struct replacement *replacement; /* under way, or NULL */
    bool resets;                     /* That replacement carries out a reset. */
    bool has_replaced;               /* One was finished. */
};

/* What one self-check works with. */
struct check {
    struct reconciler *reconciler;
    bool begun;                          /* the application has run before */
    enum continue_from from;             /* as far as it still applies */
    const struct commit_marker *present; /* of the restored state; NULL: that is empty */
    struct replacement *kept;            /* NULL: no store was kept aside */
    bool torn;                           /* the changelog contradicts itself */
    char why[WHY_SIZE];
};

struct reconciler *reconciler_create(struct environment *env, struct fence *fence,
                                     struct assigned_task *assigned, struct local_store *store)
{
    struct reconciler *reconciler = memory_allocate(sizeof *reconciler);
    *reconciler = (struct reconciler){env, fence, assigned, store, NULL};
    return reconciler;
}

void reconciler_destroy(struct reconciler *reconciler)
{
    ensure(reconciler->replacement == NULL);
    free(reconciler);
}

static enum continue_from continue_from(const struct reconciler *reconciler, bool started)
{
    return started ? CONTINUE_NOTHING : reconciler->env->options.continue_from;
}

/* Begins to replace the state by that of `kept`, which it takes, or for NULL by the empty one. */
static void replace_state(struct reconciler *reconciler, struct replacement **kept)
{
    struct override *override = &reconciler->assigned->override;
    override->replacing = override->partial = true;
    if (kept == NULL) {
        override->sequence = METADATA_EMPTY_STATE;
        reconciler->replacement = replacement_empty(reconciler->env, reconciler->assigned->task);
    } else {
        override->sequence = (int64_t)replacement_marker(*kept)->sequence;
        reconciler->replacement = *kept;
        *kept = NULL;
    }
}

void reconciler_cancel(struct reconciler *reconciler)
{
    replacement_destroy(reconciler->replacement);
    reconciler->replacement = NULL;
    reconciler->resets = false;
    reconciler->assigned->override = (struct override){0};
}

/* ---- Offsets that Leat has not committed ---- */

#define RESET_ADVICE "To compute all again: topology reset FILE --to beginning"

static const struct input *find_foreign_offset(const struct assigned_task *assigned)
{
    for (size_t i = 0; i < assigned->input_count; i++) {
        const struct input *input = &assigned->inputs[i];
        if (input->committed != BROKER_NO_OFFSET && !input->metadata.known &&
            !input->metadata.reset) {
            return input;
        }
    }
    return NULL;
}

/* A task without state has no self-check. Yet with moved offsets its results would come twice, or
   not at all. Only a job that has never run takes over from another consumer unasked. */
enum status reconciler_check_offsets(struct reconciler *reconciler, bool started,
                                     struct error *error)
{
    const struct environment *env = reconciler->env;
    struct assigned_task *assigned = reconciler->assigned;
    const struct task *task = assigned->task;
    const struct input *foreign = find_foreign_offset(assigned);
    bool begun = env->options.begun || started;
    if (foreign == NULL || (task->stateful && begun)) {
        return STATUS_OK;
    }
    if (begun && continue_from(reconciler, started) != CONTINUE_OFFSETS) {
        return error_set(
            error, STATUS_FATAL, ERROR_MISMATCH,
            "task %s: offset %" PRId64 " of topic %s partition %" PRId32
            " was not committed by Leat, but by a tool or by another consumer in its "
            "group, so records would be skipped or processed twice. Nothing was "
            "processed. To accept these offsets: run --continue-from offsets. " RESET_ADVICE,
            task->name, foreign->committed, foreign->topic, foreign->partition);
    }
    if (begun) {
        continuation_note_use(env->options.continuation);
        assigned->override.waits = true;
    }
    log_write(begun ? LOG_WARN : LOG_INFO, "recovery",
              "going on from offset=%" PRId64 " of topic=%s partition=%" PRId32
              ", which Leat did not commit%s task=%s",
              foreign->committed, foreign->topic, foreign->partition,
              begun && graph_feeds_state(env->graph, task->sub_index)
                  ? ": records that are read again count twice in the state downstream, "
                    "and skipped ones are missing there"
                  : "",
              task->name);
    return STATUS_OK;
}

/* ---- Comparing states ---- */

/* Whether the state of a marker contradicts the committed offsets, and how. */
static bool differs(const struct check *check, const struct commit_marker *marker, char *why)
{
    const struct assigned_task *assigned = check->reconciler->assigned;
    const struct audit_state state = {
        .application = check->reconciler->env->config->application,
        .changelog = assigned->task->sub->changelog,
        .marker = marker,
        .inputs = assigned->inputs,
        .input_count = assigned->input_count,
        .begun = check->begun,
    };
    return audit_differs(&state, why, WHY_SIZE);
}

/* Whether `marker` is `other`, or was written after it into the same changelog. */
static bool follows(const struct commit_marker *marker, const struct commit_marker *other)
{
    return memcmp(marker->incarnation, other->incarnation, sizeof marker->incarnation) == 0 &&
           marker->sequence >= other->sequence;
}

/* Returns a positive number if `marker` is further than `other` in an input and behind it in none,
   and 0 if their offsets are equal. */
static int compare_offsets(const struct commit_marker *marker, const struct commit_marker *other)
{
    int order = 0;
    for (uint32_t i = 0; i < other->offset_count && order >= 0; i++) {
        const struct marker_offset *at = &other->offsets[i];
        const struct marker_offset *own = marker_find(marker, at->topic, at->partition);
        int here = own == NULL ? -1 : marker_offset_compare(own, at->offset, at->done);
        order = here != 0 ? here : order;
    }
    return order;
}

/* Whether `marker` follows `other`, or is as far in every input and has all handed records. */
static bool reaches(const struct assigned_task *assigned, const struct commit_marker *marker,
                    const struct commit_marker *other)
{
    bool is_as_far = compare_offsets(marker, other) >= 0;
    FOR_EACH_INPUT (input, assigned) {
        is_as_far &= !inputs_lacks_handed(input, marker);
    }
    return is_as_far || follows(marker, other);
}

/* Whether a kept store is of no use beside the present state. The hand-over moves no offsets, so
   equal ones prove nothing for a task that reads only repartitions. An import has replaced any
   state from before it on purpose, however far that had come. */
static bool supersedes(const struct check *check)
{
    const struct commit_marker *kept = replacement_marker(check->kept);
    if (kept == NULL || follows(check->present, kept) ||
        replacement_is_before_import(check->kept, check->present)) {
        return true;
    }
    int order = compare_offsets(check->present, kept);
    bool reads_source = check->reconciler->assigned->inputs[0].source != NULL;
    return order > 0 || (order == 0 && (reads_source || check->reconciler->has_replaced));
}

/* Whether the metadata of all offsets name this sequence, and if `id` is given, its instance. */
static bool offsets_name(const struct assigned_task *assigned, int64_t sequence, const char *id)
{
    for (size_t i = 0; i < assigned->input_count; i++) {
        const struct offset_metadata *metadata = &assigned->inputs[i].metadata;
        if (metadata->sequence != sequence || (id != NULL && !is_same_instance(id, metadata->id))) {
            return false;
        }
    }
    return true;
}

/* Whether the committed offsets belong to the kept store: this instance has made both. If it had
   already begun to replace the state by that store, the store is right for any offsets. */
static bool offsets_name_kept(const struct check *check)
{
    const char *id = check->reconciler->env->transactional_id;
    const struct commit_marker *kept = replacement_marker(check->kept);
    char why[WHY_SIZE];
    return kept != NULL && offsets_name(check->reconciler->assigned, (int64_t)kept->sequence, id) &&
           (marker_is_partial(check->present) ||
            (is_same_instance(id, kept->transactional_id) && !differs(check, kept, why)));
}

/* A task without state and without offsets is new, unless a kept store or the offsets of the
   sources (lost_state.h) show otherwise. */
static bool state_is_gone(struct check *check)
{
    const struct assigned_task *assigned = check->reconciler->assigned;
    bool gone = check->present == NULL && check->begun;
    for (size_t i = 0; i < assigned->input_count; i++) {
        gone = gone && assigned->inputs[i].committed == BROKER_NO_OFFSET;
    }
    bool is_lost = check->reconciler->env->options.state_lost;
    if (gone && check->kept == NULL && (!is_lost || check->from != CONTINUE_NOTHING)) {
        log_write(is_lost ? LOG_WARN : LOG_INFO, "recovery",
                  "task %s starts with an empty state: %s", assigned->task->name,
                  is_lost ? "this instance has no store of it" : "it has committed nothing so far");
        return false;
    }
    return gone &&
           audit_note(check->why, WHY_SIZE,
                      "changelog %s and the committed offsets of topic %s are gone (were topics "
                      "deleted?)",
                      assigned->task->sub->changelog, assigned->inputs[0].topic);
}

/* ---- A mismatch ---- */

/* The message also says where a state may be that the changelog lacks. */
static enum status stop(const struct check *check, struct error *error)
{
    const struct assigned_task *assigned = check->reconciler->assigned;
    const struct offset_metadata *metadata = &assigned->inputs[0].metadata;
    char copy[160] = "";
    uint64_t keys = 0;
    if (check->kept != NULL && replacement_count_keys(check->kept, &keys, error) == STATUS_OK) {
        (void)snprintf(copy, sizeof copy, "; a local state of %" PRIu64 " keys is kept", keys);
    } else if (check->kept == NULL && check->present == NULL && metadata->known &&
               !is_same_instance(check->reconciler->env->transactional_id, metadata->id)) {
        char instance[BROKER_METADATA_SIZE];
        metadata_instance(metadata, instance);
        (void)snprintf(copy, sizeof copy,
                       "; instance \"%s\" may still have the state: run that one", instance);
    }
    const char *more =
        check->from == CONTINUE_STATE ? "; there is no state to continue from"
        : find_foreign_offset(assigned) != NULL
            ? ". A tool or another consumer in the group has set the offset. " RESET_ADVICE
            : "";
    if (check->present == NULL) {
        return error_set(
            error, STATUS_FATAL, ERROR_MISMATCH,
            "task %s: %s%s; nothing was processed. To go on: run %s--continue-from empty (the "
            "committed offsets, no state), or bring back a backup with topology import%s",
            assigned->task->name, check->why, copy,
            check->kept != NULL || check->reconciler->env->options.state_lost
                ? "--continue-from state (the local state, its offsets) or "
                : "",
            more);
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "task %s: %s%s; nothing was processed. To go on: run --continue-from state "
                     "(the local state, its offsets), offsets (the committed offsets, the newest "
                     "state there is) or empty (the committed offsets, no state)%s",
                     assigned->task->name, check->why, copy, more);
}

static enum status apply_continue_from(struct check *check, struct error *error)
{
    struct assigned_task *assigned = check->reconciler->assigned;
    enum continue_from from = check->from;
    const struct commit_marker *kept =
        from == CONTINUE_EMPTY ? NULL : replacement_marker(check->kept);
    const struct commit_marker *present =
        from == CONTINUE_EMPTY || marker_is_partial(check->present) ? NULL : check->present;
    if (from == CONTINUE_NOTHING || (from == CONTINUE_STATE && kept == NULL && present == NULL)) {
        return stop(check, error);
    }
    bool use_kept =
        kept != NULL &&
        (present == NULL ||
         !(from == CONTINUE_STATE ? follows(present, kept) : reaches(assigned, present, kept)));
    for (size_t i = 0; i < assigned->input_count; i++) {
        TRY(chosen_offset_apply(check->reconciler->env, &assigned->inputs[i],
                                use_kept ? kept : present, error));
    }
    log_warn("recovery", "self-check failed, continuing from %s with %s state: %s task=%s",
             continue_from_name(from),
             use_kept          ? "the local"
             : present == NULL ? "an empty"
                               : "the changelog's",
             check->why, assigned->task->name);
    continuation_note_use(check->reconciler->env->options.continuation);
    assigned->override.chosen = assigned->override.waits = true;
    if (use_kept || present == NULL) {
        replace_state(check->reconciler, use_kept ? &check->kept : NULL);
    }
    return STATUS_OK;
}

/* A zombie sees a mismatch too, because the task's new owner has committed between its OffsetFetch
   and its restore. So ownership is proven before anything is changed or the run is stopped. */
static enum status resolve_mismatch(struct check *check, struct error *error)
{
    struct reconciler *reconciler = check->reconciler;
    const struct assigned_task *assigned = reconciler->assigned;
    const struct task *task = assigned->task;
    TRY(fence_prove_ownership(reconciler->fence, assigned, error));
    bool sound = !check->torn &&
                 (check->present == NULL ||
                  strcmp(check->present->application, reconciler->env->config->application) == 0);
    if (inputs_were_reset(assigned)) {
        log_info("recovery", "the application was reset: the state is emptied task=%s", task->name);
        replace_state(reconciler, NULL);
        reconciler->resets = true;
    } else if (sound && offsets_name_kept(check)) {
        log_info("recovery", "changelog %s is filled again from the local store task=%s",
                 task->sub->changelog, task->name);
        replace_state(reconciler, &check->kept);
    } else if (sound && marker_is_partial(check->present) &&
               offsets_name(assigned, METADATA_EMPTY_STATE, NULL)) {
        log_info("recovery", "going on to empty the state task=%s", task->name);
        replace_state(reconciler, NULL);
    } else {
        return apply_continue_from(check, error);
    }
    return STATUS_OK;
}

/* ---- The self-check ---- */

static void delete_aside(const struct reconciler *reconciler)
{
    struct error error;
    if (directory_delete_aside(local_store_directory(reconciler->store), &error) != STATUS_OK) {
        log_warn("recovery", "%s", error.text);
    }
}

enum status reconciler_check_state(struct reconciler *reconciler, struct consumer *consumer,
                                   const char *contradiction, bool started, struct error *error)
{
    struct task *task = reconciler->assigned->task;
    struct directory *directory = local_store_directory(reconciler->store);
    struct check check = {
        .reconciler = reconciler,
        .begun = reconciler->env->options.begun || started,
        .from = continue_from(reconciler, started),
        .present = checkpoint_marker(reconciler->assigned->checkpoint),
    };
    check.torn = contradiction != NULL && audit_note(check.why, WHY_SIZE, "%s", contradiction);
    bool mismatch = check.torn || differs(&check, check.present, check.why);
    bool explained = false;
    if (mismatch && !check.torn && check.from != CONTINUE_EMPTY && check.from != CONTINUE_STATE) {
        const struct topic_facts *changelog =
            &reconciler->env->options.topics[task->sub->changelog_topic];
        TRY(file_change_explains(reconciler->assigned, check.present, consumer,
                                 !started && changelog->has_accepted_loss, &explained, error));
    }
    if (replacement_open(reconciler->env, task, directory, &check.kept, error) != STATUS_OK) {
        if (error->code != ERROR_CORRUPT) {
            return error->status;
        }
        log_warn("recovery", "a store that was kept aside cannot be read: %s", error->text);
    }
    const struct commit_marker *kept = replacement_marker(check.kept);
    enum status status = STATUS_OK;
    if ((mismatch && !explained) || state_is_gone(&check)) {
        status = resolve_mismatch(&check, error);
    } else if (check.present != NULL && supersedes(&check)) {
        delete_aside(reconciler);
    } else if (kept != NULL) {
        AUTO_FREE char *path = directory_kept(directory);
        log_warn("recovery",
                 "this broker knows nothing of the state that is in %s: it stays there, and is not "
                 "used task=%s",
                 path, task->name);
    }
    replacement_destroy(check.kept);
    return status;
}

void reconciler_give_up(struct reconciler *reconciler)
{
    const struct assigned_task *assigned = reconciler->assigned;
    struct directory *directory = local_store_directory(reconciler->store);
    struct replacement *kept = NULL;
    struct error error;
    reconciler_cancel(reconciler); /* LMDB forbids to open a store twice in one process */
    if (assigned->task->store == NULL || assigned->state == TASK_RUNNING ||
        assigned->state == TASK_SUSPENDED ||
        replacement_open(reconciler->env, assigned->task, directory, &kept, &error) != STATUS_OK ||
        kept == NULL) {
        return;
    }
    bool newer =
        checkpoint_load(assigned->checkpoint, &error) == STATUS_OK &&
        checkpoint_sequence(assigned->checkpoint) > 0 &&
        checkpoint_content(assigned->checkpoint) == CONTENT_COMPLETE &&
        reaches(assigned, checkpoint_marker(assigned->checkpoint), replacement_marker(kept));
    replacement_destroy(kept);
    if (!newer) {
        task_detach_store(assigned->task);
        if (directory_take_back(directory, &error) != STATUS_OK) {
            log_warn("recovery", "%s", error.text);
        }
    }
}

/* ---- The claim ---- */

static enum status check_format(struct reconciler *reconciler, const struct task_table *table,
                                enum continue_from from, struct error *error)
{
    struct task *task = reconciler->assigned->task;
    uint32_t held = 0;
    uint64_t keys = 0;
    if (store_format_read(task, table, &held, error) != STATUS_OK ||
        (held != table->format && store_count(table->table, &keys, error) != STATUS_OK)) {
        return task_store_failed(task, error);
    }
    if (store_format_fits(task, table, held)) {
        return STATUS_OK;
    }
    if (keys > 0 && from != CONTINUE_STATE && from != CONTINUE_EMPTY) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "task %s: store %s holds data of format %" PRIu32
                         ", but its operator declares format %" PRIu32
                         "; the data are unchanged. To go on: use the version that wrote them, or "
                         "one that reads both layouts and declares format %" PRIu32
                         "; or run --continue-from empty (the committed offsets, with an empty "
                         "state); or run under another %s (all input again)",
                         task->name, table->name, held, table->format, held,
                         wording_key("application"));
    }
    if (keys > 0) {
        continuation_note_use(reconciler->env->options.continuation);
        log_warn("recovery",
                 "store %s holds data of format %" PRIu32 ", not %" PRIu32 ": %s task=%s",
                 table->name, held, table->format,
                 from == CONTINUE_STATE ? "its operator is said to read them"
                                        : "continuing with an empty state",
                 task->name);
    }
    if (keys > 0 && from == CONTINUE_EMPTY) {
        replace_state(reconciler, NULL);
        return STATUS_OK;
    }
    return store_format_write(task, table, error);
}

/* The claim commits the signatures, and the file that wrote the state is refused from then on. So
   the operators must first accept state whose signature is not known to be theirs. */
static enum status try_operators(struct reconciler *reconciler, struct error *error)
{
    struct task *task = reconciler->assigned->task;
    bool changes_signature = false;
    TRY(task_shape_changes_signature(reconciler->assigned, &changes_signature, error));
    if (changes_signature) {
        TRY(task_open_instances(task, env_wall_ms(reconciler->env), error));
        task_close_instances(task);
        task_begin_work(task, env_wall_ms(reconciler->env));
        TRY(task_shape_check_premises(reconciler->assigned, error));
    }
    return task_shape_check_timers(reconciler->assigned, error);
}

static enum status write_claim(struct reconciler *reconciler, bool started, bool full,
                               struct error *error)
{
    struct assigned_task *assigned = reconciler->assigned;
    const struct task *task = assigned->task;
    uint32_t declared = OWN_TABLES; /* Tables of removed nodes may follow. */
    for (size_t i = 0; i < task->instance_count; i++) {
        declared += task->instances[i].plugin->store_count;
    }
    for (uint32_t t = OWN_TABLES; t < declared && reconciler->replacement == NULL; t++) {
        TRY(check_format(reconciler, &task->tables[t], continue_from(reconciler, started), error));
    }
    if (reconciler->replacement == NULL) {
        TRY(task_shape_store_layouts(assigned, error));
        TRY(task_shape_has_old_keys(assigned) ? stored_keys_check(assigned->task, error)
                                              : STATUS_OK);
        TRY(task_shape_store_kept(assigned, error));
        TRY(task_store_grace(assigned->task, error));
        TRY(try_operators(reconciler, error));
        TRY(task_shape_store_rewrites(assigned, error));
        TRY(empty_totals_claim(reconciler->env, assigned, error));
        TRY(task_open_sorters(assigned->task, error));
        return watermark_claim_first(assigned, error);
    }
    if (full) {
        return STATUS_OK;
    }
    if (replacement_marker(reconciler->replacement) == NULL) {
        TRY(key_watch_forget(assigned->keys,
                             directory_path(local_store_directory(reconciler->store)), error));
    }
    bool done = false;
    TRY(replacement_step(reconciler->replacement, &done, error));
    assigned->override.partial = !done;
    TRY(done ? task_shape_store_layouts(assigned, error) : STATUS_OK);
    return done ? task_open_sorters(assigned->task, error) : STATUS_OK;
}

enum status reconciler_prepare_claim(struct reconciler *reconciler, bool started, bool full,
                                     struct error *error)
{
    task_begin_work(reconciler->assigned->task, env_wall_ms(reconciler->env));
    enum status status = write_claim(reconciler, started, full, error);
    task_end_work(reconciler->assigned->task);
    return status;
}

void reconciler_allow_claim(struct reconciler *reconciler)
{
    reconciler->assigned->override.waits = false;
}

uint64_t reconciler_finish(struct reconciler *reconciler)
{
    bool kept = replacement_marker(reconciler->replacement) != NULL;
    uint64_t keys = 0;
    struct error ignored; /* the number is only for the log */
    if (kept && replacement_count_keys(reconciler->replacement, &keys, &ignored) != STATUS_OK) {
        keys = 0;
    }
    /* A store from before a reset could later pass for the newer state. */
    bool is_obsolete = kept || reconciler->resets;
    reconciler->has_replaced |= reconciler->replacement != NULL;
    reconciler_cancel(reconciler);
    if (is_obsolete) {
        delete_aside(reconciler);
    }
    return keys;
}
