/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/hbase/rows.h"

#include "base/try.h"
#include "record/bytes.h"

#include <stdlib.h>
#include <string.h>

enum {
    LONGEST_KEY = 8192,
    LARGEST_CELL = 10 << 20, /* the default of hbase.client.keyvalue.maxsize */
    CELL_OVERHEAD = 24,      /* HBase counts lengths, timestamp and type too. */
    FEW_CELLS = 16           /* So many are searched without a hash table. */
};

static const struct template_rules key_rules = {.label = "row"};

/* ---- Parameters ---- */

static leat_bytes text_of(const char *text)
{
    return *text == 0 ? (leat_bytes){0} : (leat_bytes){text, strlen(text)};
}

leat_status row_rules_init(struct row_rules *rules, leat_context *ctx)
{
    const char *family = leat_param_string(ctx, "family"), *key = leat_param_string(ctx, "row");
    rules->family = text_of(family);
    rules->column = text_of(leat_param_string(ctx, "column"));
    rules->skips_tombstones = strcmp(leat_param_string(ctx, "tombstones"), "skip") == 0;
    if (*family == 0 || strchr(family, ':') != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"family\": expected the name of a column family, without a colon");
    }
    if (*key == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"row\" is empty; give the row's key, such as :key");
    }
    leat_status status = template_read(ctx, &key_rules, key, &rules->query, &rules->key);
    if (status == LEAT_OK && template_is_constant(rules->key)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"row\" has no parameter, so all records would go into one row; write "
                         "one such as :key, or :value.id for a field");
    }
    rules->binds_object = query_reads_object(&rules->query);
    /* As a parameter, the value fails if Debezium has left out a column. */
    size_t size = 0;
    if (status == LEAT_OK && rules->column.data != NULL) {
        status = query_add(&rules->query, ctx, "column", ":value", &size);
    }
    rules->values = calloc(rules->query.count + 1, sizeof *rules->values);
    return rules->values == NULL ? leat_fail(ctx, LEAT_ERR_RETRY, "out of memory") : status;
}

void row_rules_finish(struct row_rules *rules)
{
    template_free(rules->key);
    query_finish(&rules->query);
    free(rules->values);
}

/* ---- Hash tables ---- */

static size_t hash(leat_bytes bytes)
{
    uint64_t sum = leat_bytes_fnv(LEAT_FNV_START, bytes);
    return (size_t)(sum ^ sum >> 32);
}

/* ---- Records ---- */

/* Takes the next field of a value that is an object. */
static bool next_cell(leat_context *ctx, leat_bytes value, size_t *at, struct cell *cell)
{
    leat_json_field name, field;
    if (!leat_json_next(value, at, &name, &field)) {
        return false;
    }
    cell->column = leat_json_bytes(ctx, &name);
    cell->value = field.kind == LEAT_JSON_NULL ? (leat_bytes){"", 0} : leat_json_bytes(ctx, &field);
    return true;
}

static leat_status check_cell(const struct row_rules *rules, leat_context *ctx, leat_bytes key,
                              struct cell cell)
{
    size_t size =
        CELL_OVERHEAD + key.size + rules->family.size + cell.column.size + cell.value.size;
    return size <= LARGEST_CELL
               ? LEAT_OK
               : leat_fail(
                     ctx, LEAT_ERR_RECORD,
                     "the cell %s has %zu bytes with its row key and its name, which is above "
                     "HBase's limit of 10 MiB",
                     leat_utf8_excerpt(cell.column.data, cell.column.size).text, size);
}

static leat_status check_value(const struct row_rules *rules, leat_context *ctx, leat_bytes key,
                               leat_bytes value)
{
    if (rules->column.data != NULL) {
        return check_cell(rules, ctx, key, (struct cell){rules->column, value});
    }
    if (!rules->binds_object) {
        TRY(leat_json_object(ctx, value, NULL, 0));
    }
    struct cell cell;
    size_t at = 0;
    while (value.size > LARGEST_CELL / 2 && next_cell(ctx, value, &at, &cell)) {
        TRY(check_cell(rules, ctx, key, cell));
    }
    return LEAT_OK;
}

static leat_status read_record(const struct row_rules *rules, leat_context *ctx,
                               const leat_record *record, leat_bytes *key)
{
    leat_status status = query_bind(&rules->query, ctx, record, rules->values);
    status = status == LEAT_OK ? template_fill(rules->key, ctx, rules->values, 0, key) : status;
    if (status == LEAT_ERR_RECORD && record->value.data == NULL && record->key.data != NULL) {
        return leat_fail(ctx, status,
                         "the record is a tombstone, and a parameter of \"row\" has no usable "
                         "value; use :key there, or set \"tombstones\" to \"skip\"");
    }
    if (status == LEAT_OK && (key->size == 0 || key->size > LONGEST_KEY)) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"row\" gives a key of %zu bytes, not 1 to 8192",
                         key->size);
    }
    return status == LEAT_OK && record->value.data != NULL
               ? check_value(rules, ctx, *key, record->value)
               : status;
}

