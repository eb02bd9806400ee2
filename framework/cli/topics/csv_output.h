/* SPDX-License-Identifier: Apache-2.0 */
/* Writes JSON objects as rows of CSV (RFC 4180, with LF). The first object gives the header. */
#ifndef LEAT_CLI_CSV_OUTPUT_H
#define LEAT_CLI_CSV_OUTPUT_H

#include "broker/broker.h"

struct csv_output;

/** The rows of a node have a first column `key`, and the offsets of its records count from 1. */
enum csv_rows { CSV_OF_TOPIC, CSV_OF_NODE };

/** The name of the topic or node, for errors, stays the caller's. */
struct csv_output *csv_output_create(const char *name, enum csv_rows rows);
/** Takes NULL. */
void csv_output_destroy(struct csv_output *output);
/** Appends the row of a record's value, and the header before the first row. A value that is no
 *  object is an error. So is a field that the header lacks, unless it is null. */
enum status csv_output_print(struct csv_output *output, int32_t partition,
                             const struct broker_record *record, struct buffer *text,
                             struct error *error);

#endif
