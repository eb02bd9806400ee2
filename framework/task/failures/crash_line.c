/* SPDX-License-Identifier: Apache-2.0 */
#include "task/failures/crash_line.h"

#include "base/clock.h"
#include "record/time/time_calendar.h"
#include "record/utf8.h"
#include "task/time/timer.h"
#include "task/work.h"

#include <string.h>
#include <time.h>
#include <unistd.h>

enum { SETTLE_MS = 10 };

static crash_naming *naming;
static void *naming_self;
static bool writes_json;

void crash_line_set_json(bool json)
{
    writes_json = json;
}

void crash_name_records(crash_naming *name, void *self)
{
    naming = name;
    naming_self = self;
}

void crash_line_add(struct crash_line *line, const char *text)
{
    while (*text != 0 && line->size < sizeof line->text - 1) {
        line->text[line->size++] = *text++;
    }
}

void crash_line_add_number(struct crash_line *line, int64_t number)
{
    char digits[24] = "";
    char *at = digits + sizeof digits - 1;
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;
    do {
        *--at = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    crash_line_add(line, number < 0 ? "-" : "");
    crash_line_add(line, at);
}

static void add_named_number(struct crash_line *line, const char *name, int64_t number)
{
    crash_line_add(line, name);
    crash_line_add_number(line, number);
}

static void add_record(struct crash_line *line, const struct task *task)
{
    const struct work_subject *subject = &task->work->subject;
    if (naming != NULL) {
        char place[512] = "";
        naming(naming_self, subject->topic, task->partition, subject->offset, place, sizeof place);
        crash_line_add(line, " at ");
        crash_line_add(line, place);
        return;
    }
    crash_line_add(line, " at topic ");
    crash_line_add(line, subject->topic);
    add_named_number(line, " partition ", task->partition);
    if (subject->offset == HANDED_OFFSET) {
        crash_line_add(line, " (handed over in memory)");
    } else {
        add_named_number(line, " offset ", subject->offset);
    }
    if (subject->pack_number > 0) {
        add_named_number(line, " record ", subject->pack_number);
    }
}

void crash_line_add_subject(struct crash_line *line, const struct task *task)
{
    const struct work *work = task->work;
    if (work->subject.topic != NULL) {
        add_record(line, task);
        return;
    }
    if (work->timer.data != NULL && work->released == NULL) {
        leat_timer timer;
        (void)timer_decode(work->timer, &timer);
        add_named_number(line, " at timer ", timer.id);
        add_named_number(line, " for ", work->tick != NULL ? work->subject.time_ms : timer.time_ms);
    } else {
        crash_line_add(line, " at a waiting result");
    }
    crash_line_add(line, " in task ");
    crash_line_add(line, task->name);
}

void crash_line_add_key(struct crash_line *line, leat_bytes key)
{
    if (key.data != NULL) {
        crash_line_add(line, ", key \"");
        crash_line_add(line, leat_utf8_excerpt(key.data, key.size).text);
        crash_line_add(line, "\"");
    }
}

/* `limit` is a power of ten, which has one digit more than is added. */
static void add_digits(struct crash_line *line, const char *before, int64_t number, int64_t limit)
{
    crash_line_add(line, before);
    while ((limit /= 10) > 0) {
        crash_line_add_number(line, number / limit % 10);
    }
}

/* The log's own functions take locks and memory, and so does gmtime_r. */
static void add_json(struct crash_line *object, const struct crash_line *line)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    int64_t day = now.tv_sec / CALENDAR_DAY_S;
    int64_t year = calendar_year(day);
    int month = calendar_month(day, year);
    add_digits(object, "{\"time\":\"", year, 10000);
    add_digits(object, "-", month, 100);
    add_digits(object, "-", day - calendar_day(year, month, 1) + 1, 100);
    add_digits(object, "T", now.tv_sec / CALENDAR_HOUR_S % 24, 100);
    add_digits(object, ":", now.tv_sec / 60 % 60, 100);
    add_digits(object, ":", now.tv_sec % 60, 100);
    add_digits(object, ".", now.tv_nsec / 1000000, 1000);
    crash_line_add(object, "Z\",\"level\":\"error\",\"component\":\"crash\",\"text\":\"");
    for (size_t i = 0; i < line->size && object->size + sizeof "\\\"\"}" < sizeof object->text;
         i++) {
        const char letter[] = {line->text[i], 0};
        crash_line_add(object, *letter == '"' || *letter == '\\' ? "\\" : "");
        crash_line_add(object, (unsigned char)*letter < ' ' ? " " : letter);
    }
    crash_line_add(object, "\"}");
}

void crash_line_write(const struct crash_line *line)
{
    struct crash_line whole = {.size = 0};
    if (writes_json) {
        add_json(&whole, line);
    } else {
        crash_line_add(&whole, "topology: ");
        crash_line_add(&whole, line->text);
    }
    whole.text[whole.size] = '\n';
    ssize_t written = write(STDERR_FILENO, whole.text, whole.size + 1);
    (void)written;
}

static bool add_running_node(struct crash_line *line, const struct task *task)
{
    const struct graph *graph = task->program->graph;
    uint32_t node = (uint32_t)atomic_load(&task->meters->busy);
    if (node >= graph->node_count) {
        return false;
    }
    crash_line_add(line, "node \"");
    crash_line_add(line, graph->nodes[node].name);
    crash_line_add(line, "\"");
    crash_line_add_subject(line, task);
    crash_line_add_key(line, task->work->subject.key);
    return true;
}

bool crash_line_add_running(struct crash_line *line, struct running_work *running, uint64_t number)
{
    atomic_store(&running->is_read, true);
    clock_sleep_ms(clock_system(), SETTLE_MS);
    bool runs = atomic_load(&running->number) == number && add_running_node(line, running->task);
    atomic_store(&running->is_read, false);
    return runs;
}
