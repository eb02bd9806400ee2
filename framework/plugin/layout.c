/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/layout.h"

#include "base/try.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { MEMBER_LIMIT = 1000 };

static const char kind_letters[] = "riubft"; /* They are stored, and indexed by LEAT_MEMBER_. */

#define REFUSE(error, ...) error_set(error, STATUS_BAD_CONFIG, ERROR_OPERATOR, __VA_ARGS__)

void layout_finish(struct layout *layout)
{
    free(layout->members);
}

static void add_member(struct layout *layout, const struct layout_member *member)
{
    layout->members = memory_resize(layout->members, (layout->member_count + 1) * sizeof *member);
    layout->members[layout->member_count++] = *member;
}

struct layout layout_copy(const struct layout *layout)
{
    struct layout copy = {layout->format, layout->size};
    for (uint32_t i = 0; i < layout->member_count; i++) {
        add_member(&copy, &layout->members[i]);
    }
    return copy;
}

const struct layout_member *layout_find(const struct layout *layout, const char *name)
{
    for (uint32_t i = 0; i < layout->member_count; i++) {
        if (strcmp(layout->members[i].name, name) == 0) {
            return &layout->members[i];
        }
    }
    return NULL;
}

static bool has_valid_type(const struct layout_member *member)
{
    uint32_t size = member->item_size;
    switch (member->kind) {
    case LEAT_MEMBER_SIGNED:
    case LEAT_MEMBER_UNSIGNED:
        return size == 1 || size == 2 || size == 4 || size == 8;
    case LEAT_MEMBER_BOOL:
        return size == 1;
    case LEAT_MEMBER_FLOAT:
        return size == sizeof(float) || size == sizeof(double);
    case LEAT_MEMBER_TEXT:
    case LEAT_MEMBER_BYTES:
        return !member->is_array;
    default:
        return false;
    }
}

/* ---- From a descriptor ---- */

static enum status take_member(struct layout *layout, const leat_member *given, struct error *error)
{
    size_t length = strcspn(given->name, " \n:,");
    if (length == 0 || length > LAYOUT_NAME_LIMIT || given->name[length] != 0) {
        return REFUSE(error,
                      "the name of member \"%.100s\" must have 1 to %d characters, and no blank",
                      given->name, LAYOUT_NAME_LIMIT);
    }
    if (given->offset > layout->size || given->size > layout->size - given->offset) {
        return REFUSE(
            error,
            "member \"%s\" lies beyond the %" PRIu32
            " bytes of \"state_size\"; set that to the size of the struct that \"members\" lists",
            given->name, layout->size);
    }
    if (layout_find(layout, given->name) != NULL) {
        return REFUSE(error, "\"members\" lists \"%s\" twice; remove one", given->name);
    }
    bool is_array = given->item_size > 0;
    struct layout_member member = {.kind = given->kind,
                                   .offset = (uint32_t)given->offset,
                                   .item_size = is_array ? given->item_size : (uint32_t)given->size,
                                   .count = is_array ? (uint32_t)given->size / given->item_size : 1,
                                   .is_array = is_array};
    memcpy(member.name, given->name, length);
    if (!has_valid_type(&member)) {
        return REFUSE(error, "member \"%s\" has no valid kind; describe it with LEAT_MEMBER",
                      given->name);
    }
    add_member(layout, &member);
    return STATUS_OK;
}

static bool is_nested(const leat_member *member)
{
    return member != NULL && strpbrk(member->name, ".[") != NULL;
}

/* Checks the bytes between two members, of which one may be NULL at an end of the struct. Beside a
   member of an inner struct, the padding may be that struct's, whose alignment is not known. */
static enum status check_gap(const struct layout *layout, const leat_member *before,
                             const leat_member *after, struct error *error)
{
    size_t from = before == NULL ? 0 : before->offset + before->size;
    size_t to = after == NULL ? layout->size : after->offset;
    size_t alignment = before == NULL ? 1
                       : after == NULL || is_nested(before) || is_nested(after)
                           ? before->struct_alignment
                           : after->alignment;
    if (before != NULL && after != NULL && to < from) {
        return REFUSE(
            error, "the members \"%s\" and \"%s\" overlap; give their union a name, and list that",
            before->name, after->name);
    }
    if (to > from && to - from >= alignment) {
        return REFUSE(
            error,
            "\"members\" leaves a gap of %zu bytes at offset %zu%s%s%s, which is too large for "
            "padding; list each member with LEAT_MEMBER, and put bit-fields into an inner struct",
            to - from, from, before == NULL ? "" : ", after \"", before == NULL ? "" : before->name,
            before == NULL ? "" : "\"");
    }
    return STATUS_OK;
}

