/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists what the state of each node depends on: its rows, keys, aggregates and stored columns, each
 * by its lineage (lineage.h). The host commits these, and so finds the state that an edit makes
 * stale. Their labels are a stored format.
 *
 * Each dependencies_of_ function follows one step of a SELECT, and gives its results their lineage.
 */
#include "base/stored.h"
#include "join.h"
#include "lineage.h"
#include "messages.h"
#include "row_fields.h"
#include "updates.h"
#include "windows.h"
#include "zones.h"

#include <string.h>

/* With six digits of a hash, more dependencies fit into the metadata of an offset. */
enum { HASH_LIMIT = 1000000, TERM_BITS = 48, BITS_OF_TERM = 3 };

struct dependency {
    struct leat_sql_dependency shown;
    /* The dependency counts only if the job reads this column. If NULL, it always counts. */
    const struct lineage *column;
    struct lineage *stored;      /* This is the stored column that it belongs to, or NULL. */
    const struct column *nested; /* This is a stored column that may have fields, or NULL. */
};

struct dependent {
    const struct entry *node;
    bool expires;       /* A window or the bounds of a join remove its state. */
    const char *growth; /* This says what the state grows with, or is NULL. */
    const char *at;
    LIST(struct dependency) dependencies;
};

static const struct lineage unread;

static const struct entry *find_operator(const struct job *job, const char *name)
{
    return entry_find(entry_find(&job->root, "operators"), name);
}

static const struct entry *find_step(const struct selection *selection, const char *suffix)
{
    return find_operator(selection->job, selection_name_node(selection, suffix));
}

static bool has_parameter(const struct entry *node, const char *name)
{
    return entry_find(entry_find(node, "params"), name) != NULL;
}

/* The functions below add to the node that was begun last. */
static struct dependent *begin_node(struct job *job, const struct entry *node)
{
    struct dependent *dependent = list_add(job->tree, job->dependents);
    *dependent = (struct dependent){node, has_parameter(node, "window"), .at = node->at};
    return dependent;
}

static struct dependency *add_to(struct job *job, struct dependent *dependent, const char *label,
                                 uint32_t hash, const char *subject)
{
    struct dependency *dependency = list_add(job->tree, dependent->dependencies);
    uint32_t node =
        stored_hash(STORED_HASH_START, text_in_lower_case(job->tree, dependent->node->key));
    dependency->shown = (struct leat_sql_dependency){stored_hash(node, label), hash % HASH_LIMIT,
                                                     subject, .lasts = true};
    return dependency;
}

static struct dependency *add(struct job *job, const char *label, uint32_t hash,
                              const char *subject)
{
    return add_to(job, &job->dependents.items[job->dependents.count - 1], label, hash, subject);
}

static void add_limit(struct job *job, const char *label, enum leat_sql_comparison comparison,
                      int64_t value, const char *subject)
{
    struct leat_sql_dependency *shown = &add(job, label, 0, subject)->shown;
    shown->comparison = comparison;
    shown->value = value;
    shown->chooses_rows = true;
}

/* `input` is "rows", "left rows" or "right rows". */
static struct leat_sql_dependency *add_rows(struct job *job, const char *input,
                                            struct row_lineage rows)
{
    struct dependency *dependency =
        add(job, input, rows.hash,
            tree_format(job->tree, "the choice of its %s (%s%s)", input,
                        rows.conditions == NULL ? "FROM, JOIN or WHERE" : "FROM, JOIN, or WHERE ",
                        rows.conditions == NULL ? "" : rows.conditions));
    dependency->shown.chooses_rows = true;
    return &dependency->shown;
}

/* The node stores this column under its path. A row that only waits there is removed later. */
static void add_column(struct job *job, struct column *column, bool lasts)
{
    column->lineage = lineage_of_column(job, column);
    struct dependency *dependency = add(job, column->path, column->lineage->hash,
                                        tree_format(job->tree, "column \"%s\"", column->name));
    dependency->column = dependency->stored = column->lineage;
    dependency->shown.lasts = lasts;
    if (column->type->kind == TYPE_JSON) {
        dependency->nested = columns_copy(job, (struct columns){column, 1}).items;
    }
}

