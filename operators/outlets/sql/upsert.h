/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Upsert: the statements that make a table's row equal to the fields of a record, or delete it.
 * Only the columns whose fields the record has are named, so the others stay as they are, or get
 * their defaults in a new row. Names come from the database's catalogue, never from a record.
 */
#ifndef LEAT_OUTLETS_UPSERT_H
#define LEAT_OUTLETS_UPSERT_H

#include "outlets/sql/keys.h"

struct upsert_column {
    const char *name;
    /* These three are for the primary key. The column may round a value to `places` (-1: to a day),
       and then a key finds its row only after a cast to this type. */
    const char *cast;
    int places;
    bool folds, pads; /* Its collation ignores case or accents, or blanks at the end. */
    bool key;         /* It is part of the primary key. */
    bool generated;   /* The database computes it, so its field is ignored. */
    bool identity;    /* It is generated, but a new row may bring its value. */
    bool binary;      /* Its field is base64. */
    bool json;
    bool varbit;
    bool verbatim; /* A string or an integer that was written to it equals what it stores. */
};

enum { UPSERT_WARNINGS = 100 };

/** UPSERT_MERGE fails with this text in the message if a row that must exist does not. */
#define UPSERT_NO_ROW "leat found no row"

/** A sink reads the columns for each batch, so it notices new ones. */
struct upsert_table {
    const char *name; /* as the user wrote it */
    enum sql_dialect dialect;
    struct upsert_column *columns;
    size_t count;
    uint64_t warned[UPSERT_WARNINGS]; /* hashes of the fields that had no column */
    size_t warned_count;
    bool warned_of_key;
    bool deferrable; /* PostgreSQL checks the primary key late, which excludes ON CONFLICT. */
    bool deletes;    /* Tombstones delete rows by the primary key. */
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
    UPSERT_INSERT, /* follows an UPDATE that has found no row */
    UPSERT_MERGE   /* both in one statement of PostgreSQL */
};

/** Refuses a table without a primary key, and warns of one that merges different keys. */
leat_status upsert_check(const struct upsert_table *table, leat_context *ctx);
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
/** The statement, in scratch memory. Its parameters are the row's values, in their order. */
const char *upsert_text(const struct upsert_table *table, leat_context *ctx,
                        const struct upsert_row *row, enum upsert_form form);
/** Turns the base64 of a string into its bytes. False: the value is something else. */
bool upsert_decode(leat_context *ctx, struct query_value *value);

#endif