static int compare_offsets(const void *one, const void *other)
{
    const leat_member *first = one, *second = other;
    return (first->offset > second->offset) - (first->offset < second->offset);
}

enum status layout_init(struct layout *layout, const leat_keyed_operator *keyed,
                        struct error *error)
{
    *layout = (struct layout){keyed->state_format, (uint32_t)keyed->state_size};
    if (keyed->members == NULL) {
        return STATUS_OK;
    }
    size_t count = 0;
    for (; keyed->members[count].name != NULL; count++) {
        if (count == MEMBER_LIMIT) {
            return REFUSE(error, "\"members\" has more than %d entries; end it with {0}",
                          MEMBER_LIMIT);
        }
    }
    AUTO_FREE leat_member *sorted = memory_copy(keyed->members, (count + 1) * sizeof *sorted);
    qsort(sorted, count, sizeof *sorted, compare_offsets);
    for (size_t i = 0; i < count; i++) {
        TRY(take_member(layout, &sorted[i], error));
    }
    for (size_t i = 0; i <= count; i++) {
        TRY(check_gap(layout, i == 0 ? NULL : &sorted[i - 1], i == count ? NULL : &sorted[i],
                      error));
    }
    return STATUS_OK;
}

/* ---- As text ---- */

void layout_print(const struct layout *layout, struct buffer *text)
{
    buffer_format(text, "%" PRIu32 "/%" PRIu32, layout->format, layout->size);
    for (uint32_t i = 0; i < layout->member_count; i++) {
        const struct layout_member *member = &layout->members[i];
        buffer_format(text, ",%s:%c%" PRIu32, member->name, kind_letters[member->kind],
                      member->item_size);
        if (member->is_array) {
            buffer_format(text, "x%" PRIu32, member->count);
        }
        buffer_format(text, "@%" PRIu32, member->offset);
    }
}

static bool skip(const char **text, char expected)
{
    bool found = **text == expected;
    *text += found;
    return found;
}

static bool parse_number(const char **text, uint32_t *number)
{
    size_t digits = strspn(*text, "0123456789");
    unsigned long value = strtoul(*text, NULL, 10);
    *number = (uint32_t)value;
    *text += digits;
    return digits > 0 && value <= UINT32_MAX;
}

static bool parse_member(const char **text, struct layout_member *member)
{
    size_t length = strcspn(*text, ":");
    if (length > LAYOUT_NAME_LIMIT) {
        return false;
    }
    memcpy(member->name, *text, length);
    *text += length;
    const char *letter = skip(text, ':') && **text != 0 ? strchr(kind_letters, *(*text)++) : NULL;
    if (letter == NULL || !parse_number(text, &member->item_size)) {
        return false;
    }
    member->kind = (uint32_t)(letter - kind_letters);
    member->is_array = skip(text, 'x');
    return (!member->is_array || parse_number(text, &member->count)) && skip(text, '@') &&
           parse_number(text, &member->offset) && has_valid_type(member);
}

bool layout_parse(struct layout *layout, const char **text)
{
    *layout = (struct layout){0};
    bool good =
        parse_number(text, &layout->format) && skip(text, '/') && parse_number(text, &layout->size);
    while (good && skip(text, ',')) {
        struct layout_member member = {.count = 1};
        good = parse_member(text, &member) &&
               member.offset + (uint64_t)member.item_size * member.count <= layout->size;
        add_member(layout, &member);
    }
    return good;
}

/* ---- Values ---- */

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "an integer begins with its low bytes");

uint64_t layout_read_integer(const struct layout_member *member, const uint8_t *item)
{
    bool negative = member->kind == LEAT_MEMBER_SIGNED && item[member->item_size - 1] >= 0x80;
    uint64_t bits = negative ? UINT64_MAX : 0;
    memcpy(&bits, item, member->item_size);
    return bits;
}

double layout_read_number(const struct layout_member *member, const uint8_t *item)
{
    if (member->kind != LEAT_MEMBER_FLOAT) {
        uint64_t bits = layout_read_integer(member, item);
        return member->kind == LEAT_MEMBER_SIGNED ? (double)(int64_t)bits : (double)bits;
    }
    union {
        float narrow;
        double wide;
    } number = {.wide = 0};
    memcpy(&number, item, member->item_size);
    return member->item_size == sizeof(float) ? (double)number.narrow : number.wide;
}
