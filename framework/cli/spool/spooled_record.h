/* SPDX-License-Identifier: Apache-2.0 */
/* Spooled record: a record and where it came from, as bytes that only this process reads. */
#ifndef LEAT_CLI_SPOOL_SPOOLED_RECORD_H
#define LEAT_CLI_SPOOL_SPOOLED_RECORD_H

#include "cli/topics/record_format.h"

struct spooled_record {
    struct record_input record;
    uint32_t input; /* The caller numbers its files or partitions. */
    uint64_t line;  /* or an offset */
};

/** Returns the bytes, which replace the content of `scratch`. */
struct bytes spooled_record_encode(const struct spooled_record *spooled, struct buffer *scratch);
/** The record has views of `encoded`, and its list of headers replaces the content of `scratch`. */
struct spooled_record spooled_record_decode(struct bytes encoded, struct buffer *scratch);

#endif
