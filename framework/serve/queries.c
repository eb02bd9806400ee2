/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/queries.h"

#include "base/text.h"
#include "engine/stores/state_page.h"
#include "leat/json.h"
#include "record/utf8.h"
#include "serve/query_parameters.h"
#include "serve/view.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { KEY_SIZE_MOST = 8 << 20, UNSENT_MOST = 64 << 20, OK = 200 };

#define ROUTE "/state"

struct readable {
    const struct graph_node *node;
    struct reader *reader;
};

struct queries {
    struct watch *watch;
    struct open_stores *stores;
    const struct config *config;
    struct readable *nodes; /* as config->queries.nodes */
};

/* A partition that an answer needs or has read. */
struct part {
    int32_t partition;
    bool missing;
    struct open_store store;
};

/* One request for the rows of a node. */
struct query {
    struct queries *queries;
    const struct readable *readable;
    struct query_parameters parameters;
    struct state_page page;
    struct part *parts;
    size_t part_count;
    bool any_will_do; /* A partition that has the key makes the others needless. */
};

struct queries *queries_create(struct watch *watch, struct open_stores *stores)
{
    const struct program *program = watch->program;
    const struct config_feeds *names = &program->config->queries.nodes;
    struct queries *queries = memory_allocate(sizeof *queries);
    *queries = (struct queries){watch, stores, program->config,
                                memory_allocate(names->count * sizeof *queries->nodes)};
    for (size_t i = 0; i < names->count; i++) {
        uint32_t node = graph_find(program->graph, names->names[i]);
        queries->nodes[i] =
            (struct readable){&program->graph->nodes[node], reader_create(program, node)};
    }
    return queries;
}

void queries_destroy(struct queries *queries)
{
    if (queries == NULL) {
        return;
    }
    for (size_t i = 0; i < queries->config->queries.nodes.count; i++) {
        reader_destroy(queries->nodes[i].reader);
    }
    free(queries->nodes);
    free(queries);
}

/* ---- JSON ---- */

enum refusal {
    UNAUTHORIZED,
    NO_NODE,
    BAD_REQUEST,
    TOO_LARGE,
    ELSEWHERE,
    FAILED,
    RESTORING,
    TOO_OLD,
    BUSY
};

/* Leaves the object open, for further members. */
static unsigned refuse(struct buffer *body, enum refusal refusal, const char *text)
{
    static const struct {
        unsigned status;
        const char *name;
    } refusals[] = {[UNAUTHORIZED] = {401, "unauthorized"},
                    [NO_NODE] = {404, "no_node"},
                    [BAD_REQUEST] = {400, "bad_request"},
                    [TOO_LARGE] = {413, "too_large"},
                    [ELSEWHERE] = {421, "elsewhere"},
                    [FAILED] = {500, "failed"},
                    [RESTORING] = {503, "restoring"},
                    [TOO_OLD] = {503, "too_old"},
                    [BUSY] = {503, "busy"}};
    buffer_format(body, "{\"error\":\"%s\",\"text\":", refusals[refusal].name);
    text_print_json(body, bytes_of(text));
    return refusals[refusal].status;
}

static bool is_json(struct bytes value)
{
    size_t at = 0;
    return value.data != NULL && leat_utf8_prefix(value.data, value.size) == value.size &&
           leat_json_scan((leat_bytes){value.data, value.size}, NULL, 0, &at) == NULL;
}

static void put_row(struct buffer *body, const struct state_row *row)
{
    buffer_append_text(body, "{");
    text_print_field(body, "key", row->key);
    buffer_format(body, ",\"partition\":%" PRId32 ",", row->partition);
    if (is_json(row->value)) {
        buffer_append_text(body, "\"value\":");
        buffer_append(body, row->value.data, row->value.size);
    } else {
        text_print_field(body, "value", row->value);
    }
    buffer_append_text(body, "}");
}

static void put_next(struct buffer *body, const struct query *query)
{
    const struct state_page *page = &query->page;
    if (!page->has_next || query->parameters.one_key) {
        buffer_append_text(body, ",\"next\":null");
        return;
    }
    buffer_append_text(body, ",\"next\":\"");
    query_parameters_encode(body, (struct bytes){page->next.data, page->next.size});
    buffer_append_text(body, "\"");
}

/* Lists either the missing partitions or those that were read. */
static void put_parts(struct buffer *body, const struct query *query, bool missing)
{
    const char *comma = "";
    buffer_append_text(body, ",\"partitions\":[");
    for (size_t i = 0; i < query->part_count; i++) {
        const struct part *part = &query->parts[i];
        if (part->missing != missing) {
            continue;
        }
        buffer_format(body, "%s{\"partition\":%" PRId32 ",", comma, part->partition);
        text_print_field(body, "owner",
                         bytes_of(part->store.owner[0] == 0 ? NULL : part->store.owner));
        if (!missing) {
            buffer_format(body, ",\"sequence\":%" PRIu64 ",\"age_ms\":%" PRId64,
                          part->store.sequence, part->store.age_ms);
        }
        buffer_append_text(body, "}");
        comma = ",";
    }
    buffer_append_text(body, "]");
}

