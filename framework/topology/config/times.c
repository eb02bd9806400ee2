/* SPDX-License-Identifier: Apache-2.0 */
/* Config times: the keys that say how a source's `timestamp` is written. See config/read.h. */
#include "leat/json.h"
#include "topology/config/read.h"

static enum status open_source(const struct config_reader *reader, const struct config_node *node,
                               struct config_source *source, struct error *error)
{
    const struct config_node *unit = config_node_child(node, "timestamp_unit");
    const struct config_node *zone = config_node_child(node, "timestamp_zone");
    const struct config_node *format = config_node_child(node, "timestamp_format");
    const struct config_node *any = unit != NULL ? unit : zone != NULL ? zone : format;
    if (any != NULL && source->timestamp == NULL && source->row.times.count == 0) {
        return config_node_error(reader, any, error,
                                 "expected it beside \"timestamp\", which names the field with the "
                                 "time, found it alone");
    }
    const char *wrong = format == NULL ? NULL : leat_time_check_format(source->timestamp_format);
    if (wrong != NULL) {
        return config_node_error(reader, format, error,
                                 "expected a pattern of strptime, found %s: %s",
                                 config_node_found(reader->arena, format), wrong);
    }
    wrong = zone == NULL ? NULL : leat_zone_open(source->timestamp_zone, &source->zone);
    if (wrong != NULL) {
        return config_node_error(
            reader, zone, error,
            "expected a time zone such as \"UTC\", \"+01:00\" or \"Europe/Berlin\", found %s: %s",
            config_node_found(reader->arena, zone), wrong);
    }
    return STATUS_OK;
}

enum status config_open_times(const struct config_reader *reader, struct config *config,
                              struct error *error)
{
    const struct config_node *node = config_node_child(reader->root, "sources")->first;
    enum status status = STATUS_OK;
    for (; node != NULL && status == STATUS_OK; node = node->next) {
        status = open_source(reader, node, &config->sources[node->index], error);
        status = error_collect(reader->mistakes, status, error);
    }
    return status;
}

void config_close_times(struct config *config)
{
    for (size_t i = 0; i < config->source_count; i++) {
        leat_zone_close(config->sources[i].zone);
    }
}
