/* SPDX-License-Identifier: Apache-2.0 */
/* Config schema: the tables of config/keys.h as a JSON Schema (2020-12). */
#include "topology/config/read.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

/* Takes `value`. */
static void put(json_t *object, const char *key, json_t *value)
{
    int failed = json_object_set_new(object, key, value);
    ensure(failed == 0);
}

static void add(json_t *list, json_t *value)
{
    int failed = json_array_append_new(list, value);
    ensure(failed == 0);
}

static json_t *reference(const char *name)
{
    char text[64];
    ensure(*name != 0);
    (void)snprintf(text, sizeof text, "#/$defs/%s", name);
    json_t *object = json_object();
    put(object, "$ref", json_string(text));
    return object;
}

static json_t *string_with(const char *keyword, const char *value)
{
    json_t *object = json_object();
    ensure(object != NULL && value != NULL);
    put(object, "type", json_string("string"));
    put(object, keyword, json_string(value));
    return object;
}

/* `schema`, or a text that ${NAME} makes one. */
static json_t *or_variable(json_t *schema)
{
    json_t *choices = json_array();
    ensure(schema != NULL);
    add(choices, schema);
    add(choices, reference("variable"));
    json_t *object = json_object();
    put(object, "anyOf", choices);
    return object;
}

static json_t *object_schema(const struct config_key *keys);

static json_t *open_object(json_t *values)
{
    ensure(values != NULL);
    json_t *object = json_object();
    put(object, "type", json_string("object"));
    json_t *foreign = json_object();
    put(foreign, "^x-", json_true());
    put(object, "patternProperties", foreign);
    put(object, "additionalProperties", values);
    return object;
}

static json_t *list_schema(json_t *items, int minimum)
{
    json_t *object = json_object();
    ensure(items != NULL);
    put(object, "type", json_string("array"));
    put(object, "items", items);
    if (minimum > 0) {
        put(object, "minItems", json_integer(minimum));
    }
    return object;
}

static json_t *text_schema(const char *extra, int64_t maximum)
{
    char pattern[64];
    ensure(extra != NULL && maximum > 0);
    (void)snprintf(pattern, sizeof pattern, "^[a-zA-Z0-9%s]{1,%" PRId64 "}$", extra, maximum);
    return or_variable(string_with("pattern", pattern));
}

static json_t *number_schema(const struct config_key *key)
{
    json_t *number = json_object();
    ensure(key->minimum < key->maximum);
    put(number, "type", json_string("integer"));
    put(number, "minimum", json_integer(key->minimum));
    put(number, "maximum", json_integer(key->maximum));
    json_t *schema = or_variable(number);
    if (key->type != KEY_INTEGER) {
        add(json_object_get(schema, "anyOf"),
            reference(key->type == KEY_SIZE ? "size" : "duration"));
    }
    return schema;
}

static json_t *choice_schema(const struct config_key *key)
{
    json_t *names = json_array();
    ensure(key->choices != NULL);
    for (const struct config_choice *choice = key->choices; choice->name != NULL; choice++) {
        add(names, json_string(choice->name));
    }
    json_t *object = json_object();
    put(object, "enum", names);
    json_t *schema = or_variable(object);
    if (key->maximum > 0) {
        add(json_object_get(schema, "anyOf"),
            json_pack("{s:s, s:I, s:I}", "type", "integer", "minimum", (json_int_t)key->minimum,
                      "maximum", (json_int_t)key->maximum));
    }
    return schema;
}

static json_t *entries_schema(const struct config_key *key)
{
    json_t *object = open_object(object_schema(key->keys));
    json_t *names = json_object();
    ensure(key->keys != NULL);
    put(names, "pattern", json_string("^(x-.*|[a-zA-Z0-9_]{1,100})$"));
    put(object, "propertyNames", names);
    if (key->minimum > 0) {
        put(object, "minProperties", json_integer(key->minimum));
    }
    return object;
}

static json_t *either(json_t *first, json_t *second)
{
    ensure(first != NULL && second != NULL && first != second);
    json_t *choices = json_array();
    add(choices, first);
    add(choices, second);
    json_t *object = json_object();
    put(object, "anyOf", choices);
    return object;
}

