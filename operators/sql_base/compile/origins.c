/* SPDX-License-Identifier: Apache-2.0 */
#include "origins.h"

#include "kinds.h"
#include "scopes.h"

#include <string.h>
#include <strings.h>

static struct tree_columns *slots_of(const struct node *query)
{
    return &node_child(query, NODE_SELECT)->columns;
}

/* ---- Questions ---- */

bool origins_passes_on(const struct node *node, int index)
{
    switch (node->type) {
    case NODE_CASE:
        return index % 2 == 1 || index + 1 == node->count;
    case NODE_CASE_OF:
        return index > 0;
    case NODE_COALESCE:
    case NODE_CHECK:
        return true;
    case NODE_CALL:
        if (node->site.function == NULL || index >= node->count ||
            node->children[index]->type == NODE_CLAUSE || node->collated) {
            return false;
        }
        return node_calls(node, "min max greatest least as_value") ||
               (index == 0 && node_calls(node, "nullif first_value last_value nth_value")) ||
               (index != 1 && node_calls(node, "lag lead"));
    default:
        return false;
    }
}

bool origins_reads_path(const struct node *node)
{
    if (!node_calls(node, "->> json_extract") || node->count != 2 || node->site.function == NULL ||
        node->site.function->compute != NULL || node->collated) {
        return false;
    }
    const struct sql_value *path = &node->children[1]->value;
    return node_calls(node, "->>") ||
           (node->children[1]->type == NODE_LITERAL && path->kind == KIND_TEXT &&
            *(const char *)path->text.data == '$');
}

struct tree_column *origins_slot(const struct node *node)
{
    if (node->type == NODE_SUBQUERY) {
        return slots_of(node->children[0])->items;
    }
    const struct tree_column *column = node->type == NODE_COLUMN ? node->column : NULL;
    if (column == NULL || column->table != NULL) {
        return column == NULL || column->query == NULL
                   ? NULL
                   : &slots_of(column->query)->items[column->index];
    }
    /* The column is the name of a result column. */
    const struct node *select = column->result->parent;
    const struct tree_columns *slots = slots_of(select->parent);
    for (int i = 0; i < select->columns.count && i < slots->count; i++) {
        if (select->columns.items[i].result == column->result) {
            return &slots->items[i];
        }
    }
    return NULL;
}

struct node *origins_expression(const struct node *select, int index)
{
    if (select->type == NODE_CLAUSE) {
        return index < select->count ? select->children[index] : NULL;
    }
    const struct node *result =
        index < select->columns.count ? select->columns.items[index].result : NULL;
    int first = index;
    while (result != NULL && first > 0 && select->columns.items[first - 1].result == result) {
        first--;
    }
    return result == NULL || result->count == 0 ? NULL : result->children[index - first];
}

void origins_visit(const struct node *query, int index, void (*visit)(struct node *, void *),
                   void *argument)
{
    for (int i = 0; i < query->count; i++) {
        const struct node *select = query->children[i];
        bool has_rows = node_clause(select, CLAUSE_VALUES) != NULL;
        for (int j = 0; select->type == NODE_SELECT && j < (has_rows ? select->count : 1); j++) {
            struct node *node = origins_expression(has_rows ? select->children[j] : select, index);
            if (node != NULL) {
                visit(node, argument);
            }
        }
    }
}

/* ---- Stars ---- */

static void expand_star(struct statement *statement, struct node *star)
{
    struct tree *tree = statement->tree;
    const struct tree_columns *columns = &star->parent->columns;
    bool stays = star->parent == tree->select && node_count(tree->query, NODE_SELECT) == 1;
    for (int i = 0; i < columns->count; i++) {
        const struct tree_column *column = &columns->items[i];
        stays &= column->result != star || column->table->operation == TABLE_RECORD;
    }
    for (int i = 0; !stays && i < columns->count; i++) {
        if (columns->items[i].result == star) {
            struct node *node = tree_node(tree, NODE_NAME, star->text);
            scope_make_column(tree, node, &columns->items[i]);
            node->name = scope_column_name(tree, node->column);
            tree_add(tree, star, node);
            kinds_infer(tree, statement->database, node);
            star->is_expanded = true;
        }
    }
}

