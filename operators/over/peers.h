/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The *peers* of a row are the rows of its key with the same time. A RANGE frame includes them all,
 * so a row waits until its millisecond is over, and then gets the results of its last peer.
 *
 * Each waiting row has a timer of its own. So a row that fails downstream fails alone, and no
 * callback grows with the number of peers.
 */
#ifndef LEAT_OVER_PEERS_H
#define LEAT_OVER_PEERS_H

#include "leat/operator.h"

/** The timers of rows have this id and those above it. */
enum { PEERS_FIRST_TIMER = 1 };

/** Returns the time of the running key's newest row, or 0. */
int64_t peers_newest_us(leat_context *ctx);
/** Lets a row wait. Its value lacks its end, which is the `ending` of its last peer. `time_us` is
 *  at least peers_newest_us. */
void peers_hold(leat_context *ctx, const leat_record *row, int64_t time_us, leat_bytes ending);
/** Forwards the row of a timer. */
leat_status peers_release(leat_context *ctx, const leat_timer *timer);

#endif
