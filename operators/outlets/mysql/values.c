/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a parameter's type grows no further. A new doubt gets a message that names the
 * cast. */
#include "values.h"

#include "base/try.h"
#include "record/base64.h"
#include "record/utf8.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* What a value takes in a packet besides its bytes, at most; and a packet besides its values. */
enum { VALUE_SIZE = 10, PACKET_SIZE = 4096 };
enum { DECIMAL_DIGITS = 65, BINARY_CHARSET = 63 };

/* ---- Places ---- */

static enum column_kind kind_of(const MYSQL_FIELD *column)
{
    MARIADB_CONST_STRING format = {0};
    (void)mariadb_field_attr(&format, column, MARIADB_FIELD_ATTR_FORMAT_NAME);
    if (column->type == MYSQL_TYPE_JSON ||
        (format.length == strlen("json") && memcmp(format.str, "json", format.length) == 0)) {
        return COLUMN_JSON;
    }
    switch (column->type) {
    case MYSQL_TYPE_TINY:
    case MYSQL_TYPE_SHORT:
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG:
    case MYSQL_TYPE_LONGLONG:
        return COLUMN_INTEGER;
    case MYSQL_TYPE_NEWDECIMAL:
    case MYSQL_TYPE_FLOAT:
    case MYSQL_TYPE_DOUBLE:
        return COLUMN_FRACTIONAL;
    case MYSQL_TYPE_BIT:
        return COLUMN_BITS;
    case MYSQL_TYPE_GEOMETRY:
        return COLUMN_GEOMETRY;
    case MYSQL_TYPE_STRING: /* also ENUM and SET */
    case MYSQL_TYPE_VAR_STRING:
    case MYSQL_TYPE_BLOB:
        return column->charsetnr == BINARY_CHARSET ? COLUMN_BINARY : COLUMN_TEXT;
    default:
        return COLUMN_OTHER;
    }
}

static enum time_kind time_of(const MYSQL_FIELD *column)
{
    return column->type == MYSQL_TYPE_DATE        ? TIME_DATE
           : column->type == MYSQL_TYPE_TIME      ? TIME_CLOCK
           : column->type == MYSQL_TYPE_DATETIME  ? TIME_LOCAL
           : column->type == MYSQL_TYPE_TIMESTAMP ? TIME_INSTANT
                                                  : TIME_NONE;
}

void values_describe_key(leat_context *ctx, const MYSQL_FIELD *field, struct upsert_column *column)
{
    enum { CAST_SIZE = 32, ANY_PLACES = 31, UTF8_SIZE = 4 };
    MARIADB_CONST_STRING type = {0}; /* UUID and INET6 come as texts, but are not compared so. */
    (void)mariadb_field_attr(&type, field, MARIADB_FIELD_ATTR_DATA_TYPE_NAME);
    column->merges = kind_of(field) == COLUMN_TEXT && type.length == 0 &&
                     (field->flags & (ENUM_FLAG | SET_FLAG)) == 0;
    if (column->merges && field->type == MYSQL_TYPE_STRING) {
        column->width = (int)(field->length / UTF8_SIZE);
    }
    enum time_kind time = time_of(field);
    column->places = time == TIME_DATE ? -1 : (int)field->decimals;
    /* A narrower DECIMAL would turn a number that is too large into its largest one. */
    const char *begin = time == TIME_CLOCK                     ? "TIME("
                        : time >= TIME_LOCAL                   ? "DATETIME("
                        : field->type == MYSQL_TYPE_NEWDECIMAL ? "DECIMAL(65, "
                                                               : NULL;
    if (begin != NULL) {
        char *cast = leat_scratch(ctx, CAST_SIZE);
        (void)snprintf(cast, CAST_SIZE, "%s%u)", begin, field->decimals);
        column->cast = cast;
    } else if (time == TIME_DATE) {
        column->cast = "DATE";
    } else if (field->type == MYSQL_TYPE_FLOAT && field->decimals == ANY_PLACES) {
        column->cast = "FLOAT";
    }
}

struct place values_place_of(const MYSQL_FIELD *column)
{
    return (struct place){.role = USAGE_STORED,
                          .column = kind_of(column),
                          .rounded = kind_of(column) == COLUMN_INTEGER ? USAGE_ADDED : USAGE_HIDDEN,
                          .time = time_of(column),
                          .bare = true,
                          .counter = (column->flags & AUTO_INCREMENT_FLAG) != 0};
}

