/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/reset.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "broker/member_file.h"
#include "engine/change/compatibility.h"
#include "engine/change/former_members.h"
#include "outlet/outlet.h"
#include "outlet/progress.h"
#include "state/directory.h"

#include <fts.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { GRACE_MS = 5000, AGAIN_MS = 500, UNANSWERED_MS = 30000 };

enum status reset_find_sink(const struct program *program, const char *name,
                            const struct config_sink **sink, struct error *error)
{
    const struct config *config = program->config;
    size_t i = 0;
    while (i < config->sink_count && strcmp(config->sinks[i].name, name) != 0) {
        i++;
    }
    if (i == config->sink_count) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_OTHER,
                         "--sink: %s has no sink \"%s\"; `topology describe` lists them",
                         config->file, name);
    }
    *sink = &config->sinks[i];
    if ((*sink)->use == NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_OTHER,
                         "--sink: \"%s\" writes a topic, so it has no position of its own; reset "
                         "the application without --sink",
                         name);
    }
    if (outlet_keeps_positions(program_outlet(program, i), (*sink)->delivery)) {
        return error_set(
            error, STATUS_BAD_CONFIG, ERROR_OTHER,
            "--sink: the position of \"%s\" is in its database; set next_offset there, "
            "and last_hash to 0",
            name);
    }
    return STATUS_OK;
}

static bool is_dropped(const struct reset *reset, const struct position *position)
{
    return reset->to.sink == NULL && position->topic->role == TOPIC_REPARTITION;
}

/* A repartition starts at its log end offset, so whatever is unread in it is dropped. */
static enum status find_offset(const struct reset *reset, const struct position *position,
                               int64_t *offset, struct error *error)
{
    struct broker *broker = reset->positions.broker;
    const char *topic = position->topic->name;
    int64_t unused = 0;
    if (position->partition < 0) {
        *offset = -1;
        return STATUS_OK;
    }
    if (is_dropped(reset, position)) {
        return broker_log_range(broker, topic, position->partition, &unused, offset, error);
    }
    if (reset->to.beginning) {
        return broker_log_range(broker, topic, position->partition, offset, &unused, error);
    }
    if (reset->to.end) {
        *offset = position->end;
        return STATUS_OK;
    }
    return broker_offset_at(broker, topic, position->partition, reset->to.time_ms, offset, error);
}

static enum status find_offsets(struct reset *reset, bool sources_too, struct error *error)
{
    for (size_t i = 0; i < reset->positions.count; i++) {
        const struct position *position = &reset->positions.items[i];
        if (sources_too || is_dropped(reset, position)) {
            TRY(find_offset(reset, position, &reset->offsets[i], error));
        }
    }
    return STATUS_OK;
}

enum status reset_plan(struct reset *reset, const struct program *program, struct broker *broker,
                       struct reset_target to, struct error *error)
{
    *reset = (struct reset){.to = to};
    TRY(positions_open(program, broker, to.sink != NULL ? POSITIONS_SINKS : POSITIONS_MEMBERS,
                       &reset->positions, error));
    if (to.sink != NULL) {
        positions_keep_group(&reset->positions, to.sink->group);
    }
    reset->offsets = memory_allocate(reset->positions.count * sizeof *reset->offsets);
    return find_offsets(reset, true, error);
}

/* Gives the new offsets of a sink their metadata. */
static enum status keep_versions(const struct positions *positions, struct broker_offset *offsets,
                                 size_t count, struct error *error)
{
    AUTO_FREE struct broker_offset *old = memory_copy(offsets, count * sizeof *offsets);
    TRY(broker_committed_unstable(positions->broker, positions->group, old, count, UNANSWERED_MS,
                                  error));
    for (size_t i = 0; i < count; i++) {
        struct progress progress = {offsets[i].topic, offsets[i].partition};
        progress_read(&progress, &old[i]);
        progress_reset(&progress, offsets[i].offset);
        progress_write(&progress, positions->config->instance, &offsets[i]);
    }
    return STATUS_OK;
}

/* The ends of the repartitions are fetched again once the group is empty: the open transactions of
   members that have left write nothing behind them. `members` gets the names of the others. */
static enum status commit_offsets(struct reset *reset, struct buffer *members, struct error *error)
{
    struct positions *positions = &reset->positions;
    TRY(positions_members(positions, error));
    if (positions->member_count > 0) {
        members->size = 0;
        positions_names(positions, members);
        return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                         "%s runs as instance %s: stop it first; nothing was changed",
                         positions->config->application, buffer_text(members));
    }
    TRY(find_offsets(reset, false, error));
    char mark[BROKER_METADATA_SIZE] = "";
    if (reset->to.sink == NULL) {
        TRY(compatibility_mark_reset(positions->program->graph, positions->broker, mark, error));
    }
    AUTO_FREE struct broker_offset *offsets = memory_allocate(positions->count * sizeof *offsets);
    size_t count = 0;
    for (size_t i = 0; i < positions->count; i++) {
        if (reset->offsets[i] >= 0) {
            offsets[count] = (struct broker_offset){
                positions->items[i].topic->name, positions->items[i].partition, reset->offsets[i]};
            memcpy(offsets[count++].metadata, mark, sizeof mark);
        }
    }
    if (reset->to.sink != NULL && count == 0) { /* Its internal topic does not exist yet. */
        return STATUS_OK;
    }
    if (reset->to.sink != NULL) {
        TRY(keep_versions(positions, offsets, count, error));
    }
    return broker_set_offsets(positions->broker, positions->group, offsets, count, error);
}

