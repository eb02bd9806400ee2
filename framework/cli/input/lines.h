/* SPDX-License-Identifier: Apache-2.0 */
/* The parser of the formats that have one record on each line. See window.h. */
#ifndef LEAT_CLI_INPUT_LINES_H
#define LEAT_CLI_INPUT_LINES_H

#include "codec/window.h"

enum lines_mode {
    LINES_RAW,       /* every byte but the LF stays */
    LINES_ALL,       /* without a byte order mark, and without the CR of CR LF */
    LINES_NOT_BLANK, /* as LINES_ALL, and blank lines are skipped */
    LINES_BY_FIRST   /* LINES_NOT_BLANK if the first line that is not blank is a JSON object */
};

struct lines;

struct lines *lines_create(enum lines_mode mode);
void lines_destroy(struct lines *lines);
/** The last line may lack its LF. A line has at most RECORD_LINE_MOST bytes. */
enum status lines_next(struct lines *lines, struct window *window, struct parsed *line,
                       struct error *error);

#endif
