/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of the section `registry`. See config/read.h. */
#include "record/net/loopback.h"
#include "topology/config/read.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static enum status check_url(const struct config_reader *reader, const struct config_node *section,
                             struct config_registry *registry, struct error *error)
{
    const struct config_node *node = config_node_child(section, "url");
    const char *url = registry->url;
    bool plain = strncasecmp(url, "http://", 7) == 0;
    const char *authority = plain ? url + 7 : strncasecmp(url, "https://", 8) == 0 ? url + 8 : "";
    if (strchr(url, '@') != NULL) { /* The message must not show the password. */
        return config_node_error(reader, node, error,
                                 "expected a URL without a user or a password, found one with "
                                 "\"@\"; use \"user\" and \"password\"");
    }
    if (strcspn(authority, ":/") == 0 || strpbrk(url, "?#,\\ \t\r\n") != NULL) {
        return config_node_error(reader, node, error,
                                 "expected one URL such as \"https://HOST\" or "
                                 "\"http://HOST:8081/PATH\", found %s",
                                 strchr(url, '?') != NULL /* A query may hold a token. */
                                     ? "one with a query"
                                     : config_node_found(reader->arena, node));
    }
    size_t size = strlen(url);
    while (url[size - 1] == '/') {
        size--;
    }
    registry->url = config_copy(reader->arena, url, size);
    registry->loopback = leat_is_loopback_server(authority, strcspn(authority, "/"));
    if (plain && !registry->loopback && (registry->password != NULL || registry->token != NULL)) {
        return config_node_error(reader, node, error,
                                 "expected https:// with a secret, found http://, which would "
                                 "send it in the clear");
    }
    if (plain && (registry->ca != NULL || registry->certificate != NULL)) {
        return config_node_error(reader, node, error,
                                 "expected https:// with \"ca\" or \"certificate\", found http://");
    }
    return STATUS_OK;
}

static enum status check_pair(const struct config_reader *reader, const struct config_node *section,
                              const char *one, const char *other, struct error *error)
{
    const struct config_node *first = config_node_child(section, one);
    const struct config_node *second = config_node_child(section, other);
    if ((first == NULL) == (second == NULL)) {
        return STATUS_OK;
    }
    return config_node_error(reader, first == NULL ? second : first, error,
                             "expected it beside \"%s\", found it alone",
                             first == NULL ? one : other);
}

enum status config_check_registry(const struct config_reader *reader, struct config *config,
                                  struct error *error)
{
    const struct config_node *section = config_node_child(reader->root, "registry");
    struct config_registry *registry = &config->registry;
    if (section == NULL) {
        return STATUS_OK;
    }
    const struct config_node *token = config_node_child(section, "token");
    if (token != NULL && registry->user != NULL) {
        return config_node_error(reader, token, error,
                                 "expected either \"user\" or \"token\", found both");
    }
    if (token != NULL && (*registry->token == 0 || strpbrk(registry->token, "\r\n") != NULL)) {
        return config_node_error(reader, token, error, "expected a token of one line, found %s",
                                 *registry->token == 0 ? "an empty one" : "several lines");
    }
    if (check_pair(reader, section, "user", "password", error) != STATUS_OK ||
        check_pair(reader, section, "certificate", "key", error) != STATUS_OK ||
        check_url(reader, section, registry, error) != STATUS_OK) {
        return STATUS_BAD_CONFIG;
    }
    registry->secret_file =
        config_secret_file(reader, token != NULL ? token : config_node_child(section, "password"));
    const char *const keys[] = {"ca", "certificate", "key"};
    const char *const paths[] = {registry->ca, registry->certificate, registry->key};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (paths[i] != NULL && access(paths[i], R_OK) != 0) {
            return config_node_error(reader, config_node_child(section, keys[i]), error,
                                     "expected a PEM file, found none that can be read at %s: %s",
                                     paths[i], strerror(errno));
        }
    }
    return STATUS_OK;
}
