/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The logical types of Kafka Connect and of Debezium for PostgreSQL, MySQL and SQL Server. The
 * converter for JSON names them in "name", and that for Avro in "connect.name".
 */
#include "codec/walk.h"

#include "record/utf8.h"

#define CONNECT "org.apache.kafka.connect.data."
#define TIME "io.debezium.time."
#define DATA "io.debezium.data."

/* A type with LOGICAL_NONE says what it means as it is. */
static const struct connect_type {
    const char *name;
    enum type_kind kind;
    int bits;
    enum type_logical logical;
    int scale;
} types[] = {
    {CONNECT "Date", TYPE_INTEGER, 32, LOGICAL_DATE},
    {CONNECT "Time", TYPE_INTEGER, 32, LOGICAL_TIME, 3},
    {CONNECT "Timestamp", TYPE_INTEGER, 64, LOGICAL_TIMESTAMP, 3},
    {CONNECT "Decimal", TYPE_BYTES, 0, LOGICAL_DECIMAL},
    {TIME "Date", TYPE_INTEGER, 32, LOGICAL_DATE},
    {TIME "Time", TYPE_INTEGER, 32, LOGICAL_TIME, 3},
    {TIME "MicroTime", TYPE_INTEGER, 64, LOGICAL_TIME, 6},
    {TIME "NanoTime", TYPE_INTEGER, 64, LOGICAL_TIME, 9},
    {TIME "Timestamp", TYPE_INTEGER, 64, LOGICAL_TIMESTAMP, 3},
    {TIME "MicroTimestamp", TYPE_INTEGER, 64, LOGICAL_TIMESTAMP, 6},
    {TIME "NanoTimestamp", TYPE_INTEGER, 64, LOGICAL_TIMESTAMP, 9},
    {TIME "MicroDuration", TYPE_INTEGER, 64, LOGICAL_DURATION, 6},
    {TIME "NanoDuration", TYPE_INTEGER, 64, LOGICAL_DURATION, 9},
    {TIME "Year", TYPE_INTEGER, 32},
    {TIME "Interval", TYPE_STRING},
    {TIME "IsoDate", TYPE_STRING},
    {TIME "IsoTime", TYPE_STRING},
    {TIME "IsoTimestamp", TYPE_STRING},
    {TIME "ZonedTime", TYPE_STRING},
    {TIME "ZonedTimestamp", TYPE_STRING},
    {TIME "StructuredDate", TYPE_RECORD},
    {TIME "StructuredDuration", TYPE_RECORD},
    {TIME "StructuredTime", TYPE_RECORD},
    {TIME "StructuredTimestamp", TYPE_RECORD},
    {TIME "StructuredZonedTime", TYPE_RECORD},
    {TIME "StructuredZonedTimestamp", TYPE_RECORD},
    {DATA "VariableScaleDecimal", TYPE_RECORD, 0, LOGICAL_DECIMAL},
    {DATA "Bits", TYPE_BYTES, 0, LOGICAL_BITS},
    {DATA "Enum", TYPE_STRING},
    {DATA "EnumSet", TYPE_STRING},
    {DATA "Json", TYPE_STRING},
    {DATA "Ltree", TYPE_STRING},
    {DATA "Tsvector", TYPE_STRING},
    {DATA "Uuid", TYPE_STRING},
    {DATA "Xml", TYPE_STRING},
    {DATA "DoubleVector", TYPE_ARRAY},
    {DATA "FloatVector", TYPE_ARRAY},
    {DATA "SparseDoubleVector", TYPE_RECORD},
    {DATA "geometry.Circle", TYPE_RECORD},
    {DATA "geometry.Geography", TYPE_RECORD},
    {DATA "geometry.Geometry", TYPE_RECORD},
    {DATA "geometry.Line", TYPE_RECORD},
    {DATA "geometry.Point", TYPE_RECORD},
};

static const struct connect_type *find(const struct type *type, const leat_json_field *name)
{
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (type->kind == types[i].kind && type->bits == types[i].bits &&
            json_is(name, types[i].name)) {
            return &types[i];
        }
    }
    return NULL;
}

static bool is_variable_decimal(const struct type *type)
{
    return type->count == 2 && leat_bytes_are(type->fields[0].name, "scale") &&
           type->fields[0].type->bits == 32 && leat_bytes_are(type->fields[1].name, "value") &&
           type->fields[1].type->kind == TYPE_BYTES;
}

