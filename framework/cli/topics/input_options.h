/* SPDX-License-Identifier: Apache-2.0 */
/* Input options: how `produce` and `try` read their files, as the command line says. */
#ifndef LEAT_CLI_INPUT_OPTIONS_H
#define LEAT_CLI_INPUT_OPTIONS_H

#include "cli/cli.h"
#include "cli/input/reader.h"

/** These rows stand in the option tables of both commands. */
#define INPUT_FORMAT_OPTION                                                                        \
    {                                                                                              \
        "format", "FORMAT",                                                                        \
            "what the input is; by default .csv and .tsv are csv, .json, .jsonl and .ndjson are "  \
            "objects "                                                                             \
            "(JSON in any layout), and all else is a value a line",                                \
            PRODUCE_FORMATS                                                                        \
    }
#define INPUT_LAYOUT_OPTIONS                                                                       \
    {"key-separator", "TEXT", "what is between key and value (default TAB)", NULL},                \
        {"separator", "CHARACTER", "of csv, or the word tab (default: found among , ; tab and |)", \
         NULL},                                                                                    \
        {"decimal", "SIGN",                                                                        \
         "of csv: point for 1,300.5, comma for 1.300,5, or plain for only the numbers of JSON "    \
         "(default: by the cells of each column)",                                                 \
         NULL},                                                                                    \
        {"header", "NAMES",                                                                        \
         "of csv: yes if the first row is the header; else it is data, with the names as in "      \
         "a,b,c, "                                                                                 \
         "or no for the declared columns",                                                         \
         NULL},                                                                                    \
        {"total", "ACTION", "of csv: what becomes of a last row that looks like a total",          \
         "skip,keep"},                                                                             \
    {                                                                                              \
        "encoding", "NAME",                                                                        \
            "of input without a byte order mark, as iconv names it (default UTF-8)", NULL          \
    }

struct input_options {
    struct reader_options shared; /* The caller sets `format`, `key_separator` and `stream.raw`. */
    bool by_ending;               /* It sets this too: the name of a file gives its format. */
    bool any_csv;
};

/** Checks what the caller has set, and adds the options of the layout. Returns an exit code. */
int input_options_parse(const struct command_line *line, struct input_options *options);
/** Sets all options, for a command whose --json is about its output. Returns an exit code. */
int input_options_parse_files(const struct command_line *line, struct input_options *options);
/** How this file is read. NULL is standard input that the command line does not name. */
struct reader_options input_options_for(struct input_options *options, const char *path);
/** Follows the last file, and refuses an option that had no effect. Returns an exit code. */
int input_options_check_use(const struct command_line *line, const struct input_options *options);

#endif
