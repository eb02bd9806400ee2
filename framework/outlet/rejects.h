/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rejects: applies a sink's `on_error` to the records that its database refuses. Broker and
 * database share no transaction, so a crash may duplicate a dead letter.
 */
#ifndef LEAT_OUTLET_REJECTS_H
#define LEAT_OUTLET_REJECTS_H

#include "outlet/sink.h"

struct rejects;

struct rejects *rejects_create(const struct sink *sink);
void rejects_destroy(struct rejects *rejects);

/** STATUS_OK: the position may pass the record; the broker has acknowledged its dead letter, if it
 * gets one. A `why` of STATUS_FATAL stops the run whatever `on_error` says. */
enum status rejects_handle(struct rejects *rejects, const leat_record *record,
                           const struct error *why, int64_t now_us, struct error *error);

#endif
