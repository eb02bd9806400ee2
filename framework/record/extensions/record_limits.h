/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Record limits: how a shipped operator takes part in the job's `limits` for one record or timer
 * (task/failures/record_limits.h). It is an extension, and no part of the ABI: raise the number
 * when it changes.
 */
#ifndef LEAT_RECORD_RECORD_LIMITS_H
#define LEAT_RECORD_RECORD_LIMITS_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"

#define LEAT_RECORD_LIMITS "leat.record_limits/1"

struct leat_record_limits {
    /* Returns the steps that all patterns of the running record or timer share. The pointer is
       valid until the operator is closed. */
    struct pattern_steps *(*pattern_steps)(leat_context *);
    /* An operator that collects its results in scratch memory calls this between two of them.
       Returns false if the record or timer has failed, as leat_forward would. */
    bool (*may_collect)(leat_context *);
    /* Returns whether an operator that can suspend its record (continuations.h) should do so. */
    bool (*are_near)(leat_context *);
};

#endif
