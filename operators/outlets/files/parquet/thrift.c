/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/parquet/thrift.h"

#include "record/varint.h"

enum { LONG_LIST = 15 }; /* From this count on, the count follows the list's first byte. */

static void put(struct thrift *thrift, const void *data, size_t size)
{
    thrift->failed = thrift->failed || !body_append(thrift->out, data, size);
}

static void put_nibbles(struct thrift *thrift, size_t high, unsigned low)
{
    const uint8_t byte = (uint8_t)(high << 4 | low);
    put(thrift, &byte, 1);
}

static void put_varint(struct thrift *thrift, uint64_t number)
{
    uint8_t bytes[VARINT_SIZE];
    put(thrift, bytes, (size_t)(varint_put(bytes, number) - bytes));
}

static void put_zigzag(struct thrift *thrift, int64_t number)
{
    put_varint(thrift, (uint64_t)number << 1 ^ (number < 0 ? UINT64_MAX : 0));
}

static void put_field(struct thrift *thrift, int id, enum thrift_type type)
{
    if (id != THRIFT_ITEM) {
        put_nibbles(thrift, (size_t)(id - thrift->last_ids[thrift->depth]), type);
        thrift->last_ids[thrift->depth] = id;
    }
}

void thrift_true(struct thrift *thrift, int id)
{
    put_field(thrift, id, THRIFT_TRUE);
}

void thrift_i32(struct thrift *thrift, int id, int32_t number)
{
    put_field(thrift, id, THRIFT_I32);
    put_zigzag(thrift, number);
}

void thrift_i64(struct thrift *thrift, int id, int64_t number)
{
    put_field(thrift, id, THRIFT_I64);
    put_zigzag(thrift, number);
}

void thrift_binary(struct thrift *thrift, int id, const void *data, size_t size)
{
    put_field(thrift, id, THRIFT_BINARY);
    put_varint(thrift, size);
    put(thrift, data, size);
}

void thrift_text(struct thrift *thrift, int id, const char *text)
{
    thrift_binary(thrift, id, text, strlen(text));
}

void thrift_list(struct thrift *thrift, int id, enum thrift_type type, size_t count)
{
    put_field(thrift, id, THRIFT_LIST);
    put_nibbles(thrift, count < LONG_LIST ? count : LONG_LIST, type);
    if (count >= LONG_LIST) {
        put_varint(thrift, count);
    }
}

void thrift_begin(struct thrift *thrift, int id)
{
    put_field(thrift, id, THRIFT_STRUCT);
    thrift->last_ids[++thrift->depth] = 0;
}

void thrift_end(struct thrift *thrift)
{
    put_nibbles(thrift, 0, 0);
    thrift->depth--;
}

void thrift_choice(struct thrift *thrift, int id, int member)
{
    thrift_begin(thrift, id);
    thrift_begin(thrift, member);
    thrift_end(thrift);
    thrift_end(thrift);
}
