/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/input_options.h"

#include "cli/topics/produce_input.h"
#include "record/utf8.h"

static int parse_separator(const struct command_line *line, char *separator)
{
    const char *text = command_option(line, "separator");
    if (text == NULL) {
        return EXIT_DONE;
    }
    text = strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0 ? "\t" : text;
    if (strlen(text) != 1 || (unsigned char)*text >= 0x80 || strchr("\"\r\n", *text) != NULL) {
        return command_usage(
            line,
            "--separator expects tab, or one ASCII character that is not a quote or "
            "line end, found \"%s\"",
            text);
    }
    *separator = *text;
    return EXIT_DONE;
}

static int parse_decimal(const struct command_line *line, struct csv_choices *choices)
{
    const char *text = command_option(line, "decimal");
    choices->has_decimal = text != NULL;
    if (text == NULL || strcmp(text, "plain") == 0) {
        choices->decimal = NOTATION_PLAIN;
    } else if (strcmp(text, "point") == 0 || strcmp(text, ".") == 0) {
        choices->decimal = NOTATION_POINT;
    } else if (strcmp(text, "comma") == 0 || strcmp(text, ",") == 0) {
        choices->decimal = NOTATION_COMMA;
    } else {
        return command_usage(line, "--decimal expects point, comma or plain, found \"%s\"", text);
    }
    return EXIT_DONE;
}

int input_options_parse(const struct command_line *line, struct input_options *options)
{
    struct reader_options *reading = &options->shared;
    const char *encoding = command_option(line, "encoding");
    reading->stream.encoding = encoding;
    if (*reading->key_separator == 0) {
        return command_usage(line, "--key-separator is empty");
    }
    if (encoding != NULL && !stream_knows_encoding(encoding)) {
        return command_usage(line, "--encoding expects a name that iconv -l lists, found \"%s\"",
                             encoding);
    }
    if (reading->stream.raw && encoding != NULL) {
        return command_usage(line, "--raw and --encoding exclude each other");
    }
    if (reading->stream.raw &&
        (reading->format == RECORD_CSV || reading->format == RECORD_OBJECTS)) {
        return command_usage(line, "--raw keeps lines as they are, and --format %s rewrites them",
                             command_option(line, "format"));
    }
    reading->choices.header = command_option(line, "header");
    reading->choices.total = command_option(line, "total") == NULL
                                 ? TOTAL_UNKNOWN
                                 : (enum csv_total)(TOTAL_SKIP + command_choice(line, "total"));
    const char *names = reading->choices.header;
    if (names != NULL && (*names == 0 || leat_utf8_prefix(names, strlen(names)) != strlen(names))) {
        return command_usage(line, "--header expects yes, no, or names in UTF-8 as in a,b,c");
    }
    int code = parse_decimal(line, &reading->choices);
    return code != EXIT_DONE ? code : parse_separator(line, &reading->separator);
}

int input_options_parse_files(const struct command_line *line, struct input_options *options)
{
    struct reader_options *shared = &options->shared;
    const char *separator = command_option(line, "key-separator");
    shared->format = (enum record_format)command_choice(line, "format");
    shared->key_separator = separator == NULL ? "\t" : separator;
    options->by_ending = command_option(line, "format") == NULL;
    return separator != NULL && shared->format != RECORD_KEY_VALUE
               ? command_usage(line, "--key-separator is for --format key-value")
               : input_options_parse(line, options);
}

struct reader_options input_options_for(struct input_options *options, const char *path)
{
    struct file_kind kind = file_kind_of(path == NULL ? "" : path);
    struct reader_options reading = options->shared;
    reading.name = path == NULL ? "stdin" : path;
    reading.format = options->by_ending ? kind.format : reading.format;
    reading.by_ending = options->by_ending;
    reading.tabs_expected = kind.tabs;
    reading.stream.gzip = kind.gzip || !reading.stream.raw;
    reading.stream.text_only = path != NULL;
    options->any_csv = options->any_csv || reading.format == RECORD_CSV;
    return reading;
}

int input_options_check_use(const struct command_line *line, const struct input_options *options)
{
    static const char *const names[] = {"separator", "decimal", "header", "total"};
    for (size_t i = 0; !options->any_csv && i < sizeof names / sizeof *names; i++) {
        if (command_option(line, names[i]) != NULL) {
            return command_usage(line, "--%s is for --format csv", names[i]);
        }
    }
    return EXIT_DONE;
}
