/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the tree of a topology file as JSON, after --set and --broker have changed it. */
#ifndef LEAT_TOPOLOGY_CONFIG_WRITE_H
#define LEAT_TOPOLOGY_CONFIG_WRITE_H

#include "topology/config/tree.h"

/** Free the result. Variables of the file stay as they are. */
char *config_write(const struct config_node *root);

#endif
