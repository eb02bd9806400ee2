/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Save: makes a case of `topology test` from the sample of `topology try`. A case lists each result
 * after the step that makes it, so the test driver runs the sample once more, as --bless does.
 */
#ifndef LEAT_CLI_TRY_SAVE_H
#define LEAT_CLI_TRY_SAVE_H

#include "cli/spool/external_sort.h"
#include "task/program.h"
#include "topology/source_time.h"

/** The steps of one topic. The caller sets the first three fields, and the rest begins as zero. */
struct saved_topic {
    struct external_sort *steps;
    const struct graph_topic *topic;
    const struct config_source *source;
    int64_t latest_ms;
    struct last_deletion last_deletion;
    struct buffer waiting; /* These steps have come since the last row. */
};

/** Adds the topic's next decoded record, whose time is as time_sort_view gives it. The steps sort
 *  in the order in which a task would take them. */
enum status save_add_step(struct saved_topic *saved, int64_t time_ms, leat_record *record,
                          struct error *error);
enum status save_end_topic(struct saved_topic *saved, struct error *error);
void saved_topic_finish(struct saved_topic *saved);

/** Writes the case to `path`. `directory` is for temporary files. */
enum status save_case(struct external_sort *steps, const struct program *program,
                      const char *directory, const char *path, struct error *error);

#endif
