/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the text of a .proto file, proto2 or proto3. What has no bearing on the data (services,
 * extensions, reserved numbers and most options) is skipped by its brackets.
 *
 * A function that returns false has set the error.
 */
#include "codec/protobuf.h"

#include "record/ascii.h"
#include "record/utf8.h"

#include <stdio.h>
#include <stdlib.h>

enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_STRING, TOKEN_SIGN, TOKEN_UNCLOSED };

struct parser {
    struct protobuf_compiler *compiler;
    const char *at, *end;
    int line, depth;
    bool proto3;
    enum token_kind kind;
    leat_bytes token; /* A string has its quotes. A word may be a number. */
    struct buffer name;
};

/* ---- Tokens ---- */

static bool begins(const struct parser *parser, const char *two)
{
    return parser->end - parser->at >= 2 && memcmp(parser->at, two, 2) == 0;
}

/* Stops at a comment that is never closed. */
static void skip_space(struct parser *parser)
{
    for (const char *behind = NULL; parser->at < parser->end;) {
        size_t left = (size_t)(parser->end - parser->at);
        if (begins(parser, "//")) {
            for (behind = parser->at; behind < parser->end && *behind != '\n' && *behind != '\r';) {
                behind++;
            }
        } else if (begins(parser, "/*") && (behind = memmem(parser->at + 2, left - 2, "*/", 2))) {
            behind += 2;
        } else if (*parser->at == ' ' || (*parser->at >= '\t' && *parser->at <= '\r')) {
            behind = parser->at + 1;
        } else {
            return;
        }
        for (; parser->at < behind; parser->at++) {
            parser->line += *parser->at == '\n';
        }
    }
}

static enum token_kind scan_string(struct parser *parser)
{
    char quote = *parser->at++;
    while (parser->at < parser->end && *parser->at != '\n') {
        char c = *parser->at++;
        if (c == quote) {
            return TOKEN_STRING;
        }
        parser->at += c == '\\' && parser->at < parser->end;
    }
    return TOKEN_UNCLOSED;
}

static void advance(struct parser *parser)
{
    skip_space(parser);
    const char *start = parser->at;
    if (start == parser->end) {
        parser->kind = TOKEN_END;
    } else if (*start == '"' || *start == '\'') {
        parser->kind = scan_string(parser);
    } else if (begins(parser, "/*")) {
        parser->kind = TOKEN_UNCLOSED;
        parser->at = parser->end;
    } else {
        parser->kind = ascii_is_word(*parser->at++) ? TOKEN_WORD : TOKEN_SIGN;
        while (parser->kind == TOKEN_WORD && parser->at < parser->end &&
               ascii_is_word(*parser->at)) {
            parser->at++;
        }
    }
    parser->token = (leat_bytes){start, (size_t)(parser->at - start)};
}

static bool locate(const struct parser *parser)
{
    (void)error_prefix(parser->compiler->error, "line %d", parser->line);
    return false;
}

static bool refuse(const struct parser *parser, const char *expected)
{
    bool end = parser->kind == TOKEN_END;
    (void)schema_error(parser->compiler->error, "expected %s, found %s%s%s", expected,
                       end ? "the end of the file" : "\"",
                       leat_utf8_excerpt(parser->token.data, parser->token.size).text,
                       end                              ? ""
                       : parser->kind == TOKEN_UNCLOSED ? "\", which is never closed"
                                                        : "\"");
    return locate(parser);
}

static bool take(struct parser *parser, const char *word)
{
    bool found = leat_bytes_are(parser->token, word);
    if (found) {
        advance(parser);
    }
    return found;
}

static bool expect(struct parser *parser, const char *sign)
{
    const char quoted[] = {'"', *sign, '"', 0};
    return take(parser, sign) || refuse(parser, quoted);
}

static bool take_name(struct parser *parser, leat_bytes *name)
{
    *name = parser->token;
    if (parser->kind != TOKEN_WORD || ascii_is_digit(*(const char *)name->data)) {
        return refuse(parser, "a name");
    }
    advance(parser);
    return true;
}

