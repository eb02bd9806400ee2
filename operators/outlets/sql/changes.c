/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/changes.h"

#include <string.h>
#include <strings.h>

bool changes_is_event(const leat_record *record)
{
    return leat_header_find(record, "leat.op").data != NULL;
}

leat_bytes changes_deleted_row(const leat_record *record)
{
    bool concerned = record->key.size == 0 && record->value.data == NULL;
    return concerned ? leat_header_find(record, "leat.before") : (leat_bytes){0};
}

static bool is_symbol(struct sql_token token, char symbol)
{
    return token.kind == SQL_SYMBOL && *token.text == symbol;
}

static bool spells(struct sql_token token, const char *name)
{
    size_t quote = token.kind == SQL_NAME;
    return token.size == strlen(name) + 2 * quote &&
           strncasecmp(token.text + quote, name, strlen(name)) == 0;
}

/* Whether the arguments that begin at `at` are the parameter or its column in the new row, and then
   a stored column: (?, notes), (excluded.notes, t.notes) or (VALUES(notes), notes). */
static bool falls_back(const struct query *query, const struct query_parameter *parameter,
                       enum sql_dialect dialect, const char *at)
{
    bool is_new = false;
    struct sql_token token = leat_sql_next(at, dialect);
    for (int depth = 0; depth > 0 || !is_symbol(token, ',');
         token = leat_sql_next(token.text + token.size, dialect)) {
        depth += is_symbol(token, '(') - is_symbol(token, ')');
        if (token.kind == SQL_END || depth < 0) {
            return false;
        }
        is_new = is_new || token.text == query->text + parameter->offset ||
                 spells(token, parameter->path);
    }
    token = leat_sql_next(token.text + 1, dialect);
    bool is_column = token.kind == SQL_NAME || (token.kind == SQL_WORD && *token.text > '9');
    return is_new && is_column;
}

void changes_read_query(struct query *query, enum sql_dialect dialect)
{
    for (struct sql_token token = leat_sql_next(query->text, dialect); token.kind != SQL_END;
         token = leat_sql_next(token.text + token.size, dialect)) {
        struct sql_token next = leat_sql_next(token.text + token.size, dialect);
        if (!leat_sql_is_one_of(token.text, token.size, "COALESCE IFNULL") ||
            !is_symbol(next, '(')) {
            continue;
        }
        for (size_t i = 0; i < query->count; i++) {
            struct query_parameter *parameter = &query->parameters[i];
            parameter->keeps_stored |=
                query_is_field(parameter) && falls_back(query, parameter, dialect, next.text + 1);
        }
    }
}
