/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of strings. */
#ifndef LEAT_BASE_TEXT_LIST_H
#define LEAT_BASE_TEXT_LIST_H

#include <stdbool.h>
#include <stddef.h>

/** It owns its strings, and is empty when it is all zero. */
struct text_list {
    char **items;
    size_t count;
};

/** Takes over `text`, which malloc has given. */
void text_list_add(struct text_list *list, char *text);
void text_list_sort(struct text_list *list);
void text_list_finish(struct text_list *list);

/** Frees each string, and then the array. */
void texts_free(char **texts, size_t count);
bool texts_have(const char *const *texts, size_t count, const char *text);
/** Compares two elements of an array of strings, for qsort and bsearch. */
int texts_compare(const void *a, const void *b);

#endif
