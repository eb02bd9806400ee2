/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a record's fields for a user's operator, and tells the host what came of it. */
#include "record/json/field_use.h"

static leat_status report(leat_context *ctx, leat_status status, leat_bytes value,
                          const leat_json_field *fields, size_t count)
{
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        leat_note_field_use(ctx, &fields[i]);
    }
    bool is_operator = LEAT_HOST(ctx)->note_field != NULL;
    return status != LEAT_OK && value.data != NULL && is_operator
               ? LEAT_HOST(ctx)->fail_checked(ctx, status, NULL)
               : status;
}

leat_status leat_json_read_checked(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                                   size_t count)
{
    return report(ctx, leat_json_read(ctx, value, fields, count), value, fields, count);
}

leat_status leat_json_object_checked(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                                     size_t count)
{
    return report(ctx, leat_json_object(ctx, value, fields, count), value, fields, count);
}
