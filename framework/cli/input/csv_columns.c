/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input/csv_columns.h"

#include "base/text.h"
#include "base/try.h"
#include "cli/input/csv_names.h"
#include "record/utf8.h"

#include <stdlib.h>

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct column *)a)->name, ((const struct column *)b)->name);
}

static enum status check_names(const struct csv_columns *columns, uint64_t line,
                               struct error *error)
{
    enum status status = STATUS_OK;
    struct column *sorted = memory_copy(columns->items, columns->count * sizeof *sorted);
    qsort(sorted, columns->count, sizeof *sorted, compare_names);
    for (size_t i = 1; i < columns->count && status == STATUS_OK; i++) {
        if (sorted[i].name_size > 0 && compare_names(&sorted[i - 1], &sorted[i]) == 0) {
            status = line_error(error, line,
                                "the header has the name %s twice; rename one of the columns, or "
                                "give the names with --header a,b,c if this row is data",
                                leat_utf8_excerpt(sorted[i].name, strlen(sorted[i].name)).text);
        }
    }
    free(sorted);
    return status;
}

static enum cell_type type_of_field(const struct csv_columns *columns, struct bytes name,
                                    bool is_as_topic)
{
    const struct format *format = columns->options->types.format;
    enum cell_type type =
        format == NULL ? CELL_ANY : format_cell_type(format, (leat_bytes){name.data, name.size});
    /* With semicolons the file writes numbers as the topic does. */
    return type != CELL_DECIMAL_COMMA                 ? type
           : is_as_topic && columns->separator == ';' ? CELL_TEXT
                                                      : CELL_ANY;
}

static char *json_name(struct bytes name, const char *after)
{
    AUTO(buffer_finish) struct buffer text = {0};
    text_print_json(&text, name);
    return memory_format("%s%s", buffer_text(&text), after);
}

void csv_columns_add(struct csv_columns *columns, struct bytes name)
{
    if ((columns->count & (columns->count - 1)) == 0) { /* The room doubles at each power of two. */
        columns->items =
            memory_resize(columns->items, (2 * columns->count + 1) * sizeof *columns->items);
    }
    columns->items[columns->count++] =
        (struct column){json_name(name, ""), name.size,
                        memory_format("%.*s", (int)name.size, (const char *)name.data),
                        type_of_field(columns, name, true)};
    columns->unnamed_count += name.size == 0 ? 1 : 0;
}

/* Of two sources that declare a column, the one with a text counts, which the other can still
   convert. Returns whether the header has the name. */
static bool declare_exactly(struct csv_columns *columns, const struct declared_cell *declared)
{
    for (size_t i = 0; i < columns->count; i++) {
        struct column *column = &columns->items[i];
        if (strcmp(column->written, declared->name) == 0) {
            const struct declared_cell *other = column->declared;
            column->declared =
                other == NULL || (declared->is_text && !other->is_cast) ? declared : other;
            return true;
        }
    }
    return false;
}

/* `folded` has the folded name of each column, or NULL if its own name has a meaning. */
static enum status declare_loosely(struct csv_columns *columns,
                                   const struct declared_cell *declared, char *const *folded,
                                   uint64_t line, struct error *error)
{
    AUTO_FREE char *wanted = csv_fold_name(declared->name);
    struct column *found = NULL;
    for (size_t i = 0; i < columns->count; i++) {
        if (folded[i] == NULL || strcmp(folded[i], wanted) != 0) {
            continue;
        }
        if (found != NULL) {
            return line_error(
                error, line,
                "both %.80s and %.80s of the header fit the column \"%.80s\"; declare "
                "it as the header spells it",
                found->name, columns->items[i].name, declared->name);
        }
        found = &columns->items[i];
    }
    if (found != NULL &&
        (found->declared == NULL ||
         (declared->is_text && strcmp(found->declared->name, declared->name) == 0))) {
        found->declared = declared;
    }
    return STATUS_OK;
}

static enum status find_declared(struct csv_columns *columns, uint64_t line, struct error *error)
{
    const struct cell_types *types = &columns->options->types;
    AUTO_FREE bool *is_exact = memory_allocate((types->declared_count + 1) * sizeof *is_exact);
    for (size_t i = 0; i < types->declared_count; i++) {
        is_exact[i] = declare_exactly(columns, &types->declared[i]);
    }
    AUTO_FREE char **folded = memory_allocate(columns->count * sizeof *folded);
    for (size_t i = 0; types->declared_count > 0 && i < columns->count; i++) {
        const struct column *column = &columns->items[i];
        bool is_known = column->declared != NULL ||
                        type_of_field(columns, bytes_of(column->written), false) != CELL_ANY;
        folded[i] = is_known || column->name_size == 0 ? NULL : csv_fold_name(column->written);
    }
    enum status status = STATUS_OK;
    for (size_t i = 0; i < types->declared_count && status == STATUS_OK; i++) {
        status = is_exact[i] ? STATUS_OK
                             : declare_loosely(columns, &types->declared[i], folded, line, error);
    }
    for (size_t i = 0; i < columns->count; i++) {
        free(folded[i]);
    }
    return status;
}

