/* SPDX-License-Identifier: Apache-2.0 */
#include "parameters.h"

#include "base/try.h"
#include "record/extensions/time_zone.h"
#include "record/extensions/wording.h"
#include "record/time/periods.h"

#include <string.h>

/* A hopping window adds up all its panes, while a cumulating one adds a pane to its total. */
enum { OVERLAP_LIMIT = 1000, CUMULATING_LIMIT = 10080, FILL_LIMIT = 10000 };

/* `advance` is a period only so that a message can say where months work. */
const leat_param aggregate_parameters[] = {
    {"function", LEAT_PARAM_ENUM, "count",
     "count|sum: without columns and window: the number of records, or the sum of values, as text"},
    {"columns", LEAT_PARAM_LIST, "",
     "what the result has: fields, and functions of fields or expressions: \"sum(price * qty) AS "
     "total\""},
    {"window", LEAT_PARAM_ENUM, "none",
     "none|tumbling|hopping|session|sliding|cumulating: over which records of a key the columns "
     "go"},
    {"size", LEAT_PARAM_PERIOD, "0ms",
     "length of a window; tumbling ones may be months or years: 3mo, 1y"},
    {"advance", LEAT_PARAM_PERIOD, "0ms",
     "how long after a hopping or cumulating window the next one ends"},
    {"offset", LEAT_PARAM_DURATION, "0ms",
     "moves the starts of the windows; 23h = midnight in UTC+1"},
    {"time_zone", LEAT_PARAM_STRING, "",
     "the windows follow the clocks of this zone, and not those of the file's time_zone"},
    {"gap", LEAT_PARAM_DURATION, "0ms", "how far the records of a session are apart at most"},
    {"grace", LEAT_PARAM_DURATION, "0ms", "how much later than its end a window closes"},
    {"fill", LEAT_PARAM_DURATION, "0ms",
     "for how long after a window with records the empty ones give a result"},
    {"emit", LEAT_PARAM_ENUM, "close",
     "close|update|change|commit: one result when a window closes, or for each record; without a "
     "window also for each change of a row, or for each changed key at the commit"},
    {"ttl", LEAT_PARAM_DURATION, "0ms",
     "without a window: how long a key is kept after its last record, in event time; 0ms = for "
     "ever"},
    {"places", LEAT_PARAM_INT, "9", "digits after the point to which numbers are rounded, 0 to 18"},
    {"exact", LEAT_PARAM_LIST, "",
     "the names of columns whose numbers are not rounded, unless places is given"},
    {"time", LEAT_PARAM_STRING, "",
     "the field of the timestamp, whose microseconds then count for first, last and ranks"},
    {"list_limit", LEAT_PARAM_INT, "1000",
     "how many items a list or set keeps at most; unless it is given, a further item fails"},
    {"extend", LEAT_PARAM_BOOL, "false",
     "with table: columns may be appended, and lack each stored row until that changes"},
    {"lasting_key", LEAT_PARAM_STRING, "",
     "the group of this key has a result even if it has no rows"},
    {"only_keys", LEAT_PARAM_BOOL, "false",
     "with emit change: no reader needs the columns, so only a new or ended group gives a result"},
    {"window_key", LEAT_PARAM_BOOL, "false",
     "the key of a result is KEY@START, with the start of its window in ms"},
    {"table", LEAT_PARAM_BOOL, "false",
     "the input is a table: a record replaces the row of its key, and a tombstone deletes it"},
    {"having", LEAT_PARAM_STRING, "",
     "an expression that a result must pass; written beside `use`"},
    {"by", LEAT_PARAM_LIST, "", "what records or rows are grouped by; written beside `use`"},
    {0},
};

enum window_kind parameters_window(leat_context *ctx)
{
    static const char *const kinds[] = {"none",    "tumbling", "hopping",
                                        "session", "sliding",  "cumulating"};
    enum window_kind kind = WINDOW_NONE;
    while (kind != WINDOW_CUMULATING &&
           strcmp(leat_param_string(ctx, "window"), kinds[kind]) != 0) {
        kind++;
    }
    return kind;
}

