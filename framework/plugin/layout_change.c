/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/layout_change.h"

#include "base/try.h"

#include <inttypes.h>
#include <string.h>

#define USE_UPGRADE "raise \"state_format\", and convert the state in an \"upgrade\" callback"

/* ---- Members ---- */

/* Returns whether `to` holds every value of `from`. */
static bool holds(const struct layout_member *to, const struct layout_member *from)
{
    if (to->is_array != from->is_array || to->count < from->count) {
        return false;
    }
    if (to->kind == from->kind) {
        return to->kind == LEAT_MEMBER_BYTES ? to->item_size == from->item_size
                                             : to->item_size >= from->item_size;
    }
    bool has_sign = to->kind == LEAT_MEMBER_SIGNED || to->kind == LEAT_MEMBER_FLOAT;
    if (from->kind == LEAT_MEMBER_BOOL) {
        return has_sign || to->kind == LEAT_MEMBER_UNSIGNED;
    }
    return (from->kind == LEAT_MEMBER_SIGNED || from->kind == LEAT_MEMBER_UNSIGNED) && has_sign &&
           to->item_size > from->item_size;
}

static bool has_same_items(const struct layout_member *one, const struct layout_member *other)
{
    return one->kind == other->kind && one->item_size == other->item_size;
}

static void print_type(struct buffer *text, const struct layout_member *member)
{
    if (member->kind == LEAT_MEMBER_BYTES) {
        buffer_format(text, "%" PRIu32 " bytes", member->item_size);
    } else if (member->kind == LEAT_MEMBER_TEXT) {
        buffer_format(text, "char[%" PRIu32 "]", member->item_size);
    } else if (member->kind == LEAT_MEMBER_BOOL) {
        buffer_append_text(text, "bool");
    } else if (member->kind == LEAT_MEMBER_FLOAT) {
        buffer_append_text(text, member->item_size == sizeof(float) ? "float" : "double");
    } else {
        buffer_format(text, "%sint%" PRIu32 "_t", member->kind == LEAT_MEMBER_UNSIGNED ? "u" : "",
                      8 * member->item_size);
    }
    if (member->is_array) {
        buffer_format(text, "[%" PRIu32 "]", member->count);
    }
}

/* Lists the members of `layout` that `other` lacks, as far as a message has room for them. */
static struct buffer list_missing(const struct layout *layout, const struct layout *other)
{
    enum { ROOM = 100 };
    struct buffer names = {0};
    int unnamed = 0;
    for (uint32_t i = 0; i < layout->member_count; i++) {
        if (layout_find(other, layout->members[i].name) != NULL) {
            continue;
        }
        if (names.size < ROOM) {
            buffer_format(&names, "%s\"%s\"", names.size > 0 ? ", " : "", layout->members[i].name);
        } else {
            unnamed += 1;
        }
    }
    if (unnamed > 0) {
        buffer_format(&names, " and %d more", unnamed);
    }
    return names;
}

static enum layout_change compare_members(const struct layout *own, const struct layout *stored,
                                          struct buffer *text)
{
    bool same = own->size == stored->size && own->member_count == stored->member_count;
    for (uint32_t i = 0; i < own->member_count; i++) {
        const struct layout_member *member = &own->members[i];
        const struct layout_member *old = layout_find(stored, member->name);
        if (old != NULL && !holds(member, old)) {
            buffer_format(text, "its member \"%s\" changes from ", member->name);
            print_type(text, old);
            buffer_append_text(text, " to ");
            print_type(text, member);
            buffer_append_text(text, ", which may not keep its value; undo that, or " USE_UPGRADE);
            return LAYOUT_REFUSED;
        }
        same = same && old != NULL && has_same_items(member, old) && member->count == old->count &&
               member->offset == old->offset;
    }
    if (same) {
        return LAYOUT_SAME;
    }
    AUTO(buffer_finish) struct buffer removed = list_missing(stored, own);
    AUTO(buffer_finish) struct buffer added = list_missing(own, stored);
    if (removed.size > 0 && added.size > 0) {
        buffer_format(text,
                      "its struct loses %s and gains %s, which may be a new name; to keep the "
                      "value, " USE_UPGRADE ". To drop it, first run a build that only removes it",
                      buffer_text(&removed), buffer_text(&added));
        return LAYOUT_REFUSED;
    }
    buffer_append_text(text, "its struct has changed, and its members keep their values by name");
    if (removed.size > 0) {
        buffer_format(text, "; removed, with the stored values: %s", buffer_text(&removed));
    } else if (added.size > 0) {
        buffer_format(text, "; new, and zero at first: %s", buffer_text(&added));
    }
    return LAYOUT_CONVERTED;
}

