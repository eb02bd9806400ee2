/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/import/import.h"

#include "admin/empty_group.h"
#include "admin/export/resume_positions.h"
#include "admin/import/parts.h"
#include "admin/import/records.h"
#include "base/log.h"
#include "engine/setup/stand_ins.h"

#include <stdlib.h>
#include <string.h>

/* X3 and X4 begin again so many times, if a transaction fails for a reason that may pass. */
enum { RESTART_LIMIT = 2 };

static enum status read_present_offsets(struct import *import, struct error *error)
{
    const struct admin *admin = &import->admin;
    TRY_PATIENTLY(admin, broker_group_offsets(admin->broker, admin->program->config->application,
                                              &import->manifest.arena, &import->present,
                                              &import->present_count, error));
    rewind_count(import);
    return STATUS_OK;
}

/* ---- X1: the plan ---- */

static enum status check_files(const struct import *import, struct error *error)
{
    const struct manifest *manifest = &import->manifest;
    const char *directory = import->options.directory;
    const struct entry_visitor visitor = {"checking"};
    for (size_t i = 0; i < manifest->state_count; i++) {
        for (int32_t p = 0; p < manifest->states[i].task_count; p++) {
            TRY(entry_file_read(&import->admin, directory, &manifest->states[i].tasks[p].file,
                                visitor, error));
        }
    }
    for (size_t i = 0; i < manifest->positions_count; i++) {
        TRY(entry_file_read(&import->admin, directory, &manifest->positions[i].file, visitor,
                            error));
    }
    return STATUS_OK;
}

enum status import_plan(struct import *import, struct error *error)
{
    struct manifest *manifest = &import->manifest;
    uint32_t broker = 0;
    manifest_init(manifest);
    TRY(manifest_read(manifest, import->options.directory, error));
    TRY(check_files(import, error));
    TRY(job_change_check(import, error));
    TRY(job_change_plan_topics(import, error));
    TRY(changelogs_try_split(import, error));
    TRY(records_check(import, error));
    TRY(admin_identify_broker(&import->admin, &broker, error));
    import->same_broker = broker == manifest->broker;
    import->same_application =
        strcmp(import->admin.program->config->application, manifest->application) == 0;
    TRY(sources_plan(import, error));
    TRY(sinks_plan(import, error));
    TRY(read_present_offsets(import, error));
    return offsets_check(import, error);
}

enum status import_check_rewind(const struct import *import, struct error *error)
{
    return rewind_check(import, error);
}

/* ---- X3: fences and new topics ---- */

/* Only its changelog names a worker in its claim. Once that is deleted, nobody could fence the
   worker, and its pending offsets would block the imported job until the transaction's timeout. */
static enum status fence_old_job(const struct import *import, struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct graph *graph = admin->program->graph;
    TRY(admin_fence_workers(admin, import->present, import->present_count, error));
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph->topics[t].role == TOPIC_CHANGELOG) {
            TRY(admin_fence_writers(admin, graph->topics[t].name, error));
        }
    }
    return STATUS_OK;
}

static enum status ask_deletion(struct broker *broker, const char *topic, struct error *error)
{
    enum status status = broker_topic_delete(broker, topic, error);
    if (status == STATUS_OK) {
        log_info("topics", "deleted topic=%s", topic);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Kafka answers before all of its brokers know of a deletion. */
static enum status check_deletion(const struct admin *admin, const char *topic, struct error *error)
{
    int32_t count = 0;
    TRY(admin_count_partitions(admin, topic, &count, error));
    return count == 0 ? STATUS_OK
                      : error_set(error, STATUS_RETRY, ERROR_TOPIC_EXISTS,
                                  "topic %s was deleted, but is still there; the cluster must not "
                                  "create topics by itself",
                                  topic);
}

static enum status delete_topic(const struct admin *admin, const char *topic, struct error *error)
{
    TRY(admin_report(admin, "deleting", topic, 0, 1, error));
    TRY_PATIENTLY(admin, ask_deletion(admin->broker, topic, error));
    TRY_PATIENTLY(admin, check_deletion(admin, topic, error));
    return STATUS_OK;
}

static enum status create_topics(struct import *import, struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct graph *graph = admin->program->graph;
    AUTO_FREE struct topic_facts *planned =
        memory_copy(import->topics.items, graph->topic_count * sizeof *planned);
    TRY_PATIENTLY(admin, prepare_import(admin->program, admin->broker, import->default_counts,
                                        &import->topics, error));
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        int64_t end_sum = 0;
        if (!graph_holds_state(&graph->topics[t])) {
            continue;
        }
        TRY(admin_sum_ends(admin, graph->topics[t].name, &end_sum, error));
        if (end_sum > 0 || import_count(import, t) != planned[t].partition_count) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "another process has created topic %s meanwhile",
                             graph->topics[t].name);
        }
    }
    return STATUS_OK;
}

