/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a parameter's type grows no further. A new doubt gets a message that names the
 * cast. */
#include "types.h"

#include "base/try.h"
#include "outlets/sql/primary_key.h"
#include "outlets/sql/times.h"
#include "record/extensions/wording.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_SIZE = 24, DIMENSIONS = 6 };

/* ---- The catalogue ---- */

leat_status types_resolve(struct session *session, leat_context *ctx, struct type *types,
                          size_t count)
{
    static const char question[] =
        "WITH RECURSIVE step(type, n, item) AS ("
        "SELECT *, false FROM unnest($1::oid[]) WITH ORDINALITY UNION ALL "
        "SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, n, item OR typtype <> 'd' "
        "FROM step JOIN pg_catalog.pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = "
        "'A') SELECT n, type, item, typdelim, typname = 'hstore' FROM step JOIN pg_catalog.pg_type "
        "t ON t.oid = type "
        "WHERE typtype <> 'd' AND typcategory <> 'A'";
    if (count == 0) {
        return LEAT_OK;
    }
    char *list = leat_scratch(ctx, (count + 1) * NUMBER_SIZE);
    char *end = list;
    for (size_t i = 0; i < count; i++) {
        end += snprintf(end, NUMBER_SIZE, "%c%u", i == 0 ? '{' : ',', types[i].oid);
        types[i] = (struct type){.oid = types[i].oid, .base = types[i].oid};
    }
    (void)stpcpy(end, "}");
    TRY(session_ask(session, ctx, question, list, ""));
    for (int row = 0; row < PQntuples(session->last); row++) {
        struct type *type =
            &types[(strtoul(PQgetvalue(session->last, row, 0), NULL, 10) - 1) % count];
        type->base = (Oid)strtoul(PQgetvalue(session->last, row, 1), NULL, 10);
        type->array = *PQgetvalue(session->last, row, 2) == 't';
        type->delimiter = *PQgetvalue(session->last, row, 3);
        type->hstore = *PQgetvalue(session->last, row, 4) == 't';
    }
    return LEAT_OK;
}

static bool is_json(Oid oid)
{
    return oid == TYPE_JSON || oid == TYPE_JSONB;
}

bool type_is_integer(Oid oid)
{
    return oid == TYPE_SMALLINT || oid == TYPE_INTEGER || oid == TYPE_BIGINT;
}

bool type_is_digits(leat_bytes number)
{
    const char *text = number.data;
    size_t size = 1; /* The first byte is a digit or the sign. */
    while (size < number.size && text[size] >= '0' && text[size] <= '9') {
        size++;
    }
    return size == number.size;
}

static char *copy(leat_context *ctx, leat_bytes bytes)
{
    char *text = leat_scratch(ctx, bytes.size + 1);
    *(char *)mempcpy(text, bytes.data, bytes.size) = 0;
    return text;
}

static enum time_kind time_of(Oid oid)
{
    return oid < TYPE_DATE           ? TIME_NONE
           : oid == TYPE_DATE        ? TIME_DATE
           : oid == TYPE_TIME        ? TIME_CLOCK
           : oid == TYPE_TIMESTAMP   ? TIME_LOCAL
           : oid == TYPE_TIMESTAMPTZ ? TIME_INSTANT
                                     : TIME_NONE;
}

/* A parameter has the type of its column but not its precision, which the modifier tells. Only
   these types keep their cast: one to varchar(9) would cut a key that is too long. */
