/* SPDX-License-Identifier: Apache-2.0 */
/* What the compiler of a job in SQL tells beside the topology file. It lives as long as the config.
 */
#ifndef LEAT_TOPOLOGY_SQL_FACTS_H
#define LEAT_TOPOLOGY_SQL_FACTS_H

#include "record/extensions/sql_job.h"
#include "record/extensions/upgrade.h"

/** What the user has written for a piece of generated SQL, which a message may quote. */
struct sql_spelling {
    const struct sql_spelling *next;
    const char *view, *generated, *written;
};

/** A note or warning on a job that may be right, so it passes `check --strict`. */
struct sql_message {
    struct sql_message *next;
    size_t offset; /* The list is in the order of the file. */
    bool is_warning;
    const char *statement; /* This is the name of the source, view, operator or sink. */
    const char *text;      /* It begins with the file, line and column. */
};

/** A node, and what its state depends on. */
struct sql_dependent {
    const struct sql_dependent *next;
    const char *name;
    const struct leat_sql_dependency *items;
    size_t count;
};

/** A TEXT column of a source that the job casts to a number. */
struct sql_cast_text {
    const struct sql_cast_text *next;
    const char *source, *column;
};

struct sql_facts {
    const struct sql_cast_text *cast_texts;
    const struct sql_dependent *dependents;
    const struct sql_spelling *spellings;
    const struct leat_former_sql *former_sql;
    struct sql_message *messages;
    struct sql_message *changed_meanings;      /* These meant something else in 0.6.0. */
    struct leat_sql_final_select final_select; /* Its node is NULL if the file has none. */
};

/** Takes NULL, which a job in JSON has. */
static inline const struct sql_message *sql_first_message(const struct sql_facts *facts)
{
    return facts == NULL ? NULL : facts->messages;
}

/** Takes NULL. */
static inline const struct sql_dependent *sql_first_dependent(const struct sql_facts *facts)
{
    return facts == NULL ? NULL : facts->dependents;
}

#endif
