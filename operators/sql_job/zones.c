/* SPDX-License-Identifier: Apache-2.0 */
#include "zones.h"

#include "declared_columns.h"
#include "declared_rows.h"
#include "messages.h"

#include <string.h>
#include <strings.h>

/* An expression whose result depends on the zone of its times. */
struct zone_use {
    const struct node *node;
    struct zoned times;
    /* The expression also has a time in UTC. If not, it reads a date or a time of day. */
    bool meets_utc;
};

struct zones {
    LIST(struct zone_use) uses;
    bool meets_utc;
    bool needs_local; /* A key or the user's own conversion takes the other times as local. */
};

struct zoned zones_unite(struct zoned one, struct zoned other)
{
    return (struct zoned){one.zone != NULL ? one.zone : other.zone, one.has_utc || other.has_utc,
                          one.has_other || other.has_other, one.is_converted || other.is_converted};
}

/* ---- Sources ---- */

static bool has_timestamp(const struct type *type)
{
    bool found =
        type->kind == TYPE_TIMESTAMP || (type->element != NULL && has_timestamp(type->element));
    for (int i = 0; i < type->fields.count; i++) {
        found |= has_timestamp(type->fields.items[i].type);
    }
    return found;
}

/* Release 0.5.0 took a zone only with a time column that is a field of the value. */
static bool may_stay_local(const struct job *job, const struct definition *source)
{
    const struct column *time = declared_columns_find_time(&source->relation);
    return entry_find(declared_rows_node(job, source), "timestamp") != NULL &&
           (time == NULL || time->derivation == NULL);
}

void zones_declare(struct job *job, const struct definition *source)
{
    const struct entry *node = declared_rows_node(job, source), *zone = declared_rows_zone(node);
    for (int i = 0; zone != NULL && i < source->relation.columns.count; i++) {
        const struct column *column = &source->relation.columns.items[i];
        bool is_other = !column->meaning.is_time && may_stay_local(job, source);
        if (has_timestamp(column->type) && !column_is_timestamp(column) &&
            column->derivation == NULL) {
            column->lineage->zoned = (struct zoned){zone->text, !is_other, is_other};
        }
    }
    if (zone != NULL && job->zones == NULL) {
        job->zones = tree_allocate(job->tree, sizeof *job->zones);
    }
}

/* ---- Expressions ---- */

static bool is_cast_to(const struct node *node, enum type_kind kind)
{
    return node->type == NODE_CAST && type_of_cast(node->cast)->kind == kind;
}

static bool reads_calendar(const struct node *node)
{
    return is_cast_to(node, TYPE_DATE) || is_cast_to(node, TYPE_CLOCK) ||
           (node_calls(node, "date_trunc datetrunc") && node->count == 2) ||
           node_calls(node, "date_part datepart year quarter month week weekofyear day dayofmonth "
                            "dayofyear isodow isoyear hour last_day to_date date time strftime "
                            "dayofweek date_format to_char dayname monthname #ceil_time");
}

static bool reads_row(const struct node *node)
{
    return node->type == NODE_NAME || node_calls(node, "now");
}

static bool is_in_utc(const struct type *type, struct zoned value)
{
    return (type->kind == TYPE_TIMESTAMP || type->kind == TYPE_INSTANT) && !value.is_converted &&
           (value.has_utc || !value.has_other);
}

static void add_use(struct job *job, struct zone_use use)
{
    *list_add(job->tree, job->zones->uses) = use;
    job->zones->meets_utc |= use.meets_utc || use.times.has_utc;
}

/* The first literal of such a call is the zone that the user takes the time to have. */
static void follow_conversion(struct job *job, const struct node *call, struct zoned times)
{
    const leat_bytes from = call->children[call->children[0]->type != NODE_LITERAL]->text;
    if (from.size == strlen("'UTC'") && strncasecmp(from.data, "'UTC'", from.size) == 0) {
        add_use(job, (struct zone_use){call, times, true});
    } else {
        zones_note_key(job, times);
    }
}

static struct zoned follow_operands(const struct scope *scope, const struct node *node)
{
    const struct nodes operands = print_operands(scope->job->tree, node);
    struct zoned all = {0}, times = {0};
    bool has_utc =
        is_cast_to(node, TYPE_INSTANT) || node_calls(node, "epoch epoch_ms epoch_us unixepoch");
    bool has_literal = false;
    for (int i = 0; i < operands.count; i++) {
        const struct node *operand = operands.items[i];
        const struct zoned own = zones_follow(scope, operand);
        const struct type *type = infer_type(scope, operand);
        bool is_literal = !node_contains(operand, reads_row) && type->kind != TYPE_INSTANT;
        all = zones_unite(all, own);
        times = type->kind == TYPE_TIMESTAMP ? zones_unite(times, own) : times;
        has_utc |= !is_literal && is_in_utc(type, own);
        has_literal |= (is_literal && type->kind != TYPE_NULL) || type->kind == TYPE_DATE;
    }
    if (times.zone != NULL && node_calls(node, "convert_tz timezone") && node->count > 1) {
        if (times.has_other) {
            follow_conversion(scope->job, node, times);
        }
        return (struct zoned){.is_converted = true};
    }
    if (times.has_other && times.is_converted) {
        zones_note_key(scope->job, times);
    }
    bool compares = node->type >= NODE_COMPARE && node->type <= NODE_MATCH;
    bool meets_utc = times.has_other && has_utc;
    if (meets_utc || (times.zone != NULL && (reads_calendar(node) || (compares && has_literal)))) {
        add_use(scope->job, (struct zone_use){node, times, meets_utc});
    }
    return all;
}

