/* SPDX-License-Identifier: Apache-2.0 */
/* What the fuzz targets of the formats share. */
#ifndef LEAT_FUZZ_CODEC_H
#define LEAT_FUZZ_CODEC_H

#include "base/bytes.h"
#include "codec/format.h"
#include "leat/json.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/** Splits an input at its first NUL. */
static inline leat_bytes fuzz_take_text(leat_bytes *input)
{
    const char *start = input->size == 0 ? "" : input->data;
    size_t size = strnlen(start, input->size);
    size_t taken = size + (size < input->size);
    *input = (leat_bytes){start + taken, input->size - taken};
    return (leat_bytes){start, size};
}

/* What was encoded must decode, unless defaults have taken it past a limit. */
static inline void fuzz_encode(struct codec *codec, struct formats formats, leat_bytes json)
{
    leat_record record = {.value = json};
    struct error error;
    if (codec_round_trip(codec, formats, &record, &error) != STATUS_OK) {
        ensure(strstr(error.text, "cannot be encoded") != NULL ||
               strstr(error.text, "limit") != NULL);
    }
}

/** Takes the data both as bytes to decode and as JSON to encode. Without `schema.data` the format
 *  has no schema. */
static inline void fuzz_format(const struct format_options *options, leat_bytes schema_text,
                               leat_bytes data)
{
    struct schema *schema = NULL;
    struct formats formats = {0};
    struct error error;
    const struct schema_source source = {format_language(options->type), schema_text};
    if ((schema_text.data != NULL && schema_compile(&source, &schema, &error) != STATUS_OK) ||
        format_create(options, schema, &formats.value, &error) != STATUS_OK) {
        return;
    }
    struct codec *codec = codec_create();
    bool is_number = options->type != FORMAT_RAW && format_has(options->type, FORMAT_CANONICAL);
    bool writes = schema != NULL || options->type == FORMAT_CSV || is_number;
    leat_record record = {.value = data};
    if (codec_decode(codec, formats, (struct writer_schemas){schema, schema}, &record, &error) ==
            STATUS_OK &&
        record.value.data != NULL && options->type != FORMAT_JSON_SCHEMA) {
        size_t at = 0;
        ensure(leat_utf8_prefix(record.value.data, record.value.size) == record.value.size);
        /* Only a whole string may be no JSON, and a message or a line is never one. */
        ensure(options->type == FORMAT_AVRO || options->type == FORMAT_CONNECT_JSON ||
               options->type == FORMAT_FLOAT || options->type == FORMAT_DOUBLE ||
               leat_json_scan(record.value, NULL, 0, &at) == NULL ||
               (schema_text.data != NULL &&
                memmem(schema_text.data, schema_text.size, "google", 6) != NULL));
        void *copy = memory_copy(record.value.data, record.value.size);
        if (writes) {
            fuzz_encode(codec, formats, (leat_bytes){copy, record.value.size});
        }
        free(copy);
    }
    if (writes) {
        fuzz_encode(codec, formats, data);
    }
    codec_destroy(codec);
    format_destroy(formats.value);
}

#endif
