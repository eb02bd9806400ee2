/* SPDX-License-Identifier: Apache-2.0 */
/* The headers by which the plugin part_upsert tells a sink with `upsert` which row to delete. */
#ifndef LEAT_RECORD_REPLACED_ROWS_H
#define LEAT_RECORD_REPLACED_ROWS_H

/** This is the row that the record's key had until now. It is empty if none is known. */
#define LEAT_REPLACES_HEADER "leat.replaces"
/** A tombstone whose key has no known row also has this: what the key tells of that row. */
#define LEAT_MAY_REPLACE_HEADER "leat.may_replace"
/** As the last header, it chooses the partition of a sink's internal topic in place of the key. */
#define LEAT_PARTITION_KEY_HEADER "leat.partition_key"

#endif
