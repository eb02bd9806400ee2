/* SPDX-License-Identifier: Apache-2.0 */
#include "template.h"

#include <stdlib.h>
#include <string.h>

enum { LONGEST_VALUE = 16 * 1024 };

/* Where a parameter stands in the text. */
struct slot {
    size_t start, size;
    size_t value; /* The index of the parameter in the query. */
    bool in_path; /* It stands before the question mark of an address. */
};

struct template
{
    enum template_kind kind;
    const char *text;
    size_t count;
    struct slot slots[];
};

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_letter_or_digit(char c)
{
    return is_letter(c) || (c >= '0' && c <= '9');
}

size_t template_origin_size(const char *url)
{
    size_t scheme = (size_t)(strstr(url, "://") + 3 - url);
    return scheme + strcspn(url + scheme, "/?#");
}

/* Other tools write a parameter as {key}. Outside a path, braces may also be JSON or GraphQL. */
static void warn_of_braces(leat_context *ctx, const char *label, const char *at, bool in_path)
{
    int size = (int)strcspn(at + 1, "{}/?& ");
    bool known = query_is_parameter(at);
    if (is_letter(at[1]) && at[1 + size] == '}' && (known || in_path)) {
        leat_warn_once(ctx, label,
                       "\"%s\" has {%.*s}, which is sent as it stands; a parameter is written "
                       ":%s%.*s",
                       label, size, at + 1, known ? "" : "value.", size, at + 1);
    }
}

leat_status template_read(leat_context *ctx, enum template_kind kind, const char *text,
                          struct query *query, struct template **out)
{
    const char *label = kind == TEMPLATE_URL ? "url" : "headers";
    struct template *template = calloc(1, sizeof *template + strlen(text) * sizeof(struct slot));
    *out = template;
    if (template == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    template->kind = kind;
    template->text = text;
    size_t at = kind == TEMPLATE_URL ? template_origin_size(text) : strcspn(text, ":") + 1;
    bool in_path = kind == TEMPLATE_URL;
    for (; text[at] != 0; at++) {
        in_path = in_path && text[at] != '?';
        if (text[at] == '{') {
            warn_of_braces(ctx, label, text + at, in_path);
        }
        if (text[at] != ':' || !is_letter(text[at + 1])) {
            continue;
        }
        /* A colon inside a word is text, as in /things:batchCreate or urn:topic:orders. But
           /user:key and /v:value.id were probably meant as parameters. */
        bool in_word = is_letter_or_digit(text[at - 1]);
        if (in_word && query_is_parameter(text + at) && strchr("kvh", text[at + 1]) != NULL) {
            leat_warn_once(ctx, label,
                           "\"%s\" has :%.*s directly after a letter or digit, so it is no "
                           "parameter and is sent as it stands",
                           label, (int)strcspn(text + at + 1, "/?&:; "), text + at + 1);
        }
        if (in_word) {
            continue;
        }
        if (!query_is_parameter(text + at)) {
            leat_warn_once(ctx, label,
                           "\"%s\" has :%.*s, which is no parameter and is sent as it stands",
                           label, (int)strcspn(text + at + 1, "/?&:; "), text + at + 1);
            continue;
        }
        struct slot slot = {.start = at, .value = query->count, .in_path = in_path};
        leat_status status = query_add(query, ctx, label, text + at, &slot.size);
        if (status != LEAT_OK) {
            return status;
        }
        template->slots[template->count++] = slot;
        at += slot.size - 1;
    }
    return LEAT_OK;
}

void template_free(struct template *template)
{
    free(template);
}

/* An address keeps the unreserved characters of RFC 3986. A header keeps visible ASCII but for the
   quote and the percent sign, and inner spaces; a server would trim the outer ones. */
static char *encode(char *to, enum template_kind kind, leat_bytes value)
{
    static const char digits[] = "0123456789ABCDEF";
    const char *bytes = value.data;
    for (size_t i = 0; i < value.size; i++) {
        unsigned char c = (unsigned char)bytes[i];
        bool inner = i > 0 && i + 1 < value.size;
        bool plain = kind == TEMPLATE_URL
                         ? is_letter_or_digit(bytes[i]) || (c != 0 && strchr("-._~", c) != NULL)
                         : (c > ' ' && c < 0x7f && c != '%' && c != '"') || (c == ' ' && inner);
        if (plain) {
            *to++ = bytes[i];
        } else {
            *to++ = '%';
            *to++ = digits[c >> 4];
            *to++ = digits[c & 15];
        }
    }
    return to;
}

/* Whether the segment of the path around `at` is empty, "." or "..". Such a segment leads to
   another resource however it is encoded (RFC 3986, section 6.2.2). */
static bool is_special_segment(const char *at)
{
    while (at[-1] != '/') {
        at--;
    }
    size_t size = strcspn(at, "/?#");
    return size <= 2 && strspn(at, ".") == size;
}

static leat_status refuse(const struct template *template, leat_context *ctx,
                          const struct slot *slot, const char *why)
{
    return leat_fail(ctx, LEAT_ERR_RECORD, "%.*s in \"%s\" %s", (int)slot->size,
                     template->text + slot->start,
                     template->kind == TEMPLATE_URL ? "url" : "headers", why);
}

/* Writes the text with the values in it, and notes in `places` where each of them begins. */
static void expand(const struct template *template, const struct query_value *values, char *to,
                   const char **places)
{
    size_t from = 0;
    for (size_t i = 0; i < template->count; i++) {
        const struct slot *slot = &template->slots[i];
        memcpy(to, template->text + from, slot->start - from);
        to += slot->start - from;
        places[i] = to;
        to = encode(to, template->kind, values[slot->value].bytes);
        from = slot->start + slot->size;
    }
    memcpy(to, template->text + from, strlen(template->text + from) + 1);
}

leat_status template_fill(const struct template *template, leat_context *ctx,
                          const struct query_value *values, char **out)
{
    bool url = template->kind == TEMPLATE_URL;
    size_t size = strlen(template->text) + 1;
    *out = NULL;
    for (size_t i = 0; i < template->count; i++) {
        const struct slot *slot = &template->slots[i];
        if (values[slot->value].kind == QUERY_NULL) {
            return url ? refuse(template, ctx, slot, "is null or absent") : LEAT_OK;
        }
        if (values[slot->value].bytes.size > LONGEST_VALUE) {
            return refuse(template, ctx, slot, "is longer than 16 KiB");
        }
        size += 3 * values[slot->value].bytes.size;
    }
    char *text = leat_scratch(ctx, size);
    const char **places = leat_scratch(ctx, (template->count + 1) * sizeof *places);
    expand(template, values, text, places);
    for (size_t i = 0; i < template->count; i++) {
        if (template->slots[i].in_path && is_special_segment(places[i])) {
            return refuse(template, ctx, &template->slots[i],
                          "is empty, \".\" or \"..\", which would lead to another address");
        }
    }
    if (!url && template->count > 0) { /* curl drops "Name:", and sends "Name;" as an empty one. */
        char *colon = strchr(text, ':');
        if (colon[1 + strspn(colon + 1, " \t")] == 0) {
            memcpy(colon, ";", 2);
        }
    }
    *out = text;
    return LEAT_OK;
}
