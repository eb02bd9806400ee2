/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Failures: applies a sink's `on_error` to the records that its database refuses. Broker and
 * database share no transaction, so a crash may duplicate a dead letter.
 */
#ifndef LEAT_OUTLET_FAILURES_H
#define LEAT_OUTLET_FAILURES_H

#include "outlet/sink.h"

struct failures;

struct failures *failures_create(const struct sink *sink);
void failures_destroy(struct failures *failures);

/** STATUS_OK: the position may pass the record; the broker has acknowledged its dead letter, if it
 * gets one. A `why` of STATUS_FATAL stops the run whatever `on_error` says. */
enum status failures_handle(struct failures *failures, const leat_record *record,
                            const struct error *why, int64_t now_us, struct error *error);

#endif
