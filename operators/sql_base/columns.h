/* SPDX-License-Identifier: Apache-2.0 */
/* The result columns of a statement, and the part of a record that each one becomes. */
#ifndef LEAT_OPERATORS_COLUMNS_H
#define LEAT_OPERATORS_COLUMNS_H

#include "draft.h"
#include "json_text.h"

enum column_role { COLUMN_KEY, COLUMN_VALUE, COLUMN_TIMESTAMP, COLUMN_HEADER, COLUMN_MEMBER };

struct result_column {
    enum column_role role;
    char *name;                /* of the member or header */
    struct json_text before;   /* what stands before a member's value: `{"name":` or `,"name":` */
    int field;                 /* the field that a member is alone, or -1 */
    const struct token *token; /* that names it, while the draft is open; NULL for one of `*` */
    /* For plain_row.c, a column has a shortcut, or else is this field alone. */
    struct shortcut *shortcut;
    int plain_field;
};

/** Whether each column is key, value, timestamp or a header. */
bool columns_are_parts(sqlite3_stmt *compiled);
/** Fills in one for each column of the compiled draft, and refuses their mistakes. A field that is
 *  all of a key, value or header is marked to give bytes. */
leat_status columns_read(struct draft *draft, sqlite3_stmt *compiled,
                         struct result_column *columns);
/** Frees the array and what it holds. */
void columns_free(struct result_column *columns, int count);
/** Refuses members in a statement whose rows SQLite merges or sorts. `known` says that there are
 *  members; else only those count that AS names. */
leat_status columns_check_sorting(const struct draft *draft, bool known);

#endif
