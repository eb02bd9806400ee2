/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tree of types that every schema language compiles to. Named types may form cycles. All of it
 * lives in the arena of its schema. This header is private to codec/.
 */
#ifndef LEAT_CODEC_TYPE_H
#define LEAT_CODEC_TYPE_H

#include "base/arena.h"
#include "base/bytes.h"
#include "codec/schema.h"
#include "leat/json.h"
#include "record/bytes.h"

enum { SCHEMA_NAME_LIMIT = 1000 }; /* Each nested name repeats its scope, so this bounds memory. */

enum { LABEL_PADDING = 16 }; /* So many bytes may be read behind a label. */

enum type_kind {
    TYPE_NULL,
    TYPE_BOOLEAN,
    TYPE_INTEGER,
    TYPE_FLOAT,
    TYPE_DOUBLE,
    TYPE_STRING,
    TYPE_BYTES,
    TYPE_FIXED,
    TYPE_ENUM,
    TYPE_RECORD,
    TYPE_ARRAY,
    TYPE_MAP,
    TYPE_UNION
};

enum type_logical {
    LOGICAL_NONE,
    LOGICAL_DATE,
    LOGICAL_TIME,
    LOGICAL_TIMESTAMP, /* an integer, or Protobuf's message */
    LOGICAL_LOCAL_TIMESTAMP,
    LOGICAL_DECIMAL, /* bytes, fixed, or a record that carries its own scale */
    LOGICAL_DURATION,
    LOGICAL_BITS, /* bytes; `precision` is their count of bits, or 0 */
    LOGICAL_UUID,
    LOGICAL_WRAPPER, /* a message that stands for its only field */
    LOGICAL_VALUE    /* google.protobuf.Value */
};

/** How Protobuf writes an integer. */
enum type_encoding { ENCODING_VARINT, ENCODING_ZIGZAG, ENCODING_FIXED };

/** A second JSON form of a message, from Protobuf's own mapping, which only encoding takes. */
enum type_input { INPUT_NONE, INPUT_DURATION, INPUT_FIELD_MASK, INPUT_ANY };

/** A field of a record, a symbol of an enum, or a branch of a union. */
struct type_field {
    leat_bytes name;
    leat_bytes label; /* The name as JSON, between a comma and a colon. */
    const struct type *type;
    leat_json_field fallback; /* The default, as the schema writes it. */
    int32_t number;           /* Protobuf's number, or else the index. */
    uint32_t oneof;           /* Counts from 1; 0 is none. */
    bool presence, required, repeated, packed;
    const char *type_name; /* Protobuf's linker makes `type` of it. */
    int line;
    leat_bytes json_name; /* Protobuf's own JSON calls the field so. */
};

struct type {
    enum type_kind kind;
    enum type_logical logical;
    const char *name; /* The full name, or NULL. */
    int bits;         /* of an integer */
    bool is_unsigned;
    enum type_encoding encoding;
    int scale;               /* The places of a decimal, or those of a time's second. */
    int precision;           /* of a decimal; 0 is any */
    size_t size;             /* of a fixed */
    bool optional;           /* Connect allows null. */
    bool of_database;        /* A time may be infinite, or lie outside the day. */
    const struct type *key;  /* of a Connect map */
    const struct type *item; /* In a Protobuf map, this is the message of one pair. */
    struct type_field *fields;
    const struct type_field **by_name, **by_number;
    size_t count;
    uint32_t oneof_count;
    bool tagged; /* The union has several records, so each is written with "@type". */
    bool map_entry, linked;
    /* For each Protobuf tag of one byte, 1 + the index of its field. 0 means: search for it. */
    const uint8_t *by_tag;
    /* The messages that a Protobuf schema spells out, which message indexes count. */
    struct type *parent, *first_child, *last_child, *sibling;
    const struct type_field **by_json_name; /* The fields whose json_name is not their name. */
    size_t json_name_count;
    enum type_input input;
    const char *connect_name;    /* The logical name of Connect or Debezium, if it is known. */
    const struct schema *schema; /* It is set once a Protobuf message is ready for use. */
};

struct schema {
    enum schema_language language;
    struct arena arena;
    const struct type *root; /* For Protobuf, its children are the messages of the file. */
    leat_bytes text;         /* A JSON Schema, or a Connect schema without white space. */
    struct type **names;     /* A hash table. */
    size_t name_count, name_capacity;
};

#define schema_error(error, ...) error_set((error), STATUS_BAD_CONFIG, ERROR_CONFIG, __VA_ARGS__)

static inline leat_bytes text_of(const char *text)
{
    struct bytes bytes = bytes_of(text);
    return (leat_bytes){bytes.data, bytes.size};
}

/** Whether a scanned JSON value is this string. */
bool json_is(const leat_json_field *value, const char *word);
/** Finds members of a scanned value. All are absent if it is no object. */
void json_members(const leat_json_field *object, leat_json_field *members, size_t count);
/** Appends a checked JSON value without its white space. */
void json_compact(struct buffer *out, const leat_json_field *value);

struct type *type_create(struct schema *schema, enum type_kind kind);
/** Copies a text, with a NUL after it. */
const char *schema_copy(struct schema *schema, leat_bytes text);
/** Copies the text of a JSON string. Returns NULL for another value, or if it holds a NUL. */
const char *schema_string(struct schema *schema, const leat_json_field *value);
/** Returns "SCOPE.NAME", or the name if the scope is empty. */
const char *schema_join(struct schema *schema, leat_bytes scope, leat_bytes name);
/** Checks the text of a schema that is written in JSON, and copies it. */
enum status schema_open_json(struct schema *schema, leat_bytes text, leat_json_field *value,
                             struct error *error);
/** Makes a type known by its name, in place of an earlier one. */
void schema_define(struct schema *schema, struct type *type);
struct type *schema_find(const struct schema *schema, leat_bytes name);

/** Copies an array of struct type_field into the type, and refuses a name that occurs twice. */
enum status type_set_fields(struct schema *schema, struct type *type, const struct buffer *fields,
                            struct error *error);
/** Lets type_find_json_name find the fields. */
void type_index_json_names(struct schema *schema, struct type *type);
/** These return NULL if there is none. Of symbols with one number, the first is found. */
const struct type_field *type_find_name(const struct type *type, leat_bytes name);
const struct type_field *type_find_json_name(const struct type *type, leat_bytes name);
const struct type_field *type_find_number(const struct type *type, int32_t number);
/** Whether every value but null is decoded to a JSON string. */
bool type_reads_as_string(const struct type *type);

/* The compilers of the languages. Each sets schema->root. */
enum status avro_compile(struct schema *schema, const struct schema_source *source,
                         struct error *error);
enum status protobuf_compile(struct schema *schema, const struct schema_source *source,
                             struct error *error);
enum status connect_compile(struct schema *schema, leat_bytes text, struct error *error);
/** Gives the type the meaning of a logical name of Connect or Debezium, if the name fits it and
 *  it has none yet. Refuses a time whose unit is not known. */
enum status connect_apply_name(struct type *type, const leat_json_field *name,
                               const leat_json_field *parameters, struct error *error);

#endif
