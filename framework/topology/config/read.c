/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/config/read.h"

#include "base/try.h"
#include "base/value.h"
#include "base/wording.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum status config_expect(const struct config_reader *reader, const struct config_node *node,
                          enum config_node_kind kind, const char *expected, struct error *error)
{
    ensure(node != NULL);
    if (node->kind == kind) {
        return STATUS_OK;
    }
    return config_node_error(reader, node, error, "expected %s, found %s", expected,
                             config_node_found(reader->arena, node));
}

/* `text`, which the node is or is called, as a name. */
static enum status check_name(const struct config_reader *reader, const struct config_node *node,
                              const char *text, const char *extra, size_t maximum,
                              struct error *error)
{
    size_t size = strlen(text);
    ensure(maximum > 0);
    if (size <= maximum && config_is_word(text, extra) && strcmp(text, ".") != 0 &&
        strcmp(text, "..") != 0) {
        return STATUS_OK;
    }
    struct config_node shown = {.kind = NODE_TEXT, .text = text};
    char listed[16] = "";
    for (size_t i = 0; extra[i] != 0; i++) {
        ensure(i < 5);
        (void)snprintf(listed + 2 * i, sizeof listed - 2 * i, " %c", extra[i]);
    }
    return config_node_error(reader, node, error,
                             "expected 1 to %zu characters of a-z A-Z 0-9%s, found %s%s", maximum,
                             listed, config_node_found(reader->arena, &shown),
                             size > maximum ? ", which is longer" : "");
}

enum status config_read_text(const struct config_reader *reader, const struct config_node *node,
                             const struct config_key *key, const char **text, struct error *error)
{
    bool path = key->type == KEY_PATH || key->type == KEY_PATHS;
    bool use = key->type == KEY_USE || key->type == KEY_USES;
    bool field = key->type == KEY_FIELD;
    bool any = key->type == KEY_STRING;
    const char *expected = path                    ? "a path"
                           : key->type == KEY_USES ? "the name or path of a plugin"
                           : use                   ? "the name or path of an operator"
                           : field                 ? "the name of a field, or \"a.b\""
                           : key->type == KEY_PARAMS || key->type == KEY_STRINGS
                               ? "a string (lists hold strings)"
                           : any || key->extra != NULL ? "a string"
                                                       : "the name of a node or \"node.port\"";
    TRY(config_expect(reader, node, NODE_TEXT, expected, error));
    if ((path || use || field || any) && *node->text == 0) {
        return config_node_error(reader, node, error, "expected %s, found \"\"", expected);
    }
    path = path || (use && strchr(node->text, '/') != NULL);
    *text = path ? config_join(reader, node, node->text) : node->text;
    return key->extra == NULL
               ? STATUS_OK
               : check_name(reader, node, node->text, key->extra, (size_t)key->maximum, error);
}

static enum status number_error(const struct config_reader *reader, const struct config_node *node,
                                const struct config_key *key, struct error *error)
{
    char from[32];
    char to[32];
    config_key_format(key->type, key->minimum, from, sizeof from);
    config_key_format(key->type, key->maximum, to, sizeof to);
    const char *what = key->type == KEY_INTEGER    ? "an integer"
                       : key->type == KEY_DURATION ? "a duration"
                                                   : "a size";
    const char *how = key->type == KEY_INTEGER ? ""
                      : key->type == KEY_DURATION
                          ? " (\"100ms\", \"10s\", \"5m\", \"1h\", \"1d\" or ms)"
                          : " (\"64KiB\", \"16MiB\", \"1GiB\" or bytes)";
    ensure(key->minimum < key->maximum);
    return config_node_error(reader, node, error, "expected %s from %s to %s%s, found %s", what,
                             from, to, how, config_node_found(reader->arena, node));
}

