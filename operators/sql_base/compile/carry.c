/* SPDX-License-Identifier: Apache-2.0 */
#include "carry.h"

#include "origins.h"
#include "record/bytes.h"
#include "scopes.h"
#include "sql_base/functions/table.h"

#include <string.h>

enum { ORIGINS_READ = ORIGIN_DATA | ORIGIN_DOCUMENT };

struct node *carry_wrap(struct tree *tree, struct node *node, enum carry_step step)
{
    struct node *wrapper = tree_wrap(tree, node, NODE_CARRY);
    wrapper->operation = (int)step;
    wrapper->origins = node->origins;
    wrapper->carries = step == CARRY_RESTORE ? node->carries : CARRIES_NOTHING;
    wrapper->places = node->places;
    if (step == CARRY_BOX) {
        wrapper->site.carries = (node->origins & ORIGIN_DATA) != 0 || !origins_give_json(node);
        wrapper->kinds = KINDS_TEXT;
        wrapper->is_text = false;
    } else {
        wrapper->definition = node;
    }
    return wrapper;
}

/* Makes Leat restore the kind of a value that SQLite gives in a box or without its subtype. */
static void restore(struct tree *tree, struct node *node)
{
    bool is_read = node->parent->type == NODE_CARRY;
    for (int i = 0; i < tree->select->columns.count; i++) {
        const struct tree_column *slot = &tree->select->columns.items[i];
        is_read |= slot->is_direct && slot->result == node->parent && !slot->result->is_star;
    }
    if (!is_read) {
        (void)carry_wrap(tree, node, CARRY_RESTORE);
    }
}

/* ---- Following a value to its origins ---- */

static void carry(struct tree *tree, struct node *node, enum carries carries);

static void box(struct tree *tree, struct node *node)
{
    (void)carry_wrap(tree, node, CARRY_BOX);
    carry(tree, node, CARRIES_DOCUMENTS);
}

/* Lets Leat find the digits of a number that `->>` gives, without a change of its value. */
static void offer_digits(struct tree *tree, struct node *node)
{
    if (origins_reads_path(node) && !node->as_arrow) {
        node->as_arrow = true;
        restore(tree, node);
    }
    for (int i = 0; node->type == NODE_CALL && i < node->count; i++) {
        if (origins_passes_on(node, i)) {
            offer_digits(tree, node->children[i]);
        }
    }
}

/* json_tree has no box for `atom`, which is `value` unless that is an object or an array. */
static void carry_item(struct tree *tree, struct node *node)
{
    const char *table = scope_table_name(tree, node->table);
    const char *name = tree_format(tree, "%s.\"" BOX_COLUMN "\"", table);
    bool is_atom = node->table->operation == TABLE_EACH && strcmp(node->column->name, "atom") == 0;
    node->name = is_atom ? tree_format(tree, "iif(%s.atom IS NULL, NULL, %s)", table, name) : name;
    node->is_boxed = true;
}

static bool has_json_argument(const struct node *call)
{
    bool found = false;
    for (int i = 0; i < call->count; i++) {
        found |= origins_give_json(call->children[i]);
    }
    return found;
}

/* Returns how much of their values the arguments that a call passes on must keep. */
static enum carries carry_call(struct tree *tree, struct node *call)
{
    if (!node_has_trait(call, FUNCTION_AGGREGATE)) {
        /* A function that compares could not tell a numeral from the JSON that `->` gives. */
        call->site.carries = !has_json_argument(call) || !origins_passes_on(call, 0);
        return call->site.carries ? CARRIES_DIGITS : CARRIES_NOTHING;
    }
    call->is_boxed = origins_need_box(call->origins);
    for (int i = 0; call->is_boxed && i < call->count; i++) {
        if (origins_passes_on(call, i)) {
            box(tree, call->children[i]);
        }
    }
    restore(tree, call);
    return CARRIES_NOTHING;
}

