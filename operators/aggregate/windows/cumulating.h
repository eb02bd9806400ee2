/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cumulating windows go from the start of a *period*, which is as long as `size`, to the end of
 * each of its panes. A pane that closes merges into the period's first pane. So a key has its open
 * panes and one total, and an empty step writes nothing.
 *
 * After a failed result, the panes stay apart until the next window closes.
 */
#ifndef LEAT_AGGREGATE_CUMULATING_H
#define LEAT_AGGREGATE_CUMULATING_H

#include "pane_merge.h"
#include "windows.h"

/** Replaces these panes of a key by `*total`, whose time the caller has set. With many counted
 *  values it does only a part, and sets `*unfinished`. The stored panes still add up then. */
leat_status cumulating_merge(const struct windows *windows, leat_context *ctx, leat_bytes key,
                             const struct pane *panes, size_t count, struct pane *total,
                             bool *unfinished);

#endif
