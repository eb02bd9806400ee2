/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A clause that is only proposed stands above a column and ends with a comma, so it is valid once
 * its dashes are removed. Whatever comes from the data passes print_comment, which escapes line
 * ends, or print_name.
 */
#include "cli/declare/statement.h"

#include "base/text.h"
#include "cli/declare/types.h"
#include "plugin/format_host.h"
#include "record/ascii.h"
#include "record/sql_lexer.h"
#include "record/sql_reserved.h"

#include <inttypes.h>

/* These may name a column, but mean something else in an expression or among the columns. */
#define SPECIAL_WORDS                                                                              \
    "true false array cast interval left right full inner outer cross natural like glob match "    \
    "regexp window over filter with end current_date current_time current_timestamp localtime "    \
    "localtimestamp watermark lateral unnest row if"

static void print_name(struct buffer *out, struct bytes name)
{
    const char *text = name.data;
    bool is_plain = !ascii_is_digit(*text) &&
                    !leat_sql_is_one_of(text, name.size, SQL_RESERVED_WORDS " " SPECIAL_WORDS);
    for (size_t i = 0; i < name.size; i++) {
        is_plain &= ascii_is_word(text[i]);
    }
    buffer_append_text(out, is_plain ? "" : "\"");
    for (size_t i = 0; i < name.size; i++) {
        buffer_append(out, &text[i], 1);
        buffer_append_text(out, text[i] == '"' ? "\"" : "");
    }
    buffer_append_text(out, is_plain ? "" : "\"");
}

static struct bytes view(const struct buffer *buffer)
{
    return (struct bytes){buffer->data, buffer->size};
}

static void indent(struct buffer *out, int level)
{
    buffer_format(out, "%*s", 2 * level, "");
}

/* Ends the line. */
static void print_comment(struct buffer *out, const struct buffer *text)
{
    buffer_append_text(out, "-- ");
    for (size_t at = 0; at < text->size;) {
        uint32_t point = 0;
        size_t size = leat_utf8_decode(text->data + at, text->size - at, &point);
        if (size > 0 && leat_utf8_is_printable(point)) {
            buffer_append(out, text->data + at, size);
            at += size;
        } else {
            buffer_format(out, "\\x%02x", text->data[at++]);
        }
    }
    buffer_append_text(out, "\n");
}

/* ---- Columns ---- */

static void print_field(struct buffer *out, const struct shape *field, int level, bool is_last);

static void print_type(struct buffer *out, const struct shape *shape, int level)
{
    static const char *const names[] = {[KIND_BOOLEAN] = "BOOLEAN",
                                        [KIND_BIGINT] = "BIGINT",
                                        [KIND_DECIMAL] = "DECIMAL",
                                        [KIND_DOUBLE] = "DOUBLE",
                                        [KIND_TEXT] = "TEXT",
                                        [KIND_DATE] = "DATE",
                                        [KIND_TIMESTAMP] = "TIMESTAMP",
                                        [KIND_INSTANT] = "TIMESTAMP WITH TIME ZONE",
                                        [KIND_CLOCK] = "TIME",
                                        [KIND_ROW] = "ROW<\n",
                                        [KIND_ARRAY] = "ARRAY<",
                                        [KIND_MAP] = "MAP<TEXT, ",
                                        [KIND_JSON] = "JSON"};
    const struct column_type *type = &shape->type;
    buffer_append_text(out, names[type->kind]);
    if (type->kind == KIND_DECIMAL && type->places != ANY_PLACES) {
        buffer_format(out, "(%d, %d)", type->digits + type->places, type->places);
    } else if (type->kind == KIND_ROW) {
        for (size_t i = 0; i < shape->field_count; i++) {
            print_field(out, shape->fields[i], level + 1, i + 1 == shape->field_count);
        }
        indent(out, level);
        buffer_append_text(out, ">");
    } else if (type->kind == KIND_ARRAY || type->kind == KIND_MAP) {
        print_type(out, shape->item, level);
        buffer_append_text(out, ">");
    }
}

/* An item has no line of its own, so its remark stands on that of its field. */
static void print_field(struct buffer *out, const struct shape *field, int level, bool is_last)
{
    indent(out, level);
    print_name(out, view(&field->name));
    buffer_append_text(out, " ");
    print_type(out, field, level);
    if (level == 1 && types_format(field) != NULL) {
        buffer_format(out, " WITH (format = '%s')", types_format(field));
    }
    buffer_append_text(out, is_last ? "" : ",");
    while (field->remark.size == 0 && field->item != NULL) {
        field = field->item;
    }
    if (field->remark.size == 0) {
        buffer_append_text(out, "\n");
    } else {
        buffer_append_text(out, " ");
        print_comment(out, &field->remark);
    }
}

