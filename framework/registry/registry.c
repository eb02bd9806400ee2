/* SPDX-License-Identifier: Apache-2.0 */
#include "registry/registry.h"

#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "record/topic_name.h"
#include "registry/lookup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 256, UNKNOWN_MS = 60000, SUBJECT_SIZE = 300 };

/* An id is only unique within the context of a subject, so the subject is part of the key. */
struct entry {
    struct schema_id id;
    bool key;
    struct schema *schema;
    struct lookup *lookup;    /* It is NULL unless an answer is awaited. */
    int64_t unknown_until_ms; /* The registry has said that it has no such schema. */
    struct entry *next;
    char topic[];
};

struct registry {
    const struct config_registry *settings;
    struct clock *clock;
    struct transport *transport;
    bool owns_transport;
    struct entry *buckets[BUCKETS];
};

struct registry *registry_create(const struct config_registry *settings, struct clock *clock,
                                 struct transport *transport)
{
    struct registry *registry = memory_allocate(sizeof *registry);
    *registry = (struct registry){settings, clock, transport};
    return registry;
}

void registry_destroy(struct registry *registry)
{
    if (registry == NULL) {
        return;
    }
    for (size_t i = 0; i < BUCKETS; i++) {
        while (registry->buckets[i] != NULL) {
            struct entry *entry = registry->buckets[i];
            registry->buckets[i] = entry->next;
            lookup_destroy(entry->lookup);
            schema_destroy(entry->schema);
            free(entry);
        }
    }
    if (registry->owns_transport) {
        transport_close_curl(registry->transport);
    }
    free(registry);
}

static enum status ask(struct registry *registry, const struct question *question,
                       struct lookup **lookup, struct error *error)
{
    if (registry->transport == NULL) {
        TRY(transport_check_curl(registry->settings, error));
        registry->transport = transport_open_curl(registry->settings);
        registry->owns_transport = true;
    }
    *lookup = lookup_start(registry->transport, registry->clock, registry->settings->url, question);
    return STATUS_OK;
}

static void name_subject(char subject[SUBJECT_SIZE], const char *topic, bool key)
{
    (void)snprintf(subject, SUBJECT_SIZE, "%s-%s", leat_topic_bare(topic), key ? "key" : "value");
}

/* ---- Schemas by id ---- */

/* On its way it forgets the unknown ids whose time is over, so garbage cannot fill the cache. */
static struct entry *find_entry(struct registry *registry, const char *topic, bool key,
                                const struct schema_id *id)
{
    struct entry **link = &registry->buckets[id->bytes[3]];
    while (*link != NULL) {
        struct entry *entry = *link;
        if (entry->schema == NULL && entry->lookup == NULL &&
            clock_monotonic_ms(registry->clock) >= entry->unknown_until_ms) {
            *link = entry->next;
            free(entry);
        } else if (memcmp(&entry->id, id, sizeof *id) == 0 && entry->key == key &&
                   strcmp(entry->topic, topic) == 0) {
            return entry;
        } else {
            link = &entry->next;
        }
    }
    size_t size = strlen(topic) + 1;
    struct entry *entry = *link = memory_allocate(sizeof *entry + size);
    entry->id = *id;
    entry->key = key;
    memcpy(entry->topic, topic, size);
    return entry;
}

static enum status find_schema(struct registry *registry, const struct format *format,
                               const char *topic, const leat_record *record, bool key,
                               const struct schema **schema, struct error *error)
{
    struct schema_id id;
    *schema = NULL;
    if (!format_needs_schema(format, record, key, &id)) {
        return STATUS_OK;
    }
    struct entry *entry = find_entry(registry, topic, key, &id);
    if (entry->schema != NULL || entry->unknown_until_ms != 0) {
        *schema = entry->schema;
        return STATUS_OK;
    }
    if (entry->lookup == NULL) {
        char subject[SUBJECT_SIZE];
        name_subject(subject, topic, key);
        enum schema_language language = format_language(format_type(format));
        const struct question question = {LOOKUP_ID, language, subject, id};
        TRY(ask(registry, &question, &entry->lookup, error));
    }
    struct lookup_result result = {0};
    enum status status = lookup_poll(entry->lookup, &result, error);
    if (status == STATUS_RETRY) {
        return status;
    }
    lookup_destroy(entry->lookup);
    entry->lookup = NULL;
    *schema = entry->schema = result.schema;
    if (*result.rules.encrypting != 0) {
        log_warn("registry", "schema %s of topic %s has the rule %s, but Leat does not decrypt",
                 schema_id_text(&id).text, topic, result.rules.encrypting);
    }
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    entry->unknown_until_ms = clock_monotonic_ms(registry->clock) + UNKNOWN_MS;
    return STATUS_OK;
}

