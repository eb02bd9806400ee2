/* SPDX-License-Identifier: Apache-2.0 */
#include "sim_outlet.h"

#include "base/bytes.h"
#include "base/status.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LOCK_US = 5000, BACKUP_US = 3000000, SLOW_MS = 5000, LATE_MS = 8000 };

enum transaction_state {
    SENT,   /* or waiting for the lock */
    LOCKED, /* its position was the stored one; the rows follow, then the commit */
    DONE,   /* `answer` says how it ended */
};

/** One transaction: it moves the position from A to B, if it still is A, and writes the rows. */
struct transaction {
    enum transaction_state state;
    struct sim_written *written;
    int64_t from, from_hash, to, to_hash;
    struct sim_row *rows;
    size_t count;
    int64_t deadline_us; /* for the lock */
    leat_status answer;
    size_t bad;
};

static struct database {
    struct sim *sim;
    struct sim_outlet_faults faults;
    sim_outlet_watch *watch;
    void *context;
    struct sim_written **written;
    size_t written_count;
    struct transaction **transactions; /* all of them: a client may still look at one */
    size_t transaction_count;
    int64_t away_until_us;
    struct sim_outlet_statistics statistics;
} database;

uint64_t sim_outlet_content(leat_bytes key, leat_bytes value)
{
    const leat_bytes parts[] = {key, value};
    uint64_t content = 0xcbf29ce484222325u;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        content = (content ^ (parts[i].data == NULL ? 257 : 256)) * 0x100000001b3u;
        for (size_t b = 0; b < parts[i].size; b++) {
            content = (content ^ ((const uint8_t *)parts[i].data)[b]) * 0x100000001b3u;
        }
    }
    return content;
}

bool sim_outlet_takes(uint64_t content)
{
    return database.faults.refuses == 0 || content % database.faults.refuses != 0;
}

const struct sim_outlet_statistics *sim_outlet_statistics(void)
{
    return &database.statistics;
}

static struct sim_written *find(const char *application, const char *sink, const char *topic,
                                int32_t partition)
{
    for (size_t i = 0; i < database.written_count; i++) {
        struct sim_written *written = database.written[i];
        if (written->partition == partition && strcmp(written->topic, topic) == 0 &&
            strcmp(written->sink, sink) == 0 && strcmp(written->application, application) == 0) {
            return written;
        }
    }
    return NULL;
}

const struct sim_written *sim_outlet_written(const char *application, const char *sink,
                                             const char *topic, int32_t partition)
{
    return find(application, sink, topic, partition);
}

static struct sim_written *find_or_make(leat_context *context, const char *topic, int32_t partition)
{
    const char *application = leat_param_string(context, "application");
    const char *sink = leat_node(context);
    struct sim_written *written = find(application, sink, topic, partition);
    if (written == NULL) {
        written = memory_allocate(sizeof *written);
        snprintf(written->application, sizeof written->application, "%s", application);
        snprintf(written->sink, sizeof written->sink, "%s", sink);
        snprintf(written->topic, sizeof written->topic, "%s", topic);
        written->partition = partition;
        written->position = written->backup_position = -1;
        database.written = memory_resize(database.written, (database.written_count + 1) *
                                                               sizeof(struct sim_written *));
        database.written[database.written_count++] = written;
    }
    return written;
}

/* ---- What the database does with a transaction ---- */

/* The host keeps the position itself. */
static bool is_loose(const struct transaction *transaction)
{
    return transaction->from == LEAT_NOT_KEPT;
}

static void finish(struct transaction *transaction, leat_status answer)
{
    if (transaction->written->lock == transaction) {
        transaction->written->lock = NULL;
    }
    transaction->state = DONE;
    transaction->answer = answer;
    free(transaction->rows);
    transaction->rows = NULL;
    sim_touch(database.sim);
}

static void store_rows(struct sim_written *written, const struct transaction *transaction)
{
    if (written->count + transaction->count > written->capacity) {
        written->capacity = 2 * (written->count + transaction->count);
        written->rows = memory_resize(written->rows, written->capacity * sizeof *written->rows);
    }
    if (transaction->count > 0) {
        memcpy(written->rows + written->count, transaction->rows,
               transaction->count * sizeof *written->rows);
    }
    written->count += transaction->count;
}

static void store_position(struct sim_written *written, const struct transaction *transaction)
{
    written->position = is_loose(transaction) ? written->position : transaction->to;
    written->hash = is_loose(transaction) ? written->hash : transaction->to_hash;
}

