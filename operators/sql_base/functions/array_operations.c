/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that sort, combine and search whole arrays. An item that is kept keeps its text. */
#include "arguments.h"
#include "arithmetic.h"
#include "arrays.h"
#include "compare.h"
#include "record/sql_lexer.h"
#include "results.h"

#include <stdlib.h>
#include <string.h>

struct item {
    leat_json_field json;
    struct sql_value value;
    size_t index;
};

struct items {
    struct item *all;
    size_t count;
};

/* Reads the items of an array, or the values of an object. Returns false after an error. */
static bool read_items(struct sql_call *call, leat_bytes array, struct items *items)
{
    /* The arena gives bytes, so there is room to align them. */
    size_t count = (size_t)sql_array_count(array), at = 0;
    char *memory = sql_allocate(call->context, (count + 1) * sizeof(struct item));
    if (memory == NULL) {
        if (!call->context->out_of_memory) {
            (void)sql_call_fail(call, "the array has %zu items, and at most %zu are taken", count,
                                SQL_SIZE_LIMIT / sizeof(struct item) - 1);
        }
        return false;
    }
    memory += -(uintptr_t)memory % _Alignof(struct item);
    *items = (struct items){(struct item *)(void *)memory, count};
    for (size_t i = 0; i < count; i++) {
        struct item *item = &items->all[i];
        leat_json_field name;
        item->index = i;
        (void)leat_json_next(array, &at, &name, &item->json);
        if (!sql_value_of_json(call->context, &item->json, false, &item->value)) {
            return false;
        }
    }
    return true;
}

static void build_item(struct sql_call *call, const struct item *item)
{
    sql_build(call, call->context->builder.size == 0 ? "[" : ",", 1);
    sql_build_text(call, sql_json_text_of(item->json));
}

static bool return_items(struct sql_call *call, struct items items, bool backwards)
{
    sql_build_begin(call);
    for (size_t i = 0; i < items.count; i++) {
        build_item(call, &items.all[backwards ? items.count - 1 - i : i]);
    }
    return sql_return_json(call, "[]");
}

/* ---- Sorting and sets ---- */

static int rank_of(const struct item *item)
{
    static const int ranks[] = {
        [LEAT_JSON_NUMBER] = 1, [LEAT_JSON_STRING] = 2, [LEAT_JSON_FALSE] = 3, [LEAT_JSON_TRUE] = 3,
        [LEAT_JSON_ARRAY] = 4,  [LEAT_JSON_OBJECT] = 5, [LEAT_JSON_NULL] = 6};
    return ranks[item->json.kind];
}

/* Numbers are ordered by all their digits, and all else by bytes. Null comes last. */
static int compare_values(const void *first, const void *second)
{
    const struct item *a = first, *b = second;
    int order = rank_of(a) - rank_of(b);
    if (order != 0 || (a->json.kind == LEAT_JSON_NUMBER &&
                       leat_json_compare(a->json.text, b->json.text, &order))) {
        return order;
    }
    bool are_texts = a->json.kind == LEAT_JSON_STRING;
    leat_bytes x = are_texts ? a->value.text : a->json.text;
    leat_bytes y = are_texts ? b->value.text : b->json.text;
    order = memcmp(x.data, y.data, x.size < y.size ? x.size : y.size);
    return order != 0 ? order : (x.size > y.size) - (x.size < y.size);
}

static int compare_places(const void *first, const void *second)
{
    const struct item *a = first, *b = second;
    return (a->index > b->index) - (a->index < b->index);
}

static int compare_stably(const void *first, const void *second)
{
    int order = compare_values(first, second);
    return order != 0 ? order : compare_places(first, second);
}

static bool read_sorted(struct sql_call *call, leat_bytes array, struct items *items)
{
    if (!read_items(call, array, items)) {
        return false;
    }
    qsort(items->all, items->count, sizeof *items->all, compare_stably);
    return true;
}

static bool has_item(struct items sorted, const struct item *item)
{
    return bsearch(item, sorted.all, sorted.count, sizeof *item, compare_values) != NULL;
}

