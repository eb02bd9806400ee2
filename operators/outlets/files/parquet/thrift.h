/* SPDX-License-Identifier: Apache-2.0 */
/* Thrift: writes the compact protocol, in which Parquet's metadata is encoded. */
#ifndef LEAT_FILES_PARQUET_THRIFT_H
#define LEAT_FILES_PARQUET_THRIFT_H

#include "http_base/body.h"

enum thrift_type {
    THRIFT_TRUE = 1,
    THRIFT_I32 = 5,
    THRIFT_I64 = 6,
    THRIFT_BINARY = 8,
    THRIFT_LIST = 9,
    THRIFT_STRUCT = 12
};

enum {
    THRIFT_ITEM = 0, /* It stands for the id of an item of a list, and of the outermost struct. */
    THRIFT_DEPTH = 8,
    VARINT_SIZE = 10
};

/** Set `out`, and leave the rest zero. Within a struct, ids must rise by 1 to 15. */
struct thrift {
    struct body *out;
    bool failed; /* Memory was short. */
    int depth;
    int last_ids[THRIFT_DEPTH];
};

void thrift_true(struct thrift *thrift, int id);
void thrift_i32(struct thrift *thrift, int id, int32_t number);
void thrift_i64(struct thrift *thrift, int id, int64_t number);
void thrift_binary(struct thrift *thrift, int id, const void *data, size_t size);
void thrift_text(struct thrift *thrift, int id, const char *text);
/** The items follow, and nothing ends the list. */
void thrift_list(struct thrift *thrift, int id, enum thrift_type type, size_t count);
/** Begins a struct or a union. */
void thrift_begin(struct thrift *thrift, int id);
void thrift_end(struct thrift *thrift);
/** Writes a union whose chosen member is an empty struct. */
void thrift_choice(struct thrift *thrift, int id, int member);

#endif
