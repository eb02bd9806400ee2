/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Database: the PostgreSQL of the tests. Each test has a schema of its own. What does not go as
 * expected fails the test.
 */
#ifndef LEAT_POSTGRESQL_TEST_DATABASE_H
#define LEAT_POSTGRESQL_TEST_DATABASE_H

#include "outlets/testing_trial.h"

#include <libpq-fe.h>

#define PASSWORD "leat-secret"
/** What each trial begins with. */
#define TRIAL                                                                                      \
    ((struct trial){.usual = PARAMS("connection", database_connection, "password", PASSWORD)})

/** How to connect to it, and to the schema of the test. */
extern char database_server[100], database_connection[300];

void database_set_up(void);
void database_clean_up(void);
/** Runs a statement; returns the first column, with a space between two rows. */
char *database_ask(const char *text);
/** leat_outlet_prove with a table that refuses 1000000. `query` asks for key and value. */
void database_expect_kept(const char *const *params, const char *query, bool keyed);

#endif
