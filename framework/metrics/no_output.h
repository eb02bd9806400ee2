/* SPDX-License-Identifier: Apache-2.0 */
/* No output: says why a job has read records and written none, from the figures of its nodes. */
#ifndef LEAT_METRICS_NO_OUTPUT_H
#define LEAT_METRICS_NO_OUTPUT_H

#include "metrics/node_report.h"

/** A running job is explained only so long after its first record, since its first results may
 *  still be in a repartition. */
enum { NO_OUTPUT_AFTER_MS = 5000 };

/** Appends one sentence without its full stop, which names each node where records end and the
 *  reason. False, and nothing is appended: the job has read nothing, has written a record, or its
 *  records go on to another instance. */
bool no_output_explain(const struct node_report *report, struct buffer *out);

#endif
