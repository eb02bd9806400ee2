/* SPDX-License-Identifier: Apache-2.0 */
#include "task/failures/crash_notes.h"

#include "base/hash.h"
#include "base/restart.h"
#include "plugin/loaded_files.h"
#include "task/time/sort_queue.h"
#include "task/time/timer.h"
#include "task/work.h"

#include <string.h>
#include <time.h>

enum { NOTE_LIMIT = 32, NODE_LIMIT = 64, CAUSE_SIZE = 32 };

struct note {
    uint64_t work;
    uint64_t sequence; /* This numbers the note's last crash among all, from 1. */
    uint32_t node_hash, call;
    int crashes;
    char cause[CAUSE_SIZE];
};

/* Each image hands this to the next. Only the last crash of an image writes it beside readers. */
static struct {
    uint64_t plugins;
    uint64_t crashes;
    unsigned open;
    struct note notes[NOTE_LIMIT];
    int64_t times_s[CRASH_LIMIT]; /* A crash has the index of its number, modulo the size. */
    struct {
        uint32_t hash;
        atomic_uint crashes;
    } nodes[NODE_LIMIT];
} history;

atomic_uint crash_notes_open;

void crash_notes_take_over(const char *const *arguments)
{
    restart_prepare(arguments, &history, sizeof history);
}

void crash_notes_check_plugins(void)
{
    uint64_t plugins = loaded_files_hash();
    atomic_store(&crash_notes_open, plugins == history.plugins ? history.open : 0);
    history.plugins = plugins;
}

int64_t crash_notes_count(const struct graph_node *node)
{
    for (size_t i = 0; i < NODE_LIMIT && history.nodes[i].crashes > 0; i++) {
        if (history.nodes[i].hash == node->name_hash) {
            return history.nodes[i].crashes;
        }
    }
    return 0;
}

/* ---- Identities ----
 *
 * An identity is a hash of what stays the same when uncommitted work is done again. So it has no
 * arrival number of a sorter, and no time of the wall clock. */

static uint64_t add_number(uint64_t hash, uint64_t number)
{
    return hash_table((const uint64_t[]){hash, number}, 2 * sizeof hash);
}

static uint64_t add_bytes(uint64_t hash, leat_bytes bytes)
{
    return add_number(hash, hash_table(bytes.data, bytes.size));
}

static uint64_t add_text(uint64_t hash, const char *text)
{
    return text == NULL ? hash : add_bytes(hash, leat_text(text));
}

static uint64_t identify_place(const struct task *task, const char *topic, int64_t offset,
                               uint32_t number)
{
    uint64_t hash = add_text(add_text(0, task->name), topic);
    return add_number(add_number(hash, (uint64_t)offset), number);
}

/* A record that has bypassed its repartition has no offset. It comes from that topic the next time,
   so only its contents show that it is the same. */
static uint64_t identify_contents(const struct task *task, const leat_record *record)
{
    uint64_t hash = identify_place(task, record->topic, HANDED_OFFSET, 0);
    return add_bytes(add_bytes(hash, record->key), record->value);
}

static uint64_t identify_timer(const struct task *task)
{
    leat_timer timer;
    uint64_t hash = add_text(add_text(0, task->name), timer_decode(task->work->timer, &timer));
    hash = add_number(add_number(add_bytes(hash, timer.key), timer.id), (uint64_t)timer.kind);
    return timer.kind == LEAT_WALL_TIME ? hash : add_number(hash, (uint64_t)timer.time_ms);
}

/* One record of a topic may have become several that wait, so their contents count too. Of a held
   result only the key counts, since all else depends on where its transaction ends. */
static uint64_t identify(const struct task *task)
{
    const struct work *work = task->work;
    const struct work_subject *subject = &work->subject;
    if (work->timer.data != NULL && work->released == NULL) {
        return identify_timer(task);
    }
    if (subject->held != NULL) {
        return add_bytes(add_text(0, task->name), subject->held->key);
    }
    if (work->released != NULL) {
        const struct sort_item *item = work->released;
        uint64_t hash = identify_contents(task, &item->record);
        if (work->continuation != NULL) {
            return add_bytes(hash, (leat_bytes){work->timer.data, work->timer.size});
        }
        hash = add_number(hash, work->releasing->graph_node->name_hash);
        return add_bytes(hash, (leat_bytes){item->key.origin, item->key.origin_size});
    }
    return subject->offset == HANDED_OFFSET && work->origin != NULL
               ? identify_contents(task, work->origin)
               : identify_place(task, subject->topic, subject->offset, subject->pack_number);
}

/* ---- Meeting a note ---- */

static unsigned notes_of(uint64_t work)
{
    unsigned found = 0;
    for (unsigned i = 0; i < NOTE_LIMIT; i++) {
        found |= (unsigned)(history.notes[i].work == work) << i;
    }
    return found & atomic_load(&crash_notes_open);
}

/* An identity from before the call is better, since the call may have changed its record. */
static uint64_t identify_site(const struct crash_site *site)
{
    const struct work *work = site->task->work;
    if (site->number == CRASH_CALL_DECODE) {
        return identify_place(site->task, work->subject.topic, work->subject.offset, 0);
    }
    return work->crashes.identity != 0 ? work->crashes.identity : identify(site->task);
}

