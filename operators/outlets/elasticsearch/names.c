/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/names.h"

#include "http_base/verdict.h"

#include <stdlib.h>
#include <string.h>

/* Beyond MOST_NAMES all are forgotten, so records cannot fill the memory. */
enum { MOST_NAMES = 16384, ANSWER_LIMIT = 16 << 20 };

enum kind { KIND_INDEX, KIND_SEVERAL, KIND_STREAM };

void names_forget(struct names *names)
{
    while (names->count > 0) {
        free(names->known[--names->count].text);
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
                            bool is_stream)
{
    if (names->known == NULL) {
        names->known = calloc(MOST_NAMES, sizeof *names->known);
        names->count = 0;
    }
    char *copy = names->known == NULL ? NULL : strdup(text);
    if (copy == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    if (names->count == MOST_NAMES) {
        names_forget(names);
    }
    size_t at = names->count++;
    for (; at > 0 && compare(text, &names->known[at - 1]) < 0; at--) {
        names->known[at] = names->known[at - 1];
    }
    names->known[at] = (struct name){copy, is_stream};
    return LEAT_OK;
}

/* Returns false if the text is no answer of _resolve/index. */
static bool read_kind(leat_bytes text, enum kind *kind)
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
    *kind = fields[0].kind != LEAT_JSON_ABSENT || alias_of_stream ? KIND_STREAM
            : fields[2].kind != LEAT_JSON_ABSENT                  ? KIND_SEVERAL
                                                                  : KIND_INDEX;
    return true;
}

static leat_status judge(const struct names *names, leat_context *ctx,
                         const struct web_transfer *transfer, const char *text, enum kind *kind)
{
    const struct web_answer *answer = &transfer->answer;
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
    if (!read_kind(answer->body, kind)) {
        return verdict_fail(transfer, ctx, LEAT_ERR_FATAL,
                            ", but no answer of _resolve/index (check \"url\")");
    }
    if (*kind != KIND_INDEX && !names->may_double) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "%s is %s, where a rollover between two tries doubles documents; write "
                         "to an index, such as logs-%%Y.%%m.%%d, or set \"delivery\" to "
                         "\"at_least_once\"",
                         text,
                         *kind == KIND_STREAM ? "a data stream" : "an alias of several indices");
    }
    return LEAT_OK;
}

leat_status names_resolve(struct names *names, leat_context *ctx, struct web_transfer *transfer,
                          const char *text, int64_t deadline_ms)
{
    static const char prefix[] = "/_resolve/index/";
    char *path = leat_scratch(ctx, sizeof prefix + 3 * strlen(text));
    *template_encode(stpcpy(path, prefix), (leat_bytes){text, strlen(text)}, "-._~") = 0;
    struct web_request request;
    leat_status status = web_request_init(&request, transfer->service, ctx, NULL);
    web_request_append(&request, ctx, path);
    request.deadline_ms = deadline_ms;
    request.answer_limit = ANSWER_LIMIT;
    enum kind kind = KIND_INDEX;
    status = status == LEAT_OK ? web_send(transfer, ctx, &request) : status;
    status = status == LEAT_OK ? judge(names, ctx, transfer, text, &kind) : status;
    return status == LEAT_OK ? remember(names, ctx, text, kind == KIND_STREAM) : status;
}
