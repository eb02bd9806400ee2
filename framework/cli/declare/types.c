/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/types.h"

#include "cli/input/csv_numerals.h"
#include "record/ascii.h"

#include <math.h>
#include <strings.h>

enum { DECIMAL_DIGITS_USUAL = 18, DECIMAL_PLACES_MOST = 6 };

struct choice {
    struct type_context context;
    const char *format; /* An earlier part of the present column has it. */
};

#define remark(shape, ...)                                                                         \
    (buffer_append_text(&(shape)->remark, (shape)->remark.size == 0 ? "" : "; "),                  \
     buffer_format(&(shape)->remark, __VA_ARGS__))

static struct column_type plain(enum kind kind)
{
    return (struct column_type){kind};
}

/* ---- Numbers ---- */

static void remark_on_time(struct shape *shape, const struct choice *choice)
{
    static const char *const units[TIME_UNIT_COUNT] = {"s", "ms", "us", "ns"};
    const struct numbers *numbers = &shape->numbers;
    if (numbers->count == 0) {
        return;
    }
    /* The others may lie near 1970, or stand for no time, as 0 does. */
    for (size_t i = 0; i < TIME_UNIT_COUNT; i++) {
        if (2 * numbers->times[i] >= numbers->count) {
            remark(shape, "may be a time: TIMESTAMP WITH (unit = '%s')", units[i]);
        }
    }
    if (numbers->days == numbers->count) {
        remark(shape, "may be a date: DATE WITH (format = '%%Y%%m%%d')");
    }
    if (choice->context.are_changes && shape->stated.kind == KIND_UNKNOWN && numbers->places == 0 &&
        numbers->least > -30000 && numbers->most > 3650 && numbers->most < 50000) {
        remark(shape, "may be a date: DATE WITH (unit = 'days')");
    }
}

static struct column_type type_of_numbers(struct shape *shape, const struct choice *choice)
{
    const struct numbers *numbers = &shape->numbers;
    if (numbers->has_code && choice->context.are_cells) {
        remark(shape, "has codes such as 0E8; if they are numbers, write DOUBLE");
        return plain(KIND_TEXT);
    }
    remark_on_time(shape, choice);
    bool is_fixed = !numbers->has_exponent && numbers->places <= DECIMAL_PLACES_MOST;
    int size = numbers->digits + numbers->places;
    if (is_fixed && numbers->places == 0 && !numbers->exceeds_bigint) {
        return (struct column_type){KIND_BIGINT, .guesses_places = true};
    }
    if (is_fixed && size <= DECIMAL_DIGITS_MOST) {
        size = size <= DECIMAL_DIGITS_USUAL ? DECIMAL_DIGITS_USUAL : DECIMAL_DIGITS_MOST;
        return (struct column_type){KIND_DECIMAL, size - numbers->places, numbers->places,
                                    .guesses_places = true};
    }
    if (is_fixed || isinf(numbers->least) || isinf(numbers->most)) {
        remark(shape, "has numbers that are too large for any other type");
        return plain(KIND_TEXT);
    }
    if (numbers->exceeds_double) {
        remark(shape, "has more digits than a DOUBLE keeps; DECIMAL keeps up to %d",
               DECIMAL_DIGITS_MOST);
    }
    return plain(KIND_DOUBLE);
}

/* ---- Texts ---- */

static void remark_on_formats(struct shape *shape, const char *doubt)
{
    const struct spellings *spellings = &shape->texts.spellings;
    remark(shape, "%s:", doubt);
    for (size_t i = 0; i < spellings->count; i++) {
        buffer_format(&shape->remark, "%s %s WITH (format = '%s')", i == 0 ? "" : " or",
                      spellings->items[i].kind == KIND_DATE ? "DATE" : "TIMESTAMP",
                      spellings->items[i].format);
    }
}

