/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a parameter's type grows no further. A new doubt gets a message that names the
 * cast. */
#include "inference.h"

#include "base/try.h"
#include "record/extensions/upgrade.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VARIANTS_KEPT = 256, MARK_SIZE = 24 };

/* What a value asks of its parameter. A string of these describes a record. */
enum wish {
    WISH_NONE = '-',
    WISH_TEXT = 't',    /* The place was taken for text, and the value is one. */
    WISH_NUMBER = 'n',  /* The place was taken for text, but the value is a number. */
    WISH_BIGINT = 'b',  /* The place was taken for an integer, and the value is too large. */
    WISH_FRACTION = 'f' /* The same, and the value has a fraction or exceeds even bigint. */
};

/* The types for all records with the same wishes. */
struct variant {
    struct variant *next;
    char *wishes;
    Oid *declared; /* 0 leaves the type to the server. */
    struct type *types;
};

struct inference {
    const struct statement *statement;
    size_t count;
    struct type *types; /* as the server infers them */
    bool flexible;      /* Some value can have a wish. */
    char *wishes;       /* of the current record */
    struct variant *variants;
    size_t variant_count;
};

/* ---- Messages ---- */

/* The parameter that a text such as "$2" names, or NULL. */
static const struct query_parameter *marked(const struct query *query, const char *mark, char **end)
{
    if (mark == NULL || mark[0] != '$' || mark[1] < '1' || mark[1] > '9') {
        return NULL;
    }
    size_t number = strtoul(mark + 1, end, 10);
    return number <= query->count ? &query->parameters[number - 1] : NULL;
}

/* The parameter at the place that the server complains of, or the next one. */
static const struct query_parameter *at_position(const struct session *session,
                                                 const struct query *query)
{
    const char *position = PQresultErrorField(session->failure, PG_DIAG_STATEMENT_POSITION);
    size_t characters = position == NULL ? 1 : strtoul(position, NULL, 10);
    size_t offset = 0;
    for (; characters > 1 && query->text[offset] != 0; characters--) {
        do {
            offset++;
        } while ((query->text[offset] & 0xc0) == 0x80);
    }
    return query_parameter_at(query, offset);
}

/* Says why the statement was refused, with the user's names and, for a type, with the cast. */
static leat_status explain(const struct session *session, leat_context *ctx,
                           const struct statement *statement)
{
    const struct query *query = &statement->query;
    const struct query_parameter *culprit = at_position(session, query);
    const char *from = session_failure_text(session, ctx);
    char text[1024];
    size_t size = 0;
    while (*from != 0 && size < sizeof text - 1) {
        char *end = NULL;
        const struct query_parameter *named = marked(query, from, &end);
        if (named == NULL) {
            text[size++] = *from++;
            continue;
        }
        size = (size_t)(stpncpy(text + size, named->name, sizeof text - 1 - size) - text);
        culprit = named;
        from = end;
    }
    text[size] = 0;
    /* 42883 is also the code of an unknown function, where no cast helps. */
    bool of_type = (session_failed_with(session, "42883") && strstr(text, "operator") == text) ||
                   session_failed_with(session, "42P18") || session_failed_with(session, "42P08") ||
                   session_failed_with(session, "42725") || session_failed_with(session, "42804");
    if (!of_type || culprit == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"%s\": %s", statement->name, text);
    }
    return leat_fail(ctx, LEAT_ERR_FATAL,
                     "\"%s\": %s (give a parameter its type by a cast, as in %s::numeric or "
                     "%s::text)",
                     statement->name, text, culprit->name, culprit->name);
}

/* ---- What the server infers ---- */

/* A cast or a column has decided the type, so it is no guess. */
static bool is_decided(const struct usage_parameter *use, const struct type *type)
{
    if (use->role == USAGE_CAST || use->role == USAGE_TEXT) {
        return use->bare || !type_is_integer(type->oid);
    }
    return use->role == USAGE_STORED && (use->bare || !type_is_integer(type->oid));
}

static bool is_flexible(const struct inference *inference, size_t i)
{
    const struct type *type = &inference->types[i];
    return (type->oid == TYPE_TEXT || type_is_integer(type->oid)) &&
           !is_decided(&inference->statement->usage.parameters[i], type);
}

static void forget_variants(struct inference *inference)
{
    while (inference->variants != NULL) {
        struct variant *variant = inference->variants;
        inference->variants = variant->next;
        free(variant->wishes);
        free(variant->declared);
        free(variant->types);
        free(variant);
    }
    inference->variant_count = 0;
}

