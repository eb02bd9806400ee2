/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/action.h"

#include "base/try.h"
#include "http_base/line.h"
#include "http_base/record_id.h"
#include "outlets/tombstones.h"
#include "record/json/json_escape.h"
#include "record/json/print.h"
#include "record/topic_name.h"

enum { LONGEST_ID = 512, SYNTAX_SIZE = 128, OFFSET_BITS = 20 };

/* Other characters could make a list, a pattern or date math of the name. */
static char *put_name(char *to, leat_bytes value, bool first)
{
    (void)first;
    const char *text = value.data;
    for (size_t i = 0; i < value.size; i++) {
        char c = *to++ = text[i];
        if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '_' && c != '.' && c != '-') {
            return NULL;
        }
    }
    return to;
}

static const struct template_rules index_rules = {.label = "index",
                                                  .dated = true,
                                                  .encode = put_name,
                                                  .refusal =
                                                      "has other characters than a-z 0-9 _ . -"};
static const struct template_rules id_rules = {.label = "id"};
static const struct template_rules routing_rules = {.label = "routing"};

/* ---- Parameters ---- */

static leat_status read_index(struct action_rules *rules, leat_context *ctx)
{
    const char *text = rules->index_text = leat_param_string(ctx, "index");
    if (*text == '<') {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"index\": with date math a repeated record could reach another index; "
                         "write the record's date, as in logs-%%Y.%%m.%%d");
    }
    TRY(template_read(ctx, &index_rules, text, &rules->query, &rules->index));
    rules->index_count = rules->query.count;
    if (rules->query.count == 0 && (*text == 0 || strlen(text) > ACTION_LONGEST_NAME)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"index\": expected a name of 1 to 255 bytes");
    }
    return LEAT_OK;
}

static leat_status read_optional(struct action_rules *rules, leat_context *ctx,
                                 const struct template_rules *which, struct template **template)
{
    const char *text = leat_param_string(ctx, which->label);
    return *text == 0 ? LEAT_OK : template_read(ctx, which, text, &rules->query, template);
}

static leat_status read_version(struct action_rules *rules, leat_context *ctx)
{
    const char *text = leat_param_string(ctx, "version");
    size_t size = 0;
    rules->has_version = *text != 0;
    rules->version = rules->query.count;
    if (*text == ':') {
        TRY(query_add(&rules->query, ctx, "version", text, &size));
    }
    if (text[size] != 0) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"version\": expected one parameter, such as :value.version, found \"%s\"", text);
    }
    return LEAT_OK;
}

leat_status action_rules_init(struct action_rules *rules, leat_context *ctx)
{
    TRY(read_index(rules, ctx));
    TRY(read_optional(rules, ctx, &id_rules, &rules->id));
    TRY(read_optional(rules, ctx, &routing_rules, &rules->routing));
    TRY(read_version(rules, ctx));
    if (rules->id != NULL && template_is_constant(rules->id)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"id\" has no parameter, so all records would replace one document; "
                         "write one such as :key, or :value.id for a field");
    }
    const char *tombstones = leat_param_string(ctx, "tombstones");
    rules->skips_tombstones = tombstones_are_skipped(ctx);
    rules->writes_tombstones = strcmp(tombstones, "write") == 0;
    rules->needs_value = template_is_dated(rules->index);
    for (size_t i = 0; i < rules->query.count; i++) {
        rules->needs_value |= rules->query.parameters[i].part == QUERY_VALUE;
    }
    rules->binds_object = query_reads_object(&rules->query);
    /* As a parameter, the value fails if Debezium has left out a column. */
    size_t size = 0;
    leat_status status = query_add(&rules->query, ctx, "index", ":value", &size);
    rules->values = calloc(rules->query.count + 1, sizeof *rules->values);
    return rules->values == NULL ? leat_fail(ctx, LEAT_ERR_RETRY, "out of memory") : status;
}

void action_rules_finish(struct action_rules *rules)
{
    template_free(rules->index);
    template_free(rules->id);
    template_free(rules->routing);
    query_finish(&rules->query);
    free(rules->values);
}

/* ---- Records ---- */

/* A topic that gives no name would make all its records fail, so it is a fault of the set-up. */
static leat_status check_topic(const struct action_rules *rules, leat_context *ctx,
                               const char *topic)
{
    bool leads = strncmp(rules->index_text, ":topic", strlen(":topic")) == 0;
    for (size_t i = 0; i < rules->index_count; i++) {
        if (rules->query.parameters[i].part == QUERY_TOPIC &&
            (strpbrk(topic, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL ||
             (leads && strchr("_.-", *topic) != NULL))) {
            return leat_fail(
                ctx, LEAT_ERR_FATAL,
                ":topic in \"index\" gives %s, but the name of an index is in lower case, and does "
                "not begin "
                "with _ . or -; write the name into \"index\", in a sink for that topic",
                topic);
        }
    }
    return LEAT_OK;
}

static leat_status fill_index(const struct action_rules *rules, leat_context *ctx,
                              const leat_record *record, leat_bytes *name)
{
    if (template_is_constant(rules->index)) {
        *name = (leat_bytes){rules->index_text, strlen(rules->index_text)};
        return LEAT_OK;
    }
    TRY(template_fill(rules->index, ctx, rules->values, record->timestamp_ms, name));
    if (name->size == 0 || name->size > ACTION_LONGEST_NAME) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"index\" gives a name of %zu bytes, not 1 to 255",
                         name->size);
    }
    /* Names that begin so are hidden or refused. Only the topology file may choose them. */
    const char *text = name->data;
    if (strchr("_.-", *text) != NULL && *text != *rules->index_text) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"index\" gives the name %s, which begins with %c",
                         text, *text);
    }
    return LEAT_OK;
}

