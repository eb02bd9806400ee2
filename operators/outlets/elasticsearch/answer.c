/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/answer.h"

#include "record/bytes.h"

#include <stdio.h>
#include <string.h>

enum { TYPE_SIZE = 60, REASON_SIZE = 300 };

/* An object with "type", "reason" and perhaps "caused_by". The texts are still escaped. */
struct cause {
    leat_bytes type, reason;
    leat_json_field inner;
    bool of_processor; /* Elasticsearch names the processor of a pipeline that has failed. */
};

static leat_bytes string_of(const leat_json_field *field)
{
    return field->kind == LEAT_JSON_STRING ? field->text : (leat_bytes){"", 0};
}

static struct cause read_cause(const leat_json_field *error)
{
    leat_json_field fields[] = {
        {.name = "type"}, {.name = "reason"}, {.name = "caused_by"}, {.name = "header"}};
    size_t at = 0;
    if (error->kind != LEAT_JSON_OBJECT || leat_json_scan(error->text, fields, 4, &at) != NULL) {
        return (struct cause){{"", 0}, string_of(error)};
    }
    leat_json_field processor = {.name = "processor_type"};
    bool of_processor = fields[3].kind == LEAT_JSON_OBJECT &&
                        leat_json_scan(fields[3].text, &processor, 1, &at) == NULL &&
                        processor.kind != LEAT_JSON_ABSENT;
    return (struct cause){string_of(&fields[0]), string_of(&fields[1]), fields[2], of_processor};
}

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool begins_with_any(leat_bytes text, const char *const *prefixes)
{
    while (*prefixes != NULL && !leat_bytes_begin_with(text, *prefixes)) {
        prefixes++;
    }
    return *prefixes != NULL;
}

/* Only the beginning of a reason counts, because the rest may quote the record. */
bool answer_refuses_id(const struct result *result)
{
    struct cause cause = read_cause(&result->error);
    while (cause.inner.kind == LEAT_JSON_OBJECT) {
        cause = read_cause(&cause.inner);
    }
    return begins_with_any(cause.reason,
                           WORDS("_id must be unset", "Document ID is not supported")) ||
           (leat_bytes_contain(cause.reason, "failed to parse: _id must be unset") &&
            !leat_bytes_contain(cause.reason, "Preview of"));
}

static bool is_fault_of_set_up(const struct result *result)
{
    struct cause cause = read_cause(&result->error);
    bool known =
        answer_refuses_id(result) || answer_names_stream(result) ||
        begins_with_any(cause.type, WORDS("security_", "index_not_found", "invalid_index_name",
                                          "routing_missing", "validation_"));
    for (;; cause = read_cause(&cause.inner)) {
        known = known || begins_with_any(cause.reason,
                                         WORDS("pipeline with id [",
                                               "Pipeline processor configured for non-existent",
                                               "Validation Failed", "no write index is defined",
                                               "specifying routing is not supported"));
        if (known || cause.inner.kind != LEAT_JSON_OBJECT) {
            return known;
        }
    }
}

/* A processor has met another type than it needs, in its field or on the path to it. */
static bool is_of_wrong_type(struct cause cause)
{
    if (leat_bytes_are(cause.type, "class_cast_exception")) {
        return leat_bytes_begin_with(cause.reason, "class java.");
    }
    return begins_with_any(cause.reason, WORDS("[", "value [", "cannot ")) &&
           (leat_bytes_contain(cause.reason, "] is not a boolean value") ||
            leat_bytes_contain(cause.reason, "] in list field [") ||
            leat_bytes_contain(cause.reason, " as part of path ["));
}

/* OpenSearch does not name the processor, and gives some of their failures the status 500. With
   that status, a named processor may as well have failed because a node is away. */
static bool is_fault_in_pipeline(const struct result *result)
{
    const struct cause cause = read_cause(&result->error);
    return (cause.of_processor && result->status == 400) ||
           begins_with_any(cause.type,
                           WORDS("fail_processor_", "find_match", "dissect_", "script_exception",
                                 "json_parse_", "number_format_", "date_time_parse_")) ||
           begins_with_any(cause.reason,
                           WORDS("unable to parse date", "Provided Grok expressions",
                                 "Unable to find match for dissect", "unable to convert [",
                                 "field [", "Field [", "failed to parse ",
                                 "com.fasterxml.jackson.core.", "cannot add non-map fields",
                                 "URLDecoder: ", "Unmatched quote",
                                 "Illegal character inside unquoted field")) ||
           is_of_wrong_type(cause);
}

/* A closed index, a missing pipeline and the limit of shards have the status 400 too. So only these
   errors are surely a record's, or `on_error` could drop every record. */
static bool is_fault_of_document(const leat_json_field *error)
{
    const struct cause cause = read_cause(error);
    if (leat_bytes_are(cause.type, "illegal_argument_exception")) {
        /* The last two are for a new field that has two types in one document, as in [1, "x"]. */
        return leat_bytes_begin_with(cause.reason, "Limit of ") ||
               leat_bytes_contain(cause.reason, "immense term") ||
               leat_bytes_contain(cause.reason, "] cannot be changed from type [") ||
               leat_bytes_begin_with(cause.reason, "can't merge a non object mapping [");
    }
    return leat_bytes_are(cause.type, "mapper_parsing_exception") ||
           leat_bytes_are(cause.type, "document_parsing_exception") ||
           leat_bytes_are(cause.type, "strict_dynamic_mapping_exception");
}

