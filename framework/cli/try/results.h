/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Results: the tap (engine/tap.h) of `topology try`. It keeps on disk what the shown sinks get, and
 * the dead letters, until the run has ended.
 */
#ifndef LEAT_CLI_TRY_RESULTS_H
#define LEAT_CLI_TRY_RESULTS_H

#include "cli/spool/spooled_record.h"
#include "cli/try/job.h"
#include "cli/try/origins.h"
#include "metrics/metrics.h"

struct results;

/** All three must outlive it. The progress bar compares the metrics with `record_count`. */
struct results *results_create(const struct try_job *job, struct origins *origins,
                               const struct metrics *metrics, uint64_t record_count);
/** Takes NULL. */
void results_destroy(struct results *results);
struct tap *results_tap(struct results *results);

/** Logs the first dead letters, and their count. */
enum status results_log_dead_letters(const struct results *results, struct error *error);

/** `topic` is what `topic_by` has chosen, or else NULL. The views last for the call. */
typedef enum status results_visit(void *self, const struct record_input *record, const char *topic,
                                  struct error *error);
/** Visits the records of a shown sink. Of a table these are its final rows in the order of their
 *  keys, unless `updates` is set. A status other than STATUS_OK ends it, and is returned. */
enum status results_each(const struct results *results, const struct shown *shown, bool updates,
                         results_visit *visit, void *self, struct error *error);

#endif
