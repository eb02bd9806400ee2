/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the host of each field that a plugin uses through leat/json.h. */
#ifndef LEAT_RECORD_FIELD_USE_H
#define LEAT_RECORD_FIELD_USE_H

#include "leat/json.h"

/** Does nothing for a field without a name, or in a sink plugin, whose host takes no such notes. */
static inline void leat_note_field_use(leat_context *ctx, const leat_json_field *field)
{
    if (field->name != NULL && LEAT_HOST(ctx)->note_field != NULL) {
        LEAT_HOST(ctx)->note_field(ctx, field->name, field->kind != LEAT_JSON_ABSENT);
    }
}

#endif
