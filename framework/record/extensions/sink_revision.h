/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sink revision: tells a shipped sink plugin by which rules the running batch was fixed. A batch
 * that is repeated after an upgrade must be written as at its first try. It is an extension, and no
 * part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SINK_REVISION_H
#define LEAT_RECORD_SINK_REVISION_H

#include "leat/operator.h"

#define LEAT_SINK_REVISION "leat.sink_revision/1"

/** The numbers are stored with each batch intent. */
enum {
    LEAT_REVISION_0_3 = 0,
    LEAT_REVISION_CURRENT = 1 /* `files` gives names that Spark can read. */
};

/** Ask for it in `open`. Only then are revisions stored. */
struct leat_sink_revision {
    int (*of_batch)(leat_context *ctx); /* in `write` */
};

#endif
