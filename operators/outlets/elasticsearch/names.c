/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/names.h"

#include "base/try.h"
#include "http_base/verdict.h"
#include "record/net/percent.h"

#include <stdlib.h>
#include <string.h>

/* Beyond MOST_NAMES all are forgotten, so records cannot fill the memory. */
enum { MOST_NAMES = 16384, ANSWER_LIMIT = 16 << 20 };

struct resolution {
    enum { KIND_INDEX, KIND_SEVERAL, KIND_STREAM } kind;
    leat_bytes index; /* as in struct name */
};

void names_forget(struct names *names)
{
    while (names->count > 0) {
        free(names->known[--names->count].text);
        free(names->known[names->count].index);
    }
}

void names_finish(struct names *names)
{
    names_forget(names);
    free(names->known);
}

static int compare(const void *text, const void *name)
{
    return strcmp(text, ((const struct name *)name)->text);
}

const struct name *names_find(const struct names *names, const char *text)
{
    return names->count == 0
               ? NULL
               : bsearch(text, names->known, names->count, sizeof *names->known, compare);
}

static leat_status remember(struct names *names, leat_context *ctx, const char *text,
                            const struct resolution *found)
{
    if (names->known == NULL) {
        names->known = calloc(MOST_NAMES, sizeof *names->known);
        names->count = 0;
    }
    char *copy = names->known == NULL ? NULL : strdup(text);
    char *index = found->index.data == NULL ? NULL : strndup(found->index.data, found->index.size);
    if (copy == NULL || (index == NULL && found->index.data != NULL)) {
        free(copy);
        free(index);
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    if (names->count == MOST_NAMES) {
        names_forget(names);
    }
    size_t at = names->count++;
    for (; at > 0 && compare(text, &names->known[at - 1]) < 0; at--) {
        names->known[at] = names->known[at - 1];
    }
    names->known[at] = (struct name){copy, index, found->kind == KIND_STREAM};
    return LEAT_OK;
}

/* Returns false if the text is no answer of _resolve/index. */
static bool read_resolution(leat_bytes text, struct resolution *found)
{
    static const char backing[] = ".ds-"; /* So begin the indices of a data stream. */
    leat_json_field fields[] = {{.name = "data_streams[0]", .path = true},
                                {.name = "aliases[0].indices[0]", .path = true},
                                {.name = "aliases[0].indices[1]", .path = true}};
    size_t at = 0;
    if (leat_json_find(text, fields, 3, &at) != NULL) {
        return false;
    }
    bool alias_of_stream = fields[1].kind == LEAT_JSON_STRING &&
                           fields[1].text.size > strlen(backing) &&
                           memcmp(fields[1].text.data, backing, strlen(backing)) == 0;
    found->kind = fields[0].kind != LEAT_JSON_ABSENT || alias_of_stream ? KIND_STREAM
                  : fields[2].kind != LEAT_JSON_ABSENT                  ? KIND_SEVERAL
                                                                        : KIND_INDEX;
    if (found->kind != KIND_INDEX) {
        found->index = (leat_bytes){0};
    } else if (fields[1].kind == LEAT_JSON_STRING) {
        found->index = fields[1].text;
    }
    return true;
}

static leat_status judge(const struct names *names, leat_context *ctx,
                         const struct web_transfer *transfer, const char *text,
                         struct resolution *found)
{
    const struct web_answer *answer = &transfer->answer;
    *found = (struct resolution){KIND_INDEX, {text, strlen(text)}};
    if (answer->status == 403) {
        leat_warn_once(ctx, "resolve",
                       "the user may not ask _resolve/index/%s (HTTP status 403), so nobody checks "
                       "that it is neither a data stream nor an alias of several indices, where a "
                       "rollover can double documents; grant view_index_metadata, or "
                       "indices:admin/resolve/index",
                       text);
    }
    if (answer->status == 403 || answer->status == 404) {
        return LEAT_OK;
    }
    if (answer->status / 100 != 2) {
        return verdict_refuse(transfer, ctx);
    }
    if (!read_resolution(answer->body, found)) {
        return verdict_fail(transfer, ctx, LEAT_ERR_FATAL,
                            ", but no answer of _resolve/index (check \"url\")");
    }
    if (found->kind != KIND_INDEX && !names->may_double) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "%s is %s, where a rollover between two tries doubles documents; write "
            "to an index, such as logs-%%Y.%%m.%%d, or set \"delivery\" to "
            "\"at_least_once\"",
            text, found->kind == KIND_STREAM ? "a data stream" : "an alias of several indices");
    }
    if (found->kind == KIND_SEVERAL && names->replaces) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "%s is an alias of several indices, as after a rollover, where a record replaces "
            "or deletes only a document of the write index; write to an index, or remove \"id\" if "
            "each record is a new document",
            text);
    }
    return LEAT_OK;
}