/* Takes names with dots between them. The result is valid until the next call. */
static bool take_full_name(struct parser *parser, leat_bytes *name)
{
    parser->name.size = 0;
    buffer_append_text(&parser->name, take(parser, ".") ? "." : "");
    for (bool more = true; more;) {
        if (!take_name(parser, name)) {
            return false;
        }
        buffer_append(&parser->name, name->data, name->size);
        more = take(parser, ".");
        buffer_append_text(&parser->name, more ? "." : "");
    }
    *name = (leat_bytes){parser->name.data, parser->name.size};
    return name->size <= SCHEMA_NAME_LIMIT || refuse(parser, "a name of at most 1,000 bytes");
}

static bool take_string(struct parser *parser, leat_bytes *text)
{
    if (parser->kind != TOKEN_STRING) {
        return refuse(parser, "a string");
    }
    *text = (leat_bytes){(const char *)parser->token.data + 1, parser->token.size - 2};
    advance(parser);
    return true;
}

static bool take_number(struct parser *parser, int32_t *number)
{
    char text[32];
    const char *sign = take(parser, "-") ? "-" : "";
    if (parser->kind != TOKEN_WORD || parser->token.size > 20) {
        return refuse(parser, "a number");
    }
    (void)snprintf(text, sizeof text, "%s%.*s", sign, (int)parser->token.size,
                   (const char *)parser->token.data);
    char *end = NULL;
    long long value = strtoll(text, &end, 0);
    if (*end != 0 || value != (int32_t)value) {
        return refuse(parser, "a number of 32 bits");
    }
    *number = (int32_t)value;
    advance(parser);
    return true;
}

/* Skips to one of the signs in `stops` that stands outside of all brackets. */
static bool skip_to(struct parser *parser, const char *stops)
{
    for (int depth = 0;; advance(parser)) {
        char sign = parser->kind == TOKEN_SIGN ? *(const char *)parser->token.data : ' ';
        if (depth == 0 && sign != 0 && strchr(stops, sign) != NULL) {
            return true;
        }
        depth += (sign == '{' || sign == '[' || sign == '(') -
                 (sign == '}' || sign == ']' || sign == ')');
        if (depth < 0 || parser->kind == TOKEN_END || parser->kind == TOKEN_UNCLOSED) {
            const char quoted[] = {'"', *stops, '"', 0};
            return refuse(parser, quoted);
        }
    }
}

static bool skip_statement(struct parser *parser)
{
    return skip_to(parser, ";") && expect(parser, ";");
}

static bool skip_block(struct parser *parser)
{
    leat_bytes name;
    return take_full_name(parser, &name) && expect(parser, "{") && skip_to(parser, "}") &&
           expect(parser, "}");
}

/* Reads "NAME = true" if this is the option that follows. */
static bool take_flag(struct parser *parser, const char *name, bool *flag)
{
    if (!take(parser, name)) {
        return true;
    }
    if (!expect(parser, "=")) {
        return false;
    }
    *flag = take(parser, "true");
    return *flag || take(parser, "false") || refuse(parser, "true or false");
}

/* ---- Fields ---- */

static bool take_json_name(struct parser *parser, struct type_field *field)
{
    leat_bytes name = {0};
    if (!take(parser, "json_name") || !take(parser, "=") || parser->kind != TOKEN_STRING) {
        return true;
    }
    bool good = take_string(parser, &name);
    field->json_name = text_of(schema_copy(parser->compiler->schema, name));
    return good;
}

/* Reads "name = number [options];". */
static bool read_field_end(struct parser *parser, struct type_field *field)
{
    leat_bytes name;
    field->line = parser->line;
    if (!take_name(parser, &name) || !expect(parser, "=") || !take_number(parser, &field->number)) {
        return false;
    }
    field->name = text_of(schema_copy(parser->compiler->schema, name));
    for (bool more = take(parser, "["); more;) {
        if (!take_flag(parser, "packed", &field->packed) || !take_json_name(parser, field) ||
            !skip_to(parser, "],")) {
            return false;
        }
        more = leat_bytes_are(parser->token, ",");
        advance(parser);
    }
    return expect(parser, ";");
}