static void settle_cast(const struct type *type, struct upsert_column *column)
{
    enum { TIME_PLACES = 6, HEADER_SIZE = 4, SCALE_BITS = 0x7ff, SCALE_SIGN = 0x400 };
    int modifier = column->places;
    if (type->base == TYPE_CHARACTER && !type->array && modifier > HEADER_SIZE) {
        column->width = modifier - HEADER_SIZE;
    }
    bool scaled = type->base == TYPE_NUMERIC && modifier >= 0;
    if (type->array || (!scaled && time_of(type->base) == TIME_NONE)) {
        column->cast = NULL;
    } else if (scaled) {
        int scale = (modifier - HEADER_SIZE) & SCALE_BITS;
        column->places = (scale & SCALE_SIGN) != 0 ? 0 : scale;
    } else {
        column->places = type->base == TYPE_DATE ? -1 : modifier < 0 ? TIME_PLACES : modifier;
    }
}

/* The columns of the answer in types_read_table. */
enum { INFO_IDENTITY = 4, INFO_DEFERRABLE, INFO_CAST, INFO_MODIFIER, INFO_MERGES };

static void read_traits(leat_context *ctx, const PGresult *answer, int row,
                        struct upsert_table *table)
{
    struct upsert_column *column = &table->columns[row];
    if (!column->key) {
        column->identity = *PQgetvalue(answer, row, INFO_IDENTITY) == 't';
        column->generated = column->generated || column->identity;
        return;
    }
    const char *cast = PQgetvalue(answer, row, INFO_CAST);
    table->updates_first = *PQgetvalue(answer, row, INFO_DEFERRABLE) == 't';
    column->cast = copy(ctx, (leat_bytes){cast, strlen(cast)});
    column->places = (int)strtol(PQgetvalue(answer, row, INFO_MODIFIER), NULL, 10);
    column->merges = *PQgetvalue(answer, row, INFO_MERGES) == 't';
}

leat_status types_read_table(struct session *session, leat_context *ctx, struct upsert_table *table,
                             struct type **types)
{
    static const char question[] =
        "SELECT attname, atttypid, attgenerated <> '', k.oid IS NOT NULL, attidentity = 'a', "
        "condeferrable, format_type(atttypid, atttypmod), greatest(atttypmod, typtypmod), "
        "typname = 'citext' OR NOT collisdeterministic FROM pg_catalog.pg_attribute "
        "JOIN pg_catalog.pg_type t ON t.oid = atttypid "
        "LEFT JOIN pg_catalog.pg_collation c ON c.oid = attcollation "
        "LEFT JOIN pg_catalog.pg_constraint k ON conrelid = attrelid AND contype = 'p' AND attnum "
        "= "
        "ANY(conkey) WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY "
        "attnum";
    TRY(session_ask(session, ctx, question, table->name, "\"upsert\": "));
    const PGresult *answer = session->last;
    table->count = (size_t)PQntuples(answer);
    table->columns = leat_scratch(ctx, (table->count + 1) * sizeof *table->columns);
    *types = leat_scratch(ctx, (table->count + 1) * sizeof **types);
    for (int i = 0; i < PQntuples(answer); i++) {
        leat_bytes name = {PQgetvalue(answer, i, 0), (size_t)PQgetlength(answer, i, 0)};
        (*types)[i].oid = (Oid)strtoul(PQgetvalue(answer, i, 1), NULL, 10);
        table->columns[i] = (struct upsert_column){.name = copy(ctx, name),
                                                   .generated = *PQgetvalue(answer, i, 2) == 't',
                                                   .key = *PQgetvalue(answer, i, 3) == 't'};
        read_traits(ctx, answer, i, table);
    }
    upsert_index_columns(table, ctx);
    TRY(types_resolve(session, ctx, *types, table->count));
    for (size_t i = 0; i < table->count; i++) {
        const struct type *type = &(*types)[i];
        settle_cast(type, &table->columns[i]);
        table->columns[i].binary = !type->array && type->base == TYPE_BYTEA;
        table->columns[i].json = !type->array && is_json(type->base);
        table->columns[i].varbit = !type->array && type->base == TYPE_VARBIT;
        table->columns[i].verbatim =
            type->oid == TYPE_TEXT || type->oid == TYPE_VARCHAR || type_is_integer(type->oid);
    }
    return primary_key_check(table, ctx);
}

