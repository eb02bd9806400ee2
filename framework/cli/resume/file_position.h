/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *prefix* is the count of a file's first records and their checksum. A file's *position* is the
 * prefix that has been written, stored under the real path. Its *identity* is its inode and birth
 * time. A rename keeps both, and a new file that reuses the inode has another birth time.
 */
#ifndef LEAT_CLI_RESUME_FILE_POSITION_H
#define LEAT_CLI_RESUME_FILE_POSITION_H

#include "cli/topics/produce_input.h"

#include <jansson.h>

enum { IDENTITY_SIZE = 64 };

struct prefix {
    uint64_t count;
    uint32_t checksum;
};

/** It borrows its strings. */
struct position {
    struct prefix prefix;
    const char *key;      /* This is the topic, a space and the path. */
    const char *identity; /* It is "" if the file system has no birth times. */
    const char *ending; /* It stands for the format, is "" for lines, and NULL if none is stored. */
    const char *signs, *decimal; /* See decimal_signs.h. Each may be NULL. */
};

void prefix_extend(struct prefix *prefix, const struct record_input *record);
/** Compares two prefixes, or two structs that begin with one. */
int prefix_compare(const void *left, const void *right);

/** `value` is NULL if nothing is stored under the key. */
struct position position_of(const char *key, const json_t *value);
json_t *position_json(const struct position *position);
const char *position_path(const struct position *position);
/** Returns the usual ending for the format that a path's own ending chooses. */
const char *position_ending_of(const char *path);

/** Returns whether the path exists. The identity is "" if it does not, or has no birth time. */
bool identity_read(const char *path, char identity[IDENTITY_SIZE]);

#endif
