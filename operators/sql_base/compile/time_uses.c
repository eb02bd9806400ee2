/* SPDX-License-Identifier: Apache-2.0 */
#include "time_uses.h"

#include "record/extensions/notes.h"
#include "record/sql_lexer.h"
#include "record/time/zone.h"
#include "sql_base/functions/table.h"
#include "sql_base/functions/zones.h"
#include "sql_base/values/times.h"

#include <string.h>
#include <strings.h>

/* No zone moves the bounds of these units. */
#define FINE_UNITS                                                                                 \
    "epoch second seconds s sec millisecond milliseconds ms microsecond microseconds us"

const char *time_uses_constant(struct tree *tree, const struct node *node)
{
    if (node->type == NODE_CONSTANT && node->value.kind == KIND_TEXT) {
        return tree_format(tree, "%.*s", (int)node->value.text.size,
                           (const char *)node->value.text.data);
    }
    return node->type == NODE_LITERAL && node->token.kind == TOKEN_STRING
               ? tree_name(tree, token_first_step(node->token))
               : "";
}

enum day_use time_uses_days(struct tree *tree, const struct node *interval)
{
    struct sql_interval read;
    if (node_calls(interval, "#interval - +") || interval->type == NODE_CAST) {
        return time_uses_days(tree, interval->children[interval->count - 1]);
    }
    if (interval->type == NODE_ARITHMETIC && strchr("+-", interval->operation) == NULL) {
        return time_uses_days(tree,
                              interval->children[node_calls(interval->children[1], "#interval")]);
    }
    const char *text = time_uses_constant(tree, interval);
    const leat_bytes bytes = {text, strlen(text)};
    return !sql_interval_of_unit(bytes, &read) && !sql_interval_read(bytes, &read) ? DAYS_POSSIBLY
           : read.months != 0 || read.days != 0                                    ? DAYS_ALWAYS
                                                                                   : DAYS_NEVER;
}

static enum time_use use_of_unit(struct tree *tree, const struct node *call)
{
    const char *unit = time_uses_constant(tree, call->children[0]);
    if (node_calls(call, "date_part datepart")) {
        return leat_sql_is_among(unit, FINE_UNITS) ? USES_INSTANT : USES_CALENDAR;
    }
    if (node_calls(call, "date_trunc datetrunc #ceil_time date_diff datediff")) {
        return leat_sql_is_among(unit, FINE_UNITS " minute minutes m min") ||
                       (call->count == 3 && node_calls(call, "date_trunc"))
                   ? USES_INSTANT
                   : USES_CALENDAR;
    }
    return time_uses_days(tree, call->children[call->count == 2]) == DAYS_NEVER ? USES_INSTANT
                                                                                : USES_CALENDAR;
}

enum time_use time_uses_call(struct tree *tree, const struct node *call)
{
    if (node_calls(call,
                   "date_part datepart date_trunc datetrunc #ceil_time date_diff datediff "
                   "timestampadd dateadd timestampsub datesub timestampdiff date_add date_sub")) {
        return use_of_unit(tree, call);
    }
    if (node_calls(call, "date_format format_timestamp format_date timestamptostring")) {
        return call->count == 3 ? USES_INSTANT : USES_CALENDAR;
    }
    if (node_calls(call, "strptime try_strptime parse_timestamp stringtotimestamp to_timestamp "
                         "unix_timestamp make_timestamp")) {
        const char *pattern = call->count == 2 ? time_uses_constant(tree, call->children[1]) : "";
        return call->count == 3 || strcasestr(pattern, "%z") != NULL || strchr(pattern, 'X') != NULL
                   ? USES_INSTANT
                   : USES_LOCAL_TEXT;
    }
    if (node_calls(call,
                   "year quarter month week weekofyear day dayofmonth dayofyear isodow isoyear "
                   "hour minute time_bucket date_bin last_day age to_char dayname monthname "
                   "from_unixtime date time datetime strftime") ||
        (node_calls(call, "to_date") && call->count == 1) ||
        (node_calls(call, "unixepoch julianday") && call->count > 1)) {
        return USES_CALENDAR;
    }
    return node_calls(call, "timezone convert_tz") ? USES_CONVERSION
           : node_calls(call, "second epoch epoch_ms epoch_us to_timestamp_ltz unixepoch julianday")
               ? USES_INSTANT
               : USES_NO_TIME;
}

bool time_uses_argument(const struct node *call, const struct sql_function *function, int index)
{
    if (node_calls(call, "timezone strftime") && index == 0) {
        return node_calls(call, "strftime") && !node_is_constant(call->children[0]);
    }
    return strchr("dx", sql_function_argument(function, index)) != NULL ||
           (node_calls(call, "from_unixtime") && index == 0);
}

bool time_uses_now(struct tree *tree, const struct node *call)
{
    int time = node_calls(call, "strftime");
    return node_calls(call, "date time datetime strftime") &&
           (call->count <= time ||
            strcasecmp(time_uses_constant(tree, call->children[time]), "now") == 0);
}

/* ---- The SQL of a node ---- */

/* A field may be an instant. What a conversion gives has the zone that the user has chosen. */
static bool may_be_instant(struct tree *tree, const struct node *node)
{
    if (node->definition != NULL) {
        return may_be_instant(tree, node->definition);
    }
    if (node->kinds == KINDS_DATE || node->kinds == KINDS_INTERVAL ||
        node_calls(node, "timezone convert_tz")) {
        return false;
    }
    bool found = node->count == 0 && !node_is_constant(node);
    for (int i = 0; !found && i < node->count; i++) {
        found = may_be_instant(tree, node->children[i]);
    }
    return found;
}

