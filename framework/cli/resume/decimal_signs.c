/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/resume/decimal_signs.h"

#include <string.h>

static const char *const option_values[] = {
    [NOTATION_POINT] = "point", [NOTATION_COMMA] = "comma", [NOTATION_PLAIN] = "plain"};

static const char *sign_of(const struct column *column)
{
    if (!column->has_ambiguous || column->use == USE_IGNORED || column->notation > NOTATION_PLAIN) {
        return "-";
    }
    return column->notation == NOTATION_COMMA ? "," : ".";
}

static const char *name_of(char sign)
{
    return option_values[sign == ',' ? NOTATION_COMMA : NOTATION_POINT];
}

void decimal_signs_read(struct decimal_signs *signs, const struct csv_columns *columns)
{
    for (size_t i = 0; columns != NULL && i < columns->count; i++) {
        const struct csv_choices *choices = &columns->options->choices;
        const struct column *column = &columns->items[i];
        signs->option = choices->has_decimal ? option_values[choices->decimal] : NULL;
        buffer_append_text(&signs->signs, sign_of(column));
        buffer_append(&signs->names, column->name, strlen(column->name) + 1);
    }
}

static bool names_sign(const char *option, char sign)
{
    return option != NULL && strcmp(option, name_of(sign)) == 0;
}

enum status decimal_signs_continue(struct decimal_signs *signs, const struct position *written,
                                   struct error *error)
{
    if (written->signs == NULL || strlen(written->signs) != signs->signs.size) {
        return STATUS_OK;
    }
    char *now = (char *)signs->signs.data;
    const char *name = (const char *)signs->names.data;
    for (size_t i = 0; i < signs->signs.size; i++, name += strlen(name) + 1) {
        char before = written->signs[i];
        /* An option that the last call had too says nothing about the new rows. */
        bool may_ask = !names_sign(written->decimal, now[i]);
        bool is_asked_for = may_ask && names_sign(signs->option, now[i]);
        if (now[i] == '-') {
            now[i] = before;
        } else if (before != '-' && before != now[i] && !is_asked_for) {
            return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER,
                             "column %.80s was written with a decimal %s, and would now be read "
                             "with a decimal %s, which changes the meaning of 1,300 and 1.300; "
                             "correct the new rows or move them to another file, or give --decimal "
                             "%s to leave the written rows as they are and go on",
                             name, name_of(before), name_of(now[i]),
                             may_ask ? name_of(now[i]) : name_of(before));
        }
    }
    return STATUS_OK;
}

void decimal_signs_lend(struct decimal_signs *signs, struct position *position)
{
    const char *text = buffer_text(&signs->signs);
    bool has_any = strpbrk(text, ",.") != NULL;
    position->signs = has_any ? text : NULL;
    position->decimal = has_any ? signs->option : NULL;
}

void decimal_signs_finish(struct decimal_signs *signs)
{
    buffer_finish(&signs->signs);
    buffer_finish(&signs->names);
}
