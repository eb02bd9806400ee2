/* SPDX-License-Identifier: Apache-2.0 */
#include "registry/lookup.h"

#include "base/arena.h"
#include "base/log.h"
#include "base/text.h"
#include "base/try.h"
#include "base/wording.h"
#include "leat/json.h"
#include "record/net/percent.h"
#include "record/utf8.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FIRST_PAUSE_MS = 100,
    LONGEST_PAUSE_MS = 5000,
    CONFIRM_MS = 1000, /* A new schema may not have reached each server of the registry yet. */
    SLOW_MS = 2000,    /* A request without an answer is logged before its timeout. */
    REMIND_MS = 60000,
    CODE_NO_SUBJECT = 40401,
    CODE_NO_SCHEMA = 40403
};

/* The schema that was asked for, or one that it refers to. */
struct document {
    const char *name, *path;
    const char *query;  /* It follows the path, and changes if the registry finds nothing. */
    leat_bytes context; /* Its references lie there, as in ":.test:". The default one is empty. */
    leat_bytes text;
    struct buffer needs; /* The indexes of its references, one byte each. */
    bool ordered;
};

struct lookup {
    struct transport *transport;
    struct clock *clock;
    const char *url;
    enum lookup_kind kind;
    enum schema_language language;
    bool takes_any;
    struct arena arena;
    const char *subject;
    const char *wanted; /* For messages, such as "schema 7". */
    const char *body;
    const char *subject_query;
    struct document documents[1 + SCHEMA_REFERENCE_LIMIT];
    size_t count, fetched, size;
    struct lookup_result result;
    struct transport_request *request;
    int64_t asked_ms, next_ms, pause_ms, remind_ms;
    bool missed;
    char problem[240]; /* Why the last request got no answer; empty if it got one. */
};

/* ---- Requests ---- */

static const char *keep(struct lookup *lookup, struct buffer *text)
{
    const char *content = buffer_text(text);
    const char *copy = arena_copy(&lookup->arena, content, text->size + 1);
    buffer_finish(text);
    return copy;
}

static void append_escaped(struct buffer *path, leat_bytes text)
{
    /* A path of "." or ".." would leave its folder, so a short text has its dots encoded. */
    const char *kept = text.size <= 2 ? "-_" : "-_.";
    char *end = leat_percent_encode((char *)buffer_extend(path, 3 * text.size), text, kept);
    path->size = (size_t)(end - (char *)path->data);
}

static const char *subject_path(struct lookup *lookup, leat_bytes subject, const char *rest,
                                leat_bytes version)
{
    struct buffer path = {0};
    buffer_append_text(&path, "/subjects/");
    append_escaped(&path, subject);
    buffer_append_text(&path, rest);
    append_escaped(&path, version);
    return keep(lookup, &path);
}

static const char *question_path(struct lookup *lookup, const struct question *question)
{
    leat_bytes subject = {question->subject, strlen(question->subject)};
    if (question->kind == LOOKUP_VERSION || question->kind == LOOKUP_RULES) {
        return subject_path(lookup, subject, "/versions/",
                            (leat_bytes){question->version, strlen(question->version)});
    }
    if (question->kind != LOOKUP_ID) {
        return subject_path(lookup, subject, question->kind == LOOKUP_TEXT ? "" : "/versions",
                            (leat_bytes){0});
    }
    struct buffer path = {0};
    bool guid = question->id.size != 4;
    buffer_format(&path, "/schemas/%s/%s", guid ? "guids" : "ids",
                  schema_id_text(&question->id).text);
    return keep(lookup, &path);
}

/* The subject tells the registry in which context to look for an id. A GUID is unique in all. */
static const char *question_query(struct lookup *lookup, const struct question *question)
{
    if (question->kind != LOOKUP_ID || question->id.size != 4) {
        return "";
    }
    struct buffer query = {0};
    buffer_append_text(&query, "?subject=");
    append_escaped(&query, (leat_bytes){question->subject, strlen(question->subject)});
    return keep(lookup, &query);
}

/* Gives the ":.test:" of ":.test:orders", and nothing for a subject that names no context. */
static leat_bytes context_of(leat_bytes subject)
{
    const char *text = subject.data;
    const char *end = subject.size > 2 && memcmp(text, ":.", 2) == 0
                          ? memchr(text + 2, ':', subject.size - 2)
                          : NULL;
    return (leat_bytes){text, end == NULL ? 0 : (size_t)(end + 1 - text)};
}

