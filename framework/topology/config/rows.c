/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the columns in the key `row` of sources and operators. See config/read.h. */
#include "base/try.h"
#include "topology/config/read.h"

#include <stdlib.h>
#include <string.h>

static const char *const kind_names[] = {
    [COLUMN_OTHER] = "other",     [COLUMN_TEXT] = "text",      [COLUMN_NUMBER] = "number",
    [COLUMN_BOOLEAN] = "boolean", [COLUMN_DATE] = "date",      [COLUMN_TIMESTAMP] = "timestamp",
    [COLUMN_CLOCK] = "time",      [COLUMN_INSTANT] = "instant"};

/* Reads items of the form "NAME KIND", with the kinds from `first` on. */
static enum status read_kinds(const struct config_reader *reader, const struct config_node *list,
                              enum column_kind first, struct config_columns *columns,
                              struct error *error)
{
    columns->items = config_take(reader->arena, columns->count * sizeof *columns->items);
    for (size_t i = 0; i < columns->count; i++) {
        const char *text = columns->texts[i] == NULL ? "" : columns->texts[i];
        const char *blank = strrchr(text, ' ');
        struct config_column *column = &columns->items[i];
        for (enum column_kind kind = first; blank != NULL && blank > text && kind <= COLUMN_INSTANT;
             kind++) {
            if (strcmp(blank + 1, kind_names[kind]) == 0) {
                *column = (struct config_column){
                    config_copy(reader->arena, text, (size_t)(blank - text)), kind};
            }
        }
        if (column->name == NULL) {
            return config_node_error(reader, list, error,
                                     "expected a name, a blank and %sdate, timestamp, time or "
                                     "instant, found \"%.100s\"",
                                     first == COLUMN_OTHER ? "text, number, boolean, other, " : "",
                                     text);
        }
    }
    return STATUS_OK;
}

static enum status read_names(const struct config_reader *reader, const struct config_node *list,
                              const struct config_row *row, struct config_columns *named,
                              struct error *error)
{
    named->items = config_take(reader->arena, named->count * sizeof *named->items);
    for (size_t i = 0; i < named->count; i++) {
        const char *name = named->texts[i] == NULL ? "" : named->texts[i];
        for (size_t c = 0; c < row->columns.count; c++) {
            if (strcmp(row->columns.items[c].name, name) == 0) {
                named->items[i] = row->columns.items[c];
            }
        }
        if (named->items[i].name == NULL) {
            return config_node_error(reader, list, error,
                                     "expected names of \"columns\", found \"%.100s\"", name);
        }
    }
    return STATUS_OK;
}

static enum status read_places(const struct config_reader *reader, const struct config_node *list,
                               struct config_columns *numbers, struct error *error)
{
    numbers->items = config_take(reader->arena, numbers->count * sizeof *numbers->items);
    for (size_t i = 0; i < numbers->count; i++) {
        const char *text = numbers->texts[i] == NULL ? "" : numbers->texts[i];
        const char *sign = strrchr(text, '=');
        size_t digits = sign == NULL ? 0 : strspn(sign + 1, "0123456789");
        if (sign == text || digits == 0 || digits > 2 || sign[1 + digits] != 0) {
            return config_node_error(reader, list, error,
                                     "expected a path, = and 0 to 99 places, found \"%.100s\"",
                                     text);
        }
        numbers->items[i] =
            (struct config_column){config_copy(reader->arena, text, (size_t)(sign - text)),
                                   COLUMN_NUMBER, .places = (int32_t)strtol(sign + 1, NULL, 10)};
    }
    return STATUS_OK;
}

static enum status read_row(const struct config_reader *reader, const struct config_node *node,
                            struct config_row *row, struct error *error)
{
    if (row->columns.count == 0 && row->time == NULL) {
        return config_node_error(reader, node, error, "expected \"columns\", found none");
    }
    TRY(read_kinds(reader, config_node_child(node, "columns"), COLUMN_OTHER, &row->columns, error));
    TRY(read_kinds(reader, config_node_child(node, "times"), COLUMN_DATE, &row->times, error));
    TRY(read_names(reader, config_node_child(node, "primary_key"), row, &row->key, error));
    TRY(read_places(reader, config_node_child(node, "places"), &row->places, error));
    return read_names(reader, config_node_child(node, "not_null"), row, &row->not_null, error);
}

static enum status read_section(const struct config_reader *reader, struct config *config,
                                bool of_sources, struct error *error)
{
    const struct config_node *nodes =
        config_node_child(reader->root, of_sources ? "sources" : "operators");
    for (const struct config_node *node = nodes == NULL ? NULL : nodes->first; node != NULL;
         node = node->next) {
        const struct config_node *given = config_node_child(node, "row");
        if (given == NULL) {
            continue;
        }
        struct config_row *row =
            of_sources ? &config->sources[node->index].row : &config->operators[node->index].row;
        enum status status =
            of_sources || (row->times.count == 0 && row->time == NULL)
                ? read_row(reader, given, row, error)
                : config_node_error(reader, given, error,
                                    "expected \"%s\" on a source, found it on an operator",
                                    row->time == NULL ? "times" : "time");
        if (status != STATUS_OK) {
            *row = (struct config_row){0};
        }
        TRY(error_collect(reader->mistakes, status, error));
    }
    return STATUS_OK;
}

enum status config_read_rows(const struct config_reader *reader, struct config *config,
                             struct error *error)
{
    TRY(read_section(reader, config, true, error));
    return read_section(reader, config, false, error);
}
