/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/progress_bar.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "base/try.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { FIRST_MS = 1000, AGAIN_MS = 100, BAR_WIDTH = 24, USUAL_COLUMNS = 80 };

#define ERASE "\r\033[K"

static int64_t due_ms = INT64_MAX;
static atomic_bool drawn;

static void write_text(const void *text, size_t size)
{
    ssize_t written = write(STDERR_FILENO, text, size);
    (void)written;
}

void progress_bar_erase(void)
{
    if (atomic_exchange(&drawn, false)) {
        write_text(ERASE, strlen(ERASE));
    }
}

void progress_bar_print_line(const char *line)
{
    AUTO_FREE char *text = memory_format("%s\n", line);
    progress_bar_erase();
    write_text(text, strlen(text));
}

static void print_log_line(void *unused, const char *line)
{
    (void)unused;
    progress_bar_print_line(line);
}

void progress_bar_begin(void)
{
    const char *terminal = getenv("TERM");
    if (isatty(STDERR_FILENO) && (terminal == NULL || strcmp(terminal, "dumb") != 0)) {
        due_ms = clock_system_ms() + FIRST_MS;
        log_set_sink(print_log_line, NULL);
    }
}

static size_t terminal_columns(void)
{
    struct winsize size = {0};
    return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col
                                                                           : USUAL_COLUMNS;
}

void progress_bar_show(const char *verb, const char *name, uint64_t done, uint64_t total)
{
    int64_t now_ms = clock_system_ms();
    if (now_ms < due_ms) {
        return;
    }
    due_ms = now_ms + AGAIN_MS;
    AUTO(buffer_finish) struct buffer text = {0};
    buffer_append_text(&text, ERASE);
    if (total == 0) {
        buffer_format(&text, "%" PRIu64 " MiB", done >> 20);
    } else {
        done = done < total ? done : total;
        buffer_append_text(&text, "[");
        for (uint64_t i = 0; i < BAR_WIDTH; i++) {
            buffer_append_text(&text, i < BAR_WIDTH * done / total ? "#" : "-");
        }
        buffer_format(&text, "] %3" PRIu64 "%%", 100 * done / total);
    }
    buffer_format(&text, " %s ", verb);
    text_print(&text, bytes_of(name));
    size_t most = strlen(ERASE) + terminal_columns() - 1; /* A line that wraps is not erased. */
    write_text(text.data, leat_utf8_prefix(text.data, text.size < most ? text.size : most));
    atomic_store(&drawn, true);
}
