/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/admin/admin_progress.h"

#include "base/log.h"
#include "cli/progress_bar.h"

#include <inttypes.h>
#include <unistd.h>

enum { LOG_MS = 5000 };

static enum status show(void *self, const char *verb, const char *name, uint64_t done,
                        uint64_t total, struct error *error)
{
    (void)error;
    struct admin_progress *progress = self;
    int64_t now_ms = clock_system_ms();
    total = total > 0 ? total : 1;
    progress_bar_show(verb, name, done, total);
    if (now_ms - progress->logged_ms >= LOG_MS && !isatty(STDERR_FILENO)) {
        progress->logged_ms = now_ms;
        log_info(progress->command, "%s %s percent=%" PRIu64, verb, name, 100 * done / total);
    }
    return STATUS_OK;
}

struct admin admin_progress_begin(struct admin_progress *progress, const char *command,
                                  const struct command_job *job)
{
    *progress = (struct admin_progress){command, clock_system_ms()};
    progress_bar_begin();
    return (struct admin){job->program, job->broker, clock_system(), show, progress};
}
