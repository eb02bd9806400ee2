/* SPDX-License-Identifier: Apache-2.0 */
/* The format connect_json: an envelope with "schema" and "payload". connect_json.c has the
 * payload. */
#include "codec/codec.h"

enum { CONNECT_CACHE_SIZE = 16 };

/* Each record carries its schema, and a codec keeps the last ones compiled. */
struct cache {
    struct connect_entry {
        struct buffer text;
        struct schema *schema;
    } entries[CONNECT_CACHE_SIZE];
    size_t next;
};

static void finish_cache(void *state)
{
    struct cache *cache = state;
    for (size_t i = 0; i < CONNECT_CACHE_SIZE; i++) {
        buffer_finish(&cache->entries[i].text);
        schema_destroy(cache->entries[i].schema);
    }
}

static const struct schema *connect_schema(struct codec *codec, const struct format *format,
                                           leat_bytes text)
{
    struct cache *cache = codec_state(codec, format, sizeof *cache, finish_cache);
    for (size_t i = 0; i < CONNECT_CACHE_SIZE; i++) {
        const struct connect_entry *entry = &cache->entries[i];
        if (entry->text.size == text.size && memcmp(entry->text.data, text.data, text.size) == 0) {
            return entry->schema;
        }
    }
    struct schema *schema = NULL;
    struct error error;
    if (schema_compile(&(struct schema_source){SCHEMA_CONNECT, text}, &schema, &error) !=
        STATUS_OK) {
        (void)walk_fail(&codec->walk, "its \"schema\" does not compile: %s", error.text);
        return NULL;
    }
    struct connect_entry *entry = &cache->entries[cache->next++ % CONNECT_CACHE_SIZE];
    schema_destroy(entry->schema);
    entry->schema = schema;
    entry->text.size = 0;
    buffer_append(&entry->text, text.data, text.size);
    return schema;
}

static bool decode(struct codec *codec, const struct format *format, const struct type *type,
                   leat_bytes data)
{
    (void)type;
    struct walk *walk = &codec->walk;
    leat_json_field members[] = {{"schema"}, {"payload"}};
    size_t at = 0;
    const char *wrong = leat_json_scan(data, members, 2, &at);
    if (wrong != NULL) {
        return walk_fail(walk, "it is not JSON: %s at byte %zu", wrong, at);
    }
    if (leat_bytes_are(data, "null")) { /* This is how tools print a tombstone. */
        put_text(walk, "null");
        return true;
    }
    if (members[1].kind == LEAT_JSON_ABSENT) {
        return walk_fail(walk, "it has no \"payload\"; the type raw reads JSON without a schema");
    }
    if (members[0].kind == LEAT_JSON_ABSENT || members[0].kind == LEAT_JSON_NULL) {
        json_compact(&walk->out, &members[1]);
        return true;
    }
    if (members[0].kind != LEAT_JSON_OBJECT) {
        return walk_expected(walk, "an object in \"schema\"", &members[0]);
    }
    const struct schema *schema = connect_schema(codec, format, members[0].text);
    codec->decoded = schema == NULL ? NULL : schema->root;
    return schema != NULL && connect_decode(walk, schema->root, &members[1], format->options.named);
}

static bool encode_value(struct walk *walk, const struct format *format,
                         const leat_json_field *value)
{
    put_text(walk, "{\"schema\":");
    put_bytes(walk, format->schema->text.data, format->schema->text.size);
    put_text(walk, ",\"payload\":");
    bool good = connect_encode(walk, format->type, value);
    put_byte(walk, '}');
    return good;
}

static bool wrap_without_schema(struct walk *walk, leat_bytes data)
{
    leat_json_field members[] = {{"schema"}, {"payload"}};
    size_t at = 0;
    bool json = leat_json_scan(data, members, 2, &at) == NULL;
    if (json && members[0].kind != LEAT_JSON_ABSENT && members[1].kind != LEAT_JSON_ABSENT) {
        put_bytes(walk, data.data, data.size);
        return true;
    }
    put_text(walk, "{\"schema\":null,\"payload\":");
    put_bytes(walk, data.data, json ? data.size : 0);
    bool good = json || print_string(walk, data);
    put_byte(walk, '}');
    return good;
}

static bool encode(struct walk *walk, const struct format *format, leat_bytes data)
{
    return format->schema == NULL ? wrap_without_schema(walk, data)
                                  : encode_by_type(walk, format, data);
}

const struct format_kind format_connect_json = {
    "Connect JSON",   TAKES_SCHEMA | TAKES_NAMED | TAKES_UNWRAP,
    SCHEMA_CONNECT,   .decode = decode,
    .encode = encode, .encode_value = encode_value};