/* ---- Layouts ---- */

static enum layout_change compare_bytes(const struct layout *own, const struct layout *stored,
                                        struct buffer *text)
{
    if (own->size < stored->size) {
        buffer_format(text,
                      "its \"state_size\" is %" PRIu32 ", but the stored structs have %" PRIu32
                      " bytes, and a struct may only grow unless the stored build lists "
                      "\"members\"; " USE_UPGRADE ". Or " LAYOUT_START_EMPTY,
                      own->size, stored->size);
        return LAYOUT_REFUSED;
    }
    if (own->size > stored->size) {
        buffer_format(text,
                      "its struct grows from %" PRIu32 " to %" PRIu32
                      " bytes, and the new ones are zero; the old "
                      "plugin cannot read this state afterwards%s",
                      stored->size, own->size, own->member_count > 0 ? "; " : "");
    }
    if (own->member_count > 0) {
        buffer_append_text(text,
                           "this is its first build with \"members\", so it must keep the layout "
                           "of the stored structs, and only a later build may change it");
    }
    return own->size > stored->size || own->member_count > 0 ? LAYOUT_ADOPTED : LAYOUT_SAME;
}

enum layout_change layout_compare(const struct plugin *plugin, const struct layout *stored,
                                  uint32_t oldest_format, struct buffer *text)
{
    const struct layout *own = &plugin->layout;
    bool upgrades = plugin->keyed.upgrade != NULL;
    if (own->format < stored->format || (own->format > stored->format && !upgrades)) {
        buffer_format(text,
                      "its state has another \"state_format\": %" PRIu32 ", and not %" PRIu32
                      "; %s" LAYOUT_START_EMPTY,
                      stored->format, own->format,
                      own->format > stored->format ? "convert it in an \"upgrade\" callback. Or "
                                                   : "");
        return LAYOUT_REFUSED;
    }
    if (own->format > stored->format) {
        buffer_format(
            text,
            "\"upgrade\" converts each key from \"state_format\" %" PRIu32 "%s to %" PRIu32
            " at its next record or timer; the old plugin cannot read this state afterwards",
            oldest_format, oldest_format < stored->format ? " or later" : "", own->format);
        return LAYOUT_CONVERTED;
    }
    if (oldest_format < own->format && !upgrades) {
        buffer_format(text,
                      "some keys may still have \"state_format\" %" PRIu32
                      ", but this build has no \"upgrade\"; put that callback back",
                      oldest_format);
        return LAYOUT_REFUSED;
    }
    if (stored->member_count > 0 && own->member_count == 0) {
        buffer_append_text(text, "its state was written with \"members\", but this build lists "
                                 "none; list them again, or " USE_UPGRADE);
        return LAYOUT_REFUSED;
    }
    return stored->member_count > 0 ? compare_members(own, stored, text)
                                    : compare_bytes(own, stored, text);
}

/* ---- Converting ---- */

static void widen_number(const struct layout_member *from, const uint8_t *old,
                         const struct layout_member *to, uint8_t *item)
{
    if (to->kind != LEAT_MEMBER_FLOAT) {
        memcpy(item, &(uint64_t){layout_read_integer(from, old)}, to->item_size);
    } else if (to->item_size == sizeof(float)) {
        memcpy(item, &(float){(float)layout_read_number(from, old)}, sizeof(float));
    } else {
        memcpy(item, &(double){layout_read_number(from, old)}, sizeof(double));
    }
}

void layout_convert(const struct layout *from, const uint8_t *old, const struct layout *to,
                    uint8_t *converted)
{
    memset(converted, 0, to->size);
    for (uint32_t m = 0; m < to->member_count; m++) {
        const struct layout_member *member = &to->members[m];
        const struct layout_member *source = layout_find(from, member->name);
        if (source == NULL) {
            continue;
        }
        ensure(holds(member, source));
        if (has_same_items(member, source) || member->kind == LEAT_MEMBER_TEXT) {
            memcpy(converted + member->offset, old + source->offset, layout_member_size(source));
            continue;
        }
        for (size_t i = 0; i < source->count; i++) {
            widen_number(source, old + source->offset + i * source->item_size, member,
                         converted + member->offset + i * member->item_size);
        }
    }
}