/* ---- Rows ---- */

static void choose_parts(struct query *query, int32_t count)
{
    const struct query_parameters *parameters = &query->parameters;
    const struct graph_node *node = query->readable->node;
    int32_t only = (int32_t)parameters->partition;
    if (only < 0 && parameters->one_key && parameters->from.size > 0 && node->keys_by != NULL) {
        const leat_bytes key = {parameters->from.data, parameters->from.size};
        only = leat_key_partition(node->keys_by->partitioner, key, count);
    }
    query->any_will_do =
        parameters->one_key && !query->queries->config->operators[node->config_index].per_partition;
    query->part_count = only < 0 ? (size_t)count : 1;
    query->parts = memory_allocate(query->part_count * sizeof *query->parts);
    for (size_t i = 0; i < query->part_count; i++) {
        query->parts[i].partition = only < 0 ? (int32_t)i : only;
    }
}

/* STATUS_NOT_FOUND: a needed partition is missing. */
static enum status read_parts(struct query *query, struct error *error)
{
    struct open_stores *stores = query->queries->stores;
    const struct graph_node *node = query->readable->node;
    bool lacks = false;
    for (size_t i = 0; i < query->part_count; i++) {
        struct part *part = &query->parts[i];
        struct store *snapshot = NULL;
        enum status status = open_stores_snapshot(stores, node->sub_topology, part->partition,
                                                  &part->store, &snapshot, error);
        if (status == STATUS_OK && (!lacks || query->any_will_do)) {
            status = state_page_add(&query->page, query->readable->reader, node, snapshot,
                                    part->partition, &part->store.sequence, error);
        }
        store_close(snapshot);
        part->missing = status == STATUS_NOT_FOUND;
        TRY(part->missing ? STATUS_OK : status);
        lacks = lacks || part->missing;
    }
    bool found = query->any_will_do && query->page.row_count > 0;
    return lacks && !found ? STATUS_NOT_FOUND : STATUS_OK;
}

static bool is_here(const struct view *view, uint32_t sub_topology, int32_t partition)
{
    for (size_t i = 0; i < view->task_count; i++) {
        if (view->tasks[i].sub_topology == sub_topology && view->tasks[i].partition == partition) {
            return true;
        }
    }
    for (size_t i = 0; i < view->copy_count; i++) {
        if (view->copies[i].sub_topology == sub_topology &&
            view->copies[i].partition == partition) {
            return true;
        }
    }
    return false;
}

/* Waiting helps unless a needed task runs on another instance, and has no copy here. */
static unsigned refuse_missing(struct query *query, struct buffer *body)
{
    bool elsewhere = false;
    if (query->queries->config->state.standby != CONFIG_STANDBY_ALL) {
        struct view view;
        view_take(&view, query->queries->watch);
        for (size_t i = 0; i < query->part_count && view.member; i++) {
            struct part *part = &query->parts[i];
            part->missing = part->missing &&
                            !is_here(&view, query->readable->node->sub_topology, part->partition);
            elsewhere = elsewhere || part->missing;
        }
        view_finish(&view);
    }
    if (!elsewhere) {
        return refuse(body, RESTORING, "a store that the answer needs is not ready yet");
    }
    unsigned status = refuse(body, ELSEWHERE,
                             "the answer needs partitions that are not here; ask their owners with "
                             "partition=N, or set state.standby to \"all\"");
    put_parts(body, query, true);
    return status;
}

static unsigned answer_page(const struct query *query, struct buffer *body)
{
    int64_t max_age_ms = query->parameters.max_age_ms;
    for (size_t i = 0; i < query->part_count && max_age_ms >= 0; i++) {
        const struct part *part = &query->parts[i];
        if (!part->missing && part->store.age_ms > max_age_ms) {
            AUTO_FREE char *text =
                memory_format("partition %" PRId32 " is %" PRId64 " ms old, more than max_age",
                              part->partition, part->store.age_ms);
            return refuse(body, TOO_OLD, text);
        }
    }
    if (query->page.too_large) {
        unsigned status =
            refuse(body, TOO_LARGE, "the rows of one key exceed 8 MiB; topology state shows them");
        put_next(body, query);
        return status;
    }
    buffer_append_text(body, "{\"rows\":[");
    for (size_t i = 0; i < query->page.row_count; i++) {
        buffer_append(body, ",", i == 0 ? 0 : 1);
        put_row(body, &query->page.rows[i]);
    }
    buffer_append_text(body, "]");
    put_next(body, query);
    put_parts(body, query, false);
    return OK;
}