/* The instance directories that a reset has locked, so that their processes cannot start again. */
struct locks {
    struct directory **items;
    size_t count;
};

static void locks_finish(struct locks *locks)
{
    for (size_t i = 0; i < locks->count; i++) {
        directory_unlock(locks->items[i]);
    }
    free((void *)locks->items);
    *locks = (struct locks){0};
}

static bool take_lock(struct locks *locks, const char *path)
{
    for (size_t i = 0; i < locks->count; i++) {
        if (strcmp(directory_path(locks->items[i]), path) == 0) {
            return true;
        }
    }
    struct directory *lock = NULL;
    struct error ignored;
    if (directory_lock(path, &lock, NULL, &ignored) != STATUS_OK) {
        return false;
    }
    locks->items = (struct directory **)memory_resize(
        (void *)locks->items, (locks->count + 1) * sizeof(struct directory *));
    locks->items[locks->count++] = lock;
    return true;
}

/* Whether the state directory shows that the process of a member has ended: see member_file.h. */
static bool has_ended(const struct positions *positions, const struct broker_member *member,
                      struct locks *locks)
{
    const struct config *config = positions->config;
    if (member->id == NULL || *member->instance == 0) {
        return false;
    }
    AUTO_FREE char *path = member_file_path(config->state.directory, config->application,
                                            positions->group, member->instance);
    if (!member_file_holds(path, member->id)) {
        return false;
    }
    *strrchr(path, '/') = 0;
    return take_lock(locks, path);
}

/* Empties the group if the processes of all its members are known to have ended. */
static enum status remove_ended_members(struct reset *reset, struct locks *locks,
                                        struct error *error)
{
    struct positions *positions = &reset->positions;
    enum status status = positions_members(positions, error);
    if (status != STATUS_OK) {
        return status == STATUS_RETRY ? STATUS_OK : status;
    }
    for (size_t i = 0; i < positions->member_count; i++) {
        if (!has_ended(positions, &positions->members[i], locks)) {
            locks_finish(locks);
            return STATUS_OK;
        }
    }
    AUTO_FREE const char **topics =
        (const char **)memory_allocate(positions->count * sizeof *topics);
    struct consumer_options options = {.group = positions->group, .topics = topics};
    for (size_t i = 0; i < positions->count; i++) {
        if (positions->items[i].partition == 0) {
            topics[options.topic_count++] = positions->items[i].topic->name;
        }
    }
    former_members_evict(positions->broker, clock_system(), options, positions->members,
                         positions->member_count);
    return STATUS_OK;
}

/* A static member (KIP-345) that has stopped, and any member that was killed, stays in the group
   until its session times out. Unless it ran on this machine, it looks like one that runs. */
enum status reset_execute(struct reset *reset, struct error *error)
{
    if (reset->positions.count == 0) {
        return STATUS_OK;
    }
    /* Reading the topics shows a missing right before anything is changed. */
    TRY(positions_peek(&reset->positions, (struct peek){.all = true}, error));
    AUTO(locks_finish) struct locks locks = {0};
    TRY(remove_ended_members(reset, &locks, error));
    int64_t session_ms = reset->positions.config->broker.session_timeout_ms + GRACE_MS;
    int64_t begun_ms = clock_monotonic_ms(clock_system());
    AUTO(buffer_finish) struct buffer members = {0};
    for (bool logged = false;; clock_sleep_ms(clock_system(), AGAIN_MS)) {
        enum status status = commit_offsets(reset, &members, error);
        bool runs = status == STATUS_ABORT && error->code == ERROR_NOT_OWNER;
        int64_t limit_ms = runs ? session_ms : status == STATUS_RETRY ? UNANSWERED_MS : 0;
        if (status == STATUS_OK || clock_monotonic_ms(clock_system()) - begun_ms >= limit_ms) {
            return status;
        }
        if (runs && !logged) {
            log_info("group",
                     "waiting up to %" PRId64 " s for instance %s: it runs, or has stopped within "
                     "its session time-out",
                     session_ms / 1000, buffer_text(&members));
            logged = true;
        }
    }
}

void reset_finish(struct reset *reset)
{
    positions_close(&reset->positions);
    free(reset->offsets);
}

int64_t reset_store_size(const struct reset *reset)
{
    const struct config *config = reset->positions.config;
    AUTO_FREE char *directory =
        memory_format("%s/%s", config->state.directory, config->application);
    char *const roots[] = {directory, NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    int64_t size = 0;
    const FTSENT *entry;
    while (tree != NULL && (entry = fts_read(tree)) != NULL) {
        if (entry->fts_info == FTS_F && strcmp(entry->fts_name, "data.mdb") == 0) {
            size += (int64_t)entry->fts_statp->st_blocks * 512;
        }
    }
    if (tree != NULL) {
        (void)fts_close(tree);
    }
    return size;
}
