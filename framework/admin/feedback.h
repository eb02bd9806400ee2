/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Feedback: a job may write a topic that it also reads. --until-end reads only what was there at
 * its start, since such a loop need not end. So the run may leave records of its own unread.
 */
#ifndef LEAT_ADMIN_FEEDBACK_H
#define LEAT_ADMIN_FEEDBACK_H

#include "broker/broker.h"
#include "task/program.h"

/** Warns of each such topic that has unread records. `closed`: the run had --close-windows. */
void feedback_warn_of_unread(const struct program *program, struct broker *broker, bool closed);

#endif
