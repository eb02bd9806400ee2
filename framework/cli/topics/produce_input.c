/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/produce_input.h"

#include "base/try.h"
#include "cli/progress_bar.h"
#include "cli/spool/spool.h"
#include "cli/stop.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WAIT_MS = 100 };

struct produce_input {
    const char *path; /* NULL = standard input */
    struct reader_options options;
    struct reader *reader; /* during a pass */
    int file;              /* the named file, during a pass; else -1 */
    int copy;              /* what the first pass read, if the input is no regular file; else -1 */
    bool checked;          /* A pass or the survey has read the input. */
    bool has_had_pass, defers_warnings;
    struct csv_survey survey;
    uint64_t checked_size;
    struct stat checked_file;
};

/* Whether the first `*size` bytes of the path end so; then that ending is taken off. */
static bool take_ending(const char *path, size_t *size, const char *ending)
{
    size_t length = strlen(ending);
    bool found = *size >= length && strncasecmp(path + *size - length, ending, length) == 0;
    *size -= found ? length : 0;
    return found;
}

struct file_kind file_kind_of(const char *path)
{
    size_t size = strlen(path);
    struct file_kind kind = {.format = RECORD_VALUE, .gzip = take_ending(path, &size, ".gz")};
    kind.tabs = take_ending(path, &size, ".tsv");
    if (kind.tabs || take_ending(path, &size, ".csv")) {
        kind.format = RECORD_CSV;
    } else if (take_ending(path, &size, ".json") || take_ending(path, &size, ".jsonl") ||
               take_ending(path, &size, ".ndjson")) {
        kind.format = RECORD_OBJECTS;
    }
    return kind;
}

struct produce_input *produce_input_create(const char *path, const struct reader_options *options)
{
    struct produce_input *input = memory_allocate(sizeof *input);
    /* /dev/stdin cannot be opened if it is a socket, or a pipe of another user. */
    bool standard = path == NULL || strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0;
    *input = (struct produce_input){
        .path = standard ? NULL : path, .options = *options, .file = -1, .copy = -1};
    return input;
}

void produce_input_destroy(struct produce_input *input)
{
    if (input == NULL) {
        return;
    }
    ensure(input->reader == NULL);
    if (input->copy >= 0) {
        (void)close(input->copy);
    }
    free(input->survey.columns);
    free(input);
}

void produce_input_defer_warnings(struct produce_input *input)
{
    input->defers_warnings = true;
}

static enum status failed(struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_IO, "%s", strerror(errno));
}

/* A file that has grown is taken for a log that was appended to. */
static bool is_unchanged(const struct stat *before, const struct stat *now)
{
    bool same_time = now->st_mtim.tv_sec == before->st_mtim.tv_sec &&
                     now->st_mtim.tv_nsec == before->st_mtim.tv_nsec;
    return now->st_dev == before->st_dev && now->st_ino == before->st_ino &&
           (now->st_size > before->st_size || (now->st_size == before->st_size && same_time));
}

static enum status open_named(struct produce_input *input, struct error *error)
{
    /* Without O_NONBLOCK, opening a FIFO waits for its writer and no signal is seen. */
    input->file = open(input->path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    struct stat now;
    if (input->file < 0 || fstat(input->file, &now) != 0) {
        return failed(error);
    }
    if (input->checked && !is_unchanged(&input->checked_file, &now)) {
        return error_set(error, STATUS_FATAL, ERROR_IO, "it changed after it was checked");
    }
    input->checked_file = now;
    return STATUS_OK;
}

static enum status open_pass(struct produce_input *input, enum pass pass, int *file,
                             struct error *error)
{
    if (input->checked && input->checked_size == 0) {
        *file = input->file = open("/dev/null", O_RDONLY | O_CLOEXEC);
        return *file >= 0 ? STATUS_OK : failed(error);
    }
    if (input->copy >= 0) {
        *file = input->copy;
        return lseek(input->copy, 0, SEEK_SET) == 0 ? STATUS_OK : failed(error);
    }
    *file = STDIN_FILENO;
    if (input->path != NULL) {
        TRY(open_named(input, error));
        *file = input->file;
    }
    /* The files of /proc are regular and have the size 0, but differ at each reading. */
    bool repeatable = S_ISREG(input->checked_file.st_mode) && input->checked_file.st_size > 0;
    return pass == PASS_CHECK && !repeatable ? temporary_file_open(&input->copy, error) : STATUS_OK;
}

static enum status open_reader(struct produce_input *input, enum pass pass,
                               struct reader_options options, struct error *error)
{
    ensure(input->reader == NULL);
    int file = -1;
    TRY(open_pass(input, pass, &file, error));
    options.never_pauses = pass != PASS_WRITE;
    options.stream.size = input->checked ? input->checked_size : UINT64_MAX;
    options.stream.copy = pass == PASS_CHECK && !input->checked ? input->copy : -1;
    input->reader = reader_open(file, &options);
    return STATUS_OK;
}

void produce_input_limit_survey(struct produce_input *input, uint64_t rows, uint64_t size)
{
    input->survey.row_most = rows;
    input->survey.size_most = size;
}

enum status produce_input_survey(struct produce_input *input, struct cell_types types,
                                 struct error *error)
{
    if (input->options.format != RECORD_CSV || input->checked) {
        return STATUS_OK;
    }
    struct reader_options options = input->options;
    options.name = NULL;
    options.types = types;
    options.survey = &input->survey;
    enum status status = open_reader(input, PASS_CHECK, options, error);
    while (status == STATUS_OK || status == STATUS_RETRY) {
        produce_input_show(input, "reading");
        status = stop_asked()
                     ? error_set(error, STATUS_FATAL, ERROR_STOPPED, "stopped before the end")
                     : reader_next(input->reader, WAIT_MS, &(struct record_input){0},
                                   &(uint64_t){0}, error);
    }
    produce_input_end(input);
    input->survey.is_complete = status == STATUS_NOT_FOUND;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status produce_input_begin(struct produce_input *input, enum pass pass,
                                struct cell_types types, struct reader **reader,
                                struct error *error)
{
    ensure(pass == PASS_WRITE || !input->has_had_pass);
    struct reader_options options = input->options;
    options.types = types;
    options.name = input->defers_warnings == input->has_had_pass ? options.name : NULL;
    options.survey = input->survey.is_complete ? &input->survey : NULL;
    input->has_had_pass = true;
    TRY(open_reader(input, pass, options, error));
    *reader = input->reader;
    return STATUS_OK;
}

void produce_input_show(const struct produce_input *input, const char *verb)
{
    if (input->path != NULL || !isatty(STDIN_FILENO)) { /* The bar would erase what is typed. */
        off_t size = S_ISREG(input->checked_file.st_mode) ? input->checked_file.st_size : 0;
        progress_bar_show(verb, input->options.name, reader_size(input->reader), (uint64_t)size);
    }
}

void produce_input_end(struct produce_input *input)
{
    if (input->reader != NULL) {
        input->checked = true;
        input->checked_size = reader_size(input->reader);
        reader_close(input->reader);
        input->reader = NULL;
    }
    /* The copies of many empty files would use up the descriptors. */
    if (input->copy >= 0 && input->checked_size == 0) {
        (void)close(input->copy);
        input->copy = -1;
    }
    if (input->file >= 0) {
        (void)close(input->file);
        input->file = -1;
    }
}