/* ---- Proposals ---- */

static void print_interval(struct buffer *out, int64_t ms)
{
    static const struct {
        const char *name;
        int64_t seconds;
    } units[] = {{"DAY", 86400}, {"HOUR", 3600}, {"MINUTE", 60}, {"SECOND", 1}};
    int64_t seconds = (ms + 999) / 1000;
    size_t i = 0;
    while (seconds % units[i].seconds != 0) {
        i++;
    }
    buffer_format(out, "INTERVAL '%" PRId64 "' %s", seconds / units[i].seconds, units[i].name);
}

static void print_watermark(struct buffer *out, const struct shape *time, const char *path)
{
    AUTO(buffer_finish) struct buffer text = {0};
    buffer_format(&text, "WATERMARK FOR %s AS %s", path, path);
    if (time->disorder_ms > 0) {
        buffer_append_text(&text, " - ");
        print_interval(&text, time->disorder_ms);
    }
    buffer_format(&text, ", -- %s%s",
                  time->texts.count == 0  ? "there are no samples of it"
                  : time->disorder_ms > 0 ? "the samples are so far out of order"
                                          : "the samples are in order",
                  time->has_unfit_times ? "; a record fails if it is NULL or before 1970" : "");
    indent(out, 1);
    print_comment(out, &text);
}

static void print_watermarks(struct buffer *out, const struct shape *field, const char *parent)
{
    AUTO(buffer_finish) struct buffer path = {0};
    buffer_format(&path, "%s%s", parent, *parent == 0 ? "" : ".");
    print_name(&path, view(&field->name));
    if (field->is_time_candidate) {
        print_watermark(out, field, buffer_text(&path));
    }
    for (size_t i = 0; field->type.kind == KIND_ROW && i < field->field_count; i++) {
        print_watermarks(out, field->fields[i], buffer_text(&path));
    }
}

static void print_key(struct buffer *out, const struct source *source, const char *separator)
{
    const struct shape *const *columns = (const void *)source->key_columns.data;
    buffer_append_text(out, "PRIMARY KEY (");
    for (size_t i = 0; i < source->key_columns.size / sizeof(struct shape *); i++) {
        buffer_append_text(out, i == 0 ? "" : separator);
        print_name(out, view(&columns[i]->name));
    }
    buffer_append_text(out, ")");
}

static void print_key_proposal(struct buffer *out, const struct source *source)
{
    AUTO(buffer_finish) struct buffer text = {0};
    if (source->key == KEY_POSSIBLE) {
        print_key(&text, source, ", ");
        buffer_append_text(&text, ", -- the keys hold it; add it if records replace each other");
    } else if (source->key == KEY_ALTERNATIVES) {
        buffer_append_text(&text, "The keys equal several columns, so add one: ");
        print_key(&text, source, ") or PRIMARY KEY (");
    } else if (source->key == KEY_MISSING) {
        buffer_append_text(&text, "Records may replace or delete rows, but their keys hold no "
                                  "column. Without a PRIMARY KEY, each update is a new row.");
    } else {
        return;
    }
    indent(out, 1);
    print_comment(out, &text);
}

/* ---- The statement ---- */

static void print_head(struct buffer *out, const struct source *source)
{
    const struct samples *samples = source->samples;
    AUTO(buffer_finish) struct buffer text = {0};
    bool has_schema = source->row->stated.kind != KIND_UNKNOWN;
    buffer_format(&text, "From %s", has_schema ? "the schema and " : "");
    if (samples->may_have_more) {
        buffer_append_text(&text, samples->file != NULL ? "the first " : "the newest ");
    }
    text_print_count(&text, samples->count);
    buffer_format(&text, " record%s of %s.", samples->count == 1 ? "" : "s", samples->name);
    bool may_round = false;
    for (size_t i = 0; i < source->row->field_count; i++) {
        enum kind kind = source->row->fields[i]->type.kind;
        may_round |= kind == KIND_BIGINT || kind == KIND_DECIMAL;
    }
    if (samples->may_have_more && !has_schema && may_round) {
        buffer_append_text(&text, " Other records may have more places, and would then fail; "
                                  "--last reads more.");
    }
    print_comment(out, &text);
}

