/* SPDX-License-Identifier: Apache-2.0 */
/*
 * part_upsert: remembers the row of each key of a table, and passes it with the key's next record
 * (record/extensions/replaced_rows.h). So a sink with `upsert` can delete that row, whichever
 * columns are its primary key.
 *
 * The keys of a ranking end with the rank. Its rows move from rank to rank, so the changes of one
 * partition must keep their order. The node's `by` is therefore the key without that *suffix*.
 *
 * The rows of a ranked table also move between partitions. If columns give a row's *identity*, all
 * keys have one `by`, and the node finds the other keys at which a replaced row stands.
 */
#include "base/joined.h"
#include "base/scratch.h"
#include "base/stored.h"
#include "base/try.h"
#include "leat/json.h"
#include "record/extensions/fields.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/replaced_rows.h"

#include <stdlib.h>
#include <string.h>

struct upsert {
    leat_store *rows, *identities;
    int64_t ranks;
    const char *rank_column;
    bool is_unordered;
    size_t identity_count;
    const char *identity[];
};

static leat_status upsert_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    (void)self;
    return stored_find_escaped_key(ctx, stored, stored->key);
}

static leat_status upsert_init(leat_context *ctx, void **self)
{
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | NODE_MIRRORS_SINK);
    leat_declare_parts(ctx, LEAT_PARTS_KEY_HEADER, 0);
    leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    leat_declare_input(ctx, 0, LEAT_PORT_TABLE, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_TABLE | LEAT_PORT_KEEPS_KEY, 0);
    leat_declare_passes_fields(ctx, 0);
    leat_declare_split(ctx, upsert_find_key);
    leat_declare_state(ctx, 1, NULL, 0);
    leat_store *rows = NULL, *identities = NULL;
    TRY(leat_store_open(ctx, "rows", &rows));
    TRY(leat_store_open(ctx, "identities", &identities));
    size_t count = leat_param_count(ctx, "identity");
    struct upsert *upsert = malloc(sizeof *upsert + count * sizeof *upsert->identity);
    if (upsert == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    *upsert = (struct upsert){rows,
                              identities,
                              leat_param_int(ctx, "ranks"),
                              leat_param_string(ctx, "rank_column"),
                              leat_param_bool(ctx, "unordered"),
                              count};
    for (size_t i = 0; i < count; i++) {
        upsert->identity[i] = leat_param_item(ctx, "identity", i);
    }
    *self = upsert;
    return LEAT_OK;
}

/* A row may have been written before the job had this node. Returns the columns that its key gives.
 * `suffix` is #RANK if there is a `rank_column`. */
static leat_bytes columns_of_key(const struct upsert *upsert, leat_context *ctx, leat_bytes key,
                                 leat_bytes suffix)
{
    const leat_bytes none = {"{}", 2};
    key = key.size == strlen("all") && memcmp(key.data, "all", key.size) == 0 ? none : key;
    if (upsert->ranks <= 1 && upsert->identity_count == 0) {
        return key;
    }
    if (upsert->rank_column[0] == 0 || suffix.size < 2 ||
        leat_json_scan(key, NULL, 0, &(size_t){0}) != NULL) {
        return none;
    }
    leat_json_writer *writer = leat_json_begin(ctx);
    leat_json_field name, value;
    for (size_t at = 0; leat_json_next(key, &at, &name, &value);) {
        leat_bytes text = leat_json_bytes(ctx, &name);
        leat_json_put_field(writer, scratch_copy(ctx, text.data, text.size).data, &value);
    }
    value = (leat_json_field){.kind = LEAT_JSON_NUMBER, .text = stored_after(suffix, 1)};
    leat_json_put_field(writer, upsert->rank_column, &value);
    return leat_json_end(writer);
}

/* Stores the record's row, and gives the one before, or null. */
static leat_status replace_row(const struct upsert *upsert, leat_context *ctx,
                               const leat_record *record, leat_bytes suffix, leat_bytes *old)
{
    struct stored_key made = stored_key_begin(ctx, record->key, suffix.size);
    memcpy(made.data + made.size, suffix.data, suffix.size);
    const leat_bytes key = {made.data, made.size + suffix.size};
    leat_status status = leat_get(upsert->rows, key, old);
    TRY(status == LEAT_NOT_FOUND ? LEAT_OK : status);
    *old = status == LEAT_OK ? scratch_copy(ctx, old->data, old->size) : (leat_bytes){0};
    if (record->value.data != NULL) {
        return leat_put(upsert->rows, key, record->value);
    }
    return old->data == NULL ? LEAT_OK : leat_remove(upsert->rows, key);
}

/* Returns the beginning of the keys that list a row in the store `identities`. */
static leat_bytes identity_of(const struct upsert *upsert, leat_context *ctx, leat_bytes by,
                              leat_bytes row)
{
    uint32_t hash = STORED_HASH_START; /* A collision only repeats another row. */
    for (size_t i = 0; i < upsert->identity_count; i++) {
        leat_json_field field = {upsert->identity[i]};
        (void)leat_json_scan(row, &field, 1, &(size_t){0});
        hash = stored_hash(stored_hash_bytes(hash, field.text.data, field.text.size), "");
    }
    struct stored_key prefix = stored_key_begin(ctx, by, sizeof hash);
    stored_key_add_number(&prefix, hash);
    return stored_key_bytes(&prefix);
}