static struct column_type type_of_times(struct shape *shape, struct choice *choice)
{
    const struct spellings *spellings = &shape->texts.spellings;
    const struct spelling *first = &spellings->items[0];
    if (*first->format == 0) {
        return plain(first->kind);
    }
    if (spellings->count > 1) {
        remark_on_formats(shape, "day and month cannot be told apart");
        return plain(KIND_TEXT);
    }
    if (choice->format != NULL && strcmp(choice->format, first->format) != 0) {
        remark(shape, "has the format '%s', but a column takes only one", first->format);
        return plain(KIND_TEXT);
    }
    if (strstr(first->format, "%y") != NULL) {
        remark(shape, "a year of two digits is read as one from 1969 to 2068");
    }
    choice->format = first->format;
    return (struct column_type){first->kind, .format = first->format};
}

/* A column of CSV may have numbers among these texts. */
static void remark_on_texts(struct shape *shape, const struct choice *choice)
{
    const struct texts *texts = &shape->texts;
    const char *example = texts->example.text;
    bool has_numbers = shape->numbers.count > 0;
    if (texts->times > 0 && texts->times < texts->count) {
        remark(shape, "has times, but \"%s\" is not spelled as those before it", example);
    } else if (texts->has_later_time) {
        remark(shape, "has times, and texts such as \"%s\"", example);
    } else if (texts->padded > 0 && texts->padded + texts->plain == texts->count) {
        remark(shape, "has numbers with a leading zero");
    } else if (texts->plain == texts->count && choice->context.are_cells) {
        remark(shape,
               "has numbers such as \"%s\", whose point may group thousands; give --decimal comma "
               "if it does, and else --decimal point",
               example);
    } else if (texts->plain == texts->count) {
        remark(shape, "has numbers in quotes, which a numeric type would read too");
    } else if (texts->padded + texts->plain + texts->formatted == texts->count) {
        remark(shape, "may be numbers, but \"%s\" is not written as one%s", example,
               choice->context.are_cells && strpbrk(example, ",.") != NULL &&
                       numeral_of(bytes_of(example)) != NUMERAL_NONE
                   ? "; for a decimal comma, give --decimal comma, and for commas between "
                     "thousands --decimal point"
                   : "");
    } else if (has_numbers) {
        remark(shape, "has numbers, and texts such as \"%s\", of which TRY_CAST makes NULL",
               example);
    } else if (texts->truths == texts->count) {
        remark(shape, "may be a BOOLEAN");
    } else if (texts->base64 == texts->count &&
               (texts->has_base64_mark || choice->context.are_changes)) {
        remark(shape, "may be a decimal in base64; if so, let its producer send a schema, or set "
                      "decimal.handling.mode=string in Debezium");
    }
}

/* ---- Without a schema ---- */

static int count_kinds(const struct shape *shape)
{
    return (shape->booleans > 0) + (shape->numbers.count > 0) + (shape->texts.count > 0) +
           (shape->objects > 0) + (shape->arrays > 0);
}

static struct column_type type_of_mixed(struct shape *shape, const struct choice *choice)
{
    if (choice->context.are_cells && shape->booleans == 0) {
        remark_on_texts(shape, choice);
        return plain(KIND_TEXT);
    }
    const struct {
        uint64_t count;
        const char *name;
    } kinds[] = {{shape->booleans, "booleans"},
                 {shape->numbers.count, "numbers"},
                 {shape->texts.count, "texts"},
                 {shape->objects, "objects"},
                 {shape->arrays, "arrays"}};
    remark(shape, "has mixed values");
    const char *before = ": ";
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (kinds[i].count > 0) {
            buffer_format(&shape->remark, "%s%s", before, kinds[i].name);
            before = ", ";
        }
    }
    return plain(choice->context.are_cells ? KIND_TEXT : KIND_JSON);
}