/* The server would refuse the whole request for any other id. */
static leat_status fill_id(const struct action_rules *rules, leat_context *ctx,
                           const struct template *template, const char *label, leat_bytes *id)
{
    TRY(template_fill(template, ctx, rules->values, 0, id));
    if ((id->size == 0 || id->size > LONGEST_ID)) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"%s\" gives %zu bytes, not 1 to 512", label,
                         id->size);
    }
    if (leat_utf8_prefix(id->data, id->size) != id->size) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"%s\" gives %s, which is not UTF-8", label,
                         leat_utf8_excerpt(id->data, id->size).text);
    }
    return LEAT_OK;
}

static leat_status fill_version(const struct action_rules *rules, leat_context *ctx,
                                int64_t *version)
{
    const leat_bytes text = rules->values[rules->version].bytes;
    bool exact = false;
    if (text.data != NULL && leat_json_integer(text, 0, version, &exact) && exact &&
        *version >= 0) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "%s in \"version\" is %s, not a whole number from 0 to 2^63 - 1",
                     rules->query.parameters[rules->version].name,
                     text.data == NULL ? "null or absent"
                     : text.size == 0  ? "empty"
                                       : leat_utf8_excerpt(text.data, text.size).text);
}

leat_status action_make(const struct action_rules *rules, leat_context *ctx,
                        const leat_batch *batch, const leat_record *record, struct action *action)
{
    bool tombstone = record->value.data == NULL;
    *action = (struct action){
        .source = tombstone && rules->writes_tombstones ? (leat_bytes){"{}", 2} : record->value,
        /* It rises with each record, and does not depend on where the batch begins. */
        .version = (batch->version << OFFSET_BITS) - (batch->to.offset - record->offset)};
    if (tombstone && rules->skips_tombstones) {
        return LEAT_OK;
    }
    if (tombstone && rules->id == NULL) {
        return tombstones_fail(ctx, "without \"id\" it has no document to delete", "");
    }
    if (tombstone && rules->needs_value) {
        return leat_fail(
            ctx, LEAT_ERR_RECORD,
            "the record is a tombstone, which cannot tell its document, because "
            "\"index\", \"id\", \"routing\" or \"version\" has a field of the value or "
            "a %% code; use :key there, or set \"tombstones\" to \"skip\"");
    }
    TRY(tombstone || rules->binds_object ? LEAT_OK : leat_json_object(ctx, record->value, NULL, 0));
    TRY(query_bind(&rules->query, ctx, record, rules->values));
    leat_status status = fill_index(rules, ctx, record, &action->index);
    if (status == LEAT_ERR_RECORD) {
        TRY(check_topic(rules, ctx, leat_topic_bare(record->topic)));
    }
    if (status == LEAT_OK && rules->id != NULL) {
        status = fill_id(rules, ctx, rules->id, "id", &action->id);
    } else if (status == LEAT_OK) {
        const char *id = record_id(ctx, "", record);
        action->id = (leat_bytes){id, strlen(id)};
    }
    if (status == LEAT_OK && rules->routing != NULL) {
        status = fill_id(rules, ctx, rules->routing, "routing", &action->routing);
    }
    return status == LEAT_OK && rules->has_version ? fill_version(rules, ctx, &action->version)
                                                   : status;
}

static inline char *put_member(char *to, const char *before, leat_bytes text)
{
    to = stpcpy(to, before);
    to += leat_json_escape(text, to);
    *to++ = '"';
    return to;
}

bool action_write(const struct action *action, bool creates, struct body *body)
{
    size_t texts = action->index.size + action->id.size + action->routing.size;
    char *to =
        body_reserve(body, SYNTAX_SIZE + LEAT_JSON_ESCAPE_SIZE * texts + action->source.size);
    if (to == NULL) {
        return false;
    }
    creates = creates || action->id.data == NULL;
    to = stpcpy(to, creates ? "{\"create" : action->source.data == NULL ? "{\"delete" : "{\"index");
    to = put_member(to, "\":{\"_index\":\"", action->index);
    if (action->id.data != NULL) {
        to = put_member(to, ",\"_id\":\"", action->id);
    }
    if (action->routing.data != NULL) {
        to = put_member(to, ",\"routing\":\"", action->routing);
    }
    if (!creates) {
        to = leat_print_number(stpcpy(to, ",\"version\":"), (uint64_t)action->version);
        to = stpcpy(to, ",\"version_type\":\"external\"");
    }
    to = stpcpy(to, "}}\n");
    if (action->source.data != NULL) {
        to = line_copy(to, action->source);
        *to++ = '\n';
    }
    body_set_end(body, to);
    return true;
}
