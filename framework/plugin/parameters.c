/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/parameter_secrets.h"
#include "plugin/parameter_text.h"
#include "plugin/plugin.h"

#include "base/bytes.h"
#include "base/log.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct parameters {
    const struct plugin *plugin;
    struct parameter_value *values; /* by index of plugin->params */
};

/* What is being checked, for the texts of errors. */
struct check {
    const struct plugin *plugin;
    const struct parameters_given *given;
    struct error *error;
};

const char *parameter_type_name(leat_param_type type)
{
    static const char *const names[] = {
        [LEAT_PARAM_STRING] = "string",     [LEAT_PARAM_INT] = "int",
        [LEAT_PARAM_DOUBLE] = "double",     [LEAT_PARAM_BOOL] = "bool",
        [LEAT_PARAM_DURATION] = "duration", [LEAT_PARAM_SIZE] = "size",
        [LEAT_PARAM_LIST] = "list",         [LEAT_PARAM_ENUM] = "enum",
        [LEAT_PARAM_SECRET] = "secret",     [LEAT_PARAM_PERIOD] = "period",
    };
    ensure(type >= 0 && (size_t)type < sizeof names / sizeof *names);
    return names[type];
}

static void append_found(struct buffer *text, const struct named_value *given)
{
    ensure(given->value.kind <= VALUE_LIST);
    const struct value *value = &given->value;
    buffer_append_text(text, ", found ");
    if (given->secret) {
        buffer_append_text(text, "a secret");
    } else if (value->kind == VALUE_STRING) {
        buffer_format(text, "\"%.100s\"", value->text);
    } else if (value->kind == VALUE_INTEGER) {
        buffer_format(text, "%" PRId64, value->integer);
    } else if (value->kind == VALUE_REAL) {
        buffer_format(text, "%g", value->real);
    } else if (value->kind == VALUE_BOOLEAN) {
        buffer_append_text(text, value->boolean ? "true" : "false");
    } else {
        buffer_format(text, "a list of %zu", value->item_count);
    }
}

static enum status refuse(const struct check *check, const struct place *place, struct buffer *text)
{
    ensure(text->size > 0);
    enum status status = place_error(place, check->error, "%s", buffer_text(text));
    buffer_finish(text);
    return status;
}

/* Periods are counted from 1970-01-01, which was a Thursday. */
static void advise_on_weeks(struct buffer *text, const char *given)
{
    size_t digits = strspn(given, "0123456789");
    if (digits > 0 && digits < 6 && given[digits] == 'w') {
        buffer_format(text,
                      "; write \"%ldd\", and set \"offset\" to \"4d\" for windows that begin on "
                      "Monday and not on Thursday",
                      strtol(given, NULL, 10) * 7);
    }
}

static enum status refuse_value(const struct check *check, const leat_param *param,
                                const struct named_value *given)
{
    struct buffer text = {0};
    buffer_append_text(&text, "expected ");
    parameter_expectation(param, &text);
    append_found(&text, given);
    if (param->type == LEAT_PARAM_PERIOD && given->value.kind == VALUE_STRING && !given->secret) {
        advise_on_weeks(&text, given->value.text);
    }
    if (param->type == LEAT_PARAM_ENUM && given->value.kind == VALUE_STRING && !given->secret) {
        size_t count = 0;
        const char **choices = parameter_choices(param, &count);
        buffer_append_text(&text, value_hint(given->value.text, choices, count).text);
        free(choices);
    }
    return refuse(check, given->place, &text);
}

static enum status refuse_name(const struct check *check, const struct named_value *given)
{
    const struct plugin *plugin = check->plugin;
    const char **names = memory_allocate((plugin->param_count + 1) * sizeof *names);
    for (uint32_t i = 0; i < plugin->param_count; i++) {
        names[i] = plugin->params[i].name;
    }
    ensure(given->place != NULL);
    struct value_hint hint = value_hint(given->name, names, plugin->param_count);
    struct buffer text = {0};
    buffer_format(&text, "%s \"%s\" has no parameter \"%.100s\"%s", plugin_kind_name(plugin->kind),
                  plugin->descriptor.name, given->name, hint.text);
    if (*hint.text == 0) {
        buffer_append_text(&text, plugin->param_count == 0 ? "; it has none" : "; it has ");
        for (uint32_t i = 0; i < plugin->param_count; i++) {
            buffer_format(&text, "%s%s", i == 0 ? "" : ", ", names[i]);
        }
    }
    free(names);
    return refuse(check, given->place, &text);
}