static const MYSQL_FIELD *find_column(const char *name, int position, const MYSQL_FIELD *columns,
                                      size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (name != NULL ? strcasecmp(columns[i].name, name) == 0 : position == (int)i) {
            return columns[i].type == MYSQL_TYPE_NULL ? NULL : &columns[i];
        }
    }
    return NULL;
}

/* Returns how many places the stored expression moves the point, if its only product is the
   parameter times a power of ten, as for cents. Otherwise that is 0. */
static int count_shifted_places(const char *text, size_t parameter,
                                const struct usage_parameter *use)
{
    struct sql_token last = {0}, before = {0}, after = {0};
    int signs = 0;
    for (struct sql_token token = leat_sql_next(text + use->item_begin, SQL_MYSQL);
         token.text < text + use->item_end;
         token = leat_sql_next(token.text + token.size, SQL_MYSQL)) {
        signs += leat_sql_is_one_of(token.text, token.size, "* / % MOD");
        if (*token.text == '*') {
            before = last;
            after = leat_sql_next(token.text + 1, SQL_MYSQL);
        }
        last = token;
    }
    const struct sql_token factor = before.text == text + parameter ? after : before;
    if (signs != 1 || factor.size == 0 ||
        (before.text != text + parameter && after.text != text + parameter)) {
        return 0;
    }
    bool is_power = *factor.text == '1' && strspn(factor.text + 1, "0") == factor.size - 1 &&
                    factor.text[-1] != '.' && factor.text[factor.size] != '.';
    return is_power ? (int)factor.size - 1 : 0;
}

/* The catalogue shows a table also to a user who may only insert. Only its columns for integers get
   a type, since the server would round for them. */
static leat_status describe_integers(struct session *session, leat_context *ctx,
                                     const struct usage *usage, const MYSQL_FIELD **columns,
                                     size_t *count)
{
    static const char question[] =
        "SELECT LEFT(GROUP_CONCAT("
        "IF(data_type IN ('tinyint', 'smallint', 'mediumint', 'int', 'bigint'), "
        "CONCAT(IF(extra LIKE '%auto_increment%', 'a', 'i'), column_name), '-') "
        "ORDER BY ordinal_position SEPARATOR 0x00), 4000) FROM information_schema.columns "
        "WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? "
        "AND extra NOT LIKE '%INVISIBLE%'";
    enum { LIST_SIZE = 16384 };
    char *names[] = {usage->schema_name == NULL ? "" : usage->schema_name, usage->table_name};
    MYSQL_BIND place[2];
    for (int i = 0; i < 2; i++) {
        place[i] = (MYSQL_BIND){.buffer_type = MYSQL_TYPE_STRING,
                                .buffer = names[i],
                                .buffer_length = strlen(names[i])};
    }
    char *list = memset(leat_scratch(ctx, LIST_SIZE + 2), 0, LIST_SIZE + 2);
    MYSQL_BIND answer = {
        .buffer_type = MYSQL_TYPE_STRING, .buffer = list, .buffer_length = LIST_SIZE};
    bool found = false;
    TRY(session_prepare(session, ctx, SESSION_QUESTION, question, NULL));
    (void)mysql_stmt_bind_param(session->statements[SESSION_QUESTION], place);
    TRY(session_ask(session, ctx, SESSION_QUESTION, &answer, &found));
    for (const char *item = list; *item != 0; item += strlen(item) + 1) {
        ++*count;
    }
    MYSQL_FIELD *fields = leat_scratch(ctx, (*count + 1) * sizeof *fields);
    for (size_t i = 0; i < *count; i++, list += strlen(list) + 1) {
        fields[i] = (MYSQL_FIELD){.name = list + 1,
                                  .type = *list == '-' ? MYSQL_TYPE_NULL : MYSQL_TYPE_LONGLONG,
                                  .flags = *list == 'a' ? AUTO_INCREMENT_FLAG : 0};
    }
    *columns = fields;
    return LEAT_OK;
}

