/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Node parts: what the parts of a node (topology/config.h) need to know of the node's plugin, which
 * is how many inputs it has and which of its ports are tables.
 */
#ifndef LEAT_TASK_NODE_PARTS_H
#define LEAT_TASK_NODE_PARTS_H

#include "task/program.h"

/** Fills program->parameters[index] of a part. Its node must have had its turn. The parameters stay
 *  NULL if the mistake is one that has been reported for the node. */
enum status node_parts_parameters(struct program *program, size_t index, struct error *error);

/** Warns of each table that `by` regroups and that its node cannot wait for. */
void node_parts_warn(const struct program *program);

/** If `why`, the failure of an init, begins with "NAME: " for a parameter or a clause that the
 *  file gives, reports it at that place. Else STATUS_NOT_FOUND. */
enum status node_parts_blame(const struct config_operator *node, const char *why,
                             struct error *error);

#endif