static void print_columns(struct buffer *out, const struct source *source)
{
    const struct shape *row = source->row;
    size_t last = row->field_count - 1;
    while (types_refuse_name(row, last) != NULL) {
        last--;
    }
    for (size_t i = 0; i < row->field_count; i++) {
        const struct shape *field = row->fields[i];
        const char *refusal = types_refuse_name(row, i);
        if (refusal == NULL) {
            print_watermarks(out, field, "");
            print_field(out, field, 1, i == last && source->key != KEY_PRIMARY);
        } else {
            buffer_format(out, "  -- The field \"%s\" is left out, since %s.\n",
                          leat_utf8_excerpt(field->name.data, field->name.size).text, refusal);
        }
    }
    if (row->is_incomplete) {
        buffer_format(out, "  -- Further fields are left out, since a source has at most %d.\n",
                      SHAPE_FIELDS_MOST);
    }
}

static void print_text(struct buffer *out, const char *text)
{
    buffer_append_text(out, "'");
    for (; *text != 0; text++) {
        buffer_append(out, text, 1);
        buffer_append_text(out, *text == '\'' ? "'" : "");
    }
    buffer_append_text(out, "'");
}

static void print_value(struct buffer *out, const struct value *value)
{
    switch (value->kind) {
    case VALUE_STRING:
        print_text(out, value->text);
        break;
    case VALUE_INTEGER:
        buffer_format(out, "%" PRId64, value->integer);
        break;
    case VALUE_REAL:
        buffer_format(out, "%.17g", value->real);
        break;
    case VALUE_BOOLEAN:
        buffer_append_text(out, value->boolean ? "true" : "false");
        break;
    case VALUE_LIST:
        buffer_append_text(out, "ARRAY[");
        for (size_t i = 0; i < value->item_count; i++) {
            buffer_append_text(out, i == 0 ? "" : ", ");
            print_text(out, value->items[i]);
        }
        buffer_append_text(out, "]");
        break;
    }
}

/* A secret is never printed, so a variable of the parameter's name stands in for it. */
static void print_plugin(struct buffer *list, const char *key, const struct config_format *format)
{
    buffer_format(list, ", %s.use = ", key);
    print_text(list, format->given_use);
    for (size_t i = 0; i < format->param_count; i++) {
        const struct named_value *param = &format->params[i];
        bool is_secret = format_plugin_has_secret(format->plugin, param->name);
        buffer_format(list, ", %s.params.", key);
        print_name(list, bytes_of(param->name));
        buffer_append_text(list, is_secret ? ".env = " : " = ");
        print_value(list, is_secret ? &(struct value){VALUE_STRING, param->name} : &param->value);
    }
}

static void print_format(struct buffer *list, const struct source *source, bool is_key,
                         bool with_plugins)
{
    const char *key = is_key ? "key_format" : "format";
    enum format_type type = is_key ? source->key_format : source->format;
    if (type == FORMAT_PLUGIN && with_plugins) {
        print_plugin(list, key, is_key ? &source->given->key : &source->given->value);
    } else if (type != FORMAT_PLUGIN && type != FORMAT_RAW) {
        buffer_format(list, ", %s = '%s'", key, format_name(type));
    }
}

static void print_options(struct buffer *out, const struct source *source, bool with_plugins)
{
    const struct samples *samples = source->samples;
    AUTO(buffer_finish) struct buffer list = {0};
    if (samples->file == NULL && strcmp(samples->name, source->name) != 0) {
        buffer_format(&list, ", topic = '%s'", samples->name);
    }
    print_format(&list, source, true, with_plugins);
    print_format(&list, source, false, with_plugins);
    buffer_append_text(&list, source->unwraps ? ", format.unwrap = 'debezium'" : "");
    buffer_append_text(&list, types_guess_places(source->row) ? ", exact = true" : "");
    if (list.size > 0) {
        buffer_format(out, " WITH (%s)", buffer_text(&list) + strlen(", "));
    }
}

void statement_print(struct buffer *out, const struct source *source, bool with_plugins)
{
    print_head(out, source);
    buffer_append_text(out, "CREATE SOURCE ");
    print_name(out, bytes_of(source->name));
    buffer_append_text(out, " (\n");
    print_key_proposal(out, source);
    print_columns(out, source);
    if (source->key == KEY_PRIMARY) {
        indent(out, 1);
        print_key(out, source, ", ");
        buffer_append_text(out, "\n");
    }
    buffer_append_text(out, ")");
    print_options(out, source, with_plugins);
    buffer_append_text(out, ";\n");
}