leat_status values_describe(struct session *session, leat_context *ctx,
                            const struct statement *statement, struct place *places)
{
    const struct usage *usage = &statement->usage;
    const MYSQL_FIELD *columns = NULL;
    size_t count = 0;
    leat_status status = usage->table == NULL
                             ? LEAT_OK
                             : session_describe(session, ctx, usage->table, NULL, &columns, &count);
    if (status != LEAT_OK && status != LEAT_ERR_RETRY && usage->table_name != NULL) {
        status = describe_integers(session, ctx, usage, &columns, &count);
    }
    /* After any other error the columns stay unknown. */
    if (status == LEAT_ERR_RETRY) {
        return LEAT_ERR_RETRY;
    }
    for (size_t i = 0; i < usage->count; i++) {
        const struct usage_parameter *use = &usage->parameters[i];
        bool ours = use->role == USAGE_STORED || use->outer || !usage->nested;
        const MYSQL_FIELD *column =
            ours ? find_column(use->column, use->position, columns, count) : NULL;
        const MYSQL_FIELD *target =
            find_column(use->item_column, use->item_position, columns, count);
        bool numeric = places[i].numeric;
        /* MySQL compares a subquery's text with a number as doubles, which confuses long ids. */
        bool named = use->column != NULL && (session->is_mariadb || !use->derived);
        places[i] = column != NULL ? values_place_of(column)
                                   : (struct place){.column = named ? COLUMN_UNKNOWN : COLUMN_NONE};
        places[i].role = use->role;
        places[i].rounded =
            target != NULL && kind_of(target) == COLUMN_INTEGER ? use->flow : USAGE_HIDDEN;
        places[i].shifted =
            count_shifted_places(statement->query.text, statement->query.parameters[i].offset, use);
        places[i].bare = use->bare;
        places[i].numeric = numeric;
    }
    return LEAT_OK;
}

/* ---- Values ---- */

static bool fits_decimal(leat_bytes number)
{
    const char *text = number.data;
    size_t size = 0;
    size_t exponent = 0;
    while (size < number.size && text[size] != 'e' && text[size] != 'E') {
        size++;
    }
    for (size_t i = size; i < number.size && exponent <= DECIMAL_DIGITS; i++) {
        exponent = text[i] >= '0' && text[i] <= '9' ? exponent * 10 + (size_t)(text[i] - '0') : 0;
    }
    return size + exponent <= DECIMAL_DIGITS;
}

/* A text beside a number is still compared as a number, so it is the safe choice for a column whose
   type is not known. */
static bool wants_text(struct place place)
{
    return place.role == USAGE_TEXT || place.column == COLUMN_TEXT ||
           place.column == COLUMN_BINARY ||
           (place.role == USAGE_COMPARED && place.column == COLUMN_UNKNOWN);
}

static struct cell number_cell(leat_context *ctx, struct place place, leat_bytes number)
{
    /* A column of unknown type may be for text, and DECIMAL would write an exponent out. */
    bool spelled = place.role == USAGE_STORED && place.column <= COLUMN_UNKNOWN &&
                   strpbrk(number.data, "eE") != NULL;
    if (wants_text(place) || spelled) {
        return (struct cell){MYSQL_TYPE_STRING, number};
    }
    if (fits_decimal(number)) {
        return (struct cell){MYSQL_TYPE_NEWDECIMAL, number};
    }
    if (place.role != USAGE_COMPARED) {
        return (struct cell){MYSQL_TYPE_STRING, number};
    }
    double *real = leat_scratch(ctx, sizeof *real);
    *real = strtod(number.data, NULL);
    return (struct cell){MYSQL_TYPE_DOUBLE, {real, sizeof *real}};
}

static bool has_fraction(leat_bytes text, int places)
{
    int64_t whole = 0;
    bool exact = true;
    size_t plain = 0;
    for (const char *at = text.data; plain < text.size && at[plain] >= '0' && at[plain] <= '9';) {
        plain++;
    }
    return plain < text.size && leat_json_integer(text, places, &whole, &exact) && !exact;
}

static size_t skip_among(leat_bytes text, size_t at, const char *characters, size_t most)
{
    const char *bytes = text.data;
    for (; at < text.size && most > 0 && bytes[at] != 0 && strchr(characters, bytes[at]); most--) {
        at++;
    }
    return at;
}

/* Whether the server reads the whole text as a number. Unlike JSON it takes "007" and "+7". */
static bool is_numeral(leat_bytes text)
{
    static const char digits[] = "0123456789";
    size_t begin = skip_among(text, skip_among(text, 0, " ", SIZE_MAX), "+-", 1);
    size_t point = skip_among(text, begin, digits, SIZE_MAX);
    size_t fraction = skip_among(text, point, ".", 1);
    size_t end = skip_among(text, fraction, digits, SIZE_MAX);
    if (point == begin && end == fraction) {
        return false;
    }
    size_t exponent = skip_among(text, end, "eE", 1);
    if (exponent > end) {
        exponent = skip_among(text, exponent, "+-", 1);
        end = skip_among(text, exponent, digits, SIZE_MAX);
        if (end == exponent) {
            return false;
        }
    }
    return skip_among(text, end, " ", SIZE_MAX) == text.size;
}

