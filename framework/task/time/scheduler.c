/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the work that is due next in a task apart from its input records, and runs it. Work of
 * event time is due by its node's watermark, and runs by time and then from upstream to downstream.
 * Work of wall time follows.
 *
 *   timer    a stored timer for a key (timer.h)
 *   tick     a periodic timer (ticks.h)
 *   release  a record leaves the *sorter*, the buffer that puts a node's records in order
 *   removal  a timer that only removes expired state, and so *may lag*. The task counts the writes
 *            of removals, and pauses them at a limit, so that they do not hold records up. All
 *            other work lowers that count.
 *   expiry   a timer that removes expired state of a keyed operator (keyed/expiry.h). It runs as
 *            soon as no record or timer that is still to come could find that state.
 */
#include "task/time/scheduler.h"

#include "base/try.h"
#include "base/wording.h"
#include "task/continuation.h"
#include "task/failures/blame.h"
#include "task/failures/record_limits.h"
#include "task/keyed/expiry.h"
#include "task/keyed/keyed.h"
#include "task/time/closed_time.h"
#include "task/time/closing.h"
#include "task/time/holds.h"
#include "task/time/order.h"
#include "task/time/sorting.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"
#include "task/time/timer_chains.h"
#include "task/work.h"

#include <inttypes.h>

/* ---- Timers that may lag ---- */

enum { REMOVAL_LIMIT = 1024, REMOVALS_PER_WRITE = 3 };

static bool may_lag(const struct instance *instance, leat_time_kind kind)
{
    return kind == LEAT_STREAM_TIME && instance->time_use.timers.may_lag;
}

bool task_removal_lags(const struct task *task)
{
    return task->removal_writes >= REMOVAL_LIMIT;
}

/* Lowers the count of the removals' writes, which may let paused removals run again. */
static void offset_removals(struct task *task, int64_t writes)
{
    if (task_removal_lags(task)) {
        task_reschedule(task);
    }
    task->removal_writes = larger(task->removal_writes - writes, 0);
}

void task_allow_removal(struct task *task)
{
    offset_removals(task, task->removal_writes);
}

void task_count_removal(struct task *task)
{
    int64_t writes = (int64_t)task->work->undo_count;
    if (task->work->removes) {
        task->removal_writes += writes;
    } else {
        offset_removals(task, 1 + REMOVALS_PER_WRITE * writes);
    }
}

/* ---- What is due ---- */

enum due_kind { DUE_NOTHING, DUE_RELEASE, DUE_TIMER, DUE_TICK };

/* Describes the first due work of either event time (LEAT_STREAM_TIME) or wall time. */
struct due {
    enum due_kind what;
    struct instance *instance;
    struct tick *tick;
    int64_t time_ms;     /* Due work runs in order of this time. INT64_MAX means none. */
    int64_t earliest_ms; /* No timer or tick is set for an earlier time, due or not. */
};

/* Returns the current time for an operator's timers: the wall time, or the operator's watermark,
   which may be NO_TIME. */
static int64_t present_time(const struct instance *instance, leat_time_kind kind, int64_t wall_ms)
{
    return kind == LEAT_WALL_TIME
               ? wall_ms
               : instance_time(instance,
                               node_times_watermark(instance->task->times, instance->node));
}

/* Limits the operator's event time to that of its next record that is still within the task. */
static int64_t time_before_record(struct instance *instance, int64_t now_ms)
{
    int64_t due_ms =
        smaller(task_next_release(instance), task_hold_upstream(instance->task, instance->node));
    return smaller(now_ms, instance_time(instance, due_ms) - 1);
}

/* Returns the time up to which ticks skip missed intervals. They skip none that has a record. */
static int64_t skipping_time(struct instance *instance, leat_time_kind kind, int64_t now_ms)
{
    return kind == LEAT_STREAM_TIME && ticks_would_skip(instance->ticks, now_ms)
               ? time_before_record(instance, now_ms)
               : now_ms;
}

