/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hbase: writes rows into HBase through its REST gateway. Cells get the batch version V as their
 * timestamp, and deletions V - 1. So neither the order of requests nor their repetition matters.
 */
#include "base/try.h"
#include "http_base/body.h"
#include "outlets/hbase/gateway.h"
#include "outlets/hbase/rows.h"
#include "outlets/plugin.h"
#include "record/base64.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    REQUEST_LIMIT = 4 << 20,
    SYNTAX_SIZE = 128 /* That is enough for a row of one cell. */
};

struct outlet {
    struct gateway gateway;
    struct row_rules rules;
    int64_t timeout_ms;
    struct body body; /* a CellSet that lacks its end */
};

/* One call of write. Each makes the same requests, and sends those from number `progress` on. */
struct attempt {
    struct outlet *outlet;
    leat_context *ctx;
    leat_batch *batch;
    int64_t deadline_ms;
    int64_t first, number;    /* of the first request to send, and of the one being made */
    char middle[SYNTAX_SIZE]; /* what stands between a cell's column and its value */
    size_t middle_size;
    char *column; /* room for "family:column" */
    size_t column_capacity;
};

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    free(outlet->body.data);
    row_rules_finish(&outlet->rules);
    gateway_finish(&outlet->gateway);
    free(outlet);
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    leat_status status = row_rules_init(&outlet->rules, ctx);
    status = status == LEAT_OK ? gateway_init(&outlet->gateway, ctx, self == NULL) : status;
    if (status == LEAT_OK && self != NULL) {
        status = gateway_read_schema(&outlet->gateway, ctx, network_now_ms() + outlet->timeout_ms);
    }
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- Requests ---- */

/* Sends the body, or deletes the row if one is given. */
static leat_status send_request(struct attempt *attempt, const struct row *deleted)
{
    struct outlet *outlet = attempt->outlet;
    leat_batch *batch = attempt->batch;
    if (attempt->number++ < attempt->first) {
        return LEAT_OK;
    }
    if (batch->progress > attempt->first &&
        !web_has_time(attempt->deadline_ms, outlet->timeout_ms)) {
        return leat_fail(attempt->ctx, LEAT_ERR_RETRY,
                         "the batch takes longer than half of \"timeout\"");
    }
    leat_status status =
        deleted != NULL
            ? gateway_delete(&outlet->gateway, attempt->ctx, deleted->key, batch->version - 1,
                             attempt->deadline_ms)
            : gateway_put(&outlet->gateway, attempt->ctx,
                          (leat_bytes){outlet->body.data, outlet->body.size}, attempt->deadline_ms);
    batch->progress = status == LEAT_OK ? attempt->number : batch->progress;
    batch->retry_after_ms = outlet->gateway.transfer.answer.retry_after_ms;
    return status;
}

static leat_status send_cells(struct attempt *attempt)
{
    struct body *body = &attempt->outlet->body;
    if (body->size == 0) {
        return LEAT_OK;
    }
    body_set_end(body, stpcpy(body->data + body->size, "]}]}")); /* add_cell has left room. */
    leat_status status = send_request(attempt, NULL);
    body->size = 0;
    return status;
}

/* ---- Cells ---- */

static char *put_base64(char *to, leat_bytes bytes)
{
    leat_base64_encode(bytes, to);
    return to + leat_base64_size(bytes.size);
}

static leat_bytes with_family(struct attempt *attempt, leat_bytes column)
{
    const leat_bytes family = attempt->outlet->rules.family;
    size_t size = family.size + 1 + column.size;
    if (size > attempt->column_capacity) {
        attempt->column_capacity = 2 * size;
        attempt->column = leat_scratch(attempt->ctx, attempt->column_capacity);
        *(char *)mempcpy(attempt->column, family.data, family.size) = ':';
    }
    memcpy(attempt->column + family.size + 1, column.data, column.size);
    return (leat_bytes){attempt->column, size};
}

/* `first`: it is the first cell of its row. A row may go on in the next request. */
static leat_status add_cell(struct attempt *attempt, leat_bytes key, struct cell cell, bool first)
{
    struct body *body = &attempt->outlet->body;
    const leat_bytes column = with_family(attempt, cell.column);
    size_t most = SYNTAX_SIZE + leat_base64_size(key.size) + leat_base64_size(column.size) +
                  leat_base64_size(cell.value.size);
    if (body->size + most > REQUEST_LIMIT) {
        TRY(send_cells(attempt));
    }
    char *to = body_reserve(body, most);
    if (to == NULL) {
        return leat_fail(attempt->ctx, LEAT_ERR_RETRY, "out of memory");
    }
    if (first || body->size == 0) {
        to = body->size == 0 ? stpcpy(to, "{\"Row\":[{\"key\":\"") : stpcpy(to, "]},{\"key\":\"");
        to = stpcpy(put_base64(to, key), "\",\"Cell\":[");
    } else {
        *to++ = ',';
    }
    to = put_base64(stpcpy(to, "{\"column\":\""), column);
    to = put_base64(mempcpy(to, attempt->middle, attempt->middle_size), cell.value);
    body_set_end(body, stpcpy(to, "\"}"));
    return LEAT_OK;
}

/* Cells go first, so a row that is deleted and written again is never absent. */
static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct attempt attempt = {outlet, ctx, batch, network_now_ms() + outlet->timeout_ms,
                              .first = batch->progress};
    attempt.middle_size = (size_t)snprintf(attempt.middle, sizeof attempt.middle,
                                           "\",\"timestamp\":%" PRId64 ",\"$\":\"", batch->version);
    outlet->body.size = 0;
    struct rows rows;
    TRY(rows_reduce(&rows, &outlet->rules, ctx, batch));
    for (size_t r = 0; r < rows.count; r++) {
        const struct cell *cells = NULL;
        size_t count = rows_cells(&rows, &outlet->rules, ctx, &rows.items[r], &cells);
        for (size_t c = 0; c < count; c++) {
            TRY(add_cell(&attempt, rows.items[r].key, cells[c], c == 0));
        }
    }
    TRY(send_cells(&attempt));
    for (size_t r = 0; r < rows.count; r++) {
        if (rows.items[r].deleted) {
            TRY(send_request(&attempt, &rows.items[r]));
        }
    }
    return LEAT_OK;
}

static const leat_param params[] = {
    {"url", LEAT_PARAM_STRING, NULL, "the address of the REST gateway"},
    {"table", LEAT_PARAM_STRING, NULL, "an existing table, such as shop:profile"},
    {"family", LEAT_PARAM_STRING, NULL, "the column family of the cells"},
    {"row", LEAT_PARAM_STRING, ":key", "the row's key; may hold :key and :value.FIELD"},
    {"column", LEAT_PARAM_STRING, "",
     "the one cell that gets the value's bytes; without it each field of the value is a cell"},
    {"tombstones", LEAT_PARAM_ENUM, "delete",
     "delete|skip: a null value deletes the row's cells of the family, or is left out"},
    WEB_PARAMS,
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_INTENTS | LEAT_OUTLET_CHECKS, .name = "hbase", .version = "1.0",
            .summary = "Writes rows into HBase through its REST gateway, exactly once",
            .params = params, .open = open_outlet, .write = write_batch, .close = close_outlet);
