/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the parts of a row that paths name: those in `objects` are objects, as a ROW or a MAP is,
   and the numbers in `places` need no rounding. */
#ifndef LEAT_TASK_ROW_OBJECTS_H
#define LEAT_TASK_ROW_OBJECTS_H

#include "task/rows/row_edits.h"
#include "topology/config.h"

/** One path of `objects` or `places`. */
struct row_object {
    struct row_field column;
    const char *steps;                  /* These follow the column's name, each after a dot. */
    const struct config_column *number; /* It is the item of `places`, or NULL. */
};

struct row_object row_object_of(const struct config_row *row, const char *path);
/** Returns a value at that path that is neither an object nor empty, or with `number` one that has
 *  more places. Otherwise it returns an absent field. */
leat_json_field row_object_find_other(struct row_object *object, struct leat_picks *picks,
                                      leat_bytes value);

#endif
