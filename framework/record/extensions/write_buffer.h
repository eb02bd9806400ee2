/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Write buffer: lets a shipped operator keep writes in memory until the commit, so that many become
 * one. It is an extension, and no part of the ABI: raise the number when it changes.
 *
 * An abort closes the instance, as it closes every instance, and the buffer is lost with the
 * transaction. The operator must declare LEAT_NODE_NO_CACHE, since an init after a failed record
 * would lose the buffer too. Its outputs must not depend on where transactions end.
 */
#ifndef LEAT_RECORD_WRITE_BUFFER_H
#define LEAT_RECORD_WRITE_BUFFER_H

#include "leat/operator.h"

#define LEAT_WRITE_BUFFER "leat.write_buffer/2"

struct leat_write_buffer {
    /** After each record, timer and flush of the task. If that has not `succeeded`, the host undoes
     *  its writes and timers, and the instance must undo the same in its memory. It may not call
     *  the host. */
    void (*settle)(void *self, bool succeeded);
    /** Before each commit: writes the buffer to the stores. It may set timers, and may not forward.
     *  A failure aborts the transaction. */
    leat_status (*flush)(void *self, leat_context *ctx);
    /** These two undo a part of a record. `mark` notes how far the buffer is, in `mark_size` bytes.
     *  `rewind` goes back there, or returns false. Without them, the host calls `settle` for
     *  that. */
    size_t mark_size;
    void (*mark)(void *self, void *mark);
    bool (*rewind)(void *self, const void *mark);
};

struct leat_write_buffers {
    /** In init. `buffer` is static. */
    void (*declare)(leat_context *, const struct leat_write_buffer *buffer);
    /** How many records the instances of the task have in indexes in memory. They write the number,
     *  and share a limit by it. */
    size_t *(*indexed)(leat_context *);
};

#endif
