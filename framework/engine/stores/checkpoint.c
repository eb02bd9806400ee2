/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/stores/checkpoint.h"

#include "engine/stores/open_stores.h"
#include "task/time/closing.h"
#include "task/time/timer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct checkpoint {
    struct environment *env;
    struct task *task;
    int64_t offset, head_ms;
    uint64_t sequence;
    enum store_content content;
    struct buffer marker, staged; /* encoded */
    uint32_t staged_changes;      /* changelog records before the staged marker */
    int64_t flushed_us;
};

struct checkpoint *checkpoint_create(struct environment *env, struct task *task)
{
    struct checkpoint *checkpoint = memory_allocate(sizeof *checkpoint);
    *checkpoint = (struct checkpoint){.env = env, .task = task};
    return checkpoint;
}

void checkpoint_destroy(struct checkpoint *checkpoint)
{
    buffer_finish(&checkpoint->marker);
    buffer_finish(&checkpoint->staged);
    free(checkpoint);
}

int64_t checkpoint_offset(const struct checkpoint *checkpoint)
{
    return checkpoint->offset;
}

uint64_t checkpoint_sequence(const struct checkpoint *checkpoint)
{
    return checkpoint->sequence;
}

enum store_content checkpoint_content(const struct checkpoint *checkpoint)
{
    return checkpoint->content;
}

int64_t checkpoint_head_ms(const struct checkpoint *checkpoint)
{
    return checkpoint->head_ms;
}

static struct bytes view(const struct buffer *buffer)
{
    return (struct bytes){buffer->size == 0 ? NULL : buffer->data, buffer->size};
}

static void move_to(struct checkpoint *checkpoint, int64_t offset, struct bytes marker,
                    uint64_t sequence)
{
    checkpoint->offset = offset;
    checkpoint->sequence = sequence;
    checkpoint->marker.size = 0;
    buffer_append(&checkpoint->marker, marker.data, marker.size);
}

const struct commit_marker *checkpoint_marker(const struct checkpoint *checkpoint)
{
    if (checkpoint->sequence == 0) {
        return NULL;
    }
    struct arena *arena = &checkpoint->task->arena;
    struct commit_marker *marker = arena_take(arena, sizeof *marker);
    struct error error; /* cannot happen: the marker was decoded or encoded before */
    ensure(marker_decode(view(&checkpoint->marker), arena, marker, &error) == STATUS_OK);
    return marker;
}

/* ---- Watermarks ---- */

/* A marker lists the two times of a kept end like watermarks, under the node's hash plus these. */
enum { END_OF_INPUTS = 1, END_UPSTREAM = 2, ENTRIES_PER_NODE = 3 };

static struct kept_end read_kept_end(const struct commit_marker *marker, uint32_t name_hash)
{
    const struct marker_watermark *inputs = marker_find_time(marker, name_hash + END_OF_INPUTS);
    const struct marker_watermark *upstream = marker_find_time(marker, name_hash + END_UPSTREAM);
    return inputs == NULL || upstream == NULL
               ? (struct kept_end){0}
               : (struct kept_end){true, inputs->time, upstream->time};
}

void checkpoint_load_watermarks(struct task *task, const struct commit_marker *marker)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        task_keep_end(instance, read_kept_end(marker, instance->graph_node->name_hash));
        if (node_times_is_saved(instance->graph_node)) {
            node_times_restore_watermark(task->times, instance->node,
                                         marker_watermark(marker, instance->graph_node->name_hash));
        }
    }
}

/* In a marker, the smallest watermark stands for every node that has no entry of its own. */
static int64_t least_watermark(const struct task *task)
{
    int64_t least = INT64_MAX;
    for (size_t i = 0; i < task->instance_count; i++) {
        if (node_times_is_saved(task->instances[i].graph_node)) {
            least = smaller(least, node_times_watermark(task->times, task->instances[i].node));
        }
    }
    return least == INT64_MAX ? node_times_least_input(task->times) : least;
}

/* ---- In the store: "position" is offset and marker; "sequence" is 0 unless complete ---- */

enum status checkpoint_read(struct store *store, struct arena *arena,
                            struct store_position *position, struct commit_marker *marker,
                            struct error *error)
{
    struct bytes value;
    TRY(store_meta_get(store, "position", &value, error));
    value.data = arena_copy(arena, value.data, value.size);
    TRY(position_decode(value, position, error));
    return position->marker.data == NULL ? STATUS_OK
                                         : marker_decode(position->marker, arena, marker, error);
}

enum status checkpoint_check_complete(struct store *store, const struct commit_marker *marker,
                                      struct error *error)
{
    struct bytes value;
    TRY(store_meta_get(store, "sequence", &value, error));
    return !marker_is_partial(marker) && value.size == 8 && get_u64(value.data) == marker->sequence
               ? STATUS_OK
               : STATUS_NOT_FOUND;
}

enum status checkpoint_load(struct checkpoint *checkpoint, struct error *error)
{
    struct task *task = checkpoint->task;
    ensure(task->store != NULL && !task->writing);
    move_to(checkpoint, 0, (struct bytes){0}, 0);
    checkpoint->content = CONTENT_COMPLETE;
    checkpoint_load_watermarks(task, NULL);
    task_forget_timers(task);