static uint32_t read_expression(const struct scope *scope, const struct node *node)
{
    return lineage_read(lineage_of_expression(scope, node));
}

static void set_lineage(struct job *job, struct column *column, uint32_t hash)
{
    column->lineage = tree_allocate(job->tree, sizeof *column->lineage);
    column->lineage->hash = hash;
}

/* Names an expression by the result that it stands in. */
static const char *describe(const struct selection *selection, const struct node *node)
{
    struct tree *tree = selection->job->tree;
    const struct node *root = node;
    while (root->parent != NULL) {
        root = root->parent;
    }
    for (int i = 0; i < selection->results.count; i++) {
        const struct result *result = &selection->results.items[i];
        if (result->expression == root && result->name != NULL) {
            return tree_format(tree, "column \"%s\" (%s)", result->name,
                               sql_quote(node->text).text);
        }
    }
    return tree_format(tree, "the value of %s", sql_quote(node->text).text);
}

/* A node whose windows have all closed is empty, so no signature refuses other windows. But those
 * might still be open, and need its records. The hash is 0 without a window. */
static void add_window(struct job *job, uint32_t hash)
{
    add(job, "window", hash, "its window")->shown.chooses_rows = true;
}

/* ---- GROUP BY and DISTINCT ---- */

static uint32_t add_time(const struct selection *selection, const struct scope *scope)
{
    const struct window_call *window = selection->window;
    uint32_t time = read_expression(scope, window->time);
    (void)add(selection->job, "time", time, describe(selection, window->time));
    return windows_hash(time, window);
}

void dependencies_of_groups(struct selection *selection, const struct relation *input)
{
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    if (!selection->is_grouped) {
        return;
    }
    const struct scope scope = {job, selection->ungrouped};
    struct dependent *dependent = begin_node(job, find_step(selection, "groups"));
    (void)add_rows(job, "rows", input->rows);
    uint32_t groups = selection->window == NULL ? 0 : add_time(selection, &scope);
    add_window(job, groups);
    for (int i = 0; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        if (column->node == NULL) { /* It is a bound of the window. */
            set_lineage(job, column, stored_hash(groups, column->name));
            continue;
        }
        bool is_group = column->grouped_sql != NULL;
        uint32_t hash = read_expression(&scope, column->node);
        add(job, column->path, hash, describe(selection, column->node))->shown.may_be_appended =
            !input->is_table;
        set_lineage(job, column, hash);
        const struct column *copied = is_group ? scope_column(&scope, column->node) : NULL;
        column->lineage->has_no_zone = copied != NULL && copied->lineage->has_no_zone;
        groups += is_group ? hash : 0;
        if (!input->is_table && dependent->growth == NULL &&
            (is_group ? column->type->kind != TYPE_BOOLEAN : column->node->distinct)) {
            dependent->growth = is_group ? "GROUP BY without a window keeps each group"
                                         : "DISTINCT without a window keeps each value";
            dependent->at = column->node->text.data;
        }
    }
    relation->rows =
        (struct row_lineage){lineage_mix(input->rows.hash, groups), input->rows.conditions};
}

void dependencies_of_distinct(struct selection *selection, const struct entry *node)
{
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    begin_node(job, node)->growth = "SELECT DISTINCT keeps each row";
    (void)add_rows(job, "rows", relation->rows);
    for (int i = 0; i < relation->columns.count; i++) {
        add_column(job, &relation->columns.items[i], true);
        relation->rows.hash =
            lineage_mix(relation->rows.hash, lineage_read(relation->columns.items[i].lineage));
    }
    row_fields_note_whole(job, relation->columns);
}

/* ---- OVER ---- */

