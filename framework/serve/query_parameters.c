/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/query_parameters.h"

#include "base/try.h"
#include "base/value.h"
#include "record/base64.h"
#include "record/net/percent.h"
#include "record/utf8.h"

#include <string.h>

enum name { KEY, PREFIX, FROM, TO, LIMIT, PARTITION, MAX_AGE, NAMES };

static const char *const names[NAMES] = {"key",   "prefix",    "from",   "to",
                                         "limit", "partition", "max_age"};

/* The decoded values. Each ends with a NUL that is not counted. */
struct given {
    bool has[NAMES];
    struct buffer values[NAMES];
};

#define REFUSE(error, ...) error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, __VA_ARGS__)

static void given_finish(struct given *given)
{
    for (size_t i = 0; i < NAMES; i++) {
        buffer_finish(&given->values[i]);
    }
}

static struct bytes view(struct buffer *buffer)
{
    return (struct bytes){buffer_text(buffer), buffer->size};
}

static enum status decode(const char *at, const char *end, struct buffer *out, struct error *error)
{
    for (; at < end; at++) {
        uint8_t byte = *at == '+' ? ' ' : (uint8_t)*at;
        if (*at == '%') {
            int high = end - at < 3 ? -1 : leat_hex_digit(at[1]);
            int low = high < 0 ? -1 : leat_hex_digit(at[2]);
            if (low < 0) {
                return REFUSE(error, "expected two hex digits after %%; write %%25 for that sign");
            }
            byte = (uint8_t)(high * 16 + low);
            at += 2;
        }
        *buffer_extend(out, 1) = byte;
    }
    return STATUS_OK;
}

static enum status read_pair(const char *at, const char *end, struct given *given,
                             struct error *error)
{
    const char *equals = memchr(at, '=', (size_t)(end - at));
    AUTO(buffer_finish) struct buffer name = {0};
    TRY(decode(at, equals == NULL ? end : equals, &name, error));
    size_t i = 0;
    while (i < NAMES && !bytes_equal(view(&name), bytes_of(names[i]))) {
        i++;
    }
    if (i == NAMES) {
        return REFUSE(error,
                      "expected key, prefix, from, to, limit, partition or max_age, found the "
                      "parameter \"%s\"",
                      leat_utf8_excerpt(buffer_text(&name), name.size).text);
    }
    if (given->has[i] || equals == NULL) {
        return REFUSE(error, "expected %s=VALUE once, found it %s", names[i],
                      given->has[i] ? "twice" : "without \"=\"");
    }
    given->has[i] = true;
    return decode(equals + 1, end, &given->values[i], error);
}

/* Leaves `*number` as it is if the parameter is absent. */
static bool read_number(struct given *given, enum name name, int64_t least, int64_t most,
                        int64_t *number)
{
    const char *text = buffer_text(&given->values[name]);
    return !given->has[name] ||
           (strlen(text) == given->values[name].size &&
            (name == MAX_AGE ? value_parse_duration : value_parse_integer)(text, number) &&
            *number >= least && *number <= most);
}

static void set_range(struct given *given, struct query_parameters *parameters)
{
    struct buffer *from = &parameters->from_memory;
    struct buffer *to = &parameters->to_memory;
    struct bytes prefix = view(&given->values[PREFIX]);
    struct bytes least = view(&given->values[given->has[KEY] ? KEY : FROM]);
    struct bytes below = view(&given->values[TO]);
    least = bytes_compare(prefix, least) > 0 ? prefix : least;
    buffer_append(from, least.data, least.size);
    bool bounded = given->has[KEY] || (prefix.size > 0 && buffer_append_after(to, prefix));
    if (given->has[KEY]) {
        buffer_append(to, least.data, least.size + 1); /* with its NUL */
    } else if (given->has[TO] && (!bounded || bytes_compare(below, view(to)) < 0)) {
        bounded = true;
        to->size = 0;
        buffer_append(to, below.data, below.size);
    }
    parameters->one_key = given->has[KEY];
    parameters->from = from->size > 0 ? view(from) : (struct bytes){0};
    parameters->to = bounded ? view(to) : (struct bytes){0};
}

enum status query_parameters_parse(struct bytes text, struct query_parameters *parameters,
                                   struct error *error)
{
    *parameters =
        (struct query_parameters){.limit = QUERY_LIMIT_DEFAULT, .partition = -1, .max_age_ms = -1};
    AUTO(given_finish) struct given given = {0};
    for (size_t at = 0, size = 0; at < text.size; at += size + 1) {
        const char *pair = (const char *)text.data + at;
        const char *end = memchr(pair, '&', text.size - at);
        size = end == NULL ? text.size - at : (size_t)(end - pair);
        TRY(size == 0 ? STATUS_OK : read_pair(pair, pair + size, &given, error));
    }
    if (given.has[KEY] && (given.has[PREFIX] || given.has[FROM] || given.has[TO])) {
        return REFUSE(error, "expected either key or a range (prefix, from, to), found both");
    }
    if (!read_number(&given, LIMIT, 1, QUERY_LIMIT_MOST, &parameters->limit)) {
        return REFUSE(error, "expected a limit from 1 to %d", QUERY_LIMIT_MOST);
    }
    if (!read_number(&given, PARTITION, 0, INT32_MAX, &parameters->partition)) {
        return REFUSE(error, "expected the number of a partition, from 0 on");
    }
    if (!read_number(&given, MAX_AGE, 0, INT64_MAX, &parameters->max_age_ms)) {
        return REFUSE(error, "expected a duration such as 500ms or 2s for max_age");
    }
    set_range(&given, parameters);
    return STATUS_OK;
}

void query_parameters_finish(struct query_parameters *parameters)
{
    buffer_finish(&parameters->from_memory);
    buffer_finish(&parameters->to_memory);
}

void query_parameters_encode(struct buffer *out, struct bytes bytes)
{
    char *end = leat_percent_encode((char *)buffer_extend(out, 3 * bytes.size),
                                    (leat_bytes){bytes.data, bytes.size}, "-._~");
    out->size = (size_t)(end - (char *)out->data);
}
