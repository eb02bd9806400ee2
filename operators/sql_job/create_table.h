/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses the tables of Flink and ksqlDB, and shows the statement to write in their place. */
#ifndef LEAT_SQL_JOB_CREATE_TABLE_H
#define LEAT_SQL_JOB_CREATE_TABLE_H

#include "syntax.h"

/** The parser is at TABLE or STREAM. The statement gets its name, so its uses give no errors. */
_Noreturn void create_table_refuse(struct parser *parser, struct job_statement *statement);
/** The parser is at the columns of a source, which has the options of Flink from `at` on. */
_Noreturn void create_table_refuse_options(struct parser *parser,
                                           const struct job_statement *statement, const char *at);

#endif
