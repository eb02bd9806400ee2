/* SPDX-License-Identifier: Apache-2.0 */
#include "base/log.h"

#include "base/bytes.h"
#include "base/status.h"
#include "base/text.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LOG_LINE_SIZE = 4096, LOG_SECRET_COUNT = 64 };

/* The one global that threads share; `lock` guards all but `level`. */
static struct {
    pthread_mutex_t lock;
    atomic_int level;
    char *debug; /* ",transaction,state," or NULL */
    void (*write_line)(void *, const char *);
    void *opaque;
    char *secrets[LOG_SECRET_COUNT];
    size_t secret_count;
    atomic_bool any_debug;
    bool json;
    const char *const *hidden; /* See log_hide. It may be NULL. */
} sink = {.lock = PTHREAD_MUTEX_INITIALIZER, .level = LOG_INFO};

static const char *const level_names[] = {"error", "warn", "info", "debug"};

void log_set_level(enum log_level level)
{
    ensure(level >= LOG_ERROR && level <= LOG_DEBUG);
    atomic_store(&sink.level, (int)level);
}

void log_set_debug(const char *components)
{
    pthread_mutex_lock(&sink.lock);
    free(sink.debug);
    sink.debug = components == NULL ? NULL : memory_format(",%s,", components);
    atomic_store(&sink.any_debug, components != NULL);
    pthread_mutex_unlock(&sink.lock);
}

bool log_parse_level(const char *text, enum log_level *level)
{
    for (int i = 0; i < 4; i++) {
        if (strcmp(text, level_names[i]) == 0) {
            *level = (enum log_level)i;
            return true;
        }
    }
    return false;
}

bool log_enabled(enum log_level level, const char *component)
{
    if ((int)level <= atomic_load_explicit(&sink.level, memory_order_relaxed)) {
        return true;
    }
    if (!atomic_load_explicit(&sink.any_debug, memory_order_relaxed)) {
        return false;
    }
    char pattern[64];
    (void)snprintf(pattern, sizeof pattern, ",%s,", component);
    pthread_mutex_lock(&sink.lock);
    bool shown = sink.debug != NULL &&
                 (strstr(sink.debug, pattern) != NULL || strcmp(sink.debug, ",all,") == 0);
    pthread_mutex_unlock(&sink.lock);
    return shown;
}

void log_set_sink(void (*write_line)(void *opaque, const char *line), void *opaque)
{
    pthread_mutex_lock(&sink.lock);
    sink.write_line = write_line;
    sink.opaque = opaque;
    pthread_mutex_unlock(&sink.lock);
}

void log_hide(const char *const *starts)
{
    pthread_mutex_lock(&sink.lock);
    sink.hidden = starts;
    pthread_mutex_unlock(&sink.lock);
}

/* With the lock held. */
static bool is_hidden(const char *from_component)
{
    bool hidden = false;
    for (const char *const *start = sink.hidden; start != NULL && *start != NULL; start++) {
        hidden |= strncmp(from_component, *start, strlen(*start)) == 0;
    }
    return hidden;
}

void log_redact(const char *secret)
{
    if (strlen(secret) < 4) {
        return;
    }
    pthread_mutex_lock(&sink.lock);
    bool known = false; /* Each load of a topology names its secrets again. */
    for (size_t i = 0; i < sink.secret_count; i++) {
        known = known || strcmp(sink.secrets[i], secret) == 0;
    }
    if (!known && sink.secret_count < LOG_SECRET_COUNT) {
        sink.secrets[sink.secret_count++] = memory_text(secret);
    }
    pthread_mutex_unlock(&sink.lock);
}

/* Overwrites every secret in the line with stars, and control characters with spaces. */
static void clean_line(char *line)
{
    ensure(sink.secret_count <= LOG_SECRET_COUNT);
    for (size_t i = 0; i < sink.secret_count; i++) {
        for (char *at = line; (at = strstr(at, sink.secrets[i])) != NULL;) {
            memset(at, '*', strlen(sink.secrets[i]));
        }
    }
    for (char *at = line; *at != 0; at++) {
        if ((unsigned char)*at < 0x20) {
            *at = ' ';
        }
    }
}

void log_clean(char *text)
{
    pthread_mutex_lock(&sink.lock);
    clean_line(text);
    pthread_mutex_unlock(&sink.lock);
}

/* ---- Lines as JSON ---- */

void log_set_json(bool json)
{
    pthread_mutex_lock(&sink.lock);
    sink.json = json;
    pthread_mutex_unlock(&sink.lock);
}

struct pair {
    struct bytes key, value;
    bool quoted;
};

