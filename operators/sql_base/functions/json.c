/* SPDX-License-Identifier: Apache-2.0 */
/* The functions on JSON: arrays, objects and paths. */
#include "record/json/json.h"
#include "arguments.h"
#include "arrays.h"
#include "canonical.h"
#include "compare.h"
#include "maps.h"
#include "record/json/path.h"
#include "results.h"
#include "sql_base/values/carried.h"
#include "texts.h"

#include <string.h>

/* Makes a text of scanned JSON: a string loses its quotes, and null is NULL. */
static bool text_of(struct sql_call *call, const leat_json_field *field, struct sql_value *text)
{
    if (field->kind == LEAT_JSON_STRING || field->kind == LEAT_JSON_NULL ||
        field->kind == LEAT_JSON_ABSENT) {
        return sql_value_of_json(call->context, field, false, text);
    }
    *text = sql_text(field->text.data, field->text.size);
    return true;
}

/* A job in SQL asks this of each key of a table. SQLite decides on all that is not plain JSON. */
static bool call_json_valid(struct sql_call *call)
{
    const struct sql_value *text = call->arguments;
    return text->kind == KIND_TEXT &&
                   leat_json_check(text->text, &(leat_json_field){0}, &(size_t){0}) == NULL
               ? sql_return(call, sql_integer(1))
               : sql_return_from_sqlite(call);
}

/* ---- Constructors ---- */

static bool call_build_array(struct sql_call *call)
{
    sql_build_begin(call);
    for (int i = 0; i < call->count; i++) {
        if (!sql_build_item(call, call->arguments[i])) {
            return false;
        }
    }
    return sql_return_json(call, "[]");
}

static bool call_build_object(struct sql_call *call)
{
    sql_build_begin(call);
    for (int i = 0; i < call->count; i += 2) {
        if (call->arguments[i].kind == KIND_NULL) {
            return sql_call_fail(call, "the name of a field is NULL; replace it with coalesce");
        }
        leat_bytes name = call->arguments[i].text;
        if (!sql_build_json(call, '{', ',', sql_text(name.data, name.size)) ||
            !sql_build_json(call, '{', ':', call->arguments[i + 1])) {
            return false;
        }
    }
    return sql_return_json(call, "{}");
}

static bool call_to_json(struct sql_call *call)
{
    sql_build_begin(call);
    const char *wrong = sql_add_json(&call->context->builder, call->arguments);
    return wrong == NULL ? sql_return_built(call, KIND_JSON)
                         : sql_call_fail(call, "JSON cannot hold %s", wrong);
}

static bool split(struct sql_call *call, bool by_characters)
{
    leat_bytes text = call->arguments[0].text, separator = call->arguments[1].text;
    size_t at = 0, end = 0;
    sql_build_begin(call);
    do {
        end = by_characters && at < text.size ? at + sql_character_size(text, at)
                                              : sql_text_find(text, at, separator);
        if (!sql_build_item(call, sql_text_between(text, at, end))) {
            return false;
        }
        at = end + separator.size;
    } while (end < text.size);
    return sql_return_json(call, "[]");
}

static bool call_split(struct sql_call *call)
{
    return split(call, call->arguments[1].text.size == 0);
}

static bool call_string_to_array(struct sql_call *call)
{
    sql_build_begin(call);
    return call->arguments[0].text.size == 0 ? sql_return_json(call, "[]") : split(call, false);
}

/* ---- Arrays ---- */

int64_t sql_array_count(leat_bytes array)
{
    leat_json_field name, item;
    int64_t count = 0;
    for (size_t at = 0; leat_json_next(array, &at, &name, &item);) {
        count++;
    }
    return count;
}

static bool call_cardinality(struct sql_call *call)
{
    return sql_return(call, sql_integer(sql_array_count(call->arguments[0].text)));
}