static bool read_type(struct parser *parser, struct type_field *field)
{
    leat_bytes name;
    if (leat_bytes_are(parser->token, "group")) {
        return refuse(parser, "a type (groups are not supported; use a message)");
    }
    field->line = parser->line;
    if (!take_full_name(parser, &name)) {
        return false;
    }
    field->type = protobuf_scalar_named(name);
    field->type_name = field->type == NULL ? schema_copy(parser->compiler->schema, name) : NULL;
    return true;
}

static bool set_fields(const struct parser *parser, struct type *type, const struct buffer *fields)
{
    return type_set_fields(parser->compiler->schema, type, fields, parser->compiler->error) ==
               STATUS_OK ||
           locate(parser);
}

/* The entry has its message's name, which is the scope of its value's type. */
static bool read_map(struct parser *parser, const struct type *message, struct type_field *field)
{
    struct type_field pair[] = {{.name = text_of("key"), .number = 1},
                                {.name = text_of("value"), .number = 2}};
    if (!read_type(parser, &pair[0]) || !expect(parser, ",") || !read_type(parser, &pair[1]) ||
        !expect(parser, ">")) {
        return false;
    }
    struct type *entry = type_create(parser->compiler->schema, TYPE_RECORD);
    entry->name = message->name;
    entry->map_entry = true;
    *field = (struct type_field){.type = entry, .repeated = true};
    return set_fields(parser, entry, &(struct buffer){(uint8_t *)pair, sizeof pair, sizeof pair});
}

static bool read_field(struct parser *parser, const struct type *message, uint32_t oneof,
                       struct buffer *fields)
{
    struct type_field field = {.oneof = oneof, .packed = parser->proto3};
    if (oneof == 0) {
        field.repeated = take(parser, "repeated");
        field.required = !field.repeated && !parser->proto3 && take(parser, "required");
    }
    field.presence = oneof != 0 || field.required || (!field.repeated && take(parser, "optional"));
    bool labelled = field.presence || field.repeated;
    if (!labelled && !parser->proto3 && !leat_bytes_are(parser->token, "map")) {
        return refuse(parser, "optional, required or repeated, as a file is proto2 unless it "
                              "begins with syntax = \"proto3\";");
    }
    if (!read_type(parser, &field)) {
        return false;
    }
    bool map = field.type_name != NULL && strcmp(field.type_name, "map") == 0 && !labelled &&
               take(parser, "<");
    if ((map && !read_map(parser, message, &field)) || !read_field_end(parser, &field)) {
        return false;
    }
    buffer_append(fields, &field, sizeof field);
    return true;
}

static bool read_oneof(struct parser *parser, struct type *message, struct buffer *fields)
{
    leat_bytes name;
    bool good = take_name(parser, &name) && expect(parser, "{");
    message->oneof_count++;
    while (good && !take(parser, "}")) {
        good = take(parser, "option")
                   ? skip_statement(parser)
                   : take(parser, ";") || read_field(parser, message, message->oneof_count, fields);
    }
    return good;
}

/* ---- Messages and files ---- */

static bool read_definition(struct parser *parser, struct type *parent, enum type_kind kind);

static bool read_in_enum(struct parser *parser, struct buffer *symbols)
{
    if (take(parser, "option") || take(parser, "reserved")) {
        return skip_statement(parser);
    }
    struct type_field symbol = {0};
    bool good = read_field_end(parser, &symbol);
    buffer_append(symbols, &symbol, sizeof symbol);
    return good;
}