static enum status parse_number(const struct config_reader *reader, const struct config_node *node,
                                const struct config_key *key, int64_t *number, struct error *error)
{
    bool good = false;
    ensure(key->type == KEY_INTEGER || key->type == KEY_DURATION || key->type == KEY_SIZE);
    if (node->kind == NODE_INTEGER) {
        *number = node->integer;
        good = true;
    } else if (node->kind == NODE_REAL && key->type == KEY_INTEGER) {
        good = value_real_is_whole(node->real, number);
    } else if (node->kind == NODE_TEXT && key->type == KEY_DURATION) {
        good = value_parse_duration(node->text, number);
    } else if (node->kind == NODE_TEXT && key->type == KEY_SIZE) {
        good = value_parse_size(node->text, number);
    } else if (node->kind == NODE_TEXT && node->loose) {
        good = value_parse_integer(node->text, number);
    }
    if (!good || *number < key->minimum || *number > key->maximum) {
        return number_error(reader, node, key, error);
    }
    return STATUS_OK;
}

static void write_number(const struct config_key *key, void *base, int64_t number)
{
    uint8_t *at = (uint8_t *)base + key->offset;
    ensure(key->width == 1 || key->width == 4 || key->width == 8);
    if (key->width == 1) {
        bool boolean = number != 0;
        memcpy(at, &boolean, 1);
    } else if (key->width == 4) {
        int32_t narrow = (int32_t)number;
        ensure(narrow == number);
        memcpy(at, &narrow, sizeof narrow);
    } else {
        memcpy(at, &number, sizeof number);
    }
}

static enum status read_boolean(const struct config_reader *reader, const struct config_node *node,
                                const struct config_key *key, void *base, struct error *error)
{
    const char *word = node->kind == NODE_TEXT && node->loose ? node->text : "";
    if (strcmp(word, "true") == 0 || strcmp(word, "false") == 0) {
        write_number(key, base, *word == 't');
        return STATUS_OK;
    }
    write_number(key, base, node->boolean);
    return config_expect(reader, node, NODE_BOOLEAN, "true or false", error);
}

static enum status read_choice(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, void *base, struct error *error)
{
    const char *names[16];
    size_t count = 0;
    char listed[256] = "";
    size_t used = 0;
    for (const struct config_choice *choice = key->choices; choice->name != NULL; choice++) {
        if (node->kind == NODE_TEXT && strcmp(choice->name, node->text) == 0) {
            write_number(key, base, choice->number);
            return STATUS_OK;
        }
        ensure(count < 16 && used < sizeof listed);
        used += (size_t)snprintf(listed + used, sizeof listed - used, "%s\"%s\"",
                                 count == 0 ? "" : " or ", choice->name);
        names[count++] = choice->name;
    }
    if (key->maximum > 0) {
        struct config_key numeric = *key;
        int64_t number = 0;
        numeric.type = KEY_INTEGER;
        if (parse_number(reader, node, &numeric, &number, error) == STATUS_OK) {
            write_number(key, base, number);
            return STATUS_OK;
        }
        (void)snprintf(listed + used, sizeof listed - used,
                       " or a whole number from %" PRId64 " to %" PRId64, key->minimum,
                       key->maximum);
    }
    return config_node_error(
        reader, node, error, "expected %s, found %s%s", listed,
        config_node_found(reader->arena, node),
        value_hint(node->kind == NODE_TEXT ? node->text : "", names, count).text);
}

static enum status read_address(const struct config_reader *reader, const struct config_node *node,
                                const char **text, struct error *error)
{
    struct value_address address;
    *text = node->kind == NODE_TEXT      ? node->text
            : node->kind == NODE_INTEGER ? config_format(reader->arena, "%" PRId64, node->integer)
                                         : "";
    return value_parse_address(*text, &address)
               ? STATUS_OK
               : config_node_error(reader, node, error,
                                   "expected \"off\", a port, \"HOST:PORT\" or \"*:PORT\", "
                                   "found %s",
                                   config_node_found(reader->arena, node));
}

