/* SPDX-License-Identifier: Apache-2.0 */
#include "calendar.h"

#include "sql_base/compile/time_uses.h"
#include "sql_base/functions/table.h"
#include "sql_base/functions/user.h"
#include "sql_base/values/times.h"
#include "zones.h"

#include <string.h>

/* A POSSIBLE use gets the job's zone, but is not refused for the lack of one. */
enum use { NO_USE, POSSIBLE, CERTAIN };

static bool is_local(const struct type *type)
{
    return type->kind == TYPE_DATE || type->is_local;
}

/* Returns the kind of time that a string is, or KIND_NULL. */
static enum value_kind kind_of_literal(struct tree *tree, const struct node *node)
{
    const char *text = time_uses_constant(tree, node);
    struct sql_value time = {KIND_NULL};
    (void)sql_time_read((leat_bytes){text, strlen(text)}, &time);
    return time.kind;
}

/* Returns whether it is a string of a time without an offset, or a TEXT that may be one. */
static bool is_local_text(const struct scope *scope, const struct node *node)
{
    enum value_kind literal = kind_of_literal(scope->job->tree, node);
    return node_is_constant(node) ? literal == KIND_DATE || literal == KIND_TIMESTAMP
                                  : infer_type(scope, node)->kind == TYPE_TEXT;
}

static bool is_shipped_call(const struct scope *scope, const struct node *node)
{
    return node != NULL && node->type == NODE_CALL &&
           sql_user_find(scope->job->functions, node->name, -1) == NULL &&
           sql_function_find(node->name, node->count) != NULL;
}

static bool is_conversion(const struct scope *scope, const struct node *node)
{
    return node_calls(node, "timezone convert_tz") && is_shipped_call(scope, node);
}

/* These have no type unless their argument is a TEXT, but of a time they make a text too. */
static bool edits_text(const struct node *node)
{
    return node_calls(node, "substr substring replace");
}

/* Without `time_zone`, some functions on times have no type, since that would change stored SQL. */
static bool gives_instant(const struct scope *scope, const struct node *node)
{
    const struct type *type = infer_type(scope, node);
    if (type->kind != TYPE_UNKNOWN || scope_column(scope, node) != NULL ||
        is_conversion(scope, node) || edits_text(node)) {
        return type_is_instant(type);
    }
    const struct nodes operands = print_operands(scope->job->tree, node);
    bool found = node_calls(node, "to_timestamp") ||
                 (node_calls(node, "array_max array_min list_max list_min item_at") &&
                  node->count > 0 && zones_has_instant(infer_type(scope, node->children[0])));
    for (int i = 0; !found && i < operands.count; i++) {
        found = gives_instant(scope, operands.items[i]);
    }
    return found;
}

/* ---- Operations that are computed in the zone ---- */

bool calendar_may_count_days(struct tree *tree, const struct node *interval)
{
    return time_uses_days(tree, interval) != DAYS_NEVER;
}

/* Without `time_zone`, a time that is made of a local one is local too. */
static enum use use_of_making(const struct scope *scope, const struct node *node)
{
    return scope->job->zone == NULL && is_conversion(scope, node->parent) ? NO_USE : CERTAIN;
}

static enum use use_of_cast(const struct scope *scope, const struct node *node)
{
    const struct node *operand = node->children[0];
    const struct type *from = infer_type(scope, operand), *to = type_of_cast(node->cast);
    enum value_kind literal = kind_of_literal(scope->job->tree, operand);
    if (to->kind == TYPE_TEXT) {
        return gives_instant(scope, operand) ? CERTAIN : NO_USE;
    }
    if (to->kind == TYPE_DATE || to->kind == TYPE_CLOCK) {
        return gives_instant(scope, operand) || type_is_number(from) || literal == KIND_INSTANT
                   ? CERTAIN
               : type_is_untyped(from) && operand->type != NODE_LITERAL ? POSSIBLE
                                                                        : NO_USE;
    }
    if (!type_is_instant(to) || literal == KIND_INSTANT) {
        return NO_USE;
    }
    if (is_local(from)) {
        return to->kind == TYPE_INSTANT ? CERTAIN : from->is_local ? NO_USE : POSSIBLE;
    }
    return from->kind == TYPE_TEXT ? use_of_making(scope, node)
           : type_is_untyped(from) ? POSSIBLE
                                   : NO_USE;
}

static enum use use_of_sum(const struct scope *scope, const struct node *time,
                           const struct node *interval)
{
    const struct type *type = infer_type(scope, time);
    if (type->kind == TYPE_DATE || type->kind == TYPE_TEXT) {
        return POSSIBLE;
    }
    enum day_use days = time_uses_days(scope->job->tree, interval);
    if (days == DAYS_NEVER || type->is_local || type->kind == TYPE_INTERVAL ||
        type->kind == TYPE_CLOCK) {
        return NO_USE;
    }
    return days == DAYS_ALWAYS && (type_is_number(type) || gives_instant(scope, time)) ? CERTAIN
                                                                                       : POSSIBLE;
}