static json_t *inputs_schema(void)
{
    json_t *ports = open_object(reference("from"));
    put(ports, "minProperties", json_integer(1));
    return either(reference("from"), ports);
}

static json_t *clause_schema(const struct config_key *key)
{
    const char *one = key->takes_list ? "expressions" : "condition";
    if (!key->takes_ports) {
        return reference(one);
    }
    json_t *ports = open_object(reference(one));
    put(ports, "minProperties", json_integer(1));
    return either(reference(one), ports);
}

static json_t *key_schema(const struct config_key *key)
{
    switch (key->type) {
    case KEY_TEXT:
        return text_schema(key->extra, key->maximum);
    case KEY_PATH:
    case KEY_USE:
    case KEY_FIELD:
    case KEY_STRING:
        return reference("path");
    case KEY_ADDRESS:
        return or_variable(reference("address"));
    case KEY_INTEGER:
    case KEY_DURATION:
    case KEY_SIZE:
        return number_schema(key);
    case KEY_BOOLEAN:
        return or_variable(json_pack("{s:s}", "type", "boolean"));
    case KEY_CHOICE:
        return choice_schema(key);
    case KEY_ORDER:
        return either(json_pack("{s:[s, s]}", "enum", "time", "arrival"), number_schema(key));
    case KEY_CLAUSE:
        return clause_schema(key);
    case KEY_VERSION:
        return or_variable(either(json_pack("{s:s, s:i}", "type", "integer", "minimum", 1),
                                  string_with("pattern", "^(latest|[1-9][0-9]*)$")));
    case KEY_SECRET:
        return reference("secret");
    case KEY_STRINGS:
        return key->takes_true ? either(json_pack("{s:s}", "type", "boolean"),
                                        list_schema(json_pack("{s:s}", "type", "string"), 0))
                               : list_schema(json_pack("{s:s}", "type", "string"), 1);
    case KEY_OBJECT:
        if (key->takes_off) {
            return either(string_with("pattern", "^off$"), object_schema(key->keys));
        }
        return key->takes_text ? either(choice_schema(&key->keys[0]), object_schema(key->keys))
                               : object_schema(key->keys);
    case KEY_ENTRIES:
        return entries_schema(key);
    case KEY_PATHS:
    case KEY_USES:
        return list_schema(reference("path"), 0);
    case KEY_TOPIC:
        return reference("topic");
    case KEY_TOPICS:
        return list_schema(reference("topic"), 1);
    case KEY_FROM:
        return reference("from");
    case KEY_INPUTS:
        return inputs_schema();
    case KEY_PARAMS:
        return open_object(either(reference("parameter"), reference("secret")));
    case KEY_PROPERTIES:
        return open_object(reference("property"));
    case KEY_SETTINGS:
        return open_object(reference("setting"));
    }
    ensure_failed("a key type without a schema", __FILE__, __LINE__, __func__);
}

/* The default as JSON: a number or a boolean where the key is one. */
static json_t *default_value(const struct config_key *key)
{
    long long number;
    ensure(key->default_text != NULL);
    if (key->type == KEY_INTEGER && sscanf(key->default_text, "%lld", &number) == 1) {
        return json_integer(number);
    }
    if (key->type == KEY_BOOLEAN) {
        return json_boolean(strcmp(key->default_text, "true") == 0);
    }
    return json_string(key->default_text);
}

static json_t *object_schema(const struct config_key *keys)
{
    json_t *properties = json_object();
    json_t *required = json_array();
    for (; keys->name != NULL; keys++) {
        json_t *schema = key_schema(keys);
        ensure(schema != NULL);
        put(schema, "description", json_string(keys->summary));
        if (keys->default_text != NULL) {
            put(schema, "default", default_value(keys));
        }
        put(properties, keys->name, schema);
        if (keys->required) {
            add(required, json_string(keys->name));
        }
    }
    json_t *object = open_object(json_false());
    put(object, "properties", properties);
    if (json_array_size(required) > 0) {
        put(object, "required", required);
        return object;
    }
    json_decref(required);
    return object;
}

