/* SPDX-License-Identifier: Apache-2.0 */
/* What format.c, decode.c and encode.c share. This header is private to codec/. */
#ifndef LEAT_CODEC_CODEC_H
#define LEAT_CODEC_CODEC_H

#include "codec/columns.h"
#include "codec/format.h"

#include <stdatomic.h>

enum { DROPPED_NAME_LIMIT = 100, CONNECT_CACHE_SIZE = 16 };

struct format {
    struct format_options options;
    struct schema *schema;
    const struct type *type; /* What is written, or read bare. NULL while no schema is known. */
    struct buffer frame;     /* What is written before the data. */
    atomic_ullong dropped[DROPPED_NAME_LIMIT]; /* The hashes of the names that were warned of. */
};

/** What a codec keeps for a format of lines. The C library locks a regex_t while it matches, so
 *  threads do not share one. */
struct line_reader {
    const struct format *format;
    struct csv_rows *rows;
    regex_t regex;
    struct line_reader *next;
};

struct codec {
    struct walk walk;
    struct buffer key, value, headers; /* These hold the last record. */
    struct buffer previous;            /* It holds the result of a first step. */
    struct warnings *warnings;
    struct line_reader *line_readers;
    /* Each record of Connect carries its schema, and the last ones are kept compiled. */
    struct connect_entry {
        struct buffer text;
        struct schema *schema;
    } connect[CONNECT_CACHE_SIZE];
    size_t connect_next;
    char operation; /* It is the `op` of the last change event, or 0. */
};

static inline const char *schema_id_header(bool key)
{
    return key ? "__key_schema_id" : "__value_schema_id";
}

/** Begins a walk, and refuses an input past the limit. */
bool codec_begin(struct codec *codec, leat_bytes input);
/** Moves the walk's output into `kept`. */
leat_bytes codec_keep(struct codec *codec, struct buffer *kept);
/** Removes the headers that hold schema ids, and sets leat.op if there is an operation. */
void codec_edit_headers(struct codec *codec, struct formats formats, leat_record *record);
/** Says that the key or the value failed for the walk's reason. */
enum status codec_error(const struct codec *codec, const struct format *format, bool key,
                        const char *verb, struct error *error);
/** The size of one of Java's numbers, and its type. */
size_t java_number(enum format_type format, const struct type **type);

/** Replaces `*data` by its JSON. `header` holds the frame, unless it is NULL. */
bool decode_part(struct codec *codec, const struct format *format, const struct schema *schema,
                 const leat_header *header, struct buffer *kept, leat_bytes *data);

#endif
