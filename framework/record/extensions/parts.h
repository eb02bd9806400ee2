/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parts: what shipped operators ask of the plan (topology/plan.h) beyond the declarations of
 * leat/operator.h. It is an extension, and no part of the ABI: raise the number unless it only
 * grows at its end.
 *
 * The plan first calls init with the parameters of the file. If it then hands over `by` or
 * `having`, it calls init again, and the second declarations count. So an operator must declare
 * LEAT_PARTS_CLAUSES, LEAT_PARTS_RANKS and LEAT_PARTS_ROWS even if init fails.
 */
#ifndef LEAT_RECORD_PARTS_H
#define LEAT_RECORD_PARTS_H

#include "leat/operator.h"

#define LEAT_PARTS "leat.parts/3"
#define LEAT_KEY_HEADER "leat.key"
/* The last header of a row that goes to the part which keeps it has the result of `by`. It is null
 * if the row stays in its group. A NULL on a join gives the second header instead. */
#define LEAT_GROUP_HEADER "leat.group"
#define LEAT_NO_GROUP_HEADER "leat.no_group"

enum {
    /* The operator gets the texts of the node's `by` and `having` as parameters of these names, and
     * applies `having` itself. */
    LEAT_PARTS_CLAUSES = 1,
    /* The plugin part_rows keeps the rows of its input, and sends it the changes of groups. */
    LEAT_PARTS_ROWS = 2,
    /* The plugin part_combine may send it partials (partials.h) through the repartition of `by`.
     * Leave the flag out to decline them. A node with a sorter gets none. */
    LEAT_PARTS_COMBINE = 4,
    /* The node gets a sorter whatever its input is. The sorter repairs disorder of up to `order_ms`
     * or the delay of the input, whichever is larger. The key `order` is then an error. */
    LEAT_PARTS_SORTER = 8,
    /* It filters by the value, and forwards no tombstone for a row of a table that it drops. */
    LEAT_PARTS_DROPS_ROWS = 16,
    /* With its other parameters, "table": true is refused or changes what they mean. */
    LEAT_PARTS_NO_ROWS = 32,
    /* The file leaves `table` open, so the plan sets it if the input is known to be a table. */
    LEAT_PARTS_ASKS_TABLE = 64,
    /* The key from before `by` comes in the last header, LEAT_KEY_HEADER. */
    LEAT_PARTS_KEY_HEADER = 128,
    /* It has "emit": "commit", so the host may hold the results of its first output (emit.h). */
    LEAT_PARTS_AT_COMMIT = 1 << 8,
    /* The plugin part_combine may then merge the records of each key. */
    LEAT_PARTS_MERGE = 1 << 9,
    /* A result may fail although its records are good: it has a formula, or may grow too large. */
    LEAT_PARTS_RESULT_MAY_FAIL = 1 << 10,
    /* Its first output gets one record for each row, which depends on key and value alone. */
    LEAT_PARTS_MAPS_ROWS = 1 << 11,
    /* It ranks the rows of each group, and gets `by` as a parameter to name the fields of its keys.
     * With LEAT_PARTS_ROWS, part_top_n takes the place of part_rows, and keeps whole rows. */
    LEAT_PARTS_RANKS = 1 << 12,
    /* Its SQL computes the timestamps of its first output. */
    LEAT_PARTS_DATES_ROWS = 1 << 13,
    /* It is not known to pass the tombstones of its input on to its first output. */
    LEAT_PARTS_ENDS_TOMBSTONES = 1 << 14,
    /* Its SQL asks for tombstones on its first output. */
    LEAT_PARTS_MAKES_TOMBSTONES = 1 << 15,
    /* The file leaves `history` open, which it must not if the rows of the table have a time. */
    LEAT_PARTS_ASKS_HISTORY = 1 << 16,
    /* With "table": true, it may turn a row into a tombstone. */
    LEAT_PARTS_MAY_DELETE = 1 << 17,
    /* It writes the single item of `by` with the kind that its key suggests. */
    LEAT_PARTS_WRITES_ITEM = 1 << 18,
    /* It has "emit": "change", so a record that changes no row gives no result. */
    LEAT_PARTS_ONLY_CHANGES = 1 << 19,
    /* It has a `lasting_key`, and writes that key's row at CONTINUATION_EMPTY_TOTAL. */
    LEAT_PARTS_LASTS = 1 << 20,
    /* Each record gives a result or a tombstone on its first output. */
    LEAT_PARTS_PASSES_ALL = 1 << 21,
    /* Its key is an identity, so a record fails if `by` gives NULL. That holds for each keyed
     * operator. */
    LEAT_PARTS_NEEDS_KEY = 1 << 24,
    /* With LEAT_PARTS_ROWS, each input needs `by`, and part_join_INPUT keeps its rows. */
    LEAT_PARTS_JOINS = 1 << 25,
    /* It computes timestamps without LEAT_TIME_ASSIGNS, so its results keep their sort time. */
    LEAT_PARTS_SETS_TIMESTAMPS = 1 << 26,
    /* With LEAT_PARTS_ENDS_TOMBSTONES, its SQL asks for tombstones, and makes rows of them. */
    LEAT_PARTS_FILLS_TOMBSTONES = 1 << 27
};

