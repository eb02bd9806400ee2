/* SPDX-License-Identifier: Apache-2.0 */
#include "final_select.h"

#include "select.h"
#include "zones.h"

#include <stdlib.h>
#include <string.h>

struct final_select {
    struct job_statement *statement; /* It gets its name once all other names are known. */
    int64_t offset, limit;
};

static int64_t parse_count(struct parser *parser)
{
    if (parser->token.kind != TOKEN_NUMBER ||
        strspn(parser->token.at, "0123456789") != (size_t)parser->token.size) {
        parser_refuse(parser, "expected a whole number of rows");
    }
    int64_t count = strtoll(parser_advance(parser).at, NULL, 10);
    (void)parser_take(parser, "row rows");
    return count;
}

static void parse_terms(struct parser *parser, struct limit_clause *limit)
{
    struct node *parent = parser_begin(parser, NODE_QUERY);
    parse_order(parser, parent);
    const struct node *order = node_clause(parent, CLAUSE_ORDER);
    if (order == NULL) {
        return;
    }
    *limit = (struct limit_clause){.at = order->text.data, .is_final = true};
    if (order->count > LEAT_SQL_ORDER_LIMIT) {
        refuse(parser->tree, limit->at, "this has too many terms; keep the first %d",
               LEAT_SQL_ORDER_LIMIT);
    }
    for (int i = 0; i < order->count; i++) {
        const struct tree_column *direction = &order->listed.items[i];
        *list_add(parser->tree, limit->order) =
            (struct order_term){order->children[i], direction->descends, direction->nulls_first};
    }
}

void final_select_parse(struct parser *parser, struct job_statement *statement)
{
    struct final_select *final = statement->final = tree_allocate(parser->tree, sizeof *final);
    statement->kind = STATEMENT_VIEW;
    statement->name_at = statement->at;
    statement->query = job_parse_unordered_query(parser);
    final->statement = statement;
    parse_terms(parser, &statement->query->limit);
    final->limit = parser_take(parser, "limit") ? parse_count(parser) : INT64_MAX;
    final->offset = parser_take(parser, "offset") ? parse_count(parser) : 0;
    if (final->limit == INT64_MAX && parser_take(parser, "fetch")) {
        parser_expect(parser, "first next");
        final->limit = parser_take(parser, "row rows") ? 1 : parse_count(parser);
        parser_expect(parser, "ONLY");
    }
    job_refuse_clause(parser);
}

/* An expression without AS gets the name that Flink gives it. */
static void name_expressions(struct tree *tree, struct select *select)
{
    for (int i = 0; i < select->items.count; i++) {
        struct select_item *item = &select->items.items[i];
        const struct node *node = item->expression;
        if (node != NULL && item->alias == NULL &&
            (node->type != NODE_NAME || names_is_boolean(node) ||
             token_last_step(node->token).is_index)) {
            item->alias = tree_format(tree, "EXPR$%d", i);
        }
    }
}

void final_select_compile(struct job *job, struct definition *definition)
{
    struct tree *tree = job->tree;
    const struct final_select *final = definition->statement->final;
    const struct query *query = final->statement->query;
    if (job->host->show == NULL ||
        definition != &job->definitions.items[job->definitions.count - 1]) {
        refuse(tree, final->statement->at,
               "only topology try takes a bare SELECT, as the last statement; write CREATE VIEW v "
               "AS before it, and add CREATE SINK out FROM v");
    }
    struct leat_sql_final_select shown = {
        .term_count = query->limit.order.count, .offset = final->offset, .limit = final->limit};
    name_expressions(tree, query->selects.items[0]);
    shown.node = job->view = final->statement->name = job_free_name(job, "result");
    const char *rows = job->zone == NULL
                           ? shown.node
                           : job_free_name(job, tree_format(tree, "%s__rows", shown.node));
    definition->relation =
        select_compile_query(job, query, &(struct surroundings){shown.node, rows});
    definition->is_compiled = true;
    const struct columns columns = definition->relation.columns;
    shown.shown_count = columns.count - shown.term_count;
    struct relation visible = definition->relation; /* The terms of its order stay in UTC. */
    visible.columns.count = shown.shown_count;
    definition->output =
        job->zone == NULL ? shown.node : zones_show(job, visible, shown.node, final->statement->at);
    for (int i = 0; i < shown.term_count; i++) {
        const struct order_term *term = &query->limit.order.items[i];
        const struct type *type = columns.items[shown.shown_count + i].type;
        if (type->kind >= TYPE_INTERVAL) {
            refuse(tree, term->expression->text.data,
                   "ORDER BY does not take %s; add a CAST, or write EXTRACT(EPOCH FROM x) for an "
                   "interval",
                   type->name);
        }
        shown.terms[i] = (struct leat_sql_order_term){shown.shown_count + i, term->descending,
                                                      term->nulls_first, type_is_time(type)};
    }
    job->host->show(job->host, &shown);
}