/* ---- Slots that SQLite must see without boxes ---- */

static void block_all(const struct node *query)
{
    for (int i = 0; i < slots_of(query)->count; i++) {
        slots_of(query)->items[i].is_blocked = true;
    }
}

static void block_collated(struct node *expression, void *slot)
{
    ((struct tree_column *)slot)->is_blocked |= expression->collated;
}

static bool has_collated_term(const struct node *parent)
{
    const struct node *order = node_clause(parent, CLAUSE_ORDER);
    const struct node *terms = order != NULL ? order : node_clause(parent, CLAUSE_GROUP);
    for (int i = 0; terms != NULL && i < terms->count; i++) {
        const struct node *term = terms->children[i];
        if (term->type == NODE_COLLATE && term->children[0]->table == NULL &&
            (term->children[0]->type == NODE_COLUMN || term->children[0]->type == NODE_LITERAL)) {
            return true;
        }
    }
    return false;
}

static void block_in_query(struct node *query)
{
    const struct node *user = query->parent;
    bool is_blocked = user != NULL && (user->type == NODE_IN_QUERY || user->type == NODE_EXISTS ||
                                       node_is_row(user));
    for (int i = 0; i < query->count; i++) {
        is_blocked |= has_collated_term(query->children[i]);
    }
    if (is_blocked || has_collated_term(query)) {
        block_all(query);
    }
    for (int i = 0; i < slots_of(query)->count; i++) {
        origins_visit(query, i, block_collated, &slots_of(query)->items[i]);
    }
}