static struct column_type type_of_samples(struct shape *shape, struct choice *choice)
{
    int kinds = count_kinds(shape);
    if (kinds == 0) {
        remark(shape, "has no value in the samples");
        return plain(shape->depth > 1 ? KIND_JSON : KIND_TEXT);
    }
    if (kinds > 1) {
        return type_of_mixed(shape, choice);
    }
    if (shape->numbers.count > 0) {
        return type_of_numbers(shape, choice);
    }
    if (shape->texts.spellings.count > 0) {
        return type_of_times(shape, choice);
    }
    if (shape->texts.count > 0) {
        remark_on_texts(shape, choice);
        return plain(KIND_TEXT);
    }
    return plain(shape->booleans > 0 ? KIND_BOOLEAN : shape->objects > 0 ? KIND_ROW : KIND_ARRAY);
}

/* ---- With a schema ---- */

/* A database has values that SQL's types here lack, such as NaN, infinity and 838:59:59. */
static struct column_type keep_as_text(struct shape *shape, const char *what)
{
    remark(shape, "the schema has %s, but \"%s\" does not fit that type", what,
           shape->texts.example.text);
    return plain(KIND_TEXT);
}

static struct column_type stated_number(struct shape *shape, struct choice *choice)
{
    struct column_type type = shape->stated;
    const struct numbers *numbers = &shape->numbers;
    if (shape->texts.count > 0) {
        return keep_as_text(shape, "a number");
    }
    if (type.kind == KIND_BIGINT && numbers->exceeds_bigint) {
        return type_of_numbers(shape, choice);
    }
    if (type.kind == KIND_BIGINT) {
        remark_on_time(shape, choice);
    }
    if (type.kind == KIND_DECIMAL &&
        (type.places == ANY_PLACES || type.digits + type.places > DECIMAL_DIGITS_MOST)) {
        bool fits = numbers->digits + numbers->places <= DECIMAL_DIGITS_MOST;
        remark(shape, "%s more than the %d digits of a DECIMAL", fits ? "may have" : "has",
               DECIMAL_DIGITS_MOST);
        return (struct column_type){fits ? KIND_DECIMAL : KIND_TEXT, .places = ANY_PLACES};
    }
    return type;
}

/* Debezium writes a time without a zone with Z too. */
static struct column_type stated_time(struct shape *shape)
{
    const struct spellings *spellings = &shape->texts.spellings;
    enum kind stated = shape->stated.kind;
    enum kind found = spellings->count > 0 && *spellings->items[0].format == 0
                          ? spellings->items[0].kind
                          : KIND_UNKNOWN;
    if (shape->texts.count == 0 || found == stated ||
        (stated == KIND_TIMESTAMP && found == KIND_INSTANT)) {
        return plain(stated);
    }
    return stated == KIND_INSTANT && found == KIND_TIMESTAMP
               ? plain(KIND_TIMESTAMP)
               : keep_as_text(shape, stated == KIND_DATE ? "a date" : "a time");
}

/* Nothing validates the records of a JSON Schema, so they may contradict it. */
static bool contradicts_schema(const struct shape *shape)
{
    enum kind kind = shape->stated.kind;
    bool is_number = kind >= KIND_BIGINT && kind <= KIND_DOUBLE;
    bool is_scalar = is_number || (kind >= KIND_TEXT && kind <= KIND_CLOCK);
    return kind != KIND_JSON &&
           ((shape->booleans > 0 && kind != KIND_BOOLEAN) ||
            (shape->numbers.count > 0 && !is_number && kind != KIND_TEXT) ||
            (shape->numbers.places > 0 && kind == KIND_BIGINT) ||
            (shape->texts.count > 0 && !is_scalar) || (shape->arrays > 0 && kind != KIND_ARRAY) ||
            (shape->objects > 0 && kind != KIND_ROW && kind != KIND_MAP));
}

