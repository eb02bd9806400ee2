/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/multi_status.h"

#include "leat/json.h"

#include <string.h>
#include <strings.h>

enum { MULTI_STATUS = 207, DEEPEST = 5 };

static bool begins(leat_bytes text, const char *word)
{
    return text.size >= strlen(word) && strncasecmp(text.data, word, strlen(word)) == 0;
}

static bool names_failure(leat_bytes text)
{
    return begins(text, "error") || begins(text, "fail") || begins(text, "reject") ||
           begins(text, "invalid");
}

/* Whether the value is other than null, false, 0 or empty. */
static bool is_set(const leat_json_field *value)
{
    leat_json_field name, item;
    size_t at = 0;
    if (value->kind == LEAT_JSON_OBJECT || value->kind == LEAT_JSON_ARRAY) {
        return leat_json_next(value->text, &at, &name, &item);
    }
    return value->kind == LEAT_JSON_TRUE ||
           (value->kind == LEAT_JSON_STRING && value->text.size > 0) ||
           (value->kind == LEAT_JSON_NUMBER && !begins(value->text, "0"));
}

static bool is_failure(leat_bytes name, const leat_json_field *value)
{
    if (names_failure(name)) {
        return is_set(value);
    }
    if (begins(name, "ok") || begins(name, "success")) {
        return value->kind == LEAT_JSON_FALSE;
    }
    bool is_status = begins(name, "status") || begins(name, "code") || begins(name, "httpstatus") ||
                     begins(name, "http_status") || begins(name, "result");
    return is_status && (value->kind == LEAT_JSON_NUMBER || value->kind == LEAT_JSON_STRING) &&
           (names_failure(value->text) ||
            (value->text.size == 3 && (begins(value->text, "4") || begins(value->text, "5"))));
}

static bool holds_failure(leat_bytes json)
{
    struct {
        leat_bytes text;
        size_t at;
    } open[DEEPEST] = {{json, 0}};
    for (size_t depth = 1; depth > 0;) {
        leat_json_field name = {0}, value;
        if (!leat_json_next(open[depth - 1].text, &open[depth - 1].at, &name, &value)) {
            depth--;
        } else if (name.kind == LEAT_JSON_STRING && is_failure(name.text, &value)) {
            return true;
        } else if (depth < DEEPEST &&
                   (value.kind == LEAT_JSON_OBJECT || value.kind == LEAT_JSON_ARRAY)) {
            open[depth].text = value.text;
            open[depth++].at = 0;
        }
    }
    return false;
}

bool multi_status_has_failed(const struct web_answer *answer, leat_context *ctx)
{
    if (answer->status != MULTI_STATUS) {
        return false;
    }
    for (size_t i = 0; i < leat_param_count(ctx, "accepted"); i++) {
        if (strcmp(leat_param_item(ctx, "accepted", i), "207") == 0) {
            return false;
        }
    }
    const char *text = answer->body.data;
    size_t blanks = strspn(text, " \t\r\n"), at = 0;
    const leat_bytes body = {text + blanks, answer->body.size - blanks};
    bool is_json =
        (begins(body, "{") || begins(body, "[")) && leat_json_scan(body, NULL, 0, &at) == NULL;
    /* WebDAV gives a status line for each item. */
    if (is_json ? holds_failure(body)
                : strstr(text, "HTTP/1.1 4") != NULL || strstr(text, "HTTP/1.1 5") != NULL) {
        return true;
    }
    leat_warn_once(ctx, "multi_status",
                   "the service answers 207, which can hide failed items; the sink finds none in "
                   "the body, and takes it "
                   "for success. List \"207\" in \"accepted\" or \"rejected\"");
    return false;
}