static void carry(struct tree *tree, struct node *node, enum carries carries)
{
    unsigned wanted =
        ORIGINS_DIGITS | (carries >= CARRIES_DOCUMENTS ? ORIGIN_DOCUMENT | ORIGIN_JSON : 0);
    if (node->type == NODE_LITERAL && (node->origins & ORIGIN_PATH) != 0) {
        node->type = NODE_CONSTANT;
        node->value = (struct sql_value){KIND_JSON, .text = node->digits};
    }
    if ((node->origins & wanted) == 0 || node->carries >= carries ||
        (node->type == NODE_CALL && node->origins == ORIGIN_JSON && !origins_passes_on(node, 0))) {
        return;
    }
    node->carries = carries;
    node->kinds |= (node->origins & ORIGINS_DIGITS) != 0 ? KINDS_BOOLEAN | KINDS_INTEGER : 0;
    node->as_arrow = origins_reads_path(node);
    if (node->type == NODE_COLUMN || node->type == NODE_SUBQUERY || node->as_arrow) {
        if (node->column != NULL && node->column->is_item) {
            carry_item(tree, node);
        }
        restore(tree, node);
        return;
    }
    if (node->type == NODE_CALL && node->site.function != NULL) {
        carries = carry_call(tree, node);
    }
    for (int i = 0; carries != CARRIES_NOTHING && i < node->count; i++) {
        if (origins_passes_on(node, i) || (i == 1 && node_calls(node, "nullif"))) {
            carry(tree, node->children[i], carries);
        }
    }
}

/* ---- Where values are written ---- */

struct key_check {
    struct tree *tree;
    enum carry_step step;
    leat_bytes text;
};

/* A call that Leat computes of fields alone can tell the digits of the one that it has chosen. */
static bool needs_checks_within(const struct node *node)
{
    if (node->type != NODE_CALL) {
        return origins_passes_on(node, node->count - 1);
    }
    bool found = false;
    for (int i = 0; i < node->count; i++) {
        const struct node *child = node->children[i];
        found |=
            origins_passes_on(node, i) && (node->site.function->compute == NULL ||
                                           (child->type != NODE_FIELD && !node_is_constant(child)));
    }
    return found;
}

/* The checks go to the value's origins (origins.h), since SQLite may compute what lies between. */
static void check_origins(struct node *node, void *self)
{
    const struct key_check *check = self;
    struct tree_column *slot = origins_slot(node);
    /* A check around the field in a subquery would cost it the subtype that SQLite keeps. */
    bool names_field = node->type == NODE_COLUMN && node_origin(node)->type == NODE_FIELD;
    if (slot != NULL && slot->is_blocked && !slot->is_checked && !names_field) {
        slot->is_checked = true;
        const struct node *query = slot->result == NULL ? NULL : slot->result->parent->parent;
        if (query != NULL) {
            origins_visit(query, (int)(slot - node_child(query, NODE_SELECT)->columns.items),
                          check_origins, self);
        }
    } else if (needs_checks_within(node)) {
        for (int i = 0; i < node->count; i++) {
            if (origins_passes_on(node, i)) {
                check_origins(node->children[i], self);
            }
        }
    } else if ((names_field || (node->origins & ORIGINS_DIGITS) != 0) && !node->collated) {
        carry_wrap(check->tree, node, check->step)->site.text = check->text;
        offer_digits(check->tree, node);
    }
}

/* Places a check for a long id that SQLite gets as a REAL. */
static void check_for_rounding(struct node *node, void *tree)
{
    bool is_kept = node->carries != CARRIES_NOTHING || node->type == NODE_CARRY;
    if (!is_kept && !node->in_key && (node->origins & ORIGINS_DIGITS) != 0) {
        check_origins(node, &(struct key_check){tree, CARRY_ROUNDED, node->text});
    }
}

static void check_in_key(struct tree *tree, struct node *node)
{
    leat_bytes text = node->parent->type == NODE_RESULT ? node->text : node->parent->text;
    check_origins(node, &(struct key_check){tree, CARRY_NUMBER_OF_KEY, text});
}

static void write_as_text(struct tree *tree, struct node *node)
{
    if (node->parent->in_key) {
        check_in_key(tree, node);
    } else if ((node->origins & ORIGINS_DIGITS) != 0) {
        carry(tree, node, CARRIES_DIGITS);
    }
}

