/* SPDX-License-Identifier: Apache-2.0 */
/* The SELECT that may end a file for `topology try`. It is a view, whose rows `try` itself orders
 * and limits. */
#ifndef LEAT_SQL_JOB_FINAL_SELECT_H
#define LEAT_SQL_JOB_FINAL_SELECT_H

#include "relation.h"

void final_select_parse(struct parser *parser, struct job_statement *statement);
void final_select_compile(struct job *job, struct definition *definition);

#endif