/* Makes `one` the first due work, if it is due and earlier than `first`. */
static inline void consider(struct due *first, leat_time_kind kind, int64_t now_ms, struct due one)
{
    one.earliest_ms = first->earliest_ms = smaller(first->earliest_ms, one.time_ms);
    if (one.time_ms > now_ms) {
        return;
    }
    if (kind == LEAT_STREAM_TIME) {
        one.time_ms = instance_run_time(one.instance, timer_due_time(one.instance, one.time_ms));
    }
    if (one.time_ms < first->time_ms) {
        *first = one;
    }
}

/* Makes the release of the sorter's first record the first due work, if it is due and earlier than
   `first`. The sorter must expect more records even though the inputs are idle, while
   --close-windows is closing windows upstream or a hold there has yet to be reached. */
static void consider_release(struct due *first, struct instance *instance)
{
    struct task *task = instance->task;
    int64_t time_ms = instance_run_time(instance, task_next_release(instance));
    if (time_ms < first->time_ms &&
        task_release_is_due(instance, task->closing ? !task_is_closed_upstream(task, instance->node)
                                                    : instance_waits_for_hold(instance))) {
        *first = (struct due){DUE_RELEASE, instance, NULL, time_ms, first->earliest_ms};
    }
}

/* Returns false if the operator surely has no timer to run, which saves a search of the store. */
static bool may_have_timers(const struct instance *instance, leat_time_kind kind)
{
    return (timer_bound(instance, kind) != INT64_MAX || instance->ticks != NULL) &&
           !(task_removal_lags(instance->task) && may_lag(instance, kind));
}

/* Finds the earliest due work among all operators. They are visited in graph order, so at equal
   times the upstream node wins. */
static enum status search_instances(struct task *task, leat_time_kind kind, int64_t wall_ms,
                                    struct due *due, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (instance->sorter != NULL && kind == LEAT_STREAM_TIME) {
            consider_release(due, instance);
        }
        int64_t now_ms =
            may_have_timers(instance, kind) ? present_time(instance, kind, wall_ms) : NO_TIME;
        if (now_ms == NO_TIME) {
            continue;
        }
        TRY(timer_search(instance, kind, now_ms, error));
        consider(due, kind, now_ms,
                 (struct due){DUE_TIMER, instance, .time_ms = timer_bound(instance, kind)});
        if (instance->ticks != NULL) {
            struct due one = {.what = DUE_TICK, .instance = instance};
            one.tick =
                ticks_next(instance, kind, skipping_time(instance, kind, now_ms), &one.time_ms);
            consider(due, kind, now_ms, one);
        }
    }
    return STATUS_OK;
}

/* Finds the first due work of a kind of time. The search is skipped for wall time if no operator
   can have such a timer. That is the usual case, and is checked several times for each release. */
static inline enum status find_due(struct task *task, leat_time_kind kind, int64_t wall_ms,
                                   struct due *due, struct error *error)
{
    *due = (struct due){.time_ms = INT64_MAX, .earliest_ms = INT64_MAX};
    bool may_find = kind == LEAT_STREAM_TIME;
    for (size_t i = 0; i < task->instance_count && !may_find; i++) {
        may_find = may_have_timers(&task->instances[i], kind);
    }
    return may_find ? search_instances(task, kind, wall_ms, due, error) : STATUS_OK;
}

/* Finds a timer for wall time 0, which means "at once". */
static bool find_at_once(struct task *task, struct due *due)
{
    struct error ignored; /* A store error recurs in task_run_timer, which reports it. */
    return find_due(task, LEAT_WALL_TIME, 0, due, &ignored) == STATUS_OK && due->what == DUE_TIMER;
}

bool task_has_timer_at_once(struct task *task)
{
    struct due due;
    return find_at_once(task, &due);
}

/* Finds a timer for wall time 0, but only if the task assigns sort keys (order.h). The results of
   such a timer take the last sort key of its node, so the timer must run before other work advances
   that key or the time. */
static bool find_immediate(struct task *task, struct due *due)
{
    return task->order != NULL && find_at_once(task, due);
}

/* Returns the time up to which the operator's state may be removed, if that includes its first
   expiry, and otherwise NO_TIME. A store error recurs in the search for timers. */
