/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Release: runs a held result (task/outputs/held_results.h) at the commit, under the error policy.
 */
#ifndef LEAT_ENGINE_RELEASE_H
#define LEAT_ENGINE_RELEASE_H

#include "engine/environment.h"
#include "policy/errors.h"
#include "task/task.h"

/** Runs what held_results_next has found. After STATUS_OK its outputs or its dead letter are
 *  staged. After any other status the transaction must abort. */
enum status release_run(struct environment *env, struct error_policy *policy, struct task *task,
                        struct error *error);

#endif
