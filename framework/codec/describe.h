/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes the JSON that a schema's data is decoded to, as a JSON Schema. Beside the formats
 * date, time and date-time of that standard, it uses these:
 *
 *   "number"  decimal, with "precision" and "scale" where they are known
 *   "string"  local-date-time (perhaps with Z), hours (as in -838:59:59), bytes (base64), json
 *
 * The type "any" stands for a value without a fixed form, such as a type within itself.
 */
#ifndef LEAT_CODEC_DESCRIBE_H
#define LEAT_CODEC_DESCRIBE_H

#include "base/bytes.h"
#include "codec/format.h"

/** Appends the description, of the first message for Protobuf. Returns the format of its data. */
enum format_type schema_describe(const struct schema *schema, struct buffer *out);
/** Replaces `out` by the description of what the codec has decoded last, before any `unwrap`.
 *  Returns false if that had no schema, or the same one as at the previous call. */
bool codec_describe_new(struct codec *codec, struct buffer *out);
/** Gives the id in the frame of a key or value, whatever its format. False: it has no frame. */
bool record_find_frame(const leat_record *record, bool key, struct schema_id *id);

#endif