static bool call_sort(struct sql_call *call)
{
    leat_bytes word = call->count > 1 ? call->arguments[1].text : (leat_bytes){"asc", 3};
    if (!leat_sql_is_one_of(word.data, word.size, "asc desc ascending descending")) {
        return sql_call_mismatch(call, &call->given[1], "is not an order; write 'asc' or 'desc'");
    }
    struct items items;
    if (!read_sorted(call, call->arguments[0].text, &items)) {
        return false;
    }
    size_t count = items.count;
    while (count > 0 && items.all[count - 1].json.kind == LEAT_JSON_NULL) {
        count--;
    }
    if (count > 0 && (rank_of(items.all) != rank_of(&items.all[count - 1]) ||
                      items.all->value.kind == KIND_JSON)) {
        return sql_call_mismatch(
            call, call->given,
            "cannot be sorted; its items must be all numbers, all texts or all booleans");
    }
    bool descends =
        (*(const char *)word.data | 0x20) == 'd' || strstr(call->site->name, "reverse") != NULL;
    sql_build_begin(call);
    for (size_t i = 0; i < items.count; i++) {
        build_item(call, &items.all[descends && i < count ? count - 1 - i : i]);
    }
    return sql_return_json(call, "[]");
}

/* Gives the first of equal items, in their order. With `other`, only those are kept that it has, or
 * that it lacks. */
static bool return_distinct(struct sql_call *call, leat_bytes array, const struct items *other,
                            bool keeps_shared)
{
    struct items items;
    if (!read_sorted(call, array, &items)) {
        return false;
    }
    size_t count = 0;
    for (size_t i = 0; i < items.count; i++) {
        const struct item *item = &items.all[i];
        if ((count == 0 || compare_values(&items.all[count - 1], item) != 0) &&
            (other == NULL || has_item(*other, item) == keeps_shared)) {
            items.all[count++] = *item;
        }
    }
    items.count = count;
    qsort(items.all, count, sizeof *items.all, compare_places);
    return return_items(call, items, false);
}

static bool call_distinct(struct sql_call *call)
{
    return return_distinct(call, call->arguments[0].text, NULL, false);
}

static bool call_intersect_or_except(struct sql_call *call)
{
    struct items other;
    return read_sorted(call, call->arguments[1].text, &other) &&
           return_distinct(call, call->arguments[0].text, &other,
                           strstr(call->site->name, "intersect") != NULL);
}

/* ---- Combining ---- */

static void build_items_of(struct sql_call *call, const struct sql_value *array)
{
    if (array->kind != KIND_NULL && array->text.size > strlen("[]")) {
        sql_build(call, call->context->builder.size == 0 ? "[" : ",", 1);
        sql_build(call, (const char *)array->text.data + 1, array->text.size - strlen("[]"));
    }
}

bool sql_array_concat(struct sql_call *call)
{
    bool has_array = false;
    sql_build_begin(call);
    for (int i = 0; i < call->count; i++) {
        build_items_of(call, &call->arguments[i]);
        has_array |= call->arguments[i].kind != KIND_NULL;
    }
    return !has_array || sql_return_json(call, "[]");
}

static bool call_union(struct sql_call *call)
{
    return sql_array_concat(call) && return_distinct(call, call->result->text, NULL, false);
}

static bool call_append(struct sql_call *call)
{
    sql_build_begin(call);
    build_items_of(call, &call->arguments[0]);
    return sql_build_item(call, call->arguments[1]) && sql_return_json(call, "[]");
}

static bool call_prepend(struct sql_call *call)
{
    sql_build_begin(call);
    if (!sql_build_item(call, call->arguments[0])) {
        return false;
    }
    build_items_of(call, &call->arguments[1]);
    return sql_return_json(call, "[]");
}

static bool call_remove(struct sql_call *call)
{
    const struct sql_value *unwanted = &call->arguments[1];
    struct items items;
    if (call->arguments[0].kind == KIND_NULL ||
        !read_items(call, call->arguments[0].text, &items)) {
        return call->arguments[0].kind == KIND_NULL;
    }
    size_t count = 0;
    for (size_t i = 0; i < items.count; i++) {
        const struct sql_value *value = &items.all[i].value;
        int order = value->kind != unwanted->kind;
        if (value->kind != KIND_NULL && unwanted->kind != KIND_NULL &&
            !sql_compare(call, value, unwanted, COMPARE_ANY_TEXTS, &order)) {
            return false;
        }
        if (order == 0 && !sql_argument_require_digits(call, value)) {
            return false;
        }
        items.all[count] = items.all[i];
        count += order != 0;
    }
    return return_items(call, (struct items){items.all, count}, false);
}

static bool call_reverse(struct sql_call *call)
{
    struct items items;
    return read_items(call, call->arguments[0].text, &items) && return_items(call, items, true);
}

