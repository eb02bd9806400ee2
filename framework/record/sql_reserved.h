/* SPDX-License-Identifier: Apache-2.0 */
/* The words that are names in Leat's SQL only in quotes, as a list for leat_sql_is_one_of. */
#ifndef LEAT_RECORD_SQL_RESERVED_H
#define LEAT_RECORD_SQL_RESERVED_H

#define SQL_RESERVED_WORDS                                                                         \
    "from as and or where when then else add all alter autoincrement between case check collate "  \
    "commit constraint create default deferrable delete distinct drop escape except exists "       \
    "foreign group having in index insert intersect into is isnull join limit not nothing "        \
    "notnull null on order primary references returning select set table to transaction union "    \
    "unique update using values"

#endif
