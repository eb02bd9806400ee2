/* SPDX-License-Identifier: Apache-2.0 */
#include "precision.h"

#include "messages.h"

#include <stdlib.h>
#include <string.h>

/* These are the default and the limit of the operators' parameter `places`. */
enum { USUAL_PLACES = 9, MOST_PLACES = 18 };
enum { MILLISECOND_PLACES = 3, MICROSECOND_PLACES = 6 };

/* ---- Numbers ---- */

static int places_of_type(const struct type *type)
{
    return type->kind == TYPE_DECIMAL                                ? type->places
           : type->kind == TYPE_DOUBLE || type->kind == TYPE_UNKNOWN ? TYPE_INEXACT_PLACES
                                                                     : 0;
}

static int places_of_literal(struct token token)
{
    size_t size = (size_t)token.size, whole = strspn(token.at, "0123456789_");
    if (token.kind != TOKEN_NUMBER || whole >= size) {
        return 0;
    }
    return strspn(token.at, "0123456789_.") < size || size > TYPE_ANY_PLACES
               ? TYPE_ANY_PLACES
               : (int)(size - whole - 1);
}

static int places_of(const struct scope *scope, const struct node *node)
{
    if (node->type == NODE_NAME || scope_column(scope, node) != NULL) {
        return places_of_type(infer_type(scope, node));
    }
    if (node->type == NODE_LITERAL) {
        return places_of_literal(node->token);
    }
    if (node->type == NODE_CAST) {
        bool has_scale = node->cast->target == CAST_DECIMAL && node->cast->precision >= 0;
        return has_scale ? node->cast->scale : places_of_type(type_of_cast(node->cast));
    }
    if (node->type >= NODE_COMPARE && node->type <= NODE_OR) {
        return 0;
    }
    if (node->type == NODE_ARITHMETIC && node->operation == '/') {
        return infer_type(scope, node)->kind == TYPE_INTEGER ? 0 : TYPE_INEXACT_PLACES;
    }
    if (node_calls(node, "round trunc") && node->count == 2 &&
        node->children[1]->type == NODE_LITERAL) {
        long places =
            node->children[1]->negated ? 0 : strtol(node->children[1]->token.at, NULL, 10);
        return places < TYPE_ANY_PLACES ? (int)places : TYPE_ANY_PLACES;
    }
    int64_t most = 0, sum = 0;
    for (int i = 0; i < node->count; i++) {
        int places = places_of(scope, node->children[i]);
        most = larger(most, places);
        sum += places;
    }
    return (int)(node->type == NODE_ARITHMETIC && node->operation == '*' && sum < TYPE_ANY_PLACES
                     ? sum
                     : most);
}

const struct type *precision_type(const struct scope *scope, const struct node *node)
{
    const struct type *type = infer_type(scope, node);
    return type == type_of_kind(TYPE_DECIMAL)
               ? type_of_decimal(scope->job->tree, places_of(scope, node))
               : type;
}

static bool sets_places(const struct job *job, const char *node_name)
{
    bool found = false;
    for (int i = 0; i < job->definitions.count; i++) {
        const struct job_statement *statement = job->definitions.items[i].statement;
        if (statement->kind == STATEMENT_SET && !job->definitions.items[i].has_failed) {
            const struct names path = statement->options.items->path;
            found |= path.count == 4 && strcmp(path.items[1], node_name) == 0 &&
                     strcmp(path.items[3], "places") == 0;
        }
    }
    return found;
}