static bool call_array_length_of_dimension(struct sql_call *call)
{
    if (call->arguments[1].integer != 1) {
        return sql_call_mismatch(
            call, &call->given[1],
            "is not 1, the only dimension of an array; write cardinality(x[0])");
    }
    int64_t count = sql_array_count(call->arguments[0].text);
    return count == 0 || sql_return(call, sql_integer(count));
}

static bool call_array_position(struct sql_call *call)
{
    leat_json_field name, item;
    size_t at = 0;
    for (int64_t i = 1; leat_json_next(call->arguments[0].text, &at, &name, &item); i++) {
        struct sql_value value;
        int order = 1;
        if (!sql_value_of_json(call->context, &item, false, &value) ||
            (value.kind != KIND_NULL &&
             !sql_compare(call, &value, &call->given[1], COMPARE_ANY_TEXTS, &order))) {
            return false;
        }
        if (order == 0) {
            return sql_argument_require_digits(call, &value) && sql_return(call, sql_integer(i));
        }
    }
    return true;
}

bool sql_array_contains(struct sql_call *call)
{
    return call_array_position(call) &&
           sql_return(call, sql_boolean(call->result->kind != KIND_NULL));
}

/* Finds the greatest item for a direction of 1, and the least for -1. */
static bool find_extreme(struct sql_call *call, int direction)
{
    leat_json_field name, item, extreme = {0};
    for (size_t at = 0; leat_json_next(call->arguments[0].text, &at, &name, &item);) {
        struct sql_value value;
        int order = direction;
        if (item.kind == LEAT_JSON_NULL) {
            continue;
        }
        if (!sql_value_of_json(call->context, &item, false, &value) ||
            (call->result->kind != KIND_NULL &&
             !sql_compare(call, &value, call->result, COMPARE_ORDER | COMPARE_ANY_TEXTS, &order))) {
            return false;
        }
        if (order == 0) {
            (void)leat_json_compare(item.text, extreme.text, &order); /* Ids share a REAL. */
        }
        if (direction > 0 ? order > 0 : order < 0) {
            *call->result = value;
            extreme = item;
        }
    }
    return sql_carried_of_json(call->context, &extreme, sql_call_keeps_digits(call), call->result);
}

static bool call_array_max(struct sql_call *call)
{
    return find_extreme(call, 1);
}

static bool call_array_min(struct sql_call *call)
{
    return find_extreme(call, -1);
}

static bool call_array_join(struct sql_call *call)
{
    leat_bytes separator = call->count > 1 ? call->arguments[1].text : (leat_bytes){",", 1};
    leat_json_field name, item;
    size_t separator_size = 0;
    sql_build_begin(call);
    for (size_t at = 0; leat_json_next(call->arguments[0].text, &at, &name, &item);) {
        struct sql_value text;
        if (!text_of(call, &item, &text)) {
            return false;
        }
        if (text.kind != KIND_NULL || call->count > 2) {
            sql_build(call, separator.data, separator_size);
            sql_build_text(call, text.kind != KIND_NULL ? text.text : call->arguments[2].text);
            separator_size = separator.size;
        }
    }
    return sql_return_built(call, KIND_TEXT);
}

/* ---- Parts of a document ---- */

leat_json_field sql_json_child(leat_json_field parent, const struct sql_value *step)
{
    bool by_name = parent.kind == LEAT_JSON_OBJECT && step->kind == KIND_TEXT;
    int64_t index = step->kind == KIND_INTEGER ? step->integer : 0;
    bool by_index = parent.kind == LEAT_JSON_ARRAY &&
                    (step->kind == KIND_INTEGER || leat_json_integer(step->text, 0, &index, NULL));
    index += by_index && index < 0 ? sql_array_count(parent.text) : 0;
    leat_json_field name, child;
    size_t at = 0;
    for (int64_t i = 0; (by_name || by_index) && leat_json_next(parent.text, &at, &name, &child);
         i++) {
        if (by_name ? leat_json_same(name.text, name.escaped, step->text, false) : i == index) {
            return child;
        }
    }
    return (leat_json_field){0};
}

