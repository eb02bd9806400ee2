/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sql_wording/sql_wording.h"

#include "base/try.h"
#include "base/wording.h"
#include "cli/sql_wording/steps.h"
#include "record/sql_lexer.h"
#include "topology/config/keys.h"
#include "topology/config/sql.h"

#define NODE_START "node \""

static struct job_names job;

/* Returns what stands between the quote at `at` and the next one, or null. */
static struct bytes read_quoted(const char *at)
{
    const char *end = *at == '"' ? strchr(at + 1, '"') : NULL;
    return end == NULL ? (struct bytes){0} : (struct bytes){at + 1, (size_t)(end - at - 1)};
}

/* ---- Keys that no phrase has taken ---- */

/* Returns what stands before the key in WITH or SET, or NULL if it is no key. */
static const char *prefix_of_key(const char *key)
{
    for (const struct config_key *section = config_keys; section->name != NULL; section++) {
        if (strcmp(section->name, key) == 0 ||
            (section->type == KEY_ENTRIES && config_key_find(section->keys, key) != NULL)) {
            return "";
        }
    }
    if (leat_sql_is_one_of(key, strlen(key),
                           "emit fill grace history time_zone ttl wait window_key")) {
        return "params.";
    }
    return NULL;
}

/* Data and names are quoted too, but follow other words, such as "field" and "found". */
static bool follows_advice(const struct translation *translation)
{
    static const char *const words[] = {" set ",   " write ", " remove ",  " raise ",   " needed ",
                                        " needs ", "with ",   " without ", " has ",     " its ",
                                        " the ",   " a ",     " no ",      " another ", " beside ",
                                        " or ",    " and ",   " of ",      "; ",        " ("};
    bool follows = false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        follows |= translation_ends_with(translation, words[i]);
    }
    return follows && !translation_ends_with(translation, "begins with ");
}

static const char *translate_key(struct translation *translation, const char *at)
{
    const struct bytes quoted = read_quoted(at);
    if (quoted.data == NULL || !follows_advice(translation) ||
        job_names_find(&job, quoted) != NULL) {
        return NULL;
    }
    AUTO_FREE char *key = memory_format("%.*s", (int)quoted.size, at + 1);
    const char *prefix = prefix_of_key(key), *end = at + quoted.size + 2;
    if (prefix == NULL) {
        return NULL;
    }
    buffer_format(&translation->result, "%s%s", prefix, key);
    if (!begins_with(end, ": ")) {
        return end;
    }
    const struct bytes value = read_quoted(end + 2);
    if (value.data == NULL) {
        buffer_append_text(&translation->result, " =");
        return end + 1;
    }
    buffer_format(&translation->result, " = '%.*s'", (int)value.size, (const char *)value.data);
    return (const char *)value.data + value.size + 1;
}

/* ---- Nodes ---- */

/* A node with state also keeps its own name, which SET, the metrics and `topology state` take. */
static const char *translate_node(struct translation *translation, const char *at)
{
    bool has_word = begins_with(at, NODE_START);
    const struct bytes name = read_quoted(has_word ? strchr(at, '"') : at);
    const struct named_node *node = name.data == NULL ? NULL : job_names_find(&job, name);
    if (node == NULL) {
        return NULL;
    }
    const char *end = (const char *)name.data + name.size + 1;
    bool has_own_name = strcmp(node->name, node->statement) != 0;
    AUTO_FREE char *lead = memory_format("%s \"%s\", ", node->kind, node->statement);
    if (has_word && has_own_name && !node->is_helper) {
        buffer_format(&translation->result, "%s%.*s",
                      translation_ends_with(translation, lead) ? "" : lead, (int)(end - at), at);
        return end;
    }
    if (!has_word && (!has_own_name || translation->subject == NULL)) {
        return NULL;
    }
    buffer_append(&translation->result, lead, strlen(lead) - strlen(", "));
    return end;
}

/* ---- Messages ---- */

static char *translate(const char *message)
{
    static const char *(*const steps[])(struct translation *, const char *) = {
        translate_quotation, translate_phrase, translate_key, translate_node};
    char *text = memory_text(message);
    if (strstr(message, "; ^ marks the place: ") != NULL) { /* The compiler speaks SQL itself. */
        return text;
    }
    const char *named = strstr(message, NODE_START);
    struct translation translation = {&job};
    if (named != NULL) {
        translation.subject = job_names_find(&job, read_quoted(strchr(named, '"')));
        translation.subject_at = (size_t)(named - message);
    }
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        translation.result.size = 0;
        for (const char *at = text; *at != 0;) {
            const char *end = steps[i](&translation, at);
            if (end == NULL) {
                buffer_append(&translation.result, at, 1);
            }
            at = end == NULL ? at + 1 : end;
        }
        free(text);
        text = memory_text(buffer_text(&translation.result));
    }
    buffer_finish(&translation.result);
    return text;
}

void sql_wording_begin(const char *file, const struct config *config)
{
    if (config_is_sql(file) && job.nodes == NULL) {
        wording_set(translate);
        if (config != NULL) {
            job_names_copy(&job, config);
        }
    }
}
