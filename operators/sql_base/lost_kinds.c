/* SPDX-License-Identifier: Apache-2.0 */
#include "lost_kinds.h"

#include <inttypes.h>
#include <string.h>

static bool applies_constant_path(const struct node *node)
{
    return node_calls(node, "-> ->> json_extract") && node->count == 2 &&
           node_is_constant(node->children[1]);
}

/* Returns the field, column of `record` or path whose value the node passes on, or else NULL. */
static const struct node *source_of(const struct node *node)
{
    if (node->type == NODE_FIELD || node->type == NODE_PART) {
        return node;
    }
    if (applies_constant_path(node)) {
        return source_of(node->children[0]) != NULL ? node : NULL;
    }
    if (node->definition != NULL) {
        return source_of(node->definition);
    }
    bool passes_on = node->type == NODE_COALESCE || node->type == NODE_CHECK ||
                     node->type == NODE_CARRY ||
                     (node->type == NODE_CAST && node->cast->target == CAST_JSON) ||
                     node_calls(node, "json lag lead first_value last_value nth_value") ||
                     (node_calls(node, "min max") && node_has_trait(node, FUNCTION_AGGREGATE));
    return passes_on && node->count > 0 ? source_of(node->children[0]) : NULL;
}

/* Comparisons, conditions and arithmetic take a boolean as 1 or 0 anyway. */
void lost_kinds_prepare(struct node *node)
{
    const struct node *user = node->parent, *source = source_of(node);
    if (source == NULL || source->type == NODE_PART || node->as_bytes) {
        return;
    }
    while (user->type == NODE_CARRY && user->operation != CARRY_BOX) {
        user = user->parent;
    }
    bool calls = user->type == NODE_CALL || user->type == NODE_CAST;
    if (calls || user->type == NODE_CHECK || user->type == NODE_CARRY ||
        user->type == NODE_RESULT) {
        node->doubtful_kinds = KINDS_INTEGER;
    }
    if (calls && node_origin(node)->type == NODE_FIELD) {
        node->doubtful_kinds |= KINDS_TEXT;
    }
}

static leat_json_field look_up(const struct node *source, struct database *database,
                               const char *word);

/* Returns the JSON that a source gives, or that it holds as a string. It is null for none. */
static leat_bytes document_of(const struct node *source, struct database *database,
                              const char *word)
{
    struct sql_value json = {KIND_NULL};
    if (source->type == NODE_PART) {
        record_table_part(&database->row, (enum record_part)source->operation, true, &json);
    } else {
        leat_json_field field = look_up(source, database, word);
        (void)sql_value_of_json(&database->context, &field, false, &json);
    }
    return sql_is(&json, KINDS_TEXT | KINDS_JSON | KINDS_BYTES) ? json.text : (leat_bytes){0};
}

/* Finds what a field or a path names. A document that lacks the word is not scanned. */
static leat_json_field look_up(const struct node *source, struct database *database,
                               const char *word)
{
    leat_json_field field = {0};
    if (source->type == NODE_FIELD) {
        (void)record_table_field(database, source->field, &database->found);
        return database->found != NULL ? database->found->value : field;
    }
    leat_bytes document = document_of(source_of(source->children[0]), database, word);
    if (document.data == NULL || memmem(document.data, document.size, word, strlen(word)) == NULL) {
        return field;
    }
    const struct sql_value *path = &source->children[1]->value;
    char index[sizeof "$[-9223372036854775808]"] = "";
    if (path->kind == KIND_INTEGER) {
        (void)snprintf(index, sizeof index, "$[%" PRId64 "]", path->integer);
    }
    size_t wrong_at;
    field.name = path->kind == KIND_TEXT ? path->text.data : index;
    bool is_json = leat_json_find(document, &field, 1, &wrong_at) == NULL;
    return (leat_json_field){.kind = is_json ? field.kind : LEAT_JSON_ABSENT,
                             .escaped = field.escaped,
                             .text = field.text};
}

void lost_kinds_restore(const struct node *node, struct database *database, struct sql_value *value)
{
    if (value->kind == KIND_TEXT) {
        leat_json_kind kind = look_up(source_of(node), database, "").kind;
        value->kind = kind == LEAT_JSON_OBJECT || kind == LEAT_JSON_ARRAY ? KIND_JSON : KIND_TEXT;
        return;
    }
    bool truth = value->integer == 1;
    leat_json_kind kind = look_up(source_of(node), database, truth ? "true" : "false").kind;
    value->kind = kind == (truth ? LEAT_JSON_TRUE : LEAT_JSON_FALSE) ? KIND_BOOLEAN : KIND_INTEGER;
}
