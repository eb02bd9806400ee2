/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/config.h"

#include "base/text_list.h"
#include "topology/config/read.h"
#include "topology/config/sql.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Everything a config points to lives in its arena. */
struct owned_config {
    struct config config; /* first: config_destroy gets its address */
    struct arena arena;
};

static void wipe(const struct config_properties *properties)
{
    for (size_t i = 0; i < properties->count; i++) {
        if (properties->items[i].secret) {
            char *text = (char *)(uintptr_t)properties->items[i].value.text;
            ensure(text != NULL);
            explicit_bzero(text, strlen(text));
        }
    }
}

void config_destroy(struct config *config)
{
    if (config == NULL) {
        return;
    }
    struct owned_config *owned = (struct owned_config *)config;
    ensure(owned->arena.first != NULL);
    wipe(&config->broker.common);
    wipe(&config->broker.consumer);
    wipe(&config->broker.producer);
    for (size_t i = 0; i < config->cluster_count; i++) {
        wipe(&config->clusters[i].broker.common);
        wipe(&config->clusters[i].broker.consumer);
    }
    config_close_patterns(config);
    config_close_times(config);
    config_close_formats(config);
    arena_finish(&owned->arena);
    free(owned);
}

/* "" where paths of the file need no prefix. */
static char *directory_of(struct arena *arena, const char *file)
{
    const char *slash = strrchr(file, '/');
    ensure(arena != NULL);
    if (slash == NULL) {
        return config_copy(arena, "", 0);
    }
    return config_copy(arena, file, slash == file ? 1 : (size_t)(slash - file));
}

/* Whether an error hides nodes or operators' folders: whoever names them would look wrong. */
static bool hides_nodes(const struct config_node *root, const struct config *config)
{
    ensure(root->kind == NODE_OBJECT);
    for (const struct config_node *child = root->first; child != NULL; child = child->next) {
        const struct config_key *key = config_key_find(config_keys, child->key);
        bool hidden = key == NULL ? child->first != NULL
                      : key->type == KEY_ENTRIES
                          ? child->kind != NODE_OBJECT
                          : key->type == KEY_PATHS && config->operator_directories == NULL;
        if (hidden) {
            return true;
        }
    }
    return config->source_count == 0;
}

static enum status parse(struct config_reader *reader, const char *text, size_t size,
                         const struct config_overrides *overrides, enum config_try_mode mode,
                         struct config *config, struct error *error)
{
    reader->root = config_node_add(reader->arena, NULL, NULL);
    const char *json = NULL;
    struct bytes sql = {text, size};
    if (mode == TRY_MODE_CONNECT && config_is_sql(reader->file)) {
        sql = config_keep_sql_connections(reader->arena, sql);
    }
    enum status status =
        config_is_sql(reader->file)
            ? config_read_sql(reader, sql, mode != TRY_MODE_NONE, &json, &config->sql, error)
            : config_read_json(reader, text, size, reader->file, reader->root, error);
    if (status == STATUS_NOT_FOUND) {
        return status;
    }
    if (status == STATUS_OK) {
        status = config_expect(reader, reader->root, NODE_OBJECT, "an object", error);
    }
    if (status == STATUS_OK) {
        config_node_drop(reader->root, "$schema"); /* It is meant for editors. */
        config_prune_for_try(reader, mode, overrides == NULL || overrides->set_count == 0);
        status = config_expand(reader, reader->root, error);
    }
    if (status == STATUS_OK) {
        status = config_apply(reader, overrides, error);
    }
    if (status == STATUS_OK && error_count(reader->mistakes) > 0) {
        return STATUS_NOT_FOUND; /* variables that are not set: their values are not known */
    }
    if (status == STATUS_OK) {
        config_prune_for_try(reader, mode, true);
        config_lift_ignore(reader);
        status = config_read_keys(reader, reader->root, config_keys, config, error);
    }
    if (status == STATUS_OK && hides_nodes(reader->root, config)) {
        return STATUS_NOT_FOUND;
    }
    if (status == STATUS_OK) {
        status = config_check_rules(reader, config, error);
    }
    ensure(status == STATUS_OK || status == STATUS_BAD_CONFIG);
    return status;
}

static const char *broker_option(struct arena *arena, const struct config_overrides *overrides)
{
    static const char path[] = "broker.directory=";
    const char *kind = "";
    const char *value = overrides == NULL ? NULL : overrides->broker;
    for (size_t i = 0; value == NULL && overrides != NULL && i < overrides->set_count; i++) {
        if (strncmp(overrides->sets[i], path, sizeof path - 1) == 0) {
            kind = "local:";
            value = overrides->sets[i] + sizeof path - 1;
        }
    }
    if (value == NULL) {
        return "";
    }
    char *option = memory_format(" --broker %s%s", kind, value);
    const char *copy = config_copy(arena, option, strlen(option));
    free(option);
    return copy;
}

