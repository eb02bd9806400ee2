/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/hbase/gateway.h"

#include "base/try.h"
#include "http_base/body.h"
#include "http_base/verdict.h"
#include "record/base64.h"
#include "record/json/print.h"
#include "record/net/percent.h"

#include <stdio.h>
#include <strings.h>

enum { SCHEMA_LIMIT = 4 << 20, LINE_SIZE = 300, SEARCHED_SIZE = 4096 };

/* HBase takes letters of any script. The name must be one segment of an address. */
static bool is_table_name(const char *name)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:";
    const char *at = name;
    while (*at != 0 && ((*at & 0x80) != 0 || strchr(plain, *at) != NULL)) {
        at++;
    }
    return *at == 0 && at > name && *name != '.';
}

leat_status gateway_init(struct gateway *gateway, leat_context *ctx, bool checks)
{
    gateway->table = leat_param_string(ctx, "table");
    gateway->family = leat_param_string(ctx, "family");
    if (!is_table_name(gateway->table)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"table\": expected a name such as profile or shop:profile, found \"%s\"",
                         gateway->table);
    }
    if (checks && web_is_placeholder(ctx)) {
        return LEAT_OK;
    }
    const struct web_options options = {.directory = leat_param_string(ctx, "directory")};
    TRY(web_service_init(&gateway->service, ctx, &options));
    return web_transfer_init(&gateway->transfer, &gateway->service, ctx);
}

void gateway_finish(struct gateway *gateway)
{
    web_transfer_finish(&gateway->transfer);
    web_service_finish(&gateway->service);
}

/* ---- Requests and answers ---- */

/* Sends a request to /TABLE/`resource`. */
static leat_status ask(struct gateway *gateway, leat_context *ctx, const char *method,
                       const char *resource, leat_bytes body, int64_t deadline_ms)
{
    const leat_bytes table = {gateway->table, strlen(gateway->table)};
    char *path = leat_scratch(ctx, 3 * table.size + strlen(resource) + sizeof "//");
    (void)stpcpy(stpcpy(leat_percent_encode(stpcpy(path, "/"), table, "_-.:"), "/"), resource);
    struct web_request request;
    leat_status status = web_request_init(&request, &gateway->service, ctx, NULL);
    web_request_append(&request, ctx, path);
    web_request_add_header(&request, &gateway->service, ctx, "Accept: application/json");
    request.method = method;
    request.body = body;
    request.deadline_ms = deadline_ms;
    request.answer_limit = SCHEMA_LIMIT;
    return status == LEAT_OK ? web_send(&gateway->transfer, ctx, &request) : status;
}

/* The gateway's errors have a line for the kind, one for the exception, and then a stack trace. */
static leat_status judge(const struct gateway *gateway, leat_context *ctx)
{
    const struct web_answer *answer = &gateway->transfer.answer;
    if (answer->status < 400) {
        return answer->status / 100 == 2 ? LEAT_OK : verdict_refuse(&gateway->transfer, ctx);
    }
    size_t size = answer->body.size < SEARCHED_SIZE ? answer->body.size : SEARCHED_SIZE;
    char *first = leat_scratch(ctx, size + 1);
    *(char *)mempcpy(first, answer->body.data, size) = 0;
    web_service_hide(&gateway->service, ctx, first);
    char *rest = NULL;
    const char *lines[] = {strtok_r(first, "\r\n", &rest), NULL};
    lines[1] = lines[0] == NULL ? NULL : strtok_r(NULL, "\r\n", &rest);
    bool temporary = answer->status >= 500 || answer->status == 408 || answer->status == 429;
    return leat_fail(ctx, temporary ? LEAT_ERR_RETRY : LEAT_ERR_FATAL,
                     "table %s: HTTP status %ld%s%s%.*s%s%.*s", gateway->table, answer->status,
                     answer->status == 404 ? " (create the table and its family, or check \"url\")"
                                           : "",
                     lines[0] == NULL ? "" : ": ", LINE_SIZE, lines[0] == NULL ? "" : lines[0],
                     lines[1] == NULL ? "" : ": ", LINE_SIZE, lines[1] == NULL ? "" : lines[1]);
}

/* ---- The schema ---- */

static bool is_word(const leat_json_field *field, const char *word)
{
    return field->kind != LEAT_JSON_ABSENT && field->text.size == strlen(word) &&
           strncasecmp(field->text.data, word, field->text.size) == 0;
}

