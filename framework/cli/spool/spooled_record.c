/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spool/spooled_record.h"

#define NULL_SIZE UINT32_MAX

/* Key, value, and the name and value of each header follow it, each behind its size. */
struct head {
    int64_t timestamp_ms;
    uint64_t line;
    uint32_t input, header_count;
    int64_t partition;
};

static void append_part(struct buffer *out, struct bytes part)
{
    ensure(part.size < NULL_SIZE);
    put_u32(buffer_extend(out, sizeof(uint32_t)),
            part.data == NULL ? NULL_SIZE : (uint32_t)part.size);
    buffer_append(out, part.data, part.size);
}

struct bytes spooled_record_encode(const struct spooled_record *spooled, struct buffer *scratch)
{
    const struct record_input *record = &spooled->record;
    const struct head head = {record->timestamp_ms, spooled->line, spooled->input,
                              record->header_count, record->partition};
    scratch->size = 0;
    buffer_append(scratch, &head, sizeof head);
    append_part(scratch, record->key);
    append_part(scratch, record->value);
    for (uint32_t i = 0; i < record->header_count; i++) {
        const struct header *header = &record->headers[i];
        append_part(scratch, (struct bytes){header->name, strlen(header->name) + 1});
        append_part(scratch, header->value);
    }
    return (struct bytes){scratch->data, scratch->size};
}

static struct bytes read_part(struct bytes_reader *reader)
{
    uint32_t size = bytes_read_u32(reader);
    return size == NULL_SIZE ? (struct bytes){0} : (struct bytes){bytes_read(reader, size), size};
}

struct spooled_record spooled_record_decode(struct bytes encoded, struct buffer *scratch)
{
    struct head head;
    ensure(encoded.size >= sizeof head);
    struct bytes_reader reader = {encoded.data, encoded.size, false};
    memcpy(&head, bytes_read(&reader, sizeof head), sizeof head);
    struct record_input record = {.timestamp_ms = head.timestamp_ms,
                                  .partition = (int32_t)head.partition,
                                  .header_count = head.header_count};
    record.key = read_part(&reader);
    record.value = read_part(&reader);
    scratch->size = 0;
    for (uint32_t i = 0; i < head.header_count; i++) {
        struct header header = {.name = read_part(&reader).data};
        header.value = read_part(&reader);
        buffer_append(scratch, &header, sizeof header);
    }
    ensure(!reader.bad && reader.left == 0);
    record.headers = head.header_count == 0 ? NULL : (const void *)scratch->data;
    return (struct spooled_record){record, head.input, head.line};
}