static const struct config_overrides *copy_overrides(struct arena *arena,
                                                     const struct config_overrides *overrides)
{
    if (overrides == NULL) {
        return NULL;
    }
    const char *broker = overrides->broker;
    const char **sets = config_take(arena, overrides->set_count * sizeof *sets);
    for (size_t i = 0; i < overrides->set_count; i++) {
        sets[i] = config_copy(arena, overrides->sets[i], strlen(overrides->sets[i]));
    }
    const struct config_overrides copy = {
        broker == NULL ? NULL : config_copy(arena, broker, strlen(broker)), sets,
        overrides->set_count};
    return arena_copy(arena, &copy, sizeof copy);
}

static enum status make_config(const char *text, size_t size, const char *file,
                               const struct config_overrides *overrides, enum config_try_mode mode,
                               struct config **config, struct error *error)
{
    struct owned_config *owned = memory_allocate(sizeof *owned);
    ensure(text != NULL && file != NULL);
    arena_init(&owned->arena, 0);
    owned->config.arena = &owned->arena;
    owned->config.file = config_copy(&owned->arena, file, strlen(file));
    char *directory = directory_of(&owned->arena, file);
    struct config_reader reader = {.file = owned->config.file,
                                   .directory = directory,
                                   .arena = &owned->arena,
                                   .mistakes = overrides == NULL ? NULL : overrides->mistakes};
    owned->config.mistakes = reader.mistakes;
    owned->config.directory = *directory == 0 ? config_copy(&owned->arena, ".", 1) : directory;
    enum status status = parse(&reader, text, size, overrides, mode, &owned->config, error);
    if (status != STATUS_OK) {
        config_destroy(&owned->config);
        return status;
    }
    owned->config.broker.option = broker_option(&owned->arena, overrides);
    owned->config.text = (struct bytes){arena_copy(&owned->arena, text, size), size};
    owned->config.overrides = copy_overrides(&owned->arena, overrides);
    *config = &owned->config;
    return STATUS_OK;
}

enum status config_parse(const char *text, size_t size, const char *file,
                         const struct config_overrides *overrides, struct config **config,
                         struct error *error)
{
    return make_config(text, size, file, overrides, TRY_MODE_NONE, config, error);
}

bool config_source_lists(const struct config_source *source, const char *topic)
{
    return texts_have(source->topics, source->topic_count, topic);
}

enum status config_parse_again(const struct config *config, enum config_try_mode mode,
                               struct config **again, struct error *error)
{
    return make_config(config->text.data, config->text.size, config->file, config->overrides, mode,
                       again, error);
}

/* At most one byte more than a file may have, so that config_parse sees that it is too long. */
static bool read_all(int file, struct buffer *text)
{
    ssize_t got = 1;
    while (got > 0 && text->size <= CONFIG_SIZE) {
        uint8_t *at = buffer_extend(text, 64 * 1024);
        do {
            got = read(file, at, 64 * 1024);
        } while (got < 0 && errno == EINTR);
        text->size -= (size_t)(64 * 1024 - (got > 0 ? got : 0));
    }
    ensure(text->size <= CONFIG_SIZE + 64 * 1024);
    return got >= 0;
}

static enum status read_file(const char *file, struct buffer *text, struct error *error)
{
    int descriptor = open(file, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (descriptor < 0) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_IO,
                         "%s: expected a topology file, found none that can be opened: %s", file,
                         strerror(errno));
    }
    bool good = read_all(descriptor, text);
    int reason = errno;
    (void)close(descriptor);
    return good ? STATUS_OK
                : error_set(error, STATUS_BAD_CONFIG, ERROR_IO,
                            "%s: expected a topology file, found one that cannot be read: %s", file,
                            strerror(reason));
}

enum status config_load(const char *file, const struct config_overrides *overrides,
                        struct config **config, struct error *error)
{
    return config_load_for_try(file, overrides, TRY_MODE_NONE, config, error);
}

enum status config_load_for_try(const char *file, const struct config_overrides *overrides,
                                enum config_try_mode mode, struct config **config,
                                struct error *error)
{
    ensure(file != NULL && config != NULL);
    struct buffer text = {0};
    enum status status = read_file(file, &text, error);
    if (status == STATUS_OK) {
        status =
            make_config((const char *)text.data, text.size, file, overrides, mode, config, error);
    }
    buffer_finish(&text);
    return status;
}

enum status config_compile(const char *file, const struct config_overrides *overrides, char **json,
                           struct error *error)
{
    if (!config_is_sql(file)) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "%s: expected a job in SQL, whose name ends in .sql", file);
    }
    struct buffer text = {0};
    struct arena arena;
    arena_init(&arena, 0);
    const struct config_reader reader = {file, directory_of(&arena, file), &arena,
                                         config_node_add(&arena, NULL, NULL)};
    const char *compiled = NULL;
    struct sql_facts *facts = NULL;
    enum status status = read_file(file, &text, error);
    if (status == STATUS_OK) {
        status = config_read_sql(&reader, (struct bytes){text.data, text.size}, false, &compiled,
                                 &facts, error);
    }
    status = status == STATUS_OK ? config_apply(&reader, overrides, error) : status;
    bool is_changed = overrides->broker != NULL || overrides->set_count > 0;
    *json = status != STATUS_OK ? NULL
            : is_changed        ? config_write(reader.root)
                                : memory_text(compiled);
    arena_finish(&arena);
    buffer_finish(&text);
    return status;
}
