/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Progress: one line on stderr that shows how far a command is. It appears only on a terminal, and
 * only after a second. A process has one, which one thread at a time may show.
 */
#ifndef LEAT_CLI_PROGRESS_H
#define LEAT_CLI_PROGRESS_H

#include <stdint.h>

/** The second begins. Lines of the log now pass progress_print_line. */
void progress_begin(void);
/** Reads the clock, so it is not called for each record. A `total` of 0 is unknown, and then `done`
 *  counts bytes. Before progress_begin it does nothing. */
void progress_show(const char *verb, const char *name, uint64_t done, uint64_t total);
/** Erases the bar, until it is shown again. */
void progress_erase(void);
/** Writes a line to stderr in place of the bar. Any thread. */
void progress_print_line(const char *line);

#endif
