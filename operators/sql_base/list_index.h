/* SPDX-License-Identifier: Apache-2.0 */
/*
 * List index: finds the items of a long IN list, or of a long CASE x, that a value must be compared
 * with. These *candidates* are the items that may equal it, and those whose comparison may fail.
 * The evaluator compares them in the order of the list, so the result and the errors are those of a
 * search through all items.
 *
 * For `x IN (1, 'a', y, '1.0')`, the number 1 has the candidates 1, y and '1.0'. The text 'b' has
 * y, and also 1, because a word beside a number is a mismatch.
 */
#ifndef LEAT_SQL_LIST_INDEX_H
#define LEAT_SQL_LIST_INDEX_H

#include "syntax/tree.h"

enum { LIST_KEYS_MOST = 12 };

struct list_entry;

/** The candidates that are left. */
struct list_search {
    struct list_run {
        const struct list_entry *next;
        uint64_t key;
    } runs[LIST_KEYS_MOST];
    int run_count;
};

/** Gives a NODE_IN or NODE_MATCH an index if its list is long. Its children are folded. */
void list_index_build(struct tree *tree, struct sql_context *context, struct node *node);
/** Begins the search for a value. Returns false if all items are candidates. */
bool list_index_search(const struct list_index *index, struct sql_context *context,
                       const struct sql_value *value, struct list_search *search);
/** Returns the next candidate as an index of the node's children, or INT_MAX after the last. */
int list_index_next(struct list_search *search);

#endif
