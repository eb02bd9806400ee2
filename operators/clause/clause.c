/* SPDX-License-Identifier: Apache-2.0 */
/*
 * part_clause: evaluates `where` and `by` in front of a node, or `having` and `select` behind it,
 * or `topic_by` and `partition_by` in front of a sink.
 * Topology files do not name it: the plan adds it where these keys stand, and
 * docs/reference/clauses.md describes them.
 */
#include "base/try.h"
#include "list_key.h"
#include "record/extensions/fields.h"
#include "record/extensions/notes.h"
#include "record/extensions/partials.h"
#include "record/extensions/parts.h"
#include "record/extensions/sql_job.h"
#include "record/extensions/wording.h"
#include "record/json/json.h"
#include "record/utf8.h"
#include "sql_base/expressions.h"
#include "sql_base/key_form.h"
#include "sql_base/statement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct clause {
    bool table, join, needs_key, group_header, key_header, refuses_partials;
    bool passes_tombstones;
    bool reads_bare_key; /* `by` reads the column of a PRIMARY KEY, which may be the whole key. */
    size_t route_count;  /* Its only expressions are so many of `topic_by` and `partition_by`. */
    struct expressions *expressions; /* The items of `by`, then the condition. NULL = neither. */
    size_t by_count;                 /* 0 = the key stays. */
    struct by_item {
        bool is_settled; /* It had a value, or the node has warned of it. */
        char form[KEY_FORM_ITEM_SIZE];
    } * by;
    const char
        *reader; /* This clause takes the item with the kind that its key suggests. NULL = none. */
    bool has_condition;
    char *columns; /* The text of `select` or `carry`. NULL = none. */
    bool carries;
    struct group *group;
    struct database database;
    struct statement select;
};

static void close_columns(struct clause *clause)
{
    if (clause->columns != NULL) {
        statement_finish(&clause->select);
        database_close(&clause->database);
        free(clause->columns);
        free(clause->group);
    }
    clause->columns = NULL;
    clause->select = (struct statement){0};
}

static void clause_close(void *self)
{
    struct clause *clause = self;
    close_columns(clause);
    expressions_free(clause->expressions);
    free(clause->by);
    free(clause);
}

static leat_status check_by(const struct clause *clause, leat_context *ctx)
{
    for (size_t i = 0; clause->table && !clause->group_header && i < clause->by_count; i++) {
        if (!expressions_read_key_only(clause->expressions, i)) {
            return leat_fail(
                ctx, LEAT_ERR_FATAL,
                "by: \"%.100s\" reads more than the key, but this input is a table, and the "
                "tombstone that deletes a row has only its key; write key or key.NAME. To join by "
                "a field, make this the left input of join_tables, and name the field in its "
                "parameter key; or group the rows by it first, with aggregate and %s",
                leat_param_item(ctx, "by", i),
                leat_words_either(ctx, "\"table\": true", "table = true"));
        }
    }
    return LEAT_OK;
}

static void find_forms(struct clause *clause, leat_context *ctx)
{
    struct leat_key_form key = {key_form_examine};
    for (size_t i = 0, size = 0; i < clause->by_count; i++) {
        char *form = clause->by[i].form;
        key_form_of(expressions_node(clause->expressions, i), leat_is_view(ctx), form);
        size += strlen(form);
        if (size < sizeof key.letters) {
            (void)stpcpy(strchr(key.letters, 0), form);
        }
    }
    const struct leat_upgrade *upgrade = leat_extension(ctx, LEAT_UPGRADE);
    if (upgrade == NULL || strspn(key.letters, "k") == strlen(key.letters)) {
        return;
    }
    const struct node *first = expressions_node(clause->expressions, 0);
    bool is_real = first->kinds == KINDS_REAL || first->places.is_fixed;
    if (key.letters[1] == 0) {
        (void)snprintf(key.former, sizeof key.former, "(%.100s)%s::text as its by",
                       leat_param_item(ctx, "by", 0), is_real ? "::double" : "");
    } else {
        (void)stpcpy(key.former,
                     key.letters[0] == '('
                         ? "to_json(x) for that value of the key"
                         : "json(x::text) for that item of by, or to_json(x) if it is computed");
    }
    upgrade->declare_key_form(ctx, &key);
}

