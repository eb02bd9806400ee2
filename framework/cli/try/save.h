/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Save: makes a case of `topology test` from the sample of `topology try`. A case lists each result
 * after the step that makes it, so the test driver runs the sample once more, as --bless does.
 */
#ifndef LEAT_CLI_TRY_SAVE_H
#define LEAT_CLI_TRY_SAVE_H

#include "cli/spool/external_sort.h"
#include "task/program.h"

/** Adds the step for a decoded record. The steps are taken in the order in which a run would read
 *  their records, so `time_ms` never goes back within a topic. */
enum status save_add_step(struct external_sort *steps, const struct graph_topic *topic,
                          int64_t time_ms, const leat_record *record, struct error *error);
/** Writes the case to `path`. `directory` is for temporary files. */
enum status save_case(struct external_sort *steps, const struct program *program,
                      const char *directory, const char *path, struct error *error);

#endif
