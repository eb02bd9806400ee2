/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refuses an import after which an output would get results that it may have already. Outputs
 * cannot be taken back, so the user must accept that with --rewind.
 */
#include "admin/import/import.h"
#include "admin/import/parts.h"

#include "admin/export/outputs.h"
#include "admin/reset_warnings.h"
#include "base/log.h"
#include "base/text.h"
#include "base/wording.h"
#include "task/rewrites.h"

#include <string.h>

#define ADD_REWIND "add --rewind to accept that"

void rewind_count(struct import *import)
{
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        import->inputs[t].repeated_count = 0;
    }
    import->former_count = 0;
    for (size_t i = 0; i < import->present_count; i++) {
        const struct broker_group_offset *present = &import->present[i];
        uint32_t topic = graph_find_input(graph, present->topic);
        if (topic != GRAPH_NONE && graph->topics[topic].role == TOPIC_SOURCE &&
            present->partition < import_count(import, topic)) {
            import->inputs[topic].repeated_count +=
                larger(present->offset - import_offset(import, topic, present->partition), 0);
        } else if (offsets_is_former(import, present) &&
                   !import_is_repartition(import, present->topic)) {
            import->former_count += larger(present->offset - offsets_of_former(import, present), 0);
        }
    }
}

static int64_t count_repeated(const struct import *import)
{
    int64_t count = import->former_count;
    for (uint32_t t = 0; t < import->admin.program->graph->topic_count; t++) {
        count += import->inputs[t].repeated_count;
    }
    return count;
}

static enum status check_records(const struct import *import, struct error *error)
{
    int64_t count = count_repeated(import);
    if (count == 0) {
        return STATUS_OK;
    }
    AUTO(buffer_finish) struct buffer text = {0};
    text_print_count(&text, count);
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "the results of %s record%s would be written again; " ADD_REWIND,
                     buffer_text(&text), count == 1 ? "" : "s");
}

/* Who has set the present offsets. */
struct authors {
    bool import, worker;
    bool this_import;      /* An import of the same export has, which was checked then. */
    size_t exported_count; /* So many are as in the export. */
};

static struct authors find_authors(const struct import *import)
{
    struct authors authors = {0};
    for (size_t i = 0; i < import->present_count; i++) {
        const struct broker_group_offset *present = &import->present[i];
        const struct exported_input *exported =
            manifest_find_input(&import->manifest, present->topic);
        struct offset_metadata metadata;
        metadata_read(&metadata, present->metadata, import->admin.program->config->application);
        bool is_imported = metadata.importing || (metadata.known && strcmp(strchr(metadata.id, '/'),
                                                                           IMPORT_ID_SUFFIX) == 0);
        authors.import |= is_imported;
        authors.this_import |=
            metadata_find(present->metadata, METADATA_EXPORT, import->manifest.checksum, 0) == 1;
        authors.worker |= metadata.known && !is_imported;
        authors.exported_count +=
            exported != NULL && present->partition < exported->partition_count &&
            strcmp(exported->offsets[present->partition].metadata, present->metadata) == 0;
    }
    return authors;
}

static size_t count_exported_offsets(const struct manifest *manifest)
{
    size_t count = 0;
    for (size_t i = 0; i < manifest->input_count; i++) {
        for (int32_t p = 0; p < manifest->inputs[i].partition_count; p++) {
            count += manifest->inputs[i].sink == NULL && manifest->inputs[i].offsets[p].offset >= 0;
        }
    }
    return count;
}

/* Timers and --close-windows give results without moving an offset, and a reset or an expiry hides
   how far the offsets had come. Then only the outputs show that the job has gone on. */
static enum status check_own_outputs(const struct import *import, struct authors authors,
                                     struct error *error)
{
    const struct manifest *manifest = &import->manifest;
    if ((authors.this_import && !authors.worker) ||
        authors.exported_count == count_exported_offsets(manifest)) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < manifest->output_count; i++) {
        const struct exported_output *output = &manifest->outputs[i];
        int64_t end_sum = 0;
        TRY(output->topic == NULL ? STATUS_OK
                                  : admin_sum_ends(&import->admin, output->topic, &end_sum, error));
        if (end_sum > output->end_sum) {
            return error_set(
                error, STATUS_FATAL, ERROR_MISMATCH,
                "%s %s has got results since the export, which would be written again; " ADD_REWIND,
                output->sink == NULL ? "topic" : "sink",
                output->sink == NULL ? output->topic : output->sink);
        }
    }
    return STATUS_OK;
}

