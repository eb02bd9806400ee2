/* SPDX-License-Identifier: Apache-2.0 */
/* Plan descriptors: the declarations that follow from a descriptor and the node's parameters. */
#ifndef LEAT_TOPOLOGY_PLAN_DESCRIPTORS_H
#define LEAT_TOPOLOGY_PLAN_DESCRIPTORS_H

#include "topology/plan.h"

/** The value in effect, as text. NULL if the operator has no parameter of this name and type. */
const char *descriptor_param(const struct config_operator *node, const struct declared *declared,
                             const char *name, leat_param_type type);
/** Whether the operator has such a parameter, and its value in effect is `expected`. */
bool descriptor_param_is(const struct config_operator *node, const struct declared *declared,
                         const char *name, leat_param_type type, const char *expected);

#endif
