/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what one name means: a column, a boolean or a field. */
#ifndef LEAT_SQL_NAMES_H
#define LEAT_SQL_NAMES_H

#include "scopes.h"

/** Turns a NODE_NAME into what it means. Returns the node that now stands in its place. */
struct node *names_resolve(struct tree *tree, struct database *database, const struct scope *scope,
                           struct node *node);
/** Turns an unresolved expression into a field if it equals a column or an item of `by` of the
 *  database's group (group.h). Returns whether it did. */
bool names_resolve_in_group(struct tree *tree, struct database *database, const struct scope *scope,
                            struct node *node);
/** Returns the fix for an index after the name of a column, which ends at `end`. */
const char *names_advise_on_index(struct tree *tree, const char *column, const char *end);

#endif