static leat_status open_expressions(struct clause *clause, leat_context *ctx)
{
    const char *label = leat_param_given(ctx, "where") ? "where" : "having";
    size_t count = leat_param_count(ctx, "by");
    clause->group_header = clause->group_header && count > 0;
    if (count == 1 && strcmp(leat_param_item(ctx, "by", 0), "key") == 0) {
        count = 0;
    }
    clause->by_count = count;
    clause->has_condition = leat_param_given(ctx, label);
    if (count == 0 && !clause->has_condition) {
        return LEAT_OK;
    }
    clause->by = calloc(count + 1, sizeof *clause->by);
    struct expression *list = clause->by == NULL ? NULL : calloc(count + 1, sizeof *list);
    if (list == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    for (size_t i = 0; i < count; i++) {
        list[i] = (struct expression){"by", leat_param_item(ctx, "by", i),
                                      count == 1 ? EXPRESSION_KEY : EXPRESSION_ITEM,
                                      .has_plain_numbers = true};
        clause->reads_bare_key |= strstr(list[i].text, LEAT_SQL_BARE_KEY_BEFORE) != NULL;
    }
    list[count] = (struct expression){label, leat_param_string(ctx, label), EXPRESSION_TRUTH,
                                      .of_results = leat_param_given(ctx, "having")};
    leat_status status =
        expressions_compile(ctx, list, count + clause->has_condition, &clause->expressions);
    free(list);
    if (status == LEAT_OK && leat_param_given(ctx, "where") && !clause->table &&
        expressions_drop_tombstones(clause->expressions, count)) {
        leat_declare_parts(ctx, LEAT_PARTS_ENDS_TOMBSTONES, 0);
    }
    TRY(status);
    find_forms(clause, ctx);
    return check_by(clause, ctx);
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser has limited the height of the tree. */
static void declare_places(leat_context *ctx, const struct node *node)
{
    if (node->type == NODE_FIELD && node->operation != FIELD_OF_KEY) {
        leat_declare_field(ctx, LEAT_FIELD_PLACES,
                           node->operation == FIELD_OF_VALUE ? node->name : "", "");
    }
    for (int i = 0; i < node->count; i++) {
        declare_places(ctx, node->children[i]);
    }
}

static leat_status open_route(struct clause *clause, leat_context *ctx)
{
    static const char *const names[] = {"topic_by", "partition_by"};
    struct expression routes[2];
    for (size_t i = 0; i < 2; i++) {
        if (leat_param_given(ctx, names[i])) {
            routes[clause->route_count++] =
                (struct expression){names[i], leat_param_string(ctx, names[i]), EXPRESSION_KEY};
        }
    }
    TRY(expressions_compile(ctx, routes, clause->route_count, &clause->expressions));
    size_t last = clause->route_count - 1;
    unsigned uses = expressions_uses(clause->expressions, last);
    if (leat_param_given(ctx, "partition_by") && (uses & USES_MORE_THAN_KEY) != 0) {
        declare_places(ctx, expressions_node(clause->expressions, last));
        if ((uses & USES_MORE_THAN_FIELDS) != 0) {
            leat_declare_field(ctx, LEAT_FIELD_PLACES, "", "");
        }
    }
    return LEAT_OK;
}

/* The line ends before the comma, since an item may end in a comment. */
static char *join_columns(leat_context *ctx, const char *name)
{
    size_t count = leat_param_count(ctx, name);
    size_t size = 1;
    for (size_t i = 0; i < count; i++) {
        size += strlen(leat_param_item(ctx, name, i)) + 2;
    }
    char *columns = malloc(size);
    char *to = columns;
    for (size_t i = 0; columns != NULL && i < count; i++) {
        to = stpcpy(stpcpy(to, i == 0 ? "" : "\n,"), leat_param_item(ctx, name, i));
    }
    return columns;
}

/* The group is empty unless the node is an `aggregate`. */
static leat_status open_group(struct clause *clause, leat_context *ctx)
{
    size_t count = leat_param_count(ctx, "group_columns") / 2;
    struct group *group = group_create(ctx, "group_by", count, 0);
    if (group == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    for (size_t i = 0; i < count; i++) {
        group->columns[group->column_count++] =
            (struct group_column){leat_param_item(ctx, "group_columns", 2 * i),
                                  leat_param_item(ctx, "group_columns", 2 * i + 1)};
    }
    if (leat_param_count(ctx, "group_suffix") > 0) {
        group->key_suffix = leat_param_item(ctx, "group_suffix", 0)[0];
    }
    clause->database.group = clause->group = group;
    return LEAT_OK;
}

static leat_status open_columns(struct clause *clause, leat_context *ctx, const char *name)
{
    clause->columns = join_columns(ctx, name);
    if (clause->columns == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    TRY(database_open(&clause->database, ctx, false));
    return open_group(clause, ctx);
}

/* Finds out whether the `select` after an aggregate writes the item of this `by`. The part that
 * runs that `select` reports its errors. */
static leat_status read_later_select(struct clause *clause, leat_context *ctx)
{
    leat_status status = open_columns(clause, ctx, "group_select");
    clause->database.dry_run = true;
    if (status == LEAT_OK &&
        statement_prepare_columns(&clause->select, &clause->database, ctx, "select",
                                  clause->columns) == LEAT_OK &&
        clause->select.writes_group) {
        clause->reader = "select";
    }
    close_columns(clause);
    return status;
}

static leat_status read_later_having(struct clause *clause, leat_context *ctx)
{
    TRY(open_group(clause, ctx));
    const struct expression having = {"having", leat_param_string(ctx, "group_having"),
                                      EXPRESSION_TRUTH, .dry_run = true, .group = clause->group};
    struct expressions *compiled = NULL;
    if (expressions_compile(ctx, &having, 1, &compiled) == LEAT_OK &&
        expressions_write_group(compiled, 0)) {
        clause->reader = "having";
    }
    expressions_free(compiled);
    free(clause->group);
    clause->database.group = clause->group = NULL;
    return LEAT_OK;
}

static leat_status find_reader(struct clause *clause, leat_context *ctx)
{
    clause->reader = leat_param_bool(ctx, "group_formula") ? "columns" : NULL;
    if (leat_param_given(ctx, "group_having") && !leat_is_view(ctx)) {
        TRY(read_later_having(clause, ctx));
    }
    return leat_param_given(ctx, "group_select") ? read_later_select(clause, ctx) : LEAT_OK;
}

static leat_status open_select(struct clause *clause, leat_context *ctx)
{
    TRY(open_columns(clause, ctx, "select"));
    record_fields_read_results(clause->database.fields);
    TRY(statement_prepare_columns(&clause->select, &clause->database, ctx, "select",
                                  clause->columns));
    statement_declare_fields(&clause->select, ctx);
    if (clause->table && clause->select.names_key) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "select: the column key is not possible here, since this output is a "
            "table, and its tombstones would keep their old key; write key AS NAME "
            "for a field, or set the key in a node of sql after this one, with `table` false");
    }
    if (clause->table && !clause->has_condition && statement_maps_rows(&clause->select)) {
        leat_declare_parts(ctx, LEAT_PARTS_MAPS_ROWS, 0);
    }
    if (clause->select.assigns_time) {
        leat_declare_time(ctx, LEAT_TIME_ASSIGNS, 0);
        leat_declare_parts(ctx, LEAT_PARTS_DATES_ROWS, 0);
    }
    return LEAT_OK;
}

static leat_status open_carry(struct clause *clause, leat_context *ctx)
{
    TRY(open_columns(clause, ctx, "carry"));
    TRY(statement_prepare_columns(&clause->select, &clause->database, ctx, "carry",
                                  clause->columns));
    statement_declare_fields(&clause->select, ctx);
    if (clause->select.names_key || clause->select.assigns_time ||
        clause->select.header_count > 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "carry: it gives only the value; set the key with `by`, and a timestamp "
                         "or header in a node of sql before this one");
    }
    clause->carries = true;
    return LEAT_OK;
}

static leat_status clause_init(leat_context *ctx, void **self)
{
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | LEAT_NODE_PURE |
                                NODE_IS_INTERNAL);
    struct clause *clause = calloc(1, sizeof *clause);
    if (clause == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    bool selects = leat_param_given(ctx, "select");
    clause->table = leat_param_bool(ctx, "table");
    clause->join = leat_param_bool(ctx, "join");
    clause->needs_key = leat_param_bool(ctx, "needs_key");
    clause->group_header = leat_param_bool(ctx, "group_header");
    clause->key_header = leat_param_bool(ctx, "key_header");
    clause->refuses_partials = leat_param_bool(ctx, "refuses_partials");
    clause->passes_tombstones = selects || leat_param_given(ctx, "having");
    bool routes = leat_param_given(ctx, "topic_by") || leat_param_given(ctx, "partition_by");
    leat_status status = routes ? open_route(clause, ctx) : open_expressions(clause, ctx);
    if (status == LEAT_OK && selects) {
        status = open_select(clause, ctx);
    } else if (status == LEAT_OK && clause->by_count == 1) {
        status = find_reader(clause, ctx);
    }
    if (status == LEAT_OK && leat_param_given(ctx, "carry")) {
        status = open_carry(clause, ctx);
    }
    if (status != LEAT_OK) {
        clause_close(clause);
        return status;
    }
    if (!selects && !clause->carries) {
        leat_declare_passes_fields(ctx, 0);
    }
    if (leat_param_bool(ctx, "sorts")) {
        leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    }
    bool same_key = clause->table && leat_param_bool(ctx, "same_key");
    bool sets_key =
        (clause->by_count > 0 && !clause->group_header && !same_key) || clause->select.names_key;
    leat_declare_flags(ctx, clause->select.computes_key ? NODE_COMPUTES_KEY : 0);
    leat_declare_output(ctx, 0, sets_key ? 0 : LEAT_PORT_KEEPS_KEY, 0);
    *self = clause;
    return LEAT_OK;
}

/* SQL's functions answer input that they cannot read with NULL, which would merge all groups. */
static void observe_item(const struct clause *clause, leat_context *ctx, size_t index, bool is_null)
{
    const char *item = leat_param_item(ctx, "by", index);
    char id[128];
    (void)snprintf(id, sizeof id, "by:%.120s", item);
    /* A run sees only the rows that change, and the other rows of a joined table may match. */
    is_null &= !(clause->join && clause->group_header);
    if (is_null && leat_is_view(ctx)) {
        leat_expect_text(ctx, id, "%s was NULL for every record, so %s",
                         clause->join ? "a side of an equality in ON" : "the key of the groups",
                         clause->join ? "none can match" : "it tells no groups apart");
    } else if (is_null) {
        leat_expect_text(ctx, id, "by: \"%.100s\" was NULL for every record, so %s%s", item,
                         clause->join ? "none can match" : "it tells no groups apart",
                         (expressions_uses(clause->expressions, index) & USES_DATES) != 0
                             ? "; SQL's date functions read only ISO 8601, such as 2024-05-01"
                             : "");
    }
    clause->by[index].is_settled = !leat_expect(ctx, id, !is_null);
}

/* The record fails here, since no edit of `where` or `by` reaches it after the repartition. */
static leat_status refuse_null(const struct clause *clause, leat_context *ctx, size_t index)
{
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "by: \"%.100s\" is NULL, but the node needs a key to tell its records apart; "
        "leave such records out with %s on the node. If NULL is a value like any "
        "other, write %s if the node has state",
        leat_param_item(ctx, "by", index), leat_words_either(ctx, "\"where\"", "where in the WITH"),
        clause->by_count > 1 ? "json_array(a, b) in place of the list, with to_json(x) for a field "
                               "that is true or false, and run once with --keep-state"
                             : "coalesce(x, ''), and run topology reset");
}

