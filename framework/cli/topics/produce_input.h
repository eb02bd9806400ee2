/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An input of `produce` or `try`: a named file or standard input. It may be read twice, to check
 * and to write it. The second pass gets exactly the bytes of the first. A regular file is
 * opened again and read as far as before, so it may grow meanwhile. Anything else, such as a pipe,
 * is copied to a temporary file during the first pass.
 */
#ifndef LEAT_CLI_PRODUCE_INPUT_H
#define LEAT_CLI_PRODUCE_INPUT_H

#include "cli/input/reader.h"

/** PASS_ONLY reads as PASS_CHECK does, for a caller that keeps the records itself. */
enum pass { PASS_CHECK, PASS_WRITE, PASS_ONLY };

/** What the ending of a file's name says about its content. */
struct file_kind {
    enum record_format format; /* RECORD_VALUE if the ending is unknown */
    bool tabs, gzip;
};

struct produce_input;

struct file_kind file_kind_of(const char *path);
/** `path` is NULL or "-" for standard input. Of `options.stream`, the size and the copy are set for
 * each pass. Nothing is opened yet. */
struct produce_input *produce_input_create(const char *path, const struct reader_options *options);
void produce_input_destroy(struct produce_input *input);
/** Moves the warnings about the content from the first pass to the second, which may never come. */
void produce_input_defer_warnings(struct produce_input *input);
/** Reads a CSV input once more before its first pass, so that each column is typed by all its
 *  cells (csv_survey.h). It does nothing for other formats, or a second time. */
enum status produce_input_survey(struct produce_input *input, struct cell_types types,
                                 struct error *error);
/** Ends that survey at so many rows or bytes. The passes must then read fewer. */
void produce_input_limit_survey(struct produce_input *input, uint64_t rows, uint64_t size);
/** Begins a pass; PASS_CHECK may be left out.
 *  The reader lives until produce_input_end. */
enum status produce_input_begin(struct produce_input *input, enum pass pass,
                                struct cell_types types, struct reader **reader,
                                struct error *error);
/** During a pass: shows its progress (progress_bar.h). */
void produce_input_show(const struct produce_input *input, const char *verb);
void produce_input_end(struct produce_input *input);

#endif
