/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/ignored.h"

#include "record/extensions/sink_input.h"
#include "record/extensions/wording.h"
#include "record/utf8.h"

leat_status ignored_check(leat_context *ctx, const char *target, leat_bytes name,
                          const leat_json_field *value)
{
    if (value->kind == LEAT_JSON_NULL || leat_is_ignored(leat_sink_input(ctx).ignored, name)) {
        return LEAT_OK;
    }
    const struct leat_excerpt field = leat_utf8_excerpt(name.data, name.size);
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "%s has no column for the field \"%s\"; add the column, or leave the field out "
        "with %s%s%s",
        target, field.text, leat_words_either(ctx, "\"ignore\": [\"", "ignore = ARRAY['"),
        field.text, leat_words_either(ctx, "\"] on the sink", "'] in the WITH of the sink"));
}
