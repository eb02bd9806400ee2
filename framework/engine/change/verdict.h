/* SPDX-License-Identifier: Apache-2.0 */
/* What an edited job does to the stored state of one node (compatibility.h). */
#ifndef LEAT_ENGINE_VERDICT_H
#define LEAT_ENGINE_VERDICT_H

/** The verdicts are in order of severity. A node gets the most severe one among its tasks. */
enum change_verdict {
    VERDICT_NEW,     /* The node has no state. */
    VERDICT_UNKNOWN, /* The offsets do not describe the state, as in older releases. */
    VERDICT_KEPT,
    VERDICT_EXTENDED,  /* The node goes on with state of an older signature. */
    VERDICT_CONVERTED, /* A keyed operator converts each key when it next reads it. */
    VERDICT_STALE,     /* The node goes on with state that no longer answers its query. */
    VERDICT_UNUSED,    /* The state stays in the changelog, but no node reads it. */
    VERDICT_REFUSED
};

#endif