static bool is_over_call(const struct column *column)
{
    return column->node != NULL && column->node->is_window;
}

/* Hashes what the node stores for a call. The frame and the default of LAG are no part of that. */
static uint32_t read_over(const struct scope *scope, const struct node *call,
                          struct over_clause over)
{
    uint32_t hash =
        call->children[0]->type == NODE_CLAUSE ? 0 : read_expression(scope, call->children[0]);
    for (int i = 0; i < over.partition.count; i++) {
        hash = lineage_mix(hash, read_expression(scope, over.partition.items[i]));
    }
    for (int i = 0; i < over.order.count; i++) {
        const struct order_term *term = &over.order.items[i];
        hash = lineage_mix(lineage_mix(hash, read_expression(scope, term->expression)),
                           2U * term->descending + term->nulls_first);
    }
    return hash;
}

/* Hashes the bounds of a window among the terms of a PARTITION BY. */
static uint32_t hash_window(const struct selection *selection, struct nodes terms)
{
    uint32_t sum = 0;
    for (int i = 0; i < terms.count; i++) {
        const struct column *column =
            terms.items[i]->type == NODE_NAME
                ? names_find(selection->job, selection->relation.columns, terms.items[i]).column
                : NULL;
        sum += column != NULL && column->meaning.window != NULL ? column->lineage->hash : 0;
    }
    return sum;
}

static void add_call(struct selection *selection, struct dependent *dependent,
                     struct column *column)
{
    struct job *job = selection->job;
    const struct scope scope = selection_scope(selection);
    const struct node *call = column->node;
    const struct over_clause over = job_parse_over(job->tree, call);
    uint32_t hash = read_over(&scope, call, over);
    add(job, column->path, hash, describe(selection, call))->shown.may_be_appended = true;
    for (int i = 1; i < call->count && call->children[i]->type != NODE_CLAUSE; i++) {
        hash = lineage_mix(hash, read_expression(&scope, call->children[i]));
    }
    hash = stored_hash(stored_hash(hash, call->name), over.frame == NULL ? "" : over.frame);
    set_lineage(job, column, lineage_mix(hash, selection->relation.rows.hash));
    if (node_calls(call, "row_number")) {
        add_window(job, hash_window(selection, over.partition));
    }
    dependent->expires &= over.has_interval || node_calls(call, "row_number");
    if (over.partition.count > 0 && !over.has_interval &&
        entry_find(dependent->node, "table") == NULL) {
        dependent->growth = "OVER keeps each key of PARTITION BY";
        dependent->at = call->token.at;
    }
}

/* Rows wait in the node's sorter, or for the other rows of their time. */
static bool holds_rows(const struct selection *selection, const struct entry *node)
{
    const struct entry *order = entry_find(node, "order");
    bool holds = (order != NULL && strcmp(order->text, "0ms") != 0) || has_parameter(node, "ties");
    for (int i = 0; !holds && i < selection->relation.columns.count; i++) {
        const struct column *column = &selection->relation.columns.items[i];
        holds = is_over_call(column) && job_parse_over(selection->job->tree, column->node).is_range;
    }
    return holds;
}

/* The rows that have left all frames are gone, and a longer frame would need them. */
static void add_longest_frame(const struct selection *selection)
{
    int64_t longest_ms = 0;
    for (int i = 0; i < selection->relation.columns.count; i++) {
        const struct column *column = &selection->relation.columns.items[i];
        if (is_over_call(column) && !node_calls(column->node, "row_number")) {
            const struct over_clause over = job_parse_over(selection->job->tree, column->node);
            int64_t length_ms = over.has_interval ? over.interval_ms : JOIN_FOREVER_MS;
            longest_ms = length_ms > longest_ms ? length_ms : longest_ms;
        }
    }
    add_limit(selection->job, "frame", LEAT_SQL_AT_MOST, longest_ms, "its longest frame");
}

