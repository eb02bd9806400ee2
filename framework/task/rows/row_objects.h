/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that each part of a row that `objects` lists, which is a ROW or a MAP, is an object. */
#ifndef LEAT_TASK_ROW_OBJECTS_H
#define LEAT_TASK_ROW_OBJECTS_H

#include "task/rows/row_edits.h"
#include "topology/config.h"

/** One path of `objects`. */
struct row_object {
    struct row_field column;
    const char *steps; /* These follow the column's name, each after a dot. */
};

struct row_object row_object_of(const struct config_row *row, const char *path);
/** Returns a value at that path that is neither an object nor empty, or else an absent field. */
leat_json_field row_object_find_other(struct row_object *object, struct leat_picks *picks,
                                      leat_bytes value);

#endif
