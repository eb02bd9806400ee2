/* SPDX-License-Identifier: Apache-2.0 */
/* template: passes every nth record of a key. */
#include <leat/json.h>
#include <leat/keyed.h>

#include <stdlib.h>

/* These are the parameters of the node. */
struct self {
    int64_t every;
};

/* Each key has such a struct. It is zero for a new key, and Leat stores it after each call. */
struct state {
    int64_t count;
};

/* List each member here. Stored state then follows the names when the struct changes. */
static const leat_member members[] = {
    LEAT_MEMBER(struct state, count),
    {0},
};

static leat_status init(leat_context *ctx, void **made)
{
    int64_t every = leat_param_int(ctx, "every");
    if (every < 1) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"every\" must be 1 or more");
    }
    struct self *self = calloc(1, sizeof *self);
    if (self == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    self->every = every;
    *made = self;
    return LEAT_OK;
}

static leat_status process(leat_context *ctx, void *stored, const leat_record *record)
{
    struct self *self = leat_self(ctx);
    struct state *state = stored;
    state->count++;
    if (state->count % self->every != 0) {
        return LEAT_OK;
    }
    return leat_forward(ctx, 0, record);
}

static const leat_param params[] = {
    {"every", LEAT_PARAM_INT, "10", "which records of a key pass: 10 = the 10th, the 20th, ..."},
    {0},
};

LEAT_KEYED_OPERATOR(.name = "template", .version = "1.0.0",
                    .summary = "passes every nth record of a key", .params = params,
                    .state_size = sizeof(struct state), .members = members, .process = process,
                    .init = init, .close = free);
