/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gaps: the columns that a row lacks because they are large and unchanged (base/unchanged.h). A
 * member that is such a field alone stays a gap in the result. Any other use fails the record when
 * SQLite reads the field.
 */
#include "base/unchanged.h"
#include "columns.h"
#include "statement.h"

#include <stdlib.h>
#include <string.h>

struct gap_path {
    struct gap_path *next;
    int field;       /* the object that SQLite applies it to; -1 is the value */
    bool falls_back; /* as gaps_falls_back says */
    bool deferred;   /* It has no say in whether there is a row. */
    char text[];
};

void gaps_free_paths(struct gap_path *paths)
{
    while (paths != NULL) {
        struct gap_path *next = paths->next;
        free(paths);
        paths = next;
    }
}

/* ---- In init ---- */

/* Whether the token stands in a result column of the outermost SELECT, and that has no say in which
   rows there are. A condition that names such a column has been refused. */
static bool is_only_result(const struct token *token)
{
    if (token->clause != CLAUSE_COLUMNS || token->select == NULL ||
        token->select[-1].kind != TOKEN_END) {
        return false;
    }
    while (token->kind != TOKEN_END && !token_is_one_of(token, "having except intersect limit")) {
        token++;
    }
    return token->kind == TOKEN_END;
}

bool gaps_add_path(struct gaps *gaps, const struct token *value, int field, const char *path,
                   bool falls_back)
{
    struct gap_path *made = malloc(sizeof *made + strlen(path) + 1);
    if (made == NULL) {
        return false;
    }
    made->next = gaps->drafted;
    made->field = field;
    made->falls_back = falls_back;
    made->deferred = is_only_result(value);
    memcpy(made->text, path, strlen(path) + 1);
    gaps->drafted = made;
    return true;
}

bool gaps_falls_back(const struct token *first, const struct token *last)
{
    if (!token_is(first - 1, "(") || !token_is_one_of(first - 2, "coalesce ifnull") ||
        !token_is(last + 1, ",")) {
        return false;
    }
    const struct token *other = last + 2;
    other += token_is(other, "json_extract") && token_is(other + 1, "(") ? 2 : 0;
    return (other->kind == TOKEN_NAME || other->kind == TOKEN_PATH) &&
           step_is_one_of(token_first_step(other), "state before");
}

/* Under another key the gap would be filled from another row, and a state would lose it. */
static bool is_passed_on(const struct statement *statement, const struct draft *draft,
                         const struct token *token)
{
    if (statement->names_key || draft->database->keyed) {
        return false;
    }
    for (int i = 0; i < statement->column_count; i++) {
        const struct result_column *column = &statement->columns[i];
        if (column->role == COLUMN_MEMBER && column->field == draft_mark(draft, token)->field &&
            (column->token == token || column->token == token + 2) &&
            draft_is_field_alone(draft, token)) {
            return true;
        }
    }
    return false;
}

static bool reads_record(const struct token *token)
{
    return (token->kind == TOKEN_NAME || token->kind == TOKEN_PATH) &&
           step_is_one_of(token_last_step(token),
                          "value timestamp topic partition offset header current_date "
                          "current_time current_timestamp");
}

bool gaps_add_statement(struct statement *statement, const struct draft *draft)
{
    uint8_t *uses = draft->database->gaps.uses;
    statement->paths = draft->database->gaps.drafted;
    draft->database->gaps.drafted = NULL;
    size_t count = 0;
    bool reads_more = (statement->uses & USES_DATES) != 0;
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        int field = draft_mark(draft, token)->field;
        if (field < 0) {
            reads_more = reads_more || reads_record(token);
            continue;
        }
        bool tolerated = is_passed_on(statement, draft, token) ||
                         (draft->database->keyed && gaps_falls_back(token, token));
        uses[field] = tolerated && uses[field] != GAP_NEEDED ? GAP_TOLERATED : GAP_NEEDED;
        count++;
    }
    int *input = statement->inputs = reads_more ? NULL : malloc((count + 1) * sizeof *input);
    if (input == NULL) {
        return reads_more;
    }
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        if (draft_mark(draft, token)->field >= 0) {
            *input++ = draft_mark(draft, token)->field;
        }
    }
    *input = -1;
    return true;
}

/* ---- For a record ---- */

/* NULL unless it is a field of the value, and the row has a note. */
static const char *name_of(const struct database *database, int field)
{
    bool concerned = record_fields_source(database->fields, field) == FIELD_OF_VALUE &&
                     unchanged_note(database->row.record).data != NULL;
    return concerned ? record_fields_name(database->fields, database->row.ctx, field) : NULL;
}

static leat_json_field entry_of(const struct database *database, int field)
{
    const char *name = name_of(database, field);
    return name == NULL ? (leat_json_field){0} : unchanged_find(database->row.record, name);
}

/* A new key has no state to fall back on. */
static bool has_old_state(const struct database *database)
{
    return database->row.before.data != NULL;
}

const char *gaps_explain_field(const struct database *database, int field)
{
    bool tolerated = database->gaps.uses[field] == GAP_TOLERATED &&
                     (!database->keyed || has_old_state(database));
    const char *name = tolerated ? NULL : name_of(database, field);
    return name == NULL ? NULL : unchanged_explain(database->row.ctx, database->row.record, name);
}

const char *gaps_explain_paths(struct database *database, int field)
{
    struct gaps *gaps = &database->gaps;
    if (gaps->running == NULL || unchanged_note(database->row.record).data == NULL) {
        return NULL;
    }
    for (const struct gap_path *path = gaps->running; path != NULL; path = path->next) {
        const char *why =
            path->field != field || (path->falls_back && has_old_state(database))
                ? NULL
                : unchanged_explain(database->row.ctx, database->row.record, path->text);
        if (why != NULL && !path->deferred) {
            return why;
        }
        gaps->deferred = why != NULL ? why : gaps->deferred;
    }
    return NULL;
}

bool gaps_omit(const struct statement *statement, int column)
{
    leat_json_kind kind = entry_of(statement->database, statement->columns[column].field).kind;
    return kind == LEAT_JSON_TRUE || kind == LEAT_JSON_FALSE;
}

leat_bytes gaps_note(const struct statement *statement)
{
    leat_context *ctx = statement->database->row.ctx;
    leat_bytes note = {0};
    for (int i = 0; i < statement->column_count; i++) {
        const struct result_column *column = &statement->columns[i];
        leat_json_field entry = column->role == COLUMN_MEMBER
                                    ? entry_of(statement->database, column->field)
                                    : (leat_json_field){0};
        if (entry.kind == LEAT_JSON_ABSENT) {
            continue;
        }
        char *longer = leat_scratch(ctx, note.size + column->before.size + entry.text.size + 1);
        char *end = note.size == 0 ? longer : mempcpy(longer, note.data, note.size - 1);
        end = mempcpy(end, column->before.data, column->before.size);
        end = mempcpy(end, entry.text.data, entry.text.size);
        *end++ = '}';
        *longer = '{';
        note = (leat_bytes){longer, (size_t)(end - longer)};
    }
    return note;
}

int gaps_count_unchanged(const struct statement *statement)
{
    int count = 0;
    for (const int *field = statement->inputs; field != NULL && *field >= 0; field++) {
        if (record_fields_source(statement->database->fields, *field) == FIELD_OF_KEY) {
            continue;
        }
        if (entry_of(statement->database, *field).kind != LEAT_JSON_TRUE) {
            return -1;
        }
        count++;
    }
    return statement->inputs == NULL ? -1 : count;
}
