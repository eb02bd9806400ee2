/* SPDX-License-Identifier: Apache-2.0 */
#include "case_file.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

static const char mark[] = "\n=== ";

/* Ends the text where the next case begins; that is the new rest. */
static void cut(char **rest)
{
    *rest = strstr(*rest, mark);
    if (*rest != NULL) {
        **rest = '\0';
        *rest += strlen(mark);
    }
}

char *case_file_read(const char *path, char **rest)
{
    FILE *file = fopen(path, "r");
    cr_assert_not_null(file, "%s", path);
    char *text = NULL;
    size_t size = 0;
    cr_assert(getdelim(&text, &size, '\0', file) > 0, "%s", path);
    cr_assert_eq(fclose(file), 0);
    *rest = text;
    cut(rest);
    return text;
}

char *case_next(char **rest, const char **name)
{
    char *text = *rest;
    if (text == NULL) {
        return NULL;
    }
    cut(rest);
    *name = strsep(&text, "\n");
    return text;
}
