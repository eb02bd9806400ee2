/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the generated SQL in a message by what the user has written. */
#include "cli/sql_wording/steps.h"
#include "record/sql_lexer.h"

#include <strings.h>

/* Two queries of a view may give one generated name two meanings, so both are shown. */
static const char *translate_spelled(struct translation *translation, const char *at)
{
    const char *written = NULL, *other = NULL;
    size_t longest = 0;
    for (const struct sql_spelling *spelling = translation->names->spellings; spelling != NULL;
         spelling = spelling->next) {
        if (*at != *spelling->generated || !begins_with(at, spelling->generated) ||
            strcmp(spelling->view, translation->subject->statement) != 0) {
            continue;
        }
        size_t size = strlen(spelling->generated);
        if (size > longest && !leat_sql_is_name(at[size])) {
            written = spelling->written;
            other = NULL;
            longest = size;
        } else if (size == longest && written != NULL &&
                   strcasecmp(written, spelling->written) != 0) {
            other = spelling->written;
        }
    }
    if (written == NULL) {
        return NULL;
    }
    buffer_format(&translation->result, "%s%s%s", written, other == NULL ? "" : " or ",
                  other == NULL ? "" : other);
    return at + longest;
}

static const char *skip_token(const char *at)
{
    return at + leat_sql_token(at, SQL_SQLITE).size;
}

/* A column is a path and a cast. A join or a ranking puts a step of its own before the name. */
static const char *translate_column(struct translation *translation, const char *at)
{
    const char *name = strchr(at, '.') + 1;
    while (begins_with(name, "left.") || begins_with(name, "right.") || begins_with(name, "row.")) {
        name = strchr(name, '.') + 1;
    }
    const char *end = name - 1;
    while (*end == '[' || (*end == '.' && (leat_sql_is_name(end[1]) || end[1] == '"'))) {
        end = skip_token(end + (*end == '.'));
    }
    if (end < name) {
        return NULL;
    }
    int size = (int)(end - name);
    bool is_cast = begins_with(end, "::");
    if (is_cast) {
        end = skip_token(end + strlen("::"));
        size_t digits = *end == '(' ? strspn(end + 1, "0123456789,") : 0;
        end += digits > 0 && end[1 + digits] == ')' ? digits + strlen("()") : 0;
    }
    bool is_alone = is_cast && translation_ends_with(translation, " in ") && *end == ',';
    buffer_format(&translation->result, "%s%.*s", is_alone ? "the column " : "", size, name);
    return end;
}

const char *translate_quotation(struct translation *translation, const char *at)
{
    if (translation->subject == NULL || !translation->subject->is_generated ||
        translation->result.size <= translation->subject_at || leat_sql_is_name(at[-1]) ||
        at[-1] == '.' || translation_ends_with(translation, "the text \"") ||
        translation_ends_with(translation, "the field \"")) {
        return NULL;
    }
    const char *end = translate_spelled(translation, at);
    return end == NULL && (begins_with(at, "value.") || begins_with(at, "key."))
               ? translate_column(translation, at)
               : end;
}
