/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stores/state_save.h"

#include "cli/text.h"
#include "state/directory.h"
#include "topology/config/keys.h"
#include "topology/config/tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_instance(const char *name)
{
    return config_is_word(name, "._-") && strlen(name) <= CONFIG_NAME_SIZE &&
           strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

/* The folder of the instance whose copy of the task this is: .../INSTANCE/TASK. */
static char *instance_of(const struct state_task *task)
{
    size_t size = strlen(task->directory) - strlen(task->name) - 1;
    ensure(size > 0 && task->directory[size] == '/');
    char *folder = memory_text(task->directory);
    folder[size] = '\0';
    char *name = memory_text(strrchr(folder, '/') + 1);
    free(folder);
    return name;
}

static void tell(const struct command_line *line, const struct state_task *task, const char *path)
{
    struct buffer out = {0};
    if (command_json(line)) {
        buffer_append_text(&out, "{");
        text_print_field(&out, "task", bytes_of(task->name));
        buffer_format(&out, ",\"partition\":%d,", (int)task->partition);
        text_print_field(&out, "path", bytes_of(path));
        buffer_append_text(&out, "}");
    } else {
        buffer_format(&out, "%s\t%s", task->name, path);
    }
    (void)puts(buffer_text(&out));
    buffer_finish(&out);
}

/* The copy has no boot marker, so the next start would trust it. */
static enum status copy(const struct state_task *task, const char *path, struct error *error)
{
    if (directory_boot_changed(task->directory)) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT,
                         "%s may be damaged: the machine went down while it was written without "
                         "syncing; start the topology, which rebuilds it, and save it then",
                         task->directory);
    }
    enum status status = directory_make(path, error);
    return status == STATUS_OK ? store_copy(task->store, path, error) : status;
}

int state_save(const struct command_line *line, const struct config *config,
               const struct state_tasks *tasks)
{
    const char *as = command_option(line, "as");
    if (as != NULL && !is_instance(as)) {
        return command_usage(line,
                             "--as wants an instance: 1 to %d characters of a-z A-Z 0-9 . _ -",
                             CONFIG_NAME_SIZE);
    }
    struct error error = {0};
    enum status status = STATUS_OK;
    for (size_t i = 0; i < tasks->count && status == STATUS_OK; i++) {
        const struct state_task *task = &tasks->items[i];
        char *from = instance_of(task);
        char *path = memory_format("%s/%s/%s/%s", command_argument(line, 2), config->application,
                                   as != NULL ? as : from, task->name);
        status = copy(task, path, &error);
        if (status == STATUS_OK) {
            tell(line, task, path);
        }
        free(path);
        free(from);
    }
    if (status != STATUS_OK) {
        return command_failed(&error);
    }
    return tasks->unreadable > 0 ? EXIT_FAILED : EXIT_DONE;
}