static struct column_type type_of_schema(struct shape *shape, struct choice *choice)
{
    enum kind kind = shape->stated.kind;
    if (contradicts_schema(shape)) {
        remark(shape, "the samples contradict the schema");
        return type_of_samples(shape, choice);
    }
    if (shape->stated_remark != NULL) {
        remark(shape, "%s", shape->stated_remark);
    }
    if (kind >= KIND_BIGINT && kind <= KIND_DOUBLE) {
        return stated_number(shape, choice);
    }
    return kind >= KIND_DATE && kind <= KIND_CLOCK ? stated_time(shape) : plain(kind);
}

/* ---- Nested values ---- */

const char *types_refuse_name(const struct shape *shape, size_t field)
{
    const struct buffer *name = &shape->fields[field]->name;
    for (size_t at = 0; at < name->size;) {
        uint32_t point = 0;
        size_t size = leat_utf8_decode(name->data + at, name->size - at, &point);
        bool is_control = point < ' ' || (point >= 0x7f && point < 0xa0);
        if (size == 0 || (is_control && !ascii_is_among((char)point, "\t\r\n"))) {
            return "its name has a control character";
        }
        at += size;
    }
    for (size_t i = 0; i < field; i++) {
        const struct buffer *other = &shape->fields[i]->name;
        if (other->size == name->size &&
            strncasecmp((const char *)other->data, (const char *)name->data, name->size) == 0) {
            return "its name differs from another only in case";
        }
    }
    return name->size == 0 ? "its name is empty" : NULL;
}

/* Returns NULL, or why the value can only be JSON. */
static const char *refuse_container(const struct shape *shape)
{
    if (shape->is_incomplete) {
        return "has too many fields or levels to list";
    }
    if (shape->type.kind != KIND_ROW) {
        return NULL;
    }
    for (size_t i = 0; i < shape->field_count; i++) {
        if (types_refuse_name(shape, i) != NULL) {
            return "has a field whose name cannot be declared";
        }
    }
    return shape->field_count == 0 ? "has no fields in the samples" : NULL;
}

static void choose(struct shape *shape, struct choice *choice)
{
    shape->type =
        (shape->stated.kind == KIND_UNKNOWN ? type_of_samples : type_of_schema)(shape, choice);
    enum kind kind = shape->type.kind;
    if (kind >= KIND_TIMESTAMP && kind <= KIND_CLOCK && shape->texts.spellings.has_nanoseconds) {
        remark(shape, "loses its nanoseconds, which TEXT would keep");
    }
    if (kind < KIND_ROW || kind > KIND_MAP) {
        return;
    }
    struct shape *item = kind == KIND_ROW ? NULL : shape_item(shape);
    const char *refusal = refuse_container(shape);
    if (refusal != NULL) {
        remark(shape, "%s", refusal);
        shape->type = plain(KIND_JSON);
    } else if (item != NULL) {
        choose(item, choice);
    } else {
        for (size_t i = 0; i < shape->field_count; i++) {
            choose(shape->fields[i], choice);
        }
    }
}

void types_choose(struct shape *row, struct type_context context)
{
    for (size_t i = 0; i < row->field_count; i++) {
        choose(row->fields[i], &(struct choice){context});
        if (row->fields[i]->present == 0 && row->objects > 0) {
            remark(row->fields[i], "no sample has this field");
        }
        if (row->fields[i]->has_gaps) {
            remark(row->fields[i], "some updates lack it (TOAST), so a query can only copy it to "
                                   "an upsert; set REPLICA IDENTITY FULL on the source table");
        }
    }
}

const char *types_format(const struct shape *column)
{
    const char *format = column->item == NULL ? NULL : types_format(column->item);
    for (size_t i = 0; format == NULL && i < column->field_count; i++) {
        format = types_format(column->fields[i]);
    }
    return format == NULL ? column->type.format : format;
}

bool types_guess_places(const struct shape *shape)
{
    bool guesses =
        shape->type.guesses_places || (shape->item != NULL && types_guess_places(shape->item));
    for (size_t i = 0; !guesses && i < shape->field_count; i++) {
        guesses = types_guess_places(shape->fields[i]);
    }
    return guesses;
}