static bool call_subscript(struct sql_call *call)
{
    leat_json_field root = leat_json_root(call->arguments[0].text);
    struct sql_value step = call->arguments[1];
    if (root.kind == LEAT_JSON_ABSENT) {
        return sql_call_mismatch(
            call, call->given, "is neither an array nor an object; substr takes a part of a text");
    }
    if (root.kind == LEAT_JSON_ARRAY && step.kind == KIND_TEXT) {
        (void)sql_parse_text(call->context, &step, KINDS_NUMBER);
    }
    if (step.kind != (root.kind == LEAT_JSON_ARRAY ? KIND_INTEGER : KIND_TEXT)) {
        return sql_call_mismatch(call, &step,
                                 root.kind == LEAT_JSON_ARRAY
                                     ? "is not an index of an array; write x::int"
                                     : "is not the name of a field; write x::text");
    }
    leat_json_field child = sql_json_child(root, &step);
    return sql_carried_of_json(call->context, &child, sql_call_keeps_digits(call), call->result);
}

static bool call_item_at(struct sql_call *call)
{
    struct sql_value *step = &call->arguments[1];
    if (leat_json_root(call->arguments[0].text).kind == LEAT_JSON_OBJECT) {
        return sql_make_text(call->context, step) && call_subscript(call);
    }
    if (step->kind == KIND_TEXT) {
        (void)sql_parse_text(call->context, step, KINDS_NUMBER);
    }
    if (step->kind == KIND_INTEGER && step->integer == 0) {
        return sql_return(call, (struct sql_value){KIND_NULL});
    }
    if (step->kind == KIND_INTEGER && step->integer > 0) {
        *step = sql_integer(step->integer - 1);
    }
    return call_subscript(call);
}

/* Returns the second argument as a path with a NUL, or NULL after an error. */
static const char *read_path(struct sql_call *call)
{
    struct sql_value copy;
    if (!sql_copy(call->context, KIND_TEXT, call->arguments[1].text, &copy)) {
        return NULL;
    }
    const char *path = copy.text.data;
    path += strncmp(path, "lax $", strlen("lax $")) == 0 ? strlen("lax ") : 0;
    if (!leat_path_is_valid(path) || path[0] == '/' || strstr(path, ".*") != NULL ||
        strstr(path, "strict $") == path) {
        (void)sql_call_mismatch(call, &copy, "is not a path such as '$.items[0].name'");
        return NULL;
    }
    return path;
}

static bool check_path(struct sql_call *call)
{
    return call->arguments[1].kind != KIND_TEXT || read_path(call) != NULL;
}

static bool follow_path(struct sql_call *call, leat_json_field *found)
{
    leat_bytes json = call->arguments[0].text;
    size_t at = 0;
    *found = (leat_json_field){.name = read_path(call), .path = true};
    if (found->name == NULL) {
        return false;
    }
    if (call->given[1].kind == KIND_INTEGER) {
        *found = sql_json_child(leat_json_root(json), &call->given[1]);
        return true;
    }
    const char *wrong = strcmp(found->name, "$") == 0 ? leat_json_check(json, found, &at)
                                                      : leat_json_find(json, found, 1, &at);
    return wrong == NULL || sql_call_fail(call, "malformed JSON at byte %zu: %s", at, wrong);
}

static bool call_extract_string(struct sql_call *call)
{
    leat_json_field found;
    return follow_path(call, &found) && text_of(call, &found, call->result);
}

/* PostgreSQL takes names, and DuckDB takes one path. */
static bool call_extract_path_text(struct sql_call *call)
{
    leat_bytes first = call->arguments[1].text;
    if (call->count == 2 && first.size > 1 &&
        (memcmp(first.data, "$.", 2) == 0 || memcmp(first.data, "$[", 2) == 0)) {
        return call_extract_string(call);
    }
    leat_json_field found = leat_json_root(call->arguments[0].text);
    for (int i = 1; i < call->count; i++) {
        found = sql_json_child(found, &call->arguments[i]);
    }
    return text_of(call, &found, call->result);
}