/* ---- Values ---- */

static leat_bytes without_nul_escapes(leat_context *ctx, leat_bytes json)
{
    const char *from = json.data;
    char *text = leat_scratch(ctx, json.size + 1);
    size_t size = 0;
    for (size_t i = 0; i < json.size;) {
        if (json.size - i >= 6 && memcmp(from + i, "\\u0000", 6) == 0) {
            i += 6;
            continue;
        }
        if (from[i] == '\\' && i + 1 < json.size) {
            text[size++] = from[i++];
        }
        text[size++] = from[i++];
    }
    return (leat_bytes){text, size};
}

/* These types take a boolean as 1 or 0. */
static bool takes_digit(Oid oid)
{
    return oid == TYPE_BIT || oid == TYPE_VARBIT || type_is_integer(oid) || oid == TYPE_NUMERIC ||
           oid == TYPE_REAL || oid == TYPE_DOUBLE;
}

/* The text of a value that is not null, for a type that is no array. */
static leat_bytes scalar(const struct type *type, struct encoding encoding, leat_context *ctx,
                         const struct query_value *value)
{
    Oid base = type->base;
    int64_t whole = 0;
    bool exact = false;
    if (is_json(base)) {
        leat_bytes json = query_as_json(value);
        return encoding.strips_nul ? without_nul_escapes(ctx, json) : json;
    }
    if (value->kind == QUERY_NUMBER && type_is_integer(base) && !type_is_digits(value->bytes) &&
        leat_json_integer(value->bytes, 0, &whole, &exact) && exact) {
        char *text = leat_scratch(ctx, NUMBER_SIZE);
        return (leat_bytes){text, (size_t)snprintf(text, NUMBER_SIZE, "%" PRId64, whole)};
    }
    if (value->kind == QUERY_BOOLEAN && takes_digit(base)) {
        return (leat_bytes){query_is_json(value, 't') ? "1" : "0", 1};
    }
    bool object = value->bytes.size > 0 && *(const char *)value->bytes.data == '{';
    return object ? objects_encode(type, ctx, value->bytes) : value->bytes;
}

static leat_status settle_time(Oid base, leat_context *ctx, const char *name,
                               struct query_value *value)
{
    const struct time_place place = {time_of(base), SQL_POSTGRESQL, name};
    leat_status status = times_check_number(ctx, place, value);
    return status == LEAT_OK ? times_settle_offset(ctx, place, &value->bytes) : status;
}

/* The literal of an array while it is written. */
struct literal {
    const struct type *type;
    struct encoding encoding;
    leat_context *ctx;
    const char *name;
    char *end;
};

/* False: the item does not fit, and the message is set. */
static bool put_item(struct literal *literal, const leat_json_field *item)
{
    struct query_value value = query_field_value(literal->ctx, item);
    bool binary = literal->encoding.base64 && literal->type->base == TYPE_BYTEA;
    if (value.kind == QUERY_NULL) {
        literal->end = stpcpy(literal->end, "NULL");
        return true;
    }
    if (binary && !upsert_decode(literal->ctx, &value)) {
        (void)leat_fail(literal->ctx, LEAT_ERR_RECORD, "%s: an item of the list is not base64",
                        literal->name);
        return false;
    }
    if (time_of(literal->type->base) != TIME_NONE &&
        settle_time(literal->type->base, literal->ctx, literal->name, &value) != LEAT_OK) {
        return false;
    }
    leat_bytes text = scalar(literal->type, literal->encoding, literal->ctx, &value);
    char *end = stpcpy(literal->end, binary ? "\"\\\\x" : "\"");
    for (size_t i = 0; i < text.size; i++) {
        unsigned char c = ((const unsigned char *)text.data)[i];
        if (binary) {
            end += snprintf(end, 3, "%02x", c);
            continue;
        }
        if (c == '"' || c == '\\') {
            *end++ = '\\';
        }
        *end++ = (char)c;
    }
    literal->end = stpcpy(end, "\"");
    return true;
}

