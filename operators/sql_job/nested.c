/* SPDX-License-Identifier: Apache-2.0 */
#include "nested.h"

#include "dialect.h"
#include "record/json/json_escape.h"
#include "sql_base/functions/user.h"

#include <string.h>

static const char *kind_name(const struct type *type)
{
    return type->fields.count > 0            ? "a ROW"
           : type->is_map                    ? "a MAP"
           : type->element->fields.count > 0 ? "an ARRAY of ROW"
                                             : "an ARRAY";
}

/* Producers agree on the text of an array of integers, texts or booleans. */
static bool has_many_texts(const struct type *type)
{
    if (type->element != NULL && !type->is_map) {
        return has_many_texts(type->element);
    }
    return type->kind != TYPE_INTEGER && type->kind != TYPE_TEXT && type->kind != TYPE_BOOLEAN;
}

static void add_shape(struct tree *tree, struct text *shape, const struct type *type)
{
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        const leat_bytes name = {field->name, strlen(field->name)};
        char *escaped = tree_allocate(tree, leat_json_escaped_size(name) + 1);
        (void)leat_json_escape(name, escaped);
        text_format(tree, shape, "%s\"%s\":", i == 0 ? "{" : ",", escaped);
        add_shape(tree, shape, field->type);
    }
    if (type->fields.count > 0) {
        text_format(tree, shape, "}");
    } else if (type->element != NULL) {
        text_format(tree, shape, "[%s", type->is_map ? "\"text\"," : "");
        add_shape(tree, shape, type->element);
        text_format(tree, shape, "]");
    } else if (type->cast[0] == 0) {
        text_format(tree, shape, "null");
    } else {
        text_format(tree, shape, "\"%s\"", type->cast + strlen("::"));
    }
}

const char *nested_canonical_sql(struct job *job, const char *sql, const struct type *type)
{
    if (!type_is_container(type) || sql_user_find(job->functions, "canonical", -1) != NULL) {
        return tree_format(job->tree, "canonical(%s)", sql);
    }
    struct text shape = {0};
    add_shape(job->tree, &shape, type);
    return tree_format(job->tree, "canonical(%s, %s)", sql,
                       text_quoted(job->tree, text_string(&shape), '\''));
}

/* Returns false if a function in C hides `canonical`, and the type does not need it. */
static bool may_add_call(struct job *job, const struct type *type, const char *at)
{
    bool is_hidden = sql_user_find(job->functions, "canonical", -1) != NULL;
    if (is_hidden && has_many_texts(type)) {
        refuse(job->tree, at,
               "a plugin has a function canonical, and %s needs the shipped one to be compared; "
               "rename it",
               kind_name(type));
    }
    if (!is_hidden && !job->is_standard && at != NULL) {
        dialect_tell(job, at, CHANGED_NESTED_VALUE, kind_name(type));
    }
    return !is_hidden;
}

const char *nested_key_sql(struct job *job, const char *sql, const struct type *type,
                           const char *at)
{
    return type_is_container(type) && may_add_call(job, type, at)
               ? nested_canonical_sql(job, sql, type)
               : sql;
}

const struct type *nested_compared_type(const struct scope *scope, const struct node *comparison)
{
    const struct type *type = NULL;
    if ((comparison->type < NODE_COMPARE || comparison->type > NODE_MATCH) &&
        !node_calls(comparison, "nullif")) {
        return NULL;
    }
    for (int i = 0; i < comparison->count; i++) {
        const struct node *operand = comparison->children[i];
        const struct type *own = infer_type(scope, operand);
        if (own->kind != TYPE_JSON && own->kind != TYPE_UNKNOWN) {
            return NULL;
        }
        type = type_is_container(own) && (type == NULL || type->is_canonical) ? own : type;
    }
    int outcomes = comparison->type == NODE_COMPARE ? comparison->operation : 0;
    if (type != NULL && (comparison->type == NODE_BETWEEN ||
                         ((outcomes & OUTCOME_LESS) == 0) != ((outcomes & OUTCOME_GREATER) == 0))) {
        refuse(scope->job->tree, comparison->text.data,
               "%s has no order; compare its fields or items", kind_name(type));
    }
    return type != NULL && may_add_call(scope->job, type, comparison->text.data) ? type : NULL;
}