struct zoned zones_follow(const struct scope *scope, const struct node *node)
{
    if (scope->job->zones == NULL) {
        return (struct zoned){0};
    }
    const struct column *column = scope_column(scope, node);
    if (column == NULL && (node->type != NODE_NAME || names_is_boolean(node))) {
        return follow_operands(scope, node);
    }
    if (column == NULL) {
        const struct reference field = names_require(scope->job, scope->columns, node);
        column = has_timestamp(field.type) ? field.column : NULL;
    }
    return column == NULL || column->lineage == NULL ? (struct zoned){0} : column->lineage->zoned;
}

/* A key that is computed from times of both kinds was wrong, so it may change. */
void zones_note_key(struct job *job, struct zoned value)
{
    if (value.has_other) {
        job->zones->needs_local |= !value.has_utc;
        job->zones->meets_utc |= value.has_utc;
    }
}

/* ---- The choice ---- */

static bool shows_utc(const struct definition *view)
{
    bool has_other = false, has_utc = false;
    for (int i = 0; i < view->relation.columns.count; i++) {
        const struct column *column = &view->relation.columns.items[i];
        const struct zoned value = column->lineage->zoned;
        if (has_timestamp(column->type) && value.has_utc) {
            return true;
        }
        has_other |= has_timestamp(column->type) && value.has_other;
        has_utc |= is_in_utc(column->type, value);
    }
    return has_other && has_utc;
}

static void warn_of_use(struct job *job, const struct zone_use *use, bool keeps_local)
{
    const struct node *node = use->node;
    if (use->meets_utc && keeps_local) {
        job_warn(job, node->text.data,
                 "in %s, a local time of timestamp_zone is taken for one in UTC; write "
                 "convert_tz(x, '%s', 'UTC') for each TIMESTAMP but the time column",
                 sql_quote(node->text).text, use->times.zone);
    } else if (!use->meets_utc && (use->times.has_utc || !keeps_local)) {
        job_warn(job, node->text.data,
                 "in %s, the time is in UTC, since timestamp_zone only says how to read it; write "
                 "convert_tz(x, 'UTC', '%s') for the local time",
                 sql_quote(node->text).text, use->times.zone);
    }
}

/* Returns whether the job reads another TIMESTAMP of the source. */
static bool settle_source(struct job *job, const struct definition *source, bool keeps_local)
{
    const char *zone = NULL, *other = NULL, *at = source->statement->name_at;
    for (int i = 0; i < source->relation.columns.count; i++) {
        const struct column *column = &source->relation.columns.items[i];
        const struct zoned value = column->lineage->zoned;
        zone = value.zone != NULL ? value.zone : zone;
        other = value.has_other && column->lineage->is_read ? column->name : other;
        if (value.zone != NULL && column->meaning.key_part != 0 &&
            (value.has_utc || !keeps_local)) {
            job_warn(
                job, at,
                "timestamp_zone does not apply to the PRIMARY KEY, so there %s stays a local "
                "time, while other times are in UTC; compare it with convert_tz(x, 'UTC', '%s')",
                column->name, zone);
        }
    }
    if (zone != NULL && keeps_local && may_stay_local(job, source)) {
        declared_rows_keep_local(job, source);
    }
    if (other != NULL && keeps_local) {
        (job->zones->meets_utc ? job_warn : job_note)(
            job, at,
            "with timestamp_zone, queries get the time column of %s in UTC, but each other "
            "TIMESTAMP, such as %s, in local time; SET dialect = 'standard' gives all in UTC, and "
            "needs empty state",
            source->statement->name, other);
    } else if (zone != NULL) {
        job_note(job, at,
                 "with timestamp_zone, queries get the times of %s in UTC; "
                 "convert_tz(x, 'UTC', '%s') gives the local time",
                 source->statement->name, zone);
    }
    return other != NULL;
}

struct other_times zones_choose(struct job *job)
{
    struct zones *zones = job->zones;
    if (zones == NULL) {
        return (struct other_times){0};
    }
    const struct definition *first = job->definitions.items, *end = first + job->definitions.count;
    for (const struct definition *view = first; view < end; view++) {
        zones->meets_utc |=
            view->statement->kind == STATEMENT_VIEW && view->output != NULL && shows_utc(view);
    }
    bool keeps_local = !job->is_standard && (zones->needs_local || !zones->meets_utc);
    bool is_read = false;
    for (const struct definition *source = first; source < end; source++) {
        is_read |=
            source->statement->kind == STATEMENT_SOURCE && settle_source(job, source, keeps_local);
    }
    for (int i = 0; i < zones->uses.count; i++) {
        warn_of_use(job, &zones->uses.items[i], keeps_local);
    }
    return (struct other_times){is_read, keeps_local};
}
