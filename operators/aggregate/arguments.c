/* SPDX-License-Identifier: Apache-2.0 */
#include "arguments.h"

#include "base/fields.h"
#include "base/try.h"
#include "base/unchanged.h"
#include "record/json/json.h"
#include "sql_base/expressions.h"
#include "syntax.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum argument_use { USE_OPERAND, USE_COPY, USE_ALL_DIGITS };

struct argument {
    enum argument_kind kind;
    char label[256];
    size_t name, expression; /* These are indexes into `expressions`. */
    bool known;              /* The argument has been read from the current record. */
    enum argument_use use;
    bool computed; /* The record lacks the field, so the expression gave the value. */
    bool had_member, had_result, warned_of_mix, warned_of_failure;
    struct field_watch watch;
};

struct arguments {
    struct argument *list;
    leat_json_field *fields; /* One for each argument: its text, and what it is in this record. */
    size_t count, field_count;
    struct expressions *expressions; /* NULL if all arguments are fields. */
    const leat_record *record;
    leat_bytes value;
    bool object; /* The value begins like an object. */
};

static void warn(leat_context *ctx, const char *kind, const char *text, const char *why)
{
    char id[256];
    (void)snprintf(id, sizeof id, "%s:%s", kind, text);
    leat_warn_once(ctx, id, "columns: the argument \"%.200s\" %s", text, why);
}

/* ---- In init ---- */

static bool reads_column(const char *path)
{
    static const char *const starts[] = {"key.", "key[", "value.", "value[", "record."};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++) {
        if (strncmp(path, starts[i], strlen(starts[i])) == 0) {
            return true;
        }
    }
    return false;
}

static bool compiles(leat_context *ctx, const char *text)
{
    const struct expression expression = {"columns", text, EXPRESSION_JSON, .dry_run = true};
    struct expressions *made = NULL;
    bool valid = expressions_compile(ctx, &expression, 1, &made) == LEAT_OK;
    expressions_free(made);
    return valid;
}

/* A bracket makes a call if it follows an ASCII letter or digit directly, as in `round(x)` but not
 * in `price (EUR)` or `price_(EUR)`. */
static bool looks_computed(const char *text)
{
    bool may_be_sql = false;
    for (struct sql_token token = {.text = text};
         (token = syntax_token(token.text + token.size)).kind != SQL_END;) {
        if (leat_sql_is_one_of(token.text, token.size, "* -> ->>")) {
            return true;
        }
        const char *end = token.text + token.size;
        bool calls = token.kind == SQL_WORD && *end == '(' && isalnum((unsigned char)end[-1]);
        may_be_sql = may_be_sql || calls || *token.text == '"';
    }
    return may_be_sql && expressions_is_sql(text);
}

/* A text that does not compile is a field, since names need no quotes. But one that looks like a
   call or a computation stays an expression, so that its error is reported. In a column that a
   release accepted, that error is only a warning. */
enum argument_kind arguments_kind_of(leat_context *ctx, const char *text, bool released)
{
    if (syntax_is_name(text) && !reads_column(text)) {
        return ARGUMENT_FIELD;
    }
    bool computed = looks_computed(text);
    if (!released) {
        return computed || compiles(ctx, text) ? ARGUMENT_EXPRESSION : ARGUMENT_FIELD;
    }
    bool distinct = syntax_keyword(text, "distinct", "") > 0;
    if (!distinct && compiles(ctx, text)) {
        return ARGUMENT_AMBIGUOUS;
    }
    if (distinct || strcasestr(text, " order by ") != NULL) {
        warn(ctx, "argument", text,
             "is read as the field of that name, since DISTINCT or ORDER BY does not work here. If "
             "the keyword is meant, write it in capitals to see the error");
    } else if (computed) {
        warn(ctx, "argument", text,
             "is not a valid expression, so it is read as the field of that name. If it is meant "
             "as SQL, put it in a second pair of brackets to see the error");
    }
    return ARGUMENT_FIELD;
}