leat_status values_check_compared(leat_context *ctx, struct place place, const char *name,
                                  const struct query_value *value)
{
    bool text = value->kind == QUERY_TEXT || value->kind == QUERY_BYTES;
    bool numbers = place.column == COLUMN_INTEGER || place.column == COLUMN_FRACTIONAL;
    if (!text || !numbers || !place.bare || is_numeral(value->bytes)) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "%s: \"%s\" is not a number, but it is compared with a column for numbers",
                     name, leat_utf8_excerpt(value->bytes.data, value->bytes.size).text);
}

/* The server rounds what it stores in a column for integers, and says nothing. */
static leat_status check_fraction(leat_context *ctx, struct place place, const char *name,
                                  leat_bytes number)
{
    if (place.rounded == USAGE_HIDDEN || !has_fraction(number, place.shifted)) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD, "%s: %s has a fraction, %s", name,
                     leat_utf8_excerpt(number.data, number.size).text,
                     place.rounded == USAGE_ADDED
                         ? "but its column is for integers; round() would make it fit"
                         : "and the server would round what is computed from it for a column of "
                           "integers; write round() around the expression if that is meant");
}

/* The server would store the characters of "0101" as its bytes. */
static bool pack_bits(leat_context *ctx, leat_bytes digits, struct cell *cell)
{
    if (digits.size == 0 || skip_among(digits, 0, "01", SIZE_MAX) < digits.size) {
        return false;
    }
    size_t size = (digits.size + 7) / 8;
    unsigned char *bytes = memset(leat_scratch(ctx, size), 0, size);
    for (size_t i = 0; i < digits.size; i++) {
        bytes[size - 1 - i / 8] |=
            (unsigned char)((((const char *)digits.data)[digits.size - 1 - i] - '0') << i % 8);
    }
    *cell = (struct cell){MYSQL_TYPE_BLOB, {bytes, size}};
    return true;
}

/* Debezium sends "srid" and "wkb". The server takes the first in four bytes, then the second. */
static bool pack_geometry(leat_context *ctx, leat_bytes object, struct cell *cell)
{
    leat_json_field fields[] = {{.name = "srid"}, {.name = "wkb"}};
    size_t at = 0;
    int64_t srid = 0;
    if (leat_json_scan(object, fields, 2, &at) != NULL || fields[1].kind != LEAT_JSON_STRING ||
        (fields[0].kind == LEAT_JSON_NUMBER &&
         !leat_json_integer(fields[0].text, 0, &srid, NULL))) {
        return false;
    }
    leat_bytes text = leat_json_bytes(ctx, &fields[1]);
    unsigned char *bytes = leat_scratch(ctx, text.size + 5);
    for (int i = 0; i < 4; i++) {
        bytes[i] = (unsigned char)((uint64_t)srid >> 8 * i);
    }
    leat_bytes geometry = leat_base64_decode(text, LEAT_BASE64_PADDED, bytes + 4);
    *cell = (struct cell){MYSQL_TYPE_BLOB, {bytes, geometry.size + 4}};
    return geometry.data != NULL;
}

leat_status values_convert(leat_context *ctx, struct place place, const char *name,
                           const struct query_value *value, struct cell *cell)
{
    leat_bytes bytes = value->bytes;
    bool stored = place.role == USAGE_STORED && place.bare;
    if (check_fraction(ctx, place, name, bytes) != LEAT_OK) {
        return LEAT_ERR_RECORD;
    }
    if (place.role == USAGE_COMPARED && values_check_compared(ctx, place, name, value) != LEAT_OK) {
        return LEAT_ERR_RECORD;
    }
    if (place.column >= COLUMN_BITS) { /* One test spares the usual columns the three below. */
        bool as_time = place.time != TIME_NONE &&
                       (place.role == USAGE_STORED || (place.role == USAGE_COMPARED && place.bare));
        if (as_time && times_check_number(ctx, (struct time_place){place.time, SQL_MYSQL, name},
                                          value) != LEAT_OK) {
            return LEAT_ERR_RECORD;
        }
        if (value->kind == QUERY_TEXT && stored &&
            ((place.column == COLUMN_BITS && pack_bits(ctx, bytes, cell)) ||
             (place.column == COLUMN_GEOMETRY && pack_geometry(ctx, bytes, cell)))) {
            return LEAT_OK;
        }
    }
    if (value->kind == QUERY_NULL) {
        *cell = (struct cell){.type = MYSQL_TYPE_NULL};
    } else if (stored && place.column == COLUMN_JSON) {
        *cell = (struct cell){MYSQL_TYPE_STRING, query_as_json(value)};
    } else if (value->kind == QUERY_BOOLEAN) {
        *cell = number_cell(ctx, place, (leat_bytes){query_is_json(value, 't') ? "1" : "0", 1});
    } else if (value->kind == QUERY_NUMBER) {
        *cell = number_cell(ctx, place, bytes);
    } else {
        bool exact =
            place.role == USAGE_COMPUTED && leat_json_is_number(bytes) && fits_decimal(bytes);
        *cell = (struct cell){exact ? MYSQL_TYPE_NEWDECIMAL : MYSQL_TYPE_STRING, bytes};
    }
    return LEAT_OK;
}