static bool is_known(const struct job *job, const struct entry *node)
{
    bool found = false;
    for (int i = 0; i < job->dependents.count; i++) {
        found |= job->dependents.items[i].node == node;
    }
    return found;
}

void dependencies_of_over(struct selection *selection)
{
    enum { OVER, FIRST, LAST, RANKS };
    static const char *const suffixes[] = {"over", "first", "last", "ranks"};
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    for (int step = OVER; step <= RANKS; step++) {
        const struct entry *node = find_step(selection, suffixes[step]);
        if (node == NULL || node->view != job->view || is_known(job, node)) {
            continue;
        }
        struct dependent *dependent = begin_node(job, node);
        bool has_rows = step >= LAST || holds_rows(selection, node);
        /* For `over`, add_call takes this back unless each frame has an interval. */
        dependent->expires |= step == OVER || has_parameter(node, "window_end");
        (void)add_rows(job, "rows", relation->rows);
        if (step == OVER) {
            add_longest_frame(selection);
        }
        for (int i = 0; i < relation->columns.count; i++) {
            struct column *column = &relation->columns.items[i];
            if (is_over_call(column) && node_calls(column->node, "row_number") == (step != OVER)) {
                add_call(selection, dependent, column);
            } else if (column->lineage != NULL && has_rows) {
                add_column(job, column, step >= LAST);
            }
        }
        if (step == RANKS) {
            row_fields_note_text(job, relation->columns);
        }
    }
}

void dependencies_of_limit(struct selection *selection, uint32_t order)
{
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    (void)begin_node(job, find_step(selection, "limit"));
    (void)add_rows(job, "rows", relation->rows);
    (void)add(job, "order", order, "its ORDER BY");
    for (int i = 0; i < selection->results.count; i++) {
        add_column(job, &relation->columns.items[i], true);
    }
    row_fields_note_whole(job, relation->columns);
    relation->rows.hash = lineage_mix(relation->rows.hash, order);
}

/* ---- Joins ---- */

void dependencies_filter_early(struct join *join, const struct node *term)
{
    const struct scope both = {join->job, join->result.columns};
    uint32_t hash = read_expression(&both, term) + (uint32_t)scope_sides(&both, term);
    for (uint64_t i = 0; i < BITS_OF_TERM; i++) {
        join->early_terms |= INT64_C(1) << lineage_mix(hash, i) % TERM_BITS;
    }
}

static uint32_t read_time(const struct relation *relation)
{
    for (int i = 0; i < relation->columns.count; i++) {
        if (relation->columns.items[i].meaning.is_time) {
            return relation->columns.items[i].lineage->hash;
        }
    }
    return 0;
}

/* Adds the equalities that make the key. A lookup stores nothing under its left key. */
static uint32_t add_key(const struct join *join, bool is_stored)
{
    struct job *job = join->job;
    struct text subject = {0};
    uint32_t sum = 0;
    for (int i = 0; i < join->equalities.count; i++) {
        const struct equality *equality = &join->equalities.items[i];
        const struct node *left = equality->left_node, *right = equality->right_node;
        if (left == NULL) {
            row_fields_note_use(job, equality->left_column->lineage, "");
            row_fields_note_use(job, equality->right_column->lineage, "");
        }
        sum += left == NULL
                   ? lineage_mix(lineage_read(equality->left_column->lineage),
                                 lineage_read(equality->right_column->lineage))
                   : lineage_mix(read_expression(&(struct scope){job, join->left.columns}, left),
                                 read_expression(&(struct scope){job, join->right.columns}, right));
        text_format(job->tree, &subject, "%s%s", i == 0 ? "its key (" : " AND ",
                    left == NULL ? equality->left_column->name
                                 : tree_format(job->tree, "%s = %s", sql_quote(left->text).text,
                                               sql_quote(right->text).text));
    }
    text_format(job->tree, &subject, ")");
    if (is_stored && join->equalities.count > 0) {
        add(job, "key", sum, text_string(&subject))->shown.chooses_rows = true;
    }
    return sum;
}