static bool read_in_message(struct parser *parser, struct type *message, struct buffer *fields)
{
    if (take(parser, "message")) {
        return read_definition(parser, message, TYPE_RECORD);
    }
    if (take(parser, "enum")) {
        return read_definition(parser, message, TYPE_ENUM);
    }
    if (take(parser, "oneof")) {
        return read_oneof(parser, message, fields);
    }
    if (take(parser, "option")) {
        return take_flag(parser, "map_entry", &message->map_entry) && skip_statement(parser);
    }
    if (take(parser, "reserved") || take(parser, "extensions")) {
        return skip_statement(parser);
    }
    return take(parser, "extend") ? skip_block(parser) : read_field(parser, message, 0, fields);
}

static bool read_definition(struct parser *parser, struct type *parent, enum type_kind kind)
{
    leat_bytes name;
    if (++parser->depth > PROTOBUF_NESTING_LIMIT) {
        return refuse(parser, "at most the limit of 100 levels of messages");
    }
    if (!take_name(parser, &name)) {
        return false;
    }
    struct type *type = protobuf_declare(parser->compiler, parent, kind, name);
    if (type == NULL) {
        return locate(parser);
    }
    struct buffer fields = {0};
    bool good = expect(parser, "{");
    while (good && !leat_bytes_are(parser->token, "}")) {
        good = take(parser, ";") || (kind == TYPE_ENUM ? read_in_enum(parser, &fields)
                                                       : read_in_message(parser, type, &fields));
    }
    good = good && set_fields(parser, type, &fields) && expect(parser, "}");
    buffer_finish(&fields);
    parser->depth--;
    return good;
}

static bool read_syntax(struct parser *parser)
{
    if (!expect(parser, "=")) {
        return false;
    }
    parser->proto3 = take(parser, "\"proto3\"") || take(parser, "'proto3'");
    if (!parser->proto3 && !take(parser, "\"proto2\"") && !take(parser, "'proto2'")) {
        return refuse(parser, "\"proto2\" or \"proto3\"");
    }
    return expect(parser, ";");
}

static bool read_import(struct parser *parser)
{
    leat_bytes path = {0};
    bool is_public = take(parser, "public");
    (void)(is_public || take(parser, "weak"));
    return take_string(parser, &path) &&
           (protobuf_import(parser->compiler, path, is_public) == STATUS_OK || locate(parser)) &&
           expect(parser, ";");
}

static bool read_in_file(struct parser *parser, struct type *file)
{
    leat_bytes name;
    if (take(parser, "message")) {
        return read_definition(parser, file, TYPE_RECORD);
    }
    if (take(parser, "enum")) {
        return read_definition(parser, file, TYPE_ENUM);
    }
    if (take(parser, "import")) {
        return read_import(parser);
    }
    if (take(parser, "package")) {
        return take_full_name(parser, &name) && expect(parser, ";");
    }
    if (take(parser, "option")) {
        return skip_statement(parser);
    }
    if (take(parser, "service") || take(parser, "extend")) {
        return skip_block(parser);
    }
    if (leat_bytes_are(parser->token, "edition")) {
        return refuse(parser, "the syntax proto2 or proto3 (editions are not supported)");
    }
    return take(parser, ";") || refuse(parser, "message, enum, import, package or option");
}

/* The package may stand behind the messages that it names, so a copy of the parser looks ahead. */
static void find_package(struct parser parser, struct type *file)
{
    while (!take(&parser, "package")) {
        if (!skip_to(&parser, ";{") || (take(&parser, "{") && !skip_to(&parser, "}"))) {
            return;
        }
        advance(&parser);
    }
    leat_bytes name;
    if (take_full_name(&parser, &name)) {
        file->name = schema_copy(parser.compiler->schema, name);
    }
    buffer_finish(&parser.name);
}

enum status protobuf_read_text(struct protobuf_compiler *compiler, leat_bytes text,
                               struct type *file)
{
    struct parser parser = {compiler, text.data, (const char *)text.data + text.size, .line = 1};
    advance(&parser);
    find_package(parser, file);
    bool good = !take(&parser, "syntax") || read_syntax(&parser);
    while (good && parser.kind != TOKEN_END) {
        good = read_in_file(&parser, file);
    }
    buffer_finish(&parser.name);
    return good ? STATUS_OK : STATUS_BAD_CONFIG;
}
