/* SPDX-License-Identifier: Apache-2.0 */
#include "commands.h"

#include "base/try.h"
#include "inference.h"

#include <stdlib.h>
#include <string.h>

struct commands {
    struct statements statements;
    struct inference *inferences[STATEMENT_COUNT];
    struct encoding encoding;
    struct query_value *values; /* of the current record */
    /* For `upsert`. They are in scratch memory and last for one batch. */
    struct upsert_table table;
    struct type *column_types;
    struct upsert_row last_row;
    const char *last_text;
};

leat_status commands_read(leat_context *ctx, struct commands **out)
{
    struct commands *commands = *out = calloc(1, sizeof *commands);
    if (commands == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    TRY(statements_read(&commands->statements, SQL_POSTGRESQL, ctx));
    commands->encoding.strips_nul = strcmp(leat_param_string(ctx, "nul"), "strip") == 0;
    commands->table = upsert_open(&commands->statements, SQL_POSTGRESQL, ctx);
    commands->values = calloc(commands->statements.most + 1, sizeof *commands->values);
    return commands->values != NULL ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
}

void commands_free(struct commands *commands)
{
    if (commands == NULL) {
        return;
    }
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        inference_free(commands->inferences[i]);
    }
    statements_finish(&commands->statements);
    free(commands->values);
    free(commands);
}

struct keys_seen *commands_keys(struct commands *commands)
{
    return &commands->table.seen;
}

static leat_status read_table(struct commands *commands, struct session *session, leat_context *ctx)
{
    commands->last_row = (struct upsert_row){0};
    return commands->table.name == NULL
               ? LEAT_OK
               : types_read_table(session, ctx, &commands->table, &commands->column_types);
}

leat_status commands_describe(struct commands *commands, struct session *session, leat_context *ctx)
{
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        const struct statement *statement = &commands->statements.of[i];
        if (statement->query.text == NULL) {
            continue;
        }
        inference_free(commands->inferences[i]);
        TRY(inference_describe(session, ctx, statement, &commands->inferences[i]));
        inference_declare_changes(commands->inferences[i], ctx);
    }
    return read_table(commands, session, ctx);
}

/* The arrays of a command's parameters, while they are filled. */
struct arrays {
    const char **texts;
    int *sizes, *formats;
};

static struct arrays make_arrays(leat_context *ctx, size_t count, struct session_values *values)
{
    struct arrays arrays = {.texts = leat_scratch(ctx, (count + 1) * sizeof(char *)),
                            .sizes = leat_scratch(ctx, (2 * count + 1) * sizeof(int))};
    arrays.formats = arrays.sizes + count;
    *values = (struct session_values){.count = (int)count,
                                      .texts = arrays.texts,
                                      .sizes = arrays.sizes,
                                      .formats = arrays.formats};
    return arrays;
}

static void put(struct arrays arrays, size_t index, struct encoded encoded)
{
    arrays.texts[index] = encoded.text;
    arrays.sizes[index] = encoded.size;
    arrays.formats[index] = encoded.format;
}

static leat_status make_statement(struct commands *commands, struct session *session,
                                  leat_context *ctx, const leat_record *record,
                                  struct command *command)
{
    enum statement_kind kind = statements_choose(&commands->statements, record);
    const struct query *query = &commands->statements.of[kind].query;
    struct arrays arrays = make_arrays(ctx, query->count, &command->values);
    const struct type *types = NULL;
    command->text = query->text;
    command->query = query;
    TRY(statement_bind(&commands->statements.of[kind], ctx, record, commands->values));
    leat_status status = inference_choose(commands->inferences[kind], session, ctx,
                                          commands->values, &types, &command->values.types);
    for (size_t i = 0; i < query->count && status == LEAT_OK; i++) {
        struct encoded encoded;
        status = type_encode(&types[i], commands->encoding, ctx, query->parameters[i].name,
                             &commands->values[i], &encoded);
        put(arrays, i, encoded);
    }
    return status;
}

