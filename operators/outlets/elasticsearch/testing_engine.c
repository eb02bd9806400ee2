/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/testing_engine.h"

#include <stdlib.h>
#include <string.h>

enum { LONGEST_TERM = 32766 };

/* For each index and id, {"_id", "version", "_source"}. A deleted document lacks the last. */
static json_t *indices;

void engine_clear(void)
{
    json_decref(indices);
    indices = NULL;
}

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_stream(const char *name)
{
    return begins(name, "stream") || begins(name, "future");
}

static json_t *documents_of(const char *name, size_t size)
{
    indices = indices == NULL ? json_object() : indices;
    if (json_object_getn(indices, name, size) == NULL) {
        (void)json_object_setn_new(indices, name, size, json_object());
    }
    return json_object_getn(indices, name, size);
}

static json_t *failure(int status, const char *type, const char *reason)
{
    return json_pack("{s:i,s:{s:s,s:s}}", "status", status, "error", "type", type, "reason",
                     reason);
}

/* NULL if the index takes the action. */
static json_t *refusal(const char *kind, const json_t *action, const json_t *source)
{
    static const char illegal[] = "illegal_argument_exception";
    const char *index = json_string_value(json_object_get(action, "_index"));
    if (begins(index, "closed")) {
        return failure(400, "index_closed_exception", "closed");
    }
    if (begins(index, "piped")) {
        return failure(400, illegal, "pipeline with id [absent] does not exist");
    }
    if (begins(index, "routed") && json_object_get(action, "routing") == NULL) {
        return failure(400, "routing_missing_exception", "routing is required");
    }
    if (is_stream(index) && strcmp(kind, "create") != 0) {
        (void)documents_of(index, strlen(index));
        return failure(400, illegal, "only write ops with an op_type of create are allowed");
    }
    if (json_object_get(source, "other") != NULL && begins(index, "strict")) {
        return failure(400, "strict_dynamic_mapping_exception", "mapping set to strict");
    }
    if (json_object_get(source, "other") != NULL && begins(index, "narrow")) {
        return failure(400, illegal, "Limit of total fields [2] has been exceeded");
    }
    if (json_string_length(json_object_get(source, "k")) > LONGEST_TERM) {
        return failure(400, illegal, "Document contains at least one immense term in field=\"k\"");
    }
    if (json_object_get(source, "mixed") != NULL) {
        return failure(400, illegal, "mapper [mixed] cannot be changed from type [long] to [text]");
    }
    if (json_object_get(source, "both.a") != NULL) {
        return failure(400, illegal, "can't merge a non object mapping [both] with an object");
    }
    if (json_is_string(json_object_get(source, "n"))) {
        json_t *item = failure(400, "mapper_parsing_exception", "failed to parse field [n]");
        (void)json_object_set_new(
            json_object_get(item, "error"), "caused_by",
            json_pack("{s:s,s:s}", "type", illegal, "reason", "For input string: \"five\""));
        return item;
    }
    return NULL;
}

static json_t *apply(const char *kind, const json_t *action, json_t *source)
{
    json_t *refused = refusal(kind, action, source);
    if (refused != NULL) {
        return refused;
    }
    const char *index = json_string_value(json_object_get(action, "_index"));
    json_t *documents = documents_of(index, strlen(index)), *id = json_object_get(action, "_id");
    json_t *old = json_object_getn(documents, json_string_value(id), json_string_length(id));
    json_int_t version = json_integer_value(json_object_get(action, "version"));
    if (old != NULL && json_integer_value(json_object_get(old, "version")) >= version) {
        return failure(409, "version_conflict_engine_exception", "version conflict");
    }
    int status = json_object_get(old, "_source") != NULL ? 200 : source == NULL ? 404 : 201;
    (void)json_object_setn_new(
        documents, json_string_value(id), json_string_length(id),
        json_pack("{s:O,s:I,s:O*}", "_id", id, "version", version, "_source", source));
    return json_pack("{s:i}", "status", status);
}

static json_t *take_line(const char **at)
{
    size_t size = strcspn(*at, "\n");
    json_t *json = json_loadb(*at, size, JSON_ALLOW_NUL, NULL);
    *at += size + ((*at)[size] != 0);
    return json;
}

/* NULL: the request is malformed. */
static json_t *bulk(const char *body)
{
    json_t *items = json_array();
    bool errors = false;
    while (*body != 0) {
        json_t *line = take_line(&body);
        const char *kind = json_object_iter_key(json_object_iter(line));
        if (kind == NULL) {
            json_decref(items);
            return NULL;
        }
        json_t *source = strcmp(kind, "delete") == 0 ? NULL : take_line(&body);
        json_t *item = apply(kind, json_object_get(line, kind), source);
        errors = errors || json_object_get(item, "error") != NULL;
        (void)json_array_append_new(items, json_pack("{s:o}", kind, item));
        json_decref(source);
        json_decref(line);
    }
    return json_pack("{s:b,s:o}", "errors", errors, "items", items);
}

static json_t *search(const char *name)
{
    json_t *hits = json_array(), *documents = documents_of(name, strcspn(name, "/"));
    for (void *at = json_object_iter(documents); at != NULL;
         at = json_object_iter_next(documents, at)) {
        if (json_object_get(json_object_iter_value(at), "_source") != NULL) {
            (void)json_array_append(hits, json_object_iter_value(at));
        }
    }
    return json_pack("{s:{s:o}}", "hits", "hits", hits);
}

static json_t *resolve(const char *name)
{
    if (begins(name, "alias")) {
        return json_pack("{s:[{s:s,s:[s,s]}]}", "aliases", "name", name, "indices", "a", "b");
    }
    if (begins(name, "future") && json_object_get(indices, name) == NULL) {
        return json_object();
    }
    return json_pack("{s:[{s:s}]}", is_stream(name) ? "data_streams" : "indices", "name", name);
}

unsigned engine_mock(const char *method, const char *target, const char *body,
                     struct buffer *answer)
{
    static const char resolving[] = "/_resolve/index/";
    (void)method;
    json_t *json = begins(target, "/_bulk?")            ? bulk(body)
                   : begins(target, resolving)          ? resolve(target + strlen(resolving))
                   : strstr(target, "/_search") != NULL ? search(target + 1)
                                                        : json_object();
    if (json == NULL) {
        return 400;
    }
    char *text = json_dumps(json, JSON_COMPACT);
    buffer_append_text(answer, text);
    free(text);
    json_decref(json);
    return 200;
}