void inference_declare_changes(const struct inference *inference, leat_context *ctx)
{
    for (size_t i = 0; i < inference->count; i++) {
        if (inference->types[i].base == TYPE_TIMESTAMP) {
            char text[400];
            const char *name = inference->statement->query.parameters[i].name;
            (void)snprintf(
                text, sizeof text,
                "a time with an offset in %.100s is now converted to the job's time_zone "
                "or else to UTC, and no longer loses the offset; for the old meaning "
                "write %.100s::text::timestamp",
                name, name);
            leat_declare_changed_meaning(ctx, text);
        }
    }
}

void inference_free(struct inference *inference)
{
    if (inference != NULL) {
        forget_variants(inference);
        free(inference->types);
        free(inference->wishes);
        free(inference);
    }
}

void inference_begin(struct inference *inference)
{
    if (inference != NULL && inference->variant_count > VARIANTS_KEPT) {
        forget_variants(inference);
    }
}

static leat_status infer(struct inference *inference, struct session *session, leat_context *ctx)
{
    const struct statement *statement = inference->statement;
    leat_status status = session_describe(session, ctx, statement->query.text, 0, NULL);
    if (status != LEAT_OK) {
        return status == LEAT_ERR_RETRY ? status : explain(session, ctx, statement);
    }
    TRY(statement_check_count(statement, ctx, (size_t)PQnparams(session->last)));
    for (size_t i = 0; i < inference->count; i++) {
        inference->types[i].oid = PQparamtype(session->last, (int)i);
        inference->flexible = inference->flexible || is_flexible(inference, i);
    }
    return types_resolve(session, ctx, inference->types, inference->count);
}

