/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/topic_format.h"

#include "base/log.h"
#include "base/wording.h"
#include "cli/stop.h"
#include "cli/topics/declared_input.h"
#include "engine/setup/settings.h"
#include "plugin/format_host.h"
#include "policy/errors.h"
#include "record/json/json.h"
#include "record/utf8.h"
#include "registry/registry.h"
#include "topology/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WARNING_LIMIT = 20 };

struct topic_format {
    const struct config *config;
    const char *topic;
    const struct config_formats *source, *sink; /* Each is NULL unless it gives a format. */
    struct registry *registry;
    struct registry_patience patience;
    struct codec *codec;
    struct codec *source_codec; /* of topic_format_read */
    bool key_bound, value_bound;
    bool takes_bytes; /* What a format in C cannot encode is taken as encoded already. */
    struct declared_input declared;
    uint64_t undecoded;
    char letter_topic[BROKER_TOPIC_SIZE + 1]; /* where the last dead letter came from */
};

static const struct config_formats *find_source(const struct config *config, const char *topic)
{
    for (size_t i = 0; i < config->source_count; i++) {
        const struct config_source *source = &config->sources[i];
        if (formats_used(config_compiled(&source->formats)) &&
            patterns_source_reads(config, source, topic)) {
            return &source->formats;
        }
    }
    return NULL;
}

struct topic_format *topic_format_create(const struct config *config, const char *topic)
{
    struct topic_format *format = memory_allocate(sizeof *format);
    *format = (struct topic_format){
        .config = config,
        .topic = topic,
        .registry = registry_create(&config->registry, clock_system(), NULL),
        .patience = {settings_connect_timeout(config, SETTINGS_READ), stop_asked},
        .codec = codec_create(),
        .source_codec = codec_create()};
    format->source = find_source(config, topic);
    for (size_t i = 0; i < config->source_count; i++) {
        if (patterns_source_reads(config, &config->sources[i], topic)) {
            declared_input_add(&format->declared, config, &config->sources[i]);
        }
    }
    for (size_t i = 0; i < config->sink_count && format->sink == NULL; i++) {
        const struct config_sink *sink = &config->sinks[i];
        if (formats_used(config_compiled(&sink->formats)) &&
            patterns_sink_writes(config, sink, topic)) {
            format->sink = &sink->formats;
        }
    }
    return format;
}

struct topic_format *topic_format_of_source(const struct config *config,
                                            const struct config_source *source, const char *topic)
{
    struct topic_format *format = topic_format_create(config, topic);
    format->source = formats_used(config_compiled(&source->formats)) ? &source->formats : NULL;
    format->takes_bytes = true;
    if (!patterns_source_reads(config, source, topic)) {
        declared_input_add(&format->declared, config, source);
    }
    return format;
}

void topic_format_destroy(struct topic_format *format)
{
    if (format == NULL) {
        return;
    }
    if (format->undecoded > WARNING_LIMIT) {
        log_warn("consume", "%s: %" PRIu64 " records in all were shown raw", format->topic,
                 format->undecoded);
    }
    declared_input_finish(&format->declared);
    registry_destroy(format->registry);
    codec_destroy(format->codec);
    codec_destroy(format->source_codec);
    free(format);
}

static leat_record record_of(struct bytes key, struct bytes value, const struct header *headers,
                             uint32_t header_count)
{
    return (leat_record){{key.data, key.size},
                         {value.data, value.size},
                         (const leat_header *)(const void *)headers,
                         header_count};
}

/* ---- Decoding ---- */

static enum status refuse_direction(const struct config_format *given, bool encodes,
                                    struct error *error)
{
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                     "the format \"%s\" of %s has no %s; add it to the plugin, or use --raw for "
                     "the bytes as they are",
                     given->plugin->plugin->codec.name, wording_node(given->plugin->node).text,
                     encodes ? "encode" : "decode");
}

/* Only a crash of its format makes a source try a record more than once. Decoding that dead letter
   would end this process too. */
static bool has_crashed_format(const struct config_formats *source,
                               const struct broker_record *record)
{
    const struct format_plugin *plugin =
        source->value.plugin != NULL ? source->value.plugin : source->key.plugin;
    const leat_record letter =
        record_of(record->key, record->value, record->headers, record->header_count);
    return plugin != NULL &&
           bytes_equal(dead_letter_header(&letter, "node"), bytes_of(plugin->node)) &&
           !bytes_equal(dead_letter_header(&letter, "attempts"), bytes_of("1"));
}

