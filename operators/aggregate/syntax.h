/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The text of a column, cut into its parts.
 *
 *   call   = function "(" arguments ")" ["WITHIN GROUP" "(" "ORDER BY" terms ")"]
 *   column = (call | name) ["FILTER" "(" "WHERE" condition ")"] ["AS" label]
 */
#ifndef LEAT_AGGREGATE_SYNTAX_H
#define LEAT_AGGREGATE_SYNTAX_H

#include "leat/operator.h"
#include "record/sql_lexer.h"

/** Each part points into the text, without blanks around it, or is NULL. */
struct syntax {
    char *function; /* It is NULL for a bare field, which is then in `arguments`. */
    char *arguments;
    char *order; /* These are the terms of WITHIN GROUP. */
    char *filter;
    char *as; /* AS begins here, blanks aside. */
    char *name;
};

/** The token at `at`. A column may name any field without quotes, as in `sum(size 5")`, so a quote
 *  or comment that is not closed is a symbol of one character. */
struct sql_token syntax_token(const char *at);
/** The size of the keyword that the text begins with, and of the space around it. It must end at a
 *  blank or at one of `ends`. 0 if it is not there. */
size_t syntax_keyword(const char *text, const char *keyword, const char *ends);
const char *syntax_skip_blanks(const char *at);
leat_bytes syntax_trimmed(leat_bytes text);
/** The bracket that closes the one before `at`, or NULL. */
const char *syntax_matching_bracket(const char *at);
/** The first token that is this word or symbol, before the bracket around `at` closes and outside
 *  inner brackets. NULL if there is none. */
const char *syntax_find_outside_brackets(const char *at, const char *word);
/** The end of the call whose bracket opens here, after WITHIN GROUP and FILTER, or NULL. */
const char *syntax_end_of_call(const char *open);

/** Cuts the text in place. Returns false if it is no column. */
bool syntax_read(char *text, struct syntax *syntax);
/** Cuts the first of the arguments off. `*arguments` becomes NULL after the last one. */
char *syntax_take_argument(char **arguments);
/** Removes a leading DISTINCT, and returns whether there was one. */
bool syntax_take_distinct(char **arguments);
/** Cuts ORDER BY off the arguments, and returns its terms or NULL. */
char *syntax_take_order(char *arguments);
/** Cuts off the last word, or the last two unless `before` is NULL, if they are these. */
bool syntax_take_last_words(char *text, const char *before, const char *last);
/** Copies the last name of a path to `name`, which is as large. False if it has none. */
bool syntax_last_name(const char *path, char *name);
/** Whether the text is one name or path, such as `unit-price`, `2024` or `a."b c"[0]`. */
bool syntax_is_name(const char *text);

#endif