/* ---- Requests ---- */

/* Whether a pair of the query of `url` is one that only _bulk takes. Others may be for a proxy. */
static bool is_for_bulk(const char *pair)
{
    static const char *const names[] = {"pipeline",
                                        "refresh",
                                        "routing",
                                        "timeout",
                                        "wait_for_active_shards",
                                        "require_alias",
                                        "require_data_stream",
                                        "list_executed_pipelines",
                                        "include_source_on_error",
                                        "batch_size",
                                        "_source",
                                        "_source_includes",
                                        "_source_excludes"};
    size_t size = strcspn(pair, "=&");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strlen(names[i]) == size && memcmp(names[i], pair, size) == 0) {
            return true;
        }
    }
    return false;
}

static const char *without_bulk_query(leat_context *ctx, const char *url)
{
    const char *at = url + strcspn(url, "?");
    char *kept = leat_scratch(ctx, strlen(url) + 1);
    char *to = mempcpy(kept, url, (size_t)(at - url));
    for (const char *separator = "?"; *at++ != 0; at += strcspn(at, "&")) {
        if (!is_for_bulk(at)) {
            to = mempcpy(stpcpy(to, separator), at, strcspn(at, "&"));
            separator = "&";
        }
    }
    *to = 0;
    return kept;
}

static leat_status ask(leat_context *ctx, struct web_transfer *transfer, const char *text,
                       int64_t deadline_ms)
{
    static const char prefix[] = "/_resolve/index/";
    char *path = leat_scratch(ctx, sizeof prefix + 3 * strlen(text));
    *leat_percent_encode(stpcpy(path, prefix), (leat_bytes){text, strlen(text)}, "-._~") = 0;
    struct web_request request;
    TRY(web_request_init(&request, transfer->service, ctx, NULL));
    request.url = without_bulk_query(ctx, request.url);
    web_request_append(&request, ctx, path);
    request.deadline_ms = deadline_ms;
    request.answer_limit = ANSWER_LIMIT;
    return web_send(transfer, ctx, &request);
}

leat_status names_resolve(struct names *names, leat_context *ctx, struct web_transfer *transfer,
                          const char *text, int64_t deadline_ms)
{
    struct resolution found;
    TRY(ask(ctx, transfer, text, deadline_ms));
    TRY(judge(names, ctx, transfer, text, &found));
    return remember(names, ctx, text, &found);
}

bool names_has_moved(const struct names *names, const char *text, leat_bytes index)
{
    const struct name *name = index.size == 0 ? NULL : names_find(names, text);
    return name != NULL && name->index != NULL &&
           (strlen(name->index) != index.size || memcmp(name->index, index.data, index.size) != 0);
}

leat_status names_follow(struct names *names, leat_context *ctx, struct web_transfer *transfer,
                         const char *text, int64_t deadline_ms)
{
    struct name *name = &names->known[names_find(names, text) - names->known];
    if (names->replaces || !names->may_double) {
        leat_warn_once(ctx, "moved",
                       "documents for %s now go to another index than %s, by a rollover, a moved "
                       "alias or a pipeline; an id "
                       "is unique only within one index, so check for documents that exist twice",
                       text, name->index);
    }
    struct resolution found;
    TRY(ask(ctx, transfer, text, deadline_ms));
    TRY(judge(names, ctx, transfer, text, &found));
    /* If the name stands for the same index, a pipeline decides, and each answer may differ. */
    bool is_watched = found.index.data != NULL && names_has_moved(names, text, found.index);
    free(name->index);
    name->index = is_watched ? strndup(found.index.data, found.index.size) : NULL;
    name->is_stream = found.kind == KIND_STREAM;
    return LEAT_OK;
}

leat_status names_probe(const struct names *names, leat_context *ctx, struct web_transfer *transfer,
                        const char *text, int64_t deadline_ms)
{
    const struct web_answer *answer = &transfer->answer;
    text = text != NULL ? text : "leat-check";
    TRY(ask(ctx, transfer, text, deadline_ms));
    if (answer->status == 403 ||
        (answer->status == 404 && strstr(answer->body.data, "index_not_found") == NULL)) {
        leat_outlet_skip_probe(ctx, verdict_quote(transfer, ctx, " to _resolve/index"));
        return LEAT_OK;
    }
    struct resolution found;
    return judge(names, ctx, transfer, text, &found);
}