static enum use use_of_arithmetic(const struct scope *scope, const struct node *node)
{
    for (int i = 1; i >= 0 && (node->operation == '+' || node->operation == '-'); i--) {
        const struct node *own = node->children[i];
        if (infer_type(scope, own)->kind == TYPE_INTERVAL ||
            (own->type == NODE_LITERAL && own->token.kind == TOKEN_STRING &&
             kind_of_literal(scope->job->tree, own) == KIND_NULL)) {
            return use_of_sum(scope, node->children[!i], own);
        }
    }
    return NO_USE;
}

/* What a call has as those arguments that may be times. */
struct time_arguments {
    bool has_instant, has_local, has_number, has_text, has_local_text;
};

static struct time_arguments find_times(const struct scope *scope, const struct node *call,
                                        bool of_any_letter)
{
    const struct sql_function *function = sql_function_find(call->name, call->count);
    struct time_arguments times = {0};
    for (int i = 0; i < call->count; i++) {
        const struct node *argument = call->children[i];
        if (of_any_letter || time_uses_argument(call, function, i)) {
            const struct type *type = infer_type(scope, argument);
            times.has_instant |= gives_instant(scope, argument);
            times.has_local |= is_local(type);
            times.has_local_text |= is_local_text(scope, argument);
            times.has_number |= type_is_number(type);
            times.has_text |= type_is_untyped(type);
        }
    }
    return times;
}

static bool chooses(const struct node *node)
{
    return node_calls(node, "coalesce ifnull nvl nullif if iif greatest least min max canonical");
}

static enum use use_of_call(const struct scope *scope, const struct node *call)
{
    enum time_use use = time_uses_call(scope->job->tree, call);
    const struct time_arguments times = find_times(scope, call, use == USES_NO_TIME);
    switch (use) {
    case USES_NO_TIME: /* An instant becomes a text, or a part of JSON. */
        return !times.has_instant || chooses(call)                              ? NO_USE
               : infer_type(scope, call)->kind == TYPE_TEXT || edits_text(call) ? CERTAIN
                                                                                : POSSIBLE;
    case USES_LOCAL_TEXT:
        return call->count == 1 && (times.has_number || times.has_instant)
                   ? NO_USE
                   : use_of_making(scope, call);
    case USES_CALENDAR:
        if (times.has_instant || time_uses_now(scope->job->tree, call) ||
            (times.has_number && !times.has_local && !node_calls(call, "to_char"))) {
            return CERTAIN;
        }
        return times.has_text || times.has_number ||
                       (times.has_local && type_is_instant(infer_type(scope, call)))
                   ? POSSIBLE
                   : NO_USE;
    case USES_CONVERSION:
        return POSSIBLE;
    default:
        return (times.has_local || times.has_local_text) && times.has_instant ? CERTAIN
               : times.has_local || times.has_text                            ? POSSIBLE
                                                                              : NO_USE;
    }
}

static enum use use_of(const struct scope *scope, const struct node *node)
{
    return node->type == NODE_CAST         ? use_of_cast(scope, node)
           : node->type == NODE_ARITHMETIC ? use_of_arithmetic(scope, node)
           : is_shipped_call(scope, node)  ? use_of_call(scope, node)
                                           : NO_USE;
}

/* With UTC, few operations differ from those without a zone. The others keep their stored SQL. */
static bool gets_zone(const struct scope *scope, const struct node *node)
{
    if (scope->job->zone == NULL || use_of(scope, node) == NO_USE) {
        return false;
    }
    return scope->job->is_local || is_conversion(scope, node) ||
           (node->type == NODE_CAST && type_of_cast(node->cast)->kind == TYPE_TEXT) ||
           (node->type == NODE_CALL && time_uses_call(scope->job->tree, node) == USES_NO_TIME);
}

/* ---- Operands that meet an instant ---- */

/* Returns whether the operand is one of the values of a choice that gives an instant. */
static bool is_chosen_as_instant(const struct scope *scope, const struct node *operand)
{
    const struct node *node = operand->parent;
    bool has_conditions = node->type == NODE_CASE || node_calls(node, "if iif");
    for (int i = 0; has_conditions && i + 1 < node->count; i += 2) {
        if (node->children[i] == operand) {
            return false;
        }
    }
    return scope->job->is_local && node->type != NODE_ARITHMETIC &&
           type_is_instant(infer_type(scope, node));
}

static enum use use_of_operand(const struct scope *scope, const struct node *operand)
{
    const struct node *node = operand->parent;
    bool searches = node_calls(node, "array_contains array_position array_remove") &&
                    operand != node->children[0];
    bool compares = searches || (node->type >= NODE_COMPARE && node->type <= NODE_MATCH);
    if (!compares && node->type != NODE_CASE && node->type != NODE_CASE_OF && !chooses(node) &&
        (node->type != NODE_ARITHMETIC || node->operation != '-')) {
        return NO_USE;
    }
    const struct type *type = infer_type(scope, operand);
    bool may_be_time = compares ? type_is_untyped(type) && operand->type != NODE_LITERAL
                                : (type_is_untyped(type) || type_is_number(type)) &&
                                      is_chosen_as_instant(scope, operand);
    enum use use = is_local(type) || is_local_text(scope, operand) ? CERTAIN
                   : may_be_time                                   ? POSSIBLE
                                                                   : NO_USE;
    if (searches) {
        const struct type *item = infer_type(scope, node->children[0])->element;
        return item != NULL && type_is_instant(item) ? use : NO_USE;
    }
    for (int i = 0; use != NO_USE && i < node->count; i++) {
        if (node->children[i] != operand && gives_instant(scope, node->children[i])) {
            return use;
        }
    }
    return NO_USE;
}

