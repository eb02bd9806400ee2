/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/outputs.h"

#include "base/hash.h"
#include "topology/patterns.h"

#include <stdlib.h>
#include <string.h>

bool export_is_output(const struct config *config, const char *topic)
{
    bool found = config->dead_letter != NULL && strcmp(config->dead_letter, topic) == 0;
    for (size_t i = 0; i < config->sink_count && !found; i++) {
        found = patterns_sink_writes(config, &config->sinks[i], topic);
    }
    return found;
}

/* Statements and tables are left out, so that a sink with a corrected statement is still known as
   the same output. */
uint32_t export_hash_destination(const struct config_sink *sink)
{
    static const char *const places[] = {"connection", "file", "folder", "url"};
    uint32_t hash = hash_crc32c(0, sink->use, strlen(sink->use));
    for (size_t p = 0; p < sizeof places / sizeof *places; p++) {
        for (size_t i = 0; i < sink->param_count; i++) {
            const struct value *value = &sink->params[i].value;
            if (value->kind == VALUE_STRING && strcmp(sink->params[i].name, places[p]) == 0) {
                hash = hash_crc32c(hash, value->text, strlen(value->text) + 1);
            }
        }
    }
    return hash;
}

enum status export_outputs(struct export *export, struct error *error)
{
    const struct admin *admin = &export->admin;
    const struct graph *graph = admin->program->graph;
    struct manifest *manifest = &export->manifest;
    AUTO_FREE char **topics = NULL;
    size_t count = 0;
    TRY_PATIENTLY(admin, broker_topic_list(admin->broker, &topics, &count, error));
    manifest->output_count = 0;
    manifest->outputs =
        manifest_allocate(manifest, count + graph->outlet_count, sizeof *manifest->outputs);
    for (size_t i = 0; i < count; i++) {
        if (export_is_output(graph->config, topics[i])) {
            manifest->outputs[manifest->output_count++].topic = manifest_keep(manifest, topics[i]);
        }
        free(topics[i]);
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        const struct config_sink *sink = graph_sink_config(graph, outlet);
        manifest->outputs[manifest->output_count++] =
            (struct exported_output){sink->name, outlet->source == GRAPH_NONE ? sink->topic : NULL,
                                     .destination = export_hash_destination(sink)};
    }
    for (size_t i = 0; i < manifest->output_count; i++) {
        struct exported_output *output = &manifest->outputs[i];
        TRY(output->topic == NULL ? STATUS_OK
                                  : admin_sum_ends(admin, output->topic, &output->end_sum, error));
    }
    return STATUS_OK;
}