/* SQLite writes only what has its JSON subtype as it is. */
static void write_as_json(struct tree *tree, struct node *node)
{
    bool in_sqlite = node->parent->site.function->compute == NULL;
    if (node->parent->in_key) {
        check_in_key(tree, node);
    } else if (node->type == NODE_FIELD && in_sqlite) {
        carry(tree, node, CARRIES_AS_JSON);
    } else {
        bool may_be_boolean =
            (node->kinds & KINDS_BOOLEAN) != 0 || (node->origins & ORIGINS_DIGITS) != 0;
        if ((node->origins & ORIGIN_DOCUMENT) != 0 || (in_sqlite && may_be_boolean)) {
            (void)carry_wrap(tree, node, CARRY_TO_JSON);
        }
        carry(tree, node, CARRIES_DOCUMENTS);
    }
}

static bool builds_json(const struct node *call, char letter)
{
    return letter == 'e' ||
           (letter == 'x' &&
            node_calls(call,
                       "array_agg json_agg jsonb_agg json_build_array jsonb_build_array list_value "
                       "json_build_object jsonb_build_object named_struct "
                       "to_json to_jsonb array_append list_append array_prepend list_prepend"));
}

/* Some functions convert their arguments by themselves. A subscript takes no number. */
static bool takes_text(const struct node *call, char letter)
{
    return letter == 't' || letter == 's' ||
           (letter == 'j' && !node_calls(call, "#subscript item_at")) ||
           (letter == 'x' && node_calls(call, "string_agg #substring"));
}

/* Returns whether the constant format of printf has %s for this argument. */
static bool is_printed_as_text(const struct node *call, int index)
{
    const struct node *format = call->children[0];
    if (!node_calls(call, "printf format") || format->type != NODE_LITERAL ||
        format->value.kind != KIND_TEXT) {
        return false;
    }
    for (const char *at = format->value.text.data; (at = strchr(at, '%')) != NULL; at++) {
        at += 1 + strspn(at + 1, "-+ #!,.l0123456789");
        if (*at == 0 || *at == '*' || (*at != '%' && --index == 0)) {
            return *at == 's';
        }
    }
    return false;
}

/* collect.c takes all arguments and terms in boxes. */
static void box_collected(struct tree *tree, struct node *call)
{
    for (int i = 0; i < call->count; i++) {
        struct node *child = call->children[i];
        if (child->type != NODE_CLAUSE) {
            box(tree, child);
        }
        for (int j = 0; child == node_clause(call, CLAUSE_ORDER) && j < child->count; j++) {
            if (child->children[j]->collated) {
                tree_refuse(tree, child->children[j]->text.data,
                            "the order of an aggregate function takes no COLLATE",
                            "write lower(x) to ignore case");
            }
            box(tree, child->children[j]);
        }
    }
}

static void write_arguments(struct tree *tree, struct node *call)
{
    for (int i = 0; i < call->count && call->children[i]->type != NODE_CLAUSE; i++) {
        struct node *argument = call->children[i];
        char letter = sql_function_argument(call->site.function, i);
        bool is_read_as_json = node_calls(call, "json") && !call->in_key &&
                               (argument->origins & ORIGINS_READ) == ORIGIN_DATA;
        if (builds_json(call, letter) || is_read_as_json) {
            write_as_json(tree, argument);
        } else if (takes_text(call, letter) || is_printed_as_text(call, i)) {
            write_as_text(tree, argument);
        } else if (call->distinct && node_calls(call, "count") &&
                   (argument->origins & ORIGINS_DIGITS) != 0 && !argument->collated) {
            box(tree, argument);
        }
    }
}

/* ---- Queries ---- */

static void box_result(struct node *expression, void *tree)
{
    box(tree, expression);
}

/* A term that names a result column stays, since the collation of that column's box applies. */
static bool is_whole_term(const struct node *node)
{
    const struct node *clause = node->parent;
    return clause->type == NODE_CLAUSE && node->type == NODE_COLUMN && node->table == NULL &&
           clause->operation == CLAUSE_ORDER && clause->parent->type == NODE_QUERY;
}

