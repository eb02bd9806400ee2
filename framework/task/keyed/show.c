/* SPDX-License-Identifier: Apache-2.0 */
#include "task/keyed/show.h"

#include "base/text.h"
#include "base/try.h"
#include "task/keyed/items.h"
#include "task/keyed/upgrade.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* ---- A struct as JSON ---- */

/* Prints as few digits as read back to the same value. JSON has no NaN and no infinity. */
static void print_real(struct buffer *json, double number, bool is_float)
{
    if (!isfinite(number)) {
        buffer_append_text(json, isnan(number) ? "\"NaN\""
                                 : number > 0  ? "\"Infinity\""
                                               : "\"-Infinity\"");
        return;
    }
    char text[32];
    int digits = is_float ? FLT_DIG : DBL_DIG;
    do {
        (void)snprintf(text, sizeof text, "%.*g", digits, number);
    } while (++digits <= DBL_DECIMAL_DIG &&
             islessgreater(is_float ? (double)strtof(text, NULL) : strtod(text, NULL), number));
    buffer_append_text(json, text);
}

static void print_item(struct buffer *json, const struct layout_member *member, const uint8_t *item)
{
    switch (member->kind) {
    case LEAT_MEMBER_SIGNED:
        buffer_format(json, "%" PRId64, (int64_t)layout_read_integer(member, item));
        break;
    case LEAT_MEMBER_UNSIGNED:
        buffer_format(json, "%" PRIu64, layout_read_integer(member, item));
        break;
    case LEAT_MEMBER_BOOL:
        buffer_append_text(json, *item != 0 ? "true" : "false");
        break;
    case LEAT_MEMBER_FLOAT:
        print_real(json, layout_read_number(member, item), member->item_size == sizeof(float));
        break;
    case LEAT_MEMBER_TEXT:
        text_print_json(json, (struct bytes){item, strnlen((const char *)item, member->item_size)});
        break;
    default:
        buffer_append_text(json, "\"");
        for (uint32_t i = 0; i < member->item_size; i++) {
            buffer_format(json, "%02x", item[i]);
        }
        buffer_append_text(json, "\"");
    }
}

static leat_bytes print_struct(struct buffer *json, const struct layout *layout,
                               const uint8_t *state)
{
    for (uint32_t m = 0; m < layout->member_count; m++) {
        const struct layout_member *member = &layout->members[m];
        buffer_append_text(json, m == 0 ? "{" : ",");
        text_print_json(json, bytes_of(member->name));
        buffer_append_text(json, member->is_array ? ":[" : ":");
        for (size_t i = 0; i < member->count; i++) {
            buffer_append_text(json, i == 0 ? "" : ",");
            print_item(json, member, state + member->offset + i * member->item_size);
        }
        buffer_append_text(json, member->is_array ? "]" : "");
    }
    buffer_append_text(json, "}");
    return (leat_bytes){json->data, json->size};
}

/* ---- Keys ---- */

static leat_status show_key(struct keyed *keyed, leat_context *context)
{
    const struct key_state *key = &keyed->key;
    const struct layout *layout = &key->instance->plugin->layout;
    keyed->now_ms = keyed->emit_ms = -1;
    if (key_needs_upgrade(key) && !upgrade_key(keyed)) {
        return LEAT_OK;
    }
    if (keyed->plugin->show == NULL) {
        AUTO(buffer_finish) struct buffer json = {0};
        const leat_record row = {.key = key->key,
                                 .value = layout->member_count > 0
                                              ? print_struct(&json, layout, key->state)
                                              : (leat_bytes){key->state, key->state_size},
                                 .timestamp_ms = -1};
        return leat_forward(context, 0, &row);
    }
    keyed->shown = LEAT_OK;
    leat_status returned = keyed->plugin->show(context, key->state);
    return returned != LEAT_OK ? returned : keyed->shown;
}

/* Each call may get the store of another task, with layouts of its own. The loans end after each
   key, so that a page needs no more memory than its largest key. */
leat_status show_keys(void *self, leat_context *context, leat_bytes from, leat_bytes to)
{
    struct keyed *keyed = self;
    struct key_state *key = &keyed->key;
    leat_status returned = LEAT_OK;
    AUTO(buffer_finish) struct buffer last = {0};
    leat_bytes name = key_state_find(key, from, false, to);
    if (name.data == NULL || !key_state_open(key)) {
        return LEAT_OK;
    }
    while (name.data != NULL && returned == LEAT_OK && !key_has_failed(key)) {
        returned = key_state_load(key, name) ? show_key(keyed, context) : LEAT_OK;
        last.size = 0;
        buffer_append(&last, name.data, name.size);
        items_discard_changes(key);
        loans_end(key->instance);
        name = key_state_find(key, (leat_bytes){buffer_text(&last), last.size}, true, to);
    }
    key->key = (leat_bytes){0};
    return returned;
}
