/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/content.h"

#include "base/try.h"
#include "http_base/line.h"
#include "outlets/files/parquet/writer.h"
#include "record/json/print.h"

enum { CHUNK_SIZE = 64 << 10 }; /* Lines are compressed while they are in the processor's cache. */

static const struct {
    const char *name, *suffix, *type;
} compressions[] = {
    [COMPRESSION_NONE] = {"none", ".jsonl", "Content-Type: application/x-ndjson"},
    [COMPRESSION_GZIP] = {"gzip", ".jsonl.gz", "Content-Type: application/gzip"},
    [COMPRESSION_ZSTD] = {"zstd", ".jsonl.zst", "Content-Type: application/zstd"},
};

leat_status content_init(struct content *content, leat_context *ctx)
{
    bool parquet = leat_param_given(ctx, "parquet");
    if (parquet && leat_param_given(ctx, "lines")) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"parquet\" and \"lines\" exclude each other; remove \"lines\", and put "
                         "a key or a time into the value with \"select\"");
    }
    TRY(parquet ? schema_init(&content->schema, ctx) : LEAT_OK);
    const char *name = parquet && !leat_param_given(ctx, "compression")
                           ? "zstd"
                           : leat_param_string(ctx, "compression");
    for (size_t i = 0; i < sizeof compressions / sizeof *compressions; i++) {
        if (strcmp(name, compressions[i].name) == 0) {
            content->compression = (enum compression)i;
            content->suffix = parquet ? ".parquet" : compressions[i].suffix;
            content->type =
                parquet ? "Content-Type: application/vnd.apache.parquet" : compressions[i].type;
        }
    }
    content->values = strcmp(leat_param_string(ctx, "lines"), "value") == 0;
    content->compressor = compressor_create(content->compression);
    return content->compressor != NULL ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
}

void content_finish(struct content *content)
{
    schema_finish(&content->schema);
    compressor_destroy(content->compressor);
    free(content->lines.data);
    free(content->made.data);
}

static bool add_line(struct content *content, const leat_record *record)
{
    size_t room = content->values ? record->value.size : leat_print_record_room(record);
    char *to = body_reserve(&content->lines, room + 1);
    if (to == NULL) {
        return false;
    }
    to = content->values ? line_copy(to, record->value) : leat_print_record(to, record);
    *to++ = '\n';
    body_set_end(&content->lines, to);
    return true;
}

static bool write_lines(struct content *content, const struct file *file)
{
    struct body *lines = &content->lines;
    lines->size = 0;
    compressor_begin(content->compressor);
    bool good = true;
    for (size_t i = 0; good && i < file->count; i++) {
        bool last = i + 1 == file->count;
        good = add_line(content, file->records[i]);
        if (good && (last || lines->size >= CHUNK_SIZE)) {
            good = compressor_add(content->compressor, (leat_bytes){lines->data, lines->size}, last,
                                  &content->made);
            lines->size = 0;
        }
    }
    return good;
}

leat_status content_make(struct content *content, leat_context *ctx, const struct file *file,
                         leat_bytes *bytes)
{
    const struct parquet_settings settings = {&content->schema, content->compression,
                                              content->compressor};
    content->made.size = 0;
    bool good = content->schema.count > 0
                    ? parquet_write(&settings, file->rows, file->count, &content->made)
                    : write_lines(content, file);
    *bytes = (leat_bytes){content->made.data, content->made.size};
    return good ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
}