static void commit(void *subject, uint64_t number)
{
    (void)number;
    struct transaction *transaction = subject;
    struct sim_written *written = transaction->written;
    if (transaction->state != LOCKED) {
        return; /* the database went down meanwhile */
    }
    if (sim_chance(database.sim, database.faults.dropped)) {
        finish(transaction, LEAT_ERR_RETRY);
        return;
    }
    int64_t position = written->position;
    size_t count = written->count;
    store_rows(written, transaction);
    store_position(written, transaction);
    database.statistics.committed++;
    sim_trace(database.sim, (uint64_t)written->position);
    sim_note(database.sim, "database: %s has %s/%d up to %lld", written->sink, written->topic,
             (int)written->partition, (long long)written->position);
    finish(transaction, transaction->answer);
    database.watch(database.context, written, position, count);
}

/* The first bad record ends it; whether those before it are written depends on the database. */
static void look_for_bad(struct transaction *transaction)
{
    size_t bad = 0;
    while (bad < transaction->count && sim_outlet_takes(transaction->rows[bad].content)) {
        bad++;
    }
    if (bad == transaction->count) {
        return;
    }
    database.statistics.refused++;
    transaction->answer = LEAT_ERR_RECORD;
    transaction->bad = bad;
    transaction->count = database.faults.keeps && !is_loose(transaction) ? bad : 0;
    bool some = transaction->count > 0;
    transaction->to = some ? transaction->rows[bad - 1].offset + 1 : transaction->from;
    transaction->to_hash = some ? 0 : transaction->from_hash;
}

static void arrive(void *subject, uint64_t number)
{
    struct transaction *transaction = subject;
    struct sim *sim = database.sim;
    struct sim_written *written = transaction->written;
    int64_t now_us = sim_now_us(sim);
    if (transaction->state != SENT) {
        return;
    }
    if (now_us < database.away_until_us ||
        (written->lock != NULL && now_us >= transaction->deadline_us)) {
        finish(transaction, LEAT_ERR_RETRY);
    } else if (written->lock != NULL) {
        sim_at(sim, now_us + LOCK_US, arrive, transaction, number);
    } else if (!is_loose(transaction) && (written->position != transaction->from ||
                                          written->hash != transaction->from_hash)) {
        database.statistics.moved++;
        finish(transaction, LEAT_MOVED);
    } else {
        look_for_bad(transaction);
        transaction->state = LOCKED;
        written->lock = transaction;
        bool slow = sim_chance(sim, database.faults.slow);
        sim_at(sim,
               now_us +
                   (slow ? sim_between(sim, 100, SLOW_MS) * 1000 : sim_between(sim, 100, 3000)),
               commit, transaction, 0);
    }
}

/* ---- Its own troubles ---- */

/* All that is under way is undone. */
static void end_transactions(void)
{
    for (size_t i = 0; i < database.transaction_count; i++) {
        if (database.transactions[i]->state == LOCKED) {
            finish(database.transactions[i], LEAT_ERR_RETRY);
        }
    }
}

static void back_up(void *subject, uint64_t number)
{
    (void)subject;
    for (size_t i = 0; i < database.written_count; i++) {
        struct sim_written *written = database.written[i];
        written->backup_position = written->position;
        written->backup_hash = written->hash;
        written->backup_count = written->count;
    }
    sim_at(database.sim, sim_now_us(database.sim) + sim_between(database.sim, 1, 2 * BACKUP_US),
           back_up, &database, number);
}

void sim_outlet_go_back(void)
{
    for (size_t i = 0; i < database.written_count; i++) {
        if (database.written[i]->position >= 0 && database.written[i]->backup_position < 0) {
            return;
        }
    }
    end_transactions();
    database.statistics.back++;
    sim_note(database.sim, "---- the database goes back to a backup");
    for (size_t i = 0; i < database.written_count; i++) {
        struct sim_written *written = database.written[i];
        if (written->position >= 0) { /* nothing heals the others */
            written->position = written->backup_position;
            written->hash = written->backup_hash;
            written->count = written->backup_count;
        }
    }
}

void sim_outlet_forget(int64_t (*keep_below)(void *context, const struct sim_written *written))
{
    for (size_t i = 0; i < database.written_count; i++) {
        struct sim_written *written = database.written[i];
        int64_t end = keep_below(database.context, written);
        while (written->count > 0 && written->rows[written->count - 1].offset >= end) {
            written->count--;
        }
        written->position = -1;
        written->hash = 0;
    }
}

void sim_outlet_rewind(const char *sink)
{
    for (size_t i = 0; i < database.written_count; i++) {
        struct sim_written *written = database.written[i];
        while (written->count > 0 && strcmp(written->sink, sink) == 0) {
            int64_t version = written->rows[--written->count].version;
            written->rewound_version =
                version > written->rewound_version ? version : written->rewound_version;
        }
    }
}

