/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/try/arguments.h"

#include "cli/topics/input_options.h"
#include "topology/patterns.h"

#include <sys/stat.h>

enum { DEFAULT_LAST = 1000 };

struct arguments {
    const struct command_line *line;
    const struct config *config;
    struct sample *sample;
    struct input_options reading;
    struct buffer names; /* of all sources, for messages */
    bool has_stdin;
};

/* Returns the count of the sources if none has the name that stands before the "=". */
static size_t find_source(const struct config *config, const char *pair)
{
    size_t size = strcspn(pair, "=");
    size_t i = 0;
    while (i < config->source_count &&
           !bytes_equal(bytes_of(config->sources[i].name), (struct bytes){pair, size})) {
        i++;
    }
    return pair[size] == '=' ? i : config->source_count;
}

static bool is_same_file(const char *path, const char *other)
{
    struct stat one;
    struct stat two;
    return other != NULL && stat(path, &one) == 0 && stat(other, &two) == 0 &&
           one.st_dev == two.st_dev && one.st_ino == two.st_ino;
}

static int refuse_overwriting(const struct command_line *line, const char *path)
{
    return is_same_file(path, command_option(line, "save"))
               ? command_usage(line, "--save would overwrite %s, which is read", path)
               : EXIT_DONE;
}

static int add_file(struct arguments *arguments, struct sample_file file)
{
    struct sample *sample = arguments->sample;
    bool is_stdin = strcmp(file.path, "-") == 0;
    if (is_stdin && arguments->has_stdin) {
        return command_usage(arguments->line, "standard input (-) can be read only once");
    }
    arguments->has_stdin |= is_stdin;
    file.reading = input_options_for(&arguments->reading, file.path);
    file.reading.name = is_stdin ? "stdin" : file.path;
    sample->files = memory_resize(sample->files, (sample->file_count + 1) * sizeof file);
    sample->files[sample->file_count++] = file;
    return refuse_overwriting(arguments->line, file.path);
}

static bool is_topic_name(const char *name)
{
    static const char legal[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/";
    return *name != 0 && name[strspn(name, legal)] == 0;
}

/* A topic may stand in place of its source, for a source that reads several. */
static int add_named_file(struct arguments *arguments, const char *pair)
{
    const struct config *config = arguments->config;
    size_t size = strcspn(pair, "=");
    if (pair[size] == 0 || pair[size + 1] == 0) {
        return command_usage(arguments->line, "--input expects SOURCE=PATH, found \"%s\"", pair);
    }
    struct sample_file file = {.path = pair + size + 1, .source = find_source(config, pair)};
    char *name = arena_copy(config->arena, pair, size + 1);
    name[size] = 0;
    const char *topic = config_qualify_topic(config, name);
    for (size_t i = 0; i < config->source_count && file.source == config->source_count; i++) {
        if (is_topic_name(name) && patterns_source_reads(config, &config->sources[i], topic)) {
            file.source = i;
            file.topic = topic;
        }
    }
    return file.source < config->source_count
               ? add_file(arguments, file)
               : command_usage(arguments->line, "--input expects a source (%s), found \"%s\"",
                               buffer_text(&arguments->names), name);
}

static int add_files(struct arguments *arguments)
{
    const struct command_line *line = arguments->line;
    if (command_argument(line, 1) != NULL && arguments->config->source_count > 1) {
        return command_usage(line,
                             "the job has several sources (%s); say which one reads the file: "
                             "--input SOURCE=%s",
                             buffer_text(&arguments->names), command_argument(line, 1));
    }
    int code = EXIT_DONE;
    for (size_t i = 1; code == EXIT_DONE && command_argument(line, i) != NULL; i++) {
        code = add_file(arguments, (struct sample_file){.path = command_argument(line, i)});
    }
    for (size_t i = 0; code == EXIT_DONE && command_option_at(line, "input", i) != NULL; i++) {
        code = add_named_file(arguments, command_option_at(line, "input", i));
    }
    return code;
}

static int set_key(struct arguments *arguments, const char *given)
{
    const struct config *config = arguments->config;
    const struct sample *sample = arguments->sample;
    size_t source = find_source(config, given);
    bool named = source < config->source_count;
    const char *field = named ? strchr(given, '=') + 1 : given;
    if (*field == 0 || (!named && (config->source_count > 1 || strchr(given, '=') != NULL))) {
        return command_usage(arguments->line,
                             "--key expects SOURCE=FIELD with a source (%s), found \"%s\"",
                             buffer_text(&arguments->names), given);
    }
    source = named ? source : 0;
    if (!sample_has_files(sample, source)) {
        return command_usage(arguments->line, "--key is for files, and source \"%s\" has none",
                             config->sources[source].name);
    }
    for (size_t i = 0; i < sample->file_count; i++) {
        if (sample->files[i].source == source) {
            sample->files[i].reading.key_field = field;
        }
    }
    return EXIT_DONE;
}

static int read_last(const struct arguments *arguments)
{
    const char *last = command_option(arguments->line, "last");
    struct sample *sample = arguments->sample;
    sample->last = DEFAULT_LAST;
    if (last == NULL) {
        return EXIT_DONE;
    }
    if (!value_parse_integer(last, &sample->last) || sample->last < 0) {
        return command_usage(arguments->line, "--last expects a whole number, found \"%s\"", last);
    }
    for (size_t i = 0; i < arguments->config->source_count; i++) {
        if (!sample_has_files(sample, i)) {
            return EXIT_DONE;
        }
    }
    return command_usage(arguments->line,
                         "--last is for a source without a file, and each has one");
}

int arguments_read_sample(const struct command_line *line, const struct config *config,
                          struct sample *sample)
{
    struct arguments arguments = {line, config, sample};
    for (size_t i = 0; i < config->source_count; i++) {
        buffer_format(&arguments.names, "%s%s", i == 0 ? "" : ", ", config->sources[i].name);
    }
    sample->keep_order = command_flag(line, "keep-order");
    int code = input_options_parse_files(line, &arguments.reading);
    code = code == EXIT_DONE ? add_files(&arguments) : code;
    for (size_t i = 0; code == EXIT_DONE && command_option_at(line, "key", i) != NULL; i++) {
        code = set_key(&arguments, command_option_at(line, "key", i));
    }
    code = code == EXIT_DONE ? read_last(&arguments) : code;
    code = code == EXIT_DONE ? input_options_check_use(line, &arguments.reading) : code;
    code = code == EXIT_DONE ? refuse_overwriting(line, config->file) : code;
    buffer_finish(&arguments.names);
    return code;
}