static enum status read_version(const struct config_reader *reader, const struct config_node *node,
                                const char **text, struct error *error)
{
    int64_t number = node->kind == NODE_INTEGER ? node->integer : 0;
    if (node->kind == NODE_TEXT && strcmp(node->text, "latest") == 0) {
        *text = node->text;
        return STATUS_OK;
    }
    if ((node->kind == NODE_TEXT && !value_parse_integer(node->text, &number)) || number < 1 ||
        number > INT32_MAX) {
        return config_node_error(reader, node, error,
                                 "expected a number from 1 on, or \"latest\", found %s",
                                 config_node_found(reader->arena, node));
    }
    *text = config_format(reader->arena, "%" PRId64, number);
    return STATUS_OK;
}

static enum status read_string(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, const char **text, struct error *error)
{
    switch (key->type) {
    case KEY_ADDRESS:
        return read_address(reader, node, text, error);
    case KEY_VERSION:
        return read_version(reader, node, text, error);
    case KEY_SECRET:
        return node->kind == NODE_OBJECT
                   ? config_read_secret(reader, node, text, error)
                   : config_node_error(reader, node, error, "expected a secret, %s, found %s",
                                       CONFIG_SECRET_FORMS, config_node_kind_name(node));
    default:
        return config_read_text(reader, node, key, text, error);
    }
}

static enum status read_object(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, void *base, struct error *error)
{
    base = (uint8_t *)base + key->offset;
    if (key->takes_text && node->kind == NODE_TEXT) {
        return read_choice(reader, node, &key->keys[0], base, error);
    }
    if (key->takes_off && node->kind == NODE_TEXT && strcmp(node->text, "off") == 0) {
        *(bool *)base = true;
        return STATUS_OK;
    }
    const char *expected = key->takes_text  ? "a string or an object"
                           : key->takes_off ? "an object or \"off\""
                                            : "an object";
    enum status status = config_expect(reader, node, NODE_OBJECT, expected, error);
    return status != STATUS_OK ? status : config_read_keys(reader, node, key->keys, base, error);
}

static enum status read_entries(const struct config_reader *reader, const struct config_node *node,
                                const struct config_key *key, void *base, struct error *error)
{
    enum status status =
        config_expect(reader, node, NODE_OBJECT, "an object of named nodes", error);
    if (status == STATUS_OK && node->count < (size_t)key->minimum) {
        status = config_node_error(reader, node, error, "expected at least one node, found none");
    }
    if (status != STATUS_OK) {
        return status;
    }
    ensure(key->entry_size > sizeof(char *) && key->place_offset >= sizeof(char *));
    uint8_t *entries = config_take(reader->arena, node->count * key->entry_size);
    size_t count = 0;
    for (const struct config_node *child = node->first; child != NULL && status == STATUS_OK;
         child = child->next) {
        uint8_t *entry = entries + count++ * key->entry_size;
        const struct place *place = config_place(reader, child);
        memcpy(entry, &child->key, sizeof child->key);
        memcpy(entry + key->place_offset, &place, sizeof place);
        status = check_name(reader, child, child->key, "_", CONFIG_NAME_SIZE, error);
        status = error_collect(reader->mistakes, status, error);
        if (status == STATUS_OK) {
            status = config_expect(reader, child, NODE_OBJECT, "an object", error);
        }
        if (status == STATUS_OK) {
            status = config_read_keys(reader, child, key->keys, entry, error);
        }
        status = error_collect(reader->mistakes, status, error);
    }
    memcpy((uint8_t *)base + key->offset, &entries, sizeof entries);
    memcpy((uint8_t *)base + key->count_offset, &count, sizeof count);
    return status;
}

