/* SPDX-License-Identifier: Apache-2.0 */
/* Command test: runs cases of a topology in the test driver, without a broker. */
#include "base/text_list.h"
#include "cli/cli.h"
#include "cli/test/case_run.h"
#include "cli/text.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static const struct option_spec options[] = {
    {"bless", NULL, "write what came into the cases, as what is expected from now on", NULL},
    {"restart-between", NULL,
     "restart after every step, as after a crash: finds operators that keep state in memory", NULL},
    {0}};

static int is_case(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return dot != NULL && strcmp(dot, ".jsonl") == 0;
}

/* A case, or all cases of a folder in the order of their names. */
static enum status add_argument(struct text_list *files, const char *argument, struct error *error)
{
    struct stat facts;
    if (stat(argument, &facts) != 0 || !S_ISDIR(facts.st_mode)) {
        text_list_add(files, memory_text(argument)); /* if it is not there, reading it says so */
        return STATUS_OK;
    }
    struct dirent **entries = NULL;
    int count = scandir(argument, &entries, is_case, alphasort);
    if (count <= 0) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_IO, "%s: %s", argument,
                         count == 0 ? "expected cases, found no file *.jsonl" : strerror(errno));
    }
    size_t size = strlen(argument);
    for (int i = 0; i < count; i++) {
        text_list_add(files, memory_format("%s%s%s", argument, argument[size - 1] == '/' ? "" : "/",
                                           entries[i]->d_name));
        free(entries[i]);
    }
    free(entries);
    return STATUS_OK;
}

static void tell_result(const struct case_run *run)
{
    const char *file = run->steps->file;
    bool good = !run->stopped && (run->bless || !run->different);
    if (run->json) {
        struct buffer text = {0};
        text_print_json(&text, bytes_of(file));
        (void)printf("{\"file\":%s,\"good\":%s}\n", buffer_text(&text), good ? "true" : "false");
        buffer_finish(&text);
    } else if (good) {
        (void)printf("%s: %s\n", file, run->different ? "written anew" : "good");
    }
}

/* Runs one case in a new driver. */
static enum status test_case(const struct command_line *line, const char *file,
                             struct warnings *log, bool *good, struct error *error)
{
    struct config *config = NULL;
    struct case_steps steps;
    enum status status = case_steps_read(file, &steps, error);
    if (status == STATUS_OK) {
        status = command_config(line, 0, &config, error);
    }
    if (status == STATUS_OK) {
        struct case_run run = {
            .driver = driver_adopt(config, log),
            .steps = &steps,
            .restart_between = command_flag(line, "restart-between"),
            .json = command_json(line),
            .bless = command_flag(line, "bless"),
        };
        *error = run.driver->error;
        status = run.driver->open ? case_check(&run, error) : error->status;
        if (status == STATUS_OK) {
            case_run(&run);
            leat_driver_end(run.driver);
            *good = !run.stopped && (run.bless || !run.different);
            if (*good && run.different) {
                status = case_write(file, &run.blessed, error);
            }
        }
        if (status == STATUS_OK) {
            tell_result(&run);
        }
        buffer_finish(&run.blessed);
        leat_driver_destroy(run.driver);
    }
    case_steps_finish(&steps);
    return status;
}

static int run_test(const struct command_line *line)
{
    struct text_list files = {0};
    struct error error = {0};
    enum status status = STATUS_OK;
    bool all_good = true;
    if (command_flag(line, "bless") && command_flag(line, "restart-between")) {
        return command_usage(line, "--bless and --restart-between exclude each other");
    }
    for (size_t i = 1; status == STATUS_OK && i < command_argument_count(line); i++) {
        status = add_argument(&files, command_argument(line, i), &error);
    }
    struct warnings *log = warnings_create();
    for (size_t i = 0; status == STATUS_OK && i < files.count; i++) {
        bool good = true;
        status = test_case(line, files.items[i], log, &good, &error);
        all_good = all_good && good;
    }
    text_list_finish(&files);
    warnings_destroy(log);
    return status != STATUS_OK ? command_failed(&error) : all_good ? EXIT_DONE : EXIT_DIFFERENT;
}

const struct command command_test = {
    .name = "test",
    .arguments = "FILE CASE...",
    .summary = "Runs cases, files *.jsonl or folders of them, without a broker: records in, "
               "expected records out.",
    .options = options,
    .argument_min = 2,
    .argument_max = SIZE_MAX,
    .run = run_test,
};