static enum status renew_topics(struct import *import, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph_holds_state(&graph->topics[t])) {
            TRY(delete_topic(&import->admin, graph->topics[t].name, error));
        }
    }
    TRY(create_topics(import, error));
    return offsets_mark_repartitions(import, error);
}

/* ---- X3 to X5 ---- */

static enum status write_topics(struct import *import, struct error *error)
{
    const struct admin *admin = &import->admin;
    AUTO_FREE char *id = memory_format("%s" IMPORT_ID_SUFFIX, admin->program->config->application);
    AUTO(producer_close_at) struct producer *producer = NULL;
    TRY(admin_open_producer(admin, id, &producer, error));
    TRY(renew_topics(import, error));
    TRY(changelogs_write(import, producer, error));
    TRY(records_write_repartitions(import, producer, error));
    return resume_positions_import(admin, &import->manifest, import->options.directory, producer,
                                   error);
}

/* A fenced import gives up, since the other one would be fenced in turn. */
static bool may_pass(const struct error *error)
{
    return (error->status == STATUS_ABORT || error->status == STATUS_REOPEN) &&
           error->code != ERROR_FENCED && error->code != ERROR_NOT_OWNER;
}

static enum status replace_state(struct import *import, struct error *error)
{
    const struct admin *admin = &import->admin;
    const char *application = admin->program->config->application;
    TRY(admin_report(admin, "fencing", application, 0, 1, error));
    TRY(fence_old_job(import, error));
    for (int restarts = 0; write_topics(import, error) != STATUS_OK; restarts++) {
        if (restarts == RESTART_LIMIT || !may_pass(error)) {
            return error->status;
        }
        log_warn("import", "the state is written again: %s", error->text);
        import->options.seed += 1;
    }
    TRY(sinks_move(import, error));
    TRY(records_write_sinks(import, error));
    TRY(admin_report(admin, "committing", application, 0, 1, error));
    return offsets_commit(import, error);
}

enum status import_execute(struct import *import, struct error *error)
{
    const struct admin *admin = &import->admin;
    AUTO(instance_locks_finish) struct instance_locks locks = {0};
    TRY(empty_groups_await(admin, &locks, error));
    TRY(read_present_offsets(import, error));
    TRY(import_check_rewind(import, error));
    TRY_PATIENTLY(admin, stand_ins_create(admin->program->config, admin->broker, error));
    TRY(offsets_mark(import, error));
    if (replace_state(import, error) == STATUS_OK) {
        return STATUS_OK;
    }
    const struct error cause = *error;
    return error_set(
        error, STATUS_FATAL, cause.code == ERROR_STOPPED ? ERROR_STOPPED : ERROR_OTHER,
        "the import was interrupted, and the job cannot start until you run it again: %s",
        cause.text);
}

void import_finish(struct import *import)
{
    for (uint32_t i = 0; import->sinks != NULL && i < import->admin.program->graph->outlet_count;
         i++) {
        free(import->sinks[i].offsets);
    }
    prepare_finish(&import->topics);
    manifest_finish(&import->manifest);
}
