/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Config tree: the topology file as a tree of values that know where they stand. Private to the
 * modules of config/, but the plan takes memory for its parts with config_take.
 *
 * Invariants: every node lives in the reader's arena; children are in file order; keys of one
 * object are distinct; keys that begin "x-" are not in the tree; depth <= CONFIG_DEPTH.
 */
#ifndef LEAT_TOPOLOGY_CONFIG_TREE_H
#define LEAT_TOPOLOGY_CONFIG_TREE_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/value.h"

#include <stdbool.h>
#include <stdint.h>

enum { CONFIG_DEPTH = 32, CONFIG_SIZE = 1 << 20 };

enum config_node_kind {
    NODE_NULL,
    NODE_OBJECT,
    NODE_LIST,
    NODE_TEXT,
    NODE_INTEGER,
    NODE_REAL,
    NODE_BOOLEAN
};

struct config_node {
    enum config_node_kind kind;
    bool boolean;
    bool loose;         /* text from ${NAME} or --set: it may stand for a number */
    const char *source; /* where it stands: see struct place */
    int line, column;
    const char *view;
    const char *key; /* NULL in a list and at the root */
    uint32_t index;  /* in the parent */
    uint32_t count;  /* of children */
    struct config_node *parent, *first, *last, *next;
    const char *text;
    int64_t integer;
    double real;
};

/** What all modules of config/ share while one file is read. */
struct config_reader {
    const char *file;      /* as errors call it */
    const char *directory; /* of the file; "" = the working directory */
    struct arena *arena;
    struct config_node *root;
    struct error_list *mistakes; /* see config_load */
};

/** Zeroed memory of the arena. */
void *config_take(struct arena *arena, size_t size);
char *config_copy(struct arena *arena, const char *text, size_t size);
char *config_format(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/** A child of `parent`; that may be NULL. */
struct config_node *config_node_add(struct arena *arena, struct config_node *parent,
                                    const char *key);
/** NULL if there is none, or if `object` is NULL or not an object. */
struct config_node *config_node_child(const struct config_node *object, const char *key);
/** Takes the child of that name out, if there is one. */
void config_node_drop(struct config_node *object, const char *key);
/** Makes a member of one object the last member of another. */
void config_node_move(struct config_node *node, struct config_node *object);
/** Whether the text is not empty and all of letters, digits and `extra`. */
bool config_is_word(const char *text, const char *extra);
/** Lives as long as the arena. In the path a key that is no plain word is quoted, a very long one
 * cut: "$.sources.lines.topics[0]". */
const struct place *config_place(const struct config_reader *reader,
                                 const struct config_node *node);
/** What was found, for errors: `"text"` (cut), `12`, `a list`. Never for what may be a secret. */
const char *config_node_found(struct arena *arena, const struct config_node *node);
/** "a string", "an object", ...: the kind alone. */
const char *config_node_kind_name(const struct config_node *node);
/** STATUS_BAD_CONFIG with the place of the node. */
#define config_node_error(reader, node, error, ...)                                                \
    place_error(config_place((reader), (node)), (error), __VA_ARGS__)

/** Reads a text into `root`, an empty node without a parent. `source` is the reader's file or what
 * of the command line the text comes from. */
enum status config_read_json(const struct config_reader *reader, const char *text, size_t size,
                             const char *source, struct config_node *root, struct error *error);
/** Replaces ${NAME}, ${NAME:-default} and $${ in every text below `node`. */
enum status config_expand(const struct config_reader *reader, struct config_node *node,
                          struct error *error);
/** A relative path of the file joined to the file's directory; others as they are. */
char *config_join(const struct config_reader *reader, const struct config_node *node,
                  const char *path);

#endif
