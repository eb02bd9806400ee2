/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Config read: from the tree to struct config, led by the tables of config/keys.h. Private to the
 * modules of config/; every error is STATUS_BAD_CONFIG with place, path and what was expected.
 */
#ifndef LEAT_TOPOLOGY_CONFIG_READ_H
#define LEAT_TOPOLOGY_CONFIG_READ_H

#include "base/wording.h"
#include "topology/config.h"
#include "topology/config/keys.h"
#include "topology/config/tree.h"

/** How a message says that a key takes a secret. */
#define CONFIG_SECRET_FORMS                                                                        \
    wording_either("{\"env\": NAME} or {\"file\": PATH}", "KEY.env = 'NAME' or KEY.file = 'PATH'")

/** Reads the object `node` into the struct at `base`; what it does not say gets its default. */
enum status config_read_keys(const struct config_reader *reader, const struct config_node *node,
                             const struct config_key *keys, void *base, struct error *error);

/** A text as the key wants it: of the key itself or an item of its list. */
enum status config_read_text(const struct config_reader *reader, const struct config_node *node,
                             const struct config_key *key, const char **text, struct error *error);
/** STATUS_BAD_CONFIG unless the node is of the kind. */
enum status config_expect(const struct config_reader *reader, const struct config_node *node,
                          enum config_node_kind kind, const char *expected, struct error *error);

/* config/values.c: what is more than one scalar; `base` is the struct that holds the member. */
enum status config_read_texts(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, void *base, struct error *error);
enum status config_read_feeds(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, struct config_feeds *feeds,
                              struct error *error);
enum status config_read_inputs(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, void *base, struct error *error);
enum status config_read_params(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, void *base, struct error *error);

/* config/clauses.c */
enum status config_read_clauses(const struct config_reader *reader, const struct config_node *node,
                                const struct config_key *key, void *base, struct error *error);
enum status config_read_order(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, void *base, struct error *error);
/** Checks the clauses of each node against its inputs, and names the repartitions of `by`. A node
 * with an error loses its clauses. */
enum status config_check_clauses(const struct config_reader *reader, struct config *config,
                                 struct error *error);

/* config/properties.c */
enum status config_read_properties(const struct config_reader *reader,
                                   const struct config_node *node, const struct config_key *key,
                                   void *base, struct error *error);

/** Reads {"env": NAME} or {"file": PATH}; from then on the log hides the text. */
enum status config_read_secret(const struct config_reader *reader, const struct config_node *node,
                               const char **secret, struct error *error);
/** The file of a secret that config_read_secret has accepted. NULL for a variable or no node. */
const char *config_secret_file(const struct config_reader *reader, const struct config_node *node);

/* config/set.c */
/** Applies --broker and every --set to the tree. */
enum status config_apply(const struct config_reader *reader,
                         const struct config_overrides *overrides, struct error *error);

/* config/try.c */
/** It is called before variables are expanded, and again once --set is applied. `overridden`: no
 *  --set is still to come. */
void config_prune_for_try(const struct config_reader *reader, enum config_try_mode mode,
                          bool overridden);
/** Returns a job in SQL whose statements are blanks, except those that TRY_MODE_CONNECT keeps. Its
 *  views may then read sources that it has yet to get. */
struct bytes config_keep_sql_connections(struct arena *arena, struct bytes sql);

/* config/rules.c */
/** Fills the defaults that depend on other keys, then checks the rules that join several keys.
 * After an error in a single key only the names of nodes and the topics of sources are checked. */
enum status config_check_rules(const struct config_reader *reader, struct config *config,
                               struct error *error);

/* config/clusters.c */
/** Puts the cluster in front of the topics of each source that has one, and lists these topics. */
enum status config_link_clusters(const struct config_reader *reader, struct config *config,
                                 struct error *error);
/** Checks the addresses of `broker` and of each entry of `clusters`. */
enum status config_check_brokers(const struct config_reader *reader, const struct config *config,
                                 struct error *error);

/* config/times.c */
/** Checks how each source's times are written, and opens all zones. The rows have been read. */
enum status config_open_times(const struct config_reader *reader, struct config *config,
                              struct error *error);
void config_close_times(struct config *config);

/* patterns.c */
/** Compiles the patterns, and lets each stand in the place of its node's topics. */
enum status config_open_patterns(const struct config_reader *reader, struct config *config,
                                 struct error *error);
/** Comes after config_open_formats. */
enum status config_check_subjects(const struct config_reader *reader, const struct config *config,
                                  struct error *error);
void config_close_patterns(struct config *config);

/* config/formats.c */
/** Checks the registry and the formats of sources and sinks, and compiles the formats. */
enum status config_open_formats(const struct config_reader *reader, struct config *config,
                                struct error *error);
void config_close_formats(struct config *config);

/* config/cells.c */
/** Tells the compiled format of each sink whether cells of csv or regex reach it. */
void config_link_cells(const struct config *config);

/* config/registry.c */
enum status config_check_registry(const struct config_reader *reader, struct config *config,
                                  struct error *error);

/* config/queries.c */
enum status config_check_token(const struct config_reader *reader, const struct config *config,
                               struct error *error);

/* config/sinks.c */
/** Whether each sink says where it writes, and says nothing that belongs to the other kind. */
enum status config_check_sinks(const struct config_reader *reader, const struct config *config,
                               struct error *error);
/** Fills what follows from other keys. */
void config_fill_sinks(const struct config_reader *reader, struct config *config);
/** Takes `ignore` among the parameters of a shipped sink plugin for the key of its sink. */
void config_lift_ignore(const struct config_reader *reader);

/** Fills the columns of each `row` from their texts (config/rows.c). */
enum status config_read_rows(const struct config_reader *reader, struct config *config,
                             struct error *error);
/** Returns the tree as JSON, with the variables of the file. Free it (config/write.c). */
char *config_write(const struct config_node *root);

#endif