static enum status refuse_missing(const struct check *check, const leat_param *param)
{
    ensure(param->default_value == NULL);
    const struct place *node = check->given->node;
    char *path = memory_format("%s.params.%s", node->path, param->name);
    struct buffer text = {0};
    buffer_format(&text, "missing; %s \"%s\" needs ", plugin_kind_name(check->plugin->kind),
                  check->plugin->descriptor.name);
    parameter_expectation(param, &text);
    if (param->summary[0] != 0) {
        buffer_format(&text, " (%s)", param->summary);
    }
    enum status status = refuse(check, &(struct place){node->source, node->line, path}, &text);
    free(path);
    return status;
}

static void take_items(const struct value *from, struct parameter_value *value)
{
    ensure(value->items == NULL);
    value->items = memory_allocate((from->item_count + 1) * sizeof *value->items);
    for (size_t i = 0; i < from->item_count; i++) {
        value->items[i] = memory_text(from->items[i]);
    }
    value->item_count = from->item_count;
}

/* Text of several lines, which JSON has no other way to write. */
static char *join_lines(const struct value *from)
{
    struct buffer lines = {0};
    ensure(from->kind == VALUE_LIST);
    for (size_t i = 0; i < from->item_count; i++) {
        buffer_format(&lines, "%s%s", i == 0 ? "" : "\n", from->items[i]);
    }
    char *text = memory_text(buffer_text(&lines));
    buffer_finish(&lines);
    return text;
}

/* With 15 digits, or with as many more as it takes to mean the same number. */
static char *text_of_real(double real)
{
    for (int digits = 15;; digits++) {
        char *text = memory_format("%.*g", digits, real);
        if (digits == 17 || strtod(text, NULL) == real) {
            return text;
        }
        free(text);
    }
}

/* What stands for a string: "equals": true is as good as "equals": "true". */
static char *take_text(const struct value *from)
{
    switch (from->kind) {
    case VALUE_STRING:
        return memory_text(from->text);
    case VALUE_INTEGER:
        return memory_format("%" PRId64, from->integer);
    case VALUE_REAL:
        return text_of_real(from->real);
    case VALUE_BOOLEAN:
        return memory_text(from->boolean ? "true" : "false");
    case VALUE_LIST:
        return join_lines(from);
    }
    ensure_failed("a kind of value without a text", __FILE__, __LINE__, __func__);
}

/* The value as it stands in the file, of its own JSON type; strings are parsed. */
static bool take_value(const leat_param *param, const struct value *from,
                       struct parameter_value *value)
{
    ensure(from->kind != VALUE_STRING || from->text != NULL);
    leat_param_type type = param->type;
    *value = (struct parameter_value){0};
    if (type == LEAT_PARAM_STRING || type == LEAT_PARAM_SECRET) {
        value->text = take_text(from);
        return true;
    }
    switch (from->kind) {
    case VALUE_STRING:
        return parameter_text_parse(param, from->text, value);
    case VALUE_INTEGER:
        value->integer = from->integer;
        value->real = (double)from->integer;
        return type == LEAT_PARAM_INT || type == LEAT_PARAM_DOUBLE ||
               ((type == LEAT_PARAM_DURATION || type == LEAT_PARAM_PERIOD ||
                 type == LEAT_PARAM_SIZE) &&
                from->integer >= 0);
    case VALUE_REAL:
        value->real = from->real;
        return type == LEAT_PARAM_DOUBLE ||
               (type == LEAT_PARAM_INT && value_real_is_whole(from->real, &value->integer));
    case VALUE_BOOLEAN:
        value->boolean = from->boolean;
        return type == LEAT_PARAM_BOOL;
    case VALUE_LIST:
        if (type == LEAT_PARAM_LIST) {
            take_items(from, value);
        }
        return type == LEAT_PARAM_LIST;
    }
    return false;
}

/* `set` has one place more than there are parameters: for a name that is unknown. */
static enum status check_value(const struct check *check, const struct named_value *given,
                               struct parameter_value *values, bool *set)
{
    ensure(given->name != NULL);
    const struct plugin *plugin = check->plugin;
    uint32_t i = 0;
    while (i < plugin->param_count && strcmp(plugin->params[i].name, given->name) != 0) {
        i++;
    }
    ensure(!set[i] || i == plugin->param_count); /* the reader refuses a name given twice */
    set[i] = true;
    if (i == plugin->param_count) {
        return refuse_name(check, given);
    }
    const leat_param *param = &plugin->params[i];
    bool secret = param->type == LEAT_PARAM_SECRET;
    if ((given->secret && !secret) || !take_value(param, &given->value, &values[i])) {
        return refuse_value(check, param, given);
    }
    values[i].given = true;
    if (secret) { /* written out in the file it is still one */
        log_redact(values[i].text);
        values[i].file = given->file == NULL ? NULL : memory_text(given->file);
    } else if (param->type == LEAT_PARAM_STRING) {
        parameter_secrets_redact(param->name, values[i].text);
    }
    return STATUS_OK;
}