static leat_status refuse_kind(const char *reader, leat_context *ctx, leat_bytes item, bool is_text)
{
    const char *by = leat_param_item(ctx, "by", 0), *quote = is_text ? "\"" : "";
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "%s: %.100s is %s%s%s, but a key has no type, so the result would have "
                     "%s; write %s(%.100s)::text%s for it in %s, which keeps the state",
                     reader, by, quote, leat_utf8_excerpt(item.data, item.size).text, quote,
                     is_text ? "it without quotes" : "it as a text", is_text ? "" : "json(", by,
                     is_text ? "" : ")", reader);
}

/* Where NULL is a key, the text null gets quotes, as do the texts that this would give. */
static leat_status single_key(const struct clause *clause, leat_context *ctx, leat_bytes item,
                              leat_bytes *key)
{
    *key = item;
    if (group_key_is_null(item) && !clause->join && !clause->needs_key &&
        expressions_gave_text(clause->expressions, 0)) {
        char *quoted = memset(leat_scratch(ctx, item.size + 2), '"', item.size + 2);
        memcpy(quoted + 1, item.data, item.size);
        *key = (leat_bytes){quoted, item.size + 2};
    } else if (clause->reader != NULL &&
               group_key_is_text(item) != expressions_gave_text(clause->expressions, 0)) {
        return refuse_kind(clause->reader, ctx, item, !group_key_is_text(item));
    }
    return LEAT_OK;
}

