/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/parquet/row.h"

#include "base/try.h"
#include "outlets/sql/ignored.h"
#include "record/json/picks.h"

#include <stdlib.h>
#include <string.h>

enum { ID_SIZE = 32, FIELD_SIGNS = sizeof "\"\":," - 1 };

struct field {
    const struct leat_json_pick *pick;
    bool described; /* The host has the text of the warning that the field never comes. */
    bool settled;   /* The field has come, or that warning was given. */
};

struct row_reader {
    const struct schema *schema;
    const struct query *path;
    struct leat_picks picks;
    struct field *fields; /* by column */
    struct cell *cells;
};

struct row_reader *row_reader_create(const struct schema *schema, const struct query *path)
{
    struct row_reader *reader = calloc(1, sizeof *reader);
    if (reader == NULL) {
        return NULL;
    }
    reader->schema = schema;
    reader->path = path;
    reader->fields = calloc(schema->count, sizeof *reader->fields);
    reader->cells = calloc(schema->count, sizeof *reader->cells);
    bool good = reader->fields != NULL && reader->cells != NULL;
    for (size_t i = 0; good && i < schema->count; i++) {
        const char *name = schema->columns[i].name;
        const struct leat_path_step step = {.name = {name, strlen(name)}};
        reader->fields[i].pick = leat_picks_step(&reader->picks, &reader->picks.root, &step);
        good = reader->fields[i].pick != NULL;
    }
    if (!good) {
        row_reader_destroy(reader);
        return NULL;
    }
    return reader;
}

void row_reader_destroy(struct row_reader *reader)
{
    if (reader != NULL) {
        leat_picks_clear(&reader->picks);
        free(reader->fields);
        free(reader->cells);
        free(reader);
    }
}

static void expect_field(struct row_reader *reader, leat_context *ctx, size_t index, bool present)
{
    struct field *field = &reader->fields[index];
    char id[ID_SIZE];
    (void)snprintf(id, sizeof id, "column_%zu", index + 1);
    if (!present && !field->described) {
        field->described = true;
        leat_expect_text(ctx, id,
                         "no record so far has a field for the column \"%s\", so it is null; check "
                         "its spelling, and flatten a nested field with \"select\"",
                         reader->schema->columns[index].name);
    }
    field->settled = !leat_expect(ctx, id, present);
}

/* Whether the names of the directories hold the value of this field. */
static bool is_in_path(const struct query *path, leat_bytes name)
{
    for (size_t i = 0; i < path->count; i++) {
        const char *field = path->parameters[i].path;
        if (path->parameters[i].part == QUERY_VALUE && field != NULL &&
            strlen(field) == name.size && memcmp(field, name.data, name.size) == 0) {
            return true;
        }
    }
    return false;
}

static leat_status check_extra_fields(const struct row_reader *reader, leat_context *ctx,
                                      leat_bytes object)
{
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        leat_bytes text = leat_json_bytes(ctx, &name);
        if (leat_json_pick_child(&reader->picks.root, text, false) == NULL &&
            !is_in_path(reader->path, text)) {
            TRY(ignored_check(ctx, "\"parquet\"", text, &value));
        }
    }
    return LEAT_OK;
}

leat_status row_read(struct row_reader *reader, leat_context *ctx, leat_bytes value,
                     const struct row **row)
{
    const leat_json_field root = leat_json_root(value);
    reader->picks.scanned = NULL;
    if (root.kind != LEAT_JSON_OBJECT || !leat_picks_scan(&reader->picks, value)) {
        (void)leat_json_scan_object(ctx, value, NULL, 0); /* It words the error. */
        return LEAT_ERR_RECORD;
    }
    size_t count = 0;
    size_t known_size = 1; /* A compact object of this size has no space for another field. */
    for (uint32_t i = 0; i < reader->schema->count; i++) {
        const struct leat_json_pick *pick = reader->fields[i].pick;
        bool present = pick->scan == reader->picks.root.scan;
        if (!reader->fields[i].settled) {
            expect_field(reader, ctx, i, present);
        }
        if (!present) {
            continue;
        }
        known_size += FIELD_SIGNS + pick->name.size + pick->value.text.size +
                      (pick->value.kind == LEAT_JSON_STRING ? 2 : 0);
        if (pick->value.kind != LEAT_JSON_NULL) {
            struct cell *cell = &reader->cells[count++];
            *cell = (struct cell){.column = i};
            TRY(cell_convert(ctx, &reader->schema->columns[i], &pick->value, cell));
        }
    }
    if (known_size != value.size) {
        TRY(check_extra_fields(reader, ctx, root.text));
    }
    struct row *made = leat_scratch(ctx, sizeof *made + count * sizeof *made->cells);
    made->count = count;
    memcpy(made->cells, reader->cells, count * sizeof *made->cells);
    *row = made;
    return LEAT_OK;
}
