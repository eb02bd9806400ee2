/* SPDX-License-Identifier: Apache-2.0 */
/* The comment beside an id is the name of that field in parquet.thrift. */
#include "outlets/files/parquet/metadata.h"

#include "outlets/files/parquet/thrift.h"

enum {
    INT32_DIGITS = 9,
    DATA_PAGE = 0,
    OPTIONAL = 1,
    PLAIN = 0,
    RLE = 3,
    MICROS = 2,
    TYPE_ORDER = 1
};

static const int32_t codecs[] = {
    [COMPRESSION_NONE] = 0, [COMPRESSION_GZIP] = 2, [COMPRESSION_ZSTD] = 6};

/* Older readers know only ConvertedType. JSON is marked as a string, since Iceberg has no such
 * type. */
static const struct {
    enum physical_type physical;
    int32_t converted;
    int logical; /* the member of LogicalType; 0 = the physical type says all */
} types[] = {
    [COLUMN_BOOLEAN] = {PHYSICAL_BOOLEAN},
    [COLUMN_LONG] = {PHYSICAL_INT64},
    [COLUMN_DOUBLE] = {PHYSICAL_DOUBLE},
    [COLUMN_DECIMAL] = {PHYSICAL_INT64, .converted = 5, .logical = 5},
    [COLUMN_TEXT] = {PHYSICAL_BYTE_ARRAY, .converted = 0, .logical = 1},
    [COLUMN_JSON] = {PHYSICAL_BYTE_ARRAY, .converted = 0, .logical = 1},
    [COLUMN_DATE] = {PHYSICAL_INT32, .converted = 6, .logical = 6},
    [COLUMN_TIMESTAMP] = {PHYSICAL_INT64, .converted = 10, .logical = 8},
};

enum physical_type metadata_physical_type(const struct column *column)
{
    /* Iceberg demands the smallest type for a decimal. */
    bool is_short = column->type == COLUMN_DECIMAL && column->precision <= INT32_DIGITS;
    return is_short ? PHYSICAL_INT32 : types[column->type].physical;
}

bool metadata_put_page_header(struct body *out, size_t row_count, size_t uncompressed_size,
                              size_t size)
{
    struct thrift *thrift = &(struct thrift){.out = out};
    thrift_begin(thrift, THRIFT_ITEM);
    thrift_i32(thrift, 1, DATA_PAGE);                  /* type */
    thrift_i32(thrift, 2, (int32_t)uncompressed_size); /* uncompressed_page_size */
    thrift_i32(thrift, 3, (int32_t)size);              /* compressed_page_size */
    thrift_begin(thrift, 5);                           /* data_page_header */
    thrift_i32(thrift, 1, (int32_t)row_count);         /* num_values */
    thrift_i32(thrift, 2, PLAIN);                      /* encoding */
    thrift_i32(thrift, 3, RLE);                        /* definition_level_encoding */
    thrift_i32(thrift, 4, RLE);                        /* repetition_level_encoding */
    thrift_end(thrift);
    thrift_end(thrift);
    return !thrift->failed;
}

static void put_annotations(struct thrift *thrift, const struct column *column)
{
    thrift_i32(thrift, 6, types[column->type].converted); /* converted_type */
    if (column->type == COLUMN_DECIMAL) {
        thrift_i32(thrift, 7, column->scale);
        thrift_i32(thrift, 8, column->precision);
    }
    thrift_begin(thrift, 10); /* logicalType */
    thrift_begin(thrift, types[column->type].logical);
    if (column->type == COLUMN_DECIMAL) {
        thrift_i32(thrift, 1, column->scale);
        thrift_i32(thrift, 2, column->precision);
    } else if (column->type == COLUMN_TIMESTAMP) {
        thrift_true(thrift, 1);           /* isAdjustedToUTC */
        thrift_choice(thrift, 2, MICROS); /* unit */
    }
    thrift_end(thrift);
    thrift_end(thrift);
}