/* Leaves `*key` alone if `by` only regroups. */
static leat_status compute_key(struct clause *clause, leat_context *ctx, leat_bytes *key)
{
    if (clause->by_count == 0) {
        return clause->needs_key && key->data == NULL ? refuse_null(clause, ctx, 0) : LEAT_OK;
    }
    leat_bytes *items = leat_scratch(ctx, clause->by_count * sizeof *items);
    bool has_null = false;
    for (size_t i = 0; i < clause->by_count; i++) {
        TRY(expressions_get(clause->expressions, i, &items[i]));
        if (items[i].data == NULL && clause->needs_key) {
            return refuse_null(clause, ctx, i);
        }
        if (!clause->by[i].is_settled) {
            observe_item(clause, ctx, i, items[i].data == NULL);
        }
        has_null = has_null || items[i].data == NULL;
        if (key_form_concerns(clause->by[i].form, items[i]) &&
            (clause->by_count > 1 || !expressions_gave_text(clause->expressions, 0))) {
            TRY(key_form_apply(ctx, clause->by[i].form, &items[i]));
        }
    }
    if (has_null && clause->join) {
        *key = (leat_bytes){0};
    } else if (clause->by_count > 1) {
        *key = list_key(ctx, items, clause->by_count);
    } else if (has_null) {
        *key = (leat_bytes){"null", 4};
    } else {
        return single_key(clause, ctx, items[0], key);
    }
    return LEAT_OK;
}

