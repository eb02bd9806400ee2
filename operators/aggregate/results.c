/* SPDX-License-Identifier: Apache-2.0 */
#include "results.h"

#include "base/decimal.h"
#include "base/stored.h"
#include "parameters.h"
#include "record/bytes.h"
#include "record/extensions/parts.h"
#include "record/extensions/sightings.h"
#include "record/extensions/wording.h"
#include "result_fields.h"
#include "sql_base/expressions.h"

#include <stdlib.h>
#include <string.h>

struct results {
    bool window_key;
    bool repeats;               /* See results_repeat_tombstones. */
    struct group *group;        /* `having` reads it. */
    struct expressions *having; /* NULL if there is none. */
    leat_store *entries;        /* NULL unless `having` is applied to a table. */
};

static leat_status check_window_key(leat_context *ctx, bool windowed, bool withdraws)
{
    bool window_key = leat_param_bool(ctx, "window_key");
    if (window_key && !windowed) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`window_key` has no effect without a window; remove it, or set `window`");
    }
    if (withdraws && windowed && !window_key) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "`having` with a window and emit \"update\" needs %s, so that a tombstone can name its "
            "window; set it, or use emit \"close\"",
            leat_words_either(ctx, "\"window_key\": true", "params.window_key = true"));
    }
    return LEAT_OK;
}

