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

/* An object such as {"count": 0} tells of nothing. */
static bool has_content(const leat_json_field *value)
{
    if (value->kind != LEAT_JSON_OBJECT) {
        return is_set(value);
    }
    leat_json_field name, member;
    for (size_t at = 0; leat_json_next(value->text, &at, &name, &member);) {
        if (is_set(&member)) {
            return true;
        }
    }
    return false;
}

static bool names_success(leat_bytes name)
{
    return begins(name, "ok") || begins(name, "success");
}

static bool is_status(leat_bytes name, const leat_json_field *value)
{
    return (value->kind == LEAT_JSON_NUMBER || value->kind == LEAT_JSON_STRING) &&
           (begins(name, "status") || begins(name, "code") || begins(name, "httpstatus") ||
            begins(name, "http_status") || begins(name, "result"));
}

static bool is_failure(leat_bytes name, const leat_json_field *value)
{
    if (names_failure(name)) {
        return has_content(value);
    }
    if (names_success(name)) {
        return value->kind == LEAT_JSON_FALSE;
    }
    return is_status(name, value) &&
           (names_failure(value->text) ||
            (value->text.size == 3 && (begins(value->text, "4") || begins(value->text, "5"))));
}

/* What an object says of itself. 200 and "success": true may also stand for a whole request. */
enum claim { CLAIM_NONE, CLAIM_SUCCESS, CLAIM_ITEM_SUCCESS };

static enum claim read_claim(leat_bytes json)
{
    enum claim claim = CLAIM_NONE;
    leat_json_field name = {0}, value;
    for (size_t at = 0; begins(json, "{") && leat_json_next(json, &at, &name, &value);) {
        bool is_2xx =
            is_status(name.text, &value) && value.text.size == 3 && begins(value.text, "2");
        if ((is_2xx && begins(value.text, "207")) ||
            (!names_failure(name.text) && is_failure(name.text, &value))) {
            return CLAIM_NONE;
        }
        if (is_2xx && !begins(value.text, "200")) {
            claim = CLAIM_ITEM_SUCCESS;
        } else if (claim == CLAIM_NONE &&
                   (is_2xx || (names_success(name.text) && value.kind == LEAT_JSON_TRUE))) {
            claim = CLAIM_SUCCESS;
        }
    }
    return claim;
}

/* An item that has succeeded is not searched, because it may repeat the record. If the whole
   answer claims success, only its own members and the lists below it count. */
static bool holds_failure(leat_bytes json)
{
    enum claim claim = read_claim(json);
    struct {
        leat_bytes text;
        size_t at;
        bool only_lists;
    } open[DEEPEST] = {{json, 0, claim == CLAIM_SUCCESS}};
    for (size_t depth = claim == CLAIM_ITEM_SUCCESS ? 0 : 1; depth > 0;) {
        leat_json_field name = {0}, value;
        if (!leat_json_next(open[depth - 1].text, &open[depth - 1].at, &name, &value)) {
            depth--;
            continue;
        }
        bool only_lists = open[depth - 1].only_lists && value.kind != LEAT_JSON_ARRAY;
        if (name.kind == LEAT_JSON_STRING && (depth == 1 || !only_lists) &&
            is_failure(name.text, &value)) {
            return true;
        }
        if (depth < DEEPEST &&
            (value.kind == LEAT_JSON_ARRAY ||
             (value.kind == LEAT_JSON_OBJECT && read_claim(value.text) == CLAIM_NONE))) {
            open[depth].text = value.text;
            open[depth].only_lists = only_lists;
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