static leat_status read_family(struct gateway *gateway, leat_context *ctx, leat_bytes families)
{
    leat_json_field none, family;
    for (size_t at = 0, ignored = 0; leat_json_next(families, &at, &none, &family);) {
        leat_json_field fields[] = {
            {.name = "name"}, {.name = "NEW_VERSION_BEHAVIOR"}, {.name = "KEEP_DELETED_CELLS"}};
        if (family.kind != LEAT_JSON_OBJECT ||
            leat_json_scan(family.text, fields, 3, &ignored) != NULL) {
            continue;
        }
        const leat_bytes name = leat_json_bytes(ctx, &fields[0]);
        if (name.size != strlen(gateway->family) ||
            memcmp(name.data, gateway->family, name.size) != 0) {
            continue;
        }
        gateway->keeps_deleted_cells = is_word(&fields[2], "true") || is_word(&fields[2], "ttl");
        return !is_word(&fields[1], "true")
                   ? LEAT_OK
                   : leat_fail(ctx, LEAT_ERR_FATAL,
                               "family %s of table %s has NEW_VERSION_BEHAVIOR, with which a "
                               "repeated write restores a deleted row; set it to false",
                               gateway->family, gateway->table);
    }
    return leat_fail(ctx, LEAT_ERR_FATAL,
                     "table %s has no family %s; create it, or correct \"family\"", gateway->table,
                     gateway->family);
}

leat_status gateway_read_schema(struct gateway *gateway, leat_context *ctx, int64_t deadline_ms)
{
    TRY(ask(gateway, ctx, "GET", "schema", (leat_bytes){0}, deadline_ms));
    TRY(judge(gateway, ctx));
    leat_json_field families = {.name = "ColumnSchema"};
    size_t at = 0;
    if (leat_json_scan(gateway->transfer.answer.body, &families, 1, &at) != NULL ||
        families.kind != LEAT_JSON_ARRAY) {
        return verdict_fail(&gateway->transfer, ctx, LEAT_ERR_FATAL,
                            ", but no schema of a table (check \"url\")");
    }
    return read_family(gateway, ctx, families.text);
}

/* ---- Writes ---- */

/* The rows are named in the body, so the one in the address means nothing. */
leat_status gateway_put(struct gateway *gateway, leat_context *ctx, leat_bytes cells,
                        int64_t deadline_ms)
{
    TRY(ask(gateway, ctx, "PUT", "x", cells, deadline_ms));
    return judge(gateway, ctx);
}

/* Writes base64url without padding, and then a slash. A plain key could be "schema", whose deletion
   drops the table. Even base64 can spell the resources "regions" and "multiget", so each character
   is percent-encoded too. */
static char *put_segment(char *to, leat_context *ctx, leat_bytes bytes)
{
    size_t size = leat_base64_size(bytes.size);
    char *text = leat_scratch(ctx, size);
    leat_base64_encode(bytes, text);
    for (size_t i = 0; i < size && text[i] != '='; i++) {
        int c = text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i];
        to = leat_percent_encode_byte(to, (uint8_t)c);
    }
    *to++ = '/';
    return to;
}

/* An old gateway ignores ?e=b64, and so misses a family whose name is the encoded one. */
static bool names_encoded_family(const struct gateway *gateway, leat_context *ctx)
{
    const leat_bytes family = {gateway->family, strlen(gateway->family)};
    char *encoded = leat_scratch(ctx, 3 * leat_base64_size(family.size) + 1);
    put_segment(encoded, ctx, family)[-1] = 0;
    char *name = curl_easy_unescape(NULL, encoded, 0, NULL);
    size_t size = strlen(encoded) + sizeof "family  does not exist";
    char *words = leat_scratch(ctx, size);
    (void)snprintf(words, size, "family %s does not exist", name == NULL ? "" : name);
    curl_free(name);
    const struct web_answer *answer = &gateway->transfer.answer;
    return answer->status >= 400 && strstr(answer->body.data, words) != NULL;
}

leat_status gateway_delete(struct gateway *gateway, leat_context *ctx, leat_bytes row,
                           int64_t timestamp, int64_t deadline_ms)
{
    static const char query[] = "?e=b64";
    if (!gateway->keeps_deleted_cells) {
        leat_warn_once(
            ctx, "keep_deleted_cells",
            "family %s of table %s lacks KEEP_DELETED_CELLS, so after a major compaction "
            "the late request of a replaced instance can restore a deleted row",
            gateway->family, gateway->table);
    }
    const leat_bytes family = {gateway->family, strlen(gateway->family)};
    size_t encoded = leat_base64_size(row.size) + leat_base64_size(family.size);
    char *resource =
        leat_scratch(ctx, 3 * encoded + sizeof "//" + LEAT_PRINT_NUMBER_ROOM + sizeof query);
    char *to = put_segment(put_segment(resource, ctx, row), ctx, family);
    (void)stpcpy(leat_print_number(to, (uint64_t)timestamp), query);
    TRY(ask(gateway, ctx, "DELETE", resource, (leat_bytes){0}, deadline_ms));
    if (names_encoded_family(gateway, ctx)) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "table %s: this version of HBase's REST gateway is too old to delete rows, since it "
            "takes no "
            "keys in base64 (HBASE-28174); upgrade it to 2.6, or set \"tombstones\" to \"skip\"",
            gateway->table);
    }
    return judge(gateway, ctx);
}