static bool call_slice(struct sql_call *call)
{
    struct items items;
    if (!read_items(call, call->arguments[0].text, &items)) {
        return false;
    }
    int64_t count = (int64_t)items.count;
    int64_t first = call->arguments[1].integer, last = call->arguments[2].integer;
    first += first < 0 ? count + 1 : 0;
    last += last < 0 ? count + 1 : 0;
    first = first < 1 ? 1 : first;
    last = last > count ? count : last;
    return return_items(call,
                        first > last
                            ? (struct items){0}
                            : (struct items){items.all + first - 1, (size_t)(last - first + 1)},
                        false);
}

static bool call_values(struct sql_call *call)
{
    struct items items;
    if (!sql_json_begins_with(call->arguments, '{')) {
        return sql_call_mismatch(call, call->given, "is not an object; test it with json_typeof");
    }
    return read_items(call, call->arguments[0].text, &items) && return_items(call, items, false);
}

static bool call_sum_or_mean(struct sql_call *call)
{
    struct items items;
    if (!read_items(call, call->arguments[0].text, &items)) {
        return false;
    }
    struct sql_value operands[2] = {sql_integer(0)};
    struct sql_call addition = {call->context, call->site, 2, NULL, operands, call->result};
    int64_t count = 0;
    for (size_t i = 0; i < items.count; i++) {
        operands[1] = items.all[i].value;
        if (operands[1].kind == KIND_NULL) {
            continue;
        }
        if (!sql_argument_convert(call, 'n', &operands[1])) {
            return sql_call_mismatch(call, &operands[1], sql_argument_problem('n', &operands[1]));
        }
        if (!sql_arithmetic(&addition, '+')) {
            return false;
        }
        operands[0] = *call->result;
        count++;
    }
    return count == 0 || operands[0].kind == KIND_NULL || strstr(call->site->name, "sum") != NULL ||
           sql_return(call, sql_real(sql_decimal_divide(sql_double(operands), (double)count)));
}

/* ---- Searching ---- */

/* The third argument is the symbol of the comparison. */
static bool call_any_or_all(struct sql_call *call)
{
    struct items items;
    if (call->arguments[1].kind == KIND_NULL ||
        !read_items(call, call->arguments[1].text, &items)) {
        return call->arguments[1].kind == KIND_NULL;
    }
    const char *symbol = call->arguments[2].text.data;
    bool differs = symbol[0] == '!' || strcmp(symbol, "<>") == 0,
         orders = !differs && *symbol != '=';
    bool decisive = strcmp(call->site->name, "#any") == 0, has_null = false;
    for (size_t i = 0; i < items.count; i++) {
        int order = 0;
        if (call->arguments[0].kind == KIND_NULL || items.all[i].value.kind == KIND_NULL) {
            has_null = true;
            continue;
        }
        if (!sql_compare(call, call->arguments, &items.all[i].value,
                         COMPARE_ANY_TEXTS | (orders ? COMPARE_ORDER : 0), &order)) {
            return false;
        }
        if (order == 0 && !sql_argument_require_digits(call, &items.all[i].value)) {
            return false;
        }
        bool holds = differs ? order != 0
                             : strchr(symbol, order < 0    ? '<'
                                              : order == 0 ? '='
                                                           : '>') != NULL;
        if (holds == decisive) {
            return sql_return(call, sql_boolean(decisive));
        }
    }
    return has_null || sql_return(call, sql_boolean(!decisive));
}

/* Gives the names of an object, or the items of an array, in order. */
static bool read_names(struct sql_call *call, struct items *names)
{
    leat_json_field root = leat_json_root(call->arguments[0].text), value;
    if (root.kind == LEAT_JSON_ABSENT) {
        (void)sql_call_mismatch(call, call->given, "is neither an array nor an object");
        return false;
    }
    if (!read_items(call, root.text, names)) {
        return false;
    }
    size_t at = 0;
    for (size_t i = 0; root.kind == LEAT_JSON_OBJECT && i < names->count; i++) {
        struct item *name = &names->all[i];
        (void)leat_json_next(root.text, &at, &name->json, &value);
        if (!sql_value_of_json(call->context, &name->json, false, &name->value)) {
            return false;
        }
    }
    qsort(names->all, names->count, sizeof *names->all, compare_values);
    return true;
}

static bool call_has_name(struct sql_call *call)
{
    const struct item name = {{.kind = LEAT_JSON_STRING}, call->arguments[1]};
    struct items names;
    return read_names(call, &names) && sql_return(call, sql_boolean(has_item(names, &name)));
}