static void read_slot(struct tree *tree, struct node *node)
{
    const struct tree_column *slot = origins_slot(node);
    if (slot != NULL && slot->is_boxed && !is_whole_term(node)) {
        node->is_boxed = true;
        restore(tree, node);
        node->parent->kinds |= node->parent->type == NODE_CARRY ? KINDS_BOOLEAN | KINDS_INTEGER : 0;
    }
}

/* Two long ids are one REAL, so SQLite sorts and groups their boxes. The frame of a window needs
 * plain numbers. */
static void box_terms(struct tree *tree, struct node *clause)
{
    bool takes_boxes = clause->operation == CLAUSE_GROUP || clause->parent->type == NODE_QUERY;
    for (int i = 0; i < clause->count; i++) {
        struct node *term = clause->children[i];
        if (!takes_boxes) {
            check_for_rounding(term, tree);
        } else if ((term->origins & ORIGINS_DIGITS) != 0 && !term->collated &&
                   !is_whole_term(term)) {
            box(tree, term);
        }
    }
}

static void box_search(struct tree *tree, struct node *search)
{
    struct node *wanted = search->children[0], *query = search->children[1];
    const struct node *select = node_child(query, NODE_SELECT);
    struct node *item = select == NULL ? NULL : origins_expression(select, 0);
    if (item != NULL && query->count == 1 && select->columns.count == 1 &&
        ((wanted->origins | item->origins) & ORIGINS_DIGITS) != 0 && !search->in_key &&
        !wanted->collated && !item->collated && !node_is_row(wanted)) {
        box(tree, wanted);
        box(tree, item);
    }
}

/* Two long ids are compared by their digits. */
static void offer_compared_digits(struct tree *tree, struct node *comparison)
{
    for (int i = 1; i < comparison->count; i++) {
        if ((comparison->children[0]->origins & ORIGINS_DIGITS) != 0 &&
            (comparison->children[i]->origins & ORIGINS_DIGITS) != 0) {
            offer_digits(tree, comparison->children[0]);
            offer_digits(tree, comparison->children[i]);
        }
    }
}

/* This follows all other rewrites, which may have kept the digits after all. */
static void check_rounding(struct tree *tree, struct node *node)
{
    if (node->type == NODE_QUERY) {
        const struct tree_columns *slots = &node_child(node, NODE_SELECT)->columns;
        for (int i = 0; i < slots->count; i++) {
            if (slots->items[i].rounds && !slots->items[i].is_direct) {
                origins_visit(node, i, check_for_rounding, tree);
            }
        }
    }
    bool takes_reals = node->type == NODE_ROW || node->type == NODE_COLLATE;
    for (int i = 0; takes_reals && i < node->count; i++) {
        check_for_rounding(node->children[i], tree);
    }
}

static void rewrite_node(struct tree *tree, struct node *node)
{
    if (node->type == NODE_QUERY) {
        const struct tree_columns *slots = &node_child(node, NODE_SELECT)->columns;
        for (int i = 0; i < slots->count; i++) {
            if (slots->items[i].is_boxed) {
                origins_visit(node, i, box_result, tree);
            }
        }
    } else if (node->type == NODE_CALL && node->collects) {
        box_collected(tree, node);
    } else if (node->type == NODE_CALL && node->site.function != NULL) {
        write_arguments(tree, node);
        if (node_calls(node, "nullif")) {
            offer_compared_digits(tree, node);
        }
    } else if (node->type == NODE_CAST &&
               (node->cast->target == CAST_JSON || sql_cast_kinds(node->cast) == KINDS_TEXT)) {
        write_as_text(tree, node->children[0]);
    } else if (node->type == NODE_COMPARE || node->type == NODE_BETWEEN || node->type == NODE_IN ||
               node->type == NODE_MATCH) {
        offer_compared_digits(tree, node);
    } else if (node->type == NODE_IN_QUERY) {
        box_search(tree, node);
    } else if (node->type == NODE_CLAUSE &&
               (node->operation == CLAUSE_GROUP || node->operation == CLAUSE_ORDER)) {
        box_terms(tree, node);
    }
}

/* ---- The statement ---- */