struct arguments *arguments_create(size_t most)
{
    struct arguments *arguments = calloc(1, sizeof *arguments);
    if (arguments == NULL) {
        return NULL;
    }
    arguments->list = calloc(most, sizeof *arguments->list);
    arguments->fields = calloc(most, sizeof *arguments->fields);
    if (arguments->list == NULL || arguments->fields == NULL) {
        arguments_free(arguments);
        return NULL;
    }
    return arguments;
}

void arguments_free(struct arguments *arguments)
{
    if (arguments != NULL) {
        expressions_free(arguments->expressions);
        free(arguments->list);
        free(arguments->fields);
        free(arguments);
    }
}

static size_t add(struct arguments *arguments, enum argument_kind kind, const char *text,
                  const char *column, enum argument_use use)
{
    for (size_t i = 0; i < arguments->count; i++) {
        if (arguments->list[i].kind == kind && arguments->list[i].use == use &&
            strcmp(arguments->fields[i].name, text) == 0) {
            return i;
        }
    }
    struct argument *argument = &arguments->list[arguments->count];
    argument->kind = kind;
    argument->use = use;
    (void)snprintf(argument->label, sizeof argument->label, "columns: \"%.200s\"%s", column,
                   kind == ARGUMENT_CONDITION ? ", in its FILTER" : "");
    arguments->fields[arguments->count].name = text;
    arguments->field_count += kind == ARGUMENT_FIELD;
    return arguments->count++;
}

size_t arguments_add(struct arguments *arguments, enum argument_kind kind, const char *text,
                     const char *column)
{
    return add(arguments, kind, text, column, USE_OPERAND);
}

size_t arguments_add_exact(struct arguments *arguments, enum argument_kind kind, const char *text,
                           const char *column)
{
    return add(arguments, kind, text, column,
               kind == ARGUMENT_FIELD ? USE_OPERAND : USE_ALL_DIGITS);
}

size_t arguments_add_copied(struct arguments *arguments, enum argument_kind kind, const char *text,
                            const char *column)
{
    return add(arguments, kind, text, column, kind == ARGUMENT_FIELD ? USE_OPERAND : USE_COPY);
}

size_t arguments_add_optional(struct arguments *arguments, const char *text, const char *column)
{
    size_t index = add(arguments, ARGUMENT_FIELD, text, column, USE_OPERAND);
    arguments->list[index].watch.settled = true;
    return index;
}