static const char *const type_names[] = {
    [SCHEMA_AVRO] = "AVRO", [SCHEMA_PROTOBUF] = "PROTOBUF", [SCHEMA_JSON] = "JSON"};

struct lookup *lookup_start(struct transport *transport, struct clock *clock, const char *url,
                            const struct question *question)
{
    struct lookup *lookup = memory_allocate(sizeof *lookup);
    lookup->transport = transport;
    lookup->clock = clock;
    lookup->url = url;
    lookup->kind = question->kind;
    lookup->language = question->language;
    lookup->takes_any = question->takes_any;
    arena_init(&lookup->arena, 0);
    lookup->subject = arena_copy(&lookup->arena, question->subject, strlen(question->subject) + 1);
    lookup->subject_query = question_query(lookup, question);
    lookup->documents[lookup->count++] = (struct document){
        .path = question_path(lookup, question),
        .query = lookup->subject_query,
        .context = context_of((leat_bytes){lookup->subject, strlen(lookup->subject)})};
    struct buffer text = {0};
    if (question->kind == LOOKUP_ID) {
        buffer_format(&text, "schema %s", schema_id_text(&question->id).text);
    } else if (question->kind == LOOKUP_VERSION || question->kind == LOOKUP_RULES) {
        buffer_format(&text, "version %s of subject %s", question->version, question->subject);
    } else {
        buffer_append_text(&text, "{\"schema\":");
        text_print_json(&text, question->text);
        if (question->language != SCHEMA_AVRO) {
            buffer_format(&text, ",\"schemaType\":\"%s\"", type_names[question->language]);
        }
        buffer_append_text(&text, "}");
        lookup->body = keep(lookup, &text);
        buffer_format(&text, "the schema of subject %s", question->subject);
    }
    lookup->wanted = keep(lookup, &text);
    return lookup;
}

void lookup_destroy(struct lookup *lookup)
{
    if (lookup == NULL) {
        return;
    }
    if (lookup->request != NULL) {
        lookup->transport->release(lookup->transport, lookup->request);
    }
    for (size_t i = 0; i < lookup->count; i++) {
        buffer_finish(&lookup->documents[i].needs);
    }
    arena_finish(&lookup->arena);
    free(lookup);
}

/* ---- Answers ---- */

static enum status fail(const struct lookup *lookup, struct error *error)
{
    struct error cause = *error;
    return error_set(error, STATUS_FATAL, ERROR_OTHER, "registry %.100s: %s: %s", lookup->url,
                     lookup->wanted, cause.text);
}

static void log_wait(struct lookup *lookup, int64_t now_ms, const char *problem)
{
    if (now_ms >= lookup->remind_ms) {
        lookup->remind_ms = now_ms + REMIND_MS;
        log_warn("registry", "waiting for %s from the registry %s: %s subject=%s", lookup->wanted,
                 lookup->url, problem, lookup->subject);
    }
}

static enum status try_later(struct lookup *lookup, int64_t asked_ms, const char *problem)
{
    int64_t now_ms = clock_monotonic_ms(lookup->clock);
    lookup->pause_ms = lookup->pause_ms == 0 ? FIRST_PAUSE_MS : 2 * lookup->pause_ms;
    if (lookup->pause_ms > LONGEST_PAUSE_MS) {
        lookup->pause_ms = LONGEST_PAUSE_MS;
    }
    lookup->next_ms = now_ms + (asked_ms > 0 ? asked_ms : lookup->pause_ms);
    (void)snprintf(lookup->problem, sizeof lookup->problem, "%s", problem);
    log_wait(lookup, now_ms, problem);
    return STATUS_RETRY;
}

static leat_bytes keep_string(struct lookup *lookup, const leat_json_field *string)
{
    char *text = arena_take(&lookup->arena, string->text.size + 1);
    size_t size = leat_json_unescape(string->text, text);
    text[size] = 0;
    return (leat_bytes){text, size};
}

struct quotation {
    char text[161];
};

/* The beginning of an answer, for a message. A server may repeat the credentials, so they are
   hidden before the cut could split them. */
