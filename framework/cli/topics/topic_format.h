/* SPDX-License-Identifier: Apache-2.0 */
/* The formats of a topic as `produce` and `consume` apply them: those that a source or a sink of
 * the topology file gives it. */
#ifndef LEAT_CLI_TOPIC_FORMAT_H
#define LEAT_CLI_TOPIC_FORMAT_H

#include "cli/input/csv.h"
#include "cli/topics/record_format.h"
#include "topology/config.h"

struct topic_format;

/** The config and the topic's name must outlive it. Signals must be prepared (cli/stop.h). */
struct topic_format *topic_format_create(const struct config *config, const char *topic);
/** The same for a topic that this source is given, even if its pattern does not match it. A
 *  format in C without `encode` then takes the data as it is. */
struct topic_format *topic_format_of_source(const struct config *config,
                                            const struct config_source *source, const char *topic);
/** Takes NULL. */
void topic_format_destroy(struct topic_format *format);

/* Both replace the record's views by ones that are valid until the next call. Both may wait for
 * the registry. */

/** A record that does not decode stays as it is, with a warning. */
enum status topic_format_decode(struct topic_format *format, int32_t partition,
                                struct broker_record *record, struct error *error);
/** A record without a key gets the primary key that a source of the topic declares. */
enum status topic_format_encode(struct topic_format *format, struct record_input *record,
                                struct error *error);
/** Decodes as the topic's source does, and leaves the views of the two above valid.
 *  STATUS_BAD_RECORD: the record is unchanged. */
enum status topic_format_read(struct topic_format *format, leat_record *record,
                              struct error *error);
/** Whether the line is the header row of a source's `csv`. */
bool topic_format_is_header(const struct topic_format *format, struct bytes line);
/** Prepares for values that are made of the cells of a CSV file, and gives their types.
 *  It may wait for the registry. */
enum status topic_format_take_cells(struct topic_format *format, struct cell_types *types,
                                    struct error *error);

#endif