    struct store_position position;
    struct commit_marker marker;
    enum status status = checkpoint_read(task->store, &task->arena, &position, &marker, error);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    checkpoint->offset = position.next;
    checkpoint->head_ms = position.head_ms;
    checkpoint->content = position.next == 0 ? CONTENT_HALF_BUILT : CONTENT_REPLAYING;
    if (position.marker.data == NULL) {
        return STATUS_OK;
    }
    move_to(checkpoint, position.next, position.marker, marker.sequence);
    checkpoint_load_watermarks(task, &marker);
    status = checkpoint_check_complete(task->store, &marker, error);
    if (status == STATUS_OK) {
        checkpoint->content = CONTENT_COMPLETE;
    }
    arena_reset(&task->arena);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status checkpoint_save(struct checkpoint *checkpoint, enum store_content content,
                            int64_t head_ms, struct error *error)
{
    struct task *task = checkpoint->task;
    TRY(task_begin_writing(task, error));
    const struct store_position reached = {checkpoint->offset, head_ms, view(&checkpoint->marker)};
    AUTO(buffer_finish) struct buffer value = {0};
    position_encode(&value, content == CONTENT_HALF_BUILT ? &(struct store_position){0} : &reached);
    TRY(store_meta_put(task->store, "position", view(&value), error));
    uint8_t sequence[8];
    put_u64(sequence, content == CONTENT_COMPLETE ? checkpoint->sequence : 0);
    TRY(store_meta_put(task->store, "sequence", (struct bytes){sequence, 8}, error));
    checkpoint->content = content == CONTENT_COMPLETE ? content : CONTENT_REPLAYING;
    return STATUS_OK;
}

void checkpoint_replay(struct checkpoint *checkpoint, const struct broker_record *record,
                       const struct commit_marker *marker)
{
    move_to(checkpoint, record->offset + 1, record->value, marker->sequence);
    checkpoint_load_watermarks(checkpoint->task, marker);
}

/* ---- A commit ---- */

struct bytes checkpoint_stage(struct checkpoint *checkpoint, const struct marker_offset *offsets,
                              uint32_t offset_count, uint32_t record_count, uint32_t checksum)
{
    struct task *task = checkpoint->task;
    int64_t least = least_watermark(task);
    struct marker_watermark *list =
        arena_take(&task->arena, ENTRIES_PER_NODE * task->instance_count * sizeof *list);
    uint32_t listed = 0;
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        int64_t watermark = node_times_watermark(task->times, task->instances[i].node);
        if (node_times_is_saved(node) && watermark != least) {
            list[listed++] = (struct marker_watermark){node->name_hash, watermark};
        }
        const struct kept_end *end = &task->instances[i].kept_end;
        if (end->is_known) {
            list[listed++] =
                (struct marker_watermark){node->name_hash + END_OF_INPUTS, end->inputs_ms};
            list[listed++] =
                (struct marker_watermark){node->name_hash + END_UPSTREAM, end->upstream_ms};
        }
    }
    struct commit_marker marker = {.application = checkpoint->env->config->application,
                                   .transactional_id = checkpoint->env->transactional_id,
                                   .sequence = checkpoint->sequence + 1,
                                   .stream_time = least == NO_TIME ? INT64_MIN : least,
                                   .watermarks = list,
                                   .watermark_count = listed,
                                   .record_count = record_count,
                                   .checksum = checksum,
                                   .offsets = offsets,
                                   .offset_count = offset_count};
    const struct commit_marker *last = checkpoint_marker(checkpoint);
    if (last == NULL) {
        random_uuid(&checkpoint->env->random, marker.incarnation);
    } else {
        memcpy(marker.incarnation, last->incarnation, sizeof marker.incarnation);
    }
    checkpoint->staged_changes = record_count;
    checkpoint->staged.size = 0;
    marker_encode(&checkpoint->staged, &marker);
    return view(&checkpoint->staged);
}

/* A changelog that was recreated during the run would hold this transaction alone, and yet look
   complete. Before the commit, the offsets still prove that the local store is right. */
enum status checkpoint_verify(const struct checkpoint *checkpoint, int64_t offset,
                              struct error *error)
{
    int64_t first = offset - checkpoint->staged_changes;
    if (first >= checkpoint->offset) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "changelog %s was recreated while the application runs: its next "
                     "offset is %" PRId64 ", not %" PRId64
                     " or later. Nothing was committed to it; start the application again",
                     checkpoint->task->sub->changelog, first, checkpoint->offset);
}

enum status checkpoint_apply(struct checkpoint *checkpoint, int64_t offset, struct error *error)
{
    ensure(offset >= checkpoint->offset && checkpoint->staged.size > 0);
    move_to(checkpoint, offset + 1, view(&checkpoint->staged), checkpoint->sequence + 1);
    return checkpoint_save(checkpoint, CONTENT_COMPLETE, env_wall_ms(checkpoint->env), error);
}

enum status checkpoint_flush(struct checkpoint *checkpoint, int64_t delay_us, struct error *error)
{
    const struct environment *env = checkpoint->env;
    bool due = env->now_us - checkpoint->flushed_us >= delay_us;
    if (!checkpoint->task->writing || !(due || task_is_full(checkpoint->task))) {
        return STATUS_OK;
    }
    checkpoint->flushed_us = env->now_us;
    TRY(task_commit_store(checkpoint->task, error));
    if (env->options.stores != NULL && !marker_is_partial(checkpoint_marker(checkpoint))) {
        open_stores_note(env->options.stores, checkpoint->task, checkpoint->sequence,
                         checkpoint->offset);
    }
    return STATUS_OK;
}
