/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets an operator do slow work, such as HTTP requests, for many records in one call. The function
 * that it has given to leat_prepare gets a batch of upcoming records. Each result is cached until
 * `process` gets that record. A record that was in no batch is prepared alone.
 *
 *   answer   the function's result for one record
 *   lane     where records come from: an input of the task, or the node's sorter. Each has a batch.
 *   turn     one record of a lane. Upstream nodes may turn it into no record, or into several.
 *   preview  an early call of `process`, to find the records of a batch further downstream
 *   sorter   a buffer that puts a node's records in order of time
 *
 * For example, an HTTP lookup is about to get offset 7 of its input, which is a lane. answers_seek
 * finds no turn 7, so the caller makes a batch with answers_begin. It passes offsets 7 to 106
 * through the upstream nodes, calls answers_add for each record that arrives, and
 * answers_end_turn after each offset. answers_fetch then makes all requests in one call. When the
 * offsets are really processed, leat_prepared gives each record its answer.
 */
#include "task/host/answers.h"

#include "record/bytes.h"
#include "record/utf8.h"
#include "task/time/sort_queue.h"
#include "task/warnings/guards.h"
#include "task/work.h"

#include <stdlib.h>
#include <string.h>

enum { BATCH_ARENA_KEEP = 256 << 10, NO_ANSWER = INT32_MIN };

/* A turn in a batch. Its records begin where those of the turn before end. */
struct batch_turn {
    int64_t id;
    size_t end;
};

/* A turn of a batch, and the next of its records. */
struct place_in_batch {
    size_t turn, record;
};

struct batch {
    struct arena arena;
    struct batch_turn *turns;
    size_t turn_count, turn_capacity;
    leat_record *records;
    leat_answer *answers;
    size_t count, capacity;
    size_t asked; /* This counts the records already passed to `prepare`. */
    struct place_in_batch next, preview;
};

struct answers {
    leat_prepare_fn *prepare;
    size_t most;
    leat_status (*process)(void *, leat_context *, const leat_record *); /* the operator's own */
    leat_bytes current; /* This is the answer to the record being processed. */
    struct batch batches[];
};

static struct batch *batch_of(const struct instance *instance, uint32_t lane)
{
    ensure(lane <= answers_sorter_lane(instance->task));
    return &instance->answers->batches[lane];
}

/* ---- Finding an answer ---- */

static size_t first_record_of(const struct batch *batch, size_t turn)
{
    return turn == 0 ? 0 : batch->turns[turn - 1].end;
}

/* Moves `place` forward to the turn with this id. Returns false if there is none. */
static bool find_turn(const struct batch *batch, struct place_in_batch *place, int64_t id)
{
    for (size_t i = place->turn; i < batch->turn_count; i++) {
        if (batch->turns[i].id == id) {
            *place =
                i == place->turn ? *place : (struct place_in_batch){i, first_record_of(batch, i)};
            return true;
        }
    }
    return false;
}

static bool same_record(const leat_record *a, const leat_record *b)
{
    bool same = a->input == b->input && a->flags == b->flags &&
                a->timestamp_ms == b->timestamp_ms && a->header_count == b->header_count &&
                leat_bytes_same(a->key, b->key) && leat_bytes_same(a->value, b->value);
    for (uint32_t i = 0; same && i < a->header_count; i++) {
        same = strcmp(a->headers[i].name, b->headers[i].name) == 0 &&
               leat_bytes_same(a->headers[i].value, b->headers[i].value);
    }
    return same;
}

/* Returns the answer to a record of the turn `id`, or NULL, and moves `place` past it. */
static const leat_answer *take_answer(const struct batch *batch, struct place_in_batch *place,
                                      int64_t id, const leat_record *record)
{
    if (!find_turn(batch, place, id)) {
        return NULL;
    }
    for (size_t i = place->record; i < batch->turns[place->turn].end; i++) {
        if (same_record(&batch->records[i], record)) {
            place->record = i + 1;
            return batch->answers[i].status == NO_ANSWER ? NULL : &batch->answers[i];
        }
    }
    return NULL;
}

/* Returns the cached answer to the record being processed, or NULL. Only records that come from an
   input of the task or from this node's sorter can have one. Results of timers, continuations
   (continuation.h) and other nodes' sorters have none. */
static const leat_answer *find_answer(const struct instance *instance, const leat_record *record)
{
    const struct task *task = instance->task;
    bool released = task->work->releasing == instance;
    if (!released && (task->work->released != NULL || task->work->origin == NULL)) {
        return NULL;
    }
    struct batch *batch =
        batch_of(instance, released ? answers_sorter_lane(task) : node_times_input(task->times));
    return take_answer(batch, &batch->next,
                       released ? (int64_t)task->work->released->arrival
                                : answers_turn_id(task->work->origin->offset, task->pack_number),
                       record);
}

/* ---- Calling the operator ---- */