/* Gives the record a copy of its headers, with room for more. */
static leat_header *copy_headers(leat_context *ctx, leat_record *record, size_t more)
{
    leat_header *headers = leat_scratch(ctx, (record->header_count + more) * sizeof *headers);
    for (uint32_t i = 0; i < record->header_count; i++) {
        headers[i] = record->headers[i];
    }
    record->headers = headers;
    return headers;
}

static leat_status forward_with_header(leat_context *ctx, leat_record *record, leat_header last)
{
    leat_header *headers = copy_headers(ctx, record, 1);
    headers[record->header_count++] = last;
    return leat_forward(ctx, 0, record);
}

/* The store of rows needs both the key of the row and its group. A null group means that the
 * row stays in its group. */
static leat_status forward_with_group(struct clause *clause, leat_context *ctx, leat_record *row)
{
    bool stays =
        row->header_count > 0 && expressions_are_unchanged(clause->expressions, clause->by_count);
    leat_bytes group = stays ? (leat_bytes){0} : row->key;
    TRY(stays ? LEAT_OK : compute_key(clause, ctx, &group));
    bool has_none = clause->join && !stays && group.data == NULL;
    return forward_with_header(
        ctx, row, (leat_header){has_none ? LEAT_NO_GROUP_HEADER : LEAT_GROUP_HEADER, group});
}

/* Appends a header for each expression. The host takes them off again, by their position. */
static leat_status forward_with_route(const struct clause *clause, leat_context *ctx,
                                      leat_record *record)
{
    leat_header *headers = copy_headers(ctx, record, clause->route_count);
    for (size_t i = 0; i < clause->route_count; i++) {
        leat_header *header = &headers[record->header_count++];
        header->name = "leat.route";
        TRY(expressions_get(clause->expressions, i, &header->value));
    }
    return leat_forward(ctx, 0, record);
}

/* A bare key that is a JSON string stands for its text. */
static const leat_record *without_quotes(leat_context *ctx, const leat_record *record)
{
    leat_json_field string;
    if (record->key.size == 0 || *(const char *)record->key.data != '"' ||
        leat_json_check(record->key, &string, &(size_t){0}) != NULL) {
        return record;
    }
    leat_record *copy = leat_scratch(ctx, sizeof *copy);
    *copy = *record;
    copy->key = leat_json_bytes(ctx, &string);
    return copy;
}