/* A dead letter is written as the topic that it came from. */
static const struct config_formats *
formats_to_read(struct topic_format *format, const struct broker_record *record, const char **topic)
{
    *topic = format->topic;
    if (format->source != NULL || format->sink != NULL) {
        return format->source != NULL ? format->source : format->sink;
    }
    for (uint32_t i = record->header_count; i-- > 0;) {
        if (strcmp(record->headers[i].name, "leat.error.topic") == 0) {
            struct bytes name = record->headers[i].value;
            (void)snprintf(format->letter_topic, sizeof format->letter_topic, "%.*s",
                           (int)name.size, name.data == NULL ? "" : (const char *)name.data);
            *topic = format->letter_topic;
            const struct config_formats *source = find_source(format->config, *topic);
            return source == NULL || has_crashed_format(source, record) ? NULL : source;
        }
    }
    return NULL;
}

enum status topic_format_decode(struct topic_format *format, int32_t partition,
                                struct broker_record *record, struct error *error)
{
    const char *topic = NULL;
    const struct config_formats *given = formats_to_read(format, record, &topic);
    if (given == NULL) {
        return STATUS_OK;
    }
    if (!format_can_decode(&given->key.options) || !format_can_decode(&given->value.options)) {
        return refuse_direction(
            format_can_decode(&given->key.options) ? &given->value : &given->key, false, error);
    }
    struct formats formats = config_compiled(given);
    leat_record decoded =
        record_of(record->key, record->value, record->headers, record->header_count);
    struct writer_schemas schemas;
    if (registry_await_schemas(format->registry, format->patience, formats, topic, &decoded,
                               &schemas, error) != STATUS_OK) {
        return error_prefix(error, "%s[%d] offset %" PRId64 " (--raw shows it undecoded)",
                            format->topic, (int)partition, record->offset);
    }
    struct error why;
    enum status status = codec_decode(format->codec, formats, schemas, &decoded, &why);
    if (status == STATUS_FATAL) {
        *error = why;
        return status;
    }
    if (status != STATUS_OK && ++format->undecoded <= WARNING_LIMIT) {
        log_warn("consume", "%s[%d] offset %" PRId64 " is shown raw: %s", format->topic,
                 (int)partition, record->offset, why.text);
    }
    record->key = (struct bytes){decoded.key.data, decoded.key.size};
    record->value = (struct bytes){decoded.value.data, decoded.value.size};
    record->headers = (const struct header *)(const void *)decoded.headers;
    record->header_count = decoded.header_count;
    return STATUS_OK;
}

enum status topic_format_read(struct topic_format *format, leat_record *record, struct error *error)
{
    if (format->source == NULL) {
        return STATUS_OK;
    }
    struct formats formats = config_compiled(format->source);
    struct writer_schemas schemas;
    record->topic = format->topic;
    TRY(registry_await_schemas(format->registry, format->patience, formats, format->topic, record,
                               &schemas, error));
    return codec_decode(format->source_codec, formats, schemas, record, error);
}

/* ---- Encoding ---- */

/* Gives the format to write `data` with. A subject is only asked for when a record needs it. */
static enum status prepare(struct topic_format *format, const struct config_format *given,
                           struct bytes data, struct format **compiled, struct error *error)
{
    *compiled = given->compiled;
    if (data.data == NULL) {
        return STATUS_OK;
    }
    if (!format_can_encode(&given->options)) {
        *compiled = NULL;
        return format->takes_bytes ? STATUS_OK : refuse_direction(given, true, error);
    }
    const leat_bytes text = {data.data, data.size};
    size_t at = 0;
    if (format->sink == NULL && format_has(given->options.type, TAKES_COLUMNS) &&
        (leat_json_root(text).kind != LEAT_JSON_OBJECT ||
         leat_json_scan(text, NULL, 0, &at) != NULL)) {
        *compiled = NULL; /* It is a row already. */
    }
    bool *bound = given->is_key ? &format->key_bound : &format->value_bound;
    if (*bound || !format_is_framed(&given->options)) {
        return STATUS_OK;
    }
    if (format->config->registry.url == NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "%s has no %s, which gives the schema id for topic %s; --raw writes "
                         "records as they are",
                         format->config->file,
                         wording_either("section \"registry\"", "SET registry.url = 'URL'"),
                         format->topic);
    }
    *bound = true;
    return registry_bind(format->registry, format->patience, given, format->topic, true, error);
}

