/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/answer.h"

#include <stdio.h>
#include <string.h>

enum { TYPE_SIZE = 60, REASON_SIZE = 300 };

/* An object with "type", "reason" and perhaps "caused_by". The texts are still escaped. */
struct cause {
    leat_bytes type, reason;
    leat_json_field inner;
};

static leat_bytes string_of(const leat_json_field *field)
{
    return field->kind == LEAT_JSON_STRING ? field->text : (leat_bytes){"", 0};
}

static struct cause read_cause(const leat_json_field *error)
{
    leat_json_field fields[] = {{.name = "type"}, {.name = "reason"}, {.name = "caused_by"}};
    size_t at = 0;
    if (error->kind != LEAT_JSON_OBJECT || leat_json_scan(error->text, fields, 3, &at) != NULL) {
        return (struct cause){{"", 0}, string_of(error)};
    }
    return (struct cause){string_of(&fields[0]), string_of(&fields[1]), fields[2]};
}

static bool begins_with(leat_bytes text, const char *prefix)
{
    return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

static bool equals(leat_bytes text, const char *word)
{
    return text.size == strlen(word) && begins_with(text, word);
}

static bool contains(leat_bytes text, const char *part)
{
    return memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* A closed index, a missing pipeline and the limit of shards have the status 400 too. So only these
   errors are a record's, or `on_error` could drop every record. */
static bool is_fault_of_record(const leat_json_field *error)
{
    const struct cause cause = read_cause(error);
    if (equals(cause.type, "illegal_argument_exception")) {
        /* The last two are for a new field that has two types in one document, as in [1, "x"]. */
        return begins_with(cause.reason, "Limit of ") || contains(cause.reason, "immense term") ||
               contains(cause.reason, "] cannot be changed from type [") ||
               begins_with(cause.reason, "can't merge a non object mapping [");
    }
    return equals(cause.type, "mapper_parsing_exception") ||
           equals(cause.type, "document_parsing_exception") ||
           equals(cause.type, "strict_dynamic_mapping_exception");
}

static enum outcome judge(const struct result *result, bool deletes)
{
    int status = result->status;
    /* The deletion of an absent document has no error, but that in an absent index has. */
    bool not_found = deletes && status == 404 && result->error.kind == LEAT_JSON_ABSENT;
    if (status / 100 == 2 || not_found) {
        return OUTCOME_WRITTEN;
    }
    if (status == 409) {
        return OUTCOME_CONFLICT;
    }
    if (status == 429 || status / 100 == 5) {
        return OUTCOME_TEMPORARY;
    }
    return status == 413 || (status == 400 && is_fault_of_record(&result->error)) ? OUTCOME_REJECTED
                                                                                  : OUTCOME_SET_UP;
}

/* An item is like {"index":{"status":201}}. */
static bool read_item(const leat_json_field *item, struct result *result)
{
    leat_json_field action, content, fields[] = {{.name = "status"}, {.name = "error"}};
    size_t at = 0;
    int64_t status = 0;
    if (item->kind != LEAT_JSON_OBJECT || !leat_json_next(item->text, &at, &action, &content) ||
        content.kind != LEAT_JSON_OBJECT || leat_json_scan(content.text, fields, 2, &at) != NULL ||
        fields[0].kind != LEAT_JSON_NUMBER ||
        !leat_json_integer(fields[0].text, 0, &status, NULL) || status < 0 || status > 999) {
        return false;
    }
    *result = (struct result){.status = (int)status, .error = fields[1]};
    result->outcome = judge(result, equals(action.text, "delete"));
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
        if (found > 0 && item.text.size == last.size &&
            memcmp(item.text.data, last.data, last.size) == 0) {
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
    return begins_with(read_cause(&result->error).reason,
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