static struct quotation quote(leat_bytes answer)
{
    struct buffer copy = {0};
    buffer_append(&copy, answer.data, answer.size);
    (void)buffer_text(&copy);
    char *text = (char *)copy.data;
    log_clean(text);
    struct quotation result;
    size_t size = leat_utf8_prefix(text, strnlen(text, sizeof result.text - 1));
    *(char *)mempcpy(result.text, text, size) = 0;
    buffer_finish(&copy);
    for (char *at = result.text; (at = strstr(at, "Basic ")) != NULL;) {
        at += strlen("Basic ");
        memset(at, '*', strcspn(at, " \"'<,"));
    }
    return result;
}

/* A subject that names no context lies in that of the document that refers to it. */
static leat_bytes qualify(struct lookup *lookup, leat_bytes subject)
{
    leat_bytes context = lookup->documents[lookup->fetched].context;
    if (context.size == 0 || context_of(subject).size > 0) {
        return subject;
    }
    struct buffer text = {0};
    buffer_append(&text, context.data, context.size);
    buffer_append(&text, subject.data, subject.size);
    return (leat_bytes){keep(lookup, &text), context.size + subject.size};
}

/* Returns STATUS_RETRY if the reference is malformed. */
static enum status add_reference(struct lookup *lookup, const leat_json_field *reference,
                                 struct error *error)
{
    leat_json_field members[] = {{"name"}, {"subject"}, {"version"}};
    size_t at = 0;
    if (reference->kind != LEAT_JSON_OBJECT ||
        leat_json_scan(reference->text, members, 3, &at) != NULL ||
        members[0].kind != LEAT_JSON_STRING || members[1].kind != LEAT_JSON_STRING ||
        (members[2].kind != LEAT_JSON_NUMBER && members[2].kind != LEAT_JSON_STRING)) {
        return STATUS_RETRY;
    }
    const char *name = keep_string(lookup, &members[0]).data;
    leat_bytes subject = qualify(lookup, keep_string(lookup, &members[1]));
    const char *path = subject_path(lookup, subject, "/versions/", members[2].text);
    uint8_t index = 1;
    while (index < lookup->count && (strcmp(lookup->documents[index].path, path) != 0 ||
                                     strcmp(lookup->documents[index].name, name) != 0)) {
        index++;
    }
    if (index > SCHEMA_REFERENCE_LIMIT) {
        return error_set(error, STATUS_FATAL, ERROR_LIMIT,
                         "it has more than the limit of 200 references");
    }
    if (index == lookup->count) {
        lookup->documents[lookup->count++] = (struct document){name, path, "", context_of(subject)};
    }
    buffer_append(&lookup->documents[lookup->fetched].needs, &index, 1);
    return STATUS_OK;
}

static enum schema_language language_of(const leat_json_field *type)
{
    struct bytes name = {type->text.data, type->text.size};
    if (type->kind != LEAT_JSON_STRING || bytes_equal(name, bytes_of(type_names[SCHEMA_AVRO]))) {
        return SCHEMA_AVRO;
    }
    return bytes_equal(name, bytes_of(type_names[SCHEMA_PROTOBUF])) ? SCHEMA_PROTOBUF : SCHEMA_JSON;
}

static bool read_id(const leat_json_field *member, int32_t *id)
{
    int64_t number = -1;
    bool good = member->kind == LEAT_JSON_NUMBER &&
                leat_json_integer(member->text, 0, &number, NULL) && number >= 0 &&
                number <= INT32_MAX;
    *id = good ? (int32_t)number : 0;
    return good;
}

static bool is_compiled(const struct lookup *lookup)
{
    return lookup->takes_any || (lookup->result.language == lookup->language &&
                                 lookup->language != SCHEMA_JSON && lookup->kind != LOOKUP_RULES);
}

