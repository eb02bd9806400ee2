/* SPDX-License-Identifier: Apache-2.0 */
/* Names the syntax of other engines, where the grammar would misread it or give a bare error. */
#ifndef LEAT_SQL_JOB_FOREIGN_SYNTAX_H
#define LEAT_SQL_JOB_FOREIGN_SYNTAX_H

#include "relation.h"

/** After the parser has refused the statement that begins at `first`: refuses it again, by name, if
 *  the error lies at a known construct. */
void foreign_syntax_explain(struct tree *tree, struct token first);
/** Whether a word such as ANTI begins a join here, although it could be an alias. */
bool foreign_syntax_is_join(const struct parser *parser);
/** For a call of an unknown function: refuses a later argument of the form `x -> ...`. */
void foreign_syntax_refuse_lambda(struct tree *tree, const struct node *call);
/** Refuses the first hint in the file, which would pass for a comment. */
void foreign_syntax_refuse_hints(struct job *job);
/** Returns the next token. The lexer takes a square bracket for a quote, which could hide
 *  others. */
struct token job_next_token(struct token token);
/** Returns what to write for an aggregate function that only other engines have, or else NULL. */
const char *foreign_syntax_aggregate_fix(const struct node *call);

#endif
