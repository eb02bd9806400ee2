/* SPDX-License-Identifier: Apache-2.0 */
/* Config times: the keys that say how a source's `timestamp` is written. See config/read.h. */
#include "base/try.h"
#include "base/wording.h"
#include "leat/json.h"
#include "plugin/plugin.h"
#include "record/extensions/sql_job.h"
#include "record/extensions/sql_time.h"
#include "topology/config/read.h"

#include <string.h>

static enum status open_source(const struct config_reader *reader, const struct config_node *node,
                               struct config_source *source, struct error *error)
{
    const struct config_node *unit = config_node_child(node, "timestamp_unit");
    const struct config_node *zone = config_node_child(node, "timestamp_zone");
    const struct config_node *format = config_node_child(node, "timestamp_format");
    const struct config_node *any = unit != NULL ? unit : zone != NULL ? zone : format;
    if (any != NULL && source->timestamp == NULL && source->row.times.count == 0) {
        return config_node_error(
            reader, any, error,
            wording_either("expected it beside \"timestamp\", which names the field with the time, "
                           "found it alone",
                           "the source has no time to apply this to; declare a TIMESTAMP column, "
                           "and write the option in WITH"));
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

static enum status open_computed_time(const struct config_reader *reader,
                                      const struct config_node *node, struct config *config,
                                      struct error *error)
{
    struct config_source *source = &config->sources[node->index];
    const struct config_node *time = config_node_child(config_node_child(node, "row"), "time");
    if (source->timestamp == NULL) {
        return config_node_error(reader, time, error,
                                 "expected the name of its column in \"timestamp\", found none");
    }
    void *symbol = NULL;
    TRY(plugin_find_symbol(LEAT_SQL_JOB_PLUGIN, LEAT_SQL_TIME_ENTRY, &symbol, error));
    leat_sql_time_open *entry = NULL;
    memcpy((void *)&entry, (const void *)&symbol, sizeof entry);
    struct leat_sql_time_error wrong;
    source->computed_time = entry(source->row.time, config->limits.pattern_steps, &wrong);
    return source->computed_time != NULL ? STATUS_OK
                                         : config_node_error(reader, time, error, "%s", wrong.text);
}

enum status config_open_times(const struct config_reader *reader, struct config *config,
                              struct error *error)
{
    const struct config_node *node = config_node_child(reader->root, "sources")->first;
    enum status status = STATUS_OK;
    for (; node != NULL && status == STATUS_OK; node = node->next) {
        status = open_source(reader, node, &config->sources[node->index], error);
        if (status == STATUS_OK && config->sources[node->index].row.time != NULL) {
            status = open_computed_time(reader, node, config, error);
        }
        status = error_collect(reader->mistakes, status, error);
    }
    return status;
}

void config_close_times(struct config *config)
{
    for (size_t i = 0; i < config->source_count; i++) {
        leat_zone_close(config->sources[i].zone);
        struct leat_sql_time *time = config->sources[i].computed_time;
        if (time != NULL) {
            time->close(time);
        }
    }
}
