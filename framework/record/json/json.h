/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the JSON scanner that Leat itself uses beyond leat/json.h. */
#ifndef LEAT_RECORD_JSON_H
#define LEAT_RECORD_JSON_H

#include "leat/json.h"
#include "record/json/json_layouts.h"

/** The object or array that a scanned text is. For other values the kind is LEAT_JSON_ABSENT. */
leat_json_field leat_json_root(leat_bytes text);
/** As leat_json_scan, but gives the value that all of the text is. */
const char *leat_json_check(leat_bytes text, leat_json_field *value, size_t *at);
/** The size with quotes of the JSON string that `text` begins with, or 0 if it is malformed. */
size_t leat_json_string_size(leat_bytes text, bool *escaped);
/** Whether two texts are equal once those that are `escaped`, and were scanned, are unescaped. */
bool leat_json_same(leat_bytes a, bool a_escaped, leat_bytes b, bool b_escaped);
/** Copies a scanned text without its white space. Returns the size, which is at most text.size. */
size_t leat_json_compact(leat_bytes text, char *to);

/** A node in a tree of paths. One scan finds all of them, and the absent ones cost nothing. */
struct leat_json_pick {
    leat_bytes name; /* of a member, unescaped; null for the item `index` of an array */
    size_t index;
    struct leat_json_pick *children, *next;
    /* The children with names also form a tree that begins at `by_name`. At each level, two more
       bits of a name's hash choose the branch. */
    struct leat_json_pick *by_name, *branches[4];
    uint32_t hash, child_count;
    const struct leat_json_pick *twin; /* see leat_picks_share */
    uint64_t sizes; /* The bit n % 64 is set if the name of a child has n bytes. */
    uint64_t scan;  /* It equals that of the root if the last scan found `value`. */
    leat_json_field value;
    bool spaced; /* The value has white space outside its strings. */
};

/** No two children have the same name or index. */
void leat_json_pick_add(struct leat_json_pick *parent, struct leat_json_pick *child);
/** Returns the child with this name, or NULL. A name that is `escaped` must have been scanned. */
struct leat_json_pick *leat_json_pick_child(const struct leat_json_pick *parent, leat_bytes name,
                                            bool escaped);
/** As leat_json_scan, for the picks below `root`. `layouts` only saves time; it may be NULL. */
const char *leat_json_pick(leat_bytes text, struct leat_json_pick *root,
                           struct json_layouts *layouts, size_t *at);
/** As leat_json_check, but it also sets `spaced`. The children of `whole` are not looked for. */
const char *leat_json_pick_whole(leat_bytes text, struct leat_json_pick *whole, size_t *at);

/** Scans as leat_json_object does, without its warning of a name that is a path. */
leat_status leat_json_scan_object(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                                  size_t count);

#endif
