/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The aggregate function leat_collect(n, argument, ..., term, ...), by which SQLite computes a call
 * that collects values in an order, such as string_agg(x, ',' ORDER BY n). SQLite before 3.44 has
 * no such order. `n` is the number of the call's node, and all other values come in boxes.
 */
#include "database.h"
#include "functions/arguments.h"
#include "functions/results.h"
#include "syntax/tree.h"
#include "values/carried.h"
#include "values/sqlite_values.h"

#include <stdlib.h>
#include <string.h>

#ifndef SQLITE_RESULT_SUBTYPE
#define SQLITE_RESULT_SUBTYPE 0x1000000
#endif

struct row {
    size_t number;
    leat_bytes boxes[]; /* A NULL has no data. The boxes (values/carried.h) follow the array. */
};

struct collection {
    struct sql_context *context;
    struct node *call;
    const struct node *order; /* This clause may be NULL. */
    int argument_count;
    struct row **rows;
    size_t count, room, size;
};

static struct row *copy_row(struct collection *collection, int count, sqlite3_value **values)
{
    size_t size = sizeof(struct row) + (size_t)count * sizeof(leat_bytes);
    for (int i = 0; i < count; i++) {
        size += (size_t)sqlite3_value_bytes(values[i]);
    }
    struct row *row = malloc(size);
    if (row == NULL) {
        return NULL;
    }
    collection->size += size;
    row->number = collection->count;
    char *to = (char *)&row->boxes[count];
    for (int i = 0; i < count; i++) {
        const void *box = sqlite3_value_blob(values[i]);
        size_t box_size = (size_t)sqlite3_value_bytes(values[i]);
        row->boxes[i] = box == NULL ? (leat_bytes){0} : (leat_bytes){to, box_size};
        to = box == NULL ? to : mempcpy(to, box, box_size);
    }
    return row;
}

static bool make_room(struct collection *collection)
{
    if (collection->count < collection->room) {
        return true;
    }
    size_t room = 2 * collection->room + 16;
    struct row **rows = realloc((void *)collection->rows, room * sizeof *rows);
    if (rows != NULL) {
        collection->rows = rows;
        collection->room = room;
    }
    return rows != NULL;
}

static void add_row(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    enum { MEMORY_LIMIT = 4 * SQL_SIZE_LIMIT };
    struct database *database = sqlite3_user_data(context);
    struct collection *collection = sqlite3_aggregate_context(context, sizeof *collection);
    struct row *row = collection != NULL && make_room(collection)
                          ? copy_row(collection, count - 1, arguments + 1)
                          : NULL;
    if (row == NULL) {
        sqlite3_result_error_nomem(context);
        return;
    }
    collection->rows[collection->count++] = row;
    collection->context = &database->context;
    collection->call = database->expressions[sqlite3_value_int(arguments[0])];
    collection->order = node_clause(collection->call, CLAUSE_ORDER);
    collection->argument_count =
        collection->call->count - node_count(collection->call, NODE_CLAUSE);
    if (collection->size > MEMORY_LIMIT) {
        sqlite3_result_error_toobig(context);
    }
}

/* ---- Sorting ---- */

static int order_of_boxes(const struct collection *collection, leat_bytes a, leat_bytes b)
{
    return a.data == NULL || b.data == NULL ? (a.data == NULL) - (b.data == NULL)
                                            : sql_box_order(collection->context, a, b);
}

static int order_of_arrival(const struct row *a, const struct row *b)
{
    return (a->number > b->number) - (a->number < b->number);
}

static int by_value(const void *first, const void *second, void *collection)
{
    const struct row *a = *(struct row *const *)first, *b = *(struct row *const *)second;
    int order = order_of_boxes(collection, a->boxes[0], b->boxes[0]);
    return order != 0 ? order : order_of_arrival(a, b);
}

/* NULL comes last unless the term says otherwise, as in DuckDB. */
static int by_terms(const void *first, const void *second, void *self)
{
    const struct collection *collection = self;
    const struct row *a = *(struct row *const *)first, *b = *(struct row *const *)second;
    for (int i = 0; collection->order != NULL && i < collection->order->count; i++) {
        leat_bytes x = a->boxes[collection->argument_count + i],
                   y = b->boxes[collection->argument_count + i];
        const struct tree_column *term = &collection->order->listed.items[i];
        bool reverses = x.data == NULL || y.data == NULL ? term->nulls_first : term->descends;
        int order = order_of_boxes(collection, x, y);
        if (order != 0) {
            return reverses ? -order : order;
        }
    }
    return order_of_arrival(a, b);
}