static leat_status make_upsert(struct commands *commands, leat_context *ctx,
                               const leat_record *record, struct command *command)
{
    struct encoding encoding = {.strips_nul = commands->encoding.strips_nul, .base64 = true};
    struct upsert_row row;
    TRY(upsert_bind(&commands->table, ctx, record, &row));
    if (!upsert_is_alike(&row, &commands->last_row)) {
        commands->last_row = row;
        commands->last_text =
            upsert_text(&commands->table, ctx, &row, row.deleted ? UPSERT_DELETE : UPSERT_MERGE);
    }
    command->text = commands->last_text;
    command->columns = row.columns;
    command->lacking = row.lacking;
    struct arrays arrays = make_arrays(ctx, row.count, &command->values);
    leat_status status = LEAT_OK;
    for (size_t i = 0; i < row.count && status == LEAT_OK; i++) {
        struct encoded encoded;
        status =
            type_encode(&commands->column_types[row.columns[i]], encoding, ctx,
                        commands->table.columns[row.columns[i]].name, &row.values[i], &encoded);
        put(arrays, i, encoded);
    }
    return status;
}

leat_status commands_make(struct commands *commands, struct session *session, leat_context *ctx,
                          leat_batch *batch, struct command **list, size_t *count)
{
    *list = leat_scratch(ctx, (UPSERT_STEP_LIMIT * batch->count + 1) * sizeof **list);
    *count = 0;
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        inference_begin(commands->inferences[i]);
    }
    leat_status status = batch->count == 0 ? LEAT_OK : read_table(commands, session, ctx);
    for (size_t i = 0; i < batch->count && status == LEAT_OK; i++) {
        const leat_record *record = &batch->records[i];
        enum statement_kind kind = statements_choose(&commands->statements, record);
        if (kind == STATEMENT_SKIP) {
            continue;
        }
        leat_record steps[UPSERT_STEP_LIMIT];
        size_t step_count =
            kind == STATEMENT_UPSERT ? upsert_list_steps(&commands->table, ctx, record, steps) : 1;
        for (size_t step = 0; step < step_count && status == LEAT_OK; step++) {
            struct command *command = &(*list)[(*count)++];
            *command = (struct command){.record = i};
            status = kind == STATEMENT_FAIL ? statements_fail(ctx)
                     : kind == STATEMENT_UPSERT
                         ? make_upsert(commands, ctx, &steps[step], command)
                         : make_statement(commands, session, ctx, record, command);
            command->values.size = record->key.size + record->value.size;
        }
        batch->bad = status == LEAT_ERR_RECORD ? i : batch->bad;
    }
    return status;
}

void commands_observe(struct commands *commands, leat_context *ctx, const leat_batch *batch,
                      bool found)
{
    struct statement *write = &commands->statements.of[STATEMENT_WRITE];
    for (size_t i = 0; i < batch->count && write->watched; i++) {
        if (statements_choose(&commands->statements, &batch->records[i]) == STATEMENT_WRITE) {
            statement_observe(write, ctx, 1, found);
        }
    }
}

leat_status commands_blame(const struct commands *commands, const struct session *session,
                           leat_context *ctx, const struct command *command, leat_status answer)
{
    if (command->lacking != NULL && session_failed_with(session, "22P02") &&
        strstr(PQresultErrorMessage(session->failure), UPSERT_NO_ROW) != NULL) {
        return leat_fail(ctx, answer, "%s", command->lacking);
    }
    if (commands->table.is_wider && session_failed_with(session, "22P02") &&
        strstr(PQresultErrorMessage(session->failure), UPSERT_OTHER_ROW) != NULL) {
        return upsert_refuse_wider(&commands->table, ctx, false);
    }
    const char *constraint = PQresultErrorField(session->failure, PG_DIAG_CONSTRAINT_NAME);
    if (command->query == NULL && answer == LEAT_ERR_RECORD &&
        session_failed_with(session, "23505") && constraint != NULL &&
        strstr(constraint, "_pk") != NULL) {
        return upsert_refuse_duplicate(&commands->table, ctx, session_failure_text(session, ctx));
    }
    /* The server says which parameter it could not read. */
    const char *context = PQresultErrorField(session->failure, PG_DIAG_CONTEXT);
    const char *found = context == NULL ? NULL : strstr(context, "portal parameter $");
    size_t number = found == NULL ? 0 : strtoul(strchr(found, '$') + 1, NULL, 10);
    if (number == 0 || number > (size_t)command->values.count) {
        return answer;
    }
    size_t i = number - 1;
    const char *why = session_failure_text(session, ctx);
    return command->query != NULL
               ? leat_fail(ctx, answer, "%s: %s", command->query->parameters[i].name, why)
               : leat_fail(ctx, answer, "column %s: %s",
                           commands->table.columns[command->columns[i]].name, why);
}
