/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/resume/resume.h"

#include "base/log.h"
#include "base/text.h"
#include "cli/progress_bar.h"
#include "cli/resume/from_command.h"
#include "cli/resume/from_files.h"
#include "cli/stop.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAME_MOST = 64, FAILURES_MOST = 10 };

static int check_command(const struct command_line *line, size_t first_input)
{
    const char *format = command_option(line, "format");
    if (*command_option(line, "command") == 0) {
        return command_usage(line, "--command is empty");
    }
    if (command_argument_count(line) > first_input) {
        return command_usage(
            line,
            "--command and files exclude each other; put the command and its arguments in quotes");
    }
    if (format != NULL && strcmp(format, "json") != 0) {
        return command_usage(line, "--command prints --format json, not %s", format);
    }
    return EXIT_DONE;
}

static int check_files(const struct command_line *line, size_t first_input)
{
    if (command_argument_count(line) == first_input) {
        return command_usage(line, "--resume needs files or --command");
    }
    for (size_t i = first_input; i < command_argument_count(line); i++) {
        const char *path = command_argument(line, i);
        struct stat file;
        if (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0 ||
            (stat(path, &file) == 0 && !S_ISREG(file.st_mode))) {
            return command_usage(
                line, "--resume needs files or --command, and %s is not a regular file", path);
        }
    }
    return EXIT_DONE;
}

int resume_check_usage(const struct command_line *line, size_t first_input)
{
    const char *name = command_option(line, "resume");
    bool has_command = command_option(line, "command") != NULL;
    if (command_flag(line, "finished") && (name == NULL || has_command)) {
        return command_usage(line, "--finished is for --resume with files");
    }
    if (name == NULL) {
        return has_command ? command_usage(line, "--command needs --resume NAME") : EXIT_DONE;
    }
    /* A point is refused, so that `--resume *.csv` does not take the first file for the name. */
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
    if (size == 0 || size > NAME_MOST || name[size] != 0) {
        return command_usage(
            line, "--resume expects a name of 1 to %d letters, digits, _ and -, found \"%s\"",
            NAME_MOST, name);
    }
    if (command_flag(line, "sort")) {
        return command_usage(line, "--resume and --sort exclude each other, because a position "
                                   "follows the order of the input; sort the input first");
    }
    if (command_flag(line, "transactional")) {
        return command_usage(line, "--resume and --transactional exclude each other, because "
                                   "--resume commits in parts; leave out --transactional");
    }
    return has_command ? check_command(line, first_input) : check_files(line, first_input);
}

/* Adds to the error how far this call has come. */
static enum status add_committed_count(const struct loader *loader, bool has_command,
                                       struct error *error)
{
    const char *position = has_command ? from_command_position(loader) : "";
    uint64_t written = loader_written(loader);
    if (!has_command && written == 0) {
        return error->status;
    }
    AUTO(buffer_finish) struct buffer text = {0};
    buffer_format(&text, "%s; %s", error->text, loader_in_doubt(loader) ? "at least " : "");
    text_print_count(&text, (int64_t)written);
    buffer_append_text(&text, written == 1 ? " record was written" : " records were written");
    if (*position != 0) {
        buffer_format(&text, ", up to position \"%s\"", position);
    }
    return error_set(error, error->status, error->code, "%s", buffer_text(&text));
}

/* Starts the loader again after STATUS_REOPEN. `failures` counts the attempts without progress. */
static enum status start_again(struct loader *loader, int *failures, struct error *error)
{
    enum status status = STATUS_REOPEN;
    while (status == STATUS_REOPEN) {
        TRY(loader_await_successor(loader, error));
        if (++*failures > FAILURES_MOST || stop_asked()) {
            error->code = ERROR_OTHER;
            return error->status = STATUS_FATAL;
        }
        log_warn("produce", "starting again at the committed position: %s", error->text);
        status = loader_start(loader, error);
    }
    return status;
}

/* Prints how many records this call has written. Without a terminal it does so only for files with
   new records: cron mails all output, and a command shares stderr. */
static void print_count(uint64_t written, bool has_command)
{
    if (isatty(STDERR_FILENO) || (written > 0 && !has_command)) {
        AUTO(buffer_finish) struct buffer count = {0};
        text_print_count(&count, (int64_t)written);
        progress_bar_erase();
        (void)fprintf(stderr, "topology: %s new record%s written\n", buffer_text(&count),
                      written == 1 ? " was" : "s were");
    }
}

enum status resume_run(struct produce_target *target, const char *name, const char *command,
                       const struct reader_options *inputs, size_t input_count, struct error *error)
{
    struct loader *loader = loader_create(target, name);
    int failures = 0;
    enum status status = loader_start(loader, error);
    status = status == STATUS_REOPEN ? start_again(loader, &failures, error) : status;
    while (status == STATUS_OK) {
        uint64_t before = loader_written(loader);
        status = command != NULL ? from_command(loader, command, inputs, error)
                                 : from_files(loader, inputs, input_count, error);
        if (status != STATUS_REOPEN) {
            break;
        }
        failures = loader_written(loader) > before ? 0 : failures;
        status = start_again(loader, &failures, error);
    }
    if (status == STATUS_OK) {
        print_count(loader_written(loader), command != NULL);
    } else {
        status = add_committed_count(loader, command != NULL, error);
    }
    loader_destroy(loader);
    return status;
}
