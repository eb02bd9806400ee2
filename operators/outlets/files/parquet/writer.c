/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file is "PAR1", the pages of each column, the footer, its size, and "PAR1" again. A page has
 * one bit for each row, which is 0 for null, and then the values that are not null.
 *
 * The rows are read once, in their order. So each column collects its pages apart, and all columns
 * end a page at the same row.
 */
#include "outlets/files/parquet/writer.h"

#include "outlets/files/parquet/metadata.h"
#include "outlets/files/parquet/thrift.h"
#include "record/varint.h"

#define MAGIC "PAR1"

enum {
    PAGE_ROWS = 16384,
    PAGES_SIZE = 2 << 20 /* The open pages of all columns end when they hold about this much. */
};

struct column_writer {
    enum physical_type type;
    struct body pages;  /* those that are finished */
    struct body values; /* of the open page, as are the next two */
    size_t value_count;
    uint8_t present[PAGE_ROWS / 8];
};

struct writer {
    const struct parquet_settings *settings;
    struct column_writer *columns;
    struct chunk *chunks;
    size_t row_count, size;        /* of the open pages */
    struct body plain, compressed; /* the page that is being finished */
};

static bool add_value(struct column_writer *column, struct chunk *chunk, const struct cell *cell)
{
    struct body *values = &column->values;
    size_t index = column->value_count++;
    switch (column->type) {
    case PHYSICAL_BOOLEAN:
        if (index % 8 == 0 && !body_append(values, "", 1)) {
            return false;
        }
        ((uint8_t *)values->data)[index / 8] |= (uint8_t)(cell->integer << index % 8);
        return true;
    case PHYSICAL_DOUBLE:
        return body_append(values, &cell->real, sizeof cell->real);
    case PHYSICAL_BYTE_ARRAY:
        return body_append(values, &cell->size, sizeof cell->size) &&
               body_append(values, cell->text, cell->size);
    default:
        chunk->minimum = cell->integer < chunk->minimum ? cell->integer : chunk->minimum;
        chunk->maximum = cell->integer > chunk->maximum ? cell->integer : chunk->maximum;
        return body_append(values, &cell->integer,
                           column->type == PHYSICAL_INT32 ? sizeof(int32_t) : sizeof(int64_t));
    }
}

static bool add_row(struct writer *writer, const struct row *row)
{
    size_t index = writer->row_count++;
    for (const struct cell *cell = row->cells; cell < row->cells + row->count; cell++) {
        struct column_writer *column = &writer->columns[cell->column];
        column->present[index / 8] |= (uint8_t)(1U << index % 8);
        writer->size += sizeof cell->integer + cell->size;
        if (!add_value(column, &writer->chunks[cell->column], cell)) {
            return false;
        }
    }
    return true;
}

/* The bits are Parquet's definition levels: their size, and one bit-packed run of the RLE
 * hybrid. */
static bool put_levels(struct body *page, const uint8_t *present, size_t row_count)
{
    size_t size = (row_count + 7) / 8;
    uint8_t run[VARINT_SIZE];
    size_t run_size = (size_t)(varint_put(run, size << 1 | 1) - run);
    uint32_t total = (uint32_t)(run_size + size);
    return body_append(page, &total, sizeof total) && body_append(page, run, run_size) &&
           body_append(page, present, size);
}

static bool end_page(struct writer *writer, struct column_writer *column, struct chunk *chunk)
{
    struct compressor *compressor = writer->settings->compressor;
    struct body *plain = &writer->plain;
    struct body *compressed = &writer->compressed;
    size_t header_start = column->pages.size;
    plain->size = 0;
    compressed->size = 0;
    compressor_begin(compressor);
    if (!put_levels(plain, column->present, writer->row_count) ||
        !body_append(plain, column->values.data, column->values.size) ||
        !compressor_add(compressor, (leat_bytes){plain->data, plain->size}, true, compressed) ||
        !metadata_put_page_header(&column->pages, writer->row_count, plain->size,
                                  compressed->size)) {
        return false;
    }
    chunk->uncompressed_size += (int64_t)(column->pages.size - header_start + plain->size);
    chunk->null_count += (int64_t)(writer->row_count - column->value_count);
    column->values.size = 0;
    column->value_count = 0;
    memset(column->present, 0, sizeof column->present);
    return body_append(&column->pages, compressed->data, compressed->size);
}

static bool end_pages(struct writer *writer)
{
    bool good = true;
    for (size_t i = 0; good && i < writer->settings->schema->count; i++) {
        good = end_page(writer, &writer->columns[i], &writer->chunks[i]);
    }
    writer->row_count = 0;
    writer->size = 0;
    return good;
}

static bool put_file(const struct writer *writer, size_t row_count, struct body *out)
{
    const struct parquet_settings *settings = writer->settings;
    bool good = body_append(out, MAGIC, strlen(MAGIC));
    for (size_t i = 0; good && i < settings->schema->count; i++) {
        const struct body *pages = &writer->columns[i].pages;
        writer->chunks[i].offset = (int64_t)out->size;
        writer->chunks[i].size = (int64_t)pages->size;
        good = body_append(out, pages->data, pages->size);
    }
    size_t footer_start = out->size;
    good = good && metadata_put_footer(out, settings->schema, settings->compression, writer->chunks,
                                       (int64_t)row_count);
    uint32_t footer_size = (uint32_t)(out->size - footer_start);
    return good && body_append(out, &footer_size, sizeof footer_size) &&
           body_append(out, MAGIC, strlen(MAGIC));
}

bool parquet_write(const struct parquet_settings *settings, const struct row *const *rows,
                   size_t count, struct body *out)
{
    const struct schema *schema = settings->schema;
    struct column_writer *columns = calloc(schema->count, sizeof *columns);
    struct chunk *chunks = calloc(schema->count, sizeof *chunks);
    struct writer writer = {.settings = settings, .columns = columns, .chunks = chunks};
    bool good = columns != NULL && chunks != NULL;
    for (size_t i = 0; good && i < schema->count; i++) {
        columns[i].type = metadata_physical_type(&schema->columns[i]);
        chunks[i] = (struct chunk){.minimum = INT64_MAX, .maximum = INT64_MIN};
    }
    for (size_t i = 0; good && i < count; i++) {
        good = add_row(&writer, rows[i]);
        if (good &&
            (i + 1 == count || writer.row_count == PAGE_ROWS || writer.size >= PAGES_SIZE)) {
            good = end_pages(&writer);
        }
    }
    good = good && put_file(&writer, count, out);
    for (size_t i = 0; columns != NULL && i < schema->count; i++) {
        free(columns[i].pages.data);
        free(columns[i].values.data);
    }
    free(columns);
    free(chunks);
    free(writer.plain.data);
    free(writer.compressed.data);
    return good;
}
