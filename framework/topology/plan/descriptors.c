/* SPDX-License-Identifier: Apache-2.0 */
/* Plan descriptors: the declarations that follow from a descriptor and the node's parameters. */
#include "topology/plan.h"

#include <string.h>

enum { TABLES_SINCE = 3, PARTS_SINCE = 4 }; /* The ABIs that have table ports, and LEAT_PARTS. */

/* The value in effect, as text. NULL if the operator has no parameter of this name and type. */
static const char *param_text(const struct config_operator *node, const struct declared *declared,
                              const char *name, leat_param_type type)
{
    const leat_param *param = NULL;
    for (uint32_t i = 0; i < declared->param_count; i++) {
        const leat_param *candidate = &declared->descriptor->params[i];
        param = strcmp(candidate->name, name) == 0 && candidate->type == type ? candidate : param;
    }
    const struct named_value *given = param == NULL ? NULL : config_find_param(node, name);
    if (given == NULL) {
        return param == NULL ? NULL : param->default_value;
    }
    return given->value.kind == VALUE_STRING ? given->value.text
           : given->value.boolean            ? "true"
                                             : "false";
}

static bool is_text(const char *text, const char *expected)
{
    return text != NULL && strcmp(text, expected) == 0;
}

static bool is_table(const leat_port *port)
{
    return port->summary != NULL && strncmp(port->summary, LEAT_TABLE, strlen(LEAT_TABLE)) == 0;
}

/* The aggregate of release 0.2.0 needs parts, and could not ask for them yet. */
static void recognize_older_aggregate(const struct config_operator *node, struct declared *declared,
                                      bool table)
{
    if (declared->descriptor->abi_version >= PARTS_SINCE || declared->output_count == 0 ||
        strcmp(declared->descriptor->name, "aggregate") != 0 ||
        param_text(node, declared, "by", LEAT_PARAM_LIST) == NULL ||
        param_text(node, declared, "window_key", LEAT_PARAM_BOOL) == NULL) {
        return;
    }
    bool updates = is_text(param_text(node, declared, "window", LEAT_PARAM_ENUM), "none") ||
                   is_text(param_text(node, declared, "emit", LEAT_PARAM_ENUM), "update");
    declared->parts = LEAT_PARTS_CLAUSES | (table ? LEAT_PARTS_ROWS : LEAT_PARTS_COMBINE);
    declared->outputs[0].flags |= updates ? LEAT_PORT_TABLE : LEAT_PORT_AT_CLOSE;
}

void plan_complete(const struct config_operator *node, struct declared *declared)
{
    const leat_operator *descriptor = declared->descriptor;
    if (descriptor->abi_version < TABLES_SINCE || node->owner != NULL) {
        return;
    }
    bool table = is_text(param_text(node, declared, "table", LEAT_PARAM_BOOL), "true");
    for (uint32_t i = 0; i < declared->input_count; i++) {
        if (table || is_table(&descriptor->inputs[i])) {
            declared->inputs[i].flags |= LEAT_PORT_TABLE;
        }
    }
    for (uint32_t i = 0; i < declared->output_count; i++) {
        if ((table && i == 0) || is_table(&descriptor->outputs[i])) {
            declared->outputs[i].flags |= LEAT_PORT_TABLE;
        }
    }
    recognize_older_aggregate(node, declared, table);
}