static int64_t due_expiry_time(struct instance *instance)
{
    struct error ignored;
    int64_t now_ms = expiry_time(instance);
    if (timer_search(instance, TIMER_EXPIRY, now_ms, &ignored) != STATUS_OK ||
        timer_bound(instance, TIMER_EXPIRY) > now_ms ||
        timer_search(instance, LEAT_STREAM_TIME, now_ms, &ignored) != STATUS_OK) {
        return NO_TIME;
    }
    now_ms = smaller(now_ms, time_before_record(instance, INT64_MAX) -
                                 instance->graph_node->waiting.expiry_lag_ms);
    now_ms = smaller(now_ms, larger(timer_bound(instance, LEAT_STREAM_TIME), 0) - 1);
    return timer_bound(instance, TIMER_EXPIRY) <= now_ms ? now_ms : NO_TIME;
}

static bool find_expiry(struct task *task, struct due *due)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        int64_t now_ms =
            timer_bound(instance, TIMER_EXPIRY) != INT64_MAX ? due_expiry_time(instance) : NO_TIME;
        if (now_ms >= 0) {
            *due = (struct due){DUE_TIMER, instance, .time_ms = now_ms};
            return true;
        }
    }
    task_update_expiries(task);
    if (task->has_expiries) {
        node_times_report_moves(task->times);
    }
    return false;
}

/* Returns whether work of event time or wall time is due, and if not, notes when to search again. A
   store error counts as due work, so that task_run_timer reports it. */
static bool look_for_due(struct task *task, int64_t wall_ms)
{
    struct due due;
    struct error error;
    for (leat_time_kind kind = LEAT_STREAM_TIME; kind <= LEAT_WALL_TIME; kind++) {
        if (find_due(task, kind, wall_ms, &due, &error) != STATUS_OK || due.what != DUE_NOTHING) {
            task_reschedule(task);
            return true;
        }
        if (task->keeps_ends && !task_is_unfinished(task)) {
            task_end_closing_step(task);
        }
    }
    if (task->has_expiries && find_expiry(task, &due)) {
        task_reschedule(task);
        return true;
    }
    task->quiet_until_ms = due.earliest_ms;
    return false;
}

bool task_timer_due(struct task *task, int64_t wall_ms)
{
    return wall_ms >= task->quiet_until_ms &&
           (task->stepping != NULL || task->continuation_count > 0 || look_for_due(task, wall_ms));
}

int64_t task_next_wall(struct task *task, int64_t wall_ms)
{
    struct due due;
    struct error error;
    bool known = find_due(task, LEAT_WALL_TIME, wall_ms, &due, &error) == STATUS_OK;
    return known ? due.earliest_ms : INT64_MIN;
}

bool task_waits_for_time(const struct task *task)
{
    bool waits = task->has_expiries;
    for (size_t i = 0; i < task->instance_count && !waits; i++) {
        const struct instance *instance = &task->instances[i];
        waits = timer_bound(instance, LEAT_STREAM_TIME) != INT64_MAX ||
                task_next_release(instance) != INT64_MAX ||
                ticks_have(instance->ticks, LEAT_STREAM_TIME);
    }
    return waits;
}

bool task_is_closed(struct task *task, uint32_t node, int64_t wall_ms)
{
    struct instance *own = task->by_node[node];
    return task->continuation_count == 0 && !task_timer_due(task, wall_ms) &&
           task_is_closed_upstream(task, node) &&
           (own == NULL || task_next_to_close(own) == INT64_MAX);
}

void task_update_time(struct task *task)
{
    if (task->sub->has_inner_holds) {
        (void)task_note_inner_holds(task);
    }
    node_times_update(task->times);
    task_reschedule(task);
}

bool task_is_unfinished(struct task *task)
{
    struct due due;
    return task->continuation_count > 0 || find_immediate(task, &due);
}

/* Returns when the first tick is due among the operators that are not open yet, or INT64_MAX. */
static int64_t first_stored_tick(const struct task *task)
{
    int64_t first_ms = INT64_MAX;
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        int64_t due_ms = instance->phase == INSTANCE_CLOSED
                             ? timer_due_time(instance, ticks_first(instance))
                             : INT64_MAX;
        if (due_ms <= node_times_watermark(task->times, instance->node)) {
            first_ms = smaller(first_ms, instance_run_time(instance, due_ms));
        }
    }
    return first_ms;
}