/* Connect writes the numbers among its parameters as strings. */
static bool read_parameter(const leat_json_field *parameters, const char *name, int64_t most,
                           int *number)
{
    leat_json_field value = {name};
    json_members(parameters, &value, 1);
    int64_t wide = 0;
    bool good = value.kind != LEAT_JSON_ABSENT && leat_json_integer(value.text, 0, &wide, NULL) &&
                wide >= -most && wide <= most;
    *number = good ? (int)wide : 0;
    return good;
}

/* Returns whether the type has all that its meaning needs. */
static bool complete(struct type *type, enum type_logical logical,
                     const leat_json_field *parameters)
{
    if (logical == LOGICAL_BITS) { /* A varbit without a limit has the length 2^31 - 1. */
        (void)read_parameter(parameters, "length", VALUE_SIZE_LIMIT, &type->precision);
    }
    if (logical != LOGICAL_DECIMAL) {
        return true;
    }
    if (type->kind == TYPE_RECORD) {
        return is_variable_decimal(type);
    }
    (void)read_parameter(parameters, "connect.decimal.precision", INT16_MAX, &type->precision);
    return read_parameter(parameters, "scale", INT16_MAX, &type->scale);
}

/* A database would read such a number in a unit of its own. */
static bool counts_time(const struct type *type, const leat_json_field *name)
{
    return (type->kind == TYPE_INTEGER || type->kind == TYPE_DOUBLE) &&
           name->kind == LEAT_JSON_STRING && name->text.size > strlen(TIME) &&
           memcmp(name->text.data, TIME, strlen(TIME)) == 0 && !json_is(name, TIME "Year");
}

enum status connect_apply_name(struct type *type, const leat_json_field *name,
                               const leat_json_field *parameters, struct error *error)
{
    const struct connect_type *known = name->kind == LEAT_JSON_STRING ? find(type, name) : NULL;
    if (known == NULL && type->logical == LOGICAL_NONE && counts_time(type, name)) {
        return schema_error(error,
                            "%s is not known as a number of this type, so its unit is in doubt; "
                            "set another time.precision.mode or interval.handling.mode on the "
                            "connector",
                            leat_utf8_excerpt(name->text.data, name->text.size).text);
    }
    if (known == NULL) {
        return STATUS_OK;
    }
    if (type->logical == LOGICAL_NONE) {
        type->scale = known->scale;
        type->logical = complete(type, known->logical, parameters) ? known->logical : LOGICAL_NONE;
    }
    type->of_database = true;
    type->connect_name = known->name;
    return STATUS_OK;
}

/* ---- Bits. The first byte holds the last eight digits. ---- */

static bool has_bit(leat_bytes data, size_t index)
{
    return index / 8 < data.size && (((const uint8_t *)data.data)[index / 8] >> index % 8 & 1) != 0;
}

bool print_bits(struct walk *walk, const struct type *type, leat_bytes data)
{
    if (leat_bytes_are(data, DEBEZIUM_PLACEHOLDER)) {
        return print_base64(walk, data);
    }
    size_t least = type->precision > 0 ? (size_t)type->precision : data.size > 0;
    size_t count = 8 * data.size > least ? 8 * data.size : least;
    while (count > least && !has_bit(data, count - 1)) {
        count--;
    }
    if (walk->out.size + count > VALUE_SIZE_LIMIT) {
        return walk_too_large(walk);
    }
    put_byte(walk, '"');
    while (count-- > 0) {
        put_byte(walk, has_bit(data, count) ? '1' : '0');
    }
    put_byte(walk, '"');
    return true;
}

bool parse_bits(struct walk *walk, const struct type *type, const leat_json_field *value,
                leat_bytes *data)
{
    const char *digits = value->text.data;
    size_t count = value->text.size;
    bool binary = value->kind == LEAT_JSON_STRING && count > 0 &&
                  (type->precision <= 0 || count == (size_t)type->precision);
    for (size_t i = 0; binary && i < count; i++) {
        binary = digits[i] == '0' || digits[i] == '1';
    }
    if (!binary) {
        return parse_base64(walk, value, data);
    }
    walk->binary.size = 0;
    size_t size = (count + 7) / 8;
    uint8_t *bytes = memset(extend(&walk->binary, size), 0, size);
    for (size_t i = 0; i < count; i++) {
        bytes[i / 8] |= (uint8_t)((digits[count - 1 - i] - '0') << i % 8);
    }
    *data = (leat_bytes){bytes, size};
    return true;
}
