/* SPDX-License-Identifier: Apache-2.0 */
/* A reader gives the records of one input of `produce`: a stream, and the parser of its format. */
#ifndef LEAT_CLI_INPUT_READER_H
#define LEAT_CLI_INPUT_READER_H

#include "cli/input/csv.h"
#include "cli/input/stream.h"
#include "cli/topics/record_format.h"

struct reader_options {
    const char *name; /* of the input, for warnings; NULL = they were given before */
    enum record_format format;
    bool by_ending;            /* No option has given the format, so the file's name has. */
    const char *key_separator; /* of RECORD_KEY_VALUE */
    char separator;            /* of RECORD_CSV; 0 = find it */
    bool tabs_expected;        /* the file's name ends in .tsv */
    const char *key_field;     /* of the value; NULL = the key is what the format gives */
    bool never_pauses;         /* Nobody waits for a record, so a slow pipe reads as a file does. */
    bool is_finished;          /* --resume may take a last line without a newline. */
    struct stream_options stream;
    /* The rest is for RECORD_CSV, as in struct csv_options. */
    struct cell_types types;
    struct csv_choices choices;
    struct csv_survey *survey;
    bool gives_all_rows;
};

struct reader;

/** The descriptor stays the caller's. */
struct reader *reader_open(int file, const struct reader_options *options);
void reader_close(struct reader *reader);
/** The next record, valid until the next call, and the line on which it begins. STATUS_NOT_FOUND:
 * the input has ended. STATUS_RETRY: no record yet, as when nothing came within timeout_ms.
 * STATUS_BAD_RECORD names the line. STATUS_FATAL: I/O. */
enum status reader_next(struct reader *reader, int timeout_ms, struct record_input *record,
                        uint64_t *line, struct error *error);
/** Returns the last record as csv_untyped has it. Stored checksums are made of this, so that an
 *  edit of the job and a later row leave them valid. */
struct record_input reader_untyped(struct reader *reader, const struct record_input *record);
/** These two are as csv_is_skipped and csv_doubt, for any format. */
bool reader_is_skipped(const struct reader *reader);
const struct error *reader_doubt(const struct reader *reader);
/** Returns the columns of CSV, and NULL for another format. */
const struct csv_columns *reader_columns(const struct reader *reader);
/** The text that the last reader_next took, even if it was no valid record; else null. */
struct bytes reader_text(const struct reader *reader);
/** Whether that text is a last line without a newline, which may have been cut off. */
bool reader_lacks_newline(const struct reader *reader);
/** How many bytes have been read from the descriptor. */
uint64_t reader_size(const struct reader *reader);

#endif