static bool call_has_any_or_all(struct sql_call *call)
{
    bool needs_all = strcmp(call->site->name, "?&") == 0 || strstr(call->site->name, "all") != NULL;
    struct items names, wanted;
    if (!read_names(call, &names) || !read_items(call, call->arguments[1].text, &wanted)) {
        return false;
    }
    for (size_t i = 0; i < wanted.count; i++) {
        if (wanted.all[i].json.kind != LEAT_JSON_NULL &&
            has_item(names, &wanted.all[i]) != needs_all) {
            return sql_return(call, sql_boolean(!needs_all));
        }
    }
    return sql_return(call, sql_boolean(needs_all));
}

static bool call_follow_names(struct sql_call *call)
{
    leat_json_field found = leat_json_root(call->arguments[0].text);
    struct items names;
    if (!read_items(call, call->arguments[1].text, &names)) {
        return false;
    }
    for (size_t i = 0; i < names.count; i++) {
        const struct sql_value *name = &names.all[i].value;
        found = sql_is(name, KINDS_TEXT | KINDS_INTEGER) ? sql_json_child(found, name)
                                                         : (leat_json_field){0};
    }
    bool gives_json = strcmp(call->site->name, "#>") == 0;
    if (found.kind == LEAT_JSON_ABSENT ||
        (!gives_json && (found.kind == LEAT_JSON_STRING || found.kind == LEAT_JSON_NULL))) {
        return sql_value_of_json(call->context, &found, false, call->result);
    }
    return sql_return(call, (struct sql_value){gives_json ? KIND_JSON : KIND_TEXT,
                                               .text = sql_json_text_of(found)});
}

/* NOLINTBEGIN(misc-no-recursion): the scanner has limited the depth. */
static bool contains(struct sql_call *call, leat_json_field whole, leat_json_field part);

static bool has_child(struct sql_call *call, leat_json_field whole, leat_json_field name,
                      leat_json_field part)
{
    leat_json_field own_name, child;
    bool has_steps = pattern_steps_take(call->context->pattern_steps, (int64_t)whole.text.size);
    for (size_t at = 0; has_steps && leat_json_next(whole.text, &at, &own_name, &child);) {
        if ((whole.kind == LEAT_JSON_ARRAY ||
             leat_json_same(own_name.text, own_name.escaped, name.text, name.escaped)) &&
            contains(call, child, part)) {
            return true;
        }
    }
    return false;
}

/* This is the containment of PostgreSQL's jsonb. */
static bool contains(struct sql_call *call, leat_json_field whole, leat_json_field part)
{
    int order = 0;
    if (whole.kind != part.kind) {
        return false;
    }
    if (whole.kind == LEAT_JSON_NUMBER) {
        return leat_json_compare(whole.text, part.text, &order) && order == 0;
    }
    if (whole.kind != LEAT_JSON_ARRAY && whole.kind != LEAT_JSON_OBJECT) {
        return leat_json_same(whole.text, whole.escaped, part.text, part.escaped);
    }
    leat_json_field name, child;
    for (size_t at = 0; leat_json_next(part.text, &at, &name, &child);) {
        if (!has_child(call, whole, name, child)) {
            return false;
        }
    }
    return true;
}
/* NOLINTEND(misc-no-recursion) */

static bool call_contains(struct sql_call *call)
{
    bool is_reversed = call->site->name[0] == '<';
    leat_json_field whole = {0}, part = {0};
    size_t wrong_at;
    (void)leat_json_check(call->arguments[is_reversed].text, &whole, &wrong_at);
    (void)leat_json_check(call->arguments[!is_reversed].text, &part, &wrong_at);
    bool is_item = whole.kind == LEAT_JSON_ARRAY && part.kind != LEAT_JSON_ARRAY &&
                   part.kind != LEAT_JSON_OBJECT;
    bool found = is_item ? has_child(call, whole, part, part) : contains(call, whole, part);
    return pattern_steps_take(call->context->pattern_steps, 0)
               ? sql_return(call, sql_boolean(found))
               : sql_call_fail(call, PATTERN_STEPS_FAILURE,
                               (long long)call->context->pattern_steps->limit);
}

