/* SPDX-License-Identifier: Apache-2.0 */
#include "meanings.h"

#include <string.h>

/* ---- Places ---- */

/* A rounded number has no places, but the cast of a rounded DOUBLE to a text shows one. */
static struct sql_places places_of_whole(const struct node *call)
{
    const struct node *x = call->children[0], *count = call->children[call->count - 1];
    if (call->count == 1) {
        return (struct sql_places){call->parent->type != NODE_CAST || x->type != NODE_CAST ||
                                   x->kinds != KINDS_REAL};
    }
    return (struct sql_places){node_is_constant(count) && count->value.kind == KIND_INTEGER &&
                               count->value.integer <= 0};
}

/* A sum has the places of its longer operand, and a product those of both. An operand that always
 * has a fraction, such as 0.5, ends that. */
static struct sql_places places_of_operands(const struct node *node)
{
    struct sql_places places = {0};
    bool multiplies = node->type == NODE_ARITHMETIC && node->operation == '*';
    for (int i = 0; i < node->count; i++) {
        struct sql_places own = node->children[i]->places;
        if (own.is_fixed) {
            places.is_fixed = true;
            places.count = multiplies                 ? places.count + own.count
                           : own.count > places.count ? own.count
                                                      : places.count;
        } else if (node->children[i]->kinds == KINDS_REAL) {
            return (struct sql_places){0};
        }
    }
    return places.count <= SQL_PLACES_LIMIT ? places : (struct sql_places){0};
}

static struct sql_places places_of(const struct node *node)
{
    if (node->definition != NULL) {
        return node->definition->places;
    }
    if (node->type == NODE_CAST && node->cast->target == CAST_DECIMAL &&
        node->cast->precision >= 0 && node->cast->scale <= SQL_PLACES_LIMIT) {
        return (struct sql_places){true, node->cast->scale > 0 ? node->cast->scale : 0};
    }
    if (node->count > 0 && node_calls(node, "round trunc truncate floor ceil ceiling")) {
        return places_of_whole(node);
    }
    if (node_calls(node, "div mod")) {
        return (struct sql_places){true};
    }
    bool passes_on = (node->type == NODE_ARITHMETIC && strchr("+-*%", node->operation) != NULL) ||
                     (node->type >= NODE_CASE && node->type <= NODE_COALESCE) ||
                     node_calls(node, "+ - abs nullif greatest least min max sum");
    return passes_on ? places_of_operands(node) : (struct sql_places){0};
}

/* ---- Units ---- */

static bool is_difference(const struct node *node)
{
    return node->type == NODE_ARITHMETIC && node->operation == '-';
}

static enum sql_unit unit_of(const struct node *node)
{
    if (node->definition != NULL) {
        return node->definition->site.unit;
    }
    if ((node->type == NODE_PART && node->operation == PART_TIMESTAMP) ||
        (node->type == NODE_FIELD &&
         step_is(token_last_step(node->token), "window_start window_end")) ||
        node_calls(node, "epoch_ms to_timestamp_ltz stringtotimestamp")) {
        return UNIT_EPOCH_MS;
    }
    if (is_difference(node) && (node->children[1]->kinds & KINDS_NUMBER) != 0 &&
        !node_is_constant(node->children[1])) {
        return node->children[0]->site.unit == UNIT_EPOCH_MS &&
                       node->children[1]->site.unit == UNIT_EPOCH_MS
                   ? UNIT_LENGTH
                   : UNIT_UNKNOWN;
    }
    for (int i = 0; i < node->count; i++) {
        if (node->children[i]->site.unit != UNIT_UNKNOWN) {
            return node->children[i]->site.unit;
        }
    }
    return UNIT_UNKNOWN;
}

/* Two dates differ by a number of days, unless an interval is expected of them. */
static void ask_for_intervals(struct node *node)
{
    bool asks = node_has_trait(node, FUNCTION_TAKES_INTERVAL);
    for (int i = 0; node->type >= NODE_COMPARE && node->type <= NODE_IN && i < node->count; i++) {
        asks |= node->children[i]->kinds == KINDS_INTERVAL;
    }
    for (int i = 0; asks && i < node->count; i++) {
        node->children[i]->site.gives_interval = is_difference(node->children[i]);
    }
}

void meanings_infer(struct node *node)
{
    /* A number of the data has no declared type, so 41 may stand for 41.00. */
    node->keeps_fraction |=
        node->kinds == KINDS_REAL || (node->kinds & (KINDS_TEXT | KINDS_JSON)) != 0;
    node->keeps_fraction &= (node->kinds & ~(unsigned)(KINDS_INTEGER | KINDS_BOOLEAN)) != 0;
    node->places = places_of(node);
    node->site.unit = unit_of(node);
    ask_for_intervals(node);
}