static enum outcome judge(const struct result *result)
{
    int status = result->status;
    /* The deletion of an absent document has no error, but that in an absent index has. */
    bool not_found = result->deletes && status == 404 && result->error.kind == LEAT_JSON_ABSENT;
    if (status / 100 == 2 || not_found) {
        return OUTCOME_WRITTEN;
    }
    if (status == 409) {
        return OUTCOME_CONFLICT;
    }
    if (is_fault_of_set_up(result)) {
        return status == 429 || status > 500 ? OUTCOME_TEMPORARY : OUTCOME_SET_UP;
    }
    if (status == 413 || (status == 400 && is_fault_of_document(&result->error)) ||
        ((status == 400 || status == 500) && is_fault_in_pipeline(result))) {
        return OUTCOME_REJECTED;
    }
    if (status == 429 || status / 100 == 5) {
        return OUTCOME_TEMPORARY;
    }
    if (answer_is(result, "index_closed_exception") ||
        answer_is(result, "cluster_block_exception")) {
        return OUTCOME_BLOCKED;
    }
    return status == 400 ? OUTCOME_UNKNOWN : OUTCOME_SET_UP;
}

bool answer_is(const struct result *result, const char *word)
{
    char status[16];
    (void)snprintf(status, sizeof status, "%d", result->status);
    return strcmp(word, status) == 0 || leat_bytes_are(read_cause(&result->error).type, word);
}

/* An item is like {"index":{"status":201}}. */
static bool read_item(const leat_json_field *item, struct result *result)
{
    leat_json_field action, content,
        fields[] = {{.name = "status"}, {.name = "error"}, {.name = "_index"}};
    size_t at = 0;
    int64_t status = 0;
    if (item->kind != LEAT_JSON_OBJECT || !leat_json_next(item->text, &at, &action, &content) ||
        content.kind != LEAT_JSON_OBJECT || leat_json_scan(content.text, fields, 3, &at) != NULL ||
        fields[0].kind != LEAT_JSON_NUMBER ||
        !leat_json_integer(fields[0].text, 0, &status, NULL) || status < 0 || status > 999) {
        return false;
    }
    *result =
        (struct result){.status = (int)status, .error = fields[1], .index = string_of(&fields[2])};
    result->deletes = leat_bytes_are(action.text, "delete");
    result->outcome = judge(result);
    return true;
}

bool answer_read(leat_bytes text, struct result *results, size_t count)
{
    leat_json_field fields[] = {{.name = "items"}, {.name = "errors"}}, name, item;
    size_t at = 0, found = 0;
    if (leat_json_scan(text, fields, 2, &at) != NULL) {
        return false;
    }
    if (fields[0].kind != LEAT_JSON_ARRAY) { /* Without errors, a proxy may leave the items out. */
        for (size_t i = 0; i < count; i++) {
            results[i] = (struct result){OUTCOME_WRITTEN, 200};
        }
        return fields[0].kind == LEAT_JSON_ABSENT && fields[1].kind == LEAT_JSON_FALSE;
    }
    leat_bytes last = {0};
    for (at = 0; leat_json_next(fields[0].text, &at, &name, &item); found++) {
        if (found == count || item.kind != LEAT_JSON_OBJECT) {
            return false;
        }
        /* Most items are spelled like the one before. */
        if (found > 0 && leat_bytes_equal(item.text, last)) {
            results[found] = results[found - 1];
        } else if (!read_item(&item, &results[found])) {
            return false;
        }
        last = item.text;
    }
    return found == count;
}

bool answer_names_stream(const struct result *result)
{
    return leat_bytes_begin_with(read_cause(&result->error).reason,
                                 "only write ops with an op_type of create");
}

/* Appends ": TYPE: REASON". A long reason is cut between two characters. */
static char *put_cause(char *to, const struct cause *cause)
{
    const leat_bytes parts[] = {cause->type, cause->reason};
    for (size_t i = 0; i < 2; i++) {
        const char *text = parts[i].data;
        size_t most = i == 0 ? TYPE_SIZE : REASON_SIZE;
        size_t size = parts[i].size < most ? parts[i].size : most;
        while (size > 0 && size < parts[i].size && (text[size] & 0xc0) == 0x80) {
            size--;
        }
        to = size == 0 ? to : mempcpy(stpcpy(to, ": "), text, size);
    }
    return to;
}

void answer_explain(const struct result *result, char text[ANSWER_TEXT_SIZE])
{
    struct cause cause = read_cause(&result->error);
    char *to =
        put_cause(text + snprintf(text, ANSWER_TEXT_SIZE, "status %d", result->status), &cause);
    if (cause.inner.kind == LEAT_JSON_OBJECT) {
        while (cause.inner.kind == LEAT_JSON_OBJECT) {
            cause = read_cause(&cause.inner);
        }
        to = put_cause(stpcpy(to, "; caused by"), &cause);
    }
    *to = 0;
}
