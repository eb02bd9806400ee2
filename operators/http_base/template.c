/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/template.h"

#include "base/try.h"
#include "record/ascii.h"
#include "record/net/percent.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { LONGEST_VALUE = 16 * 1024, CODE_SIZE = 4 };
#define LAST_MS INT64_C(253402300799999) /* the end of the year 9999 */

/* Where a parameter or a % code stands in the text. */
struct slot {
    size_t start, size;
    size_t value; /* The index of the parameter in the query. */
    char code;    /* The character behind a percent sign, or 0 for a parameter. */
    bool in_path; /* It stands before the question mark of an address. */
};

struct template
{
    const struct template_rules *rules;
    const char *text;
    size_t size, count;
    bool dated;
    struct slot slots[];
};

static bool is_letter_or_digit(char c)
{
    return ascii_is_letter(c) || (c >= '0' && c <= '9');
}

size_t template_origin_size(const char *url)
{
    size_t scheme = (size_t)(strstr(url, "://") + 3 - url);
    return scheme + strcspn(url + scheme, "/?#");
}

/* ---- Reading ---- */

/* Other tools write a parameter as {key}. Outside a path, braces may also be JSON or GraphQL. */
static leat_status check_braces(leat_context *ctx, const char *label, const char *at, bool in_path)
{
    int size = (int)strcspn(at + 1, "{}/?& ");
    bool known = query_is_parameter(at);
    if (ascii_is_letter(at[1]) && at[1 + size] == '}' && (known || in_path)) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"%s\" has {%.*s}, which would be sent as it stands; a parameter is written "
            ":%s%.*s",
            label, size, at + 1, known ? "" : "value.", size, at + 1);
    }
    return LEAT_OK;
}

/* Sets whether the colon at `at` begins a parameter, and refuses one that was probably meant to. */
static leat_status read_colon(const struct template *template, leat_context *ctx, size_t at,
                              bool *is_parameter)
{
    const struct template_rules *rules = template->rules;
    const char *colon = template->text + at;
    const struct slot *last = template->count == 0 ? NULL : &template->slots[template->count - 1];
    bool follows = rules->kind == TEMPLATE_NAME && last != NULL && last->start + last->size == at;
    /* A colon inside a word is text, as in /things:batchCreate or urn:topic:orders. But
       /user:key and /v:value.id were probably meant as parameters. */
    bool in_word = at > 0 && is_letter_or_digit(colon[-1]) && !follows;
    bool known = query_is_parameter(colon);
    *is_parameter = known && !in_word;
    if (in_word ? !known || strchr("kvh", colon[1]) == NULL : known) {
        return LEAT_OK;
    }
    /* A header has no other way to hold such a text, and its text may be a token. */
    if (rules->kind == TEMPLATE_HEADER) {
        leat_warn_once(ctx, rules->label,
                       "the header %.*s has a colon and a word that are sent as they stand; a "
                       "parameter is written like :key or :value.id, after no letter or digit",
                       (int)strcspn(template->text, ":"), template->text);
        return LEAT_OK;
    }
    int size = (int)strcspn(colon + 1, "/?&:; ");
    return leat_fail(
        ctx, LEAT_ERR_FATAL, "\"%s\" has :%.*s, which is not a parameter%s%.*s%s", rules->label,
        size, colon + 1,
        in_word ? " directly after a letter or digit; put a sign between them, as in -:"
                : "; a field is written :value.",
        size, colon + 1, rules->kind == TEMPLATE_URL ? ". Write %3A for a colon that is text" : "");
}

static leat_status read_code(struct template *template, leat_context *ctx, struct slot *slot)
{
    slot->code = template->text[slot->start + 1];
    slot->size = 2;
    if (slot->code == 0 || strchr("YmdH%", slot->code) == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"%s\" has %.2s; there are %%Y, %%m, %%d and %%H, and %%%% for a percent "
                         "sign",
                         template->rules->label, template->text + slot->start);
    }
    template->dated = template->dated || slot->code != '%';
    return LEAT_OK;
}

