/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Released plugins: declares for the plugin binaries of earlier releases what they could not
 * declare themselves. Those binaries must keep working, so this is the one file of the framework
 * that knows a plugin or a timer by its name. Nothing is added for a plugin of the present ABI.
 */
#include "topology/plan/descriptors.h"

#include <string.h>

enum { ABI_OF_0_2_0 = 3, ABI_OF_0_3_0 = 4 };

/* Asks for the parts of `aggregate`. */
static void declare_for_0_2_0(const struct config_operator *node, struct declared *declared)
{
    if (declared->output_count == 0 || strcmp(declared->descriptor->name, "aggregate") != 0 ||
        descriptor_param(node, declared, "by", LEAT_PARAM_LIST) == NULL ||
        descriptor_param(node, declared, "window_key", LEAT_PARAM_BOOL) == NULL) {
        return;
    }
    bool table = descriptor_param_is(node, declared, "table", LEAT_PARAM_BOOL, "true");
    bool updates = descriptor_param_is(node, declared, "window", LEAT_PARAM_ENUM, "none") ||
                   descriptor_param_is(node, declared, "emit", LEAT_PARAM_ENUM, "update");
    declared->parts = LEAT_PARTS_CLAUSES | (table ? LEAT_PARTS_ROWS : LEAT_PARTS_COMBINE);
    declared->outputs[0].flags |= updates ? LEAT_PORT_TABLE : LEAT_PORT_AT_CLOSE;
}

/* Gives the timer ids the roles that were fixed then. Without them `--close-windows` would expire
   all rows, and one failed window would keep those of later keys open. */
static void declare_for_0_3_0(struct declared *declared)
{
    struct leat_timer_roles *roles = &declared->time_use.timers;
    if (roles->first_expiry_id == 0) {
        roles->first_expiry_id = 0x7fff7e00;
        roles->step_id = 0x7fff7d00;
        roles->skip_id = 0x7fff7d01;
    }
}

static bool is_join_table(const struct declared *declared)
{
    bool has_wait = false;
    for (uint32_t i = 0; i < declared->param_count; i++) {
        has_wait |= strcmp(declared->descriptor->params[i].name, "wait") == 0;
    }
    return has_wait && strcmp(declared->descriptor->name, "join_table") == 0;
}

void plan_complete_released(const struct config_operator *node, struct declared *declared)
{
    if (declared->descriptor->abi_version < ABI_OF_0_2_0) {
        /* Its init is not called for the plan, so nothing shows whether it has a schedule. */
        declared->time_use.schedules = declared->descriptor->timer != NULL;
    } else if (declared->descriptor->abi_version == ABI_OF_0_2_0 && node->owner == NULL) {
        declare_for_0_2_0(node, declared);
    } else if (declared->descriptor->abi_version == ABI_OF_0_3_0) {
        declare_for_0_3_0(declared);
    }
    /* Timer roles mark a shipped operator only since 0.4.0. */
    declared->time_use.shipped |= declared->parts != 0 || is_join_table(declared);
}
