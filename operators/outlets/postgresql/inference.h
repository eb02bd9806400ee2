/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The types of a statement's parameters. They go out without types, and PostgreSQL infers each from
 * its neighbours. That guess is wrong for some numbers: two parameters beside each other become
 * texts, so that 9 > 10, and one beside the literal 0 becomes an integer, which 9.5 is not. For a
 * record with such numbers the server is asked once whether the statement works with better types.
 */
#ifndef LEAT_OUTLETS_POSTGRESQL_INFERENCE_H
#define LEAT_OUTLETS_POSTGRESQL_INFERENCE_H

#include "outlets/sql/statements.h"
#include "types.h"

struct inference;

/** Has the server check the statement and infer the types. The statement must outlive them. */
leat_status inference_describe(struct session *session, leat_context *ctx,
                               const struct statement *statement, struct inference **out);
/** Names each parameter whose offset 0.6.0 has dropped (record/extensions/upgrade.h). */
void inference_declare_changes(const struct inference *inference, leat_context *ctx);
/** Takes NULL. */
void inference_free(struct inference *inference);
/** A batch begins. The answers of inference_choose are valid until the next one. */
void inference_begin(struct inference *inference);
/** The types that these values are encoded for, and those to declare, which are mostly NULL. May
 * ask the server, so no pipeline may be open. */
leat_status inference_choose(struct inference *inference, struct session *session,
                             leat_context *ctx, const struct query_value *values,
                             const struct type **types, const Oid **declared);

#endif
