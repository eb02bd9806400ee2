/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client of the schema registry, with its own cache. Each worker, sink writer and command owns
 * one. It opens no connection until it needs one.
 */
#ifndef LEAT_REGISTRY_REGISTRY_H
#define LEAT_REGISTRY_REGISTRY_H

#include "base/clock.h"
#include "codec/format.h"
#include "topology/config.h"

enum { REGISTRY_POLL_MS = 5 }; /* A caller that waits for an answer asks again this often. */

struct registry;
struct transport;

/** `transport` is NULL for HTTP. All three must outlive the client. */
struct registry *registry_create(const struct config_registry *settings, struct clock *clock,
                                 struct transport *transport);
/** Takes NULL. */
void registry_destroy(struct registry *registry);

/**
 * Gives the schemas that a record of `topic` was written with. They live as long as the client. It
 * never waits.
 *   STATUS_OK     the record can be decoded, or is known to be bad
 *   STATUS_RETRY  there is no answer yet, and the error names what is waited for
 *   STATUS_FATAL  the run must stop
 */
enum status registry_schemas(struct registry *registry, struct formats formats, const char *topic,
                             const leat_record *record, struct writer_schemas *schemas,
                             struct error *error);

/* The calls below wait. They fail when the patience is over, or with ERROR_STOPPED. */

struct registry_patience {
    int64_t timeout_ms;
    bool (*stop_asked)(void); /* may be NULL */
};

enum status registry_await_schemas(struct registry *registry, struct registry_patience patience,
                                   struct formats formats, const char *topic,
                                   const leat_record *record, struct writer_schemas *schemas,
                                   struct error *error);
/** Gives the schema of an id, or with NULL the latest one of the topic's subject, in any language.
 *  The caller owns it. STATUS_NOT_FOUND: the registry has none. */
enum status registry_await_any(struct registry *registry, struct registry_patience patience,
                               const char *topic, bool key, const struct schema_id *id,
                               struct schema **schema, struct error *error);
/** Finds the schema that a format writes to `topic` with, and binds the format to it. No other
 *  thread may use the format yet. Returns STATUS_NOT_FOUND if the schema has to be registered, and
 *  the file allows that but `may_register` does not. A subject whose rule encrypts is refused. */
enum status registry_bind(struct registry *registry, struct registry_patience patience,
                          const struct config_format *format, const char *topic, bool may_register,
                          struct error *error);
/** Binds the formats of all sinks, with a client of its own. A schema that would have to be
 *  registered is no failure. */
enum status registry_bind_sinks(const struct config *config, struct registry_patience patience,
                                bool may_register, struct error *error);

#endif