static enum status fill_default(const struct check *check, uint32_t i,
                                struct parameter_value *values, const bool *set)
{
    const struct plugin *plugin = check->plugin;
    const leat_param *param = &plugin->params[i];
    ensure(i < plugin->param_count);
    if (set[i]) {
        return STATUS_OK;
    }
    if (param->default_value == NULL) {
        /* An unknown name may be the missing one, misspelt. */
        return set[plugin->param_count] ? STATUS_OK : refuse_missing(check, param);
    }
    bool parsed = parameter_text_parse(param, param->default_value, &values[i]);
    ensure(parsed); /* plugin_adopt has tried it */
    return STATUS_OK;
}

enum status parameters_check(const struct plugin *plugin, const struct parameters_given *given,
                             struct parameters **parameters, struct error *error)
{
    ensure(given->count == 0 || given->values != NULL);
    const struct check check = {plugin, given, error};
    size_t before = error_count(given->mistakes);
    struct parameters *made = memory_allocate(sizeof *made);
    made->plugin = plugin;
    made->values = memory_allocate((plugin->param_count + 1) * sizeof *made->values);
    bool *set = memory_allocate((plugin->param_count + 1) * sizeof *set);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < given->count && status == STATUS_OK; i++) {
        status = check_value(&check, &given->values[i], made->values, set);
        status = error_collect(given->mistakes, status, error);
    }
    for (uint32_t i = 0; i < plugin->param_count && status == STATUS_OK; i++) {
        status = fill_default(&check, i, made->values, set);
        status = error_collect(given->mistakes, status, error);
    }
    free(set);
    if (status != STATUS_OK || error_count(given->mistakes) > before) {
        parameters_destroy(made);
        made = NULL;
    }
    *parameters = made;
    return status;
}

void parameters_destroy(struct parameters *parameters)
{
    if (parameters == NULL) {
        return;
    }
    for (uint32_t i = 0; i < parameters->plugin->param_count; i++) {
        parameter_value_finish(&parameters->values[i]);
    }
    free(parameters->values);
    free(parameters);
}

_Noreturn static void getter_failed(const struct parameters *parameters, const char *name,
                                    const char *why)
{
    log_error("plugin",
              "operator asks for a parameter wrongly: %s operator=\"%s\" parameter=\"%s\"", why,
              parameters->plugin->descriptor.name, name == NULL ? "(null)" : name);
    abort();
}

/* `types`: a bit for each type that the getter serves. */
static const struct parameter_value *find(const struct parameters *parameters, const char *name,
                                          unsigned types)
{
    ensure(parameters != NULL && types != 0);
    const struct plugin *plugin = parameters->plugin;
    for (uint32_t i = 0; name != NULL && i < plugin->param_count; i++) {
        if (strcmp(plugin->params[i].name, name) != 0) {
            continue;
        }
        if ((types & 1U << plugin->params[i].type) == 0) {
            getter_failed(parameters, name, "the getter is of another type than the parameter");
        }
        return &parameters->values[i];
    }
    getter_failed(parameters, name, "its descriptor declares none of that name");
}

const char *parameters_string(const struct parameters *parameters, const char *name)
{
    unsigned types = 1U << LEAT_PARAM_STRING | 1U << LEAT_PARAM_ENUM | 1U << LEAT_PARAM_SECRET;
    const char *text = find(parameters, name, types)->text;
    ensure(text != NULL);
    return text;
}

const char *parameters_secret_file(const struct parameters *parameters, const char *name)
{
    return find(parameters, name, 1U << LEAT_PARAM_SECRET)->file;
}

int64_t parameters_int(const struct parameters *parameters, const char *name)
{
    unsigned types = 1U << LEAT_PARAM_INT | 1U << LEAT_PARAM_DURATION | 1U << LEAT_PARAM_PERIOD |
                     1U << LEAT_PARAM_SIZE;
    return find(parameters, name, types)->integer;
}

double parameters_double(const struct parameters *parameters, const char *name)
{
    return find(parameters, name, 1U << LEAT_PARAM_DOUBLE)->real;
}

bool parameters_bool(const struct parameters *parameters, const char *name)
{
    return find(parameters, name, 1U << LEAT_PARAM_BOOL)->boolean;
}

size_t parameters_count(const struct parameters *parameters, const char *name)
{
    return find(parameters, name, 1U << LEAT_PARAM_LIST)->item_count;
}

bool parameters_is_given(const struct parameters *parameters, const char *name)
{
    return find(parameters, name, ~0U)->given;
}

const char *parameters_item(const struct parameters *parameters, const char *name, size_t index)
{
    const struct parameter_value *value = find(parameters, name, 1U << LEAT_PARAM_LIST);
    if (index >= value->item_count) {
        getter_failed(parameters, name, "the list has fewer items");
    }
    return value->items[index];
}
