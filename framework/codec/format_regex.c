/* SPDX-License-Identifier: Apache-2.0 */
/* The format regex: a line whose columns are the groups of a regular expression. */
#include "codec/columns.h"
#include "record/utf8.h"

#include <regex.h>
#include <stdlib.h>

/* The C library copies what a count repeats, so nested counts can take all memory, and a back
   reference can take exponential time. */
static const char *find_costly(const char *pattern)
{
    enum { SIZE_LIMIT = 10000, DEPTH_LIMIT = 100 };
    long sizes[DEPTH_LIMIT + 1] = {0}; /* of the open groups, with the counts written out */
    long last = 1;
    int depth = 0;
    for (const char *at = pattern; *at != 0; at++) {
        if (*at == '\\' && at[1] >= '1' && at[1] <= '9') {
            return "it has a back reference, which POSIX extended expressions lack";
        }
        if (*at == '\\' && at[1] != 0 && strchr("dD", at[1]) != NULL) {
            return "POSIX has no \\d; write [0-9]";
        }
        if (*at == '(' && depth < DEPTH_LIMIT) {
            sizes[++depth] = 1;
        } else if (*at == ')' && depth > 0) {
            last = sizes[depth--];
            sizes[depth] += last;
        } else if (*at == '{' || *at == '+') {
            char *end = NULL;
            long count = *at == '+' ? 2 : strtol(at + 1, &end, 10);
            long most = end != NULL && *end == ',' ? strtol(end + 1, NULL, 10) : 0;
            count = count > most ? count : most;
            count = count < 1 ? 1 : count > SIZE_LIMIT ? SIZE_LIMIT + 1 : count;
            sizes[depth] += last * (count - 1);
            last *= count;
            at = *at == '{' && strchr(at, '}') != NULL ? strchr(at, '}') : at;
        } else if (*at != '*' && *at != '?') {
            at += *at == '\\' && at[1] != 0;
            sizes[depth] += last = 1;
        }
        if (sizes[depth] > SIZE_LIMIT || depth == DEPTH_LIMIT) {
            return "it is longer than 10,000 characters with its counts written out, or has 100 "
                   "levels of groups";
        }
    }
    return NULL;
}

static enum status bind_groups(struct format *format, struct error *error)
{
    regex_t regex;
    char reason[128];
    const char *wrong = find_costly(format->options.pattern);
    int code = wrong != NULL ? 0 : regcomp(&regex, format->options.pattern, REG_EXTENDED);
    if (code != 0) {
        (void)regerror(code, &regex, reason, sizeof reason);
        wrong = reason;
    }
    if (wrong != NULL) {
        return schema_error(error, "expected a POSIX extended expression in \"pattern\": %s",
                            wrong);
    }
    size_t groups = regex.re_nsub;
    regfree(&regex);
    if (groups != format->options.column_count) {
        return schema_error(error,
                            "expected a name in \"columns\" for each of the %zu groups of "
                            "\"pattern\", found %zu; the name \"\" leaves a group out",
                            groups, format->options.column_count);
    }
    return columns_bind(format, error);
}

/* The C library tries a pattern at each position, which takes quadratic time for a long line that
   does not match. Behind "^.*" the pattern needs one pass, though its groups would differ. */
static bool may_match(const char *pattern, const char *text, size_t size)
{
    enum { LONG_LINE = 4096 };
    if (size < LONG_LINE || strlen(text) < size ||
        (*pattern == '^' && strchr(pattern, '|') == NULL)) {
        return true;
    }
    char *anchored = memory_format("^.*(%s)", pattern);
    regex_t regex;
    bool compiled = regcomp(&regex, anchored, REG_EXTENDED | REG_NOSUB) == 0;
    free(anchored);
    bool may = !compiled || regexec(&regex, text, 0, NULL, 0) != REG_NOMATCH;
    if (compiled) {
        regfree(&regex);
    }
    return may;
}

/* The C library locks a regex_t while it matches, so each codec has its own. */
struct matcher {
    regex_t regex;
    bool compiled;
};

static void finish_matcher(void *state)
{
    regfree(&((struct matcher *)state)->regex);
}

static bool decode(struct codec *codec, const struct format *format, const struct type *columns,
                   leat_bytes line)
{
    struct walk *walk = &codec->walk;
    const char *pattern = format->options.pattern;
    struct matcher *matcher = codec_state(codec, format, sizeof *matcher, finish_matcher);
    regex_t *regex = &matcher->regex;
    matcher->compiled = matcher->compiled || regcomp(regex, pattern, REG_EXTENDED) == 0;
    ensure(matcher->compiled);
    size_t count = regex->re_nsub + 1;
    regmatch_t *groups = (void *)extend(&walk->stack, count * sizeof *groups);
    groups[0] = (regmatch_t){0, (regoff_t)line.size};
    /* Sanitizers look for the end of the text, although REG_STARTEND gives it. */
    walk->binary.size = 0;
    buffer_append(&walk->binary, line.data, line.size);
    const char *text = buffer_text(&walk->binary);
    if (!may_match(pattern, text, line.size) ||
        regexec(regex, text, count, groups, REG_STARTEND) != 0) {
        return walk_fail(walk, "the line does not match the pattern; it begins with \"%s\"",
                         leat_utf8_excerpt(line.data, line.size).text);
    }
    put_byte(walk, '{');
    for (size_t i = 0; i < columns->count; i++) {
        regmatch_t group = groups[columns->fields[i].number];
        leat_bytes cell = {text + (group.rm_so < 0 ? 0 : group.rm_so),
                           (size_t)(group.rm_eo - group.rm_so)};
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