bool parameters_update(leat_context *ctx)
{
    return parameters_window(ctx) == WINDOW_NONE ||
           strcmp(leat_param_string(ctx, "emit"), "update") == 0;
}

bool parameters_emit_at_commit(leat_context *ctx)
{
    return strcmp(leat_param_string(ctx, "emit"), "commit") == 0;
}

bool parameters_emit_changes(leat_context *ctx)
{
    return strcmp(leat_param_string(ctx, "emit"), "change") == 0;
}

bool parameters_have_advance(enum window_kind kind)
{
    return kind == WINDOW_HOPPING || kind == WINDOW_CUMULATING;
}

const char *parameters_zone(leat_context *ctx)
{
    const char *name = leat_param_string(ctx, "time_zone");
    enum window_kind kind = parameters_window(ctx);
    if (name[0] == 0) {
        name = kind == WINDOW_TUMBLING || parameters_have_advance(kind) ? leat_time_zone(ctx).name
                                                                        : NULL;
    }
    return name == NULL || strcmp(name, "UTC") == 0 ? NULL : name;
}

/* ---- Checks ---- */

enum {
    OVERLAPPING = 1 << WINDOW_HOPPING | 1 << WINDOW_CUMULATING,
    FILLED = 1 << WINDOW_TUMBLING | 1 << WINDOW_HOPPING,
    PANES = 1 << WINDOW_TUMBLING | OVERLAPPING,
    SESSION = 1 << WINDOW_SESSION,
    SLIDING = 1 << WINDOW_SLIDING
};

static const struct duration {
    const char *name;
    unsigned needed, allowed; /* Sets of the kinds of window. */
} durations[] = {
    {"size", PANES | SLIDING, PANES | SLIDING},
    {"advance", OVERLAPPING, OVERLAPPING},
    {"offset", 0, PANES},
    {"gap", SESSION, SESSION},
    {"grace", 0, PANES | SESSION | SLIDING},
    {"fill", 0, FILLED},
    {0},
};

static leat_status check_durations(leat_context *ctx, enum window_kind kind)
{
    const char *window = leat_param_string(ctx, "window");
    for (const struct duration *duration = durations; duration->name != NULL; duration++) {
        /* A number of months is given as a negative value. */
        int64_t ms = leat_param_int(ctx, duration->name);
        if (ms == 0 && (duration->needed & 1U << kind) != 0) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "window \"%s\" needs `%s`, more than 0ms", window,
                             duration->name);
        }
        if (ms != 0 && (duration->allowed & 1U << kind) == 0) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "`%s` has no effect with window \"%s\"; remove it, or choose another "
                             "window",
                             duration->name, window);
        }
        if (ms > TIME_LIMIT_MS || ms < -TIME_LIMIT_MS / PERIODS_DAY_MS / 31) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "`%s` is too long", duration->name);
        }
    }
    return LEAT_OK;
}

/* Each of the next two functions returns NULL, or the error. */

