/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Continuations: a shipped operator gives the many results of one record in several callbacks, with
 * a commit between them. The results and their order are those of one callback
 * (task/continuation.h). It is an extension, and no part of the ABI: raise the number when it
 * changes.
 */
#ifndef LEAT_RECORD_CONTINUATIONS_H
#define LEAT_RECORD_CONTINUATIONS_H

#include "leat/operator.h"

#define LEAT_CONTINUATIONS "leat.continuations/1"

/** Goes on with a suspended record, perhaps in another process. It may suspend the record again. */
typedef leat_status leat_resume(void *self, leat_context *, const leat_record *,
                                leat_bytes position);

/** After an import, the host resumes a node that has NODE_REWRITES_ROWS at a position of this one
 *  byte. The node then forwards each row of its table with the record's timestamp, and a tombstone
 *  for each key that it knows to have no row. Its later positions begin with this byte too. */
enum { CONTINUATION_REWRITE = 'w' };

/** The host resumes a node that has LEAT_PARTS_LASTS at a position of this one byte, if no record
 *  has reached it. The record has the lasting key. */
enum { CONTINUATION_EMPTY_TOTAL = 't' };

struct leat_continuations {
    /* In init of an operator with a store. Returns how many bytes one callback should forward. */
    size_t (*declare)(leat_context *, leat_resume *);
    /* In `process` or `resume`, after its last forward. `position` is not empty, and is stored. */
    leat_status (*suspend)(leat_context *, const leat_record *, leat_bytes position);
};

#endif