static void find_use(const struct csv_columns *columns, struct column *column)
{
    const struct declared_cell *declared = column->declared;
    const struct bytes name = bytes_of(declared != NULL ? declared->name : column->written);
    enum cell_type type = type_of_field(columns, name, false);
    bool is_as_written = type == CELL_TEXT || (!columns->options->choices.has_decimal &&
                                               type_of_field(columns, name, true) == CELL_TEXT);
    column->label = declared != NULL ? json_name(name, ":") : memory_format("%s:", column->name);
    if (columns->options->types.declares_all) {
        column->use = USE_SAMPLED;
    } else if (declared != NULL && declared->is_cast && type != CELL_CONVERTED) {
        column->use = USE_CAST;
    } else if (is_as_written || (type == CELL_ANY && declared != NULL && declared->is_text)) {
        column->use = USE_TEXT;
    } else if (declared != NULL || type == CELL_CONVERTED) {
        column->use = USE_TYPED;
    } else {
        column->use = columns->options->types.ignores_others ? USE_IGNORED : USE_ANY;
    }
    bool is_declared = column->use == USE_TYPED && declared != NULL;
    column->trims = is_declared || column->use == USE_SAMPLED;
    column->has_booleans =
        column->use == USE_SAMPLED || (is_declared && type == CELL_ANY && declared->is_boolean);
}

enum status csv_columns_add_given(struct csv_columns *columns, uint64_t line, struct error *error)
{
    const struct cell_types *types = &columns->options->types;
    const char *names = columns->options->choices.header;
    if (strcmp(names, "no") != 0) {
        const char between[] = {strchr(names, ',') != NULL ? ',' : columns->separator, 0};
        for (const char *at = names; at != NULL; at = *at == 0 ? NULL : at + 1) {
            at += strspn(at, " ");
            csv_columns_add(columns, (struct bytes){at, strcspn(at, between)});
            at += strcspn(at, between);
        }
        return STATUS_OK;
    }
    for (size_t i = 0; i < types->declared_count; i++) {
        if (!declare_exactly(columns, &types->declared[i])) {
            csv_columns_add(columns, bytes_of(types->declared[i].name));
        }
    }
    return columns->count > 0
               ? STATUS_OK
               : line_error(error, line,
                            "--header no takes the columns that the job declares, but it declares "
                            "none; give their names, as in --header a,b,c");
}

enum status csv_columns_bind(struct csv_columns *columns, uint64_t line, struct error *error)
{
    TRY(check_names(columns, line, error));
    TRY(find_declared(columns, line, error));
    for (size_t i = 0; i < columns->count; i++) {
        find_use(columns, &columns->items[i]);
    }
    return STATUS_OK;
}

bool csv_has_years_below_years(const struct csv_columns *columns, const struct csv_row *row)
{
    bool found = false;
    for (size_t i = 0; i < columns->count; i++) {
        if (csv_is_year(bytes_of(columns->items[i].written))) {
            if (!csv_is_year(csv_cell_trimmed(row, i))) {
                return false;
            }
            found = true;
        }
    }
    return found;
}

/* The same text twice is more likely the mark of a missing value. */
bool csv_looks_like_units(const struct csv_columns *columns, const struct csv_survey *whole,
                          const struct csv_row *row)
{
    struct bytes first = {0};
    size_t filled = 0, like_first = 0;
    for (size_t i = 0; i < columns->count; i++) {
        const struct column_survey *survey = &whole->columns[i];
        const struct bytes cell = csv_cell_trimmed(row, i);
        if (cell.size == 0) {
            continue;
        }
        bool is_open = columns->items[i].use == USE_ANY || columns->items[i].use == USE_SAMPLED;
        if (!is_open || !survey->has_text || survey->has_later_text || survey->has_code ||
            survey->numerals == 0) {
            return false;
        }
        first = filled++ == 0 ? cell : first;
        like_first += bytes_equal(cell, first);
    }
    return columns->count > 1 && (filled == 1 || like_first < filled);
}

void csv_columns_finish(struct csv_columns *columns)
{
    for (size_t i = 0; i < columns->count; i++) {
        free(columns->items[i].name);
        free(columns->items[i].written);
        free(columns->items[i].label);
    }
    free(columns->items);
}
