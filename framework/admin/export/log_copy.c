/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/log_copy.h"

#include "base/bounds.h"

#include <inttypes.h>

enum { POLL_MS = 50, REPORT_EVENTS = 4096 };

void log_copies_add(struct log_copies *copies, struct log_copy *copy)
{
    copies->items = (struct log_copy **)memory_resize(
        (void *)copies->items, (copies->count + 1) * sizeof(struct log_copy *));
    copies->items[copies->count++] = copy;
}

void log_copies_finish(struct log_copies *copies)
{
    free((void *)copies->items);
}

void log_copy_skip_to(struct log_copy *copy, int64_t offset)
{
    if (offset > copy->next) {
        copy->first = copy->next = offset;
    }
}

static struct broker_partition *list_logs(struct log_copies copies)
{
    struct broker_partition *logs = memory_allocate(copies.count * sizeof *logs);
    for (size_t i = 0; i < copies.count; i++) {
        logs[i] = copies.items[i]->log;
    }
    return logs;
}

/* Returns the first copy that is not at its end, or NULL. */
static const struct log_copy *find_lagging(struct log_copies copies, const int64_t *ends)
{
    for (size_t i = 0; i < copies.count; i++) {
        if (copies.items[i]->next < ends[i]) {
            return copies.items[i];
        }
    }
    return NULL;
}

static enum status report_lag(const struct log_copy *copy, enum status status, struct error *error)
{
    return error_set(
        error, status, ERROR_TIMED_OUT, "topic %s partition %" PRId32 " %s", copy->log.topic,
        copy->log.partition,
        status == STATUS_RETRY
            ? "is still being written"
            : "cannot be read to its end: a transaction is open, or the broker is slow; try again");
}

/* One call of log_copies_advance. A copy's index is its slot. */
struct round {
    const struct export *export;
    struct log_copies copies;
    const int64_t *ends;
    int64_t total, left; /* These count the offsets below the ends. */
};

static enum status take_event(struct round *round, struct consumer_event *event,
                              struct error *error)
{
    struct log_copy *copy = round->copies.items[event->slot];
    if (event->kind == CONSUMER_OFFSET_LOST) {
        return report_lag(copy, STATUS_RETRY, error);
    }
    int64_t next =
        larger(copy->next, event->kind == CONSUMER_END ? event->offset : event->record.offset + 1);
    if (event->kind == CONSUMER_RECORD) {
        enum status status = copy->visit(copy->self, &event->record, error);
        consumer_release(round->export->reader, &event->record);
        TRY(status);
    }
    round->left -= larger(smaller(next, round->ends[event->slot]) - copy->next, 0);
    copy->next = next;
    return STATUS_OK;
}

static enum status report_progress(const struct round *round, struct error *error)
{
    const struct export *export = round->export;
    uint64_t total = (uint64_t)round->total;
    uint64_t done = total - (uint64_t)round->left;
    return export->copied_count < export->task_count
               ? admin_report(&export->admin, "copying", "the state",
                              (export->copied_count * total) + done, export->task_count * total,
                              error)
               : admin_report(&export->admin, "copying", "the newest records", done, total, error);
}

static enum status read_round(struct round *round, int64_t until_ms, struct error *error)
{
    const struct admin *admin = &round->export->admin;
    int64_t patience_ms = admin->program->config->broker.transaction_timeout_ms + ADMIN_PATIENCE_MS;
    int64_t advanced_ms = clock_monotonic_ms(admin->clock);
    for (uint64_t events = 0; round->left > 0; events++) {
        int64_t now_ms = clock_coarse_us(admin->clock) / 1000;
        if (now_ms >= until_ms || now_ms - advanced_ms > patience_ms) {
            return report_lag(find_lagging(round->copies, round->ends),
                              now_ms >= until_ms ? STATUS_RETRY : STATUS_FATAL, error);
        }
        TRY(events % REPORT_EVENTS == 0 ? report_progress(round, error) : STATUS_OK);
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        enum status status = consumer_poll(round->export->reader, POLL_MS, &event, error);
        TRY(status == STATUS_RETRY ? STATUS_OK : status);
        if (status == STATUS_OK && event.kind != CONSUMER_NOTHING) {
            int64_t left = round->left;
            TRY(take_event(round, &event, error));
            advanced_ms = round->left < left ? now_ms : advanced_ms;
        }
    }
    return STATUS_OK;
}

enum status log_copies_advance(const struct export *export, struct log_copies copies,
                               int64_t until_ms, struct error *error)
{
    if (copies.count == 0) {
        return STATUS_OK;
    }
    AUTO_FREE struct broker_partition *logs = list_logs(copies);
    AUTO_FREE int64_t *starts = memory_allocate(copies.count * sizeof *starts);
    AUTO_FREE int64_t *ends = memory_allocate(copies.count * sizeof *ends);
    AUTO_FREE struct consumer_assignment *assigned =
        memory_allocate(copies.count * sizeof *assigned);
    struct round round = {export, copies, ends};
    size_t count = 0;
    TRY(broker_log_ranges(export->admin.broker, logs, copies.count, starts, ends, error));
    for (uint32_t i = 0; i < copies.count; i++) {
        struct log_copy *copy = copies.items[i];
        log_copy_skip_to(copy, starts[i]);
        if (copy->next > ends[i]) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "topic %s partition %" PRId32 " ends before offset %" PRId64
                             ", so it has lost records; run the job, which says what to do",
                             logs[i].topic, logs[i].partition, copy->next);
        }
        if (copy->next < ends[i]) {
            assigned[count++] =
                (struct consumer_assignment){logs[i].topic, logs[i].partition, i, copy->next};
            round.total += ends[i] - copy->next;
        }
    }
    round.left = round.total;
    TRY(count == 0 ? STATUS_OK : consumer_assign(export->reader, assigned, count, error));
    return read_round(&round, until_ms, error);
}

enum status log_copies_check_ends(const struct export *export, struct log_copies copies,
                                  struct error *error)
{
    if (copies.count == 0) {
        return STATUS_OK;
    }
    AUTO_FREE struct broker_partition *logs = list_logs(copies);
    AUTO_FREE int64_t *ends = memory_allocate(copies.count * sizeof *ends);
    TRY(broker_log_ends(export->admin.broker, logs, copies.count, ends, error));
    const struct log_copy *lagging = find_lagging(copies, ends);
    return lagging == NULL ? STATUS_OK : report_lag(lagging, STATUS_RETRY, error);
}
