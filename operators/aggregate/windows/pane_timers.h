/* SPDX-License-Identifier: Apache-2.0 */
/* Pane timers: the stored ids of the timers that close a window for all keys (pane_closing.c). */
#ifndef LEAT_AGGREGATE_PANE_TIMERS_H
#define LEAT_AGGREGATE_PANE_TIMERS_H

enum { PANE_TIMER_STEP = 0x7fff7d00, PANE_TIMER_SKIP, PANE_TIMER_WINDOW };
#define PANE_STORE "panes"

#endif
