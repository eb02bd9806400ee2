/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the user of a field that the node names and no record has. */
#ifndef LEAT_OPERATORS_FIELDS_H
#define LEAT_OPERATORS_FIELDS_H

#include "record/extensions/fields.h"
#include "record/json/picks.h"
#include "record/json/similar.h"

/** What one instance knows of one field. All zero at first. */
struct field_watch {
    bool settled; /* The node has found the field, or has warned. */
    bool described;
    bool of_key;    /* The caller sets this for a field of the key. */
    bool of_result; /* The same for a field of the node's own results. */
    struct leat_similar similar;
    /* These are for fields_find_shared. */
    struct leat_shared_picks *shared;
    struct leat_picked_field picked;
    bool asked_for_shared;
};

/** Observes whether `text`, which leat_json_read has read, had the field. */
void fields_observe(leat_context *ctx, struct field_watch *watch, leat_bytes text,
                    const leat_json_field *field);
/** Reads a field from the scan that the nodes of the task share. False: ask leat_json_read. */
bool fields_find_shared(leat_context *ctx, struct field_watch *watch, leat_bytes value,
                        leat_json_field *field);
/** Reads and observes fields of the record's key or value, each with its watch. A missing one is
 *  LEAT_ERR_RECORD. */
leat_status fields_require(leat_context *ctx, const leat_record *record, leat_bytes value,
                           leat_json_field *fields, struct field_watch *watches, size_t count);

/** In init. Tells the plan that the path is read, unless a field has the name `whole`. */
void fields_declare_read(leat_context *ctx, enum leat_field_use use, const char *path,
                         const char *whole);

/** The path of a field without "value." or "$." in front, to compare it with another. */
const char *fields_without_root(const char *path);

#endif