void task_note_fired(struct task *task)
{
    struct due due;
    struct error error;
    if (!task_is_unfinished(task) &&
        find_due(task, LEAT_STREAM_TIME, 0, &due, &error) == STATUS_OK) {
        node_times_fire_until(task->times, smaller(due.time_ms, first_stored_tick(task)));
        if (task->keeps_ends && due.what == DUE_NOTHING) {
            task_end_closing_step(task);
        }
    }
}

/* ---- Running due work ---- */

static const struct failed_timer *find_failed(const struct failed_timer *list, struct bytes timer)
{
    while (list != NULL && !bytes_equal(list->timer, timer)) {
        list = list->next;
    }
    return list;
}

/* Begins the calls of the running timer. Returns true if the caller must not call the operator,
   since the timer has failed: it or its schedule is in `failed_timers`, or it is deferred. */
static bool fails_again(struct task *task, const struct failed_timer *failed_timers)
{
    static const struct error noted = {.code = ERROR_OPERATOR};
    static const struct failed_timer deferred = {.why = &noted};
    const struct work *work = task->work;
    task_begin_calls(task, &work->given, work->released == NULL ? 0 : work->released->pack_number,
                     NULL);
    ensure(!task->work->failed);
    const struct failed_timer *failed = find_failed(failed_timers, task->work->timer);
    if (failed == NULL && task->work->tick != NULL) {
        failed = find_failed(failed_timers, timer_tick_schedule(task->work->timer));
    }
    if (failed == NULL && work->crashes.notes != 0 && task->defers_noted_timers) {
        failed = &deferred;
    }
    if (failed == NULL) {
        return false;
    }
    task->work->failure = *failed->why;
    task->work->failure.status = STATUS_BAD_RECORD;
    task->work->failed = true;
    return true;
}

/* Sets the sort key and the times for the callback of a timer. Timers fire ahead of the record that
   makes them due, so the event time is set to 1 ms before the timer is due. Removals set
   no sort key, because no key may depend on when they run.

   A timer before the node's lower bound does not wait for the extra grace, but its sort key has it.
   Otherwise its results would look dated later, and the next sorter would take a lead. */
static void move_to_timer(const struct due *due, const leat_timer *timer)
{
    struct instance *instance = due->instance;
    struct task *task = instance->task;
    bool stream = timer->kind == LEAT_STREAM_TIME;
    bool immediate = !stream && timer->time_ms <= 0 && task->order != NULL;
    int64_t due_ms = stream ? timer_due_time(instance, timer->time_ms) : 0;
    if (task->order != NULL && !task->work->removes) {
        bool is_early = due_ms > 0 && due_ms <= instance->least_time_ms;
        int64_t key_ms = is_early ? sort_time_add(due_ms, instance->extra_grace_ms) : due_ms;
        const struct sort_timer own = {.due_ms = key_ms,
                                       .is_tick = due->what == DUE_TICK,
                                       .id = timer->id,
                                       .key = {timer->key.data, timer->key.size}};
        int64_t fired = node_times_fired(task->times, instance->node);
        order_begin_timer(task->order, instance->node, own,
                          stream ? due_ms <= larger(fired, 0) : immediate);
    }
    if (!immediate) {
        node_times_fire_until(task->times, stream ? due->time_ms : INT64_MAX);
    }
    task->work->record_time = (struct record_time){due_ms > 0 ? due_ms - 1 : NO_TIME, true};
    task->work->firing = stream ? instance : NULL;
}

/* Calls the operator's timer callback, and keeps or undoes its effects. A timer for time 0 gives
   its results no timestamp, since 0 would date them to 1970. */