/* The stored records still answer narrower bounds and a stricter WHERE. But an outer join has set
 * its timers by the bounds. */
static void add_bounds(const struct join *join, uint32_t terms)
{
    struct job *job = join->job;
    if (join->table->join != JOIN_INNER) {
        add(job, "bounds", terms, "a bound of its times")->shown.may_be_appended = true;
    }
    add_limit(job, "before", LEAT_SQL_AT_MOST, -join->least_ms, "the lower bound of its times");
    add_limit(job, "after", LEAT_SQL_AT_MOST, join->most_ms, "the upper bound of its times");
    add_limit(job, "where", LEAT_SQL_MORE_BITS, join->early_terms,
              "the choice of its rows (WHERE)");
}

static uint32_t read_other_terms(const struct join *join)
{
    uint32_t sum = 0;
    for (int i = 0; i < join->terms.count; i++) {
        sum +=
            read_expression(&(struct scope){join->job, join->result.columns}, join->terms.items[i]);
    }
    return sum;
}

/* The left records of a lookup are stored only while they wait for its table. */
static bool stores_left(const struct join *join)
{
    return join->table->as_of == NULL || join->right.disorder_ms > 0 ||
           (join->right.updater != NULL && !node_calls(join->table->as_of, "proctime"));
}

/* An inner join drops the records with NULL in their key, so its kind chooses rows too. */
static void add_left_rows(const struct join *join, bool is_lookup)
{
    struct leat_sql_dependency *rows = add_rows(join->job, "left rows", join->left.rows);
    rows->lasts = !is_lookup;
    struct leat_sql_dependency *kind =
        &add(join->job, "kind", join->table->join, "the kind of the join (inner, LEFT or FULL)")
             ->shown;
    kind->lasts = !is_lookup;
    kind->chooses_rows = true;
}

/* `partners` tells the right columns from equal ones of the left input, or of another join. */
static void add_joined_columns(struct join *join, bool is_lookup, uint32_t partners)
{
    for (int i = 0; i < join->result.columns.count; i++) {
        struct column *column = &join->result.columns.items[i];
        bool is_stored = !is_lookup || column->side == SIDE_RIGHT;
        if (is_stored || stores_left(join)) {
            add_column(join->job, column, is_stored);
        }
        if (column->side == SIDE_RIGHT) {
            column->lineage->hash = lineage_mix(column->lineage->hash, partners);
        }
    }
}

void dependencies_of_join(struct join *join, const struct entry *node)
{
    struct job *job = join->job;
    const struct table *table = join->table;
    bool is_lookup = table->as_of != NULL,
         has_history = is_lookup && !node_calls(table->as_of, "proctime");
    bool is_bounded = !join->right.is_table && join->least_ms > -JOIN_FOREVER_MS &&
                      join->most_ms < JOIN_FOREVER_MS;
    begin_node(job, node)->expires = is_bounded;
    (void)add_rows(job, "right rows", join->right.rows);
    if (stores_left(join)) {
        add_left_rows(join, is_lookup);
    }
    if (has_history || is_bounded) {
        add(job, "time",
            lineage_mix(is_lookup ? 0 : read_time(&join->left), read_time(&join->right)),
            "its time column")
            ->shown.may_be_appended = true;
    }
    uint32_t partners = lineage_mix(add_key(join, !is_lookup) + has_history, join->right.rows.hash);
    row_fields_note_join(join->result.columns);
    add_joined_columns(join, is_lookup, partners);
    uint32_t terms = read_other_terms(join);
    if (!join->right.is_table) {
        add_bounds(join, terms);
    }
    join->result.rows = join->left.rows;
    /* A left join by a table's key alone keeps exactly the left rows. Any other changes them. */
    if (!join->right.is_table || table->join != JOIN_LEFT || join->condition != NULL ||
        strcmp(entry_find(node, "use")->text, "join_many") == 0) {
        join->result.rows.hash += lineage_mix(lineage_mix(partners, terms), table->join);
    }
}