/* Calls the function that the operator gave to leat_prepare. Call task_enter first. */
static leat_status call_prepare(struct instance *instance, const leat_record *records,
                                leat_answer *answers, size_t count)
{
    memset(answers, 0, count * sizeof *answers);
    instance->phase = INSTANCE_PREPARING;
    leat_status returned =
        instance->answers->prepare(instance->self, &instance->context, records, answers, count);
    instance->phase = INSTANCE_CALLBACK;
    return returned;
}

/* Calls `process` with the answer, or fails the record if the answer is a failure. */
static leat_status process_answered(struct instance *instance, const leat_record *record,
                                    const leat_answer *answer)
{
    leat_context *context = &instance->context;
    if (answer->status != LEAT_OK && answer->bytes.data == NULL) {
        return leat_fail(context, answer->status,
                         "prepare gave no reason; put it into the answer's bytes");
    }
    if (answer->status != LEAT_OK) {
        const char *text = answer->bytes.data;
        size_t size = leat_utf8_prefix(
            text, (size_t)smaller((int64_t)answer->bytes.size, sizeof instance->fail_text - 1));
        return leat_fail(context, answer->status, "%.*s", (int)size, text);
    }
    instance->fail_text[0] = 0;
    instance->answers->current = answer->bytes;
    leat_status returned = instance->answers->process(instance->self, context, record);
    instance->answers->current = (leat_bytes){0};
    return returned;
}

/* Wraps the operator's `process`, to find or compute the record's answer first. */
static leat_status process_prepared(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    struct instance *instance = context->instance;
    struct task *task = instance->task;
    const leat_answer *answer = find_answer(instance, record);
    if (answer != NULL) {
        return process_answered(instance, record, answer);
    }
    leat_answer alone;
    leat_status returned = call_prepare(instance, record, &alone, 1);
    if (returned != LEAT_OK || task->work->failed || task->abort_reason != STATUS_OK) {
        return returned;
    }
    alone.bytes = arena_copy_bytes(&task->arena, alone.bytes);
    return process_answered(instance, record, &alone);
}

bool answers_preview(struct instance *instance, struct turn turn, const leat_record *record,
                     leat_status *returned)
{
    struct batch *batch = batch_of(instance, turn.lane);
    const leat_answer *answer = take_answer(batch, &batch->preview, turn.id, record);
    if (answer != NULL) {
        *returned = process_answered(instance, record, answer);
    }
    return answer != NULL;
}

void answers_rewind_preview(struct instance *instance, uint32_t lane)
{
    struct batch *batch = batch_of(instance, lane);
    batch->preview = batch->next;
}

/* ---- Functions that the operator calls ---- */

/* Implements leat_prepare: keeps the function, and puts process_prepared in front of the operator's
   `process`. */
leat_status answers_declare(leat_context *context, leat_prepare_fn *prepare, size_t most)
{
    struct instance *instance = context->instance;
    struct task *task = instance->task;
    if (instance->phase != INSTANCE_INIT || prepare == NULL || most < 1 || most > ANSWERS_MOST) {
        (void)task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_prepare is for init, and needs a function and a \"most\" of 1 to %d; "
                        "found %zu",
                        ANSWERS_MOST, most);
        return LEAT_ERR_FATAL;
    }
    if (!instance_may_call(instance, "leat_prepare", "a node before it")) {
        return LEAT_ERR_FATAL;
    }
    if (instance->answers == NULL) {
        size_t lanes = (size_t)answers_sorter_lane(task) + 1;
        instance->answers = memory_allocate(sizeof(struct answers) + lanes * sizeof(struct batch));
        for (uint32_t lane = 0; lane < lanes; lane++) {
            arena_init(&batch_of(instance, lane)->arena, BATCH_ARENA_KEEP);
        }
    }
    instance->answers->prepare = prepare;
    instance->answers->most = most;
    if (instance->process != process_prepared) {
        instance->answers->process = instance->process;
        instance->process = process_prepared;
    }
    task->prepares = true;
    if (task->program->declaring != NULL) {
        task->program->declaring->prepares = most > 1;
    }
    return LEAT_OK;
}

leat_bytes answers_prepared(leat_context *context)
{
    const struct answers *answers = context->instance->answers;
    return answers == NULL ? (leat_bytes){0} : answers->current;
}

void task_close_answers(struct instance *instance)
{
    if (instance->answers == NULL) {
        return;
    }
    for (uint32_t lane = 0; lane <= answers_sorter_lane(instance->task); lane++) {
        struct batch *batch = batch_of(instance, lane);
        arena_finish(&batch->arena);
        free(batch->turns);
        free(batch->records);
        free(batch->answers);
    }
    free(instance->answers);
    instance->answers = NULL;
}

void answers_drop(struct task *task, uint32_t lane)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        if (task->instances[i].answers != NULL) {
            answers_begin(&task->instances[i], lane);
        }
    }
}