static enum carries carries_of(const struct statement *statement, enum column_role role)
{
    const struct database *database = statement->database;
    if (statement->tree->form == TREE_CONDITION || database->state_alone) {
        return CARRIES_NOTHING;
    }
    if (statement->tree->form == TREE_EXPRESSION) {
        return database->purpose == PURPOSE_KEY    ? CARRIES_NOTHING
               : database->purpose == PURPOSE_COPY ? CARRIES_DOCUMENTS
                                                   : CARRIES_DIGITS;
    }
    return role == COLUMN_MEMBER                           ? CARRIES_DOCUMENTS
           : role == COLUMN_VALUE || role == COLUMN_HEADER ? CARRIES_DIGITS
                                                           : CARRIES_NOTHING;
}

static void write_result(struct statement *statement, int index)
{
    struct tree *tree = statement->tree;
    struct result_column *column = &statement->columns[index];
    const struct tree_column *slot = &tree->select->columns.items[index];
    struct node *node = origins_expression(tree->select, index);
    column->carries = carries_of(statement, column->role);
    column->is_boxed = slot->is_boxed;
    if (node != NULL && node->in_key && column->carries == CARRIES_NOTHING && column->field < 0) {
        check_in_key(tree, node);
    } else if (node != NULL && !slot->is_boxed && column->carries != CARRIES_NOTHING &&
               (slot->is_direct || !origins_need_box(slot->origins))) {
        carry(tree, node, column->carries);
    }
}

static bool is_member(const struct statement *statement, const struct node *field)
{
    bool found = false;
    for (int i = 0; i < statement->column_count; i++) {
        found |= statement->columns[i].role == COLUMN_MEMBER &&
                 statement->columns[i].field == field->field;
    }
    return found;
}

static void rewrite(struct tree *tree, struct node *node,
                    void (*step)(struct tree *, struct node *))
{
    for (int i = 0; i < node->count; i++) {
        rewrite(tree, node->children[i], step);
    }
    step(tree, node);
}

/* Returns whether the text may equal a number whose key is another text, as '007' does. */
static bool may_respell_number(const struct node *text)
{
    leat_bytes value = text->value.text;
    return !node_is_constant(text) ||
           (value.size > 0 && strchr(" +-.0123456789", *(const char *)value.data) != NULL &&
            (group_key_is_text(value) || leat_bytes_contain(value, ".")));
}

/* As a number, the key 123 comes after '20' and equals '0123'. As a text, it does neither. */
static bool compares_item_as_text(const struct node *node)
{
    bool has_less = (node->operation & OUTCOME_LESS) != 0,
         has_greater = (node->operation & OUTCOME_GREATER) != 0;
    bool orders =
        node->type == NODE_BETWEEN || (node->type == NODE_COMPARE && has_less != has_greater);
    bool has_item = false, has_text = false;
    bool compares =
        (node->type >= NODE_COMPARE && node->type <= NODE_MATCH) || node_calls(node, "nullif");
    for (int i = 0; compares && i < node->count; i++) {
        const struct node *operand = node->children[i];
        has_item |= operand->type == NODE_FIELD && operand->operation == FIELD_OF_GROUP;
        has_text |= operand->kinds == KINDS_TEXT && (orders || may_respell_number(operand));
    }
    return has_item && has_text;
}

static bool passes_on_item(const struct node *node)
{
    bool found = node->type == NODE_FIELD && node->operation == FIELD_OF_GROUP;
    for (int i = 0; !found && i < node->count; i++) {
        found = origins_passes_on(node, i) && passes_on_item(node->children[i]);
    }
    return found;
}

void carry_values(struct statement *statement)
{
    struct tree *tree = statement->tree;
    statement->writes_group = node_contains(tree->query, compares_item_as_text) ||
                              (statement->database->of_formulas &&
                               passes_on_item(tree->select->columns.items->expression));
    origins_find(statement);
    for (int i = 0; i < statement->column_count; i++) {
        write_result(statement, i);
    }
    rewrite(tree, tree->query, rewrite_node);
    rewrite(tree, tree->query, check_rounding);
    rewrite(tree, tree->query, read_slot);
    for (const struct node *node = tree->newest; node != NULL; node = node->older) {
        statement->writes_group |=
            node->type == NODE_FIELD && node->operation == FIELD_OF_GROUP &&
            (node->carries >= CARRIES_DOCUMENTS || is_member(statement, node));
    }
}