/* Returns STATUS_RETRY if the answer is nonsense. */
static enum status take_document(struct lookup *lookup, struct bytes body, struct error *error)
{
    enum { ID, SCHEMA, TYPE, REFERENCES, SUBJECT, RULES, MEMBERS };
    leat_json_field members[MEMBERS] = {{"id"},         {"schema"},  {"schemaType"},
                                        {"references"}, {"subject"}, {"ruleSet"}};
    size_t at = 0;
    bool first = lookup->fetched == 0;
    if (leat_json_scan((leat_bytes){body.data, body.size}, members, MEMBERS, &at) != NULL ||
        (first && lookup->kind != LOOKUP_ID && !read_id(&members[ID], &lookup->result.id)) ||
        (lookup->body == NULL && members[SCHEMA].kind != LEAT_JSON_STRING)) {
        return STATUS_RETRY;
    }
    if (first) {
        lookup->result.language = language_of(&members[TYPE]);
        lookup->result.rules = rules_read(&members[RULES]);
    }
    /* The registry may have found the schema in another context than was asked for. */
    if (members[SUBJECT].kind == LEAT_JSON_STRING && context_of(members[SUBJECT].text).size > 0) {
        lookup->documents[lookup->fetched].context =
            context_of(keep_string(lookup, &members[SUBJECT]));
    }
    if (lookup->body != NULL || !is_compiled(lookup)) {
        return STATUS_OK;
    }
    leat_json_field none;
    leat_json_field item;
    for (at = 0; members[REFERENCES].kind == LEAT_JSON_ARRAY &&
                 leat_json_next(members[REFERENCES].text, &at, &none, &item);) {
        TRY(add_reference(lookup, &item, error));
    }
    leat_bytes text = keep_string(lookup, &members[SCHEMA]);
    lookup->documents[lookup->fetched].text = text;
    lookup->size += text.size;
    return lookup->size <= SCHEMA_SIZE_LIMIT
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_LIMIT,
                           "with its references it is larger than the limit of 4 MiB");
}

static const char *advice_for(const struct lookup *lookup, int status, int32_t code)
{
    if (code == CODE_NO_SUBJECT && lookup->kind == LOOKUP_VERSION && lookup->fetched == 0) {
        return wording_either(
            "; a sink with a \"schema\" and \"register\": true adds the subject",
            "; a sink with format.schema and format.register = true adds the subject");
    }
    if (status == 401 || status == 403) {
        return "; check registry.user, registry.password or registry.token";
    }
    return (status == 404 && code / 100 != 404) || status / 100 == 3 ? "; check registry.url" : "";
}

/* The registry must say twice that it lacks an id. The second request leaves the subject out,
   because some registries search only the subject that is named. Returns STATUS_FATAL for a refusal
   that says nothing of the id. */
static enum status take_missing_id(struct lookup *lookup, int status, int32_t code)
{
    struct document *document = &lookup->documents[0];
    bool named = *document->query != 0;
    if (status == 404 && code == CODE_NO_SUBJECT && named && !lookup->missed) {
        document->query = "";
        return STATUS_RETRY;
    }
    if (status == 404 && code == CODE_NO_SCHEMA) {
        bool again = lookup->missed;
        lookup->missed = true;
        lookup->next_ms = clock_monotonic_ms(lookup->clock) + CONFIRM_MS;
        document->query = "";
        return again ? STATUS_NOT_FOUND : STATUS_RETRY;
    }
    /* Permissions may be granted by subject. */
    if (lookup->missed && !named && *lookup->subject_query != 0) {
        document->query = lookup->subject_query;
        return STATUS_RETRY;
    }
    return STATUS_FATAL;
}

static enum status take_refusal(struct lookup *lookup, const struct transport_response *response,
                                struct error *error)
{
    leat_json_field members[] = {{"error_code"}, {"message"}};
    size_t at = 0;
    int32_t code = 0;
    leat_bytes message = {response->body.data, response->body.size};
    if (leat_json_scan(message, members, 2, &at) == NULL) {
        (void)read_id(&members[0], &code);
        message = members[1].kind == LEAT_JSON_STRING ? keep_string(lookup, &members[1]) : message;
    }
    struct document *document = &lookup->documents[lookup->fetched];
    bool absent = response->status == 404;
    bool may_lack_subject =
        lookup->kind == LOOKUP_TEXT ||
        (lookup->takes_any && lookup->kind == LOOKUP_VERSION && lookup->fetched == 0);
    if (lookup->kind == LOOKUP_RULES || (absent && may_lack_subject && code / 100 == 404)) {
        return STATUS_NOT_FOUND;
    }
    /* Old records still need a reference that was soft-deleted. */
    if (absent && lookup->fetched > 0 && *document->query == 0) {
        document->query = "?deleted=true";
        return STATUS_RETRY;
    }
    if (lookup->kind == LOOKUP_ID && lookup->fetched == 0) {
        enum status status = take_missing_id(lookup, response->status, code);
        if (status != STATUS_FATAL) {
            return status;
        }
    }
    return error_set(error, STATUS_FATAL, ERROR_OTHER, "it answers %s %.100s%.100s with %d (%s)%s",
                     lookup->body == NULL ? "GET" : "POST", document->path, document->query,
                     response->status, quote(message).text,
                     advice_for(lookup, response->status, code));
}

