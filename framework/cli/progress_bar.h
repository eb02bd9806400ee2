/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Progress bar: one line on stderr that shows how far a command is. It appears only on a terminal,
 * and only after a second. A process has one, which one thread at a time may show.
 */
#ifndef LEAT_CLI_PROGRESS_BAR_H
#define LEAT_CLI_PROGRESS_BAR_H

#include <stdint.h>

/** The second begins. Lines of the log now pass progress_bar_print_line. */
void progress_bar_begin(void);
/** Reads the clock, so it is not called for each record. A `total` of 0 is unknown, and then `done`
 *  counts bytes. Before progress_bar_begin it does nothing. */
void progress_bar_show(const char *verb, const char *name, uint64_t done, uint64_t total);
/** Erases the bar, until it is shown again. */
void progress_bar_erase(void);
/** Writes a line to stderr in place of the bar. Any thread. */
void progress_bar_print_line(const char *line);

#endif