/* A slot holds the number of a row from 1 on. */
static struct row *find_row(struct rows *rows, uint32_t *slots, size_t mask, leat_bytes key)
{
    size_t at = hash(key) & mask;
    while (slots[at] != 0 && !leat_bytes_equal(rows->items[slots[at] - 1].key, key)) {
        at = (at + 1) & mask;
    }
    if (slots[at] == 0) {
        rows->items[rows->count] = (struct row){.key = key};
        slots[at] = (uint32_t)++rows->count;
    }
    return &rows->items[slots[at] - 1];
}

leat_status rows_reduce(struct rows *rows, const struct row_rules *rules, leat_context *ctx,
                        const leat_batch *batch)
{
    size_t size = 2;
    while (size < 2 * batch->count) {
        size *= 2;
    }
    uint32_t *slots = memset(leat_scratch(ctx, size * sizeof *slots), 0, size * sizeof *slots);
    struct change *changes = leat_scratch(ctx, batch->count * sizeof *changes);
    *rows = (struct rows){.items = leat_scratch(ctx, batch->count * sizeof *rows->items)};
    for (size_t i = 0; i < batch->count; i++) {
        const leat_record *record = &batch->records[i];
        bool tombstone = record->value.data == NULL;
        if (tombstone && rules->skips_tombstones) {
            continue;
        }
        leat_bytes key = {0};
        leat_status status = read_record(rules, ctx, record, &key);
        if (status == LEAT_OK) {
            struct row *row = find_row(rows, slots, size - 1, key);
            changes[i] = (struct change){record->value, row->last};
            row->last = tombstone ? NULL : &changes[i];
            row->deleted = row->deleted || tombstone;
        } else if ((status = leat_outlet_reject(ctx, i, NULL)) != LEAT_OK) {
            return status;
        }
    }
    return LEAT_OK;
}

/* ---- The cells of a row ---- */

/* The slot that holds the column's number from 1 on, or else the free one for it. */
static size_t *find_slot(const struct rows *rows, leat_bytes column)
{
    size_t mask = 2 * rows->capacity - 1, at = hash(column) & mask;
    while (rows->slots[at] != 0 &&
           !leat_bytes_equal(rows->cells[rows->slots[at] - 1].column, column)) {
        at = (at + 1) & mask;
    }
    return &rows->slots[at];
}

/* Makes room for one more cell after `count`. From FEW_CELLS on, the slots hold all of them. */
static void make_room(struct rows *rows, leat_context *ctx, size_t count)
{
    bool grows = count == rows->capacity;
    if (grows) {
        rows->capacity = count == 0 ? FEW_CELLS : 2 * count;
        struct cell *cells = leat_scratch(ctx, rows->capacity * sizeof *cells);
        rows->cells = count == 0 ? cells : memcpy(cells, rows->cells, count * sizeof *cells);
        rows->slots = leat_scratch(ctx, 2 * rows->capacity * sizeof *rows->slots);
    }
    if (count == FEW_CELLS || (grows && count > FEW_CELLS)) {
        memset(rows->slots, 0, 2 * rows->capacity * sizeof *rows->slots);
        for (size_t i = 0; i < count; i++) {
            *find_slot(rows, rows->cells[i].column) = i + 1;
        }
    }
}

/* Adds the cell unless one of the `count` has its column, and returns the new count. */
static size_t add_cell(struct rows *rows, leat_context *ctx, size_t count, struct cell cell)
{
    for (size_t i = 0; count <= FEW_CELLS && i < count; i++) {
        if (leat_bytes_equal(rows->cells[i].column, cell.column)) {
            return count;
        }
    }
    make_room(rows, ctx, count);
    if (count >= FEW_CELLS) {
        size_t *slot = find_slot(rows, cell.column);
        if (*slot != 0) {
            return count;
        }
        *slot = count + 1;
    }
    rows->cells[count] = cell;
    return count + 1;
}

size_t rows_cells(struct rows *rows, const struct row_rules *rules, leat_context *ctx,
                  const struct row *row, const struct cell **cells)
{
    size_t count = 0;
    for (const struct change *change = row->last; change != NULL; change = change->earlier) {
        struct cell cell = {rules->column, change->value};
        if (rules->column.data != NULL) {
            count = add_cell(rows, ctx, count, cell);
            break;
        }
        for (size_t at = 0; next_cell(ctx, change->value, &at, &cell);) {
            count = add_cell(rows, ctx, count, cell);
        }
    }
    *cells = rows->cells;
    return count;
}