bool precision_of_call(const struct scope *scope, const struct node *call, const char *node_name,
                       const struct type **result)
{
    if (!node_calls(call, "min max top sum avg stddev stddev_samp stddev_pop variance var_pop "
                          "median percentile")) {
        return false;
    }
    const struct type *argument = precision_type(scope, call->children[0]);
    int places = places_of_type(argument);
    if (node_calls(call, "min max top")) {
        *result = node_calls(call, "top") ? *result : argument;
        return argument->kind == TYPE_DOUBLE ||
               (argument->kind == TYPE_DECIMAL && places != TYPE_INEXACT_PLACES);
    }
    bool has_more = places > USUAL_PLACES && places < TYPE_ANY_PLACES,
         sums = node_calls(call, "sum");
    bool is_exact = !call->distinct && node_calls(call, "sum avg") &&
                    (has_more || (sums && places == TYPE_ANY_PLACES));
    if (has_more && !is_exact && !sets_places(scope->job, node_name)) {
        job_warn(scope->job, call->token.at,
                 "%s%s rounds to %d places, but its argument has %d; write SET "
                 "operators.%s.params.places = %d, which needs empty state",
                 call->name, call->distinct ? " with DISTINCT" : "", USUAL_PLACES, places,
                 node_name, places < MOST_PLACES ? places : MOST_PLACES);
    }
    if ((*result)->kind == TYPE_DECIMAL) {
        *result = type_of_decimal(scope->job->tree, sums       ? places
                                                    : has_more ? MOST_PLACES
                                                               : TYPE_INEXACT_PLACES);
    }
    return is_exact;
}

void precision_keep_places(struct job *job, struct entry *node, const char *column)
{
    struct entry *list = entry_list(job->tree, entry_member(job->tree, node, "params"), "exact");
    (void)entry_set_text(job->tree, list, NULL, column);
}

/* ---- Times ---- */

bool precision_has_microseconds(const struct column *column)
{
    return column != NULL &&
           (column->type->kind == TYPE_TIMESTAMP || column->type->kind == TYPE_INSTANT) &&
           column->meaning.bound == BOUND_NONE && !column_is_timestamp(column);
}

const struct column *precision_find_time(const struct relation *relation)
{
    for (int i = 0; i < relation->columns.count; i++) {
        const struct column *column = &relation->columns.items[i];
        if (column->meaning.is_time && precision_has_microseconds(column)) {
            return column;
        }
    }
    return NULL;
}

static void refuse_nanoseconds(struct job *job, const struct column *time, const char *at)
{
    if (time->type->places > MICROSECOND_PLACES) {
        refuse(job->tree, at,
               "\"%s\" is ordered by its microseconds, and not by its nanoseconds; declare it "
               "with the precision 6 if that is enough",
               time->name);
    }
}

void precision_sort_by(struct job *job, struct entry *node, const struct column *time)
{
    if (precision_has_microseconds(time)) {
        (void)entry_set_text(job->tree, node, "order_field", column_field(time));
        refuse_nanoseconds(job, time, node->at);
    }
}

void precision_aggregate_by(struct job *job, struct entry *node, const struct column *time)
{
    if (precision_has_microseconds(time)) {
        (void)entry_set_text(job->tree, entry_member(job->tree, node, "params"), "time",
                             time->path);
        refuse_nanoseconds(job, time, node->at);
    }
}

/* Lets the sources of a time column fail a record in which it has microseconds. */
static void watch_sources(struct job *job, struct lineage *time)
{
    if (time == NULL || time->is_truncated) {
        return;
    }
    time->is_truncated = true;
    if (entry_find(time->source, "timestamp") != NULL) {
        entry_set_literal(job->tree, entry_find(time->source, "row"), "whole_ms", "true");
    }
    for (int i = 0; i < time->inputs.count; i++) {
        watch_sources(job, time->inputs.items[i]);
    }
}

void precision_check_milliseconds(struct job *job, const struct relation *relation,
                                  const char *construct, const char *at)
{
    const struct column *time = precision_find_time(relation);
    if (time != NULL && time->type->places > MILLISECOND_PLACES) {
        refuse(job->tree, at,
               "%s goes by whole milliseconds, and ignores the microseconds of \"%s\"; declare "
               "it with the precision 3 if that is enough",
               construct, time->name);
    }
    if (time != NULL && time->type == type_of_kind(time->type->kind)) {
        watch_sources(job, time->lineage);
    }
}
