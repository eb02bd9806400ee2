/* SPDX-License-Identifier: Apache-2.0 */
#include "base/wording.h"

#include "base/bytes.h"
#include "base/value.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PARAMS "params."

static struct {
    bool is_sql;
    const struct wording_statement *statements;
    size_t count;
} job;

void wording_use_sql(const struct wording_statement *statements, size_t count)
{
    if (job.count == 0) {
        job.is_sql = true;
        job.statements = statements;
        job.count = count;
    }
}

bool wording_is_sql(void)
{
    return job.is_sql;
}

/* Returns NULL for a job in JSON, and for a node that the file does not have. */
static const struct wording_statement *find(const char *node)
{
    for (size_t i = 0; node != NULL && i < job.count; i++) {
        if (strcmp(job.statements[i].node, node) == 0) {
            return &job.statements[i];
        }
    }
    return NULL;
}

bool wording_is_view(const char *node)
{
    const struct wording_statement *statement = find(node);
    return statement != NULL && statement->is_generated;
}

struct leat_words wording_format(const char *format, ...)
{
    struct leat_words words;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(words.text, sizeof words.text, format, arguments);
    va_end(arguments);
    return words;
}

/* ---- Nodes ---- */

struct leat_words wording_node(const char *node)
{
    const struct wording_statement *statement = find(node);
    return statement == NULL ? wording_format("node \"%s\"", node)
                             : wording_format("%s \"%s\"", statement->kind, statement->name);
}

struct leat_words wording_name(const char *node)
{
    return find(node) == NULL ? wording_format("\"%s\"", node) : wording_node(node);
}

struct leat_words wording_origins(const char *node)
{
    const struct wording_statement *statement = find(node);
    return wording_format("%s", statement == NULL ? "the source" : statement->origins);
}

/* ---- Settings ---- */

struct leat_words wording_setting(const char *key, const char *value)
{
    bool is_bare = strcmp(value, "true") == 0 || strcmp(value, "false") == 0 ||
                   (*value != 0 && value[strspn(value, "0123456789")] == 0);
    const char *quote = is_bare ? "" : wording_either("\"", "'");
    if (!job.is_sql && strncmp(key, PARAMS, strlen(PARAMS)) == 0) {
        key += strlen(PARAMS);
    }
    return wording_format(wording_either("\"%s\": %s%s%s", "%s = %s%s%s"), key, quote, value,
                          quote);
}

struct leat_words wording_setting_on(const char *node, const char *key, const char *value)
{
    const struct wording_statement *statement = find(node);
    const struct leat_words setting = wording_setting(key, value);
    if (statement != NULL && statement->is_generated) {
        return wording_format("SET %s.%s.%s", statement->section, node, setting.text);
    }
    return wording_format(wording_either("%s on %s", "%s in the WITH of %s"), setting.text,
                          wording_name(node).text);
}

struct leat_words wording_setting_here(const char *node, const char *key, const char *value)
{
    return job.is_sql ? wording_setting_on(node, key, value)
                      : wording_format("%s on this node", wording_setting(key, value).text);
}

/* The interval is rounded up to whole seconds. */
struct leat_words wording_watermark(const char *node, const char *duration)
{
    int64_t ms = 0;
    ensure(value_parse_duration(duration, &ms));
    int64_t seconds = ms / 1000 + (ms % 1000 != 0);
    int64_t unit = seconds % 3600 == 0 ? 3600 : seconds % 60 == 0 ? 60 : 1;
    const char *unit_name = unit == 1 ? "SECOND" : unit == 60 ? "MINUTE" : "HOUR";
    return wording_format("INTERVAL '%" PRId64 "' %s in the WATERMARK of %s", seconds / unit,
                          unit_name, wording_origins(node).text);
}

static char *(*translator)(const char *message);

void wording_set(char *(*translate)(const char *message))
{
    translator = translate;
}

char *wording_of(const char *message)
{
    return translator == NULL ? memory_text(message) : translator(message);
}

void wording_apply(char *message, size_t size)
{
    if (translator != NULL) {
        char *shown = translator(message);
        (void)snprintf(message, size, "%s", shown);
        free(shown);
    }
}