static bool is_joined(const struct node *select, const char *name)
{
    for (int i = 0; i < select->count; i++) {
        const struct node *table = select->children[i];
        for (int j = 0; table->type == NODE_TABLE && j < table->columns.count; j++) {
            const struct tree_column *column = &table->columns.items[j];
            if (column->joined && strcasecmp(column->name, name) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* SQLite itself compares the columns of USING, and those of a table after IN. */
static void block_in_table(const struct node *table)
{
    for (int i = 0; table->parent != NULL && i < table->columns.count; i++) {
        const struct tree_column *column = &table->columns.items[i];
        if (column->query != NULL &&
            (table->parent->type == NODE_IN_QUERY || is_joined(table->parent, column->name))) {
            slots_of(column->query)->items[column->index].is_blocked = true;
        }
    }
}

static void prepare(struct statement *statement, struct node *node)
{
    if (node->type == NODE_RESULT && node->is_star && node->count == 0) {
        expand_star(statement, node);
    }
    for (int i = 0; i < node->count; i++) {
        prepare(statement, node->children[i]);
    }
    if (node->type == NODE_QUERY) {
        block_in_query(node);
    } else if (node->type == NODE_TABLE) {
        block_in_table(node);
    }
}

static void note_rounding_slots(const struct node *node)
{
    for (int i = 0; i < node->count; i++) {
        note_rounding_slots(node->children[i]);
    }
    bool is_read =
        node->type == NODE_QUERY && (node->parent == NULL || node->parent->type != NODE_EXISTS);
    for (int i = 0; is_read && i < slots_of(node)->count; i++) {
        slots_of(node)->items[i].rounds = slots_of(node)->items[i].is_blocked;
    }
}

/* ---- Keys ---- */

/* Returns whether the child gives the same result as JSON and as a text. */
static bool is_document_of(const struct node *node, int index)
{
    return index == 0 &&
           (node_calls(node, "#subscript item_at #items #fields -> ->> json_extract") ||
            node->type == NODE_TABLE);
}

/* `*shapes` says that the kind of the node's value may decide the bytes of the key. A box would
 * then keep a kind that stored keys lack. */
static void mark_key(struct node *node, void *shapes)
{
    bool own = *(bool *)shapes;
    /* A text is the same in a key as elsewhere, with all the digits of a number. */
    bool makes_text = (node->type == NODE_CAST && node->kinds == KINDS_TEXT) ||
                      (node->type == NODE_CALL && node->site.function != NULL &&
                       (node->site.function->result & ~(unsigned)KINDS_BYTES) == KINDS_TEXT);
    if ((node->in_key && (node->shapes_key || !own)) || node->type == NODE_CLAUSE || makes_text) {
        return;
    }
    node->in_key = true;
    node->shapes_key = own;
    const struct tree_column *column = node->type == NODE_COLUMN ? node->column : NULL;
    struct tree_column *slot = origins_slot(node);
    if (slot != NULL) {
        slot->is_blocked |= own || node->type == NODE_SUBQUERY;
    }
    if (column != NULL && column->table == NULL) {
        mark_key(column->expression, shapes);
    } else if (column != NULL && column->query != NULL) {
        origins_visit(column->query, column->index, mark_key, shapes);
    } else if (column != NULL && column->table->count > 0) {
        mark_key(column->table->children[0], &(bool){false});
    }
    for (int i = 0; i < node->count; i++) {
        bool passes_on = node->type >= NODE_SUBQUERY || origins_passes_on(node, i);
        mark_key(node->children[i], &(bool){!is_document_of(node, i) && (own || !passes_on)});
    }
}

/* ---- Slots of documents, which would gain nothing by a box ---- */

static bool is_read_by_path(const struct node *node)
{
    return node->type == NODE_COLUMN && node->column != NULL &&
           node_calls(node->parent, "-> ->>") && node->parent->children[0] == node &&
           origins_slot(node) != NULL;
}

/* Returns the slot of a table of which the node is the whole expression, or NULL. */
static const struct tree_column *slot_filled_by(const struct node *node)
{
    const struct node *select = node->parent->type == NODE_RESULT ? node->parent->parent : NULL;
    const struct node *user = select == NULL ? NULL : select->parent->parent;
    if (user == NULL || (user->type != NODE_TABLE && user->type != NODE_WITH)) {
        return NULL;
    }
    for (int i = 0; i < slots_of(select->parent)->count; i++) {
        if (origins_expression(select, i) == node) {
            return &slots_of(select->parent)->items[i];
        }
    }
    return NULL;
}

/* Returns whether a slot is read, and only by arrows and json(), or by such slots. */
static bool holds_documents(const struct tree *tree, const struct tree_column *slot, int depth)
{
    enum { DEPTH_LIMIT = 2 };
    bool is_read = false;
    for (const struct node *node = tree->newest; node != NULL; node = node->older) {
        if (node->type != NODE_COLUMN || node->parent == NULL || origins_slot(node) != slot) {
            continue;
        }
        const struct tree_column *next = depth < DEPTH_LIMIT ? slot_filled_by(node) : NULL;
        if (!is_read_by_path(node) && !node_calls(node->parent, "json") &&
            (next == NULL || !holds_documents(tree, next, depth + 1))) {
            return false;
        }
        is_read = true;
    }
    return is_read;
}

/* Only in a statement that applies an arrow to a column does json() surely get a document. */
static void block_documents(const struct tree *tree)
{
    bool has_arrow = false;
    for (const struct node *node = tree->newest; node != NULL; node = node->older) {
        has_arrow = has_arrow || is_read_by_path(node);
    }
    for (const struct node *node = tree->newest; has_arrow && node != NULL; node = node->older) {
        struct tree_column *slot = node->type == NODE_COLUMN ? origins_slot(node) : NULL;
        if (slot != NULL && node->column->table != NULL && !slot->is_blocked) {
            slot->is_blocked = holds_documents(tree, slot, 0);
        }
    }
}

/* ---- Origins ---- */

static unsigned origins_by_kinds(const struct node *node)
{
    return ((node->kinds & KINDS_JSON) != 0 ? ORIGIN_JSON : 0) |
           ((node->kinds & ~(unsigned)KINDS_JSON) != 0 ? ORIGIN_OTHER : 0);
}

/* A whole number that does not fit 64 bits is an id. */
static bool is_long_literal(const struct node *node)
{
    const struct sql_value numeral = {KIND_JSON, .text = node->digits};
    return node->type == NODE_LITERAL && node->value.kind == KIND_REAL &&
           sql_is_long_integer(&numeral) && leat_json_is_number(node->digits);
}

static unsigned origins_of(const struct node *node)
{
    const struct tree_column *slot = origins_slot(node);
    if (slot != NULL) {
        return slot->is_blocked && origins_need_box(slot->origins) ? ORIGIN_OTHER : slot->origins;
    }
    if (node->type == NODE_FIELD) {
        return node->as_bytes ? ORIGIN_OTHER : ORIGIN_DATA;
    }
    if (node->type == NODE_PART) {
        return node->operation >= PART_STATE   ? ORIGIN_DATA | ORIGIN_DOCUMENT
               : node->operation == PART_VALUE ? ORIGIN_DOCUMENT
                                               : ORIGIN_OTHER;
    }
    if (node->type == NODE_COLUMN) {
        return node->column != NULL && node->column->is_item ? ORIGIN_DATA : ORIGIN_OTHER;
    }
    if (node_calls(node, "#subscript item_at array_max list_max array_min list_min")) {
        return ORIGIN_DATA;
    }
    unsigned origins = 0;
    bool passes_on = false;
    for (int i = 0; i < node->count; i++) {
        if (origins_passes_on(node, i)) {
            origins |= node->children[i]->origins;
            passes_on = true;
        }
    }
    return passes_on
               ? origins
               : origins_by_kinds(node) |
                     (node_calls(node, "->> json_extract") || is_long_literal(node) ? ORIGIN_PATH
                                                                                    : 0);
}

static void add_origins(struct node *expression, void *slot)
{
    /* The column of a compound has no known kinds, so only a box tells a boolean from 1 or 0. */
    const struct node *select = expression->parent->parent;
    bool hides_boolean =
        expression->kinds == KINDS_BOOLEAN &&
        (expression->parent->type == NODE_CLAUSE || node_count(select->parent, NODE_SELECT) > 1);
    ((struct tree_column *)slot)->origins |=
        expression->origins | (hides_boolean ? ORIGIN_DATA : 0);
}

/* Returns whether a slot has gained an origin. */
static bool update(struct node *node)
{
    bool changed = false;
    for (int i = 0; i < node->count; i++) {
        changed |= update(node->children[i]);
    }
    node->origins = origins_of(node);
    for (int i = 0; node->type == NODE_QUERY && i < slots_of(node)->count; i++) {
        struct tree_column *slot = &slots_of(node)->items[i];
        unsigned before = slot->origins;
        origins_visit(node, i, add_origins, slot);
        slot->is_boxed = !slot->is_blocked && origins_need_box(slot->origins);
        changed |= slot->origins != before;
    }
    return changed;
}

/* ---- The outermost query ---- */

static bool names_slot(const struct node *node, const struct tree_column *slot)
{
    bool found = node->type == NODE_COLUMN && origins_slot(node) == slot;
    for (int i = 0; !found && i < node->count; i++) {
        found = names_slot(node->children[i], slot);
    }
    return found;
}

/* The rows of the outermost query go to Leat directly, so its slots need a box only if SQLite sorts
   or reads them. */
static void prepare_outermost(struct statement *statement)
{
    const struct tree *tree = statement->tree;
    bool sorts = node_count(tree->query, NODE_SELECT) > 1 || tree->select->distinct ||
                 node_clause(tree->query, CLAUSE_ORDER) != NULL ||
                 node_clause(tree->select, CLAUSE_GROUP) != NULL;
    for (int i = 0; i < statement->column_count; i++) {
        struct tree_column *slot = &tree->select->columns.items[i];
        enum column_role role = statement->columns[i].role;
        bool is_key = role == COLUMN_KEY || (tree->form == TREE_EXPRESSION &&
                                             statement->database->purpose == PURPOSE_KEY);
        if (is_key) {
            origins_visit(tree->query, i, mark_key, &(bool){false});
        }
        slot->is_blocked |= is_key || role == COLUMN_TIMESTAMP;
        slot->is_direct = !sorts && !names_slot(tree->query, slot);
    }
}

void origins_find(struct statement *statement)
{
    struct tree *tree = statement->tree;
    prepare(statement, tree->query);
    note_rounding_slots(tree->query);
    prepare_outermost(statement);
    block_documents(tree);
    /* A column may stand before the query that defines it, and a WITH may be recursive. */
    while (update(tree->query)) {
    }
    for (int i = 0; i < statement->column_count; i++) {
        struct tree_column *slot = &tree->select->columns.items[i];
        slot->is_boxed &= !slot->is_direct;
    }
}