static enum status call_timer(const struct due *due, const leat_timer *timer,
                              const struct failed_timer *failed_timers, struct error *error)
{
    ensure(due->instance->task->work->firing == NULL);
    ensure(timer->kind != LEAT_STREAM_TIME ||
           timer->time_ms <= present_time(due->instance, LEAT_STREAM_TIME, 0));
    struct instance *instance = due->instance;
    struct task *task = instance->task;
    task->work->given = (leat_record){
        .key = timer->key, .timestamp_ms = timer->time_ms > 0 ? timer->time_ms : NO_TIME};
    task->work->removes = may_lag(instance, timer->kind);
    if (!fails_again(task, failed_timers)) {
        move_to_timer(due, timer);
        bool watched = instance->chains != NULL && due->what == DUE_TIMER;
        if (watched) {
            timer_chains_begin(instance->chains, timer);
        }
        task->work->has_result = false;
        leat_status returned =
            task_enter_call(instance, task->work->given.timestamp_ms, timer->key)
                ? instance->plugin->descriptor.timer(instance->self, &instance->context, timer)
                : LEAT_OK;
        task->work->firing = NULL;
        (void)task_leave(instance, returned);
        if (timer->kind == LEAT_STREAM_TIME) {
            closed_time_note_timer(instance, timer->time_ms);
        }
        if (instance->graph_node->waiting.logs_timers && timer->kind == LEAT_STREAM_TIME) {
            task_sorter_log_timer(instance, timer);
        }
        if (watched) {
            timer_chains_end(instance);
        }
    }
    return task_finish_work(task, error);
}

/* Moves a tick on to its next time. It skips a long gap before the node's next record, or a jump of
   years would take as many calls as it has intervals. An operator with state may have results for
   each of them, so its gap must be far longer, and it warns. */
static void pass_tick(struct instance *instance, struct tick *tick)
{
    enum { LONGEST_GAP = 1000, LONGEST_GAP_WITH_STATE = 1000000 };
    tick_pass(tick);
    int64_t until_ms = present_time(instance, LEAT_STREAM_TIME, 0);
    if (tick_count_until(tick, until_ms) <= LONGEST_GAP) {
        return;
    }
    until_ms = time_before_record(instance, until_ms);
    int64_t count = tick_count_until(tick, until_ms);
    bool has_state = true;
    struct error ignored; /* The next call on the store reports the same failure. */
    if (count <= LONGEST_GAP || task_has_keys(instance, &has_state, &ignored) != STATUS_OK ||
        (has_state && count <= LONGEST_GAP_WITH_STATE)) {
        return;
    }
    if (has_state) {
        warnings_once(instance->task->program->warnings, instance->graph_node->name,
                      "skipped_ticks",
                      "its schedule has skipped %" PRId64 " ticks for which task %s had no record; "
                      "if results are missing, choose a longer interval, or check the timestamps",
                      count - 1, instance->task->name);
    }
    tick_skip_gap(tick, until_ms);
}

/* Calls the operator for a tick, and moves the tick on to its next time if the call succeeds. */
static enum status run_tick(const struct due *due, leat_time_kind kind,
                            const struct failed_timer *failed_timers, struct error *error)
{
    ensure(due->tick != NULL && due->instance->task->continuation_count == 0);
    struct task *task = due->instance->task;
    int64_t now_ms = present_time(due->instance, kind, task->wall_ms);
    const leat_timer timer = tick_begin(due->tick, skipping_time(due->instance, kind, now_ms));
    task->work->timer = timer_tick_identity(due->instance, &timer);
    task->work->tick = due->tick;
    if (kind == LEAT_STREAM_TIME && task_tick_is_past_end(due->instance, due->tick)) {
        tick_skip_gap(due->tick, now_ms);
        tick_pass(due->tick);
        return task_finish_work(task, error);
    }
    TRY(call_timer(due, &timer, failed_timers, error));
    pass_tick(due->instance, due->tick);
    return STATUS_OK;
}

/* Removes a stored timer and calls its operator. A timer that fails is put back. */
static enum status run_stored_timer(const struct due *due, leat_time_kind kind,
                                    const struct failed_timer *failed_timers, struct error *error)
{
    ensure(due->what == DUE_TIMER && due->instance->task->continuation_count == 0);
    leat_timer timer;
    TRY(timer_take(due->instance, kind, &timer, error));
    enum status status = call_timer(due, &timer, failed_timers, error);
    TRY(status == STATUS_BAD_RECORD ? timer_put_back(due->instance->task, error) : STATUS_OK);
    return status;
}

/* An expiry gives no result, so it sets no sort key and no time. Only a store can make it fail. */
static enum status run_expiry(const struct due *due, struct error *error)
{
    leat_timer timer;
    TRY(timer_take(due->instance, TIMER_EXPIRY, &timer, error));
    keyed_expire(due->instance, &timer, due->time_ms);
    return task_finish_work(due->instance->task, error);
}

