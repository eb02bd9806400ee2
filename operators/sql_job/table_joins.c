/* SPDX-License-Identifier: Apache-2.0 */
/* Joins a stream or a table with a table, on the whole key of that table. */
#include "join.h"
#include "precision.h"
#include "table_keys.h"

enum { IDLE_HISTORY_MS = 24 * 60 * 60 * 1000 };

/* Returns the equality for each part of the right key. Others become conditions on the results. */
static const struct equality **match_key(struct join *join)
{
    struct job *job = join->job;
    int count = join->right.key.count, found = 0;
    const struct equality **parts =
        tree_allocate(job->tree, (size_t)(count + 1) * sizeof(struct equality *));
    LIST(const struct equality *) others = {0};
    for (int i = 0; i < join->equalities.count; i++) {
        const struct equality *equality = &join->equalities.items[i];
        int part = equality->right_column == NULL ? 0 : equality->right_column->meaning.key_part;
        if (part > 0 && parts[part - 1] == NULL) {
            parts[part - 1] = equality;
            found++;
        } else {
            *list_add(job->tree, others) = equality;
        }
    }
    if (found < count && join->right.rank_limit > 0) {
        refuse(job->tree, join->table->join_at,
               "a join with a table must name the whole key of that table, which for a ranking is "
               "its partition and rank; make the ranking the left input, or GROUP BY the compared "
               "columns after it");
    }
    if (count == 0 || found < count) {
        refuse(job->tree, join->table->join_at,
               "a join with a table must name the whole key of that table; compare each column of "
               "its PRIMARY KEY or GROUP BY with the left input");
    }
    for (int i = 0; i < others.count; i++) {
        join_filter_results(join, others.items[i]->sql, others.items[i]->at);
    }
    return parts;
}

/* Returns the right key, as the left row names it. */
static const char *foreign_key(struct join *join, const struct equality *const *parts)
{
    struct key_fields fields = {0};
    for (int i = 0; i < join->right.key.count; i++) {
        struct key_field *field = list_add(join->job->tree, fields);
        *field = parts[i]->left;
        field->name = join->right.key.items[i].name;
    }
    return join_key_sql(join->job, fields);
}

static void set_keys(struct job *job, struct entry *node, const char *left, const char *right)
{
    struct entry *by = entry_member(job->tree, node, "by");
    (void)entry_set_text(job->tree, by, "left", left);
    table_key_declare_same(job, node);
    if (right != NULL) {
        (void)entry_set_text(job->tree, by, "right", right);
    }
}

/* ---- A stream and a table ---- */

/* Each update has the time of its record, so only sorted records give the versions of a row. */
static void sort_updates(struct job *job, const struct updating_node *updater)
{
    if (updater == NULL || entry_find(updater->node, "order") != NULL) {
        return;
    }
    if (updater->disorder_ms > 0) {
        entry_set_duration(job->tree, updater->node, "order", updater->disorder_ms);
    } else {
        (void)entry_set_text(job->tree, updater->node, "order", "time");
    }
    sort_updates(job, updater->inputs[0]);
    sort_updates(job, updater->inputs[1]);
}

/* With `wait`, the table moves the node's time while the left input is idle. Records that are held
 * upstream meanwhile need their versions for longer. */
static int64_t history_ms(const struct relation *left, const struct relation *right)
{
    int64_t behind_ms = larger(larger(left->disorder_ms, right->disorder_ms), left->delay_ms);
    if (left->is_held && right->disorder_ms > 0) {
        behind_ms += IDLE_HISTORY_MS;
    }
    return larger(behind_ms, 1);
}

/*
 * Sets how long records wait for rows, and how long versions are kept. For example, orders are up
 * to 10 s out of order, and look up rates that are up to 3 s out of order, AS OF their time:
 *
 *   wait      3 s   The rate of an order's time may come that much later.
 *   history   10 s  An order may be that far behind the newest one, and must still find its rate.
 *   disorder  10 s  The results are as far out of order as the orders.
 *   delay     3 s   They come later by the wait, after any delay of the inputs.
 */
static void set_times(struct join *join, struct entry *node, bool has_history)
{
    const struct relation *left = &join->left, *right = &join->right;
    struct entry *params = entry_member(join->job->tree, node, "params");
    join->result.states_limit = left->states_limit;
    if (has_history) {
        relation_set_limit(join->job, node, "history", history_ms(left, right), left->states_limit);
    } else {
        entry_set_duration(join->job->tree, params, "history", 0);
    }
    /* The plan lets records wait for a table that is sorted upstream, also while its source is
     * idle. `wait` would end once another source has moved the stream on. */
    bool is_sorted = has_history && right->updater != NULL;
    if (right->disorder_ms > 0 && !is_sorted) {
        entry_set_duration(join->job->tree, params, "wait", right->disorder_ms);
    }
    join->result.disorder_ms = left->disorder_ms;
    join->result.delay_ms = larger(left->delay_ms, right->delay_ms) + right->disorder_ms;
    join->result.is_held = left->is_held || right->is_held || right->disorder_ms > 0 || is_sorted;
}