void sim_outlet_mute(void)
{
    database.faults.broken = 10000;
}

static void go_back_again(void *subject, uint64_t number)
{
    struct sim *sim = database.sim;
    if (database.faults.back_ms == 0) {
        return;
    }
    if (number > 0) {
        sim_outlet_go_back();
    }
    sim_at(sim, sim_now_us(sim) + sim_between(sim, 1, 2 * database.faults.back_ms * 1000),
           go_back_again, subject, 1);
}

static void go_away(void *subject, uint64_t number)
{
    struct sim *sim = database.sim;
    if (database.faults.away_ms == 0) {
        return;
    }
    if (number > 0) {
        int64_t ms = sim_between(sim, 50, 9000);
        database.away_until_us = sim_now_us(sim) + ms * 1000;
        database.statistics.away++;
        end_transactions();
        sim_note(sim, "---- the database is away for %lld ms", (long long)ms);
    }
    sim_at(sim, sim_now_us(sim) + sim_between(sim, 1, 2 * database.faults.away_ms * 1000), go_away,
           subject, 1);
}

static void free_all(void)
{
    for (size_t i = 0; i < database.written_count; i++) {
        free(database.written[i]->rows);
        free(database.written[i]);
    }
    for (size_t i = 0; i < database.transaction_count; i++) {
        free(database.transactions[i]->rows);
        free(database.transactions[i]);
    }
    free(database.written);
    free(database.transactions);
    memset(&database, 0, sizeof database);
}

void sim_outlet_attach(struct sim *sim, const struct sim_outlet_faults *faults,
                       sim_outlet_watch *watch, void *context)
{
    free_all();
    if (sim == NULL) {
        return;
    }
    database.sim = sim;
    database.faults = *faults;
    database.watch = watch;
    database.context = context;
    back_up(&database, 0);
    go_back_again(&database, 0);
    go_away(&database, 0);
}

void sim_outlet_heal(void)
{
    struct sim_outlet_faults *faults = &database.faults;
    *faults = (struct sim_outlet_faults){
        .refuses = faults->refuses, .counts = faults->counts, .keeps = faults->keeps};
}

/* ---- The client's side: leat/outlet.h ---- */

static leat_status fail(leat_context *context, const char *text)
{
    return leat_fail(context, LEAT_ERR_RETRY, "%s", text);
}

/* A request and its answer take their time, and others go first. */
static bool reach(const char *call)
{
    struct sim *sim = database.sim;
    sim_trace(sim, (uint64_t)call[7]);
    sim_point_in(sim, call);
    sim_wait_us(sim, sim_between(sim, 100, 1500));
    sim_point(sim);
    return sim_now_us(sim) >= database.away_until_us;
}

static leat_status open_outlet(leat_context *context, void **self)
{
    *self = NULL;
    return reach("outlet open") ? LEAT_OK : fail(context, "the database is away");
}

static leat_status get_position(void *self, leat_context *context, leat_position *position)
{
    (void)self;
    if (!reach("outlet position") || sim_chance(database.sim, database.faults.broken)) {
        return fail(context, "no answer from the database");
    }
    const struct sim_written *written =
        sim_outlet_written(leat_param_string(context, "application"), leat_node(context),
                           position->topic, position->partition);
    if (written != NULL) { /* -1 where the first transaction has not ended yet */
        position->offset = written->position;
        position->hash = written->hash;
    }
    sim_wait_us(database.sim, sim_between(database.sim, 100, 1500)); /* it is old when it is here */
    sim_point(database.sim);
    return LEAT_OK;
}

static struct transaction *begin(leat_context *context, const leat_batch *batch, int64_t lock_us)
{
    struct transaction *transaction = memory_allocate(sizeof *transaction);
    ensure(strcmp(batch->from.topic, batch->to.topic) == 0 &&
           batch->from.partition == batch->to.partition);
    *transaction = (struct transaction){
        .written = find_or_make(context, batch->to.topic, batch->to.partition),
        .from = batch->from.offset,
        .from_hash = batch->from.hash,
        .to = batch->to.offset,
        .to_hash = batch->to.hash,
        .rows = memory_allocate((batch->count + 1) * sizeof *transaction->rows),
        .count = batch->count,
        .deadline_us = sim_now_us(database.sim) + lock_us,
    };
    for (size_t i = 0; i < batch->count; i++) {
        const leat_record *record = &batch->records[i];
        transaction->rows[i] =
            (struct sim_row){record->offset, sim_outlet_content(record->key, record->value),
                             batch->to.offset, batch->version};
    }
    database.transactions = memory_resize(database.transactions, (database.transaction_count + 1) *
                                                                     sizeof(struct transaction *));
    database.transactions[database.transaction_count++] = transaction;
    return transaction;
}