const struct sql_function sql_array_functions[] = {
    {"array_sort list_sort", "a?t", KINDS_JSON, 0, call_sort, "array_sort(array[, order])",
     "Sorts numbers or texts, in the order `'asc'` or `'desc'`. Null comes last.",
     "array_sort(ARRAY[10, NULL, 9])", "[9,10,null]"},
    {"array_reverse_sort list_reverse_sort", "a", KINDS_JSON, 0, call_sort,
     "array_reverse_sort(array)", "Sorts from the greatest item down.",
     "array_reverse_sort(ARRAY['a', 'b'])", "[\"b\",\"a\"]"},
    {"array_reverse list_reverse", "a", KINDS_JSON, 0, call_reverse, "array_reverse(array)",
     "Reverses the items.", "array_reverse(ARRAY[7, 8])", "[8,7]"},
    {"array_distinct list_distinct", "a", KINDS_JSON, 0, call_distinct, "array_distinct(array)",
     "Keeps the first of equal items.", "array_distinct(ARRAY[8, 7, 8])", "[8,7]"},
    {"array_union", "aa", KINDS_JSON, 0, call_union, "array_union(a, b)",
     "Gives the distinct items of both.", "array_union(ARRAY[7, 8], ARRAY[8, 9])", "[7,8,9]"},
    {"array_intersect list_intersect array_except", "aa", KINDS_JSON, 0, call_intersect_or_except,
     "array_intersect(a, b)", "These give the distinct items of `a` that `b` has, or lacks.",
     "array_except(ARRAY[7, 8], ARRAY[8, 9])", "[7]"},
    {"array_concat array_cat list_concat list_cat", "a*a", KINDS_JSON, FUNCTION_TAKES_NULL,
     sql_array_concat, "array_concat(array, ...)", "Joins arrays, and skips NULL.",
     "array_concat(ARRAY[7], ARRAY[8])", "[7,8]"},
    {"array_append list_append", "ax", KINDS_JSON, FUNCTION_TAKES_NULL, call_append,
     "array_append(array, x)", "Adds an item at the end.", "array_append(ARRAY[7], 8)", "[7,8]"},
    {"array_prepend list_prepend", "xa", KINDS_JSON, FUNCTION_TAKES_NULL, call_prepend,
     "array_prepend(x, array)", "Adds an item at the start.", "array_prepend(7, ARRAY[8])",
     "[7,8]"},
    {"array_remove", "ax", KINDS_JSON, FUNCTION_TAKES_NULL, call_remove, "array_remove(array, x)",
     "Removes the items that equal x, which may be NULL.", "array_remove(ARRAY[7, 8, 7], 7)",
     "[8]"},
    {"array_slice list_slice slice", "aii", KINDS_JSON, 0, call_slice,
     "array_slice(array, first, last)",
     "Takes a part. Both positions count from 1, or from -1 backwards.",
     "array_slice(ARRAY[7, 8, 9], 2, -1)", "[8,9]"},
    {"array_sum list_sum array_avg list_avg", "a", KINDS_NUMBER, FUNCTION_KEEPS_FRACTION,
     call_sum_or_mean, "array_sum(array)",
     "These give the sum and the mean of the items that are not null.", "array_sum(ARRAY[7, 0.5])",
     "7.5"},
    {"map_values", "j", KINDS_JSON, 0, call_values, "map_values(object)",
     "Gives the values of the fields.", "map_values(MAP('a' := 7))", "[7]"},
    {"#any #all", "xat", KINDS_BOOLEAN, FUNCTION_TAKES_NULL, call_any_or_all,
     "x > ANY (array), x > ALL (array)",
     "Tests whether a comparison holds for some item, or for each.", "8 > ALL (ARRAY[7, 9])",
     "false"},
    {"? jsonb_exists", "jt", KINDS_BOOLEAN, 0, call_has_name, "json ? name",
     "Tests whether an object has a field, or an array has a text.", "'{\"a\": null}' ? 'a'",
     "true"},
    {"?| && array_has_any list_has_any", "ja", KINDS_BOOLEAN, 0, call_has_any_or_all,
     "json ?| array, a && b",
     "Tests whether an object has some of these fields, or an array some of these items.",
     "ARRAY[7, 8] && ARRAY[8, 9]", "true"},
    {"?& array_has_all list_has_all", "ja", KINDS_BOOLEAN, 0, call_has_any_or_all, "json ?& array",
     "Tests whether it has all of them.", "'{\"a\": 1}' ?& ARRAY['a', 'b']", "false"},
    {"#> #>>", "ja", KINDS_JSON | KINDS_TEXT, 0, call_follow_names, "json #> names, json #>> names",
     "These follow names and indexes, and give JSON or a text.", "'{\"a\": [7]}' #>> '{a,0}'",
     "\"7\""},
    {"@> <@", "jj", KINDS_BOOLEAN, 0, call_contains, "whole @> part, part <@ whole",
     "Tests whether JSON has all fields and items of other JSON, at any depth.",
     "'{\"a\": [7, 8]}' @> '{\"a\": [8]}'", "true"},
    {0},
};