leat_status arguments_compile(struct arguments *arguments, leat_context *ctx)
{
    /* With `by`, the value has been scanned already, and `expressions` shares that scan. */
    bool shares = leat_param_count(ctx, "by") > 0;
    if (arguments->count == 0 || (arguments->field_count == arguments->count && !shares)) {
        return LEAT_OK;
    }
    struct expression *list = calloc(2 * arguments->count, sizeof *list);
    if (list == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    size_t count = 0;
    for (size_t i = 0; i < arguments->count; i++) {
        struct argument *argument = &arguments->list[i];
        const char *text = arguments->fields[i].name;
        bool field = argument->kind == ARGUMENT_FIELD;
        bool condition = argument->kind == ARGUMENT_CONDITION;
        if (!condition) {
            argument->name = count;
            list[count++] = (struct expression){argument->label, text,
                                                field ? EXPRESSION_FIELD : EXPRESSION_MEMBER};
        }
        if (!field) {
            argument->expression = count;
            list[count++] = (struct expression){argument->label, text,
                                                condition                   ? EXPRESSION_TRUTH
                                                : argument->use == USE_COPY ? EXPRESSION_COPY
                                                                            : EXPRESSION_JSON,
                                                .has_all_digits = argument->use == USE_ALL_DIGITS};
        }
    }
    leat_status status = expressions_compile(ctx, list, count, &arguments->expressions);
    free(list);
    return status;
}

bool arguments_read_origin(const struct arguments *arguments)
{
    for (size_t i = 0; arguments != NULL && i < arguments->count; i++) {
        const struct argument *argument = &arguments->list[i];
        if (argument->kind != ARGUMENT_FIELD &&
            (expressions_uses(arguments->expressions, argument->expression) &
             (USES_TOPIC | USES_POSITION)) != 0) {
            return true;
        }
    }
    return false;
}

bool arguments_read_key_only(const struct arguments *arguments, size_t index)
{
    const struct argument *argument = &arguments->list[index];
    return argument->kind != ARGUMENT_FIELD &&
           expressions_read_key_only(arguments->expressions, argument->expression);
}

/* ---- For a record ---- */

static void take_json(leat_json_field *field, leat_bytes json)
{
    const char *text = json.data;
    field->text = json;
    field->escaped = false;
    if (text == NULL || *text == 'n') {
        field->kind = LEAT_JSON_NULL;
    } else if (*text == '"') {
        field->kind = LEAT_JSON_STRING;
        field->text = (leat_bytes){text + 1, json.size - 2};
        field->escaped = memchr(text, '\\', json.size) != NULL;
    } else {
        field->kind = LEAT_JSON_NUMBER; /* Of all other kinds the columns use only the text. */
    }
}

static void warn_of_failure(struct arguments *arguments, leat_context *ctx, size_t index)
{
    if (!arguments->list[index].warned_of_failure) {
        arguments->list[index].warned_of_failure = true;
        warn(
            ctx, "argument", arguments->fields[index].name,
            "is not a field of a record, and gives no value for it as an expression, as when the "
            "key is not JSON. Such records do not count for the column. To make them fail, put the "
            "argument in a second pair of brackets");
    }
}

static void watch_for_mix(struct arguments *arguments, leat_context *ctx, size_t index)
{
    struct argument *argument = &arguments->list[index];
    argument->had_member |= !argument->computed;
    argument->had_result |= argument->computed && arguments->fields[index].kind != LEAT_JSON_NULL;
    if (argument->had_member && argument->had_result && !argument->warned_of_mix) {
        argument->warned_of_mix = true;
        warn(ctx, "mixed", arguments->fields[index].name,
             "is a field of some records, and was computed as an expression for others. To read "
             "the field alone, write it in double quotes and give the node a new name");
    }
}

static bool ignores_value(const struct arguments *arguments, size_t index)
{
    const char *text = arguments->fields[index].name;
    return expressions_read_key_only(arguments->expressions, arguments->list[index].expression) ||
           (strncmp(text, "record.", strlen("record.")) == 0 && syntax_is_name(text));
}

static leat_status evaluate(struct arguments *arguments, leat_context *ctx, size_t index)
{
    const struct argument *argument = &arguments->list[index];
    leat_json_field *field = &arguments->fields[index];
    leat_bytes result = {0};
    leat_status status = expressions_get(arguments->expressions, argument->expression, &result);
    /* Releases accepted only these values. */
    bool accepted = arguments->object || arguments->value.data == NULL;
    if (status == LEAT_ERR_RECORD && argument->kind == ARGUMENT_AMBIGUOUS && accepted &&
        ((result.data == NULL && unchanged_note(arguments->record).data == NULL) ||
         ignores_value(arguments, index))) {
        warn_of_failure(arguments, ctx, index);
        result = (leat_bytes){0};
        status = LEAT_OK;
    }
    if (argument->kind == ARGUMENT_CONDITION) {
        field->kind = result.data == NULL ? LEAT_JSON_ABSENT : LEAT_JSON_TRUE;
    } else if (status == LEAT_OK) {
        take_json(field, result);
    }
    return status;
}

static leat_status compute(struct arguments *arguments, leat_context *ctx, size_t index)
{
    struct argument *argument = &arguments->list[index];
    leat_json_field *field = &arguments->fields[index];
    field->kind = LEAT_JSON_ABSENT;
    if (argument->kind != ARGUMENT_CONDITION && arguments->object) {
        const leat_json_field *found = NULL;
        TRY(expressions_field(arguments->expressions, argument->name, &found));
        field->kind = found->kind;
        field->text = found->text;
        field->escaped = found->escaped;
    }
    argument->computed = argument->kind != ARGUMENT_FIELD && field->kind == LEAT_JSON_ABSENT;
    leat_status status = argument->computed ? evaluate(arguments, ctx, index) : LEAT_OK;
    if (status == LEAT_OK && argument->kind == ARGUMENT_AMBIGUOUS) {
        watch_for_mix(arguments, ctx, index);
    }
    return status;
}

static leat_status bind_expressions(struct arguments *arguments, leat_context *ctx,
                                    const leat_record *record, bool nullable)
{
    leat_bytes value = record->value;
    arguments->value = value;
    arguments->object = value.data != NULL && leat_json_root(value).kind == LEAT_JSON_OBJECT;
    if (arguments->field_count > 0 && !arguments->object && !(value.data == NULL && nullable)) {
        /* This call fails with a message that describes the value. */
        return leat_json_object(ctx, value, NULL, 0);
    }
    for (size_t i = 0; i < arguments->count; i++) {
        arguments->list[i].known = false;
    }
    expressions_bind(arguments->expressions, ctx, record);
    return LEAT_OK;
}

leat_status arguments_bind(struct arguments *arguments, leat_context *ctx,
                           const leat_record *record, bool nullable)
{
    arguments->record = record;
    if (arguments->expressions != NULL) {
        return bind_expressions(arguments, ctx, record, nullable);
    }
    arguments->value = record->value;
    arguments->object = record->value.data != NULL || !nullable;
    if (arguments->count == 0 || !arguments->object) {
        return LEAT_OK;
    }
    for (size_t i = 0; i < arguments->count; i++) {
        if (!fields_find_shared(ctx, &arguments->list[i].watch, record->value,
                                &arguments->fields[i])) {
            return leat_json_read(ctx, record->value, arguments->fields, arguments->count);
        }
    }
    return LEAT_OK;
}

leat_status arguments_get(struct arguments *arguments, leat_context *ctx, size_t index,
                          const leat_json_field **field)
{
    struct argument *argument = &arguments->list[index];
    const leat_json_field *found = &arguments->fields[index];
    *field = NULL;
    if (argument->kind == ARGUMENT_FIELD && !arguments->object) {
        return LEAT_OK;
    }
    if (arguments->expressions != NULL && !argument->known) {
        TRY(compute(arguments, ctx, index));
        argument->known = true;
    }
    if (!argument->watch.settled && argument->kind == ARGUMENT_FIELD) {
        fields_observe(ctx, &argument->watch, arguments->value, found);
    }
    if (found->kind != LEAT_JSON_ABSENT && found->kind != LEAT_JSON_NULL) {
        *field = found;
        return LEAT_OK;
    }
    bool may_be_gap = argument->kind == ARGUMENT_FIELD && arguments->record->header_count > 0;
    return may_be_gap ? unchanged_check(ctx, arguments->record, found->name) : LEAT_OK;
}

bool arguments_has(const struct arguments *arguments, size_t index)
{
    return arguments->object && arguments->fields[index].kind != LEAT_JSON_ABSENT;
}

int arguments_count_unchanged(const struct arguments *arguments, size_t index)
{
    const struct argument *argument = &arguments->list[index];
    if (argument->kind != ARGUMENT_FIELD) {
        return expressions_count_unchanged(arguments->expressions, argument->expression);
    }
    const char *name = arguments->fields[index].name;
    return unchanged_find(arguments->record, name).kind == LEAT_JSON_TRUE ? 1 : -1;
}

bool arguments_excuse(struct arguments *arguments, leat_context *ctx, size_t index)
{
    const struct argument *argument = &arguments->list[index];
    bool excused = argument->kind == ARGUMENT_AMBIGUOUS && argument->computed &&
                   ignores_value(arguments, index);
    if (excused) {
        warn_of_failure(arguments, ctx, index);
    }
    return excused;
}