leat_status inference_describe(struct session *session, leat_context *ctx,
                               const struct statement *statement, struct inference **out)
{
    size_t count = statement->query.count;
    struct inference *inference = *out = calloc(1, sizeof *inference);
    if (inference == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    *inference = (struct inference){.statement = statement,
                                    .count = count,
                                    .types = calloc(count + 1, sizeof(struct type)),
                                    .wishes = calloc(count + 1, 1)};
    if (inference->types == NULL || inference->wishes == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    return infer(inference, session, ctx);
}

/* ---- Better types ---- */

static enum wish wish_of(Oid inferred, const struct query_value *value)
{
    int64_t whole = 0;
    bool exact = false;
    if (value->kind == QUERY_NULL) {
        return WISH_NONE;
    }
    if (inferred == TYPE_TEXT) {
        return value->kind == QUERY_NUMBER ? WISH_NUMBER : WISH_TEXT;
    }
    if (value->kind != QUERY_NUMBER) {
        return WISH_NONE;
    }
    if (!type_is_digits(value->bytes)) {
        return WISH_FRACTION;
    }
    /* Most numbers are too short to overflow, and need not be read. */
    if (value->bytes.size < (inferred == TYPE_SMALLINT ? 5U : 10U)) {
        return WISH_NONE;
    }
    if (!leat_json_integer(value->bytes, 0, &whole, &exact)) {
        return WISH_FRACTION;
    }
    int64_t most = inferred == TYPE_SMALLINT  ? INT16_MAX
                   : inferred == TYPE_INTEGER ? INT32_MAX
                                              : INT64_MAX;
    return whole > most || whole < -most - 1 ? WISH_BIGINT : WISH_NONE;
}

/* Fills `wishes`. False: the inferred types will do. */
static bool collect_wishes(struct inference *inference, const struct query_value *values)
{
    size_t numbers = 0;
    bool needed = false;
    for (size_t i = 0; i < inference->count; i++) {
        const struct usage_parameter *use = &inference->statement->usage.parameters[i];
        enum wish wish =
            is_flexible(inference, i) ? wish_of(inference->types[i].oid, &values[i]) : WISH_NONE;
        inference->wishes[i] = (char)wish;
        numbers += wish == WISH_NUMBER;
        needed = needed || wish == WISH_BIGINT || wish == WISH_FRACTION ||
                 (wish == WISH_NUMBER && use->ordered && use->column == NULL);
    }
    return needed || numbers > 1;
}

/* The search for the types of a variant. Each step does nothing once `status` is a failure. */
struct search {
    const struct inference *inference;
    struct session *session;
    leat_context *ctx;
    Oid *declared;
    leat_status status;
};

static bool is_accepted(struct search *search, const char *text, const Oid *declared)
{
    if (search->status != LEAT_OK) {
        return false;
    }
    leat_status status = session_describe(search->session, search->ctx, text,
                                          (int)search->inference->count, declared);
    search->status = status == LEAT_ERR_RETRY ? status : LEAT_OK;
    return status == LEAT_OK;
}

/* Declares the type for two parameters, which may be the same, if the statement then works. */
static void try_type(struct search *search, size_t one, size_t other, Oid type)
{
    Oid before[] = {search->declared[one], search->declared[other]};
    search->declared[one] = search->declared[other] = type;
    if (!is_accepted(search, search->inference->statement->query.text, search->declared)) {
        search->declared[one] = before[0];
        search->declared[other] = before[1];
    }
}

/* Whether a fraction is safe in the parameter: an integer column would round it in silence. The
   column's type is that of a new parameter in place of the whole stored expression. */
static bool takes_fraction(struct search *search, size_t index)
{
    const struct inference *inference = search->inference;
    const struct usage_parameter *use = &inference->statement->usage.parameters[index];
    const char *whole = inference->statement->query.text;
    if (use->condition || use->item_end == 0) {
        return use->condition;
    }
    size_t size = strlen(whole) + MARK_SIZE;
    char *text = leat_scratch(search->ctx, size);
    (void)snprintf(text, size, "%.*s $%zu %s", (int)use->item_begin, whole, inference->count + 1,
                   whole + use->item_end);
    Oid *inferred = leat_scratch(search->ctx, inference->count * sizeof *inferred);
    for (size_t i = 0; i < inference->count; i++) {
        inferred[i] = inference->types[i].oid;
    }
    if (!is_accepted(search, text, inferred)) {
        return false;
    }
    struct type column = {.oid = PQparamtype(search->session->last, (int)inference->count)};
    search->status = types_resolve(search->session, search->ctx, &column, 1);
    return !type_is_integer(column.base);
}

/* A number stays a text if that is what its neighbour needs. Some work only in pairs, as the two
   that a subquery hands to a comparison. */
static void search_types(struct search *search)
{
    const char *wishes = search->inference->wishes;
    const struct usage_parameter *uses = search->inference->statement->usage.parameters;
    size_t count = search->inference->count;
    for (size_t i = 0; i < count; i++) {
        search->declared[i] = wishes[i] == WISH_TEXT ? TYPE_TEXT : 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (wishes[i] == WISH_BIGINT || (wishes[i] == WISH_FRACTION && takes_fraction(search, i))) {
            try_type(search, i, i, wishes[i] == WISH_BIGINT ? TYPE_BIGINT : TYPE_NUMERIC);
        }
        for (size_t j = i; wishes[i] == WISH_NUMBER && search->declared[i] == 0 && j < count; j++) {
            if (wishes[j] == WISH_NUMBER && (j == i || uses[j].column == NULL)) {
                try_type(search, i, j, TYPE_NUMERIC);
            }
        }
    }
}

static leat_status add_variant(struct inference *inference, struct session *session,
                               leat_context *ctx)
{
    size_t count = inference->count;
    struct variant *variant = calloc(1, sizeof *variant);
    if (variant == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    *variant =
        (struct variant){inference->variants, strdup(inference->wishes),
                         calloc(count + 1, sizeof(Oid)), calloc(count + 1, sizeof(struct type))};
    inference->variants = variant;
    inference->variant_count++;
    if (variant->wishes == NULL || variant->declared == NULL || variant->types == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    struct search search = {inference, session, ctx, variant->declared, LEAT_OK};
    search_types(&search);
    for (size_t i = 0; i < count; i++) {
        Oid oid = variant->declared[i];
        variant->types[i] = oid == 0 ? inference->types[i] : (struct type){.oid = oid, .base = oid};
    }
    return search.status;
}

leat_status inference_choose(struct inference *inference, struct session *session,
                             leat_context *ctx, const struct query_value *values,
                             const struct type **types, const Oid **declared)
{
    *types = inference->types;
    *declared = NULL;
    if (!inference->flexible || !collect_wishes(inference, values)) {
        return LEAT_OK;
    }
    const struct variant *variant = inference->variants;
    while (variant != NULL && strcmp(variant->wishes, inference->wishes) != 0) {
        variant = variant->next;
    }
    if (variant == NULL) {
        leat_status status = add_variant(inference, session, ctx);
        if (status != LEAT_OK || inference->variants == NULL) {
            forget_variants(inference);
            return status;
        }
        variant = inference->variants;
    }
    *types = variant->types;
    *declared = variant->declared;
    return LEAT_OK;
}
