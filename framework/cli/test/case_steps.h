/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Case steps: a case of `topology test` as its file has it, line by line. A step (`to`, `wait`,
 * `restart`, `close`) is followed by the records that it makes (`from`); a note or an empty line
 * may stand anywhere.
 */
#ifndef LEAT_CLI_CASE_STEPS_H
#define LEAT_CLI_CASE_STEPS_H

#include "cli/topics/record_format.h"

enum case_kind { CASE_NOTE, CASE_FROM, CASE_TO, CASE_WAIT, CASE_RESTART, CASE_CLOSE };

struct case_line {
    enum case_kind kind;
    int number; /* in the file, from 1 */
    struct bytes text;
    const char *topic; /* of `to` and `from`, as is what follows */
    struct record_input record;
    bool has_key, has_value, has_time; /* given, be it as null */
    const bool *header_has_value;
    bool json; /* the value was given as JSON, not as a string */
    int64_t wait_ms;
};

struct case_steps {
    const char *file; /* the caller's */
    struct case_line *lines;
    size_t count;
    bool timed;         /* a `from` line has a timestamp */
    int64_t waited_ms;  /* in all */
    bool begun;         /* there is a step */
    struct arena arena; /* what the lines point into */
};

/** STATUS_BAD_CONFIG: the file cannot be read, or one of its lines is no step; the text names file
 * and line. To be finished in any case. */
enum status case_steps_read(const char *file, struct case_steps *steps, struct error *error);
void case_steps_finish(struct case_steps *steps);
/** Replaces the file of a case. */
enum status case_write(const char *name, const struct buffer *text, struct error *error);

#endif