enum status registry_schemas(struct registry *registry, struct formats formats, const char *topic,
                             const leat_record *record, struct writer_schemas *schemas,
                             struct error *error)
{
    TRY(find_schema(registry, formats.key, topic, record, true, &schemas->key, error));
    return find_schema(registry, formats.value, topic, record, false, &schemas->value, error);
}

/* ---- Waiting ---- */

/* Sleeps a little and returns STATUS_RETRY, or ends the wait that `error` describes. */
static enum status wait_on(const struct registry *registry, struct registry_patience patience,
                           int64_t since_ms, struct error *error)
{
    struct error awaited = *error;
    if (patience.stop_asked != NULL && patience.stop_asked()) {
        return error_set(error, STATUS_FATAL, ERROR_STOPPED, "stopped while waiting for %s",
                         awaited.text);
    }
    int64_t waited_ms = clock_monotonic_ms(registry->clock) - since_ms;
    if (waited_ms >= patience.timeout_ms) {
        return error_set(error, STATUS_FATAL, ERROR_TIMED_OUT,
                         "waited %.1fs (broker.connect_timeout) in vain for %s",
                         (double)patience.timeout_ms / 1000, awaited.text);
    }
    clock_sleep_ms(registry->clock, REGISTRY_POLL_MS);
    return STATUS_RETRY;
}

enum status registry_await_schemas(struct registry *registry, struct registry_patience patience,
                                   struct formats formats, const char *topic,
                                   const leat_record *record, struct writer_schemas *schemas,
                                   struct error *error)
{
    enum status status = registry_schemas(registry, formats, topic, record, schemas, error);
    int64_t since_ms = status == STATUS_RETRY ? clock_monotonic_ms(registry->clock) : 0;
    while (status == STATUS_RETRY) {
        if (wait_on(registry, patience, since_ms, error) != STATUS_RETRY) {
            return STATUS_FATAL;
        }
        status = registry_schemas(registry, formats, topic, record, schemas, error);
    }
    return status;
}

static enum status await(struct registry *registry, struct registry_patience patience,
                         const struct question *question, struct lookup_result *result,
                         struct error *error)
{
    struct lookup *lookup = NULL;
    TRY(ask(registry, question, &lookup, error));
    int64_t since_ms = clock_monotonic_ms(registry->clock);
    enum status status = STATUS_RETRY;
    while (status == STATUS_RETRY) {
        status = lookup_poll(lookup, result, error);
        if (status == STATUS_RETRY) {
            status = wait_on(registry, patience, since_ms, error);
        }
    }
    lookup_destroy(lookup);
    return status;
}

enum status registry_await_any(struct registry *registry, struct registry_patience patience,
                               const char *topic, bool key, const struct schema_id *id,
                               struct schema **schema, struct error *error)
{
    char subject[SUBJECT_SIZE];
    name_subject(subject, topic, key);
    const struct question question = {.kind = id == NULL ? LOOKUP_VERSION : LOOKUP_ID,
                                      .subject = subject,
                                      .id = id == NULL ? (struct schema_id){0} : *id,
                                      .version = "latest",
                                      .takes_any = true};
    struct lookup_result result = {0};
    TRY(await(registry, patience, &question, &result, error));
    *schema = result.schema;
    return STATUS_OK;
}

/* ---- Schemas to write with ---- */

static enum status refuse_encryption(const char *subject, const struct rules *rules,
                                     struct error *error)
{
    if (*rules->encrypting == 0) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "subject %s has the rule %s, but Leat cannot encrypt and would write in the "
                     "clear; write to a \"subject\" without such a rule, or through a client that "
                     "applies it",
                     subject, rules->encrypting);
}

/* A rule is added to a subject as a new version, often with the same text, and a version that is
   registered inherits it. So the latest version counts too. A file that names an older version has
   chosen that version's rules, and only gets a warning. */
static enum status check_latest_rules(struct registry *registry, struct registry_patience patience,
                                      const struct question *asked, struct error *error)
{
    const struct question question = {LOOKUP_RULES, asked->language, asked->subject,
                                      .version = "latest"};
    struct lookup_result latest = {0};
    if (await(registry, patience, &question, &latest, error) == STATUS_FATAL) {
        return STATUS_FATAL;
    }
    if (asked->kind != LOOKUP_VERSION) {
        return refuse_encryption(asked->subject, &latest.rules, error);
    }
    if (*latest.rules.encrypting != 0) {
        log_warn("registry",
                 "the latest version of subject %s has the rule %s, but version %s is written in "
                 "the clear",
                 asked->subject, latest.rules.encrypting, asked->version);
    }
    return STATUS_OK;
}