/* Lists the row under its identity, or takes it off that list. Takes a null row. */
static leat_status list_row(const struct upsert *upsert, leat_context *ctx, leat_bytes by,
                            leat_bytes suffix, leat_bytes row, bool is_present)
{
    return upsert->identity_count == 0 || row.data == NULL
               ? LEAT_OK
               : leat_put(upsert->identities,
                          joined_bytes(ctx, identity_of(upsert, ctx, by, row), suffix),
                          (leat_bytes){is_present ? "" : NULL, 0});
}

static bool is_last_rank(const struct upsert *upsert, leat_bytes suffix)
{
    int64_t rank = 0;
    return upsert->ranks > 1 && suffix.size > 1 && *(const char *)suffix.data == '#' &&
           leat_json_integer(stored_after(suffix, 1), 0, &rank, NULL) && rank == upsert->ranks;
}

/* The row that the sink has just deleted may have reached its new rank before. And a row that
 * leaves the last rank may have shared its primary key with a better one. */
static leat_status repeat_other_ranks(const struct upsert *upsert, leat_context *ctx,
                                      const leat_record *record, leat_bytes suffix, leat_bytes old)
{
    const leat_header headers[] = {{LEAT_REPLACES_HEADER, {"", 0}},
                                   {LEAT_PARTITION_KEY_HEADER, record->key}};
    leat_record row = {.timestamp_ms = record->timestamp_ms, .headers = headers, .header_count = 2};
    const struct stored_key escaped = stored_key_begin(ctx, record->key, 0);
    bool has_identity = upsert->identity_count > 0;
    const leat_bytes all = stored_key_bytes(&escaped),
                     prefix = has_identity ? identity_of(upsert, ctx, record->key, old) : all;
    leat_cursor *cursor = NULL;
    leat_bytes key;
    leat_status status = leat_scan(has_identity ? upsert->identities : upsert->rows, prefix,
                                   (leat_bytes){0}, LEAT_PREFIX, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &key, &row.value)) == LEAT_OK) {
        key = stored_after(key, prefix.size);
        if (key.size != suffix.size || memcmp(key.data, suffix.data, key.size) != 0) {
            row.key = joined_bytes(ctx, record->key, key);
            status = leat_get(upsert->rows, joined_bytes(ctx, all, key), &row.value);
            status = status == LEAT_OK          ? leat_forward(ctx, 0, &row)
                     : status == LEAT_NOT_FOUND ? LEAT_OK
                                                : status;
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status upsert_process(void *self, leat_context *ctx, const leat_record *record)
{
    const struct upsert *upsert = self;
    uint32_t count = record->header_count;
    if (count == 0 || strcmp(record->headers[count - 1].name, LEAT_KEY_HEADER) != 0 ||
        record->headers[count - 1].value.size < record->key.size) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "a row came without its key; give the node a `by` that is the beginning of the key");
    }
    leat_record out = *record;
    out.key = record->headers[--count].value;
    TRY(stored_check_key(ctx, out.key, "it names the row of a table"));
    leat_bytes suffix = stored_after(out.key, record->key.size), old;
    TRY(replace_row(upsert, ctx, record, suffix, &old));
    TRY(list_row(upsert, ctx, record->key, suffix, old, false));
    TRY(list_row(upsert, ctx, record->key, suffix, record->value, true));
    leat_header *headers = leat_scratch(ctx, (count + 3) * sizeof *headers);
    memcpy(headers, record->headers, count * sizeof *headers);
    headers[count++] =
        (leat_header){LEAT_REPLACES_HEADER, old.data == NULL ? (leat_bytes){"", 0} : old};
    if (old.data == NULL && record->value.data == NULL) {
        headers[count++] = (leat_header){LEAT_MAY_REPLACE_HEADER,
                                         columns_of_key(upsert, ctx, record->key, suffix)};
    }
    if (upsert->ranks > 1 || upsert->identity_count > 0) {
        headers[count++] = (leat_header){LEAT_PARTITION_KEY_HEADER, record->key};
    }
    out.headers = headers;
    out.header_count = count;
    TRY(leat_forward(ctx, 0, &out));
    return (upsert->is_unordered || upsert->identity_count > 0 || is_last_rank(upsert, suffix)) &&
                   old.data != NULL
               ? repeat_other_ranks(upsert, ctx, record, suffix, old)
               : LEAT_OK;
}

static const leat_param params[] = {
    {"ranks", LEAT_PARAM_INT, "0", "the most ranks of a partition, if the table is a ranking"},
    {"rank_column", LEAT_PARAM_STRING, "", "the column that shows the rank"},
    {"unordered", LEAT_PARAM_BOOL, "false",
     "the changes of different ranks may overtake each other"},
    {"identity", LEAT_PARAM_LIST, "", "the columns that a row keeps when it moves to another key"},
    {0},
};

static const leat_store_spec stores[] = {
    {"rows", "the key -> the row that the sink has got last", 0},
    {"identities", "with identity: its hash, and a key that has the row", 0},
    {0},
};

LEAT_OPERATOR(.name = "upsert", .version = "0.1.0",
              .summary = "tells a sink with upsert which row a record replaces", .params = params,
              .stores = stores, .init = upsert_init, .process = upsert_process, .close = free);