static void put_schema(struct thrift *thrift, const struct schema *schema)
{
    thrift_list(thrift, 2, THRIFT_STRUCT, schema->count + 1); /* schema */
    thrift_begin(thrift, THRIFT_ITEM);
    thrift_text(thrift, 4, "schema");              /* name */
    thrift_i32(thrift, 5, (int32_t)schema->count); /* num_children */
    thrift_end(thrift);
    for (size_t i = 0; i < schema->count; i++) {
        const struct column *column = &schema->columns[i];
        thrift_begin(thrift, THRIFT_ITEM);
        thrift_i32(thrift, 1, (int32_t)metadata_physical_type(column)); /* type */
        thrift_i32(thrift, 3, OPTIONAL);                                /* repetition_type */
        thrift_text(thrift, 4, column->name);
        if (types[column->type].logical != 0) {
            put_annotations(thrift, column);
        }
        thrift_end(thrift);
    }
}

static void put_chunk(struct thrift *thrift, const struct column *column,
                      enum compression compression, const struct chunk *chunk, int64_t row_count)
{
    enum physical_type type = metadata_physical_type(column);
    thrift_begin(thrift, THRIFT_ITEM);
    thrift_i64(thrift, 2, chunk->offset); /* file_offset */
    thrift_begin(thrift, 3);              /* meta_data */
    thrift_i32(thrift, 1, (int32_t)type);
    thrift_list(thrift, 2, THRIFT_I32, 2); /* encodings */
    thrift_i32(thrift, THRIFT_ITEM, PLAIN);
    thrift_i32(thrift, THRIFT_ITEM, RLE);
    thrift_list(thrift, 3, THRIFT_BINARY, 1); /* path_in_schema */
    thrift_text(thrift, THRIFT_ITEM, column->name);
    thrift_i32(thrift, 4, codecs[compression]);      /* codec */
    thrift_i64(thrift, 5, row_count);                /* num_values */
    thrift_i64(thrift, 6, chunk->uncompressed_size); /* total_uncompressed_size */
    thrift_i64(thrift, 7, chunk->size);              /* total_compressed_size */
    thrift_i64(thrift, 9, chunk->offset);            /* data_page_offset */
    thrift_begin(thrift, 12);                        /* statistics */
    thrift_i64(thrift, 3, chunk->null_count);
    if (chunk->minimum <= chunk->maximum) {
        size_t size = type == PHYSICAL_INT32 ? sizeof(int32_t) : sizeof(int64_t);
        thrift_binary(thrift, 5, &chunk->maximum, size); /* max_value */
        thrift_binary(thrift, 6, &chunk->minimum, size); /* min_value */
    }
    thrift_end(thrift);
    thrift_end(thrift);
    thrift_end(thrift);
}

bool metadata_put_footer(struct body *out, const struct schema *schema,
                         enum compression compression, const struct chunk *chunks,
                         int64_t row_count)
{
    struct thrift *thrift = &(struct thrift){.out = out};
    thrift_begin(thrift, THRIFT_ITEM);
    thrift_i32(thrift, 1, 1); /* version */
    put_schema(thrift, schema);
    thrift_i64(thrift, 3, row_count); /* num_rows */

    thrift_list(thrift, 4, THRIFT_STRUCT, 1); /* row_groups */
    thrift_begin(thrift, THRIFT_ITEM);
    thrift_list(thrift, 1, THRIFT_STRUCT, schema->count); /* columns */
    int64_t total_size = 0;
    for (size_t i = 0; i < schema->count; i++) {
        put_chunk(thrift, &schema->columns[i], compression, &chunks[i], row_count);
        total_size += chunks[i].uncompressed_size;
    }
    thrift_i64(thrift, 2, total_size); /* total_byte_size */
    thrift_i64(thrift, 3, row_count);  /* num_rows */
    thrift_end(thrift);

    thrift_text(thrift, 6, "leat-files version 1.0.0");   /* created_by */
    thrift_list(thrift, 7, THRIFT_STRUCT, schema->count); /* column_orders */
    for (size_t i = 0; i < schema->count; i++) {
        thrift_choice(thrift, THRIFT_ITEM, TYPE_ORDER);
    }
    thrift_end(thrift);
    return !thrift->failed;
}
