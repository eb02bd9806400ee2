/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates the computed time column of a source (record/extensions/sql_time.h). A node would be
 * too late for that: partitions are merged, and watermarks advance, by the time of the source.
 *
 * An evaluator serves one thread at a time: a thread takes it out of its slot, and puts it back
 * afterwards. It creates one only if all are in use.
 */
#include "record/extensions/sql_time.h"
#include "sql_base/statement.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { SLOT_COUNT = 251 }; /* It is a prime, since the ids of threads are aligned addresses. */

struct evaluator {
    leat_host_object context; /* It is first, since the calls of the host get its address. */
    struct database database;
    struct statement statement;
    struct pattern_steps steps;
    struct sql_arena scratch;
};

struct computed_time {
    struct leat_sql_time calls; /* It is first, for the same reason. */
    const char *sql;
    int64_t pattern_steps;
    _Atomic(struct evaluator *) slots[SLOT_COUNT];
};

/* ---- What an expression asks of its host. The node that computes the column warns. ---- */

static void *take_scratch(leat_context *ctx, size_t size)
{
    void *memory = sql_arena_allocate(&((struct evaluator *)(void *)ctx)->scratch, size + 1);
    if (memory == NULL) {
        abort(); /* leat_scratch never returns NULL. */
    }
    return memory;
}

static leat_status pass_status(leat_context *ctx, leat_status status, const char *text)
{
    (void)ctx;
    (void)text; /* The database's context has the text already. */
    return status;
}

static void ignore_count(leat_context *ctx, const char *name, int64_t delta)
{
    (void)ctx;
    (void)name;
    (void)delta;
}

static void ignore_warning(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx;
    (void)id;
    (void)text;
}

static const void *find_no_extension(leat_context *ctx, const char *id)
{
    (void)ctx;
    (void)id;
    return NULL;
}

static const leat_host host = {.scratch = take_scratch,
                               .fail = pass_status,
                               .count = ignore_count,
                               .extension = find_no_extension,
                               .warn_once = ignore_warning,
                               .fail_checked = pass_status};

/* ---- An evaluator ---- */

static void set_error(struct leat_sql_time_error *error, bool is_fatal, const char *text)
{
    error->is_fatal = is_fatal;
    (void)snprintf(error->text, sizeof error->text, "%.*s", (int)sizeof error->text - 1, text);
}

static void evaluator_destroy(struct evaluator *evaluator)
{
    if (evaluator != NULL) {
        statement_finish(&evaluator->statement);
        database_close(&evaluator->database);
        sql_arena_finish(&evaluator->scratch);
        free(evaluator);
    }
}

static struct evaluator *evaluator_create(const struct computed_time *time,
                                          struct leat_sql_time_error *error)
{
    struct evaluator *evaluator = calloc(1, sizeof *evaluator);
    if (evaluator == NULL) {
        set_error(error, true, "out of memory");
        return NULL;
    }
    evaluator->context.host = &host;
    evaluator->steps.limit = time->pattern_steps;
    database_open_dry(&evaluator->database, &evaluator->steps);
    if (statement_prepare_dry(&evaluator->statement, &evaluator->database, NULL, time->sql)) {
        return evaluator;
    }
    const struct tree *tree = evaluator->statement.tree;
    set_error(error, true, tree == NULL ? "out of memory" : tree->error);
    evaluator_destroy(evaluator);
    return NULL;
}

/* An error begins with the SQL that has failed, which the user has not written in that form. */
static const char *without_sql(const struct tree *tree, const char *error)
{
    for (const struct node *node = tree->newest; node != NULL; node = node->older) {
        char start[sizeof(struct sql_quotation) + sizeof "in , "];
        size_t size = (size_t)snprintf(start, sizeof start, "in %s, ", sql_quote(node->text).text);
        if (strncmp(error, start, size) == 0) {
            return error + size;
        }
    }
    return error;
}

static bool evaluator_run(struct evaluator *evaluator, const leat_record *record, int64_t *us,
                          struct leat_sql_time_error *error)
{
    struct statement *statement = &evaluator->statement;
    struct sql_context *context = &evaluator->database.context;
    struct sql_value value;
    evaluator->steps.used = 0;
    database_show(&evaluator->database, (leat_context *)(void *)evaluator, record);
    bool has_time =
        statement_compute(statement, &value) == LEAT_OK &&
        (sql_is(&value, KINDS_TIME) ||
         sql_fail(context, "%s",
                  value.kind == KIND_NULL ? "it is NULL; give it a default with coalesce"
                                          : "it has another type; add a CAST to TIMESTAMP"));
    if (has_time) {
        *us = value.time_us;
    } else {
        set_error(error, context->out_of_memory, without_sql(statement->tree, context->error));
    }
    statement_reset(statement);
    sql_arena_reset(&evaluator->scratch);
    return has_time;
}

/* ---- The extension ---- */

/* Each thread begins its search at its own slot, so threads seldom contend. A _Thread_local would
   be simpler, but LeakSanitizer may crash on that of a plugin. */
static size_t slot_of_thread(void)
{
    return (uintptr_t)pthread_self() % SLOT_COUNT;
}

/* Returns NULL if no evaluator is free. */
static struct evaluator *take_evaluator(struct computed_time *time)
{
    struct evaluator *evaluator = NULL;
    for (size_t i = 0, first = slot_of_thread(); evaluator == NULL && i < SLOT_COUNT; i++) {
        evaluator = atomic_exchange(&time->slots[(first + i) % SLOT_COUNT], NULL);
    }
    return evaluator;
}

/* An evaluator that was in the slot moves on to the next one. Takes NULL. */
static void put_evaluator(struct computed_time *time, struct evaluator *evaluator)
{
    for (size_t i = 0, first = slot_of_thread(); evaluator != NULL && i < SLOT_COUNT; i++) {
        evaluator = atomic_exchange(&time->slots[(first + i) % SLOT_COUNT], evaluator);
    }
    evaluator_destroy(evaluator);
}

static bool compute(struct leat_sql_time *calls, const leat_record *record, int64_t *us,
                    struct leat_sql_time_error *error)
{
    struct computed_time *time = (struct computed_time *)calls;
    struct evaluator *evaluator = take_evaluator(time);
    evaluator = evaluator != NULL ? evaluator : evaluator_create(time, error);
    bool has_time = evaluator != NULL && evaluator_run(evaluator, record, us, error);
    put_evaluator(time, evaluator);
    return has_time;
}

static void close_time(struct leat_sql_time *calls)
{
    struct computed_time *time = (struct computed_time *)calls;
    for (int i = 0; i < SLOT_COUNT; i++) {
        evaluator_destroy(atomic_load(&time->slots[i]));
    }
    free(time);
}

struct leat_sql_time *leat_sql_time_open_1(const char *sql, int64_t pattern_steps,
                                           struct leat_sql_time_error *error)
{
    struct computed_time *time = calloc(1, sizeof *time);
    if (time == NULL) {
        set_error(error, true, "out of memory");
        return NULL;
    }
    time->calls = (struct leat_sql_time){compute, close_time};
    time->sql = sql;
    time->pattern_steps = pattern_steps;
    struct evaluator *evaluator = evaluator_create(time, error);
    if (evaluator == NULL) {
        free(time);
        return NULL;
    }
    put_evaluator(time, evaluator);
    return &time->calls;
}