/* ---- Executions ---- */

static size_t size_of(const struct cell *cells, size_t count)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        size += cells[i].bytes.size + VALUE_SIZE;
    }
    return size;
}

leat_status values_check_size(const struct session *session, leat_context *ctx,
                              const struct cell *cells, size_t count)
{
    size_t size = PACKET_SIZE + size_of(cells, count);
    return size <= session->packet_size
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_RECORD,
                           "%zu bytes are more than max_allowed_packet of the server", size);
}

/* An array has one type for each parameter, which only NULL may depart from. */
size_t values_measure(const struct session *session, leat_context *ctx, const struct cell *cells,
                      size_t columns, size_t stride, size_t count)
{
    enum enum_field_types *types = leat_scratch(ctx, (columns + 1) * sizeof *types);
    size_t size = PACKET_SIZE;
    for (size_t row = 0; row < count; row++, cells += stride) {
        bool fits = true;
        for (size_t c = 0; c < columns; c++) {
            enum enum_field_types type = cells[c].type;
            types[c] = row == 0 || types[c] == MYSQL_TYPE_NULL ? type : types[c];
            fits =
                fits && type != MYSQL_TYPE_DOUBLE && (type == types[c] || type == MYSQL_TYPE_NULL);
        }
        size += size_of(cells, columns);
        if (!fits || size > session->packet_size) {
            return row > 0 ? row : 1;
        }
    }
    return count;
}

static MYSQL_BIND array_of(leat_context *ctx, const struct cell *cells, size_t stride, size_t count)
{
    const void **texts = leat_scratch(ctx, count * sizeof *texts);
    unsigned long *sizes = leat_scratch(ctx, count * sizeof *sizes);
    char *nulls = leat_scratch(ctx, count);
    enum enum_field_types type = MYSQL_TYPE_STRING;
    for (size_t i = 0; i < count; i++) {
        const struct cell *cell = &cells[i * stride];
        texts[i] = cell->bytes.data;
        sizes[i] = cell->bytes.size;
        nulls[i] = cell->type == MYSQL_TYPE_NULL ? STMT_INDICATOR_NULL : STMT_INDICATOR_NONE;
        type = cell->type == MYSQL_TYPE_NULL ? type : cell->type;
    }
    return (MYSQL_BIND){
        .buffer_type = type, .buffer = (void *)texts, .length = sizes, .u.indicator = nulls};
}

void values_bind(leat_context *ctx, MYSQL_STMT *statement, const struct cell *cells, size_t columns,
                 size_t stride, size_t count)
{
    MYSQL_BIND *binds = leat_scratch(ctx, (columns + 1) * sizeof *binds);
    unsigned long *sizes = leat_scratch(ctx, (columns + 1) * sizeof *sizes);
    unsigned array_size = count == 1 ? 0 : (unsigned)count;
    for (size_t c = 0; c < columns; c++) {
        sizes[c] = cells[c].bytes.size;
        binds[c] = count > 1 ? array_of(ctx, &cells[c], stride, count)
                             : (MYSQL_BIND){.buffer_type = cells[c].type,
                                            .buffer = (void *)(uintptr_t)cells[c].bytes.data,
                                            .buffer_length = sizes[c],
                                            .length = &sizes[c]};
    }
    (void)mysql_stmt_attr_set(statement, STMT_ATTR_ARRAY_SIZE, &array_size);
    (void)mysql_stmt_bind_param(statement, binds);
}
