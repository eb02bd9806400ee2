/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator that looks ahead. Its result is the record's value with one more member, which has
 * the node's name and the size of the batch. A record's key may tell `prepare` what to do with it.
 * With KEYED it has a store and needs order.
 */
#include "leat/operator.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct preparing {
    int64_t sleep_ms; /* for each record of a batch */
};

static bool has_key(const leat_record *record, const char *key)
{
    return record->key.size == strlen(key) && memcmp(record->key.data, key, record->key.size) == 0;
}

static leat_answer failed(leat_status status, const char *text)
{
    return (leat_answer){status, {text, strlen(text)}};
}

static leat_answer answer_of(leat_context *ctx, const leat_record *record, size_t count)
{
    static atomic_int busy_calls;
    if (has_key(record, "bad") || (has_key(record, "flaky") && count > 1)) {
        return failed(LEAT_ERR_RECORD, "the service refused it");
    }
    if (has_key(record, "busy") && atomic_fetch_add(&busy_calls, 1) < 2) {
        return failed(LEAT_ERR_RETRY, "the service is busy");
    }
    if (has_key(record, "denied")) {
        return failed(LEAT_ERR_FATAL, "the token has expired");
    }
    size_t size = record->value.size + 100;
    char *text = leat_scratch(ctx, size);
    int written = snprintf(text, size, "%.*s,\"%s\":%zu}", (int)record->value.size - 1,
                           (const char *)record->value.data, leat_node(ctx), count);
    return (leat_answer){LEAT_OK, {text, (size_t)written}};
}

static leat_status prepare(void *self, leat_context *ctx, const leat_record *records,
                           leat_answer *answers, size_t count)
{
    const struct preparing *preparing = self;
    (void)usleep((useconds_t)(preparing->sleep_ms * 1000 * (int64_t)count));
    for (size_t i = 0; i < count; i++) {
        if (has_key(&records[i], "poison")) {
            return leat_fail(ctx, LEAT_ERR_RECORD, "one of them is poison");
        }
        if (has_key(&records[i], "forward")) {
            (void)leat_forward(ctx, 0, &records[i]);
        }
        answers[i] = answer_of(ctx, &records[i], count);
    }
    return LEAT_OK;
}

static leat_status preparing_init(leat_context *ctx, void **self)
{
#ifdef KEYED
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, -1);
#else
    leat_declare_flags(ctx, LEAT_NODE_PURE);
#endif
    leat_status status = leat_prepare(ctx, prepare, (size_t)leat_param_int(ctx, "most"));
    struct preparing *preparing = status == LEAT_OK ? malloc(sizeof *preparing) : NULL;
    if (preparing == NULL) {
        return LEAT_ERR_FATAL;
    }
    preparing->sleep_ms = leat_param_int(ctx, "sleep");
    *self = preparing;
    return LEAT_OK;
}

static leat_status preparing_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    leat_record result = *record;
    result.value = leat_prepared(ctx);
    return leat_forward(ctx, 0, &result);
}

static const leat_param params[] = {
    {"most", LEAT_PARAM_INT, "10", "records in a batch"},
    {"sleep", LEAT_PARAM_DURATION, "0ms", "for each record of a batch"},
    {0},
};

const leat_operator *leat_operator_entry(void)
{
    static const leat_store_spec stores[] = {
#ifdef KEYED
        {"unused", "nothing", 0},
#endif
        {0}};
    static const leat_operator preparing = {
        LEAT_OPERATOR_SIZES,    .name = "preparing",
        .version = "1",         .summary = "tells the size of each record's batch",
        .params = params,       .stores = stores,
        .init = preparing_init, .process = preparing_process,
        .close = free,
    };
    return &preparing;
}
