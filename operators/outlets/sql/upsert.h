/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Upsert: the statements that make a table's row equal to the fields of a record, or delete it.
 * Only the columns whose fields the record has are named, so the others stay as they are, or get
 * their defaults in a new row. Names come from the database's catalogue, never from a record.
 */
#ifndef LEAT_OUTLETS_UPSERT_H
#define LEAT_OUTLETS_UPSERT_H

#include "outlets/sql/keys.h"
#include "outlets/sql/statements.h"
#include "record/extensions/sink_input.h"
#include "record/name_index.h"

struct upsert_column {
    const char *name;
    /* These four are for the primary key. The column may round a value to `places` (-1: to a day),
       and then a key finds its row only after a cast to this type. */
    const char *cast;
    int places;
    bool merges; /* Its collation may ignore case, accents, or blanks at the end. */
    int width;   /* It fills its texts with blanks to so many characters, or this is 0. */
    bool key;    /* It is part of the primary key. */
    /* primary_key.c sets these two. The *row key* tells the rows of this sink from each other and
       from those of other writers: it is the input's key, and the constants in the primary key. */
    bool in_row_key;
    const struct leat_constant *constant;
    bool generated; /* The database computes it, so its field is ignored. */
    bool identity;  /* It is generated, but a new row may bring its value. */
    bool binary;    /* Its field is base64. */
    bool json;
    bool varbit;
    bool verbatim; /* A string or an integer that was written to it equals what it stores. */
};

/** UPSERT_MERGE fails with this text in the message if a row that must exist does not. */
#define UPSERT_NO_ROW "leat found no row"
/** In a table that `is_wider`, it fails with this text if another row has the row key. */
#define UPSERT_OTHER_ROW "leat found another row"

/** A sink reads the columns for each batch, so it notices new ones. */
struct upsert_table {
    const char *name; /* as the user wrote it */
    enum sql_dialect dialect;
    struct upsert_column *columns;
    size_t count;
    struct leat_name_index by_name; /* upsert_index_columns makes it. */
    const char *key_column;         /* This parameter may be empty. */
    struct leat_sink_input input;
    bool updates_first; /* PostgreSQL cannot use ON CONFLICT, as for a key that is checked late. */
    bool deletes;       /* Tombstones delete rows by the primary key. */
    bool may_use_row_key; /* The columns `in_row_key` find a row whose primary key is not known. */
    /* The primary key has columns beyond the row key, and no record tells their former values. */
    bool is_wider;
    const char *wider_advice; /* It then says how to tell them, and is scratch memory. */
    struct keys_seen seen;
};

/** What a record says of a row. Identity columns and then the primary key come last. */
struct upsert_row {
    size_t *columns;
    struct query_value *values; /* QUERY_BYTES for binary columns, ready JSON for JSON columns */
    size_t count, identities, keys;
    bool deleted; /* The stored row stays if it differs in one of the values before the key. */
    const char *lacking; /* NULL, or why the row must exist: it keeps a value that is left out. */
};

enum upsert_form {
    UPSERT_DELETE,
    UPSERT_UPDATE,
    UPSERT_INSERT, /* follows an UPDATE that has found no row; `is_wider` may suppress it */
    UPSERT_MERGE   /* both in one statement of PostgreSQL */
};

/** In `open`. Returns the table without its columns. */
struct upsert_table upsert_open(const struct statements *statements, enum sql_dialect dialect,
                                leat_context *ctx);

/** Call this after the names of the columns were read. The index is scratch memory. */
void upsert_index_columns(struct upsert_table *table, leat_context *ctx);

size_t upsert_count_keys(const struct upsert_table *table);
/** Whether a key that is not an object is known to be the value of this column. */
bool upsert_takes_bare_key(const struct upsert_table *table, const char *column);

enum { UPSERT_STEP_LIMIT = 2 };

/** Lists the records that stand for this one, and returns their number. That is the record itself,
 *  unless it names a row that it replaces (record/extensions/replaced_rows.h). */
size_t upsert_list_steps(struct upsert_table *table, leat_context *ctx, const leat_record *record,
                         leat_record steps[UPSERT_STEP_LIMIT]);
/** Fills the row, in scratch memory. LEAT_ERR_RECORD: the record cannot be a row of the table. */
leat_status upsert_bind(struct upsert_table *table, leat_context *ctx, const leat_record *record,
                        struct upsert_row *row);
/** Whether two rows have the same statements. `other` may be all zero. */
bool upsert_is_alike(const struct upsert_row *row, const struct upsert_row *other);
/** The statement, in scratch memory. Its parameters are the row's values, in their order. In MySQL,
 *  the keys for which upsert_repeats is true then follow once more. */
const char *upsert_text(const struct upsert_table *table, leat_context *ctx,
                        const struct upsert_row *row, enum upsert_form form);
bool upsert_repeats(const struct upsert_table *table, size_t column, enum upsert_form form);
/** Words the failure of an INSERT that has met the primary key, although no UPDATE found the row.
 *  `why` is the database's text. */
leat_status upsert_refuse_duplicate(const struct upsert_table *table, leat_context *ctx,
                                    const char *why);
/** Fails a tombstone, or a new row whose row key another row has, in a table that `is_wider`. */
leat_status upsert_refuse_wider(const struct upsert_table *table, leat_context *ctx,
                                bool is_tombstone);
/** Turns the base64 of a string into its bytes. False: the value is something else. */
bool upsert_decode(leat_context *ctx, struct query_value *value);

#endif