enum status topic_format_take_cells(struct topic_format *format, struct cell_types *types,
                                    struct error *error)
{
    const struct config_formats *given = format->sink != NULL ? format->sink : format->source;
    struct format *compiled = NULL;
    if (given != NULL &&
        prepare(format, &given->value, bytes_of("{}"), &compiled, error) != STATUS_OK) {
        return error->status;
    }
    if (compiled != NULL) {
        format_take_cells(compiled, NULL);
    }
    *types = declared_input_types(&format->declared, compiled);
    return STATUS_OK;
}

bool topic_format_is_header(const struct topic_format *format, struct bytes line)
{
    return format->source != NULL && format_is_header_row(config_compiled(format->source).value,
                                                          (leat_bytes){line.data, line.size});
}

static bool is_text(struct bytes data)
{
    return data.size == 0 || leat_utf8_is_text(data.data, data.size);
}

static enum status encode(struct topic_format *format, struct record_input *record,
                          struct error *error)
{
    const struct config_formats *given = format->sink != NULL ? format->sink : format->source;
    if (given == NULL) {
        return STATUS_OK;
    }
    struct formats formats;
    leat_record encoded =
        record_of(record->key, record->value, record->headers, record->header_count);
    if (prepare(format, &given->key, record->key, &formats.key, error) != STATUS_OK ||
        prepare(format, &given->value, record->value, &formats.value, error) != STATUS_OK) {
        return error->status;
    }
    if (codec_encode(format->codec, formats, &encoded, error) != STATUS_OK) {
        const struct error cause = *error;
        bool text = is_text(record->key) && is_text(record->value);
        return error_set(error, cause.status, cause.code, "%s%s", cause.text,
                         text ? "" : "; produce --raw writes bytes that are encoded already");
    }
    record->key = (struct bytes){encoded.key.data, encoded.key.size};
    record->value = (struct bytes){encoded.value.data, encoded.value.size};
    record->headers = (const struct header *)(const void *)encoded.headers;
    record->header_count = encoded.header_count;
    return STATUS_OK;
}

/* A line of a format with columns must be decoded for its fields, as must bytes that are encoded
   already. */
static struct bytes fields_of(struct topic_format *format, struct bytes value)
{
    leat_record row = {.value = {value.data, value.size}};
    const struct format_options *options = &format->declared.table->formats.value.options;
    if (!format_can_encode(options) || (format_has(options->type, TAKES_COLUMNS) &&
                                        leat_json_root(row.value).kind != LEAT_JSON_OBJECT)) {
        (void)topic_format_read(format, &row, &(struct error){0});
    }
    return (struct bytes){row.value.data, row.value.size};
}

/* Returns whether the key's format takes the key. */
static bool fits_key_format(struct topic_format *format, struct bytes key, struct error *why)
{
    const struct config_format *given = &format->declared.table->formats.key;
    if (!format_can_encode(&given->options)) {
        (void)refuse_direction(given, true, why);
        return false;
    }
    struct record_input only_key = {.key = key};
    enum status status = encode(format, &only_key, why);
    format->key_bound &= status == STATUS_OK || status == STATUS_BAD_RECORD;
    return status == STATUS_OK;
}

/* The key is what --key or Debezium would give, unless the key's format needs the other form. */
static struct bytes make_key(struct topic_format *format, struct bytes value)
{
    const struct config_source *table = format->declared.table;
    bool bare = !table->formats.value.options.unwrap;
    struct error why;
    value = fields_of(format, value);
    for (int attempt = 0; attempt < 2; attempt++, bare = !bare) {
        const struct bytes key = declared_input_key(&format->declared, value, bare);
        if (key.data == NULL || table->formats.key.compiled == NULL ||
            fits_key_format(format, key, &why)) {
            return key;
        }
    }
    log_warn("produce", "from now on, records get no key from the PRIMARY KEY of source \"%s\": %s",
             table->name, why.text);
    format->declared.table = NULL;
    return (struct bytes){0};
}

enum status topic_format_encode(struct topic_format *format, struct record_input *record,
                                struct error *error)
{
    if (format->source != NULL &&
        format_is_reordered_header(config_compiled(format->source).value,
                                   (leat_bytes){record->value.data, record->value.size})) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER,
                         "it is a header with another order of the columns; give --format csv, "
                         "which orders the cells by it");
    }
    if (record->key.data == NULL && record->value.size > 0 && format->declared.table != NULL) {
        record->key = make_key(format, record->value);
    }
    return encode(format, record, error);
}
