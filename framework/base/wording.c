/* SPDX-License-Identifier: Apache-2.0 */
#include "base/wording.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

const struct wording_statement *wording_find(const char *node)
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
    const struct wording_statement *statement = wording_find(node);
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
    const struct wording_statement *statement = wording_find(node);
    return statement == NULL ? wording_format("node \"%s\"", node)
                             : wording_format("%s \"%s\"", statement->kind, statement->name);
}

struct leat_words wording_name(const char *node)
{
    return wording_find(node) == NULL ? wording_format("\"%s\"", node) : wording_node(node);
}

struct leat_words wording_origins(const char *node)
{
    const struct wording_statement *statement = wording_find(node);
    return wording_format("%s", statement == NULL ? "the source" : statement->origins);
}

/* ---- Settings ---- */

struct leat_words wording_setting(const char *key, const char *value)
{
    bool is_bare = strcmp(value, "true") == 0 || strcmp(value, "false") == 0 ||
                   (*value != 0 && value[strspn(value, "0123456789")] == 0);
    const char *quote = is_bare ? "" : wording_either("\"", "'");
    const char *dot = strchr(key, '.');
    key = job.is_sql || dot == NULL ? key : dot + 1;
    return wording_format(wording_either("\"%s\": %s%s%s", "%s = %s%s%s"), key, quote, value,
                          quote);
}

/* Milliseconds are rounded up to whole seconds. */
static struct leat_words print_watermark(const char *node, const char *duration)
{
    char *unit = NULL;
    long long count = strtoll(duration, &unit, 10);
    bool is_ms = strcmp(unit, "ms") == 0;
    const char *name = is_ms || *unit == 's' ? "SECOND"
                       : *unit == 'm'        ? "MINUTE"
                       : *unit == 'h'        ? "HOUR"
                                             : "DAY";
    return wording_format("INTERVAL '%lld' %s in the WATERMARK of %s",
                          is_ms ? (count + 999) / 1000 : count, name, wording_origins(node).text);
}

struct leat_words wording_setting_on(const char *node, const char *key, const char *value)
{
    const struct wording_statement *statement = wording_find(node);
    key = strcmp(key, "grace") == 0 ? "params.grace" : key; /* The plan has it by its bare name. */
    const struct leat_words setting = wording_setting(key, value);
    if (statement != NULL && statement->is_generated) {
        return strcmp(key, "params.grace") == 0 || strcmp(key, "params.history") == 0
                   ? print_watermark(node, value)
                   : wording_format("SET %s.%s.%s", statement->section, node, setting.text);
    }
    return wording_format(wording_either("%s on %s", "%s in the WITH of %s"), setting.text,
                          wording_name(node).text);
}

struct leat_words wording_setting_here(const char *node, const char *key, const char *value)
{
    return job.is_sql ? wording_setting_on(node, key, value)
                      : wording_format("%s on this node", wording_setting(key, value).text);
}

struct leat_words wording_advise(const char *node, const char *key, const char *value)
{
    const struct leat_words setting = wording_setting_here(node, key, value);
    if (wording_is_view(node) && !wording_find(node)->has_own_order && strcmp(key, "order") == 0 &&
        isdigit((unsigned char)*value)) {
        return wording_format("write %s, or %s", print_watermark(node, value).text, setting.text);
    }
    return wording_format(wording_either("set %s", "write %s"), setting.text);
}

struct leat_words wording_source_key(const char *node, const char *key)
{
    return wording_format(wording_either("\"%s\" of %s", "%s in the WITH of %s"), key,
                          wording_origins(node).text);
}

struct leat_words wording_advise_source(const char *node, const char *key, const char *value)
{
    return job.is_sql ? wording_format("write %s in the WITH of %s",
                                       wording_setting(key, value).text, wording_origins(node).text)
                      : wording_format("set \"%s\" of the source to \"%s\"", key, value);
}

struct leat_words wording_advise_job(const char *key, const char *example)
{
    return job.is_sql ? wording_format("write SET %s", wording_setting(key, example).text)
                      : wording_format("set \"%s\"", key);
}
