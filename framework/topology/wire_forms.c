/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/wire_forms.h"

#include "base/try.h"
#include "base/wording.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "topology/sql_quotation.h"

#include "leat/json.h"

#include <ctype.h>
#include <math.h>

const char *wire_forms_time_unit(double number)
{
    return fabs(number) >= 1e17 ? "ns" : fabs(number) >= 1e14 ? "us" : "ms";
}

/* ---- Keys ---- */

static bool is_binary(leat_bytes key)
{
    const uint8_t *bytes = key.data;
    bool has_control = false;
    for (size_t i = 0; i < key.size; i++) {
        has_control |= bytes[i] < ' ' && !isspace(bytes[i]);
    }
    return has_control || !leat_utf8_is_text(key.data, key.size);
}

struct leat_words wire_forms_advise_on_key(const struct config_source *source, leat_bytes key)
{
    if (source == NULL || source->formats.key.options.type != FORMAT_RAW || !is_binary(key)) {
        return (struct leat_words){""};
    }
    const struct config_columns *columns = &source->row.key;
    const struct format_options *value = &source->formats.value.options;
    bool is_number = columns->count == 1 && columns->items[0].kind == COLUMN_NUMBER;
    bool may_be_framed = key.size > 5 && *(const uint8_t *)key.data == 0;
    /* Eight bytes may be both. The id of a schema is not 0, but the high bytes of most keys are. */
    bool has_id = may_be_framed && get_u32((const uint8_t *)key.data + 1) != 0;
    enum format_type type = FORMAT_RAW;
    if (has_id && format_is_framed(value)) {
        type = value->type;
    } else if (is_number && (key.size == 2 || key.size == 4 || key.size == 8)) {
        type = key.size == 2 ? FORMAT_SHORT : key.size == 4 ? FORMAT_INT : FORMAT_LONG;
    } else if (has_id) {
        type = FORMAT_AVRO;
    } else {
        return wording_format("the key is binary, so set %s to the format of its writer",
                              wording_source_key(source->name, "key_format").text);
    }
    return wording_format(
        "the key looks like %s, so %s",
        format_has(type, FORMAT_FRAMED) ? "the frame of a schema registry" : "a number of Java",
        wording_advise_source(source->name, "key_format", format_name(type)).text);
}

/* ---- Values ---- */

/* Of several sources with such a column, one of Debezium is the most likely to have a wire form. */
static const struct config_source *find_source(const struct graph *graph, uint32_t node,
                                               const struct sql_column *column)
{
    const struct config_source *found = NULL;
    const char *name = column->name.text;
    struct bytes first = {name, leat_sql_token(name, SQL_SQLITE).size};
    first = *name == '"' ? (struct bytes){name + 1, first.size - 2} : first;
    for (uint32_t i = 0; i < graph->config->source_count; i++) {
        const struct config_source *source = &graph->config->sources[i];
        const struct config_columns *columns =
            column->is_key ? &source->row.key : &source->row.columns;
        for (size_t c = 0; c < columns->count; c++) {
            if (bytes_equal(bytes_of(columns->items[c].name), first) &&
                graph_reaches(graph, i, node, GRAPH_ANYWHERE) &&
                (found == NULL || source->formats.value.options.unwrap)) {
                found = source;
            }
        }
    }
    return found;
}

/* Words such as "none" are base64 too, so only Debezium's values need no padding. A DECIMAL
   without a fixed scale is an object with its scale and its bytes. */
static bool is_encoded_decimal(const struct config_source *source, leat_bytes text)
{
    const char *at = text.data;
    size_t size = 0;
    while (size < text.size && (isalnum((unsigned char)at[size]) || strchr("+/=", at[size]))) {
        size++;
    }
    if (size > 0 && size == text.size) {
        return size % 4 == 0 && (at[size - 1] == '=' || source->formats.value.options.unwrap);
    }
    return text.size > 0 && *at == '{' && memmem(at, text.size, "\"scale\"", 7) != NULL;
}

static bool has_type(const struct sql_column *column, const char *types)
{
    return leat_sql_is_one_of(column->type.text, strcspn(column->type.text, "("), types);
}

static struct leat_words advise_on_count(const struct config_source *source,
                                         const struct sql_column *column, double number)
{
    const char *name = column->name.text;
    if (fabs(number) >= 1e14 && source != NULL) {
        const char *unit = wire_forms_time_unit(number);
        return wording_format("that looks like %s, so %s",
                              *unit == 'u' ? "microseconds" : "nanoseconds",
                              wording_advise_source(source->name, "timestamp_unit", unit).text);
    }
    return wording_format("declare that column as BIGINT, and write strptime(%s, '%%Y%%m%%d') for "
                          "the digits of a date, DATE '1970-01-01' + %s for days, or epoch_ms(%s)",
                          name, name, name);
}

static struct leat_words advise_on_value(const struct config_source *source,
                                         const struct sql_column *column, leat_bytes text)
{
    if (has_type(column, "date timestamp timestamptz")) {
        return wording_format("declare that column as TEXT and read it with strptime or TRY_CAST, "
                              "or give the source a timestamp_format for all its times");
    }
    if (has_type(column, "decimal bigint double") && source != NULL &&
        is_encoded_decimal(source, text)) {
        return wording_format(
            "that is a decimal in base64, so set decimal.handling.mode=string in Debezium or "
            "decimal.format=NUMERIC in its converter; or let it send schemas, and %s",
            wording_advise_source(source->name, "format.type", "connect_json").text);
    }
    if (has_type(column, "interval") && text.data == NULL) {
        return wording_format("declare that column as BIGINT, and multiply it by its unit, which "
                              "for Debezium is INTERVAL '1 microsecond'");
    }
    if (has_type(column, "decimal bigint") && (text.data == NULL || leat_json_is_number(text))) {
        return wording_format("declare that column as a DECIMAL with more digits, or as DOUBLE");
    }
    struct leat_words type = column->type;
    for (char *at = type.text; *at != 0; at++) {
        *at = (char)toupper((unsigned char)*at);
    }
    return wording_format(
        "declare that column as TEXT, and write TRY_CAST(%s AS %s) to get NULL for it",
        column->name.text, type.text);
}

struct leat_words wire_forms_advise(const struct graph *graph, uint32_t node,
                                    const struct leat_misfit *misfit)
{
    AUTO_FREE char *sql =
        memory_format("%.*s", (int)misfit->sql.size, (const char *)misfit->sql.data);
    struct sql_column column;
    if (!sql_quotation_is_declared(graph->config, graph->nodes[node].name, sql, &column)) {
        return (struct leat_words){""};
    }
    const struct config_source *source = find_source(graph, node, &column);
    if (column.is_key) {
        const struct leat_words advice = wire_forms_advise_on_key(source, misfit->text);
        return advice.text[0] != 0
                   ? advice
                   : wording_format("that is the record's key, so write the records with their "
                                    "PRIMARY KEY as the key, or declare that column as TEXT");
    }
    const struct leat_words advice =
        misfit->text.data == NULL && has_type(&column, "date timestamp timestamptz")
            ? advise_on_count(source, &column, misfit->number)
            : advise_on_value(source, &column, misfit->text);
    return source == NULL ? advice : wording_format("%s" WIRE_FORMS_SEE_DECLARE, advice.text);
}
