/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/later_import.h"

enum { ANSWER_MS = 1000 };

enum status later_import_check(const struct worker_options *options,
                               const struct offset_metadata *metadata, struct error *error)
{
    TRY(metadata->importing ? metadata_refuse_import(error) : STATUS_OK);
    if (metadata->shape.version / IMPORT_VERSION_STEP <=
        options->shape_version / IMPORT_VERSION_STEP) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "an import has replaced the job's state since this instance started. Start it "
                     "again, with the file that was imported");
}

enum status later_import_ask(const struct worker_options *options, struct error *error)
{
    const struct graph *graph = options->program->graph;
    if (graph->sub_topology_count == 0) {
        return STATUS_OK;
    }
    const char *application = graph->config->application;
    struct broker_offset offset = {graph->topics[0].name, 0, BROKER_NO_OFFSET, ""};
    struct offset_metadata metadata;
    if (broker_committed_unstable(options->broker, application, &offset, 1, ANSWER_MS, error) !=
        STATUS_OK) {
        return STATUS_RETRY;
    }
    metadata_read(&metadata, offset.metadata, application);
    return later_import_check(options, &metadata, error);
}