static const char *mistake_of_mode(leat_context *ctx, enum window_kind kind)
{
    if (kind != WINDOW_NONE && leat_param_bool(ctx, "table")) {
        return leat_words_either(
            ctx,
            "a window does not work with \"table\": true, since a row counts for as long as it "
            "exists; remove one of them",
            "a window does not work on a table; remove params.window, or table = true");
    }
    if (leat_param_string(ctx, "lasting_key")[0] != 0 && !leat_param_bool(ctx, "table") &&
        (kind != WINDOW_NONE || leat_param_int(ctx, "ttl") > 0 ||
         leat_param_count(ctx, "columns") == 0)) {
        return "`lasting_key` needs \"table\": true, or `columns` without a window and a `ttl`; "
               "remove it, or state one of these";
    }
    if (leat_param_int(ctx, "ttl") > 0 && kind != WINDOW_NONE) {
        return "`ttl` does not work with a window, whose state ends when it closes; remove one of "
               "them";
    }
    if (leat_param_int(ctx, "ttl") > 0 && leat_param_bool(ctx, "table")) {
        return leat_words_either(
            ctx,
            "`ttl` does not work with \"table\": true, since a row counts for as long as it "
            "exists; remove `ttl`, and delete rows with tombstones",
            "params.ttl does not work on a table; remove it, and delete rows with tombstones");
    }
    if ((kind != WINDOW_NONE || leat_param_count(ctx, "columns") > 0) &&
        strcmp(leat_param_string(ctx, "function"), "sum") == 0) {
        return "function \"sum\" works without columns and window only; write the column "
               "\"sum(FIELD) AS NAME\"";
    }
    if (kind == WINDOW_SLIDING && leat_param_given(ctx, "emit")) {
        return "`emit` has no effect with window \"sliding\", which gives one result for each "
               "record; remove it";
    }
    if (kind != WINDOW_NONE && parameters_emit_at_commit(ctx)) {
        return "emit \"commit\" does not work with a window; remove `emit` to get one result when "
               "a window closes";
    }
    if (kind != WINDOW_NONE && parameters_emit_changes(ctx)) {
        return "emit \"change\" does not work with a window; write \"update\" for a result after "
               "each record, or remove `emit` to get one result when a window closes";
    }
    if (kind == WINDOW_SLIDING && leat_param_bool(ctx, "window_key")) {
        return "`window_key` does not work with window \"sliding\", whose results have no window "
               "bounds; remove it";
    }
    if (kind == WINDOW_CUMULATING && parameters_update(ctx)) {
        return "emit \"update\" does not work with window \"cumulating\"; for the total so far "
               "after each record, write window \"tumbling\" and remove `advance`";
    }
    if (leat_param_int(ctx, "fill") != 0 &&
        ((FILLED & 1U << kind) == 0 || parameters_update(ctx))) {
        return "`fill` needs window \"tumbling\" or \"hopping\" with emit \"close\"; remove it, or "
               "choose such a window";
    }
    return NULL;
}

static const char *mistake_of_calendar(leat_context *ctx, enum window_kind kind)
{
    int64_t size = leat_param_int(ctx, "size");
    if ((size < 0 && kind != WINDOW_TUMBLING) || leat_param_int(ctx, "advance") < 0) {
        return "a length in months or years needs window \"tumbling\"; for other windows write "
               "`size` and `advance` in days, such as \"30d\"";
    }
    if (size < 0 && leat_param_int(ctx, "fill") > 0) {
        return "`fill` does not work with months or years, which differ in length; remove it, or "
               "write `size` and `fill` in days";
    }
    if (parameters_zone(ctx) != NULL && kind != WINDOW_TUMBLING && !parameters_have_advance(kind)) {
        return "`time_zone` has an effect only with window \"tumbling\", \"hopping\" or "
               "\"cumulating\"; remove it";
    }
    return NULL;
}

static leat_status check_multiple(leat_context *ctx, const char *name, const char *step, int limit)
{
    int64_t ms = leat_param_int(ctx, name), step_ms = leat_param_int(ctx, step);
    if (ms != 0 && (ms % step_ms != 0 || ms / step_ms > limit)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`%s` must be a multiple of `%s`, at most %d times it", name, step, limit);
    }
    return LEAT_OK;
}

leat_status parameters_check_window(leat_context *ctx)
{
    enum window_kind kind = parameters_window(ctx);
    const char *mistake = mistake_of_mode(ctx, kind);
    TRY(mistake == NULL ? check_durations(ctx, kind) : LEAT_OK);
    mistake = mistake == NULL ? mistake_of_calendar(ctx, kind) : mistake;
    if (mistake != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s", mistake);
    }
    const char *step = parameters_have_advance(kind) ? "advance" : "size";
    TRY(check_multiple(ctx, "size", step,
                       kind == WINDOW_CUMULATING ? CUMULATING_LIMIT : OVERLAP_LIMIT));
    return check_multiple(ctx, "fill", step, FILL_LIMIT);
}