static bool call_json_value(struct sql_call *call)
{
    leat_json_field found;
    return follow_path(call, &found) &&
           (found.kind == LEAT_JSON_ARRAY || found.kind == LEAT_JSON_OBJECT ||
            text_of(call, &found, call->result));
}

static bool call_json_exists(struct sql_call *call)
{
    leat_json_field found;
    return follow_path(call, &found) &&
           sql_return(call, sql_boolean(found.kind != LEAT_JSON_ABSENT));
}

static bool call_json_keys(struct sql_call *call)
{
    if (!sql_json_begins_with(call->arguments, '{')) {
        return sql_call_mismatch(call, call->given, "is not an object; test it with json_typeof");
    }
    leat_json_field name, child;
    sql_build_begin(call);
    for (size_t at = 0; leat_json_next(call->arguments[0].text, &at, &name, &child);) {
        struct sql_value text;
        if (!text_of(call, &name, &text) || !sql_build_item(call, text)) {
            return false;
        }
    }
    return sql_return_json(call, "[]");
}

static bool call_json_typeof(struct sql_call *call)
{
    char first = *(const char *)call->arguments[0].text.data;
    const char *name = first == '{'                   ? "object"
                       : first == '['                 ? "array"
                       : first == '"'                 ? "string"
                       : first == 'n'                 ? "null"
                       : first == 't' || first == 'f' ? "boolean"
                                                      : "number";
    return sql_return(call, sql_text(name, strlen(name)));
}

/* ---- The argument of UNNEST, which has one column for an array and two for an object ---- */

static bool call_items(struct sql_call *call)
{
    struct sql_value array = call->given[0];
    if (sql_argument_convert(call, 'a', &array)) {
        return sql_return(call, array);
    }
    bool is_object = sql_argument_convert(call, 'j', &array) && sql_json_begins_with(&array, '{');
    return sql_call_mismatch(call, call->given,
                             is_object ? "is not an array; write UNNEST(x) AS t(name, item) for "
                                         "the fields of an object"
                                       : sql_argument_problem('a', call->given));
}

static bool call_fields(struct sql_call *call)
{
    return sql_json_begins_with(call->arguments, '{')
               ? sql_return(call, call->arguments[0])
               : sql_call_mismatch(call, call->given,
                                   "is not an object; write UNNEST(x) WITH ORDINALITY AS t(item, "
                                   "n) for the items of an array and their positions");
}

enum { BY_PATH = FUNCTION_APPLIES_PATH };