/* ---- The report ---- */

/* An output of a table holds the rows that the view has written, much as a store does. */
static void add_output(struct job *job, const struct definition *view)
{
    struct columns columns = columns_copy(job, view->relation.columns);
    if (view->relation.is_table) {
        begin_node(job, find_operator(job, view->statement->name))->expires = true;
        (void)add_rows(job, "rows", view->relation.rows);
    }
    for (int i = 0; i < columns.count; i++) {
        if (view->relation.is_table) {
            add_column(job, &columns.items[i], false);
        }
        (void)lineage_read(columns.items[i].lineage);
    }
}

/* Nothing tells which columns an operator stores, or for how long. */
static void add_operator(struct job *job, const struct definition *definition)
{
    struct tree *tree = job->tree;
    const struct definition *input = NULL;
    uint32_t rows = 0;
    begin_node(job, find_operator(job, definition->statement->name))->expires = true;
    for (int i = 0; (input = lineage_find_input(job, definition, i)) != NULL; i++) {
        rows += input->relation.rows.hash;
    }
    (void)add_rows(job, "rows", (struct row_lineage){rows});
    for (int i = 0; (input = lineage_find_input(job, definition, i)) != NULL; i++) {
        const char *view = text_in_lower_case(tree, input->statement->name);
        for (int j = 0;
             input->statement->kind == STATEMENT_VIEW && j < input->relation.columns.count; j++) {
            const struct column *column = &input->relation.columns.items[j];
            add(job, tree_format(tree, "%s.%s", view, column->name), column->lineage->hash,
                tree_format(tree, "column \"%s\"", column->name))
                ->shown.may_be_appended = true;
        }
    }
}

static struct dependency *add_one_part(struct job *job, struct dependent *dependent,
                                       struct dependency outer, const char *steps, bool is_whole,
                                       const char *what)
{
    const struct column *column = outer.nested;
    struct dependency *part =
        add_to(job, dependent, tree_format(job->tree, "part %s%s", column->path, steps), is_whole,
               tree_format(job->tree, "%s \"%s%s\"", what, column->name, steps));
    part->shown.comparison = LEAT_SQL_AT_MOST;
    part->shown.lasts = outer.shown.lasts;
    part->stored = outer.stored;
    part->shown.is_part = true;
    part->shown.outer_id = outer.shown.id;
    part->column = column->lineage;
    return part;
}

/* UNNEST may trim a part without declared fields too. It then has only the paths that are read. */
static void add_paths(struct job *job, struct dependent *dependent, struct dependency outer,
                      const char *steps)
{
    const struct column *column = outer.nested;
    const struct names used = column->lineage->row.used;
    for (int i = 0; i < used.count; i++) {
        if (strncmp(used.items[i], steps, strlen(steps)) == 0 &&
            used.items[i][strlen(steps)] == '.') {
            (void)add_one_part(job, dependent, outer, used.items[i], true, "field");
        }
    }
}

/* A part of a stored column has the value 1 if it is whole, and 0 if it is trimmed (row_fields.h).
 * To save room, the fields of a whole part are listed only if they are read. */
static void add_part(struct job *job, struct dependent *dependent, struct dependency outer,
                     const struct type *type, const char *steps)
{
    const struct column *column = outer.nested;
    bool is_trimmed = row_fields_are_trimmed(job, column->lineage, steps);
    struct dependency *part = add_one_part(
        job, dependent, outer, steps, !is_trimmed,
        steps[0] == 0 || type->fields.count > 0 ? "the use of undeclared fields in" : "field");
    part->column = row_fields_are_used(column->lineage, steps, type->fields.count == 0)
                       ? column->lineage
                       : &unread;
    outer.shown.id = part->shown.id;
    if (is_trimmed && type->fields.count == 0) {
        add_paths(job, dependent, outer, steps);
    }
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        const char *inner = tree_format(job->tree, "%s%s", steps, path_step(job, field->name));
        if (is_trimmed || row_fields_are_used(column->lineage, inner, true)) {
            add_part(job, dependent, outer, field->type, inner);
        }
    }
}