/* Returns the note of the call among `notes`, or NULL. */
static struct note *find_call(const struct crash_site *site, unsigned notes)
{
    for (unsigned i = 0; i < NOTE_LIMIT; i++) {
        struct note *note = &history.notes[i];
        if ((notes >> i & 1) != 0 && note->node_hash == site->node->name_hash &&
            note->call == site->number) {
            return note;
        }
    }
    return NULL;
}

bool crash_notes_name_record(const struct task *task, const leat_record *record)
{
    return (notes_of(identify_place(task, record->topic, record->offset, task->pack_number)) |
            notes_of(identify_contents(task, record))) != 0;
}

void crash_notes_find(struct task *task)
{
    struct work *work = task->work;
    work->crashes.identity = identify(task);
    work->crashes.notes = notes_of(work->crashes.identity);
    if (work->origin != NULL && work->released == NULL) {
        work->crashes.notes |= notes_of(identify_contents(task, work->origin));
    }
}

bool crash_notes_name_work(const struct task *task)
{
    return task->work->crashes.notes != 0;
}

bool crash_notes_refuse_call(const struct crash_site *site, struct error *error)
{
    const struct note *note =
        find_call(site, site->number == CRASH_CALL_DECODE ? notes_of(identify_site(site))
                                                          : site->task->work->crashes.notes);
    if (note == NULL || note->crashes < CRASH_ATTEMPTS) {
        return false;
    }
    (void)error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR, "%s %s (time %d of %d)",
                    site->node->kind == GRAPH_OPERATOR ? "it" : "the format", note->cause,
                    note->crashes, CRASH_ATTEMPTS);
    return true;
}

bool crash_notes_fail_call(struct instance *instance)
{
    struct task *task = instance->task;
    const struct crash_site site = {task, instance->graph_node, instance->call_number};
    struct error why;
    if (!crash_notes_refuse_call(&site, &why)) {
        return false;
    }
    task->work->crashes.has_failed = !task->work->failed;
    (void)task_fail(task, instance->node, why.status, why.code, "%s", why.text);
    return true;
}

void crash_notes_find_refused(struct task *task, const leat_record *record)
{
    struct work_crashes *crashes = &task->work->crashes;
    crashes->identity = identify_place(task, record->topic, record->offset, task->pack_number);
    crashes->notes = notes_of(crashes->identity);
    const struct crash_site site = {task, &task->program->graph->nodes[task->work->failed_node],
                                    CRASH_CALL_DECODE};
    const struct note *note = find_call(&site, crashes->notes);
    crashes->has_failed = note != NULL && note->crashes >= CRASH_ATTEMPTS;
}

bool task_has_crashed(const struct task *task)
{
    return task->work->crashes.has_failed;
}

void crash_notes_pass(struct task *task)
{
    task->work->passed_notes |= task->work->crashes.notes;
}

void crash_notes_end_transaction(struct task *task, bool committed)
{
    if (committed && task->work->passed_notes != 0) {
        atomic_fetch_and(&crash_notes_open, ~task->work->passed_notes);
    }
    task->work->passed_notes = 0;
}

/* ---- In the signal handler ---- */

/* Notes stay open if their task has moved to another instance. The oldest one then makes room. */
static struct note *new_note(void)
{
    unsigned chosen = 0;
    for (unsigned i = 1; i < NOTE_LIMIT && (history.open >> chosen & 1) != 0; i++) {
        bool is_free = (history.open >> i & 1) == 0;
        chosen = is_free || history.notes[i].sequence < history.notes[chosen].sequence ? i : chosen;
    }
    history.open |= 1U << chosen;
    history.notes[chosen].crashes = 0;
    return &history.notes[chosen];
}

static void count_for_node(uint32_t hash)
{
    for (size_t i = 0; i < NODE_LIMIT; i++) {
        if (history.nodes[i].crashes == 0) {
            history.nodes[i].hash = hash;
        }
        if (history.nodes[i].hash == hash) {
            history.nodes[i].crashes += 1;
            return;
        }
    }
}

/* Returns whether CRASH_LIMIT earlier crashes lie within CRASH_LIMIT_MINUTES. */
static bool count_in_time(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t *oldest_s = &history.times_s[history.crashes % CRASH_LIMIT];
    bool is_too_many =
        history.crashes >= CRASH_LIMIT && now.tv_sec - *oldest_s < CRASH_LIMIT_MINUTES * 60;
    *oldest_s = now.tv_sec;
    history.crashes += 1;
    return is_too_many;
}

struct crash_count crash_notes_add(const struct crash_site *site, const char *cause)
{
    uint64_t work = identify_site(site);
    history.open = atomic_load(&crash_notes_open);
    unsigned met = site->number == CRASH_CALL_DECODE ? 0 : site->task->work->crashes.notes;
    struct note *note = find_call(site, notes_of(work) | met);
    note = note != NULL ? note : new_note();
    bool is_too_many = count_in_time();
    count_for_node(site->node->name_hash);
    *note = (struct note){work, history.crashes, site->node->name_hash, site->number,
                          note->crashes + 1};
    memcpy(note->cause, cause, strnlen(cause, CAUSE_SIZE - 1));
    return (struct crash_count){note->crashes, is_too_many};
}
