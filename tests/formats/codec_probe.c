/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The codec as a filter of lines, for probe.py and bench/formats.py. Each line is a command, a
 * number and bytes in hexadecimal, and is answered by "ok HEX", "null" or "error TEXT".
 *
 *   schema TYPE TEXT   makes a bare format of that enum format_type; TEXT may be empty
 *   decode N DATA      decodes a value N times
 *   encode N JSON      encodes one N times
 */
#include "base/bytes.h"
#include "codec/format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static leat_bytes from_hex(char *text)
{
    size_t size = strcspn(text, "\n") / 2;
    for (size_t i = 0; i < size; i++) {
        const char pair[] = {text[2 * i], text[2 * i + 1], 0};
        text[i] = (char)strtol(pair, NULL, 16);
    }
    return (leat_bytes){text, size};
}

static enum status replace_format(struct format **format, enum format_type type, leat_bytes text,
                                  struct error *error)
{
    struct schema *schema = NULL;
    format_destroy(*format);
    *format = NULL;
    if (text.size > 0 && schema_compile(&(struct schema_source){format_language(type), text},
                                        &schema, error) != STATUS_OK) {
        return error->status;
    }
    return format_create(&(struct format_options){type, .bare = true}, schema, format, error);
}

static void answer(enum status status, leat_bytes result, const struct error *error)
{
    (void)printf("%s ", status != STATUS_OK ? "error" : result.data == NULL ? "null" : "ok");
    for (size_t i = 0; status == STATUS_OK && result.data != NULL && i < result.size; i++) {
        (void)printf("%02x", ((const uint8_t *)result.data)[i]);
    }
    (void)puts(status == STATUS_OK ? "" : error->text);
    (void)fflush(stdout);
}

int main(void)
{
    struct codec *codec = codec_create();
    struct formats formats = {0};
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, stdin) > 0) {
        char *rest = NULL;
        long number = strtol(line + strlen("schema"), &rest, 10);
        leat_bytes data = from_hex(rest + 1);
        leat_record record = {0};
        struct error error;
        enum status status = STATUS_OK;
        if (*line == 's') {
            status = replace_format(&formats.value, (enum format_type)number, data, &error);
        }
        for (long i = 0; *line != 's' && i < number; i++) {
            record.value = data;
            status = *line == 'd'
                         ? codec_decode(codec, formats, (struct writer_schemas){0}, &record, &error)
                         : codec_encode(codec, formats, &record, &error);
        }
        answer(status, record.value, &error);
    }
    free(line);
    format_destroy(formats.value);
    codec_destroy(codec);
    return 0;
}