static enum status read_key(const struct config_reader *reader, const struct config_node *node,
                            const struct config_key *key, void *base, struct error *error)
{
    int64_t number = 0;
    const char *text;
    enum status status;
    switch (key->type) {
    case KEY_TEXT:
    case KEY_PATH:
    case KEY_USE:
    case KEY_FIELD:
    case KEY_STRING:
    case KEY_ADDRESS:
    case KEY_VERSION:
    case KEY_SECRET:
        status = read_string(reader, node, key, &text, error);
        if (status == STATUS_OK) {
            ensure(key->width == sizeof text);
            memcpy((uint8_t *)base + key->offset, &text, sizeof text);
        }
        return status;
    case KEY_INTEGER:
    case KEY_DURATION:
    case KEY_SIZE:
        status = parse_number(reader, node, key, &number, error);
        if (status == STATUS_OK) {
            write_number(key, base, number);
        }
        return status;
    case KEY_BOOLEAN:
        return read_boolean(reader, node, key, base, error);
    case KEY_CHOICE:
        return read_choice(reader, node, key, base, error);
    case KEY_ORDER:
        return config_read_order(reader, node, key, base, error);
    case KEY_CLAUSE:
        return config_read_clauses(reader, node, key, base, error);
    case KEY_OBJECT:
        return read_object(reader, node, key, base, error);
    case KEY_ENTRIES:
        return read_entries(reader, node, key, base, error);
    case KEY_TOPIC:
    case KEY_PATHS:
    case KEY_USES:
    case KEY_TOPICS:
    case KEY_STRINGS:
        return config_read_texts(reader, node, key, base, error);
    case KEY_FROM:
        return config_read_feeds(reader, node, key, (void *)((uint8_t *)base + key->offset), error);
    case KEY_INPUTS:
        return config_read_inputs(reader, node, key, base, error);
    case KEY_PARAMS:
        return config_read_params(reader, node, key, base, error);
    case KEY_PROPERTIES:
    case KEY_SETTINGS:
        return config_read_properties(reader, node, key, base, error);
    }
    ensure_failed("a key type without a reader", __FILE__, __LINE__, __func__);
}

static void read_defaults(const struct config_reader *reader, const struct config_key *keys,
                          void *base)
{
    for (const struct config_key *key = keys; key->name != NULL; key++) {
        if (key->type == KEY_OBJECT) {
            read_defaults(reader, key->keys, (uint8_t *)base + key->offset);
        } else if (key->default_text != NULL) {
            struct config_node made = {.kind = NODE_TEXT, .loose = true, .text = key->default_text};
            enum status status = read_key(reader, &made, key, base, NULL);
            ensure(status == STATUS_OK); /* a default that its own table refuses */
        }
    }
}

static enum status refuse_key(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *keys, struct error *error)
{
    const char *names[CONFIG_KEYS_MAX];
    char listed[320];
    size_t count = config_key_names(keys, names, CONFIG_KEYS_MAX);
    config_key_list(keys, listed, sizeof listed);
    ensure(node->key != NULL);
    struct value_hint hint = value_hint(node->key, names, count);
    if (hint.text[0] == 0 && config_key_find(keys, "use") != NULL &&
        config_key_find(keys, "params") != NULL) {
        (void)snprintf(hint.text, sizeof hint.text, "; if it is a parameter, %s",
                       wording_either("move it into \"params\"", "write params. before its name"));
    }
    return config_node_error(reader, node, error, "expected %s, found an unknown key%s", listed,
                             hint.text);
}

enum status config_read_keys(const struct config_reader *reader, const struct config_node *node,
                             const struct config_key *keys, void *base, struct error *error)
{
    ensure(node->kind == NODE_OBJECT);
    read_defaults(reader, keys, base);
    enum status status = STATUS_OK;
    bool unknown = false;
    for (const struct config_node *child = node->first; child != NULL && status == STATUS_OK;
         child = child->next) {
        const struct config_key *key = config_key_find(keys, child->key);
        status = key == NULL ? refuse_key(reader, child, keys, error)
                             : read_key(reader, child, key, base, error);
        unknown = unknown || key == NULL;
        status = error_collect(reader->mistakes, status, error);
    }
    for (const struct config_key *key = keys; key->name != NULL && status == STATUS_OK; key++) {
        /* An unknown key may be the missing one, misspelt. */
        if (key->required && !unknown && config_node_child(node, key->name) == NULL) {
            status =
                config_node_error(reader, node, error, "expected the key \"%s\" (%s), found none",
                                  key->name, key->summary);
            status = error_collect(reader->mistakes, status, error);
        }
    }
    return status;
}
