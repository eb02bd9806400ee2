/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the separator of a CSV file and its header, from the rows at its beginning. */
#ifndef LEAT_CLI_INPUT_CSV_LAYOUT_H
#define LEAT_CLI_INPUT_CSV_LAYOUT_H

#include "codec/window.h"

enum { CSV_HEADER_MOST = 1 << 20 }; /* bytes, with all that stands above the header */

struct csv_layout {
    char separator;
    char rival;    /* another separator that fits as well but gives fewer columns; 0 = none */
    size_t titles; /* how many rows stand above the header, blank ones aside */
};

/** Takes nothing from the window. `separator` is the user's, or 0. `tabs_expected` says that the
 * file's name ends in .tsv. STATUS_RETRY: more text is needed. STATUS_BAD_RECORD: two separators
 * fit equally well. */
enum status csv_layout_find(const struct window *window, char separator, bool tabs_expected,
                            struct csv_layout *layout, struct error *error);
/** A separator as messages show it and --separator takes it. */
struct csv_separator_name {
    char text[4];
};
struct csv_separator_name csv_separator_name(char separator);

#endif
