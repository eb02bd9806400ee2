/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/cleanup.h"

#include "base/log.h"
#include "engine/offset_metadata.h"
#include "engine/stores/checkpoint.h"
#include "state/directory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    LOOKS_PER_DELAY = 10,
    LONGEST_PAUSE_MS = 60000, /* between two looks at the directories */
    STOP_CHECK_MS = 100,
    ASK_MS = 1000,
    READ_MS = 10000,  /* The search for a changelog's last commit marker ends after this. */
    TAIL_OFFSETS = 16 /* It reads so many offsets first, and then so many times as many. */
};

/* A stateful task of the job, wherever it runs. */
struct candidate {
    const struct graph_sub_topology *sub;
    int32_t partition;
    char *name, *path;
    int64_t unused_since_ms; /* monotonic; -1: its directory is missing or locked */
};

/* What the broker shows of a task. */
struct other_copies {
    char owner[BROKER_METADATA_SIZE]; /* the instance that has committed last */
    char owner_id[TRANSACTIONAL_ID_SIZE];
    int64_t start, end; /* of the changelog */
    uint64_t sequence;  /* of its last commit marker; 0: it has none */
    uint8_t incarnation[16];
    bool is_imported;
};

static bool is_stopped(const struct worker_options *options)
{
    return atomic_load(options->stop) != 0;
}

/* ---- The other copies ---- */

/* STATUS_NOT_FOUND unless another instance has claimed the task. */
static enum status find_owner(const struct worker_options *options, const struct candidate *task,
                              struct other_copies *copies, struct error *error)
{
    const struct config *config = options->program->config;
    struct broker_offset offset = {options->program->graph->topics[task->sub->inputs[0]].name,
                                   task->partition, BROKER_NO_OFFSET, ""};
    struct offset_metadata metadata;
    TRY(broker_committed_unstable(options->broker, config->application, &offset, 1, ASK_MS, error));
    metadata_read(&metadata, offset.metadata, config->application);
    if (!metadata.known || metadata.sequence <= METADATA_EMPTY_STATE) {
        return STATUS_NOT_FOUND;
    }
    metadata_instance(&metadata, copies->owner);
    memcpy(copies->owner_id, metadata.id, sizeof copies->owner_id);
    return strcmp(copies->owner, config->instance) == 0 ? STATUS_NOT_FOUND : STATUS_OK;
}

static enum status take_marker(struct other_copies *copies, struct bytes value, struct error *error)
{
    AUTO(arena_finish) struct arena arena;
    struct commit_marker marker;
    arena_init(&arena, 0);
    TRY(marker_decode(value, &arena, &marker, error));
    copies->sequence = marker_is_partial(&marker) ? 0 : marker.sequence;
    copies->is_imported = marker_is_imported(&marker);
    memcpy(copies->incarnation, marker.incarnation, sizeof copies->incarnation);
    return STATUS_OK;
}

/* Takes the commit markers from the consumer's position up to the end of the changelog. */
static enum status read_tail(const struct worker_options *options, struct consumer *consumer,
                             struct other_copies *copies, struct error *error)
{
    int64_t until_ms = clock_monotonic_ms(options->clock) + READ_MS;
    while (!is_stopped(options) && clock_monotonic_ms(options->clock) < until_ms) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        TRY(consumer_poll(consumer, STOP_CHECK_MS, &event, error));
        if (event.kind == CONSUMER_END) {
            return STATUS_OK;
        }
        if (event.kind == CONSUMER_RECORD) {
            bool is_last = event.record.offset + 1 >= copies->end;
            enum status status = marker_is_key(event.record.key)
                                     ? take_marker(copies, event.record.value, error)
                                     : STATUS_OK;
            consumer_release(consumer, &event.record);
            if (status != STATUS_OK || is_last) {
                return status;
            }
        }
    }
    return is_stopped(options) ? STATUS_NOT_FOUND
                               : error_set(error, STATUS_RETRY, ERROR_OTHER,
                                           "the end of its changelog was not read in time");
}

/* Records of open and aborted transactions may follow the last marker. */
static enum status find_last_marker(const struct worker_options *options,
                                    const struct candidate *task, struct other_copies *copies,
                                    struct error *error)
{
    TRY(broker_log_range(options->broker, task->sub->changelog, task->partition, &copies->start,
                         &copies->end, error));
    struct consumer_assignment tail = {task->sub->changelog, task->partition,
                                       .offset = copies->end};
    for (int64_t size = TAIL_OFFSETS; copies->sequence == 0 && tail.offset > copies->start;
         size *= TAIL_OFFSETS) {
        struct consumer *consumer = NULL;
        tail.offset = larger(copies->end - size, copies->start);
        TRY(consumer_open(options->broker, &(struct consumer_options){0}, &consumer, error));
        enum status status = consumer_assign(consumer, &tail, 1, error);
        status = status == STATUS_OK ? read_tail(options, consumer, copies, error) : status;
        consumer_close(consumer);
        TRY(status);
    }
    return STATUS_OK;
}

/* ---- The store ---- */