static leat_status clause_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct clause *clause = self;
    leat_record out = *record;
    if (clause->expressions != NULL) {
        expressions_bind(clause->expressions, ctx,
                         clause->reads_bare_key ? without_quotes(ctx, record) : record);
    }
    bool deletes = record->value.data == NULL && (clause->table || clause->passes_tombstones);
    if (clause->has_condition && !deletes) {
        leat_bytes truth;
        leat_status status = expressions_get(clause->expressions, clause->by_count, &truth);
        if (status != LEAT_OK || (truth.data == NULL && !clause->table)) {
            return status;
        }
        deletes = truth.data == NULL;
    }
    if (clause->refuses_partials && partials_kind_of(record->value) != PARTIALS_NONE) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "the value is in the internal format of a repartition; read the topic "
                         "that the records came from");
    }
    if (deletes) {
        out.value = (leat_bytes){0};
    } else if (clause->route_count > 0) {
        return forward_with_route(clause, ctx, &out);
    } else if (clause->group_header) {
        return forward_with_group(clause, ctx, &out);
    } else if (clause->columns != NULL && !clause->carries) {
        uint64_t count;
        TRY(database_bind(&clause->database, ctx, record));
        return statement_forward(&clause->select, ctx, record, &count);
    }
    TRY(clause->group_header ? LEAT_OK : compute_key(clause, ctx, &out.key));
    if (clause->key_header) {
        copy_headers(ctx, &out, 1)[out.header_count] = (leat_header){LEAT_KEY_HEADER, record->key};
        out.header_count += 1;
    }
    if (!clause->carries) {
        return leat_forward(ctx, 0, &out);
    }
    TRY(database_bind(&clause->database, ctx, record));
    return statement_forward(&clause->select, ctx, &out, &(uint64_t){0});
}

static const leat_param params[] = {
    {"where", LEAT_PARAM_STRING, "", "the condition on an input"},
    {"by", LEAT_PARAM_LIST, "", "the expressions that make the new key"},
    {"carry", LEAT_PARAM_LIST, "", "the result columns that replace the value after by"},
    {"having", LEAT_PARAM_STRING, "", "the condition on an output"},
    {"select", LEAT_PARAM_LIST, "", "the result columns"},
    {"group_by", LEAT_PARAM_LIST, "", "the items of by of the aggregate whose results these are"},
    {"group_columns", LEAT_PARAM_LIST, "", "the name and the SQL of each of its columns"},
    {"group_suffix", LEAT_PARAM_LIST, "", "the byte at which a suffix of its keys begins"},
    {"group_select", LEAT_PARAM_LIST, "", "the select of the aggregate whose by this is"},
    {"group_having", LEAT_PARAM_STRING, "", "the having of that aggregate"},
    {"group_formula", LEAT_PARAM_BOOL, "false", "one of its columns writes the item of by"},
    {"topic_by", LEAT_PARAM_STRING, "", "the expression whose result a further header gets"},
    {"partition_by", LEAT_PARAM_STRING, "", "the same, for the last header"},
    {"table", LEAT_PARAM_BOOL, "false", "a row that fails the condition becomes a tombstone"},
    {"join", LEAT_PARAM_BOOL, "false", "a NULL in by gives a null key"},
    {"needs_key", LEAT_PARAM_BOOL, "false", "a NULL in by fails the record"},
    {"group_header", LEAT_PARAM_BOOL, "false", "by sets the last header, leat.group, not the key"},
    {"same_key", LEAT_PARAM_BOOL, "false", "by only writes the key of a table in another form"},
    {"key_header", LEAT_PARAM_BOOL, "false", "the old key becomes the last header, leat.key"},
    {"sorts", LEAT_PARAM_BOOL, "false", "the host sorts the rows of a sink in front of this node"},
    {"refuses_partials", LEAT_PARAM_BOOL, "false", "an aggregate follows, which would trust them"},
    {0},
};

LEAT_OPERATOR(.name = "clause", .version = "0.1.0",
              .summary = "evaluates the keys where, by, carry, having and select of a node",
              .params = params, .init = clause_init, .process = clause_process,
              .close = clause_close);