static json_t *type_list(const char *const *types)
{
    json_t *list = json_array();
    for (; *types != NULL; types++) {
        add(list, json_string(*types));
    }
    ensure(json_array_size(list) > 0);
    json_t *object = json_object();
    put(object, "type", list);
    return object;
}

static json_t *secret_schema(void)
{
    json_t *properties = json_object();
    ensure(properties != NULL);
    put(properties, "env", string_with("description", "name of an environment variable"));
    put(properties, "file", string_with("description", "path of a file with mode 0600"));
    json_t *object = json_object();
    put(object, "type", json_string("object"));
    put(object, "properties", properties);
    put(object, "additionalProperties", json_false());
    put(object, "minProperties", json_integer(1));
    put(object, "maxProperties", json_integer(1));
    return object;
}

static json_t *definitions(void)
{
    static const char *const scalars[] = {"string", "number", "boolean", NULL};
    json_t *all = json_object();
    ensure(all != NULL);
    put(all, "variable", string_with("pattern", "\\$\\{"));
    put(all, "duration", string_with("pattern", "^[0-9]+(ms|s|m|h|d)?$"));
    put(all, "size", string_with("pattern", "^[0-9]+(B|KiB|MiB|GiB)?$"));
    put(all, "topic", text_schema("._-", CONFIG_TOPIC_SIZE));
    json_t *port = json_object();
    put(port, "type", json_string("integer"));
    put(port, "minimum", json_integer(1));
    put(port, "maximum", json_integer(UINT16_MAX));
    put(all, "address", either(string_with("pattern", "^(off|(.+:)?[0-9]{1,5})$"), port));
    json_t *path = json_object();
    put(path, "type", json_string("string"));
    put(path, "minLength", json_integer(1));
    put(all, "path", path);
    json_t *feed = or_variable(string_with("pattern", "^[a-zA-Z0-9_]{1,100}([.][a-zA-Z0-9_-]+)?$"));
    put(all, "feed", feed);
    put(all, "from", either(reference("feed"), list_schema(reference("feed"), 1)));
    json_t *text = json_object();
    put(text, "type", json_string("string"));
    put(all, "parameter", either(type_list(scalars), list_schema(text, 0)));
    put(all, "expression", string_with("pattern", "[^ \\t\\r\\n]"));
    put(all, "condition",
        either(reference("expression"), list_schema(json_pack("{s:s}", "type", "string"), 1)));
    put(all, "expressions",
        either(reference("expression"), list_schema(reference("expression"), 1)));
    put(all, "setting", type_list(scalars));
    put(all, "secret", secret_schema());
    put(all, "property", either(reference("setting"), reference("secret")));
    return all;
}

/* Each node of the section has one of two keys, or a pattern. */
static void put_choice(json_t *schema, const char *section, const char *one, const char *other)
{
    json_t *choice = json_pack("[{s:[s]}, {s:[s]}, {s:[s]}]", "required", one, "required", other,
                               "required", "pattern");
    json_t *node = json_object_get(json_object_get(json_object_get(schema, "properties"), section),
                                   "additionalProperties");
    ensure(node != NULL && choice != NULL);
    put(node, "oneOf", choice);
}

char *config_schema(void)
{
    json_t *schema = object_schema(config_keys);
    ensure(json_object_get(schema, "required") != NULL);
    put_choice(schema, "sources", "topic", "topics");
    put_choice(schema, "sinks", "topic", "use");
    put(json_object_get(schema, "patternProperties"), "^[$]schema$",
        string_with("description", "where editors find this schema; Leat ignores it"));
    put(schema, "$schema", json_string("https://json-schema.org/draft/2020-12/schema"));
    put(schema, "title", json_string("Leat topology file"));
    put(schema, "allowComments", json_true()); /* These two are for the JSON service of VS Code. */
    put(schema, "allowTrailingCommas", json_true());
    put(schema, "$defs", definitions());
    char *text = json_dumps(schema, JSON_INDENT(2));
    ensure(text != NULL);
    json_decref(schema);
    return text;
}