leat_status results_open(leat_context *ctx, struct results **made)
{
    bool windowed = parameters_window(ctx) != WINDOW_NONE;
    struct expression having = {
        "having", leat_param_string(ctx, "having"), EXPRESSION_TRUTH, .reads_output = true,
        .numeric_value = !windowed && leat_param_count(ctx, "columns") == 0};
    bool filters = having.text[0] != 0;
    bool updates = parameters_update(ctx);
    leat_status status = check_window_key(ctx, windowed, filters && updates);
    if (status != LEAT_OK || !(filters || leat_param_bool(ctx, "window_key"))) {
        return status;
    }
    struct results *results = calloc(1, sizeof *results);
    if (results == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    results->window_key = leat_param_bool(ctx, "window_key");
    if (filters) {
        having.group = results->group = result_fields_read(ctx);
        status = having.group == NULL ? leat_fail(ctx, LEAT_ERR_FATAL, "out of memory")
                                      : expressions_compile(ctx, &having, 1, &results->having);
    }
    if (status == LEAT_OK && filters && updates) {
        status = leat_store_open(ctx, "entries", &results->entries);
    }
    if (status != LEAT_OK) {
        results_close(results);
        return status;
    }
    *made = results;
    return LEAT_OK;
}

void results_close(struct results *results)
{
    if (results != NULL) {
        expressions_free(results->having);
        free(results->group);
        free(results);
    }
}

void results_repeat_tombstones(struct results *results, bool repeats)
{
    if (results != NULL) {
        results->repeats = repeats;
    }
}

static leat_bytes window_key(leat_context *ctx, leat_bytes key, int64_t start)
{
    char *made = memcpy(leat_scratch(ctx, key.size + 1 + DECIMAL_SIZE), key.data, key.size);
    made[key.size] = '@';
    return (leat_bytes){made, key.size + 1 + decimal_write(start, 0, made + key.size + 1)};
}

/* Counted values have the number of a column in place of UINT32_MAX. */
static leat_bytes failed_key(leat_context *ctx, leat_bytes key, int64_t start)
{
    struct stored_key made = stored_key_begin(ctx, key, 8 + 4);
    stored_key_add_time(&made, start);
    stored_key_add_number(&made, UINT32_MAX);
    return stored_key_bytes(&made);
}

/* Stores whether this result fails, and sets `*failed` to whether the one before did. */
static leat_status remember(leat_store *entries, leat_bytes key, bool fails, bool *failed)
{
    leat_bytes unused;
    leat_status status = leat_get(entries, key, &unused);
    *failed = status == LEAT_OK;
    if (status != LEAT_OK && status != LEAT_NOT_FOUND) {
        return status;
    }
    if (fails == *failed) {
        return LEAT_OK;
    }
    return fails ? leat_put(entries, key, (leat_bytes){"", 0}) : leat_remove(entries, key);
}

/* How a result relates to the one before it with its key. */
enum novelty { RESULT_IS_FIRST, RESULT_REPLACES, RESULT_REPEATS };

/* `key` is that of the records. */
static leat_status forward_having(const struct results *results, leat_context *ctx, leat_record out,
                                  leat_bytes key, int64_t start, enum novelty novelty, bool *passed)
{
    bool fails = false, failed = true;
    leat_status status = LEAT_OK;
    if (out.value.data != NULL) {
        leat_bytes truth;
        expressions_bind(results->having, ctx, &out);
        status = expressions_get(results->having, 0, &truth);
        fails = truth.data == NULL;
    }
    if (status == LEAT_OK && results->entries != NULL) {
        status = remember(results->entries, failed_key(ctx, key, start), fails, &failed);
    }
    if (status != LEAT_OK) {
        return status;
    }
    *passed = !fails;
    bool is_known = fails ? (failed || novelty == RESULT_IS_FIRST) && !results->repeats
                          : !failed && novelty == RESULT_REPEATS;
    if (is_known) {
        leat_count_filtered(ctx);
        return LEAT_OK;
    }
    out.value = fails ? (leat_bytes){0} : out.value;
    return leat_forward(ctx, 0, &out);
}

/* Clears `*passed` if the result fails `having`. */
static leat_status apply(const struct results *results, leat_context *ctx,
                         const leat_record *result, int64_t start, bool first, bool *passed)
{
    leat_record out = *result;
    if (results->window_key) {
        out.key = window_key(ctx, result->key, start);
    }
    return results->having == NULL
               ? leat_forward(ctx, 0, &out)
               : forward_having(results, ctx, out, result->key, start,
                                first ? RESULT_IS_FIRST : RESULT_REPLACES, passed);
}

leat_status results_forward_change(const struct results *results, leat_context *ctx,
                                   const leat_record *result, leat_bytes old_row, bool first)
{
    if (old_row.data == NULL || result->value.data == NULL ||
        !leat_bytes_equal(old_row, result->value)) {
        return results_forward(results, ctx, result, 0, first);
    }
    if (results == NULL) {
        leat_count_filtered(ctx);
        return LEAT_OK;
    }
    /* `having` may read the timestamp and the headers, so the same row may fail this time. */
    return forward_having(results, ctx, *result, result->key, 0, RESULT_REPEATS, &(bool){true});
}

leat_status results_apply(const struct results *results, leat_context *ctx,
                          const leat_record *result, int64_t start, bool first)
{
    return apply(results, ctx, result, start, first, &(bool){true});
}

leat_status results_forward_empty(const struct results *results, leat_context *ctx,
                                  const leat_record *result, int64_t start)
{
    bool passed = true;
    leat_status status = results == NULL ? leat_forward(ctx, 0, result)
                                         : apply(results, ctx, result, start, true, &passed);
    if (status == LEAT_OK && passed) {
        leat_report_empty_window(ctx, start);
    }
    return status;
}

leat_status results_withdraw(const struct results *results, leat_context *ctx,
                             const leat_record *record, int64_t start)
{
    leat_record tombstone = *record;
    tombstone.value = (leat_bytes){0};
    return results != NULL && results->window_key
               ? results_apply(results, ctx, &tombstone, start, false)
               : LEAT_OK;
}

leat_status results_forget(const struct results *results, leat_context *ctx, leat_bytes key,
                           int64_t start)
{
    if (results == NULL || results->entries == NULL) {
        return LEAT_OK;
    }
    leat_bytes stored_key = failed_key(ctx, key, start);
    return stored_key.size > STORED_KEY_LIMIT ? LEAT_OK : leat_remove(results->entries, stored_key);
}

leat_status results_expire(const struct results *results, leat_context *ctx, leat_bytes key,
                           bool *passed)
{
    bool failed = false;
    leat_status status = results == NULL || results->entries == NULL
                             ? LEAT_OK
                             : remember(results->entries, failed_key(ctx, key, 0), false, &failed);
    *passed = !failed;
    return status;
}

leat_status results_have_passed(const struct results *results, leat_context *ctx, leat_bytes key,
                                bool *passed)
{
    leat_bytes unused;
    leat_status status = results == NULL || results->entries == NULL
                             ? LEAT_NOT_FOUND
                             : leat_get(results->entries, failed_key(ctx, key, 0), &unused);
    *passed = status == LEAT_NOT_FOUND;
    return *passed ? LEAT_OK : status;
}
