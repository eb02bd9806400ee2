/* SPDX-License-Identifier: Apache-2.0 */
/* An operator for plan.py whose descriptor looks like that of the aggregate of release 0.2.0. */
#include "leat/operator.h"

static leat_status older_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    return leat_forward(ctx, 0, record);
}

static const leat_param params[] = {
    {"window", LEAT_PARAM_ENUM, "none", "none|tumbling: the kind"},
    {"window_key", LEAT_PARAM_BOOL, "false", ""},
    {"table", LEAT_PARAM_BOOL, "false", ""},
    {"having", LEAT_PARAM_STRING, "", ""},
    {"by", LEAT_PARAM_LIST, "", ""},
    {0},
};

static const leat_store_spec stores[] = {{"state", "nothing", 0}, {0}};

static const leat_operator older = {
    .struct_size = sizeof(leat_operator),
    .abi_version = 3,
    .param_size = sizeof(leat_param),
    .port_size = sizeof(leat_port),
    .store_size = sizeof(leat_store_spec),
    .name = "aggregate",
    .version = "0.2.0",
    .summary = "passes records on",
    .params = params,
    .stores = stores,
    .process = older_process,
};

const leat_operator *leat_operator_entry(void)
{
    return &older;
}
