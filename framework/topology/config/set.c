/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Config set: --broker and --set put into the tree before it is read, so that what they say meets
 * the same checks as the file. The tables say what a path means: text, a list or JSON.
 */
#include "base/try.h"
#include "base/wording.h"
#include "topology/config/read.h"

#include <stdio.h>
#include <string.h>

struct set {
    const struct config_reader *reader;
    const char *source; /* "--set workers" */
    const char *names[CONFIG_DEPTH];
    size_t count;
    const char *value; /* lives as long as the config */
    struct error *error;
};

__attribute__((format(printf, 2, 3))) static enum status set_error(const struct set *set,
                                                                   const char *format, ...)
{
    char text[sizeof set->error->text];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return error_set(set->error, STATUS_BAD_CONFIG, ERROR_CONFIG, "%s: expected %s", set->source,
                     text);
}

/* Cuts `text` into names, plain or quoted, and the value after them. */
static bool split(struct set *set, char *text)
{
    char end = '.';
    ensure(set->count == 0);
    while (end == '.' && set->count < CONFIG_DEPTH) {
        char *name = text;
        char *out = text;
        bool quoted = *text == '"';
        for (text += quoted; *text != 0 && strchr(quoted ? "\"" : ".=\"", *text) == NULL; text++) {
            text += quoted && *text == '\\' && text[1] != 0;
            *out++ = *text;
        }
        text += quoted && *text == '"';
        end = *text++;
        *out = 0;
        if (out == name) {
            return false;
        }
        set->names[set->count++] = name;
    }
    set->value = text;
    return end == '=';
}

/* "a,b,c" */
static void put_list(const struct set *set, struct config_node *list)
{
    list->kind = NODE_LIST;
    for (const char *at = set->value; *at != 0;) {
        size_t size = strcspn(at, ",");
        struct config_node *item = config_node_add(set->reader->arena, list, NULL);
        item->kind = NODE_TEXT;
        item->source = set->source;
        item->text = config_copy(set->reader->arena, at, size);
        at += size + (at[size] == ',' ? 1 : 0);
    }
    ensure(list->count > 0 || *set->value == 0);
}

/* VALUE becomes what the key wants; what the node was in the file no longer counts. */
static enum status put_value(const struct set *set, struct config_node *node,
                             enum config_key_type type)
{
    bool object = type >= KEY_OBJECT;
    bool list = type >= KEY_PATHS && !object;
    struct config_node *parent = node->parent;
    ensure(parent != NULL);
    *node = (struct config_node){.kind = NODE_TEXT,
                                 .loose = true,
                                 .source = set->source,
                                 .key = node->key,
                                 .index = node->index,
                                 .next = node->next,
                                 .text = set->value};
    enum status status = STATUS_OK;
    if ((*set->value == '[' && list) || (*set->value == '{' && (object || type == KEY_INPUTS))) {
        status = config_read_json(set->reader, set->value, strlen(set->value), set->source, node,
                                  set->error);
    } else if (list) {
        put_list(set, node);
    } else if (object) {
        status = set_error(set, "a JSON object, or a longer path, found another value");
    }
    node->parent = parent;
    return status;
}

/* The child; made when absent, so that a --set may name what the file leaves out. */
static struct config_node *enter(const struct set *set, struct config_node *node, const char *name)
{
    struct config_node *child = config_node_child(node, name);
    if (child == NULL) {
        child = config_node_add(set->reader->arena, node, name);
        child->kind = NODE_OBJECT;
        child->source = set->source;
    }
    ensure(child->parent == node);
    return child;
}

/* Whether VALUE is a JSON list of strings. Other text with a bracket may be a pattern: [a-z]. */
static bool is_text_list(const struct set *set)
{
    struct error ignored;
    struct config_node list = {0};
    if (*set->value != '[' || config_read_json(set->reader, set->value, strlen(set->value),
                                               set->source, &list, &ignored) != STATUS_OK) {
        return false;
    }
    const struct config_node *item = list.first;
    while (item != NULL && item->kind == NODE_TEXT) {
        item = item->next;
    }
    return list.count > 0 && item == NULL;
}