/* Returns STATUS_OK when one more document is there. */
static enum status take_response(struct lookup *lookup, enum transport_outcome outcome,
                                 const struct transport_response *response, struct error *error)
{
    if (outcome == TRANSPORT_REFUSED) {
        return error_set(error, STATUS_FATAL, ERROR_DENIED, "%s", response->problem);
    }
    if (outcome == TRANSPORT_SILENT) {
        return try_later(lookup, 0, response->problem);
    }
    char problem[sizeof lookup->problem];
    if (response->status == 408 || response->status == 429 || response->status >= 500) {
        (void)snprintf(problem, sizeof problem, "it answers with %d", response->status);
        return try_later(lookup, response->retry_after_ms, problem);
    }
    if (response->status / 100 != 2) {
        return take_refusal(lookup, response, error);
    }
    enum status status = take_document(lookup, response->body, error);
    if (status != STATUS_RETRY) {
        return status;
    }
    (void)snprintf(problem, sizeof problem, "its answer is not a schema, and begins with \"%s\"",
                   quote((leat_bytes){response->body.data, response->body.size}).text);
    return try_later(lookup, 0, problem);
}

/* ---- The result ---- */

/* Appends the references of a document, each behind those that it needs. */
static void order(struct lookup *lookup, struct document *document,
                  struct schema_reference *references, size_t *count)
{
    for (size_t i = 0; i < document->needs.size; i++) {
        struct document *needed = &lookup->documents[document->needs.data[i]];
        if (!needed->ordered) {
            needed->ordered = true;
            order(lookup, needed, references, count);
            references[(*count)++] = (struct schema_reference){needed->name, needed->text};
        }
    }
}

static enum status finish(struct lookup *lookup, struct lookup_result *result, struct error *error)
{
    *result = lookup->result;
    if (lookup->remind_ms != 0) {
        log_info("registry", "the registry %s has answered for %s", lookup->url, lookup->wanted);
    }
    if (lookup->body != NULL || lookup->kind == LOOKUP_RULES) {
        return STATUS_OK;
    }
    if (!is_compiled(lookup)) {
        result->schema = schema_create(result->language);
        return STATUS_OK;
    }
    struct schema_reference references[SCHEMA_REFERENCE_LIMIT];
    struct schema_source source = {result->language, lookup->documents[0].text, references};
    order(lookup, &lookup->documents[0], references, &source.reference_count);
    if (schema_compile(&source, &result->schema, error) != STATUS_OK) {
        (void)error_prefix(error, "it does not compile");
        return fail(lookup, error);
    }
    return STATUS_OK;
}

/* Returns STATUS_RETRY while the next document is not there. */
static enum status fetch(struct lookup *lookup, struct error *error)
{
    struct transport *transport = lookup->transport;
    int64_t now_ms = clock_monotonic_ms(lookup->clock);
    if (lookup->request == NULL) {
        if (now_ms < lookup->next_ms) {
            return STATUS_RETRY;
        }
        lookup->asked_ms = now_ms;
        const struct document *document = &lookup->documents[lookup->fetched];
        char *path = memory_format("%s%s", document->path, document->query);
        lookup->request = transport->start(transport, path, lookup->body);
        free(path);
    }
    struct transport_response response = {0};
    enum transport_outcome outcome = transport->poll(transport, lookup->request, &response);
    if (outcome == TRANSPORT_PENDING) {
        if (now_ms - lookup->asked_ms >= SLOW_MS) {
            log_wait(lookup, now_ms, "it has not answered yet");
        }
        return STATUS_RETRY;
    }
    *lookup->problem = 0;
    enum status status = take_response(lookup, outcome, &response, error);
    transport->release(transport, lookup->request);
    lookup->request = NULL;
    return status;
}

enum status lookup_poll(struct lookup *lookup, struct lookup_result *result, struct error *error)
{
    for (; lookup->fetched < lookup->count; lookup->fetched++, lookup->pause_ms = 0) {
        enum status status = fetch(lookup, error);
        if (status == STATUS_RETRY) {
            return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                             "%s from the registry %.100s%s%s", lookup->wanted, lookup->url,
                             *lookup->problem == 0 ? "" : ": ", lookup->problem);
        }
        if (status != STATUS_OK) {
            return status == STATUS_FATAL ? fail(lookup, error) : status;
        }
    }
    return finish(lookup, result, error);
}
