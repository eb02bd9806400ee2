/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One question to the schema registry, with the requests for its references and all retries. It
 * never waits: its owner polls it. This header is private to registry/.
 */
#ifndef LEAT_REGISTRY_LOOKUP_H
#define LEAT_REGISTRY_LOOKUP_H

#include "base/clock.h"
#include "codec/format.h"
#include "registry/rules.h"
#include "registry/transport.h"

enum lookup_kind {
    LOOKUP_ID,
    LOOKUP_VERSION,
    LOOKUP_RULES,   /* It gives only the rules of a version. */
    LOOKUP_TEXT,    /* It finds the id of a text among the versions of the subject. */
    LOOKUP_REGISTER /* It adds the text to them. */
};

struct question {
    enum lookup_kind kind;
    enum schema_language language;
    const char *subject;
    struct schema_id id;
    const char *version;
    struct bytes text;
    bool takes_any; /* A schema of any language is compiled, and a missing subject is no failure. */
};

struct lookup_result {
    int32_t id; /* It is not set by LOOKUP_ID. */
    /* Only LOOKUP_ID and LOOKUP_VERSION give one, which the caller then owns. A schema of another
       language than was asked for is not compiled. */
    struct schema *schema;
    enum schema_language language;
    struct rules rules;
};

struct lookup;

/** Copies the question. `url` is for messages, and must outlive the lookup. */
struct lookup *lookup_start(struct transport *transport, struct clock *clock, const char *url,
                            const struct question *question);
/** Takes NULL. */
void lookup_destroy(struct lookup *lookup);
/**
 * Only after STATUS_RETRY may it be called again.
 *   STATUS_OK         the result is set
 *   STATUS_NOT_FOUND  the registry does not know the id or the text, or does not show the rules
 *   STATUS_RETRY      there is no answer yet, and the error says what is waited for
 *   STATUS_FATAL      the registry refuses, or the schema does not compile
 */
enum status lookup_poll(struct lookup *lookup, struct lookup_result *result, struct error *error);

#endif