/* Processes the first record of the operator's sorter. */
static enum status run_release(struct instance *instance, const struct failed_timer *failed_timers,
                               struct error *error)
{
    ensure(instance->sorter != NULL && instance->task->continuation_count == 0);
    struct task *task = instance->task;
    if (task_begin_release(instance, error) != STATUS_OK) {
        return task_store_failed(task, error);
    }
    if (!fails_again(task, failed_timers)) {
        (void)task_release(task, 0);
    }
    return task_finish_work(task, error);
}

/* Runs the next part of a record whose processing an operator has suspended (continuation.h). */
static enum status run_continuation(struct task *task, const struct failed_timer *failed_timers,
                                    struct error *error)
{
    TRY(task_save_step(task, error));
    if (continuation_begin(task, error) != STATUS_OK) {
        return task_store_failed(task, error);
    }
    if (!fails_again(task, failed_timers)) {
        continuation_remove(task);
        continuation_run(task, 0);
    }
    return task_finish_work(task, error);
}

enum status task_run_timer(struct task *task, int64_t wall_ms,
                           const struct failed_timer *failed_timers, struct error *error)
{
    ensure(task->abort_reason == STATUS_OK);
    task_begin_work(task, wall_ms);
    if (task->continuation_count > 0) {
        return run_continuation(task, failed_timers, error);
    }
    struct due due;
    if (find_immediate(task, &due)) {
        return run_stored_timer(&due, LEAT_WALL_TIME, failed_timers, error);
    }
    if (task->has_expiries && task->stepping == NULL && find_expiry(task, &due)) {
        return run_expiry(&due, error);
    }
    for (leat_time_kind kind = LEAT_STREAM_TIME; kind <= LEAT_WALL_TIME; kind++) {
        if (find_due(task, kind, wall_ms, &due, error) != STATUS_OK) {
            return task_store_failed(task, error);
        }
        if (due.what == DUE_TIMER) {
            return run_stored_timer(&due, kind, failed_timers, error);
        }
        TRY(task_save_step(task, error));
        if (due.what != DUE_NOTHING) {
            return due.what == DUE_TICK ? run_tick(&due, kind, failed_timers, error)
                                        : run_release(due.instance, failed_timers, error);
        }
    }
    return STATUS_NOT_FOUND;
}

struct last_timer task_last_timer(const struct task *task)
{
    return (struct last_timer){.identity = task->work->timer,
                               .is_tick = task->work->tick != NULL,
                               .is_release = task->work->released != NULL};
}

enum status task_check_failed_tick(const struct task *task, struct error *error)
{
    const struct tick *tick = task->work->tick;
    const char *limit = record_limits_exceeded(task);
    if (tick == NULL || limit == NULL || !tick_follows_exceeded(tick)) {
        return STATUS_OK;
    }
    return error_set(
        error, STATUS_FATAL, ERROR_OPERATOR,
        "two successive ticks have failed for a limit, so %s does not apply; raise %s: %.250s",
        wording_key("on_error"), wording_format(wording_either("\"%s\"", "SET %s"), limit).text,
        task->work->failure.text);
}

enum status task_drop_timer(struct task *task, uint32_t flags, struct error *error)
{
    ensure(task->work->failed && task->abort_reason == STATUS_OK);
    ensure(task->work->timer.data != NULL);
    if (task->work->tick != NULL) {
        pass_tick(timer_parse(task, task->work->timer, &(leat_timer){0}), task->work->tick);
        if (record_limits_exceeded(task) != NULL) {
            tick_note_exceeded(task->work->tick);
        }
        return STATUS_OK;
    }
    task_clear_failure(task);
    if (flags != 0) { /* The same calls are made once more. */
        running_work_begin(task);
    }
    if (task->work->continuation != NULL) {
        continuation_remove(task);
        if (flags != 0) {
            continuation_run(task, flags);
        }
    } else if (task->work->releasing == NULL) {
        leat_timer timer;
        struct instance *owner = timer_parse(task, task->work->timer, &timer);
        timer_drop(task);
        keyed_skip_timer(owner, &timer);
    } else if (flags != 0) {
        (void)task_release(task, flags);
    }
    return task_finish_work(task, error);
}
