/* SPDX-License-Identifier: Apache-2.0 */
/* Config print: the effective settings, read from struct config by the tables that filled it. */
#include "topology/config/read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct printer {
    const struct config *config;
    const void *base; /* The offsets of the keys refer to this struct. */
    void (*visit)(void *opaque, const struct config_setting *setting);
    void *opaque;
};

static int64_t number_of(const void *base, const struct config_key *key)
{
    const uint8_t *at = (const uint8_t *)base + key->offset;
    int64_t number = 0;
    ensure(key->width == 1 || key->width == 4 || key->width == 8);
    if (key->width == 1) {
        bool boolean;
        memcpy(&boolean, at, 1);
        return boolean;
    }
    if (key->width == 4) {
        int32_t narrow;
        memcpy(&narrow, at, sizeof narrow);
        return narrow;
    }
    memcpy(&number, at, sizeof number);
    return number;
}

/* A command that fetches a token often has a secret in an argument or in a variable before it. */
static const char *without_arguments(const char *command, char *text, size_t size)
{
    size_t program = strcspn(command, " \t\r\n=");
    if (command[program] == 0) {
        return command;
    }
    (void)snprintf(text, size, "%.*s (secret)", (int)(program < 100 ? program : 100), command);
    return text;
}

static void print_scalar(const struct printer *printer, const char *path,
                         const struct config_key *key)
{
    char text[128];
    const char *value = text;
    bool number = key->type == KEY_INTEGER;
    ensure(key->width > 0);
    if (key->type < KEY_INTEGER) {
        memcpy(&value, (const uint8_t *)printer->base + key->offset, sizeof value);
        value = key->type == KEY_SECRET && value != NULL ? "(secret)" : value;
        if (value != NULL && strcmp(key->name, "token_command") == 0) {
            value = without_arguments(value, text, sizeof text);
        }
    } else if (key->type == KEY_CHOICE) {
        const struct config_choice *choice = key->choices;
        while (choice->name != NULL && choice->number != number_of(printer->base, key)) {
            choice++;
        }
        config_key_format(KEY_INTEGER, number_of(printer->base, key), text, sizeof text);
        number = choice->name == NULL;
        value = number ? text : choice->name;
    } else if (key->type == KEY_BOOLEAN) {
        value = number_of(printer->base, key) ? "true" : "false";
    } else {
        config_key_format(key->type, number_of(printer->base, key), text, sizeof text);
    }
    if (value != NULL) { /* else it is not set, and has no default */
        printer->visit(printer->opaque,
                       &(struct config_setting){path, value, number, key->type == KEY_BOOLEAN});
    }
}

static void print_list(const struct printer *printer, const char *path, const char *const *items,
                       size_t count)
{
    struct buffer text = {0};
    for (size_t i = 0; i < count; i++) {
        ensure(items[i] != NULL);
        buffer_format(&text, "%s%s", i == 0 ? "" : ",", items[i]);
    }
    printer->visit(printer->opaque, &(struct config_setting){path, buffer_text(&text), false});
    buffer_finish(&text);
}

static void print_properties(const struct printer *printer, const char *path,
                             const struct config_key *key)
{
    struct config_properties properties;
    ensure(key->width == sizeof properties);
    memcpy(&properties, (const uint8_t *)printer->base + key->offset, sizeof properties);
    for (size_t i = 0; i < properties.count; i++) {
        const struct named_value *item = &properties.items[i];
        char *full = memory_format("%s.\"%s\"", path, item->name);
        printer->visit(
            printer->opaque,
            &(struct config_setting){full, item->secret ? "(secret)" : item->value.text, false});
        free(full);
    }
}

static void print_keys(const struct printer *printer, const char *prefix,
                       const struct config_key *keys)
{
    const struct config *config = printer->config;
    for (const struct config_key *key = keys; key->name != NULL; key++) {
        if (key->keys == config_registry_keys && config->registry.url == NULL) {
            continue;
        }
        char *path = memory_format("%s%s", prefix, key->name);
        ensure(path != NULL);
        if (key->type == KEY_OBJECT) {
            char *below = memory_format("%s.", path);
            struct printer inner = *printer;
            inner.base = (const uint8_t *)printer->base + key->offset;
            print_keys(&inner, below, key->keys);
            free(below);
        } else if (key->type == KEY_PROPERTIES || key->type == KEY_SETTINGS) {
            print_properties(printer, path, key);
        } else if (key->type == KEY_PATHS) {
            print_list(printer, path, config->operator_directories,
                       config->operator_directory_count);
        } else if (key->type == KEY_FROM && config->queries.nodes.count > 0) {
            print_list(printer, path, config->queries.nodes.names, config->queries.nodes.count);
        } else if (key->type == KEY_USES && config->functions.count > 0) {
            print_list(printer, path, config->functions.uses, config->functions.count);
        } else if (key->type != KEY_ENTRIES && key->type != KEY_FROM && key->type != KEY_USES) {
            print_scalar(printer, path, key);
        }
        free(path);
    }
}

void config_visit_settings(const struct config *config,
                           void (*visit)(void *opaque, const struct config_setting *setting),
                           void *opaque)
{
    ensure(config != NULL && visit != NULL);
    print_keys(&(struct printer){config, config, visit, opaque}, "", config_keys);
    for (size_t i = 0; i < config->cluster_count; i++) {
        char *prefix = memory_format("clusters.%s.", config->clusters[i].name);
        print_keys(&(struct printer){config, &config->clusters[i], visit, opaque}, prefix,
                   config_key_find(config_keys, "clusters")->keys);
        free(prefix);
    }
}