/* Sends it. False: the connection breaks, and what becomes of it only the position tells. */
static bool send(struct transaction *transaction)
{
    struct sim *sim = database.sim;
    bool broken = sim_chance(sim, database.faults.broken);
    uint64_t fate = broken ? sim_below(sim, 3) : 3;
    if (fate == 0) { /* lost */
        finish(transaction, LEAT_ERR_RETRY);
        return false;
    }
    int64_t most_us = fate == 1 ? LATE_MS * 1000 : 1500;
    transaction->deadline_us += fate == 1 ? most_us : 0;
    sim_at(sim, sim_now_us(sim) + sim_between(sim, 100, most_us), arrive, transaction, 0);
    return !broken;
}

static leat_status write_batch(void *self, leat_context *context, leat_batch *batch)
{
    (void)self;
    struct sim *sim = database.sim;
    int64_t timeout_us = leat_param_int(context, "timeout") * 1000;
    int64_t deadline_us = sim_now_us(sim) + timeout_us;
    if (!reach("outlet write")) {
        return fail(context, "the database is away");
    }
    struct transaction *transaction = begin(context, batch, timeout_us / 2);
    bool answered = send(transaction);
    while (answered && transaction->state != DONE && sim_now_us(sim) < deadline_us) {
        sim_wait_change(sim, deadline_us);
        sim_point(sim);
    }
    sim_wait_us(sim, sim_between(sim, 100, 1500));
    if (!answered || transaction->state != DONE) {
        database.statistics.orphans += transaction->state != DONE ? 1 : 0;
        return fail(context, "the connection to the database broke");
    }
    if (transaction->answer == LEAT_ERR_RECORD) {
        batch->bad = database.faults.counts ? transaction->bad : batch->count;
        return leat_fail(context, LEAT_ERR_RECORD, "the database refuses the record");
    }
    return transaction->answer == LEAT_ERR_RETRY ? fail(context, "the database gave it up")
                                                 : transaction->answer;
}

const leat_outlet *sim_outlet_descriptor(void)
{
    static const leat_outlet descriptor = {LEAT_OUTLET_SIZES,
                                           .flags = LEAT_OUTLET_POSITIONS,
                                           .name = "database",
                                           .version = "1",
                                           .summary = "a simulated database",
                                           .open = open_outlet,
                                           .position = get_position,
                                           .write = write_batch};
    return &descriptor;
}

/* ---- The same under batch intents ---- */

/* Fills `left` with the records that are still to be sent, from the offset `progress` on. */
static leat_status sort_out(leat_context *context, leat_batch *batch, leat_record *left,
                            size_t *count)
{
    for (size_t i = 0; i < batch->count; i++) {
        const leat_record *record = &batch->records[i];
        if (sim_outlet_takes(sim_outlet_content(record->key, record->value))) {
            left[*count] = *record;
            *count += record->offset >= batch->progress;
            continue;
        }
        database.statistics.refused++;
        leat_status status = leat_fail(context, LEAT_ERR_RECORD, "the database refuses the record");
        if (database.faults.keeps) {
            batch->bad = database.faults.counts ? i : batch->count;
            return status;
        }
        status = leat_outlet_reject(context, i, NULL);
        if (status != LEAT_OK) {
            return status;
        }
    }
    return LEAT_OK;
}

static leat_status write_parts(void *self, leat_context *context, leat_batch *batch)
{
    int64_t deadline_us = sim_now_us(database.sim) + leat_param_int(context, "timeout") * 1000;
    leat_record *left = leat_scratch(context, batch->count * sizeof *left);
    size_t count = 0;
    leat_status status = sort_out(context, batch, left, &count);
    size_t most = count / 3 + 2;
    for (size_t first = 0; first < count && status == LEAT_OK; first += most) {
        leat_batch part = *batch;
        part.records = left + first;
        part.count = count - first < most ? count - first : most;
        status = first > 0 && sim_now_us(database.sim) >= deadline_us
                     ? fail(context, "no time is left")
                     : write_batch(self, context, &part);
        if (status == LEAT_OK) {
            batch->progress = part.records[part.count - 1].offset + 1;
        }
    }
    return status;
}

const leat_outlet *sim_outlet_intents_descriptor(void)
{
    static const leat_outlet descriptor = {LEAT_OUTLET_SIZES,
                                           .flags = LEAT_OUTLET_INTENTS,
                                           .name = "database",
                                           .version = "1",
                                           .summary = "a simulated database without positions",
                                           .open = open_outlet,
                                           .write = write_parts};
    return &descriptor;
}