static enum status check_version(const struct question *question,
                                 const struct lookup_result *result, struct error *error)
{
    if (result->schema != NULL && result->language != question->language) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "version %s of subject %s is of the type %s, and not %s",
                         question->version, question->subject,
                         schema_language_name(result->language),
                         schema_language_name(question->language));
    }
    if (*result->rules.other != 0) {
        log_warn("registry", "subject %s has the rule %s, which Leat does not apply",
                 question->subject, result->rules.other);
    }
    return refuse_encryption(question->subject, &result->rules, error);
}

static enum status find_version(struct registry *registry, struct registry_patience patience,
                                const struct question *question, struct lookup_result *result,
                                struct error *error)
{
    enum status status = await(registry, patience, question, result, error);
    bool settled = status != STATUS_OK || *result->rules.encrypting != 0 ||
                   strcmp(question->version, "latest") == 0;
    return settled ? status : check_latest_rules(registry, patience, question, error);
}

static enum status find_text(struct registry *registry, struct registry_patience patience,
                             const struct config_format *format, struct question *question,
                             bool may_register, struct lookup_result *result, struct error *error)
{
    question->kind = LOOKUP_TEXT;
    question->text = bytes_of(format->schema_text);
    enum status status = await(registry, patience, question, result, error);
    if (status == STATUS_FATAL ||
        check_latest_rules(registry, patience, question, error) != STATUS_OK) {
        return STATUS_FATAL;
    }
    if (status != STATUS_NOT_FOUND || (format->may_register && !may_register)) {
        return status;
    }
    if (!format->may_register) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER,
                         "subject %s of the registry %.100s has no version with the text of %s; "
                         "set %s to add it, or name a %s in place of the file",
                         question->subject, registry->settings->url, format->schema,
                         wording_setting("format.register", "true").text,
                         wording_either("\"version\"", "format.version"));
    }
    question->kind = LOOKUP_REGISTER;
    status = await(registry, patience, question, result, error);
    if (status == STATUS_OK) {
        log_info("registry", "registered %s in subject %s as schema %d", format->schema,
                 question->subject, (int)result->id);
        /* The registry may have added its default rules, and need not say so in its answer. */
        return check_latest_rules(registry, patience, question, error);
    }
    return status;
}

enum status registry_bind(struct registry *registry, struct registry_patience patience,
                          const struct config_format *format, const char *topic, bool may_register,
                          struct error *error)
{
    if (!format_is_framed(&format->options)) {
        return STATUS_OK;
    }
    char subject[SUBJECT_SIZE];
    name_subject(subject, topic, format->is_key);
    struct question question = {LOOKUP_VERSION, format_language(format->options.type),
                                format->subject == NULL ? subject : format->subject,
                                .version = format->version == NULL ? "latest" : format->version};
    struct lookup_result result = {0};
    enum status status =
        format->schema == NULL
            ? find_version(registry, patience, &question, &result, error)
            : find_text(registry, patience, format, &question, may_register, &result, error);
    if (status == STATUS_OK) {
        status = check_version(&question, &result, error);
    }
    if (status != STATUS_OK) {
        schema_destroy(result.schema);
        return status;
    }
    if (format_bind(format->compiled, result.id, result.schema, error) != STATUS_OK) {
        error->status = STATUS_FATAL;
        return error_prefix(error, "subject %s", question.subject);
    }
    return STATUS_OK;
}

static enum status bind_sink(struct registry *registry, struct registry_patience patience,
                             const struct config_sink *sink, bool may_register, struct error *error)
{
    const struct config_format *formats[] = {&sink->formats.key, &sink->formats.value};
    for (size_t i = 0; i < 2; i++) {
        enum status status =
            registry_bind(registry, patience, formats[i], sink->topic, may_register, error);
        if (status == STATUS_NOT_FOUND) {
            log_info("registry", "sink \"%s\": the first run will register %s", sink->name,
                     formats[i]->schema);
        } else if (status != STATUS_OK) {
            return error_prefix(error, "sink \"%s\"", sink->name);
        }
    }
    return STATUS_OK;
}

static bool has_framed_source(const struct config *config)
{
    for (size_t i = 0; i < config->source_count; i++) {
        if (format_is_framed(&config->sources[i].formats.key.options) ||
            format_is_framed(&config->sources[i].formats.value.options)) {
            return true;
        }
    }
    return false;
}

enum status registry_bind_sinks(const struct config *config, struct registry_patience patience,
                                bool may_register, struct error *error)
{
    if (config->registry.url != NULL && has_framed_source(config)) {
        TRY(transport_check_curl(&config->registry, error)); /* A source asks only at a record. */
    }
    struct registry *registry = registry_create(&config->registry, clock_system(), NULL);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < config->sink_count && status == STATUS_OK; i++) {
        status = bind_sink(registry, patience, &config->sinks[i], may_register, error);
    }
    registry_destroy(registry);
    return status;
}
