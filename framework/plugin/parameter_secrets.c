/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/parameter_secrets.h"

#include "base/bytes.h"
#include "base/log.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BLANKS " \t\r\n"

/* One pass over a text, which meets its secrets from left to right. */
struct search {
    const char *rest; /* what is not yet copied to `shown` */
    struct buffer shown;
    bool redacts;
};

static void hide(struct search *search, const char *begin, const char *end)
{
    if (begin < end && begin >= search->rest) {
        buffer_append(&search->shown, search->rest, (size_t)(begin - search->rest));
        buffer_append_text(&search->shown, "(secret)");
        search->rest = end;
    }
}

static void redact(const struct search *search, const char *begin, const char *end)
{
    if (search->redacts) {
        char *password = memory_format("%.*s", (int)(end - begin), begin);
        log_redact(password);
        free(password);
    }
}

/* The text need not be a valid address: a password with a bare "/", "?" or "#" leaves something
   other than a port behind the colon, and then the user part ends at the last "@". */
static void hide_user(struct search *search, const char *text, bool whole)
{
    const char *slashes = strstr(text, "://");
    const char *begin = slashes == NULL ? text : slashes + 3;
    size_t size = strcspn(begin, "/?#");
    const char *colon = *begin == '[' ? NULL : memchr(begin, ':', size);
    const char *end = memrchr(begin, '@', size);
    if (end == NULL && colon != NULL &&
        colon + 1 + strspn(colon + 1, "0123456789") < begin + size) {
        end = strrchr(begin, '@');
    }
    bool has_password = end != NULL && colon != NULL && colon < end;
    if (has_password) {
        redact(search, colon + 1, end);
    }
    if (has_password || (whole && end != NULL)) {
        hide(search, whole ? begin : colon + 1, end);
    }
}

/* Many webhooks have their token in the path, and it may look like any word. */
static void hide_path(struct search *search, const char *text)
{
    const char *slashes = strstr(text, "://");
    const char *at = slashes == NULL ? text : slashes + 3;
    at = at < search->rest ? search->rest : at;
    at += strcspn(at, "/?#");
    if (*at == '/') {
        hide(search, at + 1, at + strcspn(at, "?#"));
    }
}

static void hide_query(struct search *search)
{
    for (const char *at = search->rest + strcspn(search->rest, "?#"); *at != 0;) {
        const char *item = at + 1;
        at = item + strcspn(item, "&");
        /* An item without a value may be a token, whose padding looks like an empty value. */
        const char *equals = memchr(item, '=', (size_t)(at - item));
        bool named = equals != NULL && equals + strspn(equals, "=") < at;
        hide(search, named ? equals + 1 : item, at);
    }
}

/* Finds password=WORD and password = 'some words', as libpq reads them, also in a query. */
static void hide_settings(struct search *search, bool address)
{
    static const char *const names[] = {"password", "passwd", "pwd"};
    for (const char *at = search->rest; *at != 0; at++) {
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            if (strncasecmp(at, names[i], strlen(names[i])) != 0) {
                continue;
            }
            const char *value = at + strlen(names[i]);
            value += strspn(value, BLANKS);
            if (*value != '=') {
                continue;
            }
            value += 1 + strspn(value + 1, BLANKS);
            const char *ends = *value == '\'' ? "'" : address ? "&" : BLANKS;
            value += *value == '\'';
            const char *end = value;
            while (*end != 0 && strchr(ends, *end) == NULL) {
                end += *end == '\\' && end[1] != 0 ? 2 : 1;
            }
            redact(search, value, end);
            hide(search, value, end);
        }
    }
}

static char *search_text(const char *name, const char *text, bool redacts)
{
    struct search search = {.rest = text, .redacts = redacts};
    if (strcmp(name, "url") == 0) {
        hide_user(&search, text, true);
        hide_path(&search, text);
        hide_query(&search);
    } else if (strcmp(name, "headers") == 0) {
        const char *value = text + strcspn(text, ":=" BLANKS);
        hide(&search, value + strspn(value, ":=" BLANKS), text + strlen(text));
    } else if (strcmp(name, "user") == 0 && strchr(text, ':') != NULL) {
        hide(&search, strchr(text, ':') + 1, text + strlen(text));
    } else if (strcmp(name, "token_command") == 0) {
        const char *program = text + strspn(text, BLANKS);
        const char *rest = program + strcspn(program, "=" BLANKS);
        hide(&search, rest + strspn(rest, "=" BLANKS), text + strlen(text));
    } else if (strcmp(name, "connection") == 0) {
        bool address = text[strcspn(text, ":=")] == ':';
        if (address) {
            hide_user(&search, text, false);
        }
        hide_settings(&search, address);
    }
    char *shown = memory_format("%s%s", buffer_text(&search.shown), search.rest);
    buffer_finish(&search.shown);
    return shown;
}

char *parameter_secrets_hide(const char *name, const char *text)
{
    return search_text(name, text, false);
}

void parameter_secrets_redact(const char *name, const char *text)
{
    free(search_text(name, text, true));
}