static bool is_clock_time(struct tree *tree, const struct node *node)
{
    const char *text = time_uses_constant(tree, node->type == NODE_CAST ? node->children[0] : node);
    struct sql_value time;
    return sql_time_read((leat_bytes){text, strlen(text)}, &time) &&
           (time.kind == KIND_TIMESTAMP ||
            (node->type == NODE_CAST && time.kind == KIND_DATE && node->cast->target != CAST_DATE));
}

static bool reads_calendar(struct tree *tree, const struct node *node)
{
    bool has_instant = false, has_local = false, has_days = false;
    for (int i = 0; i < node->count; i++) {
        const struct node *child = node->children[i];
        bool is_time = node->type != NODE_CALL || node->site.function == NULL ||
                       time_uses_argument(node, node->site.function, i);
        has_instant |= is_time && may_be_instant(tree, child);
        has_local |= is_time && is_clock_time(tree, child);
        has_days |= child->kinds == KINDS_INTERVAL && time_uses_days(tree, child) != DAYS_NEVER;
    }
    if (node->type == NODE_CAST) {
        return has_instant && (node->cast->target == CAST_DATE || node->cast->target == CAST_CLOCK);
    }
    if (node->type != NODE_CALL) {
        return has_instant && ((node->type == NODE_ARITHMETIC && has_days &&
                                strchr("+-", node->operation) != NULL) ||
                               (node->type <= NODE_MATCH && has_local));
    }
    enum time_use use = node->site.function == sql_function_find(node->name, node->count)
                            ? time_uses_call(tree, node)
                            : USES_NO_TIME;
    if (use == USES_CALENDAR) {
        const char *pattern =
            node_calls(node, "to_char") ? time_uses_constant(tree, node->children[1]) : "";
        return time_uses_now(tree, node) || (has_instant && strpbrk(pattern, "09") == NULL);
    }
    return use == USES_LOCAL_TEXT ? node->count > 1 && !node->site.takes_local
                                  : use == USES_INSTANT && has_instant && has_local;
}

static void check_conversion(struct tree *tree, struct leat_time_zone zone, const struct node *call)
{
    bool is_at = node_calls(call, "timezone");
    const struct node *time = call->children[is_at];
    const char *from = time_uses_constant(tree, call->children[!is_at]);
    if (zone.name != NULL && !is_at && from[0] != 0 && strcmp(from, "UTC") != 0 &&
        strcmp(from, zone.name) != 0 && may_be_instant(tree, time)) {
        tree_refuse(tree, call->text.data, THIRD_ZONE_PROBLEM,
                    THIRD_ZONE_FIX
                    ", and read a local text with parse_timestamp(x, pattern, zone)");
    }
}

/* Returns whether the call takes the record's timestamp, or a bound, for a local time. */
static bool converts_twice(struct tree *tree, const struct node *call)
{
    bool is_at = node_calls(call, "timezone");
    const struct node *time = call->children[is_at];
    return strcmp(time_uses_constant(tree, call->children[!is_at]), "UTC") != 0 &&
           time->site.unit == UNIT_EPOCH_MS && may_be_instant(tree, time) &&
           (!is_at || (time->kinds & KINDS_TIMESTAMP) != 0);
}

static void apply_marker(struct tree *tree, const struct database *database, struct node *node)
{
    const char *name = time_uses_constant(tree, node->children[1]);
    struct sql_context context = database->context;
    node->children[0]->site.zone =
        sql_zone_get(&(struct sql_call){&context, &node->site}, (leat_bytes){name, strlen(name)});
    if (node->children[0]->site.zone == NULL) {
        tree_refuse(tree, node->text.data, context.error, NULL);
    }
    node->kinds = node->children[0]->kinds;
}

void time_uses_apply(struct tree *tree, const struct database *database, struct node *node)
{
    const struct leat_time_zone zone = database->context.zone;
    if (node_calls(node, "leat_in_zone") && node->count == 2) {
        apply_marker(tree, database, node);
    }
    if ((zone.name == NULL && zone.mentioned == NULL) || node->type >= NODE_QUERY ||
        node->type < NODE_CALL || (node->type == NODE_CALL && node->site.function == NULL)) {
        return;
    }
    bool converts = node_calls(node, "timezone convert_tz") && node->count > 1;
    node->site.zone = zone.rules;
    node->site.constants = zone.has_foreign_source ? &tree->arena : NULL;
    node->site.takes_local =
        zone.name == NULL && (converts || node_calls(node->parent, "timezone convert_tz"));
    if (converts) {
        check_conversion(tree, zone, node);
    }
    bool reads = reads_calendar(tree, node);
    if (zone.name == NULL && (reads || (converts && converts_twice(tree, node)))) {
        tree_refuse(tree, node->text.data,
                    tree_format(tree,
                                "%s depends on a time zone, and the file names the zone %s but has "
                                "no time_zone",
                                sql_quote(node->text).text, zone.mentioned),
                    tree_format(tree,
                                leat_words_either(database->row.ctx,
                                                  "give the file \"time_zone\": \"%s\", or "
                                                  "\"time_zone\": \"UTC\" if UTC is meant",
                                                  "write SET time_zone = '%s', or SET time_zone = "
                                                  "'UTC' if UTC is meant"),
                                zone.mentioned));
    }
    /* With any time_zone, a computed time has a Z, which a stored key lacks without it. */
    bool changes_key = strcmp(tree->label, "by") == 0 && node->type <= NODE_CAST &&
                       (node->kinds & KINDS_TIMESTAMP) != 0 && node->kinds != KINDS_ANY;
    if (zone.name != NULL && (changes_key || (reads && !leat_zone_is_utc(zone.rules))) &&
        !leat_sql_is_among(tree->label, "where having select")) {
        leat_declare_flags(database->row.ctx, NODE_READS_CALENDAR);
    }
}
