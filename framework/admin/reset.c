/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/reset.h"

#include "admin/empty_group.h"
#include "admin/online_check.h"
#include "admin/reset_warnings.h"
#include "base/clock.h"
#include "base/try.h"
#include "broker/log_check.h"
#include "engine/change/compatibility.h"
#include "engine/setup/prepare.h"
#include "engine/setup/stand_ins.h"
#include "outlet/outlet.h"
#include "outlet/progress.h"

#include <string.h>

enum { UNANSWERED_MS = 30000 };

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

/* ---- The plan ---- */

/* A missing output does not refuse the reset, since scripts delete the outputs before a reset and
   create them after it. Nor does a check for which this user lacks a right. */
static enum status check_next_run(struct reset *reset, struct error *error)
{
    const struct program *program = reset->positions.program;
    struct error missing = {0};
    enum status status = program_check(program, error);
    if (status == STATUS_OK) {
        status = online_check_parameters(program, error);
    }
    if (status == STATUS_OK) {
        status = prepare_check_reset(program, reset->positions.broker, &missing, error);
    }
    if (missing.status != STATUS_OK) {
        reset_warn(reset, "the job cannot start yet: %s", missing.text);
    }
    if (status == STATUS_FATAL && error->code == ERROR_DENIED) {
        reset_warn(reset, "whether the job can start is not known: %s", error->text);
        return STATUS_OK;
    }
    return status == STATUS_OK || status == STATUS_RETRY
               ? status
               : error_prefix(error, "nothing was reset, since the job could not start afterwards");
}

static enum status find_leftovers(struct reset *reset, struct error *error)
{
    const struct admin admin = {reset->positions.program, reset->positions.broker, clock_system()};
    reset_leftovers_finish(&reset->leftovers);
    return reset->to.sink == NULL && reset->positions.count > 0
               ? reset_leftovers_find(&reset->leftovers, &admin, error)
               : STATUS_OK;
}

enum status reset_plan(struct reset *reset, const struct program *program, struct broker *broker,
                       struct reset_target to, struct error *error)
{
    *reset = (struct reset){.to = to, .warnings = json_array()};
    TRY(stand_ins_check_counts(program->config, broker, error));
    TRY(reset_find_moves(reset, program, broker, error));
    TRY(find_leftovers(reset, error));
    reset_warn_of_losses(reset);
    return to.sink == NULL ? check_next_run(reset, error) : STATUS_OK;
}

/* ---- The change ---- */

/* The plan is made again if it lacks a repartition that has just been created. */
static enum status create_topics(struct reset *reset, struct error *error)
{
    const struct program *program = reset->positions.program;
    struct broker *broker = reset->positions.broker;
    bool lacks_topic = false;
    for (size_t i = 0; i < reset->positions.count; i++) {
        lacks_topic |= reset->positions.items[i].partition < 0;
    }
    TRY(stand_ins_create(program->config, broker, error));
    if (!lacks_topic || reset->to.sink != NULL) {
        return STATUS_OK;
    }
    TRY(prepare_reset(program, broker, error));
    struct reset planned = {.to = reset->to, .warnings = json_incref(reset->warnings)};
    if (reset_find_moves(&planned, program, broker, error) != STATUS_OK) {
        reset_finish(&planned);
        return error->status;
    }
    reset_finish(reset);
    *reset = planned;
    return STATUS_OK;
}

/* This comes before the new offsets, since only the old ones name the leftovers. */
static enum status delete_leftovers(struct reset *reset, struct error *error)
{
    const struct admin admin = {reset->positions.program, reset->positions.broker, clock_system()};
    TRY(find_leftovers(reset, error));
    return reset_leftovers_delete(&reset->leftovers, &admin, error) == STATUS_OK
               ? STATUS_OK
               : error_prefix(error, "nothing was reset, since the state of an earlier file could "
                                     "not be deleted");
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
   members that have left write nothing behind them. */
static enum status commit_offsets(void *self, struct error *error)
{
    struct reset *reset = self;
    struct positions *positions = &reset->positions;
    TRY(create_topics(reset, error));
    TRY(reset_update_ends(reset, error));
    char mark[BROKER_METADATA_SIZE] = "";
    if (reset->to.sink == NULL) {
        TRY(compatibility_mark_reset(positions->program->graph, positions->broker, mark, error));
    }
    AUTO_FREE struct broker_offset *offsets = memory_allocate(positions->count * sizeof *offsets);
    size_t count = 0;
    for (size_t i = 0; i < positions->count; i++) {
        if (reset->moves[i].offset >= 0) {
            offsets[count] =
                (struct broker_offset){positions->items[i].topic->name,
                                       positions->items[i].partition, reset->moves[i].offset};
            memcpy(offsets[count++].metadata, mark, sizeof mark);
        }
    }
    if (reset->to.sink != NULL && count == 0) { /* Its internal topic does not exist yet. */
        return STATUS_OK;
    }
    if (reset->to.sink != NULL) {
        TRY(keep_versions(positions, offsets, count, error));
    }
    log_check_note_offsets(positions->broker, offsets, count);
    TRY(delete_leftovers(reset, error));
    return broker_set_offsets(positions->broker, positions->group, offsets, count, error);
}

enum status reset_execute(struct reset *reset, struct error *error)
{
    if (reset->positions.count == 0) {
        return STATUS_OK;
    }
    /* Reading the topics shows a missing right before anything is changed. */
    TRY(positions_peek(&reset->positions, (struct peek){.all = true}, error));
    AUTO(instance_locks_finish) struct instance_locks locks = {0};
    return empty_group_await(&reset->positions, clock_system(), &locks,
                             (struct empty_group_action){commit_offsets, reset}, error);
}
