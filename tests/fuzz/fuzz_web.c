/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the sinks that speak HTTP read. The first byte of an input chooses. 0 to 2: a template of
 * that kind, then a line with the key, and the rest is the value. 3: the answer to a bulk request,
 * after a byte with the number of its items.
 */
#include "http_base/template.h"
#include "outlets/elasticsearch/answer.h"

#include "fuzz_host.h"
#include "record/net/percent.h"

/* ---- Templates ---- */

static char *encode(char *to, leat_bytes value, bool first)
{
    (void)first;
    return value.size == 7 ? NULL : leat_percent_encode(to, value, "-");
}

static const struct template_rules kinds[] = {
    {"path", TEMPLATE_NAME, .dated = true, .null_text = "none", .encode = encode, .refusal = "no"},
    {"url", TEMPLATE_URL},
    {"headers", TEMPLATE_HEADER}};
static const char *const beginnings[] = {"", "http://host/", "Name: "};
/* No value may add or hide one of these. */
static const char *const syntax[] = {"/:\n", "/?#&= \r\n", "\r\n\""};

static size_t count_of(leat_bytes text, const char *signs)
{
    size_t count = 0;
    for (const char *at = text.data; at < (const char *)text.data + text.size; at++) {
        count += strchr(signs, *at) != NULL; /* That counts a NUL too. */
    }
    return count;
}

static void check_fill(const struct template *template, const struct query *query, size_t kind,
                       const char *text, const leat_record *record)
{
    struct query_value *values = leat_scratch(context, query->count * sizeof *values);
    leat_bytes filled = {0};
    leat_status status = query_bind(query, context, record, values);
    if (status == LEAT_OK) {
        status = template_fill(template, context, values, record->timestamp_ms, &filled);
    }
    ensure(status == (failure[0] == 0 ? LEAT_OK : LEAT_ERR_RECORD));
    if (filled.data == NULL) {
        ensure(status != LEAT_OK || kind == TEMPLATE_HEADER);
        return;
    }
    ensure(strlen(filled.data) == filled.size);
    size_t signs = count_of((leat_bytes){text, strlen(text)}, syntax[kind]);
    for (size_t i = 0; i < query->count; i++) {
        const char *name = query->parameters[i].name;
        signs -= count_of((leat_bytes){name, strlen(name)}, syntax[kind]);
    }
    ensure(count_of(filled, syntax[kind]) == signs);
    ensure(!template_is_constant(template) || strcmp(filled.data, text) == 0);
}

static void check_template(struct fuzz_input *input, size_t kind)
{
    char *line = fuzz_line(input), *key = fuzz_line(input);
    char *text = memory_format("%s%s", beginnings[kind], line);
    void *value = fuzz_exact((struct bytes){input->at, input->left});
    const leat_header header = {"a", {value, input->left}};
    const leat_record record = {.key = {key, strlen(key)},
                                .value = header.value,
                                .headers = &header,
                                .header_count = 1,
                                .topic = "t",
                                .timestamp_ms = (int64_t)fuzz_number(input, 6) - 1};
    struct query query = {0};
    struct template *template = NULL;
    leat_status status = template_read(context, &kinds[kind], text, &query, &template);
    ensure(status == (failure[0] == 0 ? LEAT_OK : LEAT_ERR_FATAL));
    /* Many long values would only measure the allocator. */
    if (status == LEAT_OK && query.count < 100) {
        check_fill(template, &query, kind, text, &record);
    }
    template_free(template);
    query_finish(&query);
    free(value);
    free(text);
    free(key);
    free(line);
}

/* ---- Bulk answers ---- */

static void check_answer(struct fuzz_input *input)
{
    size_t count = fuzz_byte(input) % 4 + 1;
    struct result *results = leat_scratch(context, count * sizeof *results);
    char *explanation = leat_scratch(context, ANSWER_TEXT_SIZE);
    void *text = fuzz_exact((struct bytes){input->at, input->left});
    bool understood = answer_read((leat_bytes){text, input->left}, results, count);
    for (size_t i = 0; understood && i < count; i++) {
        int status = results[i].status;
        ensure(results[i].outcome != OUTCOME_WRITTEN || status / 100 == 2 || status == 404);
        ensure(results[i].outcome != OUTCOME_REJECTED || status == 400 || status == 413 ||
               status == 500);
        answer_explain(&results[i], explanation);
        ensure(leat_utf8_is_text(explanation, strlen(explanation)));
        ensure(strchr(explanation, '\n') == NULL);
    }
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size > FUZZ_INPUT_MOST ? FUZZ_INPUT_MOST : size};
    size_t kind = fuzz_byte(&input) % 4;
    failure[0] = 0;
    if (kind == 3) {
        check_answer(&input);
    } else {
        check_template(&input, kind);
    }
    free_scratch();
    return 0;
}