const struct sql_function sql_json_functions[] = {
    {"json_build_array jsonb_build_array list_value", "*x", KINDS_JSON, FUNCTION_TAKES_NULL,
     call_build_array, "ARRAY[x, ...]", "Makes an array.", "ARRAY[1, 'a', 2 > 1]",
     "[1,\"a\",true]"},
    {"json_build_object jsonb_build_object named_struct", "*tx", KINDS_JSON, FUNCTION_TAKES_NULL,
     call_build_object, "json_build_object(name, x, ...)",
     "Makes an object. It is also written `STRUCT(name := x, ...)`.", "json_build_object('id', 7)",
     "{\"id\":7}"},
    {"to_json to_jsonb", "x", KINDS_JSON, 0, call_to_json, "to_json(x)", "Makes JSON of a value.",
     "to_json(2 > 1)", "true"},
    {"split string_split str_split", "tt", KINDS_JSON, 0, call_split, "split(text, separator)",
     "Splits a text. An empty separator splits it into characters.", "split('a,b', ',')",
     "[\"a\",\"b\"]"},
    {"string_to_array", "tt", KINDS_JSON, 0, call_string_to_array,
     "string_to_array(text, separator)", "Splits a text. An empty text has no parts.",
     "string_to_array('', ',')", "[]"},
    {"str_to_map", "t?tt", KINDS_JSON, 0, sql_call_str_to_map,
     "str_to_map(text[, between, within])",
     "Makes an object of up to 1,000 pairs. The separators are regular expressions, by default `,` "
     "and `=`.",
     "str_to_map('a=1,b')", "{\"a\":\"1\",\"b\":null}"},
    {"array_join array_to_string", "a?tt", KINDS_TEXT, 0, call_array_join,
     "array_join(array[, separator[, null_text]])",
     "Joins the items, by default with commas. It skips null unless that has a text.",
     "array_join(ARRAY['a', NULL, 'b'], '-')", "\"a-b\""},
    {"cardinality array_length jsonb_array_length", "a", KINDS_INTEGER, 0, call_cardinality,
     "cardinality(array)", "Counts the items.", "cardinality(ARRAY[7, 8])", "2"},
    {"array_length", "ai", KINDS_INTEGER, 0, call_array_length_of_dimension,
     "array_length(array, 1)", "Counts the items, but gives NULL for none, as in PostgreSQL.",
     "array_length(ARRAY[7, 8], 1)", "2"},
    {"array_contains list_contains array_has list_has json_array_contains", "ax", KINDS_BOOLEAN, 0,
     sql_array_contains, "array_contains(array, x)",
     "Tests whether an item equals x. It is also written `x = ANY(array)`.",
     "array_contains(ARRAY[7, 8], 8)", "true"},
    {"array_position list_position", "ax", KINDS_INTEGER, 0, call_array_position,
     "array_position(array, x)", "Finds the position of an item from 1 on, or gives NULL.",
     "array_position(ARRAY[7, 8], 8)", "2"},
    {"array_max list_max", "a", KINDS_FIELD, 0, call_array_max, "array_max(array)",
     "Gives the greatest item.", "array_max(ARRAY[7, 10])", "10"},
    {"array_min list_min", "a", KINDS_FIELD, 0, call_array_min, "array_min(array)",
     "Gives the least item.", "array_min(ARRAY[7, 10])", "7"},
    {"#subscript", "jx", KINDS_FIELD, 0, call_subscript, "x[index], x['name']",
     "Gives an item or a field. The [index](sql.md#indexes) of an array counts from 1, and that of "
     "JSON from 0.",
     "split('a,b', ',')[1]", "\"a\""},
    {"#items", "x", KINDS_JSON, 0, call_items},
    {"#fields", "j", KINDS_JSON, 0, call_fields},
    {"item_at", "jx", KINDS_FIELD, 0, call_item_at, "item_at(array, n)",
     "Gives an item, counted from 1 or from -1 backwards.", "item_at(ARRAY[7, 8], 1)", "7"},
    {"json_value", "jt", KINDS_TEXT, 0, call_json_value, "json_value(json, path)",
     "Gives the scalar at a path as a text. An array or object gives NULL.",
     "json_value('{\"a\": [7]}', '$.a[0]')", "\"7\"", check_path},
    {"json_extract_string extractjsonfield get_json_object", "jt", KINDS_TEXT, 0,
     call_extract_string, "json_extract_string(json, path)", "Gives any value at a path as a text.",
     "json_extract_string('{\"a\": [7]}', '$.a')", "\"[7]\"", check_path},
    {"json_extract_path_text jsonb_extract_path_text", "jt*t", KINDS_TEXT, 0,
     call_extract_path_text, "json_extract_path_text(json, name, ...)",
     "Follows names and indexes, and gives a text.",
     "json_extract_path_text('{\"a\": [7]}', 'a', '0')", "\"7\""},
    {"json_exists", "jt", KINDS_BOOLEAN, 0, call_json_exists, "json_exists(json, path)",
     "Tests whether a path exists.", "json_exists('{\"a\": null}', '$.a')", "true", check_path},
    {"json_keys map_keys", "j", KINDS_JSON, 0, call_json_keys, "json_keys(object)",
     "Gives the names of the fields.", "json_keys('{\"a\": 1}')", "[\"a\"]"},
    {"json_typeof jsonb_typeof", "j", KINDS_TEXT, 0, call_json_typeof, "json_typeof(json)",
     "Gives `object`, `array`, `string`, `number`, `boolean` or `null`.", "json_typeof('1.5')",
     "\"number\""},
    {"json", "x", KINDS_JSON, 0, NULL, "json(text)", "Reads a text as JSON.", "json('[1, 2]')",
     "[1,2]"},
    {"json_array", "*e", KINDS_JSON, 0, NULL, "json_array(x, ...)", "Makes an array.",
     "json_array(1, 'a')", "[1,\"a\"]"},
    {"json_object", "*xe", KINDS_JSON, 0, NULL, "json_object(name, x, ...)", "Makes an object.",
     "json_object('id', 7)", "{\"id\":7}"},
    {"json_quote", "e", KINDS_JSON, 0, NULL, "json_quote(x)", "Makes JSON of a number or a text.",
     "json_quote('a')", "\"a\""},
    {"json_extract", "x*x", KINDS_NUMBER | KINDS_TEXT | KINDS_JSON, BY_PATH, NULL,
     "json_extract(json, path, ...)", "Gives the value at a path, or an array for several paths.",
     "json_extract('{\"a\": [7]}', '$.a[0]')", "7"},
    {"json_type", "x?x", KINDS_TEXT, BY_PATH, NULL, "json_type(json[, path])",
     "Gives `object`, `array`, `text`, `integer`, `real`, `true`, `false` or `null`.",
     "json_type('1.5')", "\"real\""},
    {"json_array_length", "x?x", KINDS_INTEGER, BY_PATH, NULL, "json_array_length(json[, path])",
     "Counts the items of an array, and gives 0 for other values.", "json_array_length('[7, 8]')",
     "2"},
    {"json_set json_insert json_replace", "x*xe", KINDS_JSON, BY_PATH, NULL,
     "json_set(json, path, x, ...)",
     "Sets values. `json_insert` only adds, and `json_replace` only overwrites.",
     "json_set('{}', '$.a', 1)", "{\"a\":1}"},
    {"json_remove", "x*x", KINDS_JSON, BY_PATH, NULL, "json_remove(json, path, ...)",
     "Removes values.", "json_remove('[7, 8]', '$[0]')", "[8]"},
    {"json_patch", "xx", KINDS_JSON, BY_PATH, NULL, "json_patch(json, patch)",
     "Merges objects by RFC 7396.", "json_patch('{\"a\": 1}', '{\"b\": 2}')", "{\"a\":1,\"b\":2}"},
    {"json_valid", "x", KINDS_INTEGER, FUNCTION_TAKES_NULL, call_json_valid, "json_valid(text)",
     "Gives 1 if a text is JSON, and else 0.", "json_valid('{')", "0"},
    /* Only newer versions of SQLite have the rest. */
    {"json_valid", "xi", KINDS_INTEGER},
    {"json_error_position", "x", KINDS_INTEGER},
    {"json_pretty", "x?t", KINDS_TEXT},
    {"jsonb jsonb_patch jsonb_remove", "x*x", KINDS_BYTES},
    {"jsonb_array jsonb_object", "*e", KINDS_BYTES},
    {"jsonb_set jsonb_insert jsonb_replace", "x*xe", KINDS_BYTES},
    {"jsonb_extract", "x*x", KINDS_NUMBER | KINDS_TEXT | KINDS_BYTES},
    {"canonical", "x?j", KINDS_FIELD, 0, sql_canonical, "canonical(json[, shape])",
     "Gives equal JSON one text, with sorted names and plain numbers. A shape such as "
     "`'{\"b\":[\"int\"]}'` chooses the fields, their order and their types.",
     "canonical('{\"b\":[1.0],\"a\":2}'::json)", "{\"a\":2,\"b\":[1]}"},
    {0},
};
