/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a field path. path.c has the grammar, and leat/json.h the functions that read. */
#ifndef LEAT_RECORD_PATH_H
#define LEAT_RECORD_PATH_H

#include "leat/json.h"

struct leat_path_step {
    leat_bytes name; /* of a member, without quotes; null for an item of an array */
    bool escaped;    /* The name was in quotes and has JSON's escapes. */
    size_t index;
};

/** Reads the step of `path` that begins at `at`. Returns its end, or NULL if it is malformed. */
const char *leat_path_step(const char *path, const char *at, struct leat_path_step *step);
/** Whether all of the text is a path. */
bool leat_path_is_valid(const char *path);
/** Gives a field that the scanner did not find the readings of its name that are left. */
void leat_path_find_rest(leat_bytes text, leat_json_field *field);

/** Returns the member of this name. It is absent if `object` is not an object, or has none. */
leat_json_field leat_json_member(leat_json_field object, leat_bytes wanted, bool escaped);

#endif
