/* SPDX-License-Identifier: Apache-2.0 */
/* Store: an empty destination for a test, a directory or a prefix in the bucket /leat. */
#ifndef LEAT_FILES_TESTING_STORE_H
#define LEAT_FILES_TESTING_STORE_H

#include "base/bytes.h"

struct store_of_files {
    const char *origin; /* of the server; NULL for a directory */
    char name[64];      /* the directory, or the prefix */
    char url[160];
    const char *params[9]; /* that lead the sink there */
};

/** The store must not move afterwards. */
void files_open(struct store_of_files *store, const char *origin);
/** Removes a directory. It also takes a store that is all zero. */
void files_close(struct store_of_files *store);
/** Appends "# NAME\n" and the unpacked lines of each file, hidden ones too, in order of names. */
void files_dump(const struct store_of_files *store, struct buffer *text);

#endif