static unsigned run_query(struct query *query, const char *text, size_t unsent_size,
                          struct buffer *body)
{
    struct queries *queries = query->queries;
    const struct query_parameters *parameters = &query->parameters;
    struct error error;
    if (query_parameters_parse(bytes_of(text), &query->parameters, &error) != STATUS_OK) {
        return refuse(body, BAD_REQUEST, error.text);
    }
    int32_t count = open_stores_partitions(queries->stores, query->readable->node->sub_topology);
    if (count == 0 || metrics_process(queries->watch->metrics).phase != PROCESS_RUNNING) {
        return refuse(body, RESTORING, "this instance is starting, waiting or stopping");
    }
    if (parameters->partition >= count) {
        AUTO_FREE char *why = memory_format("expected a partition from 0 to %" PRId32, count - 1);
        return refuse(body, BAD_REQUEST, why);
    }
    if (unsent_size >= UNSENT_MOST) {
        return refuse(body, BUSY, "64 MiB of answers wait for clients that do not take them");
    }
    query->page = (struct state_page){.from = parameters->from,
                                      .to = parameters->to,
                                      .key_limit = (size_t)parameters->limit,
                                      .key_size_limit = KEY_SIZE_MOST};
    choose_parts(query, count);
    enum status status = read_parts(query, &error);
    return status == STATUS_OK          ? answer_page(query, body)
           : status == STATUS_NOT_FOUND ? refuse_missing(query, body)
                                        : refuse(body, FAILED, error.text);
}

/* ---- Routes ---- */

/* The time depends on the length of what was sent, and not on how much of it is right. */
static bool is_authorized(const char *token, const char *header)
{
    static const char scheme[] = "Bearer ";
    if (token == NULL) {
        return true;
    }
    if (header == NULL || strncasecmp(header, scheme, strlen(scheme)) != 0) {
        return false;
    }
    const char *sent = header + strlen(scheme);
    sent += strspn(sent, " ");
    size_t size = strlen(sent);
    while (size > 0 && (sent[size - 1] == ' ' || sent[size - 1] == '\t')) {
        size--;
    }
    size_t token_size = strlen(token);
    volatile size_t differs = size ^ token_size;
    for (size_t i = 0; i < size; i++) {
        differs = differs | (uint8_t)(sent[i] ^ token[i % token_size]);
    }
    return differs == 0;
}

static unsigned list_nodes(const struct config_feeds *names, const char *parameters,
                           struct buffer *body)
{
    if (*parameters != 0) {
        return refuse(body, BAD_REQUEST, "expected parameters only after " ROUTE "/NODE");
    }
    buffer_append_text(body, "{\"nodes\":[");
    for (size_t i = 0; i < names->count; i++) {
        buffer_append(body, ",", i == 0 ? 0 : 1);
        text_print_json(body, bytes_of(names->names[i]));
    }
    buffer_append_text(body, "]");
    return OK;
}

static unsigned route(struct queries *queries, const struct query_request *request,
                      struct buffer *body)
{
    const struct config_feeds *names = &queries->config->queries.nodes;
    if (!is_authorized(queries->config->queries.token, request->authorization)) {
        return refuse(body, UNAUTHORIZED,
                      "expected the header \"Authorization: Bearer TOKEN\" with queries.token");
    }
    const char *path = request->target + strlen(ROUTE);
    size_t size = strcspn(path, "?");
    const char *parameters = path + size + (path[size] == '?');
    if (size == 0) {
        return list_nodes(names, parameters, body);
    }
    for (size_t i = 0; i < names->count; i++) {
        if (bytes_equal((struct bytes){path + 1, size - 1}, bytes_of(names->names[i]))) {
            struct query query = {queries, &queries->nodes[i]};
            unsigned status = run_query(&query, parameters, request->unsent_size, body);
            free(query.parts);
            state_page_finish(&query.page);
            query_parameters_finish(&query.parameters);
            return status;
        }
    }
    return refuse(body, NO_NODE, "this node is not in queries.nodes; " ROUTE " lists them");
}

bool queries_has_token(const struct queries *queries, const char *authorization)
{
    const char *token = queries == NULL ? NULL : queries->config->queries.token;
    return token != NULL && is_authorized(token, authorization);
}

bool queries_has_route(const char *target)
{
    size_t size = strcspn(target + (*target != 0), "/?") + 1;
    return size == strlen(ROUTE) && strncmp(target, ROUTE, size) == 0;
}

unsigned queries_answer(struct queries *queries, const struct query_request *request,
                        struct buffer *body)
{
    ensure(queries_has_route(request->target) && body->size == 0);
    unsigned status = route(queries, request, body);
    buffer_append_text(body, "}\n");
    return status;
}
