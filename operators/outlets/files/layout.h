/* SPDX-License-Identifier: Apache-2.0 */
/* Layout: which records of a batch go into which file. It depends only on them and the intent. */
#ifndef LEAT_FILES_LAYOUT_H
#define LEAT_FILES_LAYOUT_H

#include "http_base/template.h"
#include "outlets/files/parquet/row.h"

/** The plugin sets the first five fields, and leaves the rest zero for layout_open. */
struct layout {
    const struct schema *schema; /* It has no columns for JSON Lines. */
    bool values;                 /* The lines are values, so each must be JSON. */
    bool skips_tombstones;
    const char *suffix; /* of each name */
    size_t prefix_size; /* The destination puts so many bytes before each name. */
    const struct leat_sink_revision *revision;
    struct row_reader *reader; /* NULL for JSON Lines */
    struct query query;
    struct template *path;
    bool binds_value; /* `path` has a field of the value, so binding it checks the JSON. */
};

struct file {
    const char *name; /* PATH/TOPIC-PARTITION-B-V.SUFFIX, without "." or ".." in it */
    const leat_record **records;
    const struct row **rows; /* of those records; NULL for JSON Lines */
    size_t count;
};

/** Reads the parameter `path`. Call layout_close in any case. */
leat_status layout_open(struct layout *layout, leat_context *ctx);
void layout_close(struct layout *layout);

/** Rejects each failed record, and gives the files of the others, in byte order of their names and
 * in scratch memory. */
leat_status layout_divide(struct layout *layout, leat_context *ctx, const leat_batch *batch,
                          struct file **files, size_t *count);

#endif