leat_status template_read(leat_context *ctx, const struct template_rules *rules, const char *text,
                          struct query *query, struct template **out)
{
    struct template *template = calloc(1, sizeof *template + strlen(text) * sizeof(struct slot));
    *out = template;
    if (template == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    *template = (struct template){.rules = rules, .text = text, .size = strlen(text)};
    bool in_path = rules->kind == TEMPLATE_URL;
    size_t at = in_path                          ? template_origin_size(text)
                : rules->kind == TEMPLATE_HEADER ? strcspn(text, ":") + 1
                                                 : 0;
    for (; at < template->size; at++) {
        in_path = in_path && text[at] != '?';
        if (text[at] == '{') {
            TRY(check_braces(ctx, rules->label, text + at,
                             in_path || rules->kind == TEMPLATE_NAME));
        }
        bool code = rules->dated && text[at] == '%';
        bool is_parameter = false;
        if (text[at] == ':' && ascii_is_letter(text[at + 1])) {
            TRY(read_colon(template, ctx, at, &is_parameter));
        }
        if (!code && !is_parameter) {
            continue;
        }
        struct slot slot = {.start = at, .value = query->count, .in_path = in_path};
        TRY(code ? read_code(template, ctx, &slot)
                 : query_add(query, ctx, rules->label, text + at, &slot.size));
        template->slots[template->count++] = slot;
        at += slot.size - 1;
    }
    return LEAT_OK;
}

void template_set_rules(struct template *template, const struct template_rules *rules)
{
    template->rules = rules;
}

void template_free(struct template *template)
{
    free(template);
}

bool template_is_constant(const struct template *template)
{
    return template->count == 0;
}

bool template_is_dated(const struct template *template)
{
    return template->dated;
}

/* ---- Values ---- */

static char *put_byte(char *to, char byte, bool plain)
{
    if (plain) {
        *to = byte;
        return to + 1;
    }
    return leat_percent_encode_byte(to, (uint8_t)byte);
}

/* A header keeps visible ASCII but for the quote and the percent sign, and inner spaces; a server
   would trim the outer ones. */
static char *encode_header(char *to, leat_bytes value)
{
    const char *bytes = value.data;
    for (size_t i = 0; i < value.size; i++) {
        unsigned char c = (unsigned char)bytes[i];
        bool inner = i > 0 && i + 1 < value.size;
        to = put_byte(to, bytes[i],
                      (c > ' ' && c < 0x7f && c != '%' && c != '"') || (c == ' ' && inner));
    }
    return to;
}

/* NULL: the rules refuse the value. */
static char *put_value(char *to, const struct template_rules *rules,
                       const struct query_value *value, bool first)
{
    if (value->kind == QUERY_NULL) {
        return mempcpy(to, rules->null_text, strlen(rules->null_text));
    }
    if (rules->kind == TEMPLATE_URL) { /* These are the unreserved characters of RFC 3986. */
        return leat_percent_encode(to, value->bytes, "-._~");
    }
    if (rules->kind == TEMPLATE_HEADER) {
        return encode_header(to, value->bytes);
    }
    return rules->encode != NULL ? rules->encode(to, value->bytes, first)
                                 : mempcpy(to, value->bytes.data, value->bytes.size);
}

static char *put_code(char *to, char code, const struct tm *date)
{
    if (code == '%') {
        return put_byte(to, code, true);
    }
    int number = code == 'Y'   ? date->tm_year + 1900
                 : code == 'm' ? date->tm_mon + 1
                 : code == 'd' ? date->tm_mday
                               : date->tm_hour;
    for (int unit = code == 'Y' ? 1000 : 10; unit > 0; unit /= 10) {
        *to++ = (char)('0' + number / unit % 10);
    }
    return to;
}

/* ---- Filling ---- */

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
                     template->text + slot->start, template->rules->label, why);
}

/* Finds the most bytes that the filled text can have. 0: it is a header that is left out. */
static leat_status measure(const struct template *template, leat_context *ctx,
                           const struct query_value *values, size_t *size)
{
    const struct template_rules *rules = template->rules;
    *size = template->size + 2;
    for (size_t i = 0; i < template->count; i++) {
        const struct slot *slot = &template->slots[i];
        const struct query_value *value = slot->code == 0 ? &values[slot->value] : NULL;
        if (value == NULL) {
            *size += CODE_SIZE;
        } else if (value->kind == QUERY_NULL && rules->kind == TEMPLATE_HEADER) {
            *size = 0;
            break;
        } else if (value->kind == QUERY_NULL && rules->null_text == NULL) {
            return refuse(template, ctx, slot, "is null or absent");
        } else if (value->bytes.size > LONGEST_VALUE) {
            return refuse(template, ctx, slot, "is longer than 16 KiB");
        } else {
            *size += value->kind == QUERY_NULL ? strlen(rules->null_text) : 3 * value->bytes.size;
        }
    }
    return LEAT_OK;
}

/* Writes the text with the values in it, and sets its size. */
static leat_status expand(const struct template *template, leat_context *ctx,
                          const struct query_value *values, const struct tm *date, char *text,
                          size_t *size)
{
    const char **places = leat_scratch(ctx, (template->count + 1) * sizeof *places);
    char *to = text;
    size_t from = 0;
    for (size_t i = 0; i < template->count; i++) {
        const struct slot *slot = &template->slots[i];
        places[i] = to = mempcpy(to, template->text + from, slot->start - from);
        to = slot->code != 0 ? put_code(to, slot->code, date)
                             : put_value(to, template->rules, &values[slot->value], to == text);
        if (to == NULL) {
            return refuse(template, ctx, slot, template->rules->refusal);
        }
        from = slot->start + slot->size;
    }
    *size = (size_t)(stpcpy(to, template->text + from) - text);
    for (size_t i = 0; i < template->count; i++) {
        if (template->slots[i].in_path && is_special_segment(places[i])) {
            return refuse(template, ctx, &template->slots[i],
                          "is empty, \".\" or \"..\", which would lead to another address");
        }
    }
    return LEAT_OK;
}

leat_status template_fill(const struct template *template, leat_context *ctx,
                          const struct query_value *values, int64_t timestamp_ms, leat_bytes *out)
{
    *out = (leat_bytes){0};
    struct tm date = {0};
    const time_t seconds = timestamp_ms / 1000;
    if (template->dated &&
        (timestamp_ms < 0 || timestamp_ms > LAST_MS || gmtime_r(&seconds, &date) == NULL)) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "\"%s\" has a %% code, but the record has no timestamp between 1970 and "
                         "9999",
                         template->rules->label);
    }
    size_t size = 0;
    TRY(measure(template, ctx, values, &size));
    if (size == 0) {
        return LEAT_OK;
    }
    char *text = leat_scratch(ctx, size);
    TRY(expand(template, ctx, values, &date, text, &size));
    if (template->rules->kind == TEMPLATE_HEADER && template->count > 0) {
        char *colon =
            strchr(text, ':'); /* curl drops "Name:", and sends "Name;" as an empty one. */
        if (colon[1 + strspn(colon + 1, " \t")] == 0) {
            size = (size_t)(stpcpy(colon, ";") - text);
        }
    }
    *out = (leat_bytes){text, size};
    return LEAT_OK;
}