/* Parameters, properties and settings: any name, and below a property where its secret is. */
static enum status set_named(const struct set *set, struct config_node *node,
                             enum config_key_type type, const char *const *names, size_t count)
{
    bool property = type == KEY_PROPERTIES;
    bool secrets = property || type == KEY_PARAMS;
    ensure(count > 0);
    node = enter(set, node, names[0]);
    if (secrets && count == 2 && (strcmp(names[1], "env") == 0 || strcmp(names[1], "file") == 0)) {
        (void)put_value(set, node, KEY_TEXT); /* what it was no longer counts */
        node->kind = NODE_OBJECT;
        return put_value(set, enter(set, node, names[1]), KEY_TEXT);
    }
    if (count > 1) {
        return set_error(set, "one name, found a dot; write a name with dots in quotes: \"a.b\"");
    }
    return put_value(set, node,
                     secrets && *set->value == '{'                            ? KEY_OBJECT
                     : !property && type != KEY_SETTINGS && is_text_list(set) ? KEY_PATHS
                                                                              : KEY_TEXT);
}

/* An expression has commas of its own, so a list is written as JSON. */
static enum status set_clause(const struct set *set, struct config_node *node,
                              const struct config_key *key, const char *const *names, size_t count)
{
    if (count > (key->takes_ports ? 1 : 0)) {
        return set_error(set, "= after \"%s\", which holds one value, found \".%.40s\"",
                         set->names[set->count - 2], names[count - 1]);
    }
    if (count == 1) {
        TRY(config_expect(set->reader, node, NODE_OBJECT, "an object", set->error));
        node = enter(set, node, names[0]);
    }
    bool object = *set->value == '{';
    return put_value(set, node, object ? KEY_OBJECT : is_text_list(set) ? KEY_PATHS : KEY_TEXT);
}

/* What `name` means below `key`: an object of the tables, or the nodes of one kind, of which only
 * those of the file may be named. */
static enum status find_key(const struct set *set, const struct config_node *node, const char *name,
                            struct config_key *key)
{
    if (key->type == KEY_OBJECT) {
        const struct config_key *found = config_key_find(key->keys, name);
        if (found != NULL) {
            *key = *found;
            return STATUS_OK;
        }
        const char *names[CONFIG_KEYS_MAX];
        char listed[320];
        size_t count = config_key_names(key->keys, names, CONFIG_KEYS_MAX);
        config_key_list(key->keys, listed, sizeof listed);
        return set_error(set, "%s, found \"%.40s\"%s", listed, name,
                         value_hint(name, names, count).text);
    }
    ensure(key->type == KEY_ENTRIES);
    if (config_node_child(node, name) != NULL) {
        key->type = KEY_OBJECT;
        return STATUS_OK;
    }
    size_t count = 0;
    const char **names = config_take(set->reader->arena, node->count * sizeof *names);
    for (const struct config_node *child = node->first; child != NULL; child = child->next) {
        names[count++] = child->key;
    }
    return set_error(set, "a node of %s, found \"%.40s\"%s", key->name, name,
                     value_hint(name, names, count).text);
}

/* Makes `"format": "avro"` the object that it stands for, so that a longer path can add to it. */
static void spell_out(const struct set *set, struct config_node *node, const struct config_key *key)
{
    node->kind = NODE_OBJECT;
    struct config_node *first = enter(set, node, key->keys[0].name);
    first->kind = NODE_TEXT;
    first->text = node->text;
    first->source = node->source;
    first->line = node->line;
}

