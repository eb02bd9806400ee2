/* SPDX-License-Identifier: Apache-2.0 */
/* Config times: `time_zone`, and the keys that say how the times of a source are written. */
#include "base/try.h"
#include "base/wording.h"
#include "leat/json.h"
#include "plugin/plugin.h"
#include "record/extensions/sql_job.h"
#include "record/extensions/sql_time.h"
#include "topology/config/read.h"

#include <string.h>

/* `node` is the place of an error. */
static enum status open_zone(const struct config_reader *reader, const struct config_node *node,
                             const char *name, leat_zone **zone, struct error *error)
{
    const char *wrong = name == NULL ? NULL : leat_zone_open(name, zone);
    return wrong == NULL ? STATUS_OK
                         : config_node_error(reader, node, error,
                                             "expected a time zone such as \"UTC\", \"+01:00\" or "
                                             "\"Europe/Berlin\", found \"%.100s\": %s",
                                             name, wrong);
}

static enum status check_format(const struct config_reader *reader, const struct config_node *node,
                                const char *format, struct error *error)
{
    const char *wrong = format == NULL ? NULL : leat_time_check_format(format);
    return wrong == NULL ? STATUS_OK
                         : config_node_error(reader, node, error,
                                             "expected a pattern of strptime, found \"%.100s\": %s",
                                             format, wrong);
}

/* Returns the value that the list has for the path, or NULL. */
static const char *find_setting(const struct config_settings *settings, const char *path)
{
    size_t size = strlen(path);
    for (size_t i = 0; i < settings->count; i++) {
        const char *text = settings->texts[i];
        if (text != NULL && strncmp(text, path, size) == 0 && text[size] == '=') {
            return text + size + 1;
        }
    }
    return NULL;
}

static enum status read_unit(const struct config_reader *reader, const struct config_node *node,
                             const char *name, int32_t *unit, struct error *error)
{
    static const char *const names[] = {[LEAT_TIME_S] = "s",
                                        [LEAT_TIME_MS] = "ms",
                                        [LEAT_TIME_US] = "us",
                                        [LEAT_TIME_NS] = "ns",
                                        [CONFIG_UNIT_DAYS] = "days"};
    for (*unit = LEAT_TIME_S; *unit <= CONFIG_UNIT_DAYS; ++*unit) {
        if (strcmp(name, names[*unit]) == 0) {
            return STATUS_OK;
        }
    }
    return config_node_error(reader, node, error,
                             "expected the unit s, ms, us, ns or days, found \"%.100s\"", name);
}

static enum status open_column(const struct config_reader *reader, const struct config_node *row,
                               const struct config *config, const struct config_source *source,
                               struct config_column *column, struct error *error)
{
    const char *zone = find_setting(&source->row.zones, column->name);
    const char *unit = find_setting(&source->row.units, column->name);
    const char *format = find_setting(&source->row.formats, column->name);
    TRY(check_format(reader, config_node_child(row, "formats"), format, error));
    column->format =
        format != NULL || column->kind == COLUMN_CLOCK ? format : source->timestamp_format;
    column->unit = source->timestamp_unit;
    column->states_unit = unit != NULL;
    column->states_zone = zone != NULL;
    if (unit != NULL) {
        TRY(read_unit(reader, config_node_child(row, "units"), unit, &column->unit, error));
    }
    zone = zone != NULL ? zone : source->timestamp_zone;
    return open_zone(reader, config_node_child(row, "zones"),
                     zone != NULL ? zone : config->time_zone, &column->zone, error);
}

/* What the time column states also applies to the timestamps of the records. */
static enum status follow_time_column(const struct config_reader *reader,
                                      const struct config_node *row, struct config_source *source,
                                      struct error *error)
{
    for (size_t i = 0; source->timestamp != NULL && i < source->row.times.count; i++) {
        const struct config_column *column = &source->row.times.items[i];
        if (!config_is_time_column(source, column)) {
            continue;
        }
        source->timestamp_unit = column->unit;
        source->timestamp_format = column->format;
        if (column->states_zone) {
            source->timestamp_zone = find_setting(&source->row.zones, column->name);
            leat_zone_close(source->zone);
            source->zone = NULL;
            TRY(open_zone(reader, row, source->timestamp_zone, &source->zone, error));
        }
    }
    return STATUS_OK;
}

static enum status open_source(const struct config_reader *reader, const struct config_node *node,
                               const struct config *config, struct config_source *source,
                               struct error *error)
{
    const struct config_node *unit = config_node_child(node, "timestamp_unit");
    const struct config_node *zone = config_node_child(node, "timestamp_zone");
    const struct config_node *format = config_node_child(node, "timestamp_format");
    const struct config_node *any = unit != NULL ? unit : zone != NULL ? zone : format;
    const struct config_node *row = config_node_child(node, "row");
    if (any != NULL && source->timestamp == NULL && source->row.times.count == 0) {
        return config_node_error(
            reader, any, error,
            wording_either("expected it beside \"timestamp\", which names the field with the time, "
                           "found it alone",
                           "the source has no time to apply this to; declare a TIMESTAMP column, "
                           "and write the option in WITH"));
    }
    TRY(check_format(reader, format, source->timestamp_format, error));
    TRY(open_zone(reader, zone, zone != NULL ? source->timestamp_zone : config->time_zone,
                  &source->zone, error));
    for (size_t i = 0; i < source->row.times.count; i++) {
        TRY(open_column(reader, row, config, source, &source->row.times.items[i], error));
    }
    return follow_time_column(reader, row, source, error);
}

bool config_is_time_column(const struct config_source *source, const struct config_column *column)
{
    const char *path = source->timestamp, *name = column->name;
    for (; path != NULL && *path != 0; path++) { /* A step of the path may have quotes. */
        if (*path != '"' && *path != *name++) {
            return false;
        }
    }
    return path != NULL && *name == 0;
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
    enum status status = open_zone(reader, config_node_child(reader->root, "time_zone"),
                                   config->time_zone, &config->zone, error);
    for (; node != NULL && status == STATUS_OK; node = node->next) {
        status = open_source(reader, node, config, &config->sources[node->index], error);
        if (status == STATUS_OK && config->sources[node->index].row.time != NULL) {
            status = open_computed_time(reader, node, config, error);
        }
        status = error_collect(reader->mistakes, status, error);
    }
    return status;
}

void config_close_times(struct config *config)
{
    leat_zone_close(config->zone);
    for (size_t i = 0; i < config->source_count; i++) {
        const struct config_columns *times = &config->sources[i].row.times;
        for (size_t t = 0; times->items != NULL && t < times->count; t++) {
            leat_zone_close(times->items[t].zone);
        }
        leat_zone_close(config->sources[i].zone);
        struct leat_sql_time *time = config->sources[i].computed_time;
        if (time != NULL) {
            time->close(time);
        }
    }
}
