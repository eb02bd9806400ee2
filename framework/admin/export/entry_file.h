/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An *entry file* of an export holds keys and values, one after the other. Each entry is the size
 * of its key and of its value, 4 bytes each, and then both. The manifest has the file's size and
 * checksum, so the file has no head of its own.
 */
#ifndef LEAT_ADMIN_EXPORT_ENTRY_FILE_H
#define LEAT_ADMIN_EXPORT_ENTRY_FILE_H

#include "admin/admin.h"

#include <stdio.h>

/** What the manifest says of an entry file. */
struct entry_file {
    const char *name; /* It has no slash. */
    int64_t size, entry_count;
    uint32_t checksum; /* CRC-32C */
};

/** It begins as {0}. */
struct entry_writer {
    struct entry_file *file;
    char *path;
    FILE *stream;
    struct buffer pending;
};

/** Creates the file `file->name`, and keeps the rest of `file` up to date. */
enum status entry_writer_open(struct entry_writer *writer, const char *directory,
                              struct entry_file *file, struct error *error);
/** The key is `prefix` and then `key`. */
enum status entry_writer_add(struct entry_writer *writer, struct bytes prefix, struct bytes key,
                             struct bytes value, struct error *error);
/** Writes the rest, and syncs the file. */
enum status entry_writer_commit(struct entry_writer *writer, struct error *error);
void entry_writer_finish(struct entry_writer *writer);

struct entry_visitor {
    const char *verb; /* It names the step in reports of progress. */
    enum status (*visit)(void *self, struct bytes key, struct bytes value, struct error *error);
    void *self;
};

/** Reads a file, and returns STATUS_BAD_CONFIG if it is not as `file` says. That may show only
 *  after the last entry. Without `visit`, the file is only compared. */
enum status entry_file_read(const struct admin *admin, const char *directory,
                            const struct entry_file *file, struct entry_visitor visitor,
                            struct error *error);

/** Returns STATUS_BAD_CONFIG for a file of an export. `what` is a predicate, such as "is
 *  missing". */
enum status export_refuse_file(const char *path, const char *what, struct error *error);

#endif
