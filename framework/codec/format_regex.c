/* SPDX-License-Identifier: Apache-2.0 */
/* The format regex: a line whose columns are the groups of a regular expression. */
#include "codec/columns.h"
#include "record/regex/search.h"
#include "record/utf8.h"

#include <stdlib.h>

static struct regex *compile(const struct format *format, struct regex_error *error)
{
    const char *pattern = format->options.pattern;
    struct regex *regex = leat_regex_create((leat_bytes){pattern, strlen(pattern)}, 0, error);
    ensure(regex != NULL || !error->out_of_memory);
    return regex;
}

static enum status bind_groups(struct format *format, struct error *error)
{
    struct regex_error reason;
    struct regex *regex = compile(format, &reason);
    if (regex == NULL) {
        return schema_error(error, "%s", reason.text);
    }
    size_t groups = leat_regex_group_count(regex) - 1;
    leat_regex_destroy(regex);
    if (groups != format->options.column_count) {
        return schema_error(error,
                            "expected a name in \"columns\" for each of the %zu groups of "
                            "\"pattern\", found %zu; the name \"\" leaves a group out",
                            groups, format->options.column_count);
    }
    return columns_bind(format, error);
}

/* A pattern changes while it matches, so each codec has its own. */
struct matcher {
    struct regex *regex;
};

static void finish_matcher(void *state)
{
    leat_regex_destroy(((struct matcher *)state)->regex);
}

static bool decode(struct codec *codec, const struct format *format, const struct type *columns,
                   leat_bytes line)
{
    struct walk *walk = &codec->walk;
    int64_t limit = format->options.pattern_steps;
    struct pattern_steps steps = {.limit = limit > 0 ? limit : PATTERN_STEPS_DEFAULT};
    struct matcher *matcher = codec_state(codec, format, sizeof *matcher, finish_matcher);
    struct regex_error error;
    if (matcher->regex == NULL) {
        matcher->regex = compile(format, &error);
        ensure(matcher->regex != NULL);
    }
    size_t count = format->options.column_count + 1;
    leat_bytes *groups = (void *)extend(&walk->stack, count * sizeof *groups);
    walk->binary.size = 0;
    buffer_append(&walk->binary, line.data, line.size);
    const leat_bytes text = {buffer_text(&walk->binary), line.size};
    const struct regex_search search = {text, 0, &steps, groups, count};
    bool found = false;
    if (!leat_regex_search(matcher->regex, &search, &found, &error)) {
        ensure(!error.out_of_memory);
        return walk_fail(walk, "%s", error.text);
    }
    if (!found) {
        return walk_fail(walk, "the line does not match the pattern; it begins with \"%s\"",
                         leat_utf8_excerpt(line.data, line.size).text);
    }
    put_byte(walk, '{');
    for (size_t i = 0; i < columns->count; i++) {
        leat_bytes cell = groups[columns->fields[i].number];
        cell.data = cell.data == NULL ? text.data : cell.data;
        put_label(walk, &columns->fields[i], i == 0);
        if (!print_cell(walk, &columns->fields[i], cell, false) || !walk_fits(walk)) {
            return walk_in_field(walk, columns->fields[i].name);
        }
    }
    put_byte(walk, '}');
    return true;
}

const struct format_kind format_regex = {"a line",
                                         TAKES_COLUMNS | TAKES_PATTERN | FORMAT_SOURCE_ONLY,
                                         .bind = bind_groups, .decode = decode};
