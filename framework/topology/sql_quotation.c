/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/sql_quotation.h"

#include "base/try.h"
#include "base/wording.h"
#include "record/sql_lexer.h"
#include "topology/sql_facts.h"

#include <strings.h>

static bool skip(const char **at, const char *start)
{
    bool begins = strncmp(*at, start, strlen(start)) == 0;
    *at += begins ? strlen(start) : 0;
    return begins;
}

static const char *skip_token(const char *at)
{
    return at + leat_sql_token(at, SQL_SQLITE).size;
}

/* Appends the longest spelling that begins at `at`, and returns its end, or NULL. Two queries of a
   view may give one generated name two meanings, so both are shown. */
static const char *append_spelled(const struct config *config, const char *node, const char *at,
                                  struct buffer *out)
{
    const char *view = wording_find(node)->name, *written = NULL, *other = NULL, *longest = at;
    for (const struct sql_spelling *spelling = config->sql->spellings; spelling != NULL;
         spelling = spelling->next) {
        const char *end = at;
        if (!skip(&end, spelling->generated) || leat_sql_is_name(*end) ||
            strcmp(spelling->view, view) != 0) {
            continue;
        }
        if (end > longest) {
            written = spelling->written;
            other = NULL;
            longest = end;
        } else if (end == longest && written != NULL &&
                   strcasecmp(written, spelling->written) != 0) {
            other = spelling->written;
        }
    }
    if (written == NULL) {
        return NULL;
    }
    buffer_format(out, "%s%s%s", written, other == NULL ? "" : " or ", other == NULL ? "" : other);
    return longest;
}

/* Returns the end of the column at `at`, or NULL. A join or a ranking puts a step of its own before
   the name. */
static const char *read_column(const char *at, struct sql_column *column)
{
    *column = (struct sql_column){.is_key = skip(&at, LEAT_SQL_BARE_KEY_BEFORE)};
    bool is_item = skip(&at, "item_at(");
    if (!skip(&at, "value.") && !skip(&at, "key.")) {
        return NULL;
    }
    while (skip(&at, "left.") || skip(&at, "right.") || skip(&at, "row.")) {
    }
    const char *end = skip_token(at);
    while (*end == '[' || (*end == '.' && (leat_sql_is_name(end[1]) || end[1] == '"'))) {
        end = skip_token(end + (*end == '.'));
    }
    column->name = wording_format("%.*s", (int)(end - at), at);
    int index_size = is_item && skip(&end, ", ") ? (int)strspn(end, "-0123456789") : 0;
    if (is_item) {
        column->name = wording_format("%s[%.*s]", column->name.text, index_size, end);
        end += index_size;
    }
    if (is_item && !skip(&end, ")")) {
        return NULL;
    }
    (void)skip(&end, LEAT_SQL_BARE_KEY_AFTER);
    if (skip(&end, "::")) {
        at = end;
        end = skip_token(end);
        size_t digits = *end == '(' ? strspn(end + 1, "0123456789,") : 0;
        end += digits > 0 && end[1 + digits] == ')' ? digits + strlen("()") : 0;
        column->type = wording_format("%.*s", (int)(end - at), at);
    }
    return end;
}

static bool is_in_parentheses(const char *at, const char *end)
{
    int depth = 0;
    do {
        depth += (*at == '(') - (*at == ')');
        at = skip_token(at);
    } while (depth > 0 && at < end);
    return depth == 0 && at == end && end[-1] == ')';
}

struct leat_words sql_quotation_print(const struct config *config, const char *node,
                                      const char *sql)
{
    AUTO(buffer_finish) struct buffer out = {0};
    for (const char *at = sql, *end = NULL; *at != 0; at = end) {
        struct sql_column column;
        end = append_spelled(config, node, at, &out);
        if (end == NULL && (end = read_column(at, &column)) != NULL) {
            buffer_append_text(&out, column.name.text);
        } else if (end == NULL) {
            end = skip_token(at);
            if (!leat_sql_is_one_of(at, (size_t)(end - at), "all_digits")) {
                buffer_append(&out, at, (size_t)(end - at));
            }
        }
    }
    const char *first = buffer_text(&out), *end = first + out.size;
    for (; first < end && is_in_parentheses(first, end); first++) {
        end--;
    }
    return wording_format("%.*s", (int)(end - first), first);
}

/* The compiler spells each column that it has computed. */
bool sql_quotation_is_declared(const struct config *config, const char *node, const char *sql,
                               struct sql_column *column)
{
    AUTO(buffer_finish) struct buffer spelled = {0};
    const char *end = read_column(sql, column);
    return end != NULL && *end == 0 && column->type.text[0] != 0 &&
           append_spelled(config, node, sql, &spelled) == NULL;
}