static void add_parts(struct job *job, struct dependent *dependent)
{
    for (int i = 0; i < dependent->dependencies.count; i++) {
        const struct dependency column = dependent->dependencies.items[i];
        if (column.nested != NULL) {
            add_part(job, dependent, column, column.nested->type, "");
        }
    }
}

static void report_node(struct job *job, const struct dependent *dependent)
{
    const char *name = dependent->node->key;
    bool expires = dependent->expires || updates_expire(dependent->node);
    LIST(struct leat_sql_dependency) list = {0};
    for (int i = 0; i < dependent->dependencies.count; i++) {
        const struct dependency *dependency = &dependent->dependencies.items[i];
        bool is_repeated = false; /* An aggregate may stand in several results. */
        for (int j = 0; j < list.count; j++) {
            is_repeated |= list.items[j].id == dependency->shown.id;
        }
        bool is_dropped =
            dependency->stored != NULL && row_fields_are_dropped(job, dependency->stored);
        if (!is_repeated && !is_dropped) {
            struct leat_sql_dependency *shown = list_add(job->tree, list);
            *shown = dependency->shown;
            shown->lasts &= !expires;
            shown->is_read = dependency->column == NULL || dependency->column->is_read;
        }
    }
    job->host->add_dependencies(job->host, name, list.items, (size_t)list.count);
    if (dependent->growth != NULL && !expires) {
        job_note(job, dependent->at,
                 "%s forever, so the state of view \"%s\" grows with each new one; if old ones may "
                 "be forgotten, write SET operators.%s.params.ttl = '7d'",
                 dependent->growth, dependent->node->view, name);
    }
}

/* What the sources with a zone say of their further TIMESTAMP columns. */
struct further_times {
    bool exist, are_read, ignore_zone;
};

static struct further_times find_further_times(struct job *job)
{
    struct further_times times = {0};
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *source = &job->definitions.items[i];
        if (!zones_is_local(zones_find_option(job, source->statement, "timestamp_zone"))) {
            continue;
        }
        times.exist = true;
        for (int j = 0; j < source->relation.columns.count; j++) {
            const struct column *column = &source->relation.columns.items[j];
            bool counts = type_has_time(column->type) && column->type->kind != TYPE_DATE &&
                          column->lineage->is_read &&
                          (!column->meaning.is_time || column->zone == NULL);
            times.are_read |= counts;
            times.ignore_zone |= counts && column->zone == NULL && column->meaning.key_part == 0;
        }
    }
    return times;
}

/* Release 0.6.0 has committed 1 if it left these times local, as their zone = 'UTC' does now. */
static void add_zone(struct job *job, struct dependent *dependent, struct further_times times)
{
    struct dependency *zone = add_to(job, dependent, "zone", times.ignore_zone,
                                     "the zone of the times beside the time column (local or UTC)");
    zone->shown.may_be_appended = true;
    zone->column = times.are_read ? NULL : &unread;
}

void dependencies_report(struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *definition = &job->definitions.items[i];
        if (definition->statement->kind == STATEMENT_VIEW && definition->output != NULL) {
            add_output(job, definition);
        } else if (definition->statement->kind == STATEMENT_OPERATOR) {
            add_operator(job, definition);
        }
    }
    const struct further_times times = find_further_times(job);
    for (int i = 0; i < job->dependents.count; i++) {
        if (times.exist) {
            add_zone(job, &job->dependents.items[i], times);
        }
        add_parts(job, &job->dependents.items[i]);
        report_node(job, &job->dependents.items[i]);
    }
}