/* Returns why the changelog cannot replace a store with this marker, or NULL if it can. */
static const char *find_doubt(const struct commit_marker *marker, const struct other_copies *copies)
{
    if (copies->start > 0) {
        return "records were deleted from the start of its changelog";
    }
    if (copies->sequence == 0 ||
        memcmp(marker->incarnation, copies->incarnation, sizeof copies->incarnation) != 0) {
        /* An import has replaced the state on purpose. */
        return copies->sequence > 0 && copies->is_imported ? NULL
                                                           : "its changelog was lost or replaced";
    }
    /* A former standby copy of an idle task has the owner's last commit. */
    bool is_copy = marker->sequence == copies->sequence &&
                   strcmp(marker->transactional_id, copies->owner_id) == 0;
    return marker->sequence < copies->sequence || is_copy ? NULL
                                                          : "its changelog is not ahead of it";
}

/* A store without a checkpoint holds no state. One that cannot be read is left to the user. */
static enum status compare_store(const struct candidate *task, const struct other_copies *copies,
                                 const char **doubt, struct error *error)
{
    struct store *store = NULL;
    struct store_position position = {0};
    struct commit_marker marker;
    AUTO(arena_finish) struct arena arena;
    arena_init(&arena, 0);
    enum status status =
        store_lmdb_open(task->path, &(struct store_options){.read_only = true}, &store, error);
    if (status == STATUS_OK) {
        status = checkpoint_read(store, &arena, &position, &marker, error);
        store_close(store);
    }
    if (status == STATUS_OK && position.marker.data != NULL) {
        *doubt = find_doubt(&marker, copies);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status remove_locked(const struct candidate *task, struct directory *directory,
                                 const struct other_copies *copies, struct error *error)
{
    AUTO_FREE char *kept = directory_kept(directory);
    const char *doubt = "an older store is kept beside it";
    if (kept == NULL) {
        doubt = NULL;
        TRY(compare_store(task, copies, &doubt, error));
    }
    if (doubt != NULL) {
        log_warn("state",
                 "the store of a task that has moved may be the only copy of its state, since %s. "
                 "If the job is sound, stop this instance and delete %s task=%s",
                 doubt, task->path, task->name);
        return STATUS_OK;
    }
    TRY(directory_delete_aside(directory, error));
    TRY(directory_remove(directory, error));
    log_info("state", "removed the store of a task that has moved to instance=%s task=%s",
             copies->owner, task->name);
    return STATUS_OK;
}

/* The broker is asked before the lock is taken, so that a task that returns does not wait for it.
   If the task has run here in between, its store is ahead of the answer, and stays. */
static enum status try_removal(const struct worker_options *options, const struct candidate *task,
                               struct error *error)
{
    struct other_copies copies = {0};
    struct directory *directory = NULL;
    TRY(find_owner(options, task, &copies, error));
    TRY(find_last_marker(options, task, &copies, error));
    enum status status = directory_lock(task->path, &directory, NULL, error);
    if (status != STATUS_OK) {
        return status == STATUS_RETRY ? STATUS_NOT_FOUND : status;
    }
    status = remove_locked(task, directory, &copies, error);
    directory_unlock(directory);
    return status;
}

/* ---- The thread ---- */

/* A store that stays is looked at again after another delay. */
static void look_at(const struct worker_options *options, struct candidate *task)
{
    int64_t now_ms = clock_monotonic_ms(options->clock);
    if (access(task->path, F_OK) != 0 || directory_is_locked(task->path)) {
        task->unused_since_ms = -1;
    } else if (task->unused_since_ms < 0) {
        task->unused_since_ms = now_ms;
    } else if (now_ms - task->unused_since_ms >= options->program->config->state.cleanup_delay_ms) {
        struct error error;
        enum status status = try_removal(options, task, &error);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            log_warn("state", "the store of a task that has moved is not removed yet: %s task=%s",
                     error.text, task->name);
        }
        task->unused_since_ms = -1;
    }
}

static struct candidate *list_tasks(const struct worker_options *options, size_t *count)
{
    const struct graph *graph = options->program->graph;
    const struct config *config = graph->config;
    struct candidate *tasks = NULL;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        for (int32_t p = 0; sub->stateful && p < options->topics[sub->inputs[0]].partition_count;
             p++) {
            char *name = memory_format("%s-%" PRId32, sub->name, p);
            char *path = memory_format("%s/%s/%s/%s", config->state.directory, config->application,
                                       config->instance, name);
            tasks = memory_resize(tasks, (*count + 1) * sizeof *tasks);
            tasks[(*count)++] = (struct candidate){sub, p, name, path, -1};
        }
    }
    return tasks;
}

bool cleanup_is_needed(const struct graph *graph)
{
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        if (graph->sub_topologies[s].stateful) {
            return graph->config->state.standby != CONFIG_STANDBY_ALL;
        }
    }
    return false;
}

enum status cleanup_run(const struct worker_options *options, struct error *error)
{
    (void)error;
    size_t count = 0;
    AUTO_FREE struct candidate *tasks = list_tasks(options, &count);
    int64_t pause_ms = smaller(options->program->config->state.cleanup_delay_ms / LOOKS_PER_DELAY,
                               LONGEST_PAUSE_MS);
    int64_t looked_ms = clock_monotonic_ms(options->clock);
    while (!is_stopped(options)) {
        clock_sleep_ms(options->clock, STOP_CHECK_MS);
        if (clock_monotonic_ms(options->clock) - looked_ms < pause_ms) {
            continue;
        }
        for (size_t i = 0; i < count && !is_stopped(options); i++) {
            look_at(options, &tasks[i]);
        }
        looked_ms = clock_monotonic_ms(options->clock);
    }
    for (size_t i = 0; i < count; i++) {
        free(tasks[i].name);
        free(tasks[i].path);
    }
    return STATUS_OK;
}