static void look_up(struct join *join, const struct equality *const *parts)
{
    struct job *job = join->job;
    const struct node *as_of = join->table->as_of;
    const struct scope both = {job, join->result.columns};
    bool has_history = !node_calls(as_of, "proctime");
    const struct column *time = has_history ? scope_column(&both, as_of) : NULL;
    if (has_history && (time == NULL || time->side != SIDE_LEFT || !time->meaning.is_time)) {
        refuse(job->tree, as_of->text.data,
               "\"%.*s\" is not a time column of the left input; declare it with WATERMARK FOR, or "
               "write PROCTIME() for the newest row",
               (int)as_of->text.size, (const char *)as_of->text.data);
    }
    struct entry *node = join_add_node(join, "join_table");
    set_keys(job, node, foreign_key(join, parts), table_key_sql(job, &join->right));
    set_times(join, node, has_history);
    if (has_history) {
        join->result.late_node = node->key;
        sort_updates(job, join->right.updater);
        /* The versions of a computed table have no column, so the stream's time stands for them. */
        const struct relation *timed = join->right.updater != NULL ? &join->left : &join->right;
        precision_check_milliseconds(job, timed, "AS OF", as_of->text.data);
    }
}

/* ---- Two tables ---- */

/* Returns for each part of the left key the right part that it equals, or NULL unless the two keys
 * are equal. */
static const int *match_both_keys(const struct join *join, const struct equality *const *parts)
{
    int count = join->left.key.count;
    if (count != join->right.key.count) {
        return NULL;
    }
    int *partners = tree_allocate(join->job->tree, (size_t)count * sizeof *partners);
    for (int i = 0; i < count; i++) {
        int part = parts[i]->left_column == NULL ? 0 : parts[i]->left_column->meaning.key_part;
        if (part == 0 || partners[part - 1] != 0) {
            return NULL;
        }
        partners[part - 1] = i + 1;
    }
    return partners;
}

static struct entry *add_join_of_tables(struct join *join)
{
    struct entry *node = join_add_node(join, "join_tables");
    relation_set_updater(
        join->job, &join->result,
        (struct updating_node){node, 0, {join->left.updater, join->right.updater}});
    return node;
}

/* NULL matches nothing, so the right rows with NULL in their key are left out. */
static void join_by_key(struct join *join, const int *partners)
{
    struct job *job = join->job;
    struct key_fields fields = {0};
    for (int i = 0; i < join->left.key.count; i++) {
        struct key_field field =
            table_key_part(job, &join->right, partners[i] - 1, join->left.key.items[i].name);
        *list_add(job->tree, fields) = field;
        if (join->right.has_normalised_key || join->right.key.count > 1 ||
            join->right.rank_limit > 0) {
            relation_add_filter(job, &join->right,
                                tree_format(job->tree, "%s IS NOT NULL", field.sql));
        }
    }
    set_keys(job, add_join_of_tables(join), table_key_sql(job, &join->left), key_sql(job, fields));
    join->result.has_normalised_key = true;
}

/* The left row gets the key of its partner as a field, and each task gets the whole right table. */
static void join_by_foreign_key(struct join *join, const struct equality *const *parts)
{
    struct job *job = join->job;
    const char *at = join->table->join_at;
    const char *partner = tree_format(job->tree, "(%s)::text", foreign_key(join, parts));
    (void)relation_select(job, &join->left, selection_name_helper(join->selection, "partner"),
                          tree_format(job->tree, "*, %s", result_sql(job, partner, "leat_partner")),
                          "", at);
    const char *alias = join->table->alias != NULL ? join->table->alias : join->table->name;
    const char *stem = tree_format(job->tree, "%s_join_%s", join->selection->surroundings->prefix,
                                   text_in_lower_case(job->tree, alias == NULL ? "" : alias));
    table_key_normalise(job, &join->right, stem, at);
    struct entry *copies = job_add_entry(
        job, "repartitions", job_free_name(job, tree_format(job->tree, "%s__all", stem)), at);
    (void)entry_set_text(job->tree, copies, "from", join->right.from);
    (void)entry_set_text(job->tree, copies, "partition", "all");
    join->right.from = copies->key;
    struct entry *node = add_join_of_tables(join);
    set_keys(job, node, join->left.key.count > 0 ? table_key_sql(job, &join->left) : "key", NULL);
    (void)entry_set_text(job->tree, entry_member(job->tree, node, "params"), "key", "leat_partner");
    join->result.has_normalised_key = true;
}

void join_with_table(struct join *join)
{
    const struct equality **parts = match_key(join);
    if (!join->left.is_table) {
        look_up(join, parts);
    } else {
        const int *partners = match_both_keys(join, parts);
        if (partners != NULL) {
            join_by_key(join, partners);
        } else {
            join_by_foreign_key(join, parts);
        }
        join->result.is_table = true;
        join->result.key = join->left.key;
        join->result.partition = join->left.partition;
        join->result.rank_limit = join->left.rank_limit;
    }
    for (int i = 0; i < join->result.columns.count; i++) {
        struct column *column = &join->result.columns.items[i];
        column->is_time_of_side = false;
        if (column->side == SIDE_RIGHT) {
            column->meaning = (struct meaning){0};
        }
        column->meaning.is_time &= !join->left.is_table;
    }
    /* In an inner join, a right column that equals a part of the left key shows that part too. */
    for (int i = 0; join->table->join == JOIN_INNER && i < join->right.key.count; i++) {
        ptrdiff_t index = parts[i]->right_column - join->right.columns.items;
        if (parts[i]->left_column != NULL) {
            join->result.columns.items[join->left.columns.count + index].meaning.key_part =
                parts[i]->left_column->meaning.key_part;
        }
    }
}
