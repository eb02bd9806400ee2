/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sample: the input of `topology try`. It reads the files of each source, or else the source's real
 * topics, and writes the records to the temporary broker in order of time.
 */
#ifndef LEAT_CLI_TRY_SAMPLE_H
#define LEAT_CLI_TRY_SAMPLE_H

#include "cli/input/reader.h"
#include "cli/try/job.h"
#include "cli/try/origins.h"

struct sample_file {
    const char *path;
    size_t source;
    const char *topic; /* NULL: sample_choose_topics picks one of the source. */
    struct reader_options reading;
};

/** The caller fills the first members, and owns what they point to. */
struct sample {
    struct sample_file *files;
    size_t file_count;
    int64_t last;
    bool keep_order;
    struct external_sort *steps; /* of --save, or NULL */

    struct config *real; /* With the job's broker. It is NULL if all sources have files. */
    struct broker *broker;
    const struct config_cluster *cluster; /* The one that `broker` is; NULL for the job's own. */
    struct consumer *consumer;
    uint64_t record_count;
};

bool sample_has_files(const struct sample *sample, size_t source);
/** Before the job is loaded: opens the job's broker if a source has no file, and gives each source
 *  with a pattern its topics. */
enum status sample_choose_topics(struct sample *sample, struct config *config, struct error *error);
/** Fills the topics of `broker`, and closes the job's own. */
enum status sample_write(struct sample *sample, const struct try_job *job, struct broker *broker,
                         struct origins *origins, struct error *error);
void sample_finish(struct sample *sample);
/** Makes `broker` the one that has the real topics of the source. */
enum status sample_open_broker(struct sample *sample, const struct config *config,
                               const struct config_source *source, struct error *error);

#endif
