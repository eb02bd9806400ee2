/* SPDX-License-Identifier: Apache-2.0 */
/* What stands at the bottom of a terminal, and the log lines in its place. */
#include "base/log.h"
#include "serve/terminal.h"

#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

static struct graph_sub_topology subs[] = {{.name = "customers"}};
static struct graph graph = {.sub_topologies = subs};
static const struct config config = {.application = "totals"};
static const struct program program = {.config = &config, .graph = &graph};
static struct view_task tasks[6];

/* A process that restores `count` tasks. */
static struct view restoring(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        tasks[i] = (struct view_task){.partition = (int32_t)i,
                                      .state = PHASE_RESTORING,
                                      .restored = 3550000,
                                      .restore_total = 5000000};
    }
    struct view view = {.program = &program,
                        .process = {.phase = PROCESS_RUNNING},
                        .member = true,
                        .tasks = tasks,
                        .task_count = count,
                        .restore_pace = NAN,
                        .lag_pace = NAN,
                        .p50_ms = NAN};
    view_sum_up(&view);
    return view;
}

static void expect(const struct view *view, bool bars, bool colour, size_t width,
                   const char *expected)
{
    struct buffer text = {0};
    size_t lines = terminal_print(view, bars, colour, width, &text);
    size_t found = 0;
    for (const char *at = buffer_text(&text); (at = strchr(at, '\n')) != NULL; at++) {
        found++;
    }
    cr_expect_eq(lines, found);
    cr_expect_str_eq(buffer_text(&text), expected);
    buffer_finish(&text);
}

Test(terminal, has_bars_for_four_tasks_at_most)
{
    struct view view = restoring(1);
    expect(&view, true, false, 200,
           "customers-0   ━━━━━━━━━━━━━━━━━━━━━━━━━━━━              71 %   3.5M of 5M records\n"
           "totals  Restoring state of 1 task: 71 %.\n");
    expect(&view, false, false, 200, "totals  Restoring state of 1 task: 71 %.\n");
    view = restoring(6);
    expect(&view, true, false, 16,
           "customers-0   ━━\ncustomers-1   ━━\ncustomers-2   ━━\ncustomers-3   ━━\n"
           "and 2 more tasks\ntotals  Restorin\n");
}

Test(terminal, colours_the_state_alone_and_takes_no_orders)
{
    struct view view = restoring(1);
    expect(&view, false, true, 200, "totals  \033[33mRestoring\033[0m state of 1 task: 71 %.\n");
    (void)snprintf(view.summary, sizeof view.summary, "Failed: \033[2J\xff.");
    view.state = VIEW_FAILED;
    expect(&view, false, true, 200, "totals  \033[31mFailed\033[0m: ?[2J?.\n");
}

static char said[2][200];
static int said_count;

static void keep(void *opaque, const char *line)
{
    (void)opaque;
    cr_assert_lt(said_count, 2);
    (void)snprintf(said[said_count++], sizeof said[0], "%s", strstr(line, "component="));
}

Test(terminal, is_a_log_line_now_and_then_where_there_is_none)
{
    struct view view = restoring(1);
    struct terminal terminal;
    terminal_init(&terminal, false, false);
    log_set_sink(keep, NULL);
    terminal_show(&terminal, &view);
    cr_expect_eq(said_count, 0); /* not before ten seconds */
    terminal.said_ms -= 10000;
    terminal_show(&terminal, &view);
    terminal_show(&terminal, &view);
    cr_expect_eq(said_count, 1);
    cr_expect_str_eq(said[0], "component=progress Restoring state of 1 task: 71 %.");
    view.state = VIEW_RUNNING;
    terminal.said_ms -= 60000;
    terminal_show(&terminal, &view);
    cr_expect_eq(said_count, 1); /* nothing to worry about */
    view.lag_ms = 60000;
    terminal_show(&terminal, &view);
    cr_expect_eq(said_count, 2);
    log_set_sink(NULL, NULL);
    terminal_finish(&terminal);
}
