/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gaps: the columns that a row lacks because they are large and unchanged (base/unchanged.h). A
 * member that is such a field, or its cast, stays a gap in the result. Any other use fails the
 * record when the field is read.
 */
#include "base/unchanged.h"
#include "statement.h"

#include <string.h>

/* Returns the name of a field of the value. Returns NULL for other fields, and if the row has no
   note of unchanged columns. */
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
    leat_json_kind kind = entry_of(statement->database, statement->columns[column].copied).kind;
    return kind == LEAT_JSON_TRUE || kind == LEAT_JSON_FALSE;
}

leat_bytes gaps_note(const struct statement *statement)
{
    leat_context *ctx = statement->database->row.ctx;
    leat_bytes note = {0};
    for (int i = 0; i < statement->column_count; i++) {
        const struct result_column *column = &statement->columns[i];
        leat_json_field entry = column->role == COLUMN_MEMBER
                                    ? entry_of(statement->database, column->copied)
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

bool gaps_are_spread(const struct statement *statement, int column)
{
    int field = statement->columns[column].field;
    return field < 0 || entry_of(statement->database, field).kind != LEAT_JSON_ABSENT;
}

int gaps_count_unchanged(const struct statement *statement)
{
    const struct record_fields *fields = statement->database->fields;
    int count = 0;
    if ((statement->uses & USES_MORE_THAN_FIELDS) != 0) {
        return -1;
    }
    for (int field = 0; record_fields_source(fields, field) != FIELD_SOURCES; field++) {
        if (!statement->reads_field[field] || record_fields_source(fields, field) == FIELD_OF_KEY) {
            continue;
        }
        if (entry_of(statement->database, field).kind != LEAT_JSON_TRUE) {
            return -1;
        }
        count++;
    }
    return count;
}
