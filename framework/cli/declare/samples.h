/* SPDX-License-Identifier: Apache-2.0 */
/* Samples: the first records of a file or the newest of a topic, as they are, kept on disk. */
#ifndef LEAT_CLI_DECLARE_SAMPLES_H
#define LEAT_CLI_DECLARE_SAMPLES_H

#include "cli/spool/spool.h"
#include "cli/spool/spooled_record.h"
#include "cli/topics/produce_input.h"

/** The caller sets the first four members, and the others begin as zero. */
struct samples {
    const char *name; /* of the file or the topic */
    int64_t count_most;
    uint64_t size_most, values_most; /* Only a file has these limits. */

    struct produce_input *file; /* It is NULL for a topic. */
    bool are_cells, is_compacted;
    int32_t partition_count; /* A record's `input` is its partition, and 0 in a file. */
    struct spool *spool;
    int64_t count;
    bool may_have_more;
};

enum status samples_read_file(struct samples *samples, const char *path,
                              const struct reader_options *options, struct error *error);
/** Reads the same rows of a CSV file again, with the types of a declaration. */
enum status samples_read_cells(struct samples *samples, struct cell_types types,
                               struct error *error);
enum status samples_read_topic(struct samples *samples, struct broker *broker, int64_t patience_ms,
                               struct error *error);
void samples_finish(struct samples *samples);

/** The record lasts for the call. A status other than STATUS_OK ends it all, and is returned. */
typedef enum status samples_visit(void *self, const struct spooled_record *sample,
                                  struct error *error);
enum status samples_each(const struct samples *samples, samples_visit *visit, void *self,
                         struct error *error);

#endif
