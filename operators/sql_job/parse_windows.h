/* SPDX-License-Identifier: Apache-2.0 */
/* The grammar of windows of time, in FROM and in GROUP BY. */
#ifndef LEAT_SQL_JOB_PARSE_WINDOWS_H
#define LEAT_SQL_JOB_PARSE_WINDOWS_H

#include "syntax.h"

bool parse_windows_is_at_call(const struct parser *parser);
/** These two read what stands before and after the input of a window in FROM. */
void parse_windows_begin(struct parser *parser, struct window_call *window);
void parse_windows_end(struct parser *parser, struct window_call *window);
/** Reads a window in GROUP BY, and returns the group that stands for it. */
struct node *parse_windows_group(struct parser *parser, struct select *select);
/** Turns TUMBLE_START and its like into the bounds of the window in GROUP BY. */
void parse_windows_name_bounds(struct tree *tree, const struct select *select);
/** Whether it calls TUMBLE_START or its like. */
bool parse_windows_is_bound(const struct node *node);

#endif