/* `key=value` or `key="some words"` and the blank behind it. Where it ends; NULL: it is none. */
static const char *read_pair(const char *at, struct pair *pair)
{
    static const char names[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.";
    size_t size = strspn(at, names);
    if (size == 0 || at[size] != '=') {
        return NULL;
    }
    const char *value = at + size + 1;
    const char *end = value + strcspn(value, " ");
    pair->quoted = *value == '"';
    if (pair->quoted) {
        end = value + 1;
        while (*end != 0 && (*end != '"' || (end[1] != ' ' && end[1] != 0))) {
            end++;
        }
        if (*end == 0) {
            return NULL;
        }
    }
    pair->key = (struct bytes){at, size};
    pair->value = (struct bytes){value + pair->quoted, (size_t)(end - value) - pair->quoted};
    end += pair->quoted;
    return end + (*end == ' ');
}

/* Whether JSON may have it without quotes. */
static bool is_number(struct bytes text)
{
    const char *at = text.data;
    size_t sign = text.size > 0 && *at == '-';
    size_t whole = 0;
    while (sign + whole < text.size && at[sign + whole] >= '0' && at[sign + whole] <= '9') {
        whole++;
    }
    size_t end = sign + whole;
    size_t part = 0;
    while (end < text.size && at[end] == '.' && end + 1 + part < text.size &&
           at[end + 1 + part] >= '0' && at[end + 1 + part] <= '9') {
        part++;
    }
    return whole > 0 && (whole == 1 || at[sign] != '0') &&
           end + (part > 0 ? part + 1 : 0) == text.size;
}

/* Where the text ends and nothing but pairs follows. */
static const char *find_pairs(const char *text)
{
    struct pair pair;
    for (const char *from = text;; from++) {
        const char *at = from;
        while (at != NULL && *at != 0) {
            at = read_pair(at, &pair);
        }
        if (at != NULL) {
            return from;
        }
        from += strcspn(from, " ");
        if (*from == 0) {
            return from;
        }
    }
}

/* `head` is time, level and component, as pairs. */
static void print_object(struct buffer *out, const char *head, const char *text)
{
    struct pair pair = {0};
    const char *pairs = find_pairs(text);
    size_t size = (size_t)(pairs - text);
    buffer_append_text(out, "{");
    for (const char *at = head; *at != 0;) {
        at = read_pair(at, &pair);
        ensure(at != NULL);
        text_print_json(out, pair.key);
        buffer_append_text(out, ":");
        text_print_json(out, pair.value);
        buffer_append_text(out, ",");
    }
    buffer_append_text(out, "\"text\":");
    text_print_json(out, (struct bytes){text, size > 0 && text[size - 1] == ' ' ? size - 1 : size});
    for (const char *at = pairs; *at != 0;) {
        at = read_pair(at, &pair);
        buffer_append_text(out, ",");
        text_print_json(out, pair.key);
        buffer_append_text(out, ":");
        if (!pair.quoted && is_number(pair.value)) {
            buffer_append(out, pair.value.data, pair.value.size);
        } else {
            text_print_json(out, pair.value);
        }
    }
    buffer_append_text(out, "}");
}

/* ---- Writing ---- */

/* With the lock held; `line` has room for a newline. */
static void write_line(char *line, size_t size)
{
    if (sink.write_line != NULL) {
        sink.write_line(sink.opaque, line);
        return;
    }
    line[size] = '\n'; /* one write a line: lines of several processes do not mix */
    ssize_t written = write(STDERR_FILENO, line, size + 1);
    (void)written;
}

void log_write(enum log_level level, const char *component, const char *format, ...)
{
    ensure(level >= LOG_ERROR && level <= LOG_DEBUG && format != NULL);
    if (!log_enabled(level, component)) {
        return;
    }
    char line[LOG_LINE_SIZE];
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    struct tm utc;
    gmtime_r(&now.tv_sec, &utc);
    size_t used = strftime(line, sizeof line, "time=%Y-%m-%dT%H:%M:%S", &utc);
    used += (size_t)snprintf(line + used, sizeof line - used, ".%03ldZ level=%s component=%s ",
                             now.tv_nsec / 1000000, level_names[level], component);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line + used, sizeof line - used - 1, format, arguments);
    va_end(arguments);

    pthread_mutex_lock(&sink.lock);
    if (level == LOG_INFO && is_hidden(line + used - strlen(component) - 1)) {
        pthread_mutex_unlock(&sink.lock);
        return;
    }
    clean_line(line);
    if (sink.json) {
        struct buffer object = {0};
        line[used - 1] = 0; /* between head and text */
        print_object(&object, line, line + used);
        *buffer_extend(&object, 1) = 0;
        write_line((char *)object.data, object.size - 1);
        buffer_finish(&object);
    } else {
        write_line(line, strlen(line));
    }
    pthread_mutex_unlock(&sink.lock);
}
