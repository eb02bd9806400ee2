/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a translation (sql_wording.h). Private to this directory. */
#ifndef LEAT_CLI_SQL_WORDING_STEPS_H
#define LEAT_CLI_SQL_WORDING_STEPS_H

#include "cli/sql_wording/job_names.h"

#include <string.h>

struct translation {
    const struct job_names *names;
    const struct named_node *subject; /* It may be NULL. */
    size_t subject_at;    /* Before it stands only a place, such as a file or a topic. */
    struct buffer result; /* This is the step's result so far. */
};

/* A step appends the translation of the text at `at`, and returns the end of what it has
   translated. It returns NULL if that text stays. */
const char *translate_quotation(struct translation *translation, const char *at);
const char *translate_phrase(struct translation *translation, const char *at);

static inline bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static inline bool translation_ends_with(const struct translation *translation, const char *end)
{
    const struct buffer *result = &translation->result;
    size_t size = strlen(end);
    return result->size >= size && memcmp(result->data + result->size - size, end, size) == 0;
}

#endif
