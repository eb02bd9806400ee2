/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A compiled schema of Avro, Protobuf or Kafka Connect. It never changes, so any thread may use it.
 */
#ifndef LEAT_CODEC_SCHEMA_H
#define LEAT_CODEC_SCHEMA_H

#include "base/status.h"
#include "leat/operator.h"

enum { SCHEMA_SIZE_LIMIT = 4 << 20, SCHEMA_REFERENCE_LIMIT = 200 };

enum schema_language { SCHEMA_AVRO, SCHEMA_PROTOBUF, SCHEMA_CONNECT, SCHEMA_JSON };

struct schema_reference {
    const char *name; /* For Protobuf, this is the path that `import` gives. */
    leat_bytes text;
};

struct schema_source {
    enum schema_language language;
    leat_bytes text; /* Protobuf may be a FileDescriptorProto in base64. */
    const struct schema_reference *references; /* Each stands after those that it needs. */
    size_t reference_count;
    /** May be NULL. Reads an import that is not among the references, or returns STATUS_NOT_FOUND.
     *  The text must stay valid until the next call. */
    enum status (*import)(void *opaque, const char *name, leat_bytes *text, struct error *error);
    void *opaque;
};

struct schema;

/** Returns STATUS_BAD_CONFIG if it does not compile. A JSON Schema need only be JSON. */
enum status schema_compile(const struct schema_source *source, struct schema **schema,
                           struct error *error);
/** Makes a schema of which only the language is known. */
struct schema *schema_create(enum schema_language language);
/** Takes NULL. */
void schema_destroy(struct schema *schema);
/** Returns "Avro", "Protobuf" and so on. */
const char *schema_language_name(enum schema_language language);

#endif