static enum status set_path(const struct set *set)
{
    struct config_node *node = set->reader->root;
    struct config_key key = {.type = KEY_OBJECT, .keys = config_keys};
    ensure(set->count > 0);
    for (size_t i = 0; i < set->count; i++) {
        const char *name = set->names[i];
        if (key.type < KEY_OBJECT) {
            return set_error(set, "= after \"%s\", which holds one value, found \".%.40s\"",
                             set->names[i - 1], name);
        }
        if (key.takes_text && node->kind == NODE_TEXT) {
            spell_out(set, node, &key);
        }
        if (key.takes_off && node->kind == NODE_TEXT) {
            node->kind = NODE_OBJECT;
        }
        enum status status = config_expect(set->reader, node, NODE_OBJECT, "an object", set->error);
        if (status == STATUS_OK && key.type > KEY_ENTRIES) {
            return set_named(set, node, key.type, &set->names[i], set->count - i);
        }
        if (status == STATUS_OK) {
            status = find_key(set, node, name, &key);
        }
        if (status != STATUS_OK) {
            return status;
        }
        /* They exclude each other: the one that is set replaces the other. */
        if (key.type == KEY_TOPIC || key.type == KEY_TOPICS) {
            config_node_drop(node, key.type == KEY_TOPIC ? "topics" : "topic");
            config_node_drop(node, "pattern");
        }
        if (key.type == KEY_SECRET) {
            return set_named(set, node, KEY_PARAMS, &set->names[i], set->count - i);
        }
        node = enter(set, node, name);
        if (key.type == KEY_CLAUSE) {
            return set_clause(set, node, &key, &set->names[i + 1], set->count - i - 1);
        }
    }
    return put_value(set, node,
                     (key.takes_text || key.takes_off) && *set->value != '{' ? KEY_TEXT : key.type);
}

static enum status set_broker(const struct config_reader *reader, const char *text,
                              struct error *error)
{
    bool local = strncmp(text, "local:", 6) == 0 && text[6] != 0;
    const char *port = strrchr(text, ':');
    bool kafka = strncmp(text, "kafka:", 6) == 0 && port > text + 6 && port[1] != 0 &&
                 port[1 + strspn(port + 1, "0123456789")] == 0;
    struct set kind = {reader, "--broker", {"broker", "kind"}, 2, local ? "local" : "kafka", error};
    if (!local && !kafka) {
        return set_error(&kind, "local:DIR or kafka:HOST:PORT, found \"%.60s\"", text);
    }
    struct set place = kind;
    text += kafka && strncmp(text + 6, "//", 2) == 0 ? 8 : 6; /* kafka://HOST:PORT */
    place.value = config_copy(reader->arena, text, strlen(text));
    place.names[1] = local ? "directory" : "properties";
    place.names[2] = "bootstrap.servers";
    place.count = local ? 2 : 3;
    enum status status = set_path(&kind);
    return status == STATUS_OK ? set_path(&place) : status;
}

static bool is_read_by_compiler(const struct set *set)
{
    return set->count == 1 ? strcmp(set->names[0], "time_zone") == 0
                           : set->count == 3 && strcmp(set->names[0], "sources") == 0 &&
                                 strcmp(set->names[2], "timestamp_zone") == 0;
}

static enum status set_one(const struct config_reader *reader, const char *text,
                           struct error *error)
{
    enum { SHOWN = 120 }; /* so that an error has room for what is wrong */
    struct set set = {.reader = reader, .source = "--set", .error = error};
    char *copy = config_copy(reader->arena, text, strlen(text));
    if (!split(&set, strncmp(copy, "$.", 2) == 0 ? copy + 2 : copy)) { /* as errors write it */
        size_t shown = strcspn(text, "=");
        return set_error(&set,
                         "PATH=VALUE, as in workers=2 or broker.properties.\"linger.ms\"=5, found "
                         "\"%.*s\"",
                         (int)(shown < 60 ? shown : 60), text);
    }
    int size = (int)(set.value - copy - 1);
    set.source = config_format(reader->arena, "--set %.*s%s", size < SHOWN ? size : SHOWN, text,
                               size > SHOWN ? "..." : "");
    if (wording_is_sql() && is_read_by_compiler(&set)) {
        return set_error(&set, "this key in the file, since the queries are compiled for it; write "
                               "a variable such as '${ZONE}' there to choose it at the start");
    }
    return set_path(&set);
}

enum status config_apply(const struct config_reader *reader,
                         const struct config_overrides *overrides, struct error *error)
{
    enum status status = STATUS_OK;
    ensure(reader->root->kind == NODE_OBJECT);
    if (overrides != NULL && overrides->broker != NULL) {
        status = set_broker(reader, overrides->broker, error);
    }
    for (size_t i = 0; overrides != NULL && i < overrides->set_count && status == STATUS_OK; i++) {
        status = set_one(reader, overrides->sets[i], error);
    }
    return status;
}