size_t answers_most(const struct instance *instance)
{
    return instance->answers == NULL ? 0 : instance->answers->most;
}

/* ---- Making a batch ---- */

bool answers_seek(struct instance *instance, struct turn turn)
{
    struct batch *batch = batch_of(instance, turn.lane);
    return find_turn(batch, &batch->next, turn.id);
}

bool answers_will_abort(const struct instance *instance, uint32_t lane)
{
    const struct batch *batch = batch_of(instance, lane);
    bool aborts = false;
    for (size_t i = batch->next.record; i < batch->turns[batch->next.turn].end; i++) {
        leat_status status = batch->answers[i].status;
        aborts = aborts || (status != LEAT_OK && status != LEAT_ERR_RECORD && status != NO_ANSWER);
    }
    return aborts;
}

void answers_begin(struct instance *instance, uint32_t lane)
{
    struct batch *batch = batch_of(instance, lane);
    arena_reset(&batch->arena);
    batch->turn_count = batch->count = batch->asked = 0;
    batch->next = batch->preview = (struct place_in_batch){0};
}

void answers_add(struct instance *instance, uint32_t lane, const leat_record *record)
{
    struct batch *batch = batch_of(instance, lane);
    if (batch->count == batch->capacity) {
        batch->capacity = 2 * batch->capacity + 16;
        batch->records = memory_resize(batch->records, batch->capacity * sizeof *batch->records);
        batch->answers = memory_resize(batch->answers, batch->capacity * sizeof *batch->answers);
    }
    const leat_record copied = task_copy_record(&batch->arena, record);
    leat_record *kept = &batch->records[batch->count];
    *kept = *record;
    kept->key = copied.key;
    kept->value = copied.value;
    kept->headers = copied.headers;
    batch->answers[batch->count++] = (leat_answer){.status = NO_ANSWER};
}

void answers_discard_turn(struct instance *instance, uint32_t lane)
{
    struct batch *batch = batch_of(instance, lane);
    batch->count = first_record_of(batch, batch->turn_count);
}

size_t answers_end_turn(struct instance *instance, struct turn turn)
{
    struct batch *batch = batch_of(instance, turn.lane);
    if (batch->turn_count == batch->turn_capacity) {
        batch->turn_capacity = 2 * batch->turn_capacity + 16;
        batch->turns = memory_resize(batch->turns, batch->turn_capacity * sizeof *batch->turns);
    }
    batch->turns[batch->turn_count++] = (struct batch_turn){turn.id, batch->count};
    return batch->count;
}

bool answers_are_missing(const struct instance *instance, uint32_t lane)
{
    const struct batch *batch = batch_of(instance, lane);
    return batch->asked < batch->count;
}

/* Discards the answers of a call of `prepare` that has failed as a whole. After LEAT_ERR_RECORD the
   failed record is unknown, so each record will be prepared alone. Any other error becomes the
   first record's answer, and aborts the transaction when that record is processed. */
static void replace_answers(const struct instance *instance, struct batch *batch, size_t count,
                            leat_status returned)
{
    leat_answer *answers = &batch->answers[batch->asked];
    for (size_t i = 0; i < count; i++) {
        answers[i] = (leat_answer){.status = NO_ANSWER};
    }
    if (returned != LEAT_ERR_RECORD) {
        answers[0] = (leat_answer){returned, {instance->fail_text, strlen(instance->fail_text)}};
    }
}

/* Calls the operator's function for the next records of the batch, and keeps copies of the
   answers. */
enum status answers_fetch(struct instance *instance, uint32_t lane, size_t most, int64_t wall_ms,
                          struct error *error)
{
    struct task *task = instance->task;
    struct batch *batch = batch_of(instance, lane);
    size_t count = batch->count - batch->asked < most ? batch->count - batch->asked : most;
    const leat_record *records = &batch->records[batch->asked];
    leat_answer *answers = &batch->answers[batch->asked];
    ensure(count > 0 && task->abort_reason == STATUS_OK);
    task_begin_work(task, wall_ms);
    task_enter(instance, records[0].timestamp_ms);
    leat_status returned = call_prepare(instance, records, answers, count);
    returned = task->work->failed && task->abort_reason == STATUS_OK ? LEAT_ERR_RECORD : returned;
    if (returned != LEAT_OK) {
        replace_answers(instance, batch, count, returned);
    }
    for (size_t i = 0; i < count; i++) {
        answers[i].bytes = arena_copy_bytes(&batch->arena, answers[i].bytes);
    }
    (void)task_leave(instance, LEAT_OK); /* This may free the originals of the answers. */
    bool goes_on = returned == LEAT_OK || returned == LEAT_ERR_RECORD;
    batch->asked = goes_on ? batch->asked + count : batch->count;
    if (task->abort_reason != STATUS_OK) {
        *error = task->work->failure;
    }
    task_end_work(task);
    return task->abort_reason;
}