struct leat_parts {
    void (*declare)(leat_context *, uint32_t flags, int64_t order_ms);
    void (*demand)(leat_context *, const char *text);
    bool (*is_mixed)(leat_context *);
    void (*count_filtered)(leat_context *);
    void (*name_state_parameters)(leat_context *, const char *names);
    void (*name_id_field)(leat_context *, const char *path);
    bool (*has_by)(leat_context *);
    bool (*fails_late)(leat_context *);
    bool (*is_strict)(leat_context *);
    void (*declare_premise)(leat_context *, int64_t premise, bool differs, const char *loss);
    bool (*stops_at_failure)(leat_context *);
    bool (*job_stops_at_failure)(leat_context *);
    bool (*skips_failures)(leat_context *);
    const char *(*failure_text)(leat_context *);
};

/** In init, and by the parameters alone. `order_ms` is for LEAT_PARTS_SORTER, and else 0. */
static inline void leat_declare_parts(leat_context *ctx, uint32_t flags, int64_t order_ms)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    if (parts != NULL) {
        parts->declare(ctx, flags, order_ms);
    }
}

/** In init. Refuses the file, since it leaves out a parameter that only the user can choose. Unlike
 *  a failure of init, that comes before any check of the stored state. */
static inline void leat_demand(leat_context *ctx, const char *text)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    if (parts != NULL) {
        parts->demand(ctx, text);
    }
}

/** In a callback. Whether the order of records depends on which partition is read first. */
static inline bool leat_input_is_mixed(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->is_mixed(ctx);
}

/** In process. Whether the key of the record comes from a `by` of its input. */
static inline bool leat_input_has_by(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->has_by(ctx);
}

/** In init. Whether a late record fails, since the file states no limit for it. */
static inline bool leat_late_records_fail(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->fails_late(ctx);
}

/** In init. Whether the node's `on_error` is "fail", and the file has no `dead_letter` topic, which
 *  would need whole records after a change of `on_error`. */
static inline bool leat_stops_at_failure(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->stops_at_failure(ctx);
}

/** In init. Whether a result that fails in any node stops the job, and the node's task retries
 *  none and calls no service. Several results may then share a callback. */
static inline bool leat_job_stops_at_failure(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->job_stops_at_failure(ctx);
}

/** Whether the node's `on_error` is "skip". */
static inline bool leat_skips_failures(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->skips_failures(ctx);
}

/** In a callback. The text of its last leat_fail, for the next one to quote. */
static inline const char *leat_failure_text(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL ? parts->failure_text(ctx) : "";
}

/** For an operator with NODE_FINDS_LATE_ROWS. In init: whether the node is strict. In process:
 *  whether the record is late, given that it is older than its key's newest. It is not if its
 *  source has no `timestamp`, and its partition has that order. */
static inline bool leat_is_strict(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    return parts != NULL && parts->is_strict(ctx);
}

/** In a callback of an operator with state. Counts a record or result that it drops by design, such
 *  as a duplicate. For an operator without state the host sees that by itself. */
static inline void leat_count_filtered(leat_context *ctx)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    if (parts != NULL) {
        parts->count_filtered(ctx);
    }
}

/** In init, after leat_declare_state. Lists the parameters that the signature depends on, for the
 *  message about a refused change. `names` must be a string literal. */
static inline void leat_name_state_parameters(leat_context *ctx, const char *names)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    if (parts != NULL) {
        parts->name_state_parameters(ctx, names);
    }
}

/** In init, after leat_declare_state. A *premise* is a setting above 0 whose change leaves the
 *  state readable, but useless. Such a change is refused without --accept-loss, with the string
 *  literal `loss`. `differs` says that the stores show another premise than this one. */
static inline void leat_declare_premise(leat_context *ctx, int64_t premise, bool differs,
                                        const char *loss)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    if (parts != NULL) {
        parts->declare_premise(ctx, premise, differs, loss);
    }
}

/** In init. Says that order matters to the operator only among records that agree in this field, so
 *  that others cause no warning. `path` must last as long as the parameters. */
static inline void leat_name_id_field(leat_context *ctx, const char *path)
{
    const struct leat_parts *parts = leat_extension(ctx, LEAT_PARTS);
    if (parts != NULL) {
        parts->name_id_field(ctx, path);
    }
}

#endif