static void drop_repeats(struct collection *collection)
{
    struct row **rows = collection->rows;
    size_t kept = 1;
    qsort_r((void *)rows, collection->count, sizeof *rows, by_value, collection);
    for (size_t i = 1; i < collection->count; i++) {
        if (order_of_boxes(collection, rows[kept - 1]->boxes[0], rows[i]->boxes[0]) == 0) {
            free(rows[i]);
        } else {
            rows[kept++] = rows[i];
        }
    }
    collection->count = kept;
}

/* ---- The result. These functions return false after an error. ---- */

static const struct sql_places any_places = {0};

/* With `as_text` the value becomes a text, and a number gets these places. */
static bool read_argument(struct sql_call *call, leat_bytes box, const struct sql_places *as_text,
                          struct sql_value *value)
{
    *value = (struct sql_value){box.data == NULL ? KIND_NULL : KIND_TEXT, .text = box};
    sql_unbox(call->context, as_text != NULL ? CARRIES_DIGITS : CARRIES_DOCUMENTS, value);
    if (value->kind == KIND_DOCUMENT) {
        return sql_open_document(call->context, value);
    }
    *value = as_text != NULL && value->kind == KIND_BOOLEAN ? sql_word_of(value) : *value;
    if (as_text != NULL && sql_is(value, KINDS_NUMBER)) {
        return sql_argument_write_number(call, *as_text, value);
    }
    return as_text == NULL || value->kind == KIND_NULL || sql_make_text(call->context, value);
}

static bool join_texts(struct sql_call *call, const struct collection *collection)
{
    const struct sql_places *places = &collection->call->children[0]->places;
    bool has_text = false;
    for (size_t i = 0; i < collection->count; i++) {
        const leat_bytes *boxes = collection->rows[i]->boxes;
        struct sql_value text, separator = sql_text(",", 1);
        if (!read_argument(call, boxes[0], places, &text) ||
            (collection->argument_count > 1 &&
             !read_argument(call, boxes[1], &any_places, &separator))) {
            return false;
        }
        if (text.kind != KIND_NULL && has_text && separator.kind != KIND_NULL) {
            sql_build_text(call, separator.text);
        }
        if (text.kind != KIND_NULL) {
            sql_build_text(call, text.text);
            has_text = true;
        }
    }
    return !has_text || sql_return_built(call, KIND_TEXT);
}

static bool build_json(struct sql_call *call, const struct collection *collection)
{
    bool is_object = collection->argument_count == 2;
    for (size_t i = 0; i < collection->count; i++) {
        const leat_bytes *boxes = collection->rows[i]->boxes;
        struct sql_value name, value;
        if (is_object && boxes[0].data == NULL) {
            return sql_call_fail(call, "the name of a field is NULL; replace it with coalesce");
        }
        if ((is_object && (!read_argument(call, boxes[0], &any_places, &name) ||
                           !sql_build_json(call, '{', ',', name))) ||
            !read_argument(call, boxes[is_object], NULL, &value) ||
            !sql_build_json(call, '[', is_object ? ':' : ',', value)) {
            return false;
        }
    }
    return sql_return_json(call, is_object ? "{}" : "[]");
}

/* Without rows the result is NULL. */
static void give_result(sqlite3_context *context)
{
    struct collection *collection = sqlite3_aggregate_context(context, 0);
    if (collection == NULL) {
        return;
    }
    if (collection->count > 0) {
        struct sql_value result = {KIND_NULL};
        struct sql_call call = {collection->context, &collection->call->site, .result = &result};
        if (collection->call->distinct) {
            drop_repeats(collection);
        }
        qsort_r((void *)collection->rows, collection->count, sizeof *collection->rows, by_terms,
                collection);
        sql_build_begin(&call);
        bool built = collection->call->kinds == KINDS_TEXT ? join_texts(&call, collection)
                                                           : build_json(&call, collection);
        if (!built || !sql_value_to_sqlite(call.context, &result, context)) {
            sql_error_to_sqlite(call.context, context);
        }
    }
    for (size_t i = 0; i < collection->count; i++) {
        free(collection->rows[i]);
    }
    free((void *)collection->rows);
}

int collect_add(struct database *database)
{
    return sqlite3_create_function(database->context.connection, "leat_collect", -1,
                                   SQLITE_UTF8 | SQLITE_RESULT_SUBTYPE, database, NULL, add_row,
                                   give_result);
}