static enum status refuse_shared(const char *kind, const char *name, struct error *error)
{
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "%s %s is an output of the exported job too, so results that it has "
        "got since the export would be written again; choose another output, or " ADD_REWIND,
        kind, name);
}

static enum status check_shared_topics(const struct import *import, struct error *error)
{
    for (size_t i = 0; i < import->manifest.output_count && import->same_broker; i++) {
        const struct exported_output *output = &import->manifest.outputs[i];
        if (output->sink == NULL &&
            export_is_output(import->admin.program->config, output->topic)) {
            return refuse_shared("topic", output->topic, error);
        }
    }
    return STATUS_OK;
}

/* The exported job may have gone on where this import cannot see it. */
static enum status check_shared_sinks(const struct import *import, bool same_job,
                                      struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct import_sink *sink = &import->sinks[i];
        bool may_repeat = sink->fate == SINK_NEW_TOPIC || sink->fate == SINK_TAKES_POSITION ||
                          (!same_job && sink->fate != SINK_KEEPS_POSITION);
        if (sink->is_shared && may_repeat) {
            return refuse_shared("the destination of sink",
                                 graph->nodes[graph->outlets[i].node].name, error);
        }
    }
    return STATUS_OK;
}

/* The topics of another job show its state also if its offsets have expired, or are not Leat's. */
static enum status check_own_state(const struct import *import, struct authors authors,
                                   struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    int64_t end_sum = 0;
    for (uint32_t t = 0; t < graph->topic_count && !authors.import && end_sum == 0; t++) {
        TRY(graph_holds_state(&graph->topics[t])
                ? admin_sum_ends(&import->admin, graph->topics[t].name, &end_sum, error)
                : STATUS_OK);
    }
    if (!authors.worker && end_sum == 0) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "%s has run on this broker, and the export is %s, so its own "
                     "state would be lost; choose another %s, or " ADD_REWIND,
                     graph->config->application,
                     import->same_application
                         ? "from another broker, or from an embedded one at another path"
                         : "not of that job",
                     wording_key("application"));
}

/* An import that was interrupted, or that the job has not followed yet, has hidden how far the job
   had come. */
static bool is_rewrite_pending(const struct import *import)
{
    for (size_t i = 0; i < import->present_count; i++) {
        const char *text = import->present[i].metadata;
        if (metadata_find(text, METADATA_REWRITE, 0, 0) == 1) {
            return true;
        }
    }
    return false;
}

static void warn_of_newer_rows(const struct program *program)
{
    bool rewrites_all = true;
    for (uint32_t n = 0; n < program->graph->node_count; n++) {
        if (program->plan->nodes[n].rows == PLAN_NO_ROWS) {
            continue;
        }
        bool is_rewritten = rewrites_reach_sink(program, n);
        rewrites_all = rewrites_all && is_rewritten;
        log_warn("import",
                 is_rewritten
                     ? "sink \"%s\" gets each row of the export again, but may also hold keys that "
                       "came later; delete those that the job no longer gives a result"
                     : "sink \"%s\" cannot get the rows of the export again, and keeps each newer "
                       "one until its key gets a result; delete those that the job no longer gives",
                 program->graph->nodes[n].name);
    }
    AUTO_FREE char *warning = rewrites_all ? NULL : reset_merged_updates_warning(program->graph);
    if (warning != NULL) {
        log_warn("import", "%s", warning);
    }
}

static enum status accept_rewind(struct import *import, struct authors authors, struct error *error)
{
    import->goes_back = count_repeated(import) > 0 || is_rewrite_pending(import);
    if (!import->goes_back && import->same_application && import->same_broker &&
        check_own_outputs(import, authors, error) != STATUS_OK) {
        TRY(error->code == ERROR_MISMATCH ? STATUS_OK : error->status);
        import->goes_back = true;
    }
    if (import->goes_back) {
        warn_of_newer_rows(import->admin.program);
    }
    return STATUS_OK;
}

enum status import_check_rewind(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_PLANNED);
    const struct authors authors = find_authors(import);
    bool same_job = import->same_application && import->same_broker;
    if (import->options.rewind) {
        return accept_rewind(import, authors, error);
    }
    import->goes_back = is_rewrite_pending(import);
    TRY(check_records(import, error));
    TRY(check_shared_sinks(import, same_job, error));
    if (same_job) {
        return check_own_outputs(import, authors, error);
    }
    TRY(check_shared_topics(import, error));
    return check_own_state(import, authors, error);
}