/* A list in a list is a further dimension, unless the items are JSON themselves. */
static bool put_list(struct literal *literal, leat_bytes list, int dimension)
{
    leat_json_field name;
    leat_json_field item;
    *literal->end++ = '{';
    for (size_t at = 0, count = 0; leat_json_next(list, &at, &name, &item); count++) {
        if (count > 0) {
            *literal->end++ = literal->type->delimiter;
        }
        bool nested =
            item.kind == LEAT_JSON_ARRAY && dimension < DIMENSIONS && !is_json(literal->type->base);
        if (nested ? !put_list(literal, item.text, dimension + 1) : !put_item(literal, &item)) {
            return false;
        }
    }
    *literal->end++ = '}';
    return true;
}

static bool is_list(leat_bytes text)
{
    size_t at = 0;
    return text.size > 0 && *(const char *)text.data == '[' &&
           leat_json_scan(text, NULL, 0, &at) == NULL;
}

/* A copy that ends with a NUL and holds no other. */
static leat_bytes without_nuls(leat_context *ctx, leat_bytes bytes)
{
    char *text = copy(ctx, bytes);
    size_t size = strlen(text);
    for (size_t i = size; i < bytes.size; i++) {
        text[size] = text[i];
        size += text[i] != 0;
    }
    text[size] = 0;
    return (leat_bytes){text, size};
}

leat_status type_encode(const struct type *type, struct encoding encoding, leat_context *ctx,
                        const char *name, const struct query_value *value, struct encoded *encoded)
{
    leat_bytes text = value->bytes;
    *encoded = (struct encoded){text.data, (int)text.size, 0};
    if (value->kind == QUERY_NULL) {
        return LEAT_OK;
    }
    /* A field goes as text, in which \x41 is a byte, unless text cannot hold it. */
    if (type->base == TYPE_BYTEA && !type->array &&
        (value->json.data == NULL || memchr(text.data, 0, text.size) != NULL)) {
        encoded->format = 1;
        return LEAT_OK;
    }
    /* The server skips the punctuation, and would take {"hours":5} for five seconds. */
    if (type->base == TYPE_INTERVAL && query_is_json(value, '{')) {
        return leat_fail(
            ctx, LEAT_ERR_RECORD,
            "%s: an object is not an interval; if it is Debezium's StructuredDuration, set "
            "another time.precision.mode on the connector",
            name);
    }
    if (!type->array && time_of(type->base) != TIME_NONE) {
        struct query_value time = *value;
        if (settle_time(type->base, ctx, name, &time) != LEAT_OK) {
            return LEAT_ERR_RECORD;
        }
        text = time.bytes;
    } else if (!type->array) {
        text = scalar(type, encoding, ctx, value);
    } else if (is_list(text)) {
        /* The item that grows most is 1e18, whose digits are written out. */
        char *begin = leat_scratch(ctx, 8 * text.size);
        struct literal literal = {type, encoding, ctx, name, begin};
        if (!put_list(&literal, text, 1)) {
            return LEAT_ERR_RECORD;
        }
        text = (leat_bytes){begin, (size_t)(literal.end - begin)};
    }
    bool nul = memchr(text.data, 0, text.size) != NULL;
    if (nul && !encoding.strips_nul) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "%s holds a NUL, which fits into bytea alone; %s removes it", name,
                         leat_words_either(ctx, "\"nul\": \"strip\"", "params.nul = 'strip'"));
    }
    if (nul) {
        text = without_nuls(ctx, text);
    } else if (value->kind == QUERY_BYTES || text.data != value->bytes.data) {
        text.data = copy(ctx, text); /* libpq needs a NUL at the end. */
    }
    *encoded = (struct encoded){text.data, (int)text.size, 0};
    return LEAT_OK;
}
