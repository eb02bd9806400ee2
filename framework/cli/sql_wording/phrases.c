/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the phrases of phrase_table.h in a message, and writes their replacements. */
#include "base/try.h"
#include "cli/sql_wording/phrase_table.h"
#include "cli/sql_wording/steps.h"
#include "topology/config/keys.h"

#include <inttypes.h>

enum { MATCH_LIMIT = 5 };

struct matches {
    struct bytes items[MATCH_LIMIT];
    int count;
};

/* Returns the end of the match, or NULL. Each wildcard ends where the words after it first fit, so
   nothing is tried twice. */
static const char *match(const char *pattern, const char *at, struct matches *matches)
{
    for (char wildcard = 0;; wildcard = *pattern++) {
        size_t size = strcspn(pattern, "%*");
        size_t most = wildcard == 0 ? 0 : strcspn(at, wildcard == '%' ? " \"" : "");
        size_t skipped = size == 0 ? most : 0;
        while (skipped <= most && strncmp(at + skipped, pattern, size) != 0) {
            skipped++;
        }
        if (skipped > most) {
            return NULL;
        }
        if (wildcard != 0) {
            ensure(matches->count < MATCH_LIMIT);
            matches->items[matches->count++] = (struct bytes){at, skipped};
        }
        at += skipped + size;
        pattern += size;
        if (*pattern == 0) {
            return at;
        }
    }
}

static bool is_in_scope(enum phrase_scope scope, const struct named_node *subject)
{
    if (scope == OF_ANY || subject == NULL) {
        return scope == OF_ANY;
    }
    return scope == OF_NODE ||
           (scope == OF_GENERATED ? subject->is_generated : subject->is_aggregate);
}

/* The interval is rounded up to whole seconds. */
static void append_interval(struct buffer *result, const char *duration)
{
    int64_t ms = 0;
    if (!value_parse_duration(duration, &ms)) {
        buffer_format(result, "an interval of %s", duration);
        return;
    }
    int64_t seconds = ms / 1000 + (ms % 1000 != 0);
    int64_t unit = seconds % 3600 == 0 ? 3600 : seconds % 60 == 0 ? 60 : 1;
    buffer_format(result, "INTERVAL '%" PRId64 "' %s", seconds / unit,
                  unit == 1    ? "SECOND"
                  : unit == 60 ? "MINUTE"
                               : "HOUR");
}

static void append_path(struct translation *translation, const char *key, struct bytes last_match)
{
    const struct named_node *node = job_names_find(translation->names, last_match);
    node = node != NULL ? node : translation->subject;
    bool is_own = config_key_find(config_key_find(config_keys, node->section)->keys, key) != NULL;
    buffer_format(&translation->result, "%s.%s.%s%s", node->section, node->name,
                  is_own ? "" : "params.", key);
}

static void append_origins(struct buffer *result, const struct named_node *subject)
{
    if (subject != NULL && strcmp(subject->section, "sources") == 0) {
        buffer_format(result, "source \"%s\"", subject->name);
    } else {
        buffer_append_text(result, subject != NULL && subject->origins != NULL ? subject->origins
                                                                               : "the source");
    }
}

static void append_sign(struct translation *translation, const char *sign,
                        const struct matches *matches)
{
    struct buffer *result = &translation->result;
    if (sign[1] == 'o') {
        append_origins(result, translation->subject);
        return;
    }
    ensure(translation->subject != NULL || (sign[0] != '@' && sign[1] != 's'));
    if (sign[1] == 's') {
        buffer_format(result, "%s.%s", translation->subject->section, translation->subject->name);
        return;
    }
    ensure(sign[1] >= '1' && sign[1] - '1' < matches->count);
    const struct bytes found = matches->items[sign[1] - '1'];
    AUTO_FREE char *text = memory_format("%.*s", (int)found.size, (const char *)found.data);
    if (sign[0] == '#') {
        append_interval(result, text);
    } else if (sign[0] == '@') {
        append_path(translation, text, matches->items[matches->count - 1]);
    } else {
        buffer_append_text(result, text);
    }
}

const char *translate_phrase(struct translation *translation, const char *at)
{
    for (const struct phrase *phrase = phrase_table; phrase->pattern != NULL; phrase++) {
        if (*phrase->pattern != *at || !is_in_scope(phrase->scope, translation->subject)) {
            continue;
        }
        struct matches matches = {0};
        const char *end = match(phrase->pattern, at, &matches);
        for (const char *next = phrase->replacement; end != NULL && *next != 0; next++) {
            if (strchr("$#@", *next) != NULL) {
                append_sign(translation, next++, &matches);
            } else {
                buffer_append(&translation->result, next, 1);
            }
        }
        if (end != NULL) {
            return end;
        }
    }
    return NULL;
}
