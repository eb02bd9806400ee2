/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fields that the statements of one database name. The first read of a field scans the column
 * that holds it, and finds all others too. This module also warns of a field that no record has.
 */
#ifndef LEAT_OPERATORS_RECORD_FIELDS_H
#define LEAT_OPERATORS_RECORD_FIELDS_H

#include "record/json/picks.h"

enum { FIELD_LIMIT = 500, FIELD_NO_MEMORY = -1, FIELD_TOO_MANY = -2 };

enum field_source {
    FIELD_OF_VALUE,
    FIELD_OF_KEY,
    FIELD_OF_STATE,
    FIELD_OF_BEFORE,
    FIELD_OF_GROUP,
    FIELD_SOURCES
};

enum field_watch_kind {
    WATCH_MISSING,
    WATCH_HIDDEN,    /* A record fails if it has a field with the name of the column. */
    WATCH_NULL_TEST, /* It fails only if that field is null, where the two results differ. */
    WATCH_DOUBTFUL   /* It only warns. The column is renamed, or is one of json_each. */
};

struct record_fields;

/** `shared` is the task's, or NULL. Returns NULL if memory is short. */
struct record_fields *record_fields_create(struct leat_shared_picks *shared);
/** Takes NULL. */
void record_fields_destroy(struct record_fields *fields);

/** The number of the field, below FIELD_LIMIT, or one of the two errors. `name` is read as
 *  leat_json_find reads it, or if `exact` as that of a member alone. A field has one number. */
int record_fields_add(struct record_fields *fields, enum field_source source, const char *name,
                      bool exact);
/** FIELD_SOURCES if there is no field of that number. */
enum field_source record_fields_source(const struct record_fields *fields, int field);
/** The name by which the field was added. It is in scratch memory. */
const char *record_fields_name(const struct record_fields *fields, leat_context *ctx, int field);
/** The pick of the field's path, and the tree that has it. In init, picks may be added below. */
struct leat_json_pick *record_fields_pick(struct record_fields *fields, int field);
struct leat_picks *record_fields_picks(struct record_fields *fields, int field);
/** The warnings that are asked for from now on belong to this group. At first it is 0. */
void record_fields_begin_group(struct record_fields *fields, size_t group);
/** Says that the records are the node's own results, so a field of its input does not count. */
void record_fields_read_results(struct record_fields *fields);
/** Asks for a warning if no value, or no key, has the field of this name, which is looked for at
 *  `path`. A name may have several paths, of which one suffices. False if memory is short. */
bool record_fields_expect(struct record_fields *fields, enum field_source source, const char *name,
                          const char *path);
/** Watches for a member of a value with the name of this column, which belongs to `table`.
 *  The name of the table is static. False if memory is short. */
bool record_fields_suspect(struct record_fields *fields, enum field_watch_kind kind,
                           const char *table, const char *column);

/** Forgets the record before. */
void record_fields_forget(struct record_fields *fields);
/** Looks at the record for one group. LEAT_ERR_RECORD: a column hides one of its fields. */
leat_status record_fields_observe(struct record_fields *fields, leat_context *ctx,
                                  const leat_record *record, size_t group);
/** Finds the field in `text`, the column that holds it. `*found` is NULL if the field is absent.
 *  Returns NULL, or a message if the text is no JSON. */
const char *record_fields_read(struct record_fields *fields, int field, leat_bytes text,
                               const struct leat_json_pick **found);
/** Whether the record's value is a JSON object without spaces. It uses the scan of the fields. */
bool record_fields_is_compact_object(struct record_fields *fields, leat_bytes value);

#endif
