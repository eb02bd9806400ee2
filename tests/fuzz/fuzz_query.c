/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The statements of a user with :parameters, in each dialect, and what the parameters become. First
 * byte of an input: the dialect. Then a line with the statement and one with the key; the rest is
 * the value.
 */
#include "outlets/sql/usage.h"

#include "fuzz_host.h"
#include "record/utf8.h"

static void check_values(const struct query *query, leat_bytes key, leat_bytes value)
{
    const leat_header headers[] = {{"a", value}, {"b", {NULL, 0}}};
    const leat_record record = {
        .key = key, .value = value, .headers = headers, .header_count = 2, .topic = "t"};
    struct query_value *values = memory_allocate((query->count + 1) * sizeof *values);
    failure[0] = 0;
    leat_status status = query_bind(query, context, &record, values);
    ensure(status == (failure[0] == 0 ? LEAT_OK : LEAT_ERR_RECORD));
    for (size_t i = 0; i < query->count && status == LEAT_OK; i++) {
        leat_bytes bytes = values[i].bytes;
        ensure((values[i].kind == QUERY_NULL) == (bytes.data == NULL));
        if (values[i].kind > QUERY_BYTES) {
            ensure(((const char *)bytes.data)[bytes.size] == 0);
            ensure(leat_utf8_prefix(bytes.data, bytes.size) == bytes.size);
        }
    }
    free(values);
}

/* Each parameter gets a usage, whatever the text around it is. */
static void check_usage(const struct query *query, enum sql_dialect dialect)
{
    struct usage usage;
    ensure(usage_read(&usage, query, dialect));
    ensure(usage.count == query->count);
    for (size_t i = 0; i < usage.count; i++) {
        const struct usage_parameter *use = &usage.parameters[i];
        ensure(use->item_begin <= use->item_end && use->item_end <= strlen(query->text));
    }
    usage_finish(&usage);
}

/* A statement with its parameters replaced has none left. */
static void check_again(const struct query *query, enum sql_dialect dialect)
{
    struct query again;
    statement = query->text;
    ensure(query_read(&again, dialect, context, "write") == LEAT_OK);
    ensure(again.count == 0);
    ensure(again.text == NULL || strcmp(again.text, query->text) == 0);
    query_finish(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size > FUZZ_INPUT_MOST ? FUZZ_INPUT_MOST : size};
    enum sql_dialect dialect = (enum sql_dialect)(fuzz_byte(&input) % 3);
    char *text = fuzz_line(&input);
    char *key = fuzz_line(&input);
    struct bytes rest = {input.at, input.left};
    void *value = fuzz_exact(rest);
    struct query query;
    statement = text;
    failure[0] = 0;
    leat_status status = query_read(&query, dialect, context, "write");
    ensure(status == (failure[0] == 0 ? LEAT_OK : LEAT_ERR_FATAL));
    if (status == LEAT_OK && query.text != NULL) {
        ensure(strlen(query.text) <= 2 * strlen(text) && query.count <= strlen(text) / 4);
        check_usage(&query, dialect);
        check_values(&query, (leat_bytes){key, strlen(key)}, (leat_bytes){value, rest.size});
        if (dialect != SQL_POSTGRESQL) { /* there a number can become a part of a $tag$ */
            check_again(&query, dialect);
        }
    }
    query_finish(&query);
    free_scratch();
    free(value);
    free(key);
    free(text);
    return 0;
}