/* The times within a ROW, an ARRAY or a MAP are texts in UTC, which only their type tells. */
static bool loses_type(const struct scope *scope, const struct node *node,
                       const struct node *operand)
{
    const struct type *type = scope->job->is_local ? infer_type(scope, operand) : NULL;
    if (type == NULL || type_is_instant(type) || !zones_has_instant(type)) {
        return false;
    }
    return (node->type == NODE_CALL || node->type == NODE_CAST || node->type == NODE_CASE ||
            node->type == NODE_CASE_OF) &&
           !zones_has_instant(infer_type(scope, node));
}

const char *calendar_print_operand(const struct scope *scope, const struct node *node,
                                   const struct node *operand)
{
    struct job *job = scope->job;
    if (loses_type(scope, node, operand)) {
        return zones_add_offsets(job, print_unchecked(scope, operand), infer_type(scope, operand));
    }
    bool meets_instant = job->is_local && use_of_operand(scope, operand) != NO_USE;
    if (!meets_instant && (job->zone == NULL || !gets_zone(scope, node) ||
                           !type_is_instant(infer_type(scope, operand)))) {
        return NULL;
    }
    const char *sql = tree_format(job->tree, "(%s)::timestamptz", print_unchecked(scope, operand));
    return meets_instant ? zones_apply(job, job->zone, sql) : sql;
}

static enum use use_of_operands(const struct scope *scope, const struct node *node)
{
    const struct nodes operands = print_operands(scope->job->tree, node);
    enum use most = NO_USE;
    for (int i = 0; i < operands.count; i++) {
        enum use use = use_of_operand(scope, operands.items[i]);
        most = use > most ? use : most;
    }
    return most;
}

bool calendar_rewrites(const struct scope *scope, const struct node *node)
{
    return gets_zone(scope, node) ||
           (scope->job->is_local && use_of_operands(scope, node) != NO_USE);
}

/* ---- Refusals ---- */

static bool is_written_in_utc(const struct lineage *lineage)
{
    bool all = lineage->inputs.count > 0;
    for (int i = 0; all && i < lineage->inputs.count; i++) {
        all = is_written_in_utc(lineage->inputs.items[i]);
    }
    return all || lineage->has_no_zone;
}

/* Returns whether the expression reads a time that a zone has moved. */
static bool reads_moved_time(const struct scope *scope, const struct node *node)
{
    const struct column *column = scope_column(scope, node);
    if (column == NULL && node->type == NODE_NAME && !names_is_boolean(node)) {
        column = names_require(scope->job, scope->columns, node).column;
    }
    if (column != NULL) {
        return (type_is_instant(column->type) || type_is_container(column->type)) &&
               (column->lineage == NULL ? column->zone != NULL
                                        : !is_written_in_utc(column->lineage));
    }
    bool found = false;
    for (int i = 0; !found && i < node->count; i++) {
        found = reads_moved_time(scope, node->children[i]);
    }
    return found;
}

/* Returns whether the call takes a time in UTC for a local time of another zone. */
static bool converts_twice(const struct scope *scope, const struct node *call)
{
    struct job *job = scope->job;
    bool is_at = node_calls(call, "timezone");
    const struct node *time = call->children[is_at];
    const struct type *type = infer_type(scope, time);
    const char *from = time_uses_constant(job->tree, call->children[!is_at]);
    if (from[0] != 0 && !zones_is_local(from)) {
        return false;
    }
    if (job->zone == NULL) {
        return type_is_instant(type) && (!is_at || type->kind == TYPE_TIMESTAMP) &&
               reads_moved_time(scope, time);
    }
    if (!is_at && !type->is_local && strcmp(from, job->zone) != 0) {
        refuse(job->tree, call->text.data,
               THIRD_ZONE_PROBLEM
               "; " THIRD_ZONE_FIX
               ", and state the zone of a column as TIMESTAMP WITH (zone = '...')");
    }
    return false;
}

bool calendar_check(const struct scope *scope, const struct node *node)
{
    struct job *job = scope->job;
    if (!job_has_zones(job)) {
        return false;
    }
    bool is_twice = is_conversion(scope, node) && converts_twice(scope, node);
    if (job->zone == NULL &&
        (is_twice || use_of(scope, node) == CERTAIN || use_of_operands(scope, node) == CERTAIN)) {
        refuse(job->tree, node->text.data,
               "%s, and the job names the zone %s but has no time_zone; write SET time_zone = "
               "'%s', or SET time_zone = 'UTC' if UTC is meant",
               is_twice ? "this time has been converted to UTC already"
                        : "this depends on a time zone",
               job->mentioned_zone, job->mentioned_zone);
    }
    return gets_zone(scope, node);
}
