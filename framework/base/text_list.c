/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text_list.h"

#include "base/bytes.h"

#include <stdlib.h>
#include <string.h>

void text_list_add(struct text_list *list, char *text)
{
    list->items = (char **)memory_resize((void *)list->items, (list->count + 1) * sizeof(char *));
    list->items[list->count++] = text;
}

void text_list_sort(struct text_list *list)
{
    if (list->count > 0) {
        qsort((void *)list->items, list->count, sizeof(char *), texts_compare);
    }
}

void text_list_finish(struct text_list *list)
{
    texts_free(list->items, list->count);
    *list = (struct text_list){0};
}

void texts_free(char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(texts[i]);
    }
    free((void *)texts);
}

bool texts_have(const char *const *texts, size_t count, const char *text)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(texts[i], text) == 0) {
            return true;
        }
    }
    return false;
}

int texts_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}
