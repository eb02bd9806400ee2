/* SPDX-License-Identifier: Apache-2.0 */
/* template: passes every nth record of a key. */
#include <leat/json.h>
#include <leat/operator.h>

#include <stdlib.h>

struct self {
    int64_t every;
    leat_store *counts; /* key -> how many records it had, an int64_t */
};

static leat_status init(leat_context *ctx, void **made)
{
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX); /* which is the nth? */
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    int64_t every = leat_param_int(ctx, "every");
    if (every < 1) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"every\" must be 1 or more");
    }
    struct self *self = calloc(1, sizeof *self);
    if (self == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    self->every = every;
    leat_status status = leat_store_open(ctx, "counts", &self->counts);
    if (status != LEAT_OK) {
        free(self); /* a failed init leaves nothing behind: close is not called */
        return status;
    }
    *made = self;
    return LEAT_OK;
}

static leat_status process(void *made, leat_context *ctx, const leat_record *record)
{
    struct self *self = made;
    int64_t count;
    leat_load(self->counts, record->key, &count, sizeof count); /* 0 if the key is new */
    count++;
    leat_save(self->counts, record->key, &count, sizeof count); /* fails a record without a key */
    if (count % self->every != 0) {
        return LEAT_OK;
    }
    return leat_forward(ctx, 0, record);
}

static const leat_param params[] = {
    {"every", LEAT_PARAM_INT, "10", "which records of a key pass: 10 = the 10th, the 20th, ..."},
    {0},
};

static const leat_store_spec stores[] = {
    {.name = "counts", .summary = "a key -> how many records it had"},
    {0},
};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "template",
    .version = "1.0.0", .summary = "passes every nth record of a key",
    .params = params,   .stores = stores,
    .init = init,       .process = process,
    .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
